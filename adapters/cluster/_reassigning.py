"""Decides which partitions lack only the replicas that a reassignment is adding.

As in Kafka's metric and in `kafka-topics.sh` (KIP-352), such a partition is not under-replicated.
"""

from __future__ import annotations

from array import array
from functools import lru_cache
from typing import TYPE_CHECKING, TypeAlias

from ktui.adapters.cluster.health import PartitionClass, classify_partition
from ktui.adapters.cluster.partitions import (
    Column,
    Partition,
    column,
    partition_at,
    raw_column,
    with_leaders_and_isr,
)

if TYPE_CHECKING:
    from ktui.adapters.cluster.topics import Topic

AddingReplicas: TypeAlias = tuple[tuple[int, tuple[int, ...]], ...]
"""The index of each partition that is being reassigned, with the brokers that it is adding, sorted by index."""


def copying_partitions(topic: Topic) -> frozenset[int]:
    """Return the partitions that are being reassigned, accept writes, and have enough in-sync replicas for their
    original replication factor.
    """
    return _find_copying(topic) if topic.moving else frozenset()


def table_to_classify(topic: Topic) -> bytes:
    """Return the topic's partition table, in which the `copying_partitions` count as fully in sync."""
    table = topic.table
    if not (topic.moving and (copying := _find_copying(topic))):
        return table
    replicas, isr = column(table, Column.REPLICAS), array("i", column(table, Column.ISR))
    for index in copying:
        isr[index] = replicas[index]
    return with_leaders_and_isr(table, raw_column(table, Column.LEADER), isr.tobytes())


@lru_cache(maxsize=256)  # Each of a topic's rows needs the result.
def _find_copying(topic: Topic) -> frozenset[int]:
    adding, settings, count = dict(topic.adding), topic.settings, topic.partition_count
    factor = None if adding else topic.replication_factor

    def is_copying(row: Partition) -> bool:
        which = classify_partition(row, settings.min_isr, settings.is_strict)
        if which not in (PartitionClass.AT_MIN_ISR, PartitionClass.UNDER_REPLICATED):
            return False
        if row.index in adding:
            return len(row.isr) >= len(set(row.replicas).difference(adding[row.index]))
        # Older recordings do not name the new replicas, so the other partitions must show the original factor.
        return not row.offline and (
            len(row.isr) >= factor if factor else which is PartitionClass.UNDER_REPLICATED
        )

    return frozenset(
        index for index in topic.moving if index < count and is_copying(partition_at(topic.table, index))
    )
