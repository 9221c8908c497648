"""Sum partition rates per broker and for the cluster. A total is a lower bound if part of it is missing.

A displayed total is not smoothed by itself. It sums the partitions' parts of their topics' displayed rates.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from math import nan
from typing import Final

from ktui.adapters.rates.frames import pack_lower_bound
from ktui.adapters.rates.keys import CLUSTER, ClusterKey, UnmeasuredPartitions
from ktui.adapters.rates.late_totals import LatePartitions, LateTick
from ktui.adapters.rates.series import KeyedSeries
from ktui.adapters.rates.tracker import TopicRateTracker

MAX_MISSED_SAMPLES: Final = 2
"""The number of consecutive missed samples after which a displayed rate becomes a lower bound or unknown."""


class TickSums:
    """An accumulator of partition rates by leader for one tick."""

    def __init__(self) -> None:
        self._sums: dict[int, float] = {}
        """The sums by leader."""
        self.shown: defaultdict[int | ClusterKey, float] = defaultdict(float)
        """The sums of the displayed rates."""
        self._late: defaultdict[int, list[LatePartitions]] = defaultdict(list)
        self._lost: set[int] = set()
        """Leaders with a partition whose rate no later sample can supply."""
        self._pending: set[int] = set()
        """Leaders with a partition whose rate is not known yet."""
        self._incomplete: set[int] = set()
        """Leaders with a partition that has no recent sample, or whose rate was known earlier."""
        self.unmeasured: UnmeasuredPartitions | None = None

    def add(self, track: TopicRateTracker, since: float, *, is_fresh: bool) -> None:
        """Add a topic's partition rates to the sums of their leaders.

        Samples taken at or before `since` are stale. `is_fresh` means that the topic has no stale samples.
        """
        means = track.means.values
        if means:
            self.shown[CLUSTER] += track.shown.value or 0.0
        rate_at = track.rates.__getitem__
        stamp_at = track.stamps.__getitem__
        for leader, indexes in track.groups:
            if means:
                known = indexes if len(means) == len(track.rates) else [i for i in indexes if i < len(means)]
                self.shown[leader] += sum(map(means.__getitem__, known))
            leader_rate = sum(map(rate_at, indexes))
            is_stale = not is_fresh and min(map(stamp_at, indexes)) <= since
            if is_stale or leader_rate != leader_rate:
                (self._incomplete if is_stale or track.has_value else self._pending).add(leader)
                leader_rate = self._sum_measured(track, leader, indexes, since)
                if leader_rate != leader_rate:
                    continue
            self._sums[leader] = self._sums.get(leader, 0.0) + leader_rate

    def _sum_measured(
        self, track: TopicRateTracker, leader: int, indexes: Sequence[int], since: float
    ) -> float:
        """Return the rate of those partitions that were measured, or NaN if none was, and count the others."""
        rates = track.rates
        stamps = track.stamps
        missing = {index for index in indexes if stamps[index] <= since or rates[index] != rates[index]}
        if track.has_value and any(stamps[index] > since for index in missing):
            self._lost.add(leader)
        else:
            self._late[leader].append(LatePartitions(track, tuple(missing), since, not track.has_value))
        example, total = self.unmeasured or ("", 0)
        if not example or example.startswith("__"):  # An application's topic says more than an internal one.
            example = f"{track.name}-{min(missing)}"
        self.unmeasured = UnmeasuredPartitions(example, total + len(missing))
        if len(missing) == len(indexes):
            return nan
        return sum(rates[index] for index in indexes if index not in missing)

    def measured_rate(self, key: int | ClusterKey) -> float:
        """Return the rate of the measured partitions of a broker or the cluster, or NaN if there are none."""
        if key is CLUSTER:
            return self.total() if self._sums else nan
        return self._sums.get(key, nan)

    @property
    def has_gaps(self) -> bool:
        """Return whether any part of the cluster's total rate is unknown."""
        return bool(self._incomplete) or not self._pending <= self._sums.keys()

    def total(self) -> float:
        """Return the sum of the known message rates of all brokers."""
        return sum(self._sums.values())

    def broker(self, broker: int) -> float:
        """Return a broker's message rate, or NaN if it is unknown."""
        if broker in self._incomplete:
            return nan
        return self._sums.get(broker, nan if broker in self._pending else 0.0)

    def late_tick(self, clock: float, brokers: Mapping[int, bool | None]) -> LateTick:
        """Return the sums of this tick with the samples that they lack, so that they can be completed later."""
        sums = dict.fromkeys((broker for broker, is_up in brokers.items() if is_up is not None), 0.0)
        sums |= self._sums
        sums |= dict.fromkeys(self._lost | (self._incomplete - sums.keys()), nan)
        waiting: dict[int, Sequence[LatePartitions]] = {
            broker: tuple(self._late.get(broker, ()))
            for broker, total in sums.items()
            if total == total and (not brokers.get(broker) or self.broker(broker) != total)
        }
        return LateTick(clock, sums, waiting)


class RateTotals:
    """The rate history of each broker and of the whole cluster."""

    def __init__(self) -> None:
        self.slots: KeyedSeries[int | ClusterKey] = KeyedSeries()
        self.unmeasured: UnmeasuredPartitions | None = None
        self._missed: dict[int | ClusterKey, int] = {}
        self._known: set[int | ClusterKey] = set()
        """The totals that have been complete. Earlier ticks are not completed, because sampling had just begun."""
        self._late: list[LateTick] = []

    def update(
        self,
        sums: TickSums,
        brokers: Mapping[int, bool | None],
        tracks: Mapping[str, TopicRateTracker],
        clock: float,
    ) -> None:
        """Record a tick's totals for each broker and the cluster. `brokers` is as in `Tick.brokers`."""
        for removed in [key for key in self.slots.keys if key is not CLUSTER and key not in brokers]:
            self.slots.release(removed)
            self._known.discard(removed)
        self._late = [late for late in self._late if late.is_open(clock)]
        for late in self._late:
            for key, rate in late.complete(tracks, brokers):
                self.slots.frames.correct(self.slots.slot(key), late.clock, rate)
        self.slots.begin()
        for broker, is_available in brokers.items():
            self._record_rate(broker, sums.broker(broker) if is_available else nan, sums)
        # If every broker is missing, it may be ktui that is cut off.
        is_complete = any(brokers.values()) and not sums.has_gaps and False not in brokers.values()
        self._record_rate(CLUSTER, sums.total() if is_complete else nan, sums)
        self.unmeasured = None if is_complete else sums.unmeasured
        if not is_complete and self._known:
            self._late.append(sums.late_tick(clock, brokers))

    def amend(self, assumed: Mapping[TopicRateTracker, Sequence[float]]) -> None:
        """Correct the frames since each topic's previous sample, which hold its `assumed` partition rates."""
        errors: defaultdict[tuple[int | ClusterKey, float], float] = defaultdict(float)
        for track, rates in assumed.items():
            if track.covers_from is None or track.rates == rates:
                continue
            for leader, indexes in track.groups:
                error = sum(track.rates[index] - rates[index] for index in indexes)
                if error == error:
                    errors[leader, track.covers_from] += error
                    errors[CLUSTER, track.covers_from] += error
        for (key, after), error in errors.items():
            if error and key in self.slots:
                self.slots.frames.add(self.slots.slot(key), after, error)

    def _record_rate(self, key: int | ClusterKey, rate: float, sums: TickSums) -> None:
        """Write a total to the current frame, with its displayed value. NaN falls back to a lower bound."""
        shown = sums.shown[key]
        if rate == rate:
            self._missed[key] = 0
            self._known.add(key)
        else:
            self._missed[key] = self._missed.get(key, 0) + 1
            measured = sums.measured_rate(key)
            if self._missed[key] >= MAX_MISSED_SAMPLES:
                shown = pack_lower_bound(shown) if measured == measured else nan
            elif key not in self._known:
                shown = nan
            rate = pack_lower_bound(measured)
        self.slots.put(key, rate, shown)
