"""Sum partition rates per broker and for the cluster. A total is a lower bound if part of it is missing."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from math import nan
from typing import Final

from ktui.adapters.rates.frames import pack_lower_bound
from ktui.adapters.rates.keys import CLUSTER, ClusterKey, UnmeasuredPartitions
from ktui.adapters.rates.record_sizes import RecordSizes
from ktui.adapters.rates.series import KeyedSeries
from ktui.adapters.rates.smoothing import SmoothedRate
from ktui.adapters.rates.tracker import TopicRateTracker

MAX_MISSED_SAMPLES: Final = 2
"""The number of consecutive missed samples after which a displayed rate becomes a lower bound or unknown."""


class _LeaderSums:
    """The messages and bytes per second received by the partitions of one leader."""

    __slots__ = ("bytes", "messages", "sized_messages")

    def __init__(self) -> None:
        self.messages = 0.0
        self.sized_messages = 0.0
        """The message rate of those topics whose mean record size is known."""
        self.bytes = 0.0


class TickSums:
    """An accumulator of partition rates by leader for one tick."""

    def __init__(self, sizes: RecordSizes) -> None:
        self._sizes = sizes
        self._sums: dict[int, _LeaderSums] = {}
        """The sums by leader."""
        self._pending: set[int] = set()
        """Leaders with a partition whose rate is not known yet."""
        self._incomplete: set[int] = set()
        """Leaders with a partition that has no recent sample, or whose rate was known earlier."""
        self.unmeasured: UnmeasuredPartitions | None = None

    def add(self, track: TopicRateTracker, since: float, *, is_fresh: bool) -> None:
        """Add a topic's partition rates to the sums of their leaders.

        Samples taken at or before `since` are stale. `is_fresh` means that the topic has no stale samples.
        """
        mean = self._sizes.mean(track.name)
        rate_at = track.rates.__getitem__
        stamp_at = track.stamps.__getitem__
        for leader, indexes in track.groups:
            leader_rate = sum(map(rate_at, indexes))
            is_stale = not is_fresh and min(map(stamp_at, indexes)) <= since
            if is_stale or leader_rate != leader_rate:
                (self._incomplete if is_stale or track.has_value else self._pending).add(leader)
                leader_rate = self._sum_measured(track, indexes, since)
                if leader_rate != leader_rate:
                    continue
            sums = self._sums.get(leader)
            if sums is None:
                sums = self._sums[leader] = _LeaderSums()
            if leader_rate:
                sums.messages += leader_rate
                if mean is not None:
                    sums.sized_messages += leader_rate
                    sums.bytes += leader_rate * mean

    def _sum_measured(self, track: TopicRateTracker, indexes: Sequence[int], since: float) -> float:
        """Return the rate of those partitions that were measured, or NaN if none was, and count the others."""
        rates = track.rates
        stamps = track.stamps
        missing = {index for index in indexes if stamps[index] <= since or rates[index] != rates[index]}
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
        return self._sums[key].messages if key in self._sums else nan

    @property
    def has_gaps(self) -> bool:
        """Return whether any part of the cluster's total rate is unknown."""
        return bool(self._incomplete) or not self._pending <= self._sums.keys()

    def total(self) -> float:
        """Return the sum of the known message rates of all brokers."""
        return sum(sums.messages for sums in self._sums.values())

    def broker(self, broker: int) -> float:
        """Return a broker's message rate, or NaN if it is unknown."""
        if broker in self._incomplete:
            return nan
        sums = self._sums.get(broker)
        if sums is None:
            return nan if broker in self._pending else 0.0
        return sums.messages

    def record_bytes(self, brokers: Iterable[int]) -> float | None:
        """Return the mean size of the records that these brokers receive, or None if it is unknown.

        Only topics with a known record size are counted.
        """
        known = [self._sums[broker] for broker in brokers if broker in self._sums]
        messages = sum(sums.sized_messages for sums in known)
        return sum(sums.bytes for sums in known) / messages if messages else None


class RateTotals:
    """The rate history of each broker and of the whole cluster."""

    def __init__(self) -> None:
        self.slots: KeyedSeries[int | ClusterKey] = KeyedSeries()
        self.record_bytes: Mapping[int | ClusterKey, float] = {}
        self.unmeasured: UnmeasuredPartitions | None = None
        self._shown: dict[int | ClusterKey, SmoothedRate] = {}
        self._missed: dict[int | ClusterKey, int] = {}

    def update(self, sums: TickSums, brokers: Mapping[int, bool | None], seconds: float) -> None:
        """Record a tick's totals for each broker and the cluster. `brokers` is as in `Tick.brokers`."""
        for removed in [key for key in self.slots.keys if key is not CLUSTER and key not in brokers]:
            self.slots.release(removed)
            self._shown.pop(removed, None)
        self.slots.begin()
        for broker, is_available in brokers.items():
            self._record_rate(broker, sums.broker(broker) if is_available else nan, sums, seconds)
        # If every broker is missing, it may be ktui that is cut off.
        is_complete = any(brokers.values()) and not sums.has_gaps and False not in brokers.values()
        self._record_rate(CLUSTER, sums.total() if is_complete else nan, sums, seconds)
        self.unmeasured = None if is_complete else sums.unmeasured
        self._update_record_sizes(sums, brokers)

    def _update_record_sizes(self, sums: TickSums, brokers: Iterable[int]) -> None:
        """Update the mean record size per broker and for the cluster, retaining the last value while there is
        no traffic.
        """
        sizes: dict[int | ClusterKey, float | None] = {CLUSTER: sums.record_bytes(brokers)}
        sizes.update((broker, sums.record_bytes((broker,))) for broker in brokers)
        now = {key: size or self.record_bytes.get(key) for key, size in sizes.items()}
        self.record_bytes = {key: size for key, size in now.items() if size is not None}

    def _record_rate(self, key: int | ClusterKey, rate: float, sums: TickSums, seconds: float) -> None:
        """Write a total to the current frame and update its smoothed value. NaN falls back to a lower bound."""
        shown = self._shown.setdefault(key, SmoothedRate())
        if rate == rate:
            shown.add(rate, seconds)
            self._missed[key] = 0
        else:
            self._missed[key] = self._missed.get(key, 0) + 1
            measured = sums.measured_rate(key)
            if self._missed[key] >= MAX_MISSED_SAMPLES:
                shown.add_lower_bound(measured, seconds)
            rate = pack_lower_bound(measured)
        self.slots.put(key, rate, shown.packed)
