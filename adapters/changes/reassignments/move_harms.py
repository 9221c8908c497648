"""The harms of reassignments: a large unthrottled copy, an empty leader, and a cancellation that stops writes."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ktui.adapters.changes.change import ChangeSubject
from ktui.adapters.changes.harm_evidence import Unread, read_evidence, without_unread
from ktui.adapters.changes.harms import HARMLESS, Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.reassignments.broker_rates import ExistingRates
from ktui.adapters.changes.reassignments.copy_size import (
    SIZE_PERMISSION,
    Placement,
    copying_moves,
    partition_size,
)
from ktui.adapters.changes.reassignments.fewer_replicas import read_min_isrs
from ktui.adapters.changes.size_bound import MAX_MESSAGE_BYTES, size_bound
from ktui.adapters.changes.topics.configs import read_topic_values
from ktui.adapters.client.client import known_values
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.formats import format_size

_MAX_UNTHROTTLED_BYTES: Final = 10 << 30
"""The most that one broker may send or receive at full speed without a confirmation."""
_REPLICA_LISTS: Final = ("leader.replication.throttled.replicas", "follower.replication.throttled.replicas")
_UNCLEAN: Final = "unclean.leader.election.enable"


def topics_harm_name(subject: ChangeSubject) -> str:
    """Return the topic, or a phrase without a count, because the same command may affect more or fewer next time."""
    return subject.names[0] if len(subject.names) == 1 else "several topics"


async def unthrottled_harms(
    admin: BrokerAdmin,
    now: Placement,
    moves: Placement,
    disks: Mapping[int, LogDirs | Unread],
    rates: ExistingRates,
) -> Findings:
    """Check whether moves without a throttle of their own load one broker heavily."""
    copied = copying_moves(now, moves)
    known = without_unread(disks)
    sizes = {key: size for key in copied if (size := partition_size(key, now[key], known)) is not None}
    if len(sizes) == len(copied) and _heaviest_load(now, copied, sizes, disks) is None:
        return HARMLESS
    if rates.throttled:
        limited = await _already_throttled(admin, now, copied, rates)
        copied = {key: new for key, new in copied.items() if key not in limited}
    effect = "at full speed, which can starve its clients and replication. Set a throttle, such as 20M."
    measured = {key: new for key, new in copied.items() if key in sizes}
    if (load := _heaviest_load(now, measured, sizes, disks)) is not None:
        return (Harm(HarmKind.SATURATE_BROKERS, f"{load} {effect}"),)
    unsized = [key for key in copied if key not in sizes]
    bounds = await _read_size_bounds(admin, unsized)
    if len(bounds) == len(unsized) and _heaviest_load(now, copied, sizes | bounds, disks) is None:
        return HARMLESS
    names = name_partitions(unsized)
    failures = (disks.get(broker) for key in unsized for broker in now[key])
    unread = next(
        (one for one in failures if isinstance(one, Unread)),
        Unread(f"the size of {names}", SIZE_PERMISSION, "no broker that is up reports it"),
    )
    limit = format_size(_MAX_UNTHROTTLED_BYTES)
    text = f"The size of {names} is unknown, so a broker may copy more than {limit} {effect}"
    return (Unmeasured(Harm(HarmKind.SATURATE_BROKERS, text), unread, IfUnmeasured.CONFIRM),)


async def _read_size_bounds(admin: BrokerAdmin, keys: Sequence[TopicPartition]) -> dict[TopicPartition, int]:
    """Return the largest possible size of each partition for which that is known."""
    if not keys:
        return {}
    ranges, configs = await gather_pair(
        read_evidence(admin.client.offset_ranges(keys), "the offsets", "Describe on the topics"),
        read_topic_values(admin, {topic for topic, _ in keys}, (MAX_MESSAGE_BYTES,)),
    )
    if isinstance(ranges, Unread):
        return {}
    limits = {topic: values.get(MAX_MESSAGE_BYTES) for topic, values in without_unread(configs).items()}
    bounds = {key: size_bound(offsets, limits.get(key[0])) for key, offsets in known_values(ranges).items()}
    return {key: bound for key, bound in bounds.items() if bound is not None}


def _heaviest_load(
    now: Placement, copied: Placement, sizes: Mapping[TopicPartition, int], up: Collection[int]
) -> str | None:
    """Describe the most that one broker copies, or return None if that stays within the limit."""
    loads = Counter[tuple[int, str]]()
    for key, new in copied.items():
        # New replicas fetch from the leader, which is usually the first replica that is up.
        leader = next((broker for broker in now[key] if broker in up), now[key][0])
        for broker in sorted(set(new) - set(now[key])):
            loads[broker, "receive"] += sizes[key]
            loads[leader, "send"] += sizes[key]
    for (broker, verb), size in loads.most_common(1):
        if size > _MAX_UNTHROTTLED_BYTES:
            return f"Broker {broker} will {verb} {format_size(size)}"
    return None


async def _already_throttled(
    admin: BrokerAdmin, now: Placement, copied: Placement, rates: ExistingRates
) -> set[TopicPartition]:
    """Return the partitions that a standing throttle covers: rates on their brokers, and `*` on their topic."""
    lists = without_unread(await read_topic_values(admin, {topic for topic, _ in copied}, _REPLICA_LISTS))
    return {
        key
        for key, new in copied.items()
        if rates.throttled.keys() >= {*now[key], *new} and "*" in lists.get(key[0], {}).values()
    }


async def empty_leader_harms(
    admin: BrokerAdmin, now: Placement, moves: Placement, offline: Collection[TopicPartition]
) -> Findings:
    """Check for each topic whether its offline partitions get a new replica that Kafka may elect by itself."""
    exposed = sorted(copying_moves(now, moves).keys() & offline)
    configs = await read_topic_values(admin, {topic for topic, _ in exposed}, (_UNCLEAN,))

    def harm(topic: str, condition: str) -> Harm:
        text = (
            f"Offline now: {name_partitions([key for key in exposed if key[0] == topic])}. {condition}, Kafka can "
            "elect the new, empty replica by itself, which loses all records. Start an original replica first."
        )
        return Harm(HarmKind.ELECT_EMPTY_REPLICAS, text, topic)

    return tuple(
        Unmeasured(harm(topic, f"If {_UNCLEAN} is true"), values, IfUnmeasured.CONFIRM)
        if isinstance(values, Unread)
        else harm(topic, f"With {_UNCLEAN}=true")
        for topic, values in configs.items()
        if isinstance(values, Unread) or values.get(_UNCLEAN) == "true"
    )


def original_replicas(moves: Mapping[TopicPartition, Reassignment]) -> dict[TopicPartition, set[int]]:
    return {key: set(move.replicas) - set(move.adding) for key, move in moves.items()}


def weakened_partitions(
    moves: Mapping[TopicPartition, Reassignment], partitions: Mapping[TopicPartition, Partition]
) -> list[TopicPartition]:
    """Return the partitions whose new replicas are in sync and stand in for an original one that is not."""
    return [
        key
        for key, original in original_replicas(moves).items()
        if (isr := set(partitions[key].isr)) - original and original - isr
    ]


async def stopped_write_harms(
    admin: BrokerAdmin,
    partitions: Mapping[TopicPartition, Partition],
    moves: Mapping[TopicPartition, Reassignment],
    *,
    is_min_isr_strict: bool,
) -> Findings:
    """Check whether partitions that accept writes with acks=all would fall under min ISR.

    `unclean_cancellation.py` covers those that would keep no in-sync replica.
    """
    weakened = weakened_partitions(moves, partitions)
    originals = original_replicas(moves)
    min_isrs = await read_min_isrs(admin, {topic for topic, _ in weakened})

    def kept(key: TopicPartition) -> int:
        return len(originals[key].intersection(partitions[key].isr))

    def stops(key: TopicPartition, min_isr: int) -> bool:
        row = partitions[key]
        needed_now = min_isr if is_min_isr_strict else min(min_isr, len(row.replicas))
        needed_after = min_isr if is_min_isr_strict else min(min_isr, len(originals[key]))
        return len(row.isr) >= needed_now and 0 < kept(key) < needed_after

    def harm(keys: Sequence[TopicPartition], leaves: str, will: str) -> Harm:
        text = (
            f"Cancelling removes an in-sync replica of {name_partitions(keys)} and {leaves} fewer than "
            f"min.insync.replicas. Writes with acks=all {will} fail until an original replica is back in sync."
        )
        return Harm(HarmKind.STOP_WRITES, text)

    known = without_unread(min_isrs)
    if stopped := [key for key in weakened if key[0] in known and stops(key, known[key[0]])]:
        return (harm(stopped, "leaves", "will"),)
    unread = {key: one for key in weakened if kept(key) and isinstance(one := min_isrs[key[0]], Unread)}
    if not unread:
        return HARMLESS
    return (Unmeasured(harm(list(unread), "may leave", "would"), unread[min(unread)], IfUnmeasured.CONFIRM),)
