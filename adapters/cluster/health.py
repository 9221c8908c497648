"""Classifies partitions by health and counts them per topic, using pure functions over partition tables."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import fields
from enum import StrEnum
from functools import lru_cache
from itertools import accumulate, compress, islice, repeat
from operator import attrgetter

from ktui.adapters.cluster.partitions import (
    NO_LEADER,
    Column,
    Partition,
    column,
    count_partitions,
    difference_mask,
    joined_columns,
    raw_column,
    unpack_changed_rows,
)
from ktui.adapters.cluster.replica_sets import lookup_replicas, preferred_leader_column
from ktui.frozen import frozen


class PartitionClass(StrEnum):
    """The health class of a partition, ordered from worst to best. A partition has the worst class that applies."""

    OFFLINE = "offline"
    UNDER_MIN_ISR = "under-min-isr"
    AT_MIN_ISR = "at-min-isr"
    UNDER_REPLICATED = "under-replicated"
    OK = "ok"


CLASSES_WORST_FIRST = tuple(PartitionClass)


@frozen
class PartitionHealth:
    """The number of partitions in each health state.

    `offline`, `under_min_isr` and `at_min_isr` are mutually exclusive. The other counts can overlap with them.
    """

    offline: int = 0
    under_min_isr: int = 0
    at_min_isr: int = 0
    under_replicated: int = 0
    """The number of partitions whose ISR is smaller than their replication factor, whatever their class."""
    unjudged: int = 0
    """The number of under-replicated partitions that cannot be classified because min.insync.replicas is unknown."""
    not_preferred_leader: int = 0
    moving: int = 0
    not_loaded: int = 0
    unhealthy: int = 0
    """The number of partitions in any class other than OK, each counted once."""
    without_replicas: int = 0
    """The number of partitions for which the server returns no replica list, so that their ISR is unknown."""

    @property
    def worst(self) -> PartitionClass:
        """Return the worst class of any partition. Those with an unknown min ISR count as under-replicated."""
        if self.offline:
            return PartitionClass.OFFLINE
        if self.under_min_isr:
            return PartitionClass.UNDER_MIN_ISR
        if self.at_min_isr:
            return PartitionClass.AT_MIN_ISR
        return PartitionClass.UNDER_REPLICATED if self.under_replicated else PartitionClass.OK

    def of_class(self, which: PartitionClass) -> int:
        """Return the number of partitions in a class. UNDER_REPLICATED includes every incomplete ISR."""
        return {
            PartitionClass.OFFLINE: self.offline,
            PartitionClass.UNDER_MIN_ISR: self.under_min_isr,
            PartitionClass.AT_MIN_ISR: self.at_min_isr,
            PartitionClass.UNDER_REPLICATED: self.under_replicated,
        }.get(which, 0)


ALL_HEALTHY = PartitionHealth()
_GET_COUNTS = attrgetter(*(field.name for field in fields(PartitionHealth)))
_MAX_CACHE_ENTRIES = 65_536
_BATCH_PARTITIONS = 5_000
"""The number of partitions classified in one batch, during which other threads have to wait."""
_COUNT_BITS = 32
_COUNT_MASK = (1 << _COUNT_BITS) - 1
_FIELD_COUNT = len(fields(PartitionHealth))


@lru_cache(maxsize=4096)
def _pack_health(health: PartitionHealth) -> int:
    """Pack all health counts into one integer, so that they can be added and subtracted in one operation."""
    return sum(count << _COUNT_BITS * position for position, count in enumerate(_GET_COUNTS(health)))


@lru_cache(maxsize=4096)
def _unpack_health(number: int) -> PartitionHealth:
    """Unpack an integer into health counts. The result is cached, because many topics have the same counts."""
    if not number:
        return ALL_HEALTHY
    return PartitionHealth(
        *(number >> _COUNT_BITS * position & _COUNT_MASK for position in range(_FIELD_COUNT))
    )


def classify_partition(partition: Partition, min_isr: int | None, is_min_isr_strict: bool) -> PartitionClass:
    """Return the health class of a partition. `min_isr` is None if it is unknown.

    `is_min_isr_strict` means that brokers do not cap min ISR at the replica count, as before Kafka 3.7.
    `Topic.class_of` supplies both arguments.
    """
    if partition.leader == NO_LEADER:
        return PartitionClass.OFFLINE
    return _classify_by_isr(len(partition.isr), len(partition.replicas), min_isr, is_min_isr_strict)


def effective_min_isr(min_isr: int, replicas: int, is_min_isr_strict: bool) -> int:
    """Return the ISR size that acks=all writes need (see `min_isr.py`)."""
    return min_isr if is_min_isr_strict else min(min_isr, replicas)


def _classify_by_isr(
    in_sync: int, replicas: int, min_isr: int | None, is_min_isr_strict: bool
) -> PartitionClass:
    """Return the health class of a partition that has a leader, from its ISR size and replica count."""
    effective = None if min_isr is None else effective_min_isr(min_isr, replicas, is_min_isr_strict)
    if effective is not None and in_sync < effective:
        return PartitionClass.UNDER_MIN_ISR
    if in_sync >= replicas:
        return PartitionClass.OK
    return PartitionClass.AT_MIN_ISR if in_sync == effective else PartitionClass.UNDER_REPLICATED


type PartitionHealthKey = tuple[int, int, int]
"""The values that determine a partition's class: its leader, and the interned numbers of its replicas and ISR."""


class _PackedHealthCache(dict[PartitionHealthKey, int]):
    """A cache of the packed health counts of a single partition, keyed by its leader, replicas and ISR.

    A cluster has few distinct keys.
    """

    def __init__(self, min_isr: int | None, is_min_isr_strict: bool) -> None:
        super().__init__()
        self._min_isr = min_isr
        self._is_min_isr_strict = is_min_isr_strict

    def __missing__(self, key: PartitionHealthKey) -> int:
        if len(self) >= _MAX_CACHE_ENTRIES:
            self.clear()
        counts = self[key] = _packed_partition_health(*key, self._min_isr, self._is_min_isr_strict)
        return counts


_health_cache: Callable[[int | None, bool], _PackedHealthCache] = lru_cache(maxsize=64)(_PackedHealthCache)
"""Returns the cache for a min.insync.replicas value and strictness."""


def is_isr_short(replica_set_id: int, isr_set_id: int) -> bool:
    return len(lookup_replicas(isr_set_id)) < len(lookup_replicas(replica_set_id))


def _packed_partition_health(
    leader: int, replica_set_id: int, isr_set_id: int, min_isr: int | None, is_min_isr_strict: bool
) -> int:
    """Return the packed health counts that a single partition contributes."""
    if leader < NO_LEADER:
        return _pack_health(PartitionHealth(not_loaded=1))
    replicas = lookup_replicas(replica_set_id)
    isr = lookup_replicas(isr_set_id)
    is_under_replicated = is_isr_short(replica_set_id, isr_set_id)
    partition_class = PartitionClass.OFFLINE
    if leader != NO_LEADER:
        partition_class = _classify_by_isr(len(isr), len(replicas), min_isr, is_min_isr_strict)
    return _pack_health(
        PartitionHealth(
            offline=int(partition_class is PartitionClass.OFFLINE),
            under_min_isr=int(partition_class is PartitionClass.UNDER_MIN_ISR),
            at_min_isr=int(partition_class is PartitionClass.AT_MIN_ISR),
            under_replicated=int(is_under_replicated),
            unjudged=int(is_under_replicated and min_isr is None and leader != NO_LEADER),
            without_replicas=int(not replicas),
            unhealthy=int(partition_class is not PartitionClass.OK),
            not_preferred_leader=int(leader != NO_LEADER and bool(replicas) and leader != replicas[0]),
        )
    )


def _health_keys(table: bytes) -> Iterator[PartitionHealthKey]:
    """Return the leader, replica set number and ISR number of each partition in the table."""
    rows = count_partitions(table)
    values = memoryview(table).cast("i").tolist()
    leaders = Column.LEADER * rows
    replicas = Column.REPLICAS * rows
    isr = Column.ISR * rows
    return zip(
        values[leaders : leaders + rows],
        values[replicas : replicas + rows],
        values[isr : isr + rows],
        strict=True,
    )


def compute_health(
    table: bytes, min_isr: int | None, moving: int = 0, *, is_min_isr_strict: bool
) -> PartitionHealth:
    """Return the health counts of a partition table, or the shared `ALL_HEALTHY` object if all counts are zero."""
    total = _pack_health(PartitionHealth(moving=moving)) if moving else 0
    if is_min_isr_strict or not _is_trivially_healthy(table):
        total += sum(map(_health_cache(min_isr, is_min_isr_strict).__getitem__, _health_keys(table)))
    return _unpack_health(total)


def compute_health_batch(
    tables: Sequence[bytes], min_isr: int | None, is_min_isr_strict: bool = False
) -> Iterator[PartitionHealth]:
    """Yield the health counts of each table, for tables with the same min ISR.

    A few thousand partitions are classified at a time.
    """
    group: list[bytes] = []
    rows = 0
    for table in tables:
        group.append(table)
        rows += count_partitions(table)
        if rows >= _BATCH_PARTITIONS:
            yield from _classify_batch(group, min_isr, is_min_isr_strict)
            group = []
            rows = 0
    yield from _classify_batch(group, min_isr, is_min_isr_strict)


def _classify_batch(
    tables: Sequence[bytes], min_isr: int | None, is_min_isr_strict: bool
) -> Iterable[PartitionHealth]:
    """Return the health counts of each table, classifying all their partitions in one pass."""
    marks, keys = select_partitions_to_classify(tables, is_min_isr_strict=is_min_isr_strict)
    if not any(marks):
        return repeat(ALL_HEALTHY, len(tables))
    counts = map(_health_cache(min_isr, is_min_isr_strict).__getitem__, keys)
    ends = list(accumulate(map(count_partitions, tables)))
    pieces = [marks[start:end] for start, end in zip((0, *ends), ends, strict=False)]
    return [_unpack_health(sum(islice(counts, len(piece) - piece.count(0)))) for piece in pieces]


def select_partitions_to_classify(
    tables: Sequence[bytes], *, is_min_isr_strict: bool
) -> tuple[bytes, Iterator[PartitionHealthKey]]:
    """Return a mask of the partitions that need classifying, and the leader, replicas and ISR of each of them.

    The mask has one byte per partition. It is 0 if the ISR equals the replica list, in the same order, and the
    first replica leads. That is true for the vast majority of partitions.
    """
    leaders, replicas, isr = (
        joined_columns(tables, column_id) for column_id in (Column.LEADER, Column.REPLICAS, Column.ISR)
    )
    if is_min_isr_strict:
        return b"\1" * len(leaders), zip(leaders, replicas, isr, strict=True)
    marks = difference_mask(len(leaders), (replicas, isr), (leaders, preferred_leader_column(replicas)))
    if 2 * marks.count(0) < len(marks):
        return marks, compress(zip(leaders, replicas, isr, strict=True), marks)
    indexes = list(compress(range(len(marks)), marks))
    keys = zip(*(map(column.__getitem__, indexes) for column in (leaders, replicas, isr)), strict=True)
    return marks, keys


def update_health(
    before: PartitionHealth, rows: bytes, min_isr: int | None, is_min_isr_strict: bool = False
) -> PartitionHealth:
    """Return a topic's health counts after applying the changed partition rows to `before`."""
    step = 0
    cache = _health_cache(min_isr, is_min_isr_strict)
    for _, leader, _, isr, leader_now, _, isr_now, replicas in unpack_changed_rows(rows):
        step += cache[leader_now, replicas, isr_now] - cache[leader, replicas, isr]
    if not step:
        return before
    return _unpack_health(step if before is ALL_HEALTHY else _pack_health(before) + step)


def _is_trivially_healthy(table: bytes) -> bool:
    """Return whether every ISR equals its replica list, in the same order, and every leader is the preferred one."""
    if raw_column(table, Column.REPLICAS) != raw_column(table, Column.ISR):
        return False
    return preferred_leader_column(column(table, Column.REPLICAS)) == raw_column(table, Column.LEADER)


def sum_health(parts: Iterable[PartitionHealth]) -> PartitionHealth:
    """Return the sum of the health counts, or `ALL_HEALTHY` if all are zero."""
    return _unpack_health(_packed_sum(parts))


def adjust_health(
    before: PartitionHealth, gone: Iterable[PartitionHealth], come: Iterable[PartitionHealth]
) -> PartitionHealth:
    """Return `before` minus the counts in `gone`, plus the counts in `come`."""
    return _unpack_health(_pack_health(before) - _packed_sum(gone) + _packed_sum(come))


def _packed_sum(parts: Iterable[PartitionHealth]) -> int:
    """Return the sum of the health counts as a packed integer."""
    unhealthy = [part for part in parts if part is not ALL_HEALTHY]
    by_identity = {id(part): part for part in unhealthy}
    return sum(
        _pack_health(by_identity[key]) * occurrences
        for key, occurrences in Counter(map(id, unhealthy)).items()
    )


@lru_cache(maxsize=65536)
def classify_by_numbers(
    leader: int, replica_set_id: int, isr_set_id: int, min_isr: int | None, is_min_isr_strict: bool
) -> PartitionClass:
    """Return a partition's health class from its raw column values. A partition that is not loaded counts as OK."""
    if leader < NO_LEADER:
        return PartitionClass.OK
    if leader == NO_LEADER:
        return PartitionClass.OFFLINE
    return _classify_by_isr(
        len(lookup_replicas(isr_set_id)), len(lookup_replicas(replica_set_id)), min_isr, is_min_isr_strict
    )


def unhealthy_partitions(
    table: bytes, min_isr: int | None, is_min_isr_strict: bool = False
) -> Iterator[tuple[int, PartitionClass]]:
    """Yield the index and class of each loaded partition that is not OK.

    `Topic.unhealthy_partitions` supplies the settings.
    """
    for index, key in enumerate(_health_keys(table)):
        partition_class = classify_by_numbers(*key, min_isr, is_min_isr_strict)
        if partition_class is not PartitionClass.OK:
            yield index, partition_class
