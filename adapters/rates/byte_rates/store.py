"""Store the byte rates of topics, brokers and the cluster.

Brokers report at different times, and each report covers the time since the previous one. So a frame stays open
until every busy partition has been read, and is never changed afterwards.
"""

from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf, nan
from typing import Final

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.byte_rates.log_growth import MIN_INTERVAL_S, LogGrowth
from ktui.adapters.rates.byte_rates.snapshot import BYTE_TIERS, ESTIMATED_SHARE, ByteSeries
from ktui.adapters.rates.exact import BrokerRates, counted_bytes_in
from ktui.adapters.rates.frames import pack_lower_bound, tier_limits
from ktui.adapters.rates.keys import CLUSTER, ClusterKey
from ktui.adapters.rates.series import KeyedSeries, SeriesSnapshot
from ktui.adapters.rates.sleep import SleepDetector
from ktui.adapters.rates.topic_values import TopicValues
from ktui.adapters.rates.tracker import NEVER, TopicRateTracker

FRAME_S: Final = BYTE_TIERS[0].step_s
MIN_PATIENCE_S: Final = 75.0
"""A reading is overdue after this time, or after `_PATIENCE` of the usual intervals if that is longer."""
_PATIENCE: Final = 2.5
_MAX_OPEN_FRAMES: Final = 90
_TOPICS_PER_STEP: Final = 200

type _Key = str | int | ClusterKey
type _Tracks = Mapping[str, TopicRateTracker]


class _Sums:
    """Byte rates by topic, by broker and for the cluster. Every part is added to all three, so they agree."""

    def __init__(self) -> None:
        self.known: defaultdict[_Key, float] = defaultdict(float)
        self.incomplete: set[_Key] = set()

    def add(self, topic: str, broker: int, per_s: float) -> None:
        """Add the rate of some partitions, or NaN if it is unknown."""
        if per_s != per_s:
            self.incomplete.update((topic, broker, CLUSTER))
        elif per_s:
            for key in (topic, broker, CLUSTER):
                self.known[key] += per_s

    def packed(self, key: _Key) -> float:
        """Return a sum as a frame stores it."""
        known = self.known.get(key, 0.0)
        return pack_lower_bound(known or nan) if key in self.incomplete else known


class _OpenFrame(_Sums):
    """The mean rates of the `FRAME_S` seconds that end at a monotonic time."""

    def __init__(self, end: float) -> None:
        super().__init__()
        self.start = end - FRAME_S
        self.end = end
        self.counted: Mapping[int, BrokerRates] = {}
        """The rates from broker metrics, which take precedence."""


class ByteRates:
    """The current byte rates, their history, and the mean record size of each topic."""

    def __init__(self) -> None:
        self.record_sizes = TopicValues()
        self._topics: KeyedSeries[str] = KeyedSeries(BYTE_TIERS)
        self._totals: KeyedSeries[int | ClusterKey] = KeyedSeries(BYTE_TIERS)
        self._logs: dict[str, LogGrowth] = {}
        self._open: deque[_OpenFrame] = deque()
        self._next_end = inf
        """The end of the next frame to open, which is infinite until something can be measured."""
        self._has_measured = False
        self._read_at: dict[int, float] = {}
        self._intervals_s: dict[int, float] = {}
        self._sleep = SleepDetector()
        self._is_changed = False
        self._updated_at = NEVER
        self._summed: list[tuple[TopicRateTracker, object]] = []
        """The topics in the current rates, each with the leaders that its bytes were attributed to."""
        self._estimated: frozenset[_Key] = frozenset()
        self.series = self._snapshot()

    @property
    def history_bytes(self) -> int:
        return self._topics.frames.bytes + self._totals.frames.bytes

    def observe(
        self,
        broker: int,
        sizes: Mapping[str, Mapping[int, int]],
        at: float,
        tracks: Sequence[TopicRateTracker],
    ) -> Steps[None]:
        """Measure the partitions that a broker leads from its replica sizes, read at the monotonic time `at`."""
        self._start_over_after_sleep()
        before = self._read_at.get(broker, at)
        self._read_at[broker] = at
        if at - before >= MIN_INTERVAL_S:
            # An extra reading must not make the next regular one look overdue.
            self._intervals_s[broker] = max(at - before, self._intervals_s.get(broker, 0.0) / _PATIENCE)
        self._open_frames(at)
        for number, track in enumerate(tracks, 1):
            led = next((indexes for leader, indexes in track.groups if leader == broker), None)
            if led is not None and track.name in sizes:
                self._observe_topic(track, broker, led, sizes[track.name], at)
            if number % _TOPICS_PER_STEP == 0:
                yield
        if not self._has_measured and not any(frame.counted for frame in self._open):
            self._open.clear()  # The history begins once every broker has a first reading.
            self._next_end = at + FRAME_S
        self._is_changed = True

    def _observe_topic(
        self, track: TopicRateTracker, broker: int, led: Sequence[int], sizes: Mapping[int, int], at: float
    ) -> None:
        name = track.name
        log = self._log(track)
        rates: defaultdict[float, float] = defaultdict(float)
        for since, per_s in log.observe(track, broker, led, sizes, at, self.record_sizes.get(name) or nan):
            self._has_measured |= since != NEVER
            if per_s == per_s:
                rates[since] += per_s
                continue
            for frame, _ in self._frames_between(since, at):
                if track.may_have_records_after(frame.start):
                    frame.add(name, broker, nan)
        for since, per_s in rates.items():
            for frame, share in self._frames_between(since, at) if per_s else ():
                frame.add(name, broker, share * per_s)
        if any(rates.values()) and (size := log.record_bytes()):
            self.record_sizes.replace(name, size)

    def _frames_between(self, since: float, until: float) -> Iterator[tuple[_OpenFrame, float]]:
        """Yield each open frame that overlaps an interval, with the share of the frame that it covers."""
        for frame in self._open:
            if (seconds := min(until, frame.end) - max(since, frame.start)) > 0:
                yield frame, seconds / FRAME_S

    def _open_frames(self, until: float) -> None:
        if until - self._next_end > _MAX_OPEN_FRAMES * FRAME_S:  # The process was stopped.
            self._next_end = until + FRAME_S
        while self._next_end - FRAME_S < until:
            self._open.append(_OpenFrame(self._next_end))
            self._next_end += FRAME_S

    def _start_over_after_sleep(self) -> None:
        """Discard the readings from before a suspend, during which the logs grew and the monotonic clock did not."""
        if self._sleep.has_slept():
            self._logs.clear()
            self._open.clear()
            self._has_measured = False
            self._next_end = inf

    def forget(self, name: str) -> None:
        """Discard all data about a deleted or recreated topic."""
        self._is_changed |= name in self._topics
        self._topics.release(name)
        self._logs.pop(name, None)
        self.record_sizes.drop(name)
        for frame in self._open:
            frame.known.pop(name, None)

    def update(
        self,
        at: float,
        clock: float,
        tracks: _Tracks,
        brokers: Collection[int],
        counted: Mapping[int, BrokerRates],
        memory_bytes: int,
    ) -> Steps[None]:
        """Close the frames that are complete, and update the current rates if they may have changed."""
        self._start_over_after_sleep()
        if counted and self._next_end == inf:
            self._next_end = clock + FRAME_S
        self._open_frames(clock)
        if self._open:
            self._open[-1].counted = counted
        self._is_changed |= any(track.groups is not groups for track, groups in self._summed)
        if not self._open or not (self._is_changed or clock - self._updated_at >= FRAME_S):
            return
        self._is_changed = False
        self._updated_at = clock
        tracks = dict(tracks)  # Other tasks run between the steps.
        for name in self._logs.keys() - tracks.keys():
            del self._logs[name]
        for removed in [key for key in self._totals.keys if key is not CLUSTER and key not in brokers]:
            self._totals.release(removed)
        overdue = clock - max(MIN_PATIENCE_S, _PATIENCE * max(self._intervals_s.values(), default=0.0))
        unread = yield from self._unread_partitions(tracks)
        # The message rates must cover a frame too, because they tell which topics were idle.
        reported = [clock - FRAME_S, *(read_at for read_at, _, _ in unread if self._read_at)]
        complete_until = max(overdue, min(reported))
        while self._open and (self._open[0].end <= complete_until or len(self._open) > _MAX_OPEN_FRAMES):
            frame = self._open.popleft()
            for read_at, track, broker in unread:
                if read_at < frame.end and track.may_have_records_after(frame.start):
                    frame.add(track.name, broker, nan)
            yield from self._close(frame, at - (clock - frame.end), tracks, brokers, memory_bytes)
        yield from self._show_current(tracks, brokers, overdue)
        if _state(series := self._snapshot()) != _state(self.series):
            self.series = series

    def _unread_partitions(self, tracks: _Tracks) -> Steps[list[tuple[float, TopicRateTracker, int]]]:
        """Return the oldest reading of each topic and leader that may have records in the open frames."""
        unread = []
        for number, track in enumerate(tracks.values(), 1):
            if track.may_have_records_after(self._open[0].start if self._open else NEVER):
                log = self._log(track)
                for leader, indexes in track.groups:
                    unread.append((min(map(log.read_at.__getitem__, indexes)), track, leader))
            if number % _TOPICS_PER_STEP == 0:
                yield
        return unread

    def _log(self, track: TopicRateTracker) -> LogGrowth:
        log = self._logs.get(track.name)
        if log is None:
            log = self._logs[track.name] = LogGrowth(len(track.rates))
        log.grow(len(track.rates))
        return log

    def _close(
        self, frame: _OpenFrame, at: float, tracks: _Tracks, brokers: Collection[int], memory_bytes: int
    ) -> Steps[None]:
        """Append a frame to the histories."""

        def value(key: _Key) -> float:
            counted = counted_bytes_in(frame.counted, brokers, key) if frame.counted else None
            if counted is not None:
                return counted
            return frame.packed(key) if self._has_measured else nan

        self._topics.begin()
        self._totals.begin()
        names = {*self._topics.keys, *(key for key in frame.known if isinstance(key, str))}
        names.update(name for name, track in tracks.items() if frame.counted and track.shown.value)
        for number, name in enumerate(sorted(names), 1):
            self._topics.put(name, value(name), None)
            if number % _TOPICS_PER_STEP == 0:
                yield
        for key in _total_keys(brokers):
            self._totals.put(key, value(key), None)
        yield from self._topics.end(at, frame.end, tier_limits(BYTE_TIERS, len(self._topics), memory_bytes))
        yield from self._totals.end(at, frame.end, [tier.count for tier in BYTE_TIERS])

    def _show_current(self, tracks: _Tracks, brokers: Collection[int], overdue: float) -> Steps[None]:
        """Sum the last interval of each partition. One that is unknown matters only while its topic has traffic."""
        sums = _Sums()
        estimates = _Sums()
        self._summed = []
        for number, track in enumerate(tracks.values(), 1):
            if track.shown.value or track.moved_at > overdue:
                self._summed.append((track, track.groups))
                log = self._log(track)
                for leader, indexes in track.groups:
                    for per_s, is_estimated in log.current(indexes, overdue):
                        if per_s == per_s or track.shown.value:
                            sums.add(track.name, leader, per_s)
                        if is_estimated:
                            estimates.add(track.name, leader, per_s)
            if number % _TOPICS_PER_STEP == 0:
                yield
        for name in sorted({*self._topics.keys, *(key for key in sums.known if isinstance(key, str))}):
            self._topics.show(name, sums.packed(name))
        for key in _total_keys(brokers):
            self._totals.show(key, sums.packed(key))
        self._estimated = frozenset(
            key for key, per_s in estimates.known.items() if per_s > ESTIMATED_SHARE * sums.known[key]
        )

    def _snapshot(self) -> ByteSeries:
        return ByteSeries(self._topics.snapshot(), self._totals.snapshot(), self._estimated)


def _total_keys(brokers: Collection[int]) -> list[int | ClusterKey]:
    return [*brokers, CLUSTER]


def _state(series: ByteSeries) -> object:
    """Return a value that is equal for two snapshots if nothing was added or changed between them."""

    def state(each: SeriesSnapshot[str] | SeriesSnapshot[int | ClusterKey]) -> object:
        return each.slots, each.shown.tobytes(), [frame.clock for frame in each.tiers[0][-1:]]

    return state(series.topics), state(series.totals), series.estimated
