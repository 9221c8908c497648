"""Pure code that computes the effect of stopping each broker in a single pass over all partitions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import Final, TypeAlias

from ktui.adapters.cluster.partitions import Column, joined_columns
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings
from ktui.adapters.stopping.losses import NO_REPLICA_LIST, Harm, Losses, Outcome
from ktui.adapters.stopping.model import Reason, ReasonKind, Unseen

_MOVING: Final = Harm(ReasonKind.MOVING)
_WORST_FIRST: Final = {kind: place for place, kind in enumerate(ReasonKind)}
Places: TypeAlias = Sequence[tuple[str, tuple[int, ...]]]
"""Topic names with partition indexes, as in `Reason.by_topic`, except that a topic may occur more than once."""


class Survey:
    """An accumulator of the harm that stopping each assessed broker would do to the cluster's partitions."""

    def __init__(self, stop_of: Mapping[int, frozenset[int]], answering: frozenset[int], margin: int) -> None:
        """Create an empty survey. The arguments are passed on to `Losses`."""
        self._stop_of: Final = stop_of
        self._answering: Final = answering
        self._margin: Final = margin
        self._rules: Final[dict[tuple[int | None, bool], Losses]] = {}
        self._times: Final[Counter[Outcome]] = Counter()
        self._harmed: Final[dict[Outcome, list[tuple[str, tuple[int, ...]]]]] = {}
        self._moving: Final[dict[int, list[tuple[str, tuple[int, ...]]]]] = {}
        """The partitions with a new replica that is not in sync yet, by the broker that receives it."""
        self.one_from_refusing: Final[Counter[int]] = Counter()
        """The number of partitions that would be at min ISR, by stopped broker."""
        self.one_from_offline: Final[Counter[int]] = Counter()

    def look_at(self, topics: TopicMap) -> None:
        """Evaluate all partitions of the topics that are not being deleted. Call this only once."""
        for chunk in topics.chunks:
            alike: dict[TopicSettings, list[Topic]] = {}
            for topic in chunk.topics:
                if not topic.is_deleting:
                    alike.setdefault(topic.settings, []).append(topic)
            for settings, some in alike.items():
                self._look_at_some(some, settings)
        for outcome, times in self._times.items():
            for broker, after in outcome.of:
                self.one_from_refusing[broker] += times * after.is_one_from_refusing
                self.one_from_offline[broker] += times * after.is_one_from_offline

    @property
    def has_replica_lists(self) -> bool:
        """Return whether every scanned partition had a replica list."""
        return NO_REPLICA_LIST not in self._times

    def reasons(self) -> dict[int, list[tuple[Reason, bool]]]:
        """Return the reasons against stopping each broker, each paired with whether it applies to every restart."""
        found: dict[tuple[int, ReasonKind, bool], list[tuple[Harm, Places]]] = {}
        for outcome, places in self._harmed.items():
            for broker, after in outcome.of:
                if (harm := after.harm) is not None:
                    found.setdefault((broker, harm.kind, harm.is_unavoidable), []).append((harm, places))
        for broker, places in self._moving.items():
            found[broker, ReasonKind.MOVING, False] = [(_MOVING, places)]
        by_parts: dict[tuple[int, ...], Places] = {}
        reasons: dict[int, list[tuple[Reason, bool]]] = {}
        for (broker, kind, is_unavoidable), several in found.items():
            harms, parts = zip(*several, strict=True)
            key = tuple(map(id, parts))  # Often the same for all brokers in a small cluster.
            if key not in by_parts:
                by_parts[key] = joined(parts)
            reasons.setdefault(broker, []).append((_reason(kind, harms, by_parts[key]), is_unavoidable))
        return reasons

    def _look_at_some(self, topics: list[Topic], settings: TopicSettings) -> None:
        """Evaluate topics that have the same settings. Most are unharmed, which is detected in bulk."""
        rule = (settings.min_isr, settings.is_strict)
        losses = self._rules.get(rule)
        if losses is None:
            losses = self._rules[rule] = Losses(self._stop_of, self._answering, self._margin, *rule)
        tables = [topic.table for topic in topics]
        replicas, in_sync = (joined_columns(tables, which) for which in (Column.REPLICAS, Column.ISR))
        outcomes = list(map(losses.__getitem__, zip(replicas, in_sync, strict=True)))
        times = Counter(outcomes)
        self._times.update(times)
        is_harmed = not losses.harmful.isdisjoint(times)
        start = 0
        for topic in topics if is_harmed or any(topic.moving for topic in topics) else ():
            end = start + topic.partition_count
            if is_harmed:
                self._note(topic.name, outcomes[start:end], losses.harmful)
            for index in topic.moving:
                if index < end - start:
                    self._note_move(topic.name, index, outcomes[start + index])
            start = end

    def _note(self, topic: str, outcomes: list[Outcome], harmful: set[Outcome]) -> None:
        """Record the partitions of a topic that a stop would harm."""
        by_outcome: dict[Outcome, list[int]] = {}
        for index, outcome in enumerate(outcomes):
            by_outcome.setdefault(outcome, []).append(index)
        for outcome in harmful.intersection(by_outcome):
            self._harmed.setdefault(outcome, []).append((topic, tuple(by_outcome[outcome])))

    def _note_move(self, topic: str, index: int, outcome: Outcome) -> None:
        """Record a reassigned partition for each assessed broker whose stop includes an out-of-sync replica of it."""
        for broker, after in outcome.of:
            if after.is_behind:
                self._moving.setdefault(broker, []).append((topic, (index,)))


def _reason(kind: ReasonKind, harms: Sequence[Harm], by_topic: Places) -> Reason:
    """Combine the harms of one kind into a single reason that covers these partitions."""
    waits_for = _all_of([harm.waits_for for harm in harms])
    unseen = Unseen.MINIMUM if kind is ReasonKind.UNKNOWN else None
    return Reason(kind, _total(by_topic), by_topic, waits_for, unseen=unseen)


def _total(places: Places) -> int:
    return sum(len(indexes) for _, indexes in places)


def _all_of(waits: Sequence[Collection[int]]) -> tuple[int, ...]:
    """Return the sorted union of the nodes to wait for, or () if any harm cannot be ended by a node's return."""
    return tuple(sorted(set(chain.from_iterable(waits)))) if all(waits) else ()


def merged(reasons: Iterable[Reason]) -> tuple[Reason, ...]:
    """Merge reasons of the same kind into one, and return them worst first."""
    alike: dict[tuple[ReasonKind, Unseen | None, bool], list[Reason]] = {}
    for reason in worst_first(reasons):
        alike.setdefault((reason.kind, reason.unseen, reason.is_so_now), []).append(reason)
    return tuple(several[0] if len(several) == 1 else _as_one(several) for several in alike.values())


def worst_first(reasons: Iterable[Reason]) -> tuple[Reason, ...]:
    """Return the reasons sorted from most to least severe."""
    return tuple(sorted(reasons, key=lambda reason: _WORST_FIRST[reason.kind]))


def _as_one(several: Sequence[Reason]) -> Reason:
    """Combine reasons of the same kind, uniting their partitions and awaited nodes and taking the longest wait."""
    by_topic = joined([reason.by_topic for reason in several])
    times = [reason.ready_in_s for reason in several if reason.ready_in_s is not None]
    return replace(
        several[0],
        total=_total(by_topic),
        by_topic=by_topic,
        waits_for=_all_of([reason.waits_for for reason in several]),
        ready_in_s=max(times) if len(times) == len(several) else None,
    )


def joined(parts: Sequence[Places]) -> Places:
    """Merge lists of partitions by topic into one, sorted by topic name and without duplicates."""
    topics: dict[str, list[tuple[int, ...]]] = {}
    for name, indexes in chain.from_iterable(parts):
        topics.setdefault(name, []).append(indexes)
    return tuple(
        (name, several[0] if len(several) == 1 else tuple(sorted(set(chain.from_iterable(several)))))
        for name, several in sorted(topics.items())
    )
