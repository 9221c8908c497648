"""The class of a partition and the counts of a topic: pure functions over the columns of a table."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import fields
from enum import StrEnum
from functools import lru_cache
from itertools import accumulate, compress, islice, repeat
from operator import attrgetter
from typing import TypeAlias

from ktui.adapters.cluster.partitions import (
    NO_LEADER,
    Column,
    Partition,
    column,
    count,
    joined_columns,
    marked_where_differing,
    raw_column,
    rows_in,
)
from ktui.adapters.cluster.replica_sets import all_preferred, replicas_of
from ktui.frozen import frozen


class PartitionClass(StrEnum):
    """Exactly one for each partition, the worst that applies; the order is from worst to best."""

    OFFLINE = "offline"
    UNDER_MIN_ISR = "under-min-isr"
    AT_MIN_ISR = "at-min-isr"
    UNDER_REPLICATED = "under-replicated"
    OK = "ok"


SEVERITY = tuple(PartitionClass)


@frozen
class Health:
    """Counts of partitions. All but `under_replicated` and those after it are exclusive."""

    offline: int = 0
    under_min_isr: int = 0
    at_min_isr: int = 0
    under_replicated: int = 0
    """Every partition with ISR < replicas, whatever its class."""
    unjudged: int = 0
    """ISR < replicas while min.insync.replicas is not known: one of three classes, which is not known either."""
    not_preferred_leader: int = 0
    moving: int = 0
    not_loaded: int = 0
    troubled: int = 0
    """Partitions of any class but OK, each once."""
    without_replicas: int = 0
    """Partitions for which the server returns no replica list, so that their ISR is unknown."""

    @property
    def worst(self) -> PartitionClass:
        """The worst class that occurs; short ISRs that cannot be judged read as under-replicated."""
        if self.offline:
            return PartitionClass.OFFLINE
        if self.under_min_isr:
            return PartitionClass.UNDER_MIN_ISR
        if self.at_min_isr:
            return PartitionClass.AT_MIN_ISR
        return PartitionClass.UNDER_REPLICATED if self.under_replicated else PartitionClass.OK

    def of_class(self, which: PartitionClass) -> int:
        """How many partitions are in this class or, for UNDER_REPLICATED, have a short ISR."""
        return {
            PartitionClass.OFFLINE: self.offline,
            PartitionClass.UNDER_MIN_ISR: self.under_min_isr,
            PartitionClass.AT_MIN_ISR: self.at_min_isr,
            PartitionClass.UNDER_REPLICATED: self.under_replicated,
        }.get(which, 0)


ALL_WELL = Health()
_COUNTS = attrgetter(*(field.name for field in fields(Health)))
_REMEMBERED_KINDS = 65_536
_JUDGED_AT_ONCE = 5_000
"""How many partitions are judged in one step; other threads wait meanwhile."""
_COUNT_BITS = 32
_COUNT = (1 << _COUNT_BITS) - 1
_FIELDS = len(fields(Health))


@lru_cache(maxsize=4096)
def _number(health: Health) -> int:
    """All counts in one whole number, so that they are added and taken away at once."""
    return sum(count << _COUNT_BITS * place for place, count in enumerate(_COUNTS(health)))


@lru_cache(maxsize=4096)
def _health(number: int) -> Health:
    """Many topics have the same few troubles, and share the object."""
    if not number:
        return ALL_WELL
    return Health(*(number >> _COUNT_BITS * place & _COUNT for place in range(_FIELDS)))


def classify(partition: Partition, min_isr: int | None, is_strict: bool = False) -> PartitionClass:
    """The class of one partition under min.insync.replicas (None: not known); `Topic.class_of` knows both.

    `is_strict`: as in `TopicSettings`.
    """
    if partition.leader == NO_LEADER:
        return PartitionClass.OFFLINE
    return _class_by_isr(len(partition.isr), len(partition.replicas), min_isr, is_strict)


def _class_by_isr(in_sync: int, replicas: int, min_isr: int | None, is_strict: bool) -> PartitionClass:
    effective = min_isr if min_isr is None or is_strict else min(min_isr, replicas)
    if effective is not None and in_sync < effective:
        return PartitionClass.UNDER_MIN_ISR
    if in_sync >= replicas:
        return PartitionClass.OK
    return PartitionClass.AT_MIN_ISR if in_sync == effective else PartitionClass.UNDER_REPLICATED


Kind: TypeAlias = tuple[int, int, int]
"""What decides a partition's class: its leader, and the numbers of its replicas and ISR."""


class _Judge(dict[Kind, int]):
    """The contribution of one partition as such a number, by its leader and the numbers of its replicas and ISR.

    A cluster has few distinct ones.
    """

    def __init__(self, min_isr: int | None, is_strict: bool) -> None:
        super().__init__()
        self._min_isr = min_isr
        self._is_strict = is_strict

    def __missing__(self, kind: Kind) -> int:
        if len(self) >= _REMEMBERED_KINDS:
            self.clear()
        judged = self[kind] = _judged(*kind, self._min_isr, self._is_strict)
        return judged


_judge: Callable[[int | None, bool], _Judge] = lru_cache(maxsize=64)(_Judge)
"""By min.insync.replicas, and whether it is strict."""


def _judged(leader: int, replicas_number: int, isr_number: int, min_isr: int | None, is_strict: bool) -> int:
    if leader < NO_LEADER:
        return _number(Health(not_loaded=1))
    replicas, isr = replicas_of(replicas_number), replicas_of(isr_number)
    short = len(isr) < len(replicas)
    which = PartitionClass.OFFLINE
    if leader != NO_LEADER:
        which = _class_by_isr(len(isr), len(replicas), min_isr, is_strict)
    return _number(
        Health(
            offline=int(which is PartitionClass.OFFLINE),
            under_min_isr=int(which is PartitionClass.UNDER_MIN_ISR),
            at_min_isr=int(which is PartitionClass.AT_MIN_ISR),
            under_replicated=int(short),
            unjudged=int(short and min_isr is None and leader != NO_LEADER),
            without_replicas=int(not replicas),
            troubled=int(which is not PartitionClass.OK),
            not_preferred_leader=int(leader != NO_LEADER and bool(replicas) and leader != replicas[0]),
        )
    )


def _kinds(table: bytes) -> Iterator[Kind]:
    """The kinds of all partitions in the table."""
    rows, values = count(table), memoryview(table).cast("i").tolist()
    leaders, replicas, isr = (Column.LEADER * rows, Column.REPLICAS * rows, Column.ISR * rows)
    return zip(
        values[leaders : leaders + rows],
        values[replicas : replicas + rows],
        values[isr : isr + rows],
        strict=True,
    )


def health_of(table: bytes, min_isr: int | None, moving: int = 0, is_strict: bool = False) -> Health:
    """The counts of a topic; the shared ALL_WELL object when there is nothing to count."""
    total = _number(Health(moving=moving)) if moving else 0
    if is_strict or not _is_plainly_well(table):
        total += sum(map(_judge(min_isr, is_strict).__getitem__, _kinds(table)))
    return _health(total)


def healths_of(tables: Sequence[bytes], min_isr: int | None, is_strict: bool = False) -> Iterator[Health]:
    """The counts of many topics under the same minimum, some thousand partitions at once."""
    group: list[bytes] = []
    rows = 0
    for table in tables:
        group.append(table)
        rows += count(table)
        if rows >= _JUDGED_AT_ONCE:
            yield from _healths(group, min_isr, is_strict)
            group, rows = [], 0
    yield from _healths(group, min_isr, is_strict)


def _healths(tables: Sequence[bytes], min_isr: int | None, is_strict: bool) -> Iterable[Health]:
    marks, kinds = kinds_to_judge(tables, is_strict=is_strict)
    if not any(marks):
        return repeat(ALL_WELL, len(tables))
    judged = map(_judge(min_isr, is_strict).__getitem__, kinds)
    ends = list(accumulate(map(count, tables)))
    pieces = [marks[start:end] for start, end in zip((0, *ends), ends, strict=False)]
    return [_health(sum(islice(judged, len(piece) - piece.count(0)))) for piece in pieces]


def kinds_to_judge(tables: Sequence[bytes], *, is_strict: bool) -> tuple[bytes, Iterator[Kind]]:
    """A byte for each partition, 0 where it is plainly well: by far the most are. And the others.

    Plainly well is who has its whole replica set in sync, in its own order, and is led by the first of them.
    """
    leaders, replicas, isr = (
        joined_columns(tables, which) for which in (Column.LEADER, Column.REPLICAS, Column.ISR)
    )
    if is_strict:
        return b"\1" * len(leaders), zip(leaders, replicas, isr, strict=True)
    marks = marked_where_differing(len(leaders), (replicas, isr), (leaders, all_preferred(replicas)))
    if 2 * marks.count(0) < len(marks):
        return marks, compress(zip(leaders, replicas, isr, strict=True), marks)
    places = list(compress(range(len(marks)), marks))
    kinds = zip(*(map(column.__getitem__, places) for column in (leaders, replicas, isr)), strict=True)
    return marks, kinds


def health_after(before: Health, rows: bytes, min_isr: int | None, is_strict: bool = False) -> Health:
    """The counts of a topic from those it had before these rows changed."""
    step, judge = 0, _judge(min_isr, is_strict)
    for _, leader, _, isr, leader_now, _, isr_now, replicas in rows_in(rows):
        step += judge[leader_now, replicas, isr_now] - judge[leader, replicas, isr]
    if not step:
        return before
    return _health(step if before is ALL_WELL else _number(before) + step)


def _is_plainly_well(table: bytes) -> bool:
    """Every ISR is the whole replica set in its own order, and the preferred leaders lead."""
    if raw_column(table, Column.REPLICAS) != raw_column(table, Column.ISR):
        return False
    return all_preferred(column(table, Column.REPLICAS)) == raw_column(table, Column.LEADER)


def health_in_all(parts: Iterable[Health]) -> Health:
    """The sum; ALL_WELL when there is nothing to count."""
    return _health(_sum(parts))


def health_with(before: Health, gone: Iterable[Health], come: Iterable[Health]) -> Health:
    """A sum in which some parts took the place of others."""
    return _health(_number(before) - _sum(gone) + _sum(come))


def _sum(parts: Iterable[Health]) -> int:
    troubled = [part for part in parts if part is not ALL_WELL]
    kinds = {id(part): part for part in troubled}
    return sum(_number(kinds[key]) * times for key, times in Counter(map(id, troubled)).items())


@lru_cache(maxsize=65536)
def class_by_numbers(
    leader: int, replicas_number: int, isr_number: int, min_isr: int | None, is_strict: bool
) -> PartitionClass:
    """From the values of its columns."""
    if leader < NO_LEADER:
        return PartitionClass.OK
    if leader == NO_LEADER:
        return PartitionClass.OFFLINE
    return _class_by_isr(len(replicas_of(isr_number)), len(replicas_of(replicas_number)), min_isr, is_strict)


def troubles(
    table: bytes, min_isr: int | None, is_strict: bool = False
) -> Iterator[tuple[int, PartitionClass]]:
    """The indexes of the partitions that are loaded and not OK, with their class; `Topic.troubles` knows the rest."""
    for index, kind in enumerate(_kinds(table)):
        which = class_by_numbers(*kind, min_isr, is_strict)
        if which is not PartitionClass.OK:
            yield index, which
