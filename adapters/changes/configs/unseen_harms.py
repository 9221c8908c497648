"""Finds the harms of a config change that depend on configs or topics that could not be read.

Each check assumes the worst for what is missing. If even that is harmless, so is the change.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.changes.configs.effects import (
    TopicEffect,
    Transition,
    default_transitions,
    inherited_changes,
)
from ktui.adapters.changes.configs.service_harms import topic_harms
from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import Findings, Harm, HarmKind, IfUnmeasured, Unmeasured, unconfirmed_harms
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.cluster.partitions import NO_LEADER, Partition
from ktui.adapters.common.concurrency import gather_all

_BROKER_PERMISSION: Final = "DescribeConfigs on Cluster"
_MANY_REPLICAS: Final = 8
_WORST_VALUES: Final = {MIN_ISR: str(_MANY_REPLICAS), "unclean.leader.election.enable": "true"}
_REPLICAS: Final = tuple(range(_MANY_REPLICAS))
_WORST_TOPIC: Final = TopicDescription(
    "",
    None,
    False,
    tuple(
        Partition(size, 0 if size else NO_LEADER, 0, _REPLICAS, _REPLICAS[:size], None, 0)
        for size in _REPLICAS
    ),
)
"""A topic with an offline partition, and one for each size of the ISR."""


def unread_config_harms(
    state: ConfigState, effects: Sequence[TopicEffect], found: Sequence[Harm]
) -> Findings:
    """Check the topics whose overrides or new values are unknown, and listeners whose old value is."""
    worst = [
        replace(one, configs=one.configs or {}, transitions=tuple(map(_worst_case, one.transitions)))
        for one in effects
    ]
    # A min ISR above the number of replicas would make every deleted override a risk.
    possible = unconfirmed_harms(topic_harms(state, worst, is_min_isr_strict=False), found)
    if state.topic is None and any(one.configs is None for one in effects):
        unread = Unread.unreported("the configs of every topic", "DescribeConfigs on the topics")
    else:
        unread = Unread.unreported("the inherited value", _BROKER_PERMISSION)
    of_topics = (
        Unmeasured(replace(one, message=one.message.replace(" will ", " may ")), unread, IfUnmeasured.CONFIRM)
        for one in possible
    )
    return (*of_topics, *_unread_broker_harms(state))


def _worst_case(transition: Transition) -> Transition:
    changed = {key: _WORST_VALUES.get(key) if new is None else new for key, new in transition.changed.items()}
    return Transition(transition.old, changed)


def _unread_broker_harms(state: ConfigState) -> Iterator[Unmeasured]:
    if state.owner.kind is not ConfigResourceType.BROKER or any(state.brokers.values()):
        return
    unread = Unread.unreported(f"the configs of {state.owner.text}", _BROKER_PERMISSION)
    for key in state.sets:
        if key.rpartition(".")[2] == "listeners":
            text = f"If {key} loses a listener, its clients cannot reach {state.owner.text}."
            yield Unmeasured(Harm(HarmKind.CUT_OFF_CLIENTS, text, key), unread, IfUnmeasured.CONFIRM)
    if state.sets:
        text = "A misspelled name would be stored, and have no effect."
        yield Unmeasured(Harm(HarmKind.SET_UNKNOWN_CONFIG, text), unread, IfUnmeasured.WARN)


def harms_to_any_topic(state: ConfigState) -> list[Harm]:
    """Return the harms, other than by retention, that a broker change can do to a topic that is not visible."""
    if state.owner.kind is not ConfigResourceType.BROKER:
        return []
    transitions = list(default_transitions(state).values()) or [Transition({}, inherited_changes(state))]
    effect = TopicEffect(_WORST_TOPIC, {}, tuple(map(_worst_case, transitions)))
    effects = {HarmKind.STOP_WRITES: "reject writes", HarmKind.LOSE_RECORDS: "lose records"}
    return [
        Harm(one.kind, f"Topics that inherit this default may {effects[one.kind]}.", one.resource)
        for one in topic_harms(state, [effect], is_min_isr_strict=False)
    ]


async def find_unseen_topics(
    admin: BrokerAdmin, state: ConfigState, effects: Sequence[TopicEffect] | Unread
) -> Unread | None:
    """Return why a broker change may reach other topics than those of the effects, or None if it does not."""
    if isinstance(effects, Unread):
        return effects
    seen = {effect.topic.name for effect in effects}
    what = "the topics that ACLs may hide"

    async def check(broker: int) -> Unread | None:
        # Metadata silently omits the topics that the principal may not describe, but their replicas are listed.
        reading = admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs)
        dirs = await read_evidence(reading, what, "Describe on Cluster")
        if isinstance(dirs, Unread):
            return dirs
        is_hiding = any(
            name not in seen and any(sizes.values()) for name, sizes in dirs.replica_bytes.items()
        )
        return Unread(what, "Describe on all topics") if is_hiding else None

    return next((one for one in await gather_all(map(check, state.brokers)) if one is not None), None)
