"""Finds partitions that have a leader and enough replicas, but whose ISR contains a silent or dead broker.

An `acks=all` write waits for the whole ISR, and only a controller can shrink it. Without one, these partitions
commit nothing until the broker or the controller is back.
"""

from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import lru_cache
from itertools import compress
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.health import PartitionClass, classify_by_numbers
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column, joined_columns
from ktui.adapters.cluster.problems.node_states import NodeCondition, brokers_in
from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas, membership_mask
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap
from ktui.frozen import frozen

_COLUMNS: Final = (Column.LEADER, Column.REPLICAS, Column.ISR)


class _Blockers(NamedTuple):
    """The brokers that writes may be waiting for."""

    awaited: frozenset[int]
    """The silent brokers, and the missing ones if no controller can take them out of an ISR."""
    missing: frozenset[int]


_by_chunk: Final[WeakKeyDictionary[TopicChunk, dict[bool, tuple[_Blockers, int]]]] = WeakKeyDictionary()
"""The last count of each chunk, for lasting and for possible stalls."""


@frozen
class Stalls:
    """The stalled partitions of a snapshot. Those that are offline or under min ISR do not count."""

    blockers: _Blockers
    reported: TopicMap
    is_lasting: bool
    """Whether no controller can end the stalls. Otherwise they last seconds, or only ktui is cut off."""
    possible: Stalls | None = None
    """These stalls, and those that the unreachable brokers cause if they are dead."""

    @staticmethod
    def from_snapshot(snapshot: ClusterSnapshot) -> Stalls | None:
        """Return the stalls, or None if no broker can cause any."""
        is_lasting = snapshot.is_metadata_frozen
        silent = brokers_in(snapshot, NodeCondition.NOT_RESPONDING)
        missing = brokers_in(snapshot, NodeCondition.MISSING)
        awaited = silent | missing if is_lasting else silent
        topics = snapshot.reported_topics or snapshot.topics
        # A working controller would have fenced an unreachable broker that is dead.
        unreachable = brokers_in(snapshot, NodeCondition.UNREACHABLE) if is_lasting else frozenset[int]()
        possible = Stalls(_Blockers(awaited | unreachable, missing), topics, False) if unreachable else None
        return Stalls(_Blockers(awaited, missing), topics, is_lasting, possible) if awaited else possible

    def includes(self, name: str, index: int) -> bool:
        """Return whether a partition is stalled."""
        topic = self.reported.get(name)
        if topic is None or topic.is_deleting or index >= topic.partition_count:
            return False
        row = tuple(column(topic.table, which)[index] for which in _COLUMNS)
        return _is_stalled(self.blockers, _min_isr_of(topic), row)

    def indexes_in(self, name: str) -> list[int]:
        """Return the indexes of a topic's stalled partitions."""
        topic = self.reported.get(name)
        if topic is None or topic.is_deleting:
            return []
        rows = zip(*(column(topic.table, which) for which in _COLUMNS), strict=True)
        min_isr = _min_isr_of(topic)
        return [index for index, row in enumerate(rows) if _is_stalled(self.blockers, min_isr, row)]

    def count_in(self, name: str) -> int:
        """Return the number of stalled partitions of a topic."""
        topic = self.reported.get(name)
        return 0 if topic is None else _count_in_topic(self.blockers, topic)

    def total(self) -> int:
        """Return the number of stalled partitions. Only chunks that have changed are scanned."""
        total = 0
        for chunk in self.reported.chunks:
            counts = _by_chunk.setdefault(chunk, {})
            cached = counts.get(self.is_lasting)
            if cached is None or cached[0] != self.blockers:
                cached = counts[self.is_lasting] = self.blockers, _count(self.blockers, chunk.topics)
            total += cached[1]
        return total


def count_stalled(snapshot: ClusterSnapshot) -> int:
    """Return the number of stalled partitions in the cluster."""
    stalls = Stalls.from_snapshot(snapshot)
    is_only_possible = stalls is not None and snapshot.is_metadata_frozen and not stalls.is_lasting
    return 0 if stalls is None or is_only_possible else stalls.total()


def _min_isr_of(topic: Topic) -> tuple[int | None, bool]:
    return topic.settings.min_isr, topic.settings.is_min_isr_strict


@lru_cache(maxsize=256)  # The visible rows are drawn again every second.
def _count_in_topic(blockers: _Blockers, topic: Topic) -> int:
    return _count(blockers, (topic,))


def _count(blockers: _Blockers, topics: Sequence[Topic]) -> int:
    """Count the stalled partitions, classifying only the distinct rows whose ISR may contain a blocker."""
    tables = defaultdict(list)
    for topic in topics:
        if not topic.is_deleting:
            tables[_min_isr_of(topic)].append(topic.table)
    total = 0
    for min_isr, group in tables.items():
        columns = [joined_columns(group, which) for which in _COLUMNS]
        mask = membership_mask(columns[-1].tobytes(), blockers.awaited)
        rows = Counter(zip(*(compress(values, mask) for values in columns), strict=True))
        total += sum(count for row, count in rows.items() if _is_stalled(blockers, min_isr, row))
    return total


def _is_stalled(blockers: _Blockers, min_isr: tuple[int | None, bool], row: tuple[int, ...]) -> bool:
    awaited, missing = blockers
    leader, replicas, isr = row
    members = lookup_replicas(isr)
    if leader < 0 or leader in missing or awaited.isdisjoint(members):
        return False
    if not missing.isdisjoint(members):
        isr = intern_replicas([broker for broker in members if broker not in missing])
    return classify_by_numbers(leader, replicas, isr, *min_isr) is not PartitionClass.UNDER_MIN_ISR
