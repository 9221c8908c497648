"""From a picture of the cluster to the partitions that a change is about. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from ktui.adapters.changes.reassignments.planner import Brokers, Replicas, off_broker, with_factor
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Partition, partitions
from ktui.adapters.cluster.problems.storage import AMBER_FROM
from ktui.adapters.common.errors import ConfigError, RequestError

Running = Mapping[TopicPartition, Reassignment]
"""Moves that are under way (`moving.running_moves`)."""
Topics = Collection[str] | Mapping[str, Collection[int]]
"""Their names; as a mapping, only the partitions with these indexes."""


def rows_of(
    snapshot: ClusterSnapshot, topics: Topics | None = None
) -> Iterator[tuple[TopicPartition, Partition]]:
    """Of these topics, or of all. RequestError for a topic that is not there."""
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


def not_preferred(
    snapshot: ClusterSnapshot, topics: Collection[str] | None = None, broker: int | None = None
) -> dict[str, tuple[int, ...]]:
    """Partitions that another replica leads than their first one, which is in sync: those that an election helps.

    `broker`: only those that would come to it.
    """
    found: dict[str, list[int]] = {}
    for (topic, index), row in rows_of(snapshot, topics):
        if not row.replicas or broker not in (None, row.replicas[0]):
            continue
        if row.leader != row.replicas[0] and row.replicas[0] in row.isr:
            found.setdefault(topic, []).append(index)
    return {topic: tuple(indexes) for topic, indexes in found.items()}


def moves_to_factor(
    snapshot: ClusterSnapshot, topics: Topics, factor: int, running: Running
) -> Mapping[TopicPartition, Replicas]:
    """So that each partition of these topics has this many replicas."""
    return with_factor(_as_they_will_be(rows_of(snapshot, topics), running), factor, takers(snapshot))


def moves_off(
    snapshot: ClusterSnapshot, broker: int, topics: Topics | None, running: Running
) -> Mapping[TopicPartition, Replicas]:
    """So that the broker has nothing of these topics (None: of any) any more."""
    if snapshot.broker(broker) is None:
        raise ConfigError(f"Broker {broker} does not exist in this cluster.")
    rows = _as_they_will_be(rows_of(snapshot, topics), running)
    return off_broker(rows, broker, takers(snapshot), snapshot.sizes.replicas.get(broker))


def _as_they_will_be(
    rows: Iterable[tuple[TopicPartition, Partition]], running: Running
) -> Iterator[tuple[TopicPartition, Partition]]:
    """While a partition is moved, Kafka tells of its old and its new replicas together."""
    for key, row in rows:
        move = running.get(key)
        if move is not None:
            row = replace(row, replicas=tuple(b for b in row.replicas if b not in move.removing))
        yield key, row


def takers(snapshot: ClusterSnapshot) -> Brokers:
    """The brokers that are up, with how many replicas and bytes they have."""
    racks = {broker.id: broker.rack for broker in snapshot.brokers if broker.state is BrokerState.UP}
    load = Counter({broker: share.replicas for broker, share in snapshot.shares.items()})
    told = snapshot.sizes.by_broker
    are_all_told = all(broker in told or not load[broker] for broker in racks)
    return Brokers(racks, load, Counter(told if are_all_told else {}), dict(_room(snapshot)))


def _room(snapshot: ClusterSnapshot) -> Iterator[tuple[int, float]]:
    """Only of brokers with one directory: several may share a volume, and the broker chooses among them."""
    for broker, disks in snapshot.sizes.directories.items():
        if len(disks) == 1 and disks[0].total_bytes is not None and disks[0].usable_bytes is not None:
            yield broker, disks[0].usable_bytes - (1 - AMBER_FROM) * disks[0].total_bytes
