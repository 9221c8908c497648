"""What lies on each broker, counted over the tables of many topics, and counted on where some of them change."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import TypeAlias

from ktui.adapters.cluster.partitions import Column, column, joined_columns, row_columns
from ktui.adapters.cluster.replica_sets import preferred_of, replicas_of
from ktui.frozen import frozen


@frozen
class BrokerShare:
    """How many partitions of a set of topics one broker has."""

    leaders: int = 0
    replicas: int = 0
    in_sync: int = 0

    def __add__(self, other: BrokerShare) -> BrokerShare:
        return BrokerShare(
            self.leaders + other.leaders, self.replicas + other.replicas, self.in_sync + other.in_sync
        )


Shares: TypeAlias = Mapping[int, BrokerShare]
"""By broker id, for every broker named as leader, replica or in-sync replica."""
NOTHING = BrokerShare()


def shares_of(groups: Iterable[tuple[Sequence[bytes], bool]]) -> Shares:
    """Over tables in groups of some hundreds, each of which is counted in one call.

    With each group: whether all replicas are in sync there, and the preferred leaders lead.
    """
    counts = _Counts()
    for tables, is_well in groups:
        counts.add(tables, is_well=is_well)
    return counts.put_on({})


def in_sync_counts(groups: Iterable[Sequence[bytes]]) -> Mapping[int, int]:
    """Count the in-sync replicas of each broker, over tables in groups of some hundreds."""
    isrs: Counter[int] = Counter()
    for tables in groups:
        isrs.update(joined_columns(tables, Column.ISR).tolist())
    return _members(isrs)


def shares_after(before: Shares, steps: Iterable[tuple[bytes, bytes, bytes | None]]) -> Shares:
    """From the shares before some tables changed. A step: a table before and after, and where they differ."""
    counts = _Counts()
    for old, new, rows in steps:
        counts.step(old, new, rows)
    return counts.put_on(before)


class _Counts:
    """How often each leader and each set came, less how often it went."""

    def __init__(self) -> None:
        self._leaders: Counter[int] = Counter()
        self._replicas: Counter[int] = Counter()
        self._isrs: Counter[int] = Counter()
        self._rows: list[bytes] = []
        self._well: Counter[int] = Counter()
        """Replica sets that are in sync as a whole, with their first one leading."""

    def add(self, tables: Sequence[bytes], *, is_well: bool) -> None:
        for which, counted in ((Column.REPLICAS, self._well),) if is_well else self._columns():
            counted.update(joined_columns(tables, which).tolist())

    def step(self, old: bytes, new: bytes, rows: bytes | None) -> None:
        if rows is None:
            for which, counted in self._columns():
                counted.subtract(column(old, which))
                counted.update(column(new, which))
            return
        if rows:
            self._rows.append(rows)

    def put_on(self, before: Shares) -> Shares:
        """The shares with what was counted; a broker with nothing on it is left out."""
        for number, times in self._well.items():
            self._leaders[preferred_of(number)] += times
        self._replicas.update(self._well)
        self._isrs.update(self._well)
        if not (self._rows or self._leaders or self._isrs):
            return before
        _, leader, _, isr, leader_now, _, isr_now, _ = row_columns(self._rows)
        for counted, was, now in ((self._leaders, leader, leader_now), (self._isrs, isr, isr_now)):
            counted.subtract(Counter(was))
            counted.update(now)
        replicas, in_sync = _members(self._replicas), _members(self._isrs)
        after = dict(before)
        for broker in {b for b in self._leaders if b >= 0} | replicas.keys() | in_sync.keys():
            step = BrokerShare(self._leaders[broker], replicas[broker], in_sync[broker])
            share = after.get(broker, NOTHING) + step
            if share == NOTHING:
                after.pop(broker, None)
            else:
                after[broker] = share
        return after

    def _columns(self) -> tuple[tuple[Column, Counter[int]], ...]:
        return (Column.LEADER, self._leaders), (Column.REPLICAS, self._replicas), (Column.ISR, self._isrs)


def _members(sets: Mapping[int, int]) -> Counter[int]:
    """How often each broker is in replica sets that occur this many times."""
    members: Counter[int] = Counter()
    for number, times in sets.items():
        if times:
            for broker in replicas_of(number):
                members[broker] += times
    return members
