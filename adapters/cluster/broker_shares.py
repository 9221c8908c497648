"""Counts the leaders, replicas and in-sync replicas on each broker, and updates the counts as partitions change."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from ktui.adapters.cluster.partitions import Column, changed_row_columns, column, joined_columns
from ktui.adapters.cluster.replica_sets import lookup_replicas, preferred_leader_id
from ktui.frozen import frozen


@frozen
class BrokerShare:
    """The number of leaders, replicas and in-sync replicas that one broker holds for a set of topics."""

    leaders: int = 0
    replicas: int = 0
    in_sync: int = 0

    def __add__(self, other: BrokerShare) -> BrokerShare:
        return BrokerShare(
            self.leaders + other.leaders, self.replicas + other.replicas, self.in_sync + other.in_sync
        )


type Shares = Mapping[int, BrokerShare]
"""The counts by broker ID, for every broker that is a leader, a replica or an in-sync replica."""
EMPTY_SHARE = BrokerShare()


def count_broker_shares(groups: Iterable[tuple[Sequence[bytes], bool]]) -> Shares:
    """Count the leaders, replicas and in-sync replicas on each broker.

    Each group holds a few hundred partition tables, which are counted in one call. Its flag is True if all
    replicas in the group are in sync and all leaders are the preferred ones.
    """
    counts = _ShareDelta()
    for tables, is_healthy in groups:
        counts.add(tables, is_healthy=is_healthy)
    return counts.apply_to({})


def in_sync_counts(groups: Iterable[Sequence[bytes]]) -> Mapping[int, int]:
    """Count the in-sync replicas on each broker, given partition tables in groups of a few hundred."""
    isrs: Counter[int] = Counter()
    for tables in groups:
        isrs.update(joined_columns(tables, Column.ISR).tolist())
    return _count_by_broker(isrs)


def update_broker_shares(before: Shares, steps: Iterable[tuple[bytes, bytes, bytes | None]]) -> Shares:
    """Return the per-broker counts after applying changes to partition tables.

    Each step holds the old table, the new table and the packed rows that differ, or None if those are unknown.
    """
    counts = _ShareDelta()
    for old, new, rows in steps:
        counts.add_change(old, new, rows)
    return counts.apply_to(before)


class _ShareDelta:
    """An accumulator for the net change in how often each leader, replica set and ISR occurs."""

    def __init__(self) -> None:
        self._leaders: Counter[int] = Counter()
        self._replicas: Counter[int] = Counter()
        self._isrs: Counter[int] = Counter()
        self._rows: list[bytes] = []
        self._healthy: Counter[int] = Counter()
        """The counts of replica sets that are fully in sync and led by their preferred leader."""

    def add(self, tables: Sequence[bytes], *, is_healthy: bool) -> None:
        """Count all partitions in the tables. If `is_healthy` is set, only the replicas column needs to be read."""
        for column_id, counter in (
            ((Column.REPLICAS, self._healthy),) if is_healthy else self._counters_by_column()
        ):
            counter.update(joined_columns(tables, column_id).tolist())

    def add_change(self, old: bytes, new: bytes, rows: bytes | None) -> None:
        """Count the difference between two versions of a table, using only the changed rows if they are known."""
        if rows is None:
            for column_id, counter in self._counters_by_column():
                counter.subtract(column(old, column_id))
                counter.update(column(new, column_id))
            return
        if rows:
            self._rows.append(rows)

    def apply_to(self, before: Shares) -> Shares:
        """Return `before` with the accumulated changes applied. Brokers that hold nothing are omitted."""
        for number, occurrences in self._healthy.items():
            self._leaders[preferred_leader_id(number)] += occurrences
        self._replicas.update(self._healthy)
        self._isrs.update(self._healthy)
        if not (self._rows or self._leaders or self._isrs):
            return before
        _, leader, _, isr, leader_now, _, isr_now, _ = changed_row_columns(self._rows)
        for counter, was, now in ((self._leaders, leader, leader_now), (self._isrs, isr, isr_now)):
            counter.subtract(Counter(was))
            counter.update(now)
        replicas = _count_by_broker(self._replicas)
        in_sync = _count_by_broker(self._isrs)
        after = dict(before)
        for broker in {b for b in self._leaders if b >= 0} | replicas.keys() | in_sync.keys():
            step = BrokerShare(self._leaders[broker], replicas[broker], in_sync[broker])
            share = after.get(broker, EMPTY_SHARE) + step
            if share == EMPTY_SHARE:
                after.pop(broker, None)
            else:
                after[broker] = share
        return after

    def _counters_by_column(self) -> tuple[tuple[Column, Counter[int]], ...]:
        return (Column.LEADER, self._leaders), (Column.REPLICAS, self._replicas), (Column.ISR, self._isrs)


def _count_by_broker(sets: Mapping[int, int]) -> Counter[int]:
    """Convert occurrence counts of replica sets to occurrence counts of the brokers in them."""
    members: Counter[int] = Counter()
    for number, occurrences in sets.items():
        if occurrences:
            for broker in lookup_replicas(number):
                members[broker] += occurrences
    return members
