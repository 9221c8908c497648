"""Counts unhealthy partitions by replica deficit: how many replicas are left, and which brokers are out of sync.

A cluster has few distinct deficits, so two hundred thousand partitions reduce to a few dozen counts.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Final, NamedTuple, TypeAlias
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.health import Kind, PartitionClass, class_by_numbers, kinds_to_judge
from ktui.adapters.cluster.partitions import Column, joined_columns
from ktui.adapters.cluster.replica_sets import replicas_of
from ktui.adapters.cluster.topics import Chunk, Topic, TopicMap


class Lack(NamedTuple):
    """The way in which a partition is unhealthy: its class, ISR size and out-of-sync brokers.

    Many partitions share the same deficit.
    """

    which: PartitionClass
    in_sync: int
    """The number of in-sync replicas, or 0 if there is no leader."""
    out: tuple[int, ...]
    """The brokers whose replica is out of sync. For a partition without a leader, these are all its replicas."""
    last_in_sync: tuple[int, ...] = ()
    """The ISR of a partition without a leader. It can be empty where eligible leader replicas are enabled."""


Lacks: TypeAlias = Mapping[Lack, int]

STOPPED: Final = frozenset({PartitionClass.OFFLINE, PartitionClass.UNDER_MIN_ISR})
"""The classes in which some producers cannot write. They count even during a reassignment."""

_REMEMBERED_KINDS: Final = 65_536

_by_chunk: Final[WeakKeyDictionary[Chunk, Lacks]] = WeakKeyDictionary()
_together: Final[WeakKeyDictionary[TopicMap, Counter[Lack]]] = WeakKeyDictionary()


def lacks_of(topics: TopicMap) -> Lacks:
    """Return the number of partitions with each replica deficit, across all topics. Unchanged chunks are not
    recounted.
    """
    known = _together.get(topics)
    if known is None:
        known = Counter[Lack]()
        for chunk in topics.chunks:
            if chunk.health.troubled:
                known.update(lacks_among(chunk))
        _together[topics] = known  # cached last, so that no other thread sees a partial count
    return known


def lacks_among(chunk: Chunk) -> Lacks:
    """Return the number of partitions with each replica deficit in one chunk. The result is cached."""
    known = _by_chunk.get(chunk)
    if known is None:
        known = _by_chunk[chunk] = _counted(topic for topic in chunk.topics if topic.health.troubled)
    return known


def lacks_in(topic: Topic) -> Iterator[tuple[int, Lack]]:
    """Yield the index and replica deficit of each unhealthy partition of a topic.

    A partition that is being reassigned is skipped unless it rejects writes.
    """
    rule, moving = topic.settings, frozenset(topic.moving)
    by_kind = _lacks_by_kind(rule.min_isr, rule.is_strict)
    for index, kind in enumerate(_kinds([topic.table])):
        lack = by_kind[kind]
        if lack is not None and (index not in moving or lack.which in STOPPED):
            yield index, lack


def only_topic_with(topics: TopicMap, wanted: Collection[Lack]) -> str | None:
    """Return the name of the only topic with one of these deficits, or None if there is no such topic or more
    than one.
    """
    found: str | None = None
    for chunk in topics.chunks:
        if chunk.health.troubled and not lacks_among(chunk).keys().isdisjoint(wanted):
            for topic in chunk.topics:
                if topic.health.troubled and any(lack in wanted for _, lack in lacks_in(topic)):
                    if found is not None:
                        return None
                    found = topic.name
    return found


def _counted(topics: Iterable[Topic]) -> Lacks:
    """Count the partitions of these topics by replica deficit."""
    found: Counter[Lack] = Counter()
    alike: dict[tuple[int | None, bool], list[bytes]] = {}
    for topic in topics:
        if topic.moving:
            found.update(lack for _, lack in lacks_in(topic))
        else:
            alike.setdefault((topic.settings.min_isr, topic.settings.is_strict), []).append(topic.table)
    for rule, tables in alike.items():
        _, kinds = kinds_to_judge(tables, is_strict=rule[1])
        found.update(filter(None, map(_lacks_by_kind(*rule).__getitem__, kinds)))
    return found


def _kinds(tables: Sequence[bytes]) -> Iterator[tuple[int, int, int]]:
    """Return the leader, replica set number and ISR number of each partition in the tables."""
    columns = (joined_columns(tables, which) for which in (Column.LEADER, Column.REPLICAS, Column.ISR))
    return zip(*columns, strict=True)


class _LacksByKind(dict[Kind, Lack | None]):
    """A cache of the replica deficit for each combination of leader, replicas and ISR.

    An outage affects every partition, so this is a dict that `map` can read without running Python code.
    """

    def __init__(self, min_isr: int | None, is_strict: bool) -> None:
        super().__init__()
        self._rule = min_isr, is_strict

    def __missing__(self, kind: Kind) -> Lack | None:
        if len(self) >= _REMEMBERED_KINDS:
            self.clear()
        lack = self[kind] = _lack(*kind, *self._rule)
        return lack


_lacks_by_kind: Callable[[int | None, bool], _LacksByKind] = lru_cache(maxsize=16)(_LacksByKind)


def _lack(
    leader: int, replicas_number: int, isr_number: int, min_isr: int | None, is_strict: bool
) -> Lack | None:
    """Return a partition's replica deficit from its raw column values, or None if it is healthy."""
    which = class_by_numbers(leader, replicas_number, isr_number, min_isr, is_strict)
    if which is PartitionClass.OK:
        return None
    replicas, in_sync = replicas_of(replicas_number), replicas_of(isr_number)
    if which is PartitionClass.OFFLINE:
        return Lack(which, 0, tuple(sorted(replicas)), tuple(sorted(in_sync)))
    return Lack(which, len(in_sync), tuple(sorted(set(replicas) - set(in_sync))))
