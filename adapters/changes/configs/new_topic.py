"""Checks the configs of a new topic as a change to an empty one. No I/O."""

from collections.abc import Iterator
from dataclasses import replace

from ktui.adapters.changes.configs.effects import TopicEffect, Transition
from ktui.adapters.changes.configs.service_harms import topic_harms
from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.configs.unit_harms import unit_harms
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.harms import Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.config_risks import REMOTE_STORAGE
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.cluster.partitions import Partition


def new_topic_harms(change: CreateTopic, factor: int | None, *, is_min_isr_strict: bool) -> Findings:
    """Return the harms of the topic's own configs. `factor` is its replication factor, if that is known."""
    replicas = tuple(range(factor or 0))
    # All partitions start alike, so the first stands for the others.
    partitions = (Partition(0, 0, 0, replicas, replicas, None, 0),) if replicas else ()
    topic = TopicDescription(change.name, None, False, partitions)
    state = ConfigState(ConfigOwner.topic(change.name), topic, {}, {}, change.configs, {}, {}, {})
    effects = [TopicEffect(topic, {}, (Transition({REMOTE_STORAGE: "false"}, change.configs),))]
    return (
        *unit_harms(state, effects, is_empty=True),
        *topic_harms(state, effects, is_min_isr_strict=is_min_isr_strict),
        *(_unmeasured_min_isr(change) if factor is None and is_min_isr_strict else ()),
    )


def harmful_configs(change: CreateTopic, factor: int | None, *, is_min_isr_strict: bool) -> set[str]:
    """Return the configs without which the topic would lack one of its harms."""

    def harms_without(omitted: str | None) -> set[Harm | Unmeasured]:
        configs = {key: value for key, value in change.configs.items() if key != omitted}
        rest = replace(change, configs=configs)
        return set(new_topic_harms(rest, factor, is_min_isr_strict=is_min_isr_strict))

    harms = harms_without(None)
    return {key for key in change.configs if harms and harms - harms_without(key)}


def _unmeasured_min_isr(change: CreateTopic) -> Iterator[Unmeasured]:
    """Warn about a min ISR that the default replication factor may not reach. Asking would stop usual deployments."""
    min_isr = change.configs.get(MIN_ISR, "")
    if min_isr.isdecimal() and int(min_isr) > 1:
        text = (
            f"{change.name} will reject acks=all writes if the default replication factor is below {min_isr}."
        )
        unread = Unread.unreported("that default", "DescribeConfigs on Cluster")
        yield Unmeasured(Harm(HarmKind.STOP_WRITES, text, change.name), unread, IfUnmeasured.WARN)
