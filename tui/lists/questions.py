"""Selectors for the partitions on one broker and for unhealthy partitions."""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum

from ktui.adapters.cluster.health import ALL_WELL
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import replicas_of
from ktui.adapters.cluster.topics import Chunk, Topic
from ktui.tui.lists.classes import not_well
from ktui.tui.lists.selection import PartitionsKept


class PartitionQuestion(StrEnum):
    """The subset of a broker's partitions to show: all, those that it leads, or those out of sync on it."""

    ALL = "all"
    LEADERS = "leaders"
    OUT_OF_SYNC = "out of sync"


def on_broker(broker: int, ask: PartitionQuestion) -> PartitionsKept:
    """Create a selector for a broker's partitions: all, those that it leads, or those out of sync on it."""
    matcher = HoldsBroker(broker)

    def pick(topic: Topic) -> Iterable[int]:
        """Return the indexes of the topic's partitions that match the broker filter."""
        if ask is PartitionQuestion.LEADERS:
            return (i for i, leader in enumerate(column(topic.table, Column.LEADER)) if leader == broker)
        if ask is PartitionQuestion.ALL:
            return (i for i, s in enumerate(column(topic.table, Column.REPLICAS)) if matcher.holds(s))
        sets = zip(column(topic.table, Column.REPLICAS), column(topic.table, Column.ISR), strict=True)
        return (
            i for i, (replicas, isr) in enumerate(sets) if matcher.holds(replicas) and not matcher.holds(isr)
        )

    def may_hold(chunk: Chunk) -> bool:
        """Return whether the chunk's per-broker totals allow any matching partition."""
        share = chunk.shares.get(broker)
        if share is None:
            return False
        if ask is PartitionQuestion.LEADERS:
            return share.leaders > 0
        return ask is PartitionQuestion.ALL or share.in_sync < share.replicas

    return PartitionsKept(pick, may_hold)


def troubled_only() -> PartitionsKept:
    """Create a selector for the partitions that are not OK. It skips healthy topics."""

    def pick(topic: Topic) -> Iterable[int]:
        """Return the indexes of the topic's unhealthy partitions."""
        if topic.health is ALL_WELL:
            return ()
        return not_well(topic)

    return PartitionsKept(pick, lambda chunk: chunk.health is not ALL_WELL)


def troubled_on(broker: int) -> PartitionsKept:
    """Create a selector for the unhealthy partitions with a replica on this broker, even if it is the only one."""
    matcher = HoldsBroker(broker)

    def pick(topic: Topic) -> Iterable[int]:
        """Return the indexes of the topic's unhealthy partitions that have a replica on the broker."""
        if topic.health is ALL_WELL:
            return ()
        sets = column(topic.table, Column.REPLICAS)
        return (index for index in not_well(topic) if matcher.holds(sets[index]))

    return PartitionsKept(pick, lambda chunk: chunk.health is not ALL_WELL and broker in chunk.shares)


class HoldsBroker:
    """A cached test for whether an interned replica set contains a given broker."""

    def __init__(self, broker: int) -> None:
        self._broker = broker
        self._cache: dict[int, bool] = {}

    def holds(self, number: int) -> bool:
        """Return whether the replica set with this ID contains the broker."""
        cached = self._cache.get(number)
        if cached is None:
            cached = self._cache[number] = self._broker in replicas_of(number)
        return cached
