"""Stores the sizes on disk that brokers report for their log directories."""

from collections.abc import Mapping
from dataclasses import field

from ktui.adapters.cluster.disks.growth import DiskGrowth
from ktui.adapters.cluster.disks.reassignment_progress import ReassignmentProgressTracker
from ktui.adapters.cluster.events import LogDirsObserved
from ktui.adapters.cluster.model import DiskSizes, LogDirUsage
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic, TopicMap, changed_topics
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.frozen import mutable


@mutable
class SizeStore:
    """A store of each broker's latest log directory sizes. A topic's size is the sum of its leader replicas."""

    screen: ScreenPriority = field(default_factory=ScreenPriority)
    _current: DiskSizes = field(default_factory=DiskSizes)
    _replicas: dict[int, Mapping[str, Mapping[int, int]]] = field(default_factory=dict)
    _by_broker: dict[int, int] = field(default_factory=dict)
    _directories: dict[int, tuple[LogDirUsage, ...]] = field(default_factory=dict)
    _reported_at: dict[int, float] = field(default_factory=dict)
    """The time of each broker's last report, in seconds since the epoch."""
    _growth: DiskGrowth = field(default_factory=DiskGrowth)
    _moves: ReassignmentProgressTracker = field(default_factory=ReassignmentProgressTracker)
    _is_dirty: bool = False
    _topics: TopicMap = field(default_factory=TopicMap)
    """The topics for which totals were last computed, where the brokers reported enough to do so."""

    def take(self, event: LogDirsObserved) -> None:
        """Store a broker's log directories and replica sizes."""
        self._replicas[event.broker] = event.replica_bytes
        self._by_broker[event.broker] = sum(sum(sizes.values()) for sizes in event.replica_bytes.values())
        self._reported_at[event.broker] = event.stamp.seen_at
        self._directories[event.broker] = self._growth.forecast(
            event.broker, event.directories, event.stamp.seen_at
        )
        self._is_dirty = True

    def latest_reports(self) -> dict[int, tuple[tuple[LogDirUsage, ...], Mapping[str, Mapping[int, int]]]]:
        """Return the latest log directories and replica sizes of each broker."""
        return {broker: (self._directories[broker], sizes) for broker, sizes in self._replicas.items()}

    def follow(self, topics: TopicMap) -> DiskSizes:
        """Return the current sizes. The same object is returned until a broker reports new sizes or the topics
        change.
        """
        directories: Mapping[int, tuple[LogDirUsage, ...]]
        by_topic: Mapping[str, int]
        stuck_moves = self._current.stuck_moves
        if self._is_dirty:
            directories = dict(self._directories)
            by_topic = {
                topic.name: size
                for topic in self.screen.iterate(topics if any(self._replicas.values()) else ())
                if (size := self._topic_bytes(topic)) is not None
            }
            stuck_moves = self._moves.stuck(topics, self._replicas, self._reported_at)
            self._is_dirty = False
        elif any(self._replicas.values()) and len(topics) != len(self._topics):
            directories = self._current.directories
            by_topic = self._update_topic_sizes(topics)
        else:
            return self._current
        self._topics = topics
        previous = self._current
        found = (by_topic, directories, stuck_moves, dict(self._replicas))
        if found != (previous.by_topic, previous.directories, previous.stuck_moves, previous.replicas):
            by_broker = {broker: size for broker, size in self._by_broker.items() if self._replicas[broker]}
            self._current = DiskSizes(previous.revision + 1, *found, by_broker)
        return self._current

    def _update_topic_sizes(self, topics: TopicMap) -> Mapping[str, int]:
        """Return the size of each topic, recomputing only the topics that have changed."""
        by_topic = dict(self._current.by_topic)
        for old, new in self.screen.iterate(changed_topics(self._topics, topics)):
            size = None if new is None else self._topic_bytes(new)
            if new is not None and size is not None:
                by_topic[new.name] = size
            elif (removed := old or new) is not None:
                by_topic.pop(removed.name, None)
        return by_topic

    def _topic_bytes(self, topic: Topic) -> int | None:
        """Return the total size of the topic's leader replicas, or None if any of their sizes is unknown."""
        total = 0
        for index, leader in enumerate(column(topic.table, Column.LEADER)):
            size = self._replicas.get(leader, {}).get(topic.name, {}).get(index)
            if size is None:
                return None
            total += size
        return total
