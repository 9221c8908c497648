"""Selectors for the partitions on one broker and for unhealthy partitions."""

from collections.abc import Iterable
from enum import StrEnum
from functools import partial

from ktui.adapters.cluster.health import ALL_HEALTHY
from ktui.adapters.cluster.partition_states import problem_partitions
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicChunk
from ktui.tui.lists.partition_health import unhealthy_partition_indexes
from ktui.tui.lists.selection import PartitionSelector


class BrokerPartitionFilter(StrEnum):
    """The subset of a broker's partitions to show: all, those that it leads, or those out of sync on it."""

    ALL = "all"
    LEADERS = "leaders"
    OUT_OF_SYNC = "out of sync"


def broker_partition_selector(broker: int, wanted: BrokerPartitionFilter) -> PartitionSelector:
    """Create a selector for a broker's partitions: all, those that it leads, or those out of sync on it."""
    matcher = ReplicaSetMatcher(broker)

    def pick(topic: Topic) -> Iterable[int]:
        """Return the indexes of the topic's partitions that match the broker filter."""
        if wanted is BrokerPartitionFilter.LEADERS:
            return (i for i, leader in enumerate(column(topic.table, Column.LEADER)) if leader == broker)
        if wanted is BrokerPartitionFilter.ALL:
            return (i for i, s in enumerate(column(topic.table, Column.REPLICAS)) if matcher.holds(s))
        sets = zip(column(topic.table, Column.REPLICAS), column(topic.table, Column.ISR), strict=True)
        return (
            i for i, (replicas, isr) in enumerate(sets) if matcher.holds(replicas) and not matcher.holds(isr)
        )

    def may_hold(chunk: TopicChunk) -> bool:
        """Return whether the chunk's per-broker totals allow any matching partition."""
        share = chunk.shares.get(broker)
        if share is None:
            return False
        if wanted is BrokerPartitionFilter.LEADERS:
            return share.leaders > 0
        return wanted is BrokerPartitionFilter.ALL or share.in_sync < share.replicas

    return PartitionSelector(pick, may_hold)


def unhealthy_partition_selector(stalls: Stalls | None = None) -> PartitionSelector:
    """Create a selector for the partitions that are not OK or are stalled. It skips healthy topics."""
    return PartitionSelector(
        partial(problem_partitions, stalls=stalls), lambda chunk: bool(stalls or chunk.health.unhealthy)
    )


def unhealthy_on_broker_selector(broker: int) -> PartitionSelector:
    """Create a selector for the unhealthy partitions with a replica on this broker, even if it is the only one."""
    matcher = ReplicaSetMatcher(broker)

    def pick(topic: Topic) -> Iterable[int]:
        """Return the indexes of the topic's unhealthy partitions that have a replica on the broker."""
        if topic.health is ALL_HEALTHY:
            return ()
        sets = column(topic.table, Column.REPLICAS)
        return (index for index in unhealthy_partition_indexes(topic) if matcher.holds(sets[index]))

    return PartitionSelector(pick, lambda chunk: chunk.health is not ALL_HEALTHY and broker in chunk.shares)


class ReplicaSetMatcher:
    """A cached test for whether an interned replica set contains a given broker."""

    def __init__(self, broker: int) -> None:
        self._broker = broker
        self._cache: dict[int, bool] = {}

    def holds(self, number: int) -> bool:
        """Return whether the replica set with this ID contains the broker."""
        cached = self._cache.get(number)
        if cached is None:
            cached = self._cache[number] = self._broker in lookup_replicas(number)
        return cached
