"""Decides which partitions lack only the replicas that a reassignment is adding.

As in Kafka's metric and in `kafka-topics.sh` (KIP-352), such a partition is not under-replicated.
"""

from array import array
from collections.abc import Iterable

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.partitions import Column, Partition, column, raw_column, with_leaders_and_isr

type AddingReplicas = tuple[tuple[int, tuple[int, ...]], ...]
"""The index of each partition that is being reassigned, with the brokers that it is adding, sorted by index."""


def is_copying(
    row: Partition, which: PartitionClass, adding: tuple[int, ...] | None, factor: int | None
) -> bool:
    """Return whether a moving partition accepts writes and has as many in-sync replicas as it originally had replicas.

    `which` is its class by all listed replicas. Older recordings lack `adding`, and the topic's replication
    `factor` must then stand in, if it is known.
    """
    if which not in (PartitionClass.AT_MIN_ISR, PartitionClass.UNDER_REPLICATED):
        return False
    if adding is not None:
        return len(row.isr) >= len(set(row.replicas).difference(adding))
    return not row.offline and (
        len(row.isr) >= factor if factor else which is PartitionClass.UNDER_REPLICATED
    )


def with_full_isr(table: bytes, indexes: Iterable[int]) -> bytes:
    """Return a copy of a partition table in which all replicas of these partitions are in sync."""
    replicas = column(table, Column.REPLICAS)
    isr = array("i", column(table, Column.ISR))
    for index in indexes:
        isr[index] = replicas[index]
    return with_leaders_and_isr(table, raw_column(table, Column.LEADER), isr.tobytes())
