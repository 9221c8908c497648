"""Checks a reassignment that removes replicas against each topic's `min.insync.replicas`."""

from collections.abc import Collection, Iterator, Mapping
from typing import Final

from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.harm_evidence import Unread, without_unread
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.topics.configs import read_topic_values
from ktui.adapters.changes.topics.warnings import min_isr_warning
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.min_isr import min_isr_strictness
from ktui.adapters.common.formats import first_few
from ktui.adapters.partitions.model import Replicas

_MIN_ISR: Final = "min.insync.replicas"
_MAX_NAMED_TOPICS: Final = 3


async def check_fewer_replicas(
    context: PlanContext, before: Mapping[TopicPartition, Replicas], after: Mapping[TopicPartition, Replicas]
) -> tuple[tuple[str, ...], tuple[GuardRefusal, ...]]:
    """Return the warnings for topics that lose replicas, and a refusal if that stops all writes with acks=all."""
    factors: dict[str, int] = {}
    for (topic, index), replicas in after.items():
        if len(replicas) < len(before[topic, index]):
            factors[topic] = min(len(replicas), factors.get(topic, len(replicas)))
    if not factors:
        return (), ()
    found = await read_min_isrs(context.admin, factors)
    min_isrs = without_unread(found)
    releases = [context.identity.release, *(broker.version for broker in context.snapshot.brokers)]
    is_min_isr_strict = min_isr_strictness(releases)
    topics_by_warning: dict[str, list[str]] = {}
    for topic, factor in factors.items():
        for warning in _warnings(factor, min_isrs.get(topic), is_min_isr_strict):
            topics_by_warning.setdefault(warning, []).append(topic)
    warnings = tuple(
        f"{first_few(topics, _MAX_NAMED_TOPICS)}: {warning}" for warning, topics in topics_by_warning.items()
    )
    # A partition that is already below its min ISR has no such writes to lose.
    stopped = {
        topic
        for (topic, index), replicas in after.items()
        if len(replicas) < min_isrs.get(topic, 0) <= len(before[topic, index])
    }
    unread = {topic: one for topic, one in found.items() if isinstance(one, Unread)}
    if not (is_min_isr_strict and (stopped or unread)):
        return warnings, ()
    names = first_few(sorted(stopped or unread), _MAX_NAMED_TOPICS)
    effect = (
        f"would fail. Lower {_MIN_ISR} first, or"
        if stopped
        else f"may fail. {unread[min(unread)].text} To accept the risk,"
    )
    reason = (
        f"Nothing was reassigned: every acks=all write to {names} {effect} pass --ignore-min-isr to partition "
        "reassign."
    )
    return warnings, (GuardRefusal(GuardName.MIN_ISR, reason),)


def _warnings(factor: int, min_isr: int | None, is_min_isr_strict: bool | None) -> Iterator[str]:
    if min_isr is None:
        yield f"{_MIN_ISR} is unknown, so acks=all writes may fail with a replication factor of {factor}."
    elif warning := min_isr_warning(factor, min_isr, is_min_isr_strict=is_min_isr_strict):
        yield warning
    if factor == 1:
        yield "with one replica, a broker restart takes a partition offline, and a disk failure loses its records."


async def read_min_isrs(admin: BrokerAdmin, topics: Collection[str]) -> dict[str, int | Unread]:
    """Return the min ISR of each topic. A server that does not have the config needs one replica."""
    configs = await read_topic_values(admin, topics, (_MIN_ISR,))
    texts = {topic: values.get(_MIN_ISR, "") for topic, values in without_unread(configs).items()}
    unread = {topic: values for topic, values in configs.items() if isinstance(values, Unread)}
    return unread | {topic: int(text) if text.isdecimal() else 1 for topic, text in texts.items()}
