"""Tracks, from snapshot to snapshot, when each unhealthy partition entered its current health class."""

from collections.abc import Iterator, Mapping
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.health import ALL_HEALTHY, PartitionClass
from ktui.adapters.cluster.reducer_checkpoint import UnhealthyPartition
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings, changed_topics
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.frozen import mutable

type KnownProblems = dict[int, tuple[PartitionClass, float | None]]
"""The class of each unhealthy partition and the time when it was first seen, by partition index."""


MAX_PENDING_TABLES: Final = 4
"""The number of unevaluated tables kept for a topic that keeps changing. It is then evaluated and they are freed."""
_NO_PROBLEMS: Final[KnownProblems] = {}
_NOT_SEEN: Final = (PartitionClass.OK, None)


class _UnhealthyTopicHistory:
    """A version of an unhealthy topic, linked to its earlier state so that start times can be computed lazily.

    An incident changes many topics repeatedly, and few of them are viewed before they recover.
    """

    __slots__ = ("_before", "_is_first", "_known", "_since", "steps", "topic")

    def __init__(
        self, topic: Topic, since: float | None, before: _UnhealthyTopicHistory | KnownProblems
    ) -> None:
        self.topic: Final = topic
        self._since = since
        self._before = before
        self._is_first = since is None and not before
        self._known: KnownProblems | None = None
        self.steps: int = 1 + before.steps if isinstance(before, _UnhealthyTopicHistory) else 1
        """The number of tables retained until this history is evaluated."""

    def is_only_min_isr_update(self, topic: Topic) -> bool:
        """Return whether `topic` only adds a previously unknown min ISR, and no problem has been seen to start."""
        was_unknown = self.topic.settings.min_isr is None
        return self._is_first and was_unknown and topic.table is self.topic.table

    @property
    def known(self) -> KnownProblems:
        """Return the class and start time of each unhealthy partition, computing them on first use."""
        # The order matters: another thread may have just computed it.
        before = self._before
        known = self._known
        if known is None:
            known = {}
            if isinstance(before, _UnhealthyTopicHistory):
                before = before.reclassify(self.topic.settings)
            for index, partition_class in self.topic.unhealthy_partitions():
                previous_entry = before.get(index)
                known[index] = (
                    previous_entry
                    if previous_entry is not None and previous_entry[0] is partition_class
                    else (partition_class, self._since)
                )
            self._known = known
            self._before = _NO_PROBLEMS
            self.steps = 1
        return known

    def reclassify(self, settings: TopicSettings) -> KnownProblems:
        """Return the unhealthy partitions, reclassified with the given min ISR if it was unknown before.

        Learning the setting is not a change, so the start times are kept.
        """
        if settings.min_isr is None or self.topic.settings.min_isr is not None:
            return self.known
        unhealthy = self.topic.with_settings(settings).unhealthy_partitions()
        return {
            index: (partition_class, self.known.get(index, _NOT_SEEN)[1])
            for index, partition_class in unhealthy
        }


def _is_only_strictness_update(old: Topic, new: Topic) -> bool:
    """Return whether the topics differ only in how min ISR is enforced, because the broker releases became known."""
    return old.table is new.table and old.settings.is_min_isr_strict is not new.settings.is_min_isr_strict


class ProblemsSince(Mapping[tuple[str, int], float]):
    """A mapping from (topic, partition) to the time when an unhealthy partition entered its current class.

    Partitions that were already in that class in the first snapshot are absent.
    """

    def __init__(self, by_topic: Mapping[str, _UnhealthyTopicHistory]) -> None:
        self._by_topic = by_topic

    def __getitem__(self, key: tuple[str, int]) -> float:
        since = self._by_topic[key[0]].known[key[1]][1]
        if since is None:
            raise KeyError(key)
        return since

    def __iter__(self) -> Iterator[tuple[str, int]]:
        for name, history in self._by_topic.items():
            yield from ((name, index) for index, (_, since) in history.known.items() if since is not None)

    def __len__(self) -> int:
        return sum(1 for _ in self)


@mutable
class PartitionProblemTracker:
    """A tracker of when partitions became unhealthy. `current` is replaced only when an unhealthy topic changes."""

    screen: ScreenPriority = field(default_factory=ScreenPriority)
    current: ProblemsSince = field(default_factory=lambda: ProblemsSince({}))
    _by_topic: dict[str, _UnhealthyTopicHistory] = field(default_factory=dict)
    _restored: dict[str, KnownProblems] = field(default_factory=dict)
    """The restored start times of topics that this tracker has not seen yet."""
    _topics: TopicMap = field(default_factory=TopicMap)

    def follow(self, topics: TopicMap, now: float, *, is_first_snapshot: bool) -> None:
        """Update the start times for the topics that have changed since the last call."""
        if topics.chunks is self._topics.chunks:
            return
        _ = topics.health  # Classifying all topics in bulk is faster than one by one below.
        by_topic = dict(self._by_topic)
        has_changed = False
        since = None if is_first_snapshot else now
        for old, new in self.screen.iterate(changed_topics(self._topics, topics)):
            if new is None:
                assert old is not None
                has_changed |= by_topic.pop(old.name, None) is not None
            elif new.health is ALL_HEALTHY:
                has_changed |= by_topic.pop(new.name, None) is not None
            else:
                has_changed = True
                previous = by_topic.get(new.name)
                if previous is not None and previous.is_only_min_isr_update(new):
                    by_topic[new.name] = _UnhealthyTopicHistory(new, None, _NO_PROBLEMS)
                    continue
                if previous is not None and previous.steps >= MAX_PENDING_TABLES:
                    _ = previous.known
                before = self._restored.get(new.name, _NO_PROBLEMS) if previous is None else previous
                is_strictness_update = old is not None and _is_only_strictness_update(old, new)
                by_topic[new.name] = _UnhealthyTopicHistory(
                    new, None if is_strictness_update else since, before
                )
        self._topics = topics
        if self._restored and topics.chunks:
            self._restored = {}
        if has_changed:
            self._by_topic = by_topic
            self.current = ProblemsSince(by_topic)

    def unhealthy_partitions(self) -> dict[str, tuple[UnhealthyPartition, ...]]:
        """Return all tracked unhealthy partitions, by topic."""
        return {
            name: tuple(
                UnhealthyPartition(index, partition_class, since)
                for index, (partition_class, since) in history.known.items()
            )
            for name, history in self._by_topic.items()
        }

    def recall(self, unhealthy_partitions: Mapping[str, tuple[UnhealthyPartition, ...]]) -> None:
        """Restore the start times that another tracker exported with `unhealthy_partitions`."""
        self._restored = {
            name: {index: (partition_class, since) for index, partition_class, since in known}
            for name, known in unhealthy_partitions.items()
        }
