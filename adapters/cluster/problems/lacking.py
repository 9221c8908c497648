"""What partitions lack that are not OK, counted by what is left of them and by who is out of sync.

A cluster has few distinct cases, so two hundred thousand partitions are some dozens of numbers.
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
    """What many partitions have in common."""

    which: PartitionClass
    in_sync: int
    """Copies that are left; 0 where there is no leader."""
    out: tuple[int, ...]
    """Brokers whose copy is out of sync; of a partition without a leader all that have one."""
    last_in_sync: tuple[int, ...] = ()
    """The ISR of a partition without a leader. It can be empty where eligible leader replicas are enabled."""


Lacks: TypeAlias = Mapping[Lack, int]

STOPPED: Final = frozenset({PartitionClass.OFFLINE, PartitionClass.UNDER_MIN_ISR})
"""Somebody cannot write to such a partition, also while it is being moved."""

_REMEMBERED_KINDS: Final = 65_536

_by_chunk: Final[WeakKeyDictionary[Chunk, Lacks]] = WeakKeyDictionary()
_together: Final[WeakKeyDictionary[TopicMap, Counter[Lack]]] = WeakKeyDictionary()


def lacks_of(topics: TopicMap) -> Lacks:
    """What all partitions lack together; neighbours that did not change are not counted again."""
    known = _together.get(topics)
    if known is None:
        known = Counter[Lack]()
        for chunk in topics.chunks:
            if chunk.health.troubled:
                known.update(lacks_among(chunk))
        _together[topics] = known  # only now: nobody may take a part of it for the whole
    return known


def lacks_among(chunk: Chunk) -> Lacks:
    known = _by_chunk.get(chunk)
    if known is None:
        known = _by_chunk[chunk] = _counted(topic for topic in chunk.topics if topic.health.troubled)
    return known


def lacks_in(topic: Topic) -> Iterator[tuple[int, Lack]]:
    """The partitions of one topic that lack something, by index; a planned move is not a lack of copies."""
    rule, moving = topic.settings, frozenset(topic.moving)
    by_kind = _lacks_by_kind(rule.min_isr, rule.is_strict)
    for index, kind in enumerate(_kinds([topic.table])):
        lack = by_kind[kind]
        if lack is not None and (index not in moving or lack.which in STOPPED):
            yield index, lack


def only_topic_with(topics: TopicMap, wanted: Collection[Lack]) -> str | None:
    """The topic that lacks one of these; None: there is none, or more than one."""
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
    """Leader, and the numbers of replicas and ISR, of all their partitions."""
    columns = (joined_columns(tables, which) for which in (Column.LEADER, Column.REPLICAS, Column.ISR))
    return zip(*columns, strict=True)


class _LacksByKind(dict[Kind, Lack | None]):
    """A cache that `map` can read without running Python code: an outage affects every partition."""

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
    which = class_by_numbers(leader, replicas_number, isr_number, min_isr, is_strict)
    if which is PartitionClass.OK:
        return None
    replicas, in_sync = replicas_of(replicas_number), replicas_of(isr_number)
    if which is PartitionClass.OFFLINE:
        return Lack(which, 0, tuple(sorted(replicas)), tuple(sorted(in_sync)))
    return Lack(which, len(in_sync), tuple(sorted(set(replicas) - set(in_sync))))
