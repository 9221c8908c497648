"""Select the topics that are sampled every tick: visible topics, active topics, and all topics of a small cluster."""

from collections.abc import Collection, Iterable, Iterator
from math import ceil
from typing import Final

from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.tracker import TopicRateTracker

SMALL_CLUSTER_PARTITIONS: Final = 1_000
"""The partition count up to which all topics of a cluster are sampled every tick."""
IDLE_S: Final = 60.0
"""The time without traffic after which a topic is no longer sampled every tick."""
MAX_VISIBLE_PARTITIONS: Final = 5_000
"""The number of visible partitions that get priority. Further visible topics are treated like any other."""
TOPICS_PER_STEP: Final = 500


class BusyTopics:
    """The set of frequently sampled ("hot") topics and their rate trackers.

    If the active topics exceed the traffic budget, they are sampled in rotation.
    """

    def __init__(self, room_bytes: float) -> None:
        self.tracks: dict[str, TopicRateTracker] = {}
        self.turns = 1
        """The number of ticks in which every active topic is sampled once."""
        self.is_changed = True
        """Whether the partitions to sample have changed since the last schedule was built."""
        self.visible: tuple[str, ...] = ()
        """The visible and pinned topics, most important first."""
        self._always: frozenset[str] = frozenset()
        self._budget_bytes = room_bytes
        self._topics: TopicMap | None = None
        self.is_small = False

    def update_metadata(self, topics: TopicMap, watched: Collection[str], gone: set[str]) -> Steps[None]:
        """Synchronise the set with the cluster's topics and the `watched` topics, yielding to the event loop.

        The names of deleted and recreated topics are added to `gone`.
        """
        if topics is not self._topics:
            self._topics = topics
            self.is_small = topics.partition_count <= SMALL_CLUSTER_PARTITIONS
            for number, track in enumerate(list(self.tracks.values()), 1):
                self._refresh(track, topics.get(track.name), gone)
                if number % TOPICS_PER_STEP == 0:
                    yield
            if self.is_small:
                self._add_topics(topic for topic in topics if topic.name not in self.tracks)
        visible = tuple(name for name in dict.fromkeys(watched) if topics.get(name) is not None)
        if visible != self.visible:
            self.visible = visible
            self.is_changed = True
        missing = (topics.get(name) for name in visible if name not in self.tracks)
        self._add_topics(topic for topic in missing if topic is not None)

    def _refresh(self, track: TopicRateTracker, topic: Topic | None, gone: set[str]) -> None:
        """Update, replace or remove a tracker to match its topic. Deleted and recreated topics are added to `gone`."""
        if topic is None:
            del self.tracks[track.name]
            gone.add(track.name)
            self.is_changed = True
            return
        is_recreated = None not in (topic.id, track.id) and topic.id != track.id
        if is_recreated or topic.partition_count < len(track.rates):
            gone.add(track.name)
            self.put(TopicRateTracker(topic))  # an in-flight response belongs to the old tracker
        elif track.update_metadata(topic):
            self.is_changed = True

    def _add_topics(self, topics: Iterable[Topic]) -> None:
        """Start sampling these topics with new trackers."""
        for topic in topics:
            self.put(TopicRateTracker(topic))

    def put(self, track: TopicRateTracker) -> None:
        """Add a topic's tracker, so that the topic is sampled every tick."""
        self.tracks[track.name] = track
        self.is_changed = True

    def drop_idle(self, clock: float) -> list[TopicRateTracker]:
        """Remove and return the trackers of topics that are not visible and have had no recent traffic.

        A topic with an offline partition stays, because its last end offset shows what an unclean election loses.
        """
        if self.is_small:
            return []
        idle = [
            track
            for track in self.tracks.values()
            if clock - track.moved_at > IDLE_S
            and track.name not in self.visible
            and not track.has_offline_partition
        ]
        for track in idle:
            del self.tracks[track.name]
        self.is_changed = self.is_changed or bool(idle)
        return idle

    def build_schedule(self) -> list[list[TopicRateTracker]]:
        """Divide the trackers into groups that fit the traffic budget.

        The first group is sampled every tick, and the remaining groups take turns.
        """
        self.is_changed = False
        every_tick, others = self._split_by_priority()
        self._always = frozenset(track.name for track in every_tick)
        cost = sum(track.cost_bytes for track in others)
        budget = max(
            self._budget_bytes - sum(track.cost_bytes for track in every_tick), self._budget_bytes / 4
        )
        self.turns = max(1, ceil(cost / budget))
        if self.turns == 1:
            return [every_tick + others, []]
        size = ceil(len(others) / self.turns)
        return [every_tick, *(others[start : start + size] for start in range(0, self.turns * size, size))]

    def _split_by_priority(self) -> tuple[list[TopicRateTracker], list[TopicRateTracker]]:
        """Return the trackers of the visible topics that fit the partition limit, and all other trackers."""
        priority: list[TopicRateTracker] = []
        remaining = MAX_VISIBLE_PARTITIONS
        for name in self.visible:
            track = self.tracks.get(name)
            if track is not None and (remaining := remaining - len(track.rates)) >= 0:
                priority.append(track)
        priority_names = {track.name for track in priority}
        return priority, [track for track in self.tracks.values() if track.name not in priority_names]

    def is_sampled_every_tick(self, track: TopicRateTracker) -> bool:
        """Return whether a topic is sampled every tick instead of in rotation."""
        return self.turns == 1 or track.name in self._always

    @property
    def bytes_per_tick(self) -> float:
        """Return the approximate network traffic of one tick, in bytes."""
        every, others = self._split_by_priority()
        return sum(t.cost_bytes for t in every) + sum(t.cost_bytes for t in others) / self.turns


def iter_leader_partitions(
    tracks: Iterable[TopicRateTracker],
) -> Iterator[tuple[int, TopicRateTracker, tuple[int, ...]]]:
    """Yield (leader, tracker, partition indexes) for each leader of each topic."""
    for track in tracks:
        for leader, indexes in track.groups:
            yield leader, track, indexes
