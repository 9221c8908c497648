"""Bulk health classification of partitions, computed from table columns without an object per partition."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from itertools import repeat
from typing import Final

from ktui.adapters.cluster.health import SEVERITY, PartitionClass, classify
from ktui.adapters.cluster.partitions import NOT_LOADED, Column, Partition, column
from ktui.adapters.cluster.replica_sets import replicas_of
from ktui.adapters.cluster.topics import Topic

NOT_JUDGED: Final = len(SEVERITY)
"""The rank of a partition whose state is not loaded. It sorts after all others."""
WELL: Final = SEVERITY.index(PartitionClass.OK)


@lru_cache(maxsize=65536)
def _severity_rank(leader: int, replicas: int, isr: int, min_isr: int | None, is_strict: bool) -> int:
    """Return the severity rank for a partition's leader, replica set and ISR set.

    The result is cached because a cluster has few distinct arguments. Pass 0 as `leader` for any existing
    leader.
    """
    if leader == NOT_LOADED:
        return NOT_JUDGED
    partition = Partition(0, leader, 0, replicas_of(replicas), replicas_of(isr), (), -1)
    return SEVERITY.index(classify(partition, min_isr, is_strict))


@lru_cache(maxsize=65536)
def _out_of_sync_count(replicas: int, isr: int) -> int:
    """Return the number of out-of-sync replicas, given the IDs of the interned replica and ISR sets."""
    return len(replicas_of(replicas)) - len(replicas_of(isr))


def ranks(topic: Topic) -> list[int]:
    """Return each partition's index in `SEVERITY`, where 0 is the worst, or `NOT_LOADED_RANK` if it is not loaded."""
    table = topic.table
    leaders = (leader if leader < 0 else 0 for leader in column(table, Column.LEADER))
    sets = column(table, Column.REPLICAS), column(table, Column.ISR)
    settings = topic.settings
    return list(map(_severity_rank, leaders, *sets, repeat(settings.min_isr), repeat(settings.is_strict)))


def of_class(topic: Topic, which: PartitionClass) -> Iterator[int]:
    """Return the indexes of the topic's partitions that are in this health class."""
    wanted = SEVERITY.index(which)
    return (index for index, rank in enumerate(ranks(topic)) if rank == wanted)


def not_well(topic: Topic) -> Iterator[int]:
    """Return the indexes of the topic's partitions that are loaded and not OK."""
    return (index for index, rank in enumerate(ranks(topic)) if rank < WELL)


def lacking(topic: Topic) -> list[int]:
    """Return the number of out-of-sync replicas for each partition of the topic."""
    return list(
        map(_out_of_sync_count, column(topic.table, Column.REPLICAS), column(topic.table, Column.ISR))
    )
