"""The harms of reassignments: a large unthrottled copy, an empty leader, and a cancellation that stops writes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.changes.change import ChangeSubject
from ktui.adapters.changes.harms import Harm, HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.reassignments.broker_rates import ExistingRates
from ktui.adapters.changes.reassignments.copy_size import Placement, copying_moves, partition_size
from ktui.adapters.changes.reassignments.fewer_replicas import read_min_isrs
from ktui.adapters.changes.topics.configs import read_topic_values
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.formats import format_size

_MAX_UNTHROTTLED_BYTES: Final = 10 << 30
"""The most that one broker may send or receive at full speed without a confirmation."""
_REPLICA_LISTS: Final = ("leader.replication.throttled.replicas", "follower.replication.throttled.replicas")
_UNCLEAN: Final = "unclean.leader.election.enable"


def topics_harm_name(subject: ChangeSubject) -> str:
    """Return the topic, or a phrase without a count, because the same command may affect more or fewer next time."""
    return subject.names[0] if len(subject.names) == 1 else "several topics"


async def unthrottled_harms(
    admin: BrokerAdmin, now: Placement, moves: Placement, disks: Mapping[int, LogDirs], rates: ExistingRates
) -> tuple[Harm, ...]:
    """Return a harm if moves without a throttle of their own are known to load one broker heavily."""
    copied = copying_moves(now, moves)
    load = _heaviest_load(now, copied, disks)
    if load is not None and rates.throttled:
        limited = await _already_throttled(admin, now, copied, rates)
        load = _heaviest_load(now, {key: new for key, new in copied.items() if key not in limited}, disks)
    if load is None:
        return ()
    text = f"{load} at full speed, which can starve its clients and replication. Set a throttle, such as 20M."
    return (Harm(HarmKind.SATURATE_BROKERS, text),)


def _heaviest_load(now: Placement, copied: Placement, disks: Mapping[int, LogDirs]) -> str | None:
    """Describe the most that one broker copies, or return None if the known sizes stay within the limit."""
    loads = Counter[tuple[int, str]]()
    for key, new in copied.items():
        size = partition_size(key, now[key], disks) or 0
        # New replicas fetch from the leader, which is usually the first replica that is up.
        leader = next((broker for broker in now[key] if broker in disks), now[key][0])
        for broker in sorted(set(new) - set(now[key])):
            loads[broker, "receive"] += size
            loads[leader, "send"] += size
    for (broker, verb), size in loads.most_common(1):
        if size > _MAX_UNTHROTTLED_BYTES:
            return f"Broker {broker} will {verb} {format_size(size)}"
    return None


async def _already_throttled(
    admin: BrokerAdmin, now: Placement, copied: Placement, rates: ExistingRates
) -> set[TopicPartition]:
    """Return the partitions that a standing throttle covers: rates on their brokers, and `*` on their topic."""
    lists = await read_topic_values(admin, {topic for topic, _ in copied}, _REPLICA_LISTS)
    return {
        key
        for key, new in copied.items()
        if rates.throttled.keys() >= {*now[key], *new} and "*" in lists.get(key[0], {}).values()
    }


async def empty_leader_harms(
    admin: BrokerAdmin, now: Placement, moves: Placement, offline: Collection[TopicPartition]
) -> tuple[Harm, ...]:
    """Return a harm for each topic whose offline partitions get a new replica that Kafka may elect by itself."""
    exposed = sorted(copying_moves(now, moves).keys() & offline)
    configs = await read_topic_values(admin, {topic for topic, _ in exposed}, (_UNCLEAN,))
    return tuple(
        Harm(
            HarmKind.ELECT_EMPTY_REPLICAS,
            f"Offline now: {name_partitions([key for key in exposed if key[0] == topic])}. With {_UNCLEAN}=true, "
            "Kafka can elect the new, empty replica by itself, which loses all records. Start an original replica "
            "first.",
            topic,
        )
        for topic, values in configs.items()
        if values.get(_UNCLEAN) == "true"
    )


async def read_offline(admin: BrokerAdmin, moves: Placement) -> list[TopicPartition]:
    """Return the partitions of the moved topics that are known to have no leader."""
    reading = admin.describe_topics(sorted({topic for topic, _ in moves}))
    topics = unknown_to_none(await best_effort(reading)) or {}
    return [(name, index) for name, topic in topics.items() for index in topic.leaderless]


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
) -> tuple[Harm, ...]:
    """Return a harm if partitions that accept writes with acks=all would fall under min ISR.

    `unclean_cancellation.py` covers those that would keep no in-sync replica.
    """
    weakened = weakened_partitions(moves, partitions)
    originals = original_replicas(moves)
    min_isrs = await read_min_isrs(admin, {topic for topic, _ in weakened})

    def stops(key: TopicPartition) -> bool:
        row = partitions[key]
        min_isr = min_isrs[key[0]]
        needed_now = min_isr if is_min_isr_strict else min(min_isr, len(row.replicas))
        needed_after = min_isr if is_min_isr_strict else min(min_isr, len(originals[key]))
        return (
            len(row.isr) >= needed_now and 0 < len(set(row.isr).intersection(originals[key])) < needed_after
        )

    if not (stopped := [key for key in weakened if key[0] in min_isrs and stops(key)]):
        return ()
    text = (
        f"Cancelling removes an in-sync replica of {name_partitions(stopped)} and leaves fewer than "
        "min.insync.replicas. Writes with acks=all will fail until an original replica is back in sync."
    )
    return (Harm(HarmKind.STOP_WRITES, text),)
