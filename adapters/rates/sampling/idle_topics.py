"""Rotate through idle topics and compare their end offsets to detect new traffic."""

from array import array
from collections.abc import Iterable, Mapping, Sequence, Set
from typing import Final, NamedTuple

from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.tracker import ENTRY_BYTES, TOPIC_BYTES, TopicRateTracker

NOT_REPORTED: Final = -1
NO_LEADER: Final = -2
TOPICS_PER_STEP: Final = 500
_MICRO: Final = 1_000_000


class ActivatedTopic(NamedTuple):
    """An idle topic that has received records since its previous sample, taken at monotonic time `since`."""

    track: TopicRateTracker
    since: float


class IdleCheckResult(NamedTuple):
    """The result of checking idle topics: those with traffic, those still idle, and those unknown."""

    moved: Sequence[ActivatedTopic]
    still: Sequence[tuple[str, float]]
    """The topics without traffic, each with the time since which it is known to be idle."""
    unsure: Sequence[str]
    """The topics whose activity could not be determined."""


class TopicCursor:
    """A cursor that cycles endlessly through a cluster's topics, one batch at a time."""

    def __init__(self) -> None:
        self.rounds = 0
        """The number of completed cycles."""
        self.row = 0
        """The index of the next topic."""

    def next(self, topics: TopicMap, skipped: Mapping[str, object], room_bytes: float) -> list[Topic]:
        """Return the next topics whose samples fit in `room_bytes`, and at least one if any is not skipped."""
        batch: list[Topic] = []
        total = len(topics)
        for _ in range(total):
            if self.row >= total:
                self.row = 0
                self.rounds += 1
                if batch:
                    break
            topic = topics.topic_at(self.row)
            self.row += 1
            if topic.name not in skipped and topic.table:
                batch.append(topic)
                room_bytes -= sample_cost_bytes(topic)
                if room_bytes <= 0:
                    break
        return batch


def sample_cost_bytes(topic: Topic) -> int:
    """Estimate the request and response bytes of sampling a topic, assuming up to three leaders."""
    count = topic.partition_count
    return ENTRY_BYTES * count + min(count, 3) * (TOPIC_BYTES + 2 * len(topic.name))


class OffsetSample:
    """The end offsets of a batch of topics, collected as the responses arrive."""

    def __init__(self, topics: Iterable[tuple[Topic, Sequence[int]]]) -> None:
        """Start an empty sample for these topics, each given with the leaders of its partitions."""
        self.topics: dict[str, Topic] = {}
        self._offsets: dict[str, array[int]] = {}
        for topic, leaders in topics:
            self.topics[topic.name] = topic
            placeholders = (NOT_REPORTED if leader >= 0 else NO_LEADER for leader in leaders)
            self._offsets[topic.name] = array("q", [0, *placeholders])

    def put(self, topic: str, indexes: Sequence[int], offsets: Sequence[int], at: float) -> None:
        """Store a topic's end offsets, sampled at monotonic time `at`."""
        stored = self._offsets.get(topic)
        if stored is None:
            return
        stored[0] = int(at * _MICRO)
        for index, offset in zip(indexes, offsets, strict=True):
            if 0 <= index < len(stored) - 1:
                stored[index + 1] = offset

    def items(self) -> Iterable[tuple[str, array[int]]]:
        """Return (topic, array) pairs. Each array holds the sample time in microseconds, then the offsets by
        partition.
        """
        return self._offsets.items()


class IdleTopics:
    """The last sampled end offsets of every idle topic. A small topic takes at most 100 bytes."""

    def __init__(self) -> None:
        self._known: dict[str, array[int]] = {}
        self._before_failure: dict[str, array[int]] = {}
        """The last complete sample of each topic whose later samples failed."""

    def classify(self, sample: OffsetSample, verdict: list[IdleCheckResult]) -> Steps[None]:
        """Classify each sampled topic as active, idle or unknown by comparing it with its previous sample.

        Yields to the event loop, and appends the result to `verdict`.
        """
        moved = list[ActivatedTopic]()
        still = list[tuple[str, float]]()
        unsure = list[str]()
        for number, (name, current) in enumerate(sample.items(), 1):
            previous = self._known.get(name)
            self._known[name] = current
            if NOT_REPORTED in current[1:]:
                unsure.append(name)
                if previous is not None and NOT_REPORTED not in previous[1:]:
                    self._before_failure[name] = previous
            elif (earlier := self._before_failure.pop(name, None)) and earlier[1:] == current[1:]:
                still.append((name, earlier[0] / _MICRO))
            elif previous is None or len(previous) != len(current) or NOT_REPORTED in previous[1:]:
                pass
            elif previous[1:] == current[1:]:
                still.append((name, previous[0] / _MICRO))
            elif any(after < before for before, after in zip(previous[1:], current[1:], strict=True)):
                unsure.append(name)
            else:
                moved.append(
                    ActivatedTopic(
                        _tracker_from_samples(sample.topics[name], previous, current), previous[0] / _MICRO
                    )
                )
                del self._known[name]
            if number % TOPICS_PER_STEP == 0:
                yield
        verdict.append(IdleCheckResult(moved, still, unsure))

    def confirm(self, names: Sequence[str], at: float) -> list[tuple[str, float]] | None:
        """Record that these topics' offsets were unchanged at `at`, and return the time of each one's previous
        sample.

        Returns None if any of the topics has no previous sample, or if that sample failed.
        """
        known = {name: self._known[name] for name in names if name in self._known}
        if len(known) < len(names) or not self._before_failure.keys().isdisjoint(known):
            return None
        still = [(name, stored[0] / _MICRO) for name, stored in known.items()]
        for stored in known.values():
            stored[0] = int(at * _MICRO)
        return still

    def forget(self, names: Iterable[str]) -> None:
        """Discard the stored offsets of these topics."""
        for name in names:
            self._known.pop(name, None)
            self._before_failure.pop(name, None)

    @property
    def names(self) -> Set[str]:
        return self._known.keys()


def _tracker_from_samples(topic: Topic, previous: array[int], current: array[int]) -> TopicRateTracker:
    """Create a rate tracker for a topic, initialised from two consecutive samples."""
    track = TopicRateTracker(topic)
    previous_at = previous[0] / _MICRO
    at = current[0] / _MICRO
    for index, (before, after) in enumerate(zip(previous[1:], current[1:], strict=True)):
        if before >= 0 and after >= 0:
            track.set_baseline(index, before, previous_at)
            track.record_offsets((index,), (after,), at)
    return track
