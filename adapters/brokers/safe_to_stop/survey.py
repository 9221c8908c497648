"""Computes the effect of stopping brokers: on a single partition, and for each broker in one pass over all
partitions.

Does no I/O.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence, ReasonKind, UnsafeReason
from ktui.adapters.cluster.partitions import Column, joined_columns
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings
from ktui.frozen import frozen

_NO_BROKERS: Final = frozenset[int]()
_SEVERITY_ORDER: Final = {kind: rank for rank, kind in enumerate(ReasonKind)}
type PartitionsByTopic = Sequence[tuple[str, tuple[int, ...]]]
"""Topic names with partition indexes, as in `UnsafeReason.by_topic`, except that a topic may occur more than once."""


@frozen
class PartitionHarm:
    """The harm that stopping brokers would do to a partition."""

    kind: ReasonKind
    is_unavoidable: bool = False
    """Whether the harm occurs on every restart, however long one waits."""
    waits_for: frozenset[int] = _NO_BROKERS
    """The brokers to wait for. It is empty if no broker rejoining the ISR would be enough."""


@frozen
class PartitionAfterStop:
    """The condition of a partition after some of its brokers are stopped together."""

    harm: PartitionHarm | None = None
    is_behind: bool = False
    """Whether one of the stopped replicas is currently out of sync."""
    is_one_from_refusing: bool = False
    is_one_from_offline: bool = False


@frozen
class PartitionReplicas:
    """A partition's replicas and ISR as broker IDs, with its min ISR."""

    replicas: frozenset[int]
    in_sync: frozenset[int]
    """The in-sync replicas whose brokers respond now or are among those to stop."""
    needed: int | None
    """The min ISR, or None if it is unknown."""

    def after_stopping(self, stopped: frozenset[int], margin: int) -> PartitionAfterStop:
        """Return the partition's condition after stopping these running brokers, each of which holds a replica."""
        remaining_isr = self.in_sync - stopped
        others = self.replicas - stopped
        harm = self._find_harm(stopped, remaining_isr, others, margin)
        is_one_left = len(remaining_isr) == 1 and len(self.replicas) > 1
        has_none_to_spare = self.needed is not None and len(remaining_isr) == self.needed > 1
        return PartitionAfterStop(
            harm, not stopped <= self.in_sync, has_none_to_spare, is_one_left and not has_none_to_spare
        )

    def _find_harm(
        self, stopped: frozenset[int], remaining_isr: frozenset[int], others: frozenset[int], margin: int
    ) -> PartitionHarm | None:
        """Return the worst harm that the stop does to the partition, or None if it is harmless."""
        total = len(self.replicas)
        needed = self.needed
        lagging = others - remaining_isr
        is_in_sync = not stopped.isdisjoint(self.in_sync)
        if not remaining_isr and is_in_sync:
            return PartitionHarm(ReasonKind.OFFLINE, total == 1, lagging)
        if needed is None:
            # With a full ISR, every min ISR allows stopping one replica: at worst it adds a warning.
            out_of_sync = self.replicas - self.in_sync
            return PartitionHarm(
                ReasonKind.UNKNOWN, len(stopped) == 1 and not out_of_sync, lagging or out_of_sync
            )
        if len(remaining_isr) < needed:
            if is_in_sync:
                awaited = lagging if len(others) >= min(needed, total - 1) else _NO_BROKERS
                return PartitionHarm(ReasonKind.REFUSES_WRITES, total <= needed and not lagging, awaited)
            return PartitionHarm(ReasonKind.MAY_BE_THE_CURE, waits_for=stopped) if total >= needed else None
        wanted = min(needed + margin, total - 1)
        if len(remaining_isr) < wanted:
            return PartitionHarm(
                ReasonKind.NO_MARGIN, waits_for=lagging if len(others) >= wanted else _NO_BROKERS
            )
        return None


@frozen(eq=False)
class StopEffects:
    """The effects on one partition of stopping each of its brokers.

    Equal effects share one instance, so that they can be compared quickly by identity.
    """

    of: frozenset[tuple[int, PartitionAfterStop]]
    """The partition's condition for each assessed broker that holds a replica."""


NO_REPLICA_LIST: Final = StopEffects(frozenset())
"""The effects for a partition whose replicas the server does not return."""


class StopEffectsCache(dict[tuple[int, int], StopEffects]):
    """A cache of stop effects for one min ISR, keyed by the interned IDs of a partition's replica list and ISR.

    A cluster has few distinct combinations of the two.
    """

    def __init__(
        self,
        stop_of: Mapping[int, frozenset[int]],
        responding: frozenset[int],
        margin: int,
        min_isr: int | None,
        is_min_isr_strict: bool,
    ) -> None:
        """Create the cache. `stop_of` maps each assessed broker to all brokers that stop with it, including itself."""
        super().__init__()
        self._stop_of = stop_of
        self._responsive = responding
        self._margin = margin
        self._min_isr = min_isr
        self._is_min_isr_strict = is_min_isr_strict
        self._known: Final[dict[frozenset[tuple[int, PartitionAfterStop]], StopEffects]] = {}
        self.harmful: Final[set[StopEffects]] = set()

    def __missing__(self, kind: tuple[int, int]) -> StopEffects:
        """Compute and cache the effects for a new combination of replica list and ISR."""
        replicas, isr = map(frozenset, map(lookup_replicas, kind))
        if not replicas:
            self[kind] = NO_REPLICA_LIST
            return NO_REPLICA_LIST
        conditions = frozenset(self._compute_conditions(replicas, isr))
        effects = self[kind] = self._known.setdefault(conditions, StopEffects(conditions))
        if any(after.harm is not None for _, after in conditions):
            self.harmful.add(effects)
        return effects

    def _compute_conditions(
        self, replicas: frozenset[int], isr: frozenset[int]
    ) -> Iterator[tuple[int, PartitionAfterStop]]:
        """Yield each assessed broker that holds a replica, with the partition's condition after its stop."""
        needed = self._min_isr
        if needed is not None and not self._is_min_isr_strict:
            needed = min(needed, len(replicas))
        for stop in {self._stop_of[broker] for broker in replicas if broker in self._stop_of}:
            stopped = stop & replicas
            after = PartitionReplicas(replicas, isr & (self._responsive | stopped), needed).after_stopping(
                stopped, self._margin
            )
            yield from ((broker, after) for broker in stopped)


_MOVING: Final = PartitionHarm(ReasonKind.MOVING)


class StopSurvey:
    """An accumulator of the harm that stopping each assessed broker would do to the cluster's partitions."""

    def __init__(
        self, stop_of: Mapping[int, frozenset[int]], responding: frozenset[int], margin: int
    ) -> None:
        """Create an empty survey. The arguments are passed on to `StopEffectsCache`."""
        self._stop_of: Final = stop_of
        self._responsive: Final = responding
        self._margin: Final = margin
        self._caches: Final[dict[tuple[int | None, bool], StopEffectsCache]] = {}
        self._counts: Final[Counter[StopEffects]] = Counter()
        self._harmed: Final[dict[StopEffects, list[tuple[str, tuple[int, ...]]]]] = {}
        self._moving: Final[dict[int, list[tuple[str, tuple[int, ...]]]]] = {}
        """The partitions with a new replica that is not in sync yet, by the broker that receives it."""
        self.one_from_refusing: Final[Counter[int]] = Counter()
        """The number of partitions that would be at min ISR, by stopped broker."""
        self.one_from_offline: Final[Counter[int]] = Counter()

    def scan(self, topics: TopicMap) -> None:
        """Evaluate all partitions of the topics that are not being deleted. Call this only once."""
        for chunk in topics.chunks:
            by_settings: dict[TopicSettings, list[Topic]] = {}
            for topic in chunk.topics:
                if not topic.is_deleting:
                    by_settings.setdefault(topic.settings, []).append(topic)
            for settings, group in by_settings.items():
                self._scan_topics(group, settings)
        for outcome, count in self._counts.items():
            for broker, after in outcome.of:
                self.one_from_refusing[broker] += count * after.is_one_from_refusing
                self.one_from_offline[broker] += count * after.is_one_from_offline

    @property
    def has_replica_lists(self) -> bool:
        """Return whether every scanned partition had a replica list."""
        return NO_REPLICA_LIST not in self._counts

    def reasons(self) -> dict[int, list[tuple[UnsafeReason, bool]]]:
        """Return the reasons against stopping each broker, each paired with whether it applies to every restart."""
        grouped: dict[tuple[int, ReasonKind, bool], list[tuple[PartitionHarm, PartitionsByTopic]]] = {}
        for outcome, partitions in self._harmed.items():
            for broker, after in outcome.of:
                if (harm := after.harm) is not None:
                    grouped.setdefault((broker, harm.kind, harm.is_unavoidable), []).append(
                        (harm, partitions)
                    )
        for broker, partitions in self._moving.items():
            grouped[broker, ReasonKind.MOVING, False] = [(_MOVING, partitions)]
        by_parts: dict[tuple[int, ...], PartitionsByTopic] = {}
        reasons: dict[int, list[tuple[UnsafeReason, bool]]] = {}
        for (broker, kind, is_unavoidable), entries in grouped.items():
            harms, parts = zip(*entries, strict=True)
            key = tuple(map(id, parts))  # Often the same for all brokers in a small cluster.
            if key not in by_parts:
                by_parts[key] = merge_partitions(parts)
            reasons.setdefault(broker, []).append((_build_reason(kind, harms, by_parts[key]), is_unavoidable))
        return reasons

    def _scan_topics(self, topics: list[Topic], settings: TopicSettings) -> None:
        """Evaluate topics that have the same settings. Most are unharmed, which is detected in bulk."""
        cache_key = (settings.min_isr, settings.is_min_isr_strict)
        cache = self._caches.get(cache_key)
        if cache is None:
            cache = self._caches[cache_key] = StopEffectsCache(
                self._stop_of, self._responsive, self._margin, *cache_key
            )
        tables = [topic.table for topic in topics]
        replicas, in_sync = (joined_columns(tables, column) for column in (Column.REPLICAS, Column.ISR))
        outcomes = list(map(cache.__getitem__, zip(replicas, in_sync, strict=True)))
        counts = Counter(outcomes)
        self._counts.update(counts)
        is_harmed = not cache.harmful.isdisjoint(counts)
        start = 0
        for topic in topics if is_harmed or any(topic.moving for topic in topics) else ():
            end = start + topic.partition_count
            if is_harmed:
                self._record_harmed(topic.name, outcomes[start:end], cache.harmful)
            for index in topic.moving:
                if index < end - start:
                    self._record_reassignment(topic.name, index, outcomes[start + index])
            start = end

    def _record_harmed(self, topic: str, outcomes: list[StopEffects], harmful: set[StopEffects]) -> None:
        """Record the partitions of a topic that a stop would harm."""
        by_outcome: dict[StopEffects, list[int]] = {}
        for index, outcome in enumerate(outcomes):
            by_outcome.setdefault(outcome, []).append(index)
        for outcome in harmful.intersection(by_outcome):
            self._harmed.setdefault(outcome, []).append((topic, tuple(by_outcome[outcome])))

    def _record_reassignment(self, topic: str, index: int, outcome: StopEffects) -> None:
        """Record a reassigned partition for each assessed broker whose stop includes an out-of-sync replica of it."""
        for broker, after in outcome.of:
            if after.is_behind:
                self._moving.setdefault(broker, []).append((topic, (index,)))


def _build_reason(
    kind: ReasonKind, harms: Sequence[PartitionHarm], by_topic: PartitionsByTopic
) -> UnsafeReason:
    """Combine the harms of one kind into a single reason that covers these partitions."""
    waits_for = _awaited_nodes([harm.waits_for for harm in harms])
    unseen = MissingEvidence.MINIMUM if kind is ReasonKind.UNKNOWN else None
    return UnsafeReason(kind, _count_partitions(by_topic), by_topic, waits_for, unseen=unseen)


def _count_partitions(partitions: PartitionsByTopic) -> int:
    return sum(len(indexes) for _, indexes in partitions)


def _awaited_nodes(waits: Sequence[Collection[int]]) -> tuple[int, ...]:
    """Return the sorted union of the nodes to wait for, or () if any harm cannot be ended by a node's return."""
    return tuple(sorted(set(chain.from_iterable(waits)))) if all(waits) else ()


def merge_reasons(reasons: Iterable[UnsafeReason]) -> tuple[UnsafeReason, ...]:
    """Merge reasons of the same kind into one, and return them worst first."""
    grouped: dict[tuple[ReasonKind, MissingEvidence | None, bool, bool], list[UnsafeReason]] = {}
    for reason in sort_by_severity(reasons):
        key = (reason.kind, reason.unseen, reason.is_so_now, reason.is_unavoidable)
        grouped.setdefault(key, []).append(reason)
    return tuple(group[0] if len(group) == 1 else _combine_reasons(group) for group in grouped.values())


def sort_by_severity(reasons: Iterable[UnsafeReason]) -> tuple[UnsafeReason, ...]:
    """Return the reasons sorted from most to least severe, with the unavoidable outages last."""
    return tuple(sorted(reasons, key=lambda reason: (reason.is_unavoidable, _SEVERITY_ORDER[reason.kind])))


def _combine_reasons(reasons: Sequence[UnsafeReason]) -> UnsafeReason:
    """Combine reasons of the same kind, uniting their partitions and awaited nodes and taking the longest wait."""
    by_topic = merge_partitions([reason.by_topic for reason in reasons])
    estimates = [reason.ready_in_s for reason in reasons if reason.ready_in_s is not None]
    return replace(
        reasons[0],
        total=_count_partitions(by_topic),
        by_topic=by_topic,
        waits_for=_awaited_nodes([reason.waits_for for reason in reasons]),
        awaits_response=any(reason.awaits_response for reason in reasons),
        ready_in_s=max(estimates) if len(estimates) == len(reasons) else None,
    )


def merge_partitions(parts: Sequence[PartitionsByTopic]) -> PartitionsByTopic:
    """Merge lists of partitions by topic into one, sorted by topic name and without duplicates."""
    topics: dict[str, list[tuple[int, ...]]] = {}
    for name, indexes in chain.from_iterable(parts):
        topics.setdefault(name, []).append(indexes)
    return tuple(
        (
            name,
            index_lists[0] if len(index_lists) == 1 else tuple(sorted(set(chain.from_iterable(index_lists)))),
        )
        for name, index_lists in sorted(topics.items())
    )
