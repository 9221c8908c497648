"""Pure functions that select the partitions for an election or reassignment from a cluster snapshot."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from ktui.adapters.changes.reassignments.planner import (
    CandidateBrokers,
    Replicas,
    assign_off_broker,
    assign_replication_factor,
)
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Partition, partitions
from ktui.adapters.cluster.problems.storage import DISK_WARNING_RATIO
from ktui.adapters.common.errors import ConfigError, RequestError

RunningReassignments = Mapping[TopicPartition, Reassignment]
"""The reassignments in progress, as `fetch_reassignments` returns them."""
TopicSelection = Collection[str] | Mapping[str, Collection[int]]
"""Topic names, or a mapping from topic names to the selected partition indexes."""


def selected_partitions(
    snapshot: ClusterSnapshot, topics: TopicSelection | None = None
) -> Iterator[tuple[TopicPartition, Partition]]:
    """Yield the selected partitions with their keys, or all partitions if `topics` is None.

    Raises RequestError if a topic does not exist.
    """
    for name in topics or ():
        if snapshot.topics.get(name) is None:
            text = f"Topic {name} does not exist, or you are not authorized to describe it."
            raise RequestError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "UNKNOWN_TOPIC_OR_PARTITION", text)
    for topic in snapshot.topics:
        if topics is None or topic.name in topics:
            indexes = topics[topic.name] if isinstance(topics, Mapping) else range(topic.partition_count)
            yield from (
                ((topic.name, row.index), row) for row in partitions(topic.table) if row.index in indexes
            )


def electable_partitions(
    snapshot: ClusterSnapshot, topics: Collection[str] | None = None, broker: int | None = None
) -> dict[str, tuple[int, ...]]:
    """Return, by topic, the partitions whose preferred replica is in sync but is not the leader.

    If `broker` is given, only partitions that prefer that broker are returned.
    """
    found: dict[str, list[int]] = {}
    for (topic, index), row in selected_partitions(snapshot, topics):
        if not row.replicas or broker not in (None, row.replicas[0]):
            continue
        if row.leader != row.replicas[0] and row.replicas[0] in row.isr:
            found.setdefault(topic, []).append(index)
    return {topic: tuple(indexes) for topic, indexes in found.items()}


def plan_replication_factor(
    snapshot: ClusterSnapshot, topics: TopicSelection, factor: int, running: RunningReassignments
) -> Mapping[TopicPartition, Replicas]:
    """Return the reassignments that give each selected partition this replication factor."""
    return assign_replication_factor(
        _with_target_replicas(selected_partitions(snapshot, topics), running),
        factor,
        candidate_brokers(snapshot),
    )


def plan_broker_drain(
    snapshot: ClusterSnapshot, broker: int, topics: TopicSelection | None, running: RunningReassignments
) -> Mapping[TopicPartition, Replicas]:
    """Return the reassignments that move the selected topics (all, if None) off a broker.

    Raises ConfigError if the broker does not exist.
    """
    if snapshot.broker(broker) is None:
        raise ConfigError(f"Broker {broker} does not exist in this cluster.")
    rows = _with_target_replicas(selected_partitions(snapshot, topics), running)
    return assign_off_broker(rows, broker, candidate_brokers(snapshot), snapshot.sizes.replicas.get(broker))


def _with_target_replicas(
    rows: Iterable[tuple[TopicPartition, Partition]], running: RunningReassignments
) -> Iterator[tuple[TopicPartition, Partition]]:
    """Yield the partitions with the replicas that they will have once their running reassignments finish.

    During a reassignment, Kafka reports the old and new replicas together.
    """
    for key, row in rows:
        move = running.get(key)
        if move is not None:
            row = replace(row, replicas=tuple(b for b in row.replicas if b not in move.removing))
        yield key, row


def candidate_brokers(snapshot: ClusterSnapshot) -> CandidateBrokers:
    """Return the brokers that are up, with their racks, replica counts, sizes and spare disk space."""
    racks = {broker.id: broker.rack for broker in snapshot.brokers if broker.state is BrokerState.UP}
    load = Counter({broker: share.replicas for broker, share in snapshot.shares.items()})
    sizes = snapshot.sizes.by_broker
    are_sizes_complete = all(broker in sizes or not load[broker] for broker in racks)
    return CandidateBrokers(
        racks, load, Counter(sizes if are_sizes_complete else {}), dict(_disk_headroom(snapshot))
    )


def _disk_headroom(snapshot: ClusterSnapshot) -> Iterator[tuple[int, float]]:
    """Yield each broker with the bytes it can add before its disk reaches the warning threshold.

    Brokers with several log directories are skipped, because those may share a volume and the broker chooses
    among them.
    """
    for broker, disks in snapshot.sizes.directories.items():
        if len(disks) == 1 and disks[0].total_bytes is not None and disks[0].usable_bytes is not None:
            yield broker, disks[0].usable_bytes - (1 - DISK_WARNING_RATIO) * disks[0].total_bytes
