"""Bulk health classification of partitions, computed from table columns without an object per partition."""

from collections.abc import Iterator
from functools import lru_cache
from itertools import repeat
from typing import Final

from ktui.adapters.cluster.health import CLASSES_WORST_FIRST, PartitionClass, classify_by_numbers
from ktui.adapters.cluster.partitions import NOT_LOADED, Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic, table_to_classify

NOT_LOADED_RANK: Final = len(CLASSES_WORST_FIRST)
"""The rank of a partition whose state is not loaded. It sorts after all others."""
HEALTHY_RANK: Final = CLASSES_WORST_FIRST.index(PartitionClass.OK)


@lru_cache(maxsize=65536)
def _severity_rank(leader: int, replicas: int, isr: int, min_isr: int | None, is_min_isr_strict: bool) -> int:
    """Return the severity rank for a partition's leader, replica set and ISR set.

    The result is cached because a cluster has few distinct arguments. Pass 0 as `leader` for any existing
    leader.
    """
    if leader == NOT_LOADED:
        return NOT_LOADED_RANK
    return CLASSES_WORST_FIRST.index(classify_by_numbers(leader, replicas, isr, min_isr, is_min_isr_strict))


@lru_cache(maxsize=65536)
def _out_of_sync_count(replicas: int, isr: int) -> int:
    """Return the number of out-of-sync replicas, given the IDs of the interned replica and ISR sets."""
    return len(lookup_replicas(replicas)) - len(lookup_replicas(isr))


def severity_ranks(topic: Topic) -> list[int]:
    """Return each partition's index in `CLASSES_WORST_FIRST`, where 0 is the worst, or `NOT_LOADED_RANK` if it is
    not loaded.
    """
    if topic.is_deleting:
        return [HEALTHY_RANK] * topic.partition_count
    table = table_to_classify(topic)
    leaders = (leader if leader < 0 else 0 for leader in column(table, Column.LEADER))
    sets = column(table, Column.REPLICAS), column(table, Column.ISR)
    settings = topic.settings
    return list(
        map(_severity_rank, leaders, *sets, repeat(settings.min_isr), repeat(settings.is_min_isr_strict))
    )


def partitions_in_class(topic: Topic, which: PartitionClass) -> Iterator[int]:
    """Return the indexes of the topic's partitions that are in this health class."""
    wanted = CLASSES_WORST_FIRST.index(which)
    return (index for index, rank in enumerate(severity_ranks(topic)) if rank == wanted)


def unhealthy_partition_indexes(topic: Topic) -> Iterator[int]:
    """Return the indexes of the topic's partitions that are loaded and not OK."""
    return (index for index, rank in enumerate(severity_ranks(topic)) if rank < HEALTHY_RANK)


def out_of_sync_counts(topic: Topic) -> list[int]:
    """Return the number of out-of-sync replicas for each partition of the topic."""
    return list(
        map(
            _out_of_sync_count,
            column(topic.table, Column.REPLICAS),
            column(topic.table, Column.ISR),
            strict=False,
        )
    )
