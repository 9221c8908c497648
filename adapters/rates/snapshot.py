"""The immutable snapshot of all rates, which any thread may read. It is replaced at most once per second."""

from array import array
from collections.abc import Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from functools import cached_property
from heapq import nlargest
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.byte_rates.snapshot import ByteSeries
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.exact import BrokerRates, counted_bytes_in, sum_or_none
from ktui.adapters.rates.frames import TIERS, RateFrame, unpack_rate
from ktui.adapters.rates.keys import (
    CLUSTER,
    BytesRate,
    ClusterKey,
    RateKey,
    RateMethod,
    UnmeasuredPartitions,
)
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.past.model import BACKFILL_MS, PastTraffic
from ktui.adapters.rates.periods import Period
from ktui.adapters.rates.series import SeriesSnapshot
from ktui.adapters.rates.sleep import MIN_DRIFT_S
from ktui.adapters.rates.smoothing import WINDOW_S, SmoothedRate
from ktui.lower_bound import LowerBound, derived_from

SMOOTHING_FRAMES: Final = round(WINDOW_S / TIERS[0].step_s)
HEAVY_SHARE: Final = 0.2
CACHED_BUSIEST: Final = 100
"""The number of busiest topics that are cached after the first query."""


class RatePoint(NamedTuple):
    """One point in a rate history. Its value is None if the rate was unknown."""

    at: float
    """The end of the averaged interval, in seconds since the epoch."""
    value: float | None


COMPARED_FRAMES: Final = 60
"""The number of recent frames checked for traffic."""
EMPTY_TOPIC_SERIES: Final[SeriesSnapshot[str]] = SeriesSnapshot({}, ((),) * len(TIERS), array("f"))
EMPTY_TOTAL_SERIES: Final[SeriesSnapshot[int | ClusterKey]] = SeriesSnapshot(
    {}, ((),) * len(TIERS), array("f")
)


@dataclass(frozen=True, eq=False)
class RatesSnapshot:
    """An immutable snapshot of the throughput of topics, partitions, brokers and the cluster.

    A rate of 0.0 means known to be idle, and None means unknown. A value that is missing from a history may
    appear in the next snapshot, once a later sample has covered its time.

    A rate is also unknown if some of its partitions could not be measured. See `with_lower_bounds`.
    """

    revision: int = 0
    at: float = 0.0
    """The time of the latest frame, in seconds since the epoch."""
    clock: float = 0.0
    """The time of the latest frame, as `time.monotonic()`."""
    own: OwnTraffic | None = None
    """The load that ktui itself puts on the cluster."""
    active_period_s: float = 1.0
    """The sampling interval of active topics. It exceeds one second when there are too many for the traffic budget."""
    history_note: str | None = None
    """A sentence explaining why the history was shortened, or None if it was not."""
    began: tuple[ActivityChange, ...] = ()
    """Topics that became active after being idle, newest first."""
    stopped: tuple[ActivityChange, ...] = ()
    """Topics that were steadily active and have stopped, newest first."""
    topics: SeriesSnapshot[str] = EMPTY_TOPIC_SERIES
    totals: SeriesSnapshot[int | ClusterKey] = EMPTY_TOTAL_SERIES
    partitions: Mapping[str, tuple[RateFrame, ...]] = field(default_factory=dict)
    quiet: Mapping[str, float] = field(default_factory=dict)
    """Topics that have never had traffic, with the monotonic time since which they are known to be idle."""
    record_sizes: Mapping[str, float] = field(default_factory=dict)
    total_record_sizes: Mapping[int | ClusterKey, float] = field(default_factory=dict)
    """The record sizes of brokers and the cluster, which only recordings without `byte_series` have."""
    exact: Mapping[int, BrokerRates] = field(default_factory=dict)
    pins_left_out: int = 0
    """The number of pinned partitions that have no history because of the partition limit."""
    unmeasured: UnmeasuredPartitions | None = None
    past: PastTraffic | None = None
    """The traffic before the first samples. Only a console adds it, for display, and no rate here includes it."""
    application_totals: SeriesSnapshot[int | ClusterKey] = field(default=EMPTY_TOTAL_SERIES, kw_only=True)
    """`totals` without Kafka's internal topics. It is empty in recordings of earlier releases."""
    byte_series: ByteSeries | None = field(default=None, kw_only=True)
    """The byte rates, which `bytes_per_s` and `in_bytes` present. Recordings of earlier releases have none."""
    changes: Mapping[str, TrafficChange] | None = field(default=None, kw_only=True)
    """The recent traffic changes by topic. They are not recorded, because the history implies them."""
    _has_lower_bounds: bool = field(default=False, init=False, repr=False)

    @cached_property
    def _partition_rates(self) -> dict[tuple[str, int], float | None]:
        """Return the cache of partition rates, which are smoothed only on demand."""
        return {}

    @cached_property
    def with_lower_bounds(self) -> RatesSnapshot:
        """Return a view in which a partly measured rate is a `LowerBound` instead of None.

        Use it to display rates, but not to decide that a topic is idle.
        """
        view = copy(self)
        object.__setattr__(view, "_has_lower_bounds", True)
        return view

    @cached_property
    def of_applications(self) -> RatesSnapshot | None:
        """Return a view with lower bounds whose totals leave out internal topics, or None if it was not recorded."""
        totals = self.application_totals
        return replace(self, totals=totals).with_lower_bounds if totals.slots else None

    @cached_property
    def in_bytes(self) -> RatesSnapshot:
        """Return a view whose rates and histories are in bytes. Its time is the end of the measured history."""
        series = self.byte_series
        if series is None:
            return EMPTY_RATES
        frames = series.totals.tiers[0]
        return RatesSnapshot(
            self.revision,
            frames[-1].at if frames else self.at,
            frames[-1].clock if frames else self.clock,
            active_period_s=TIERS[1].step_s,
            topics=_in_all_tiers(series.topics),
            totals=_in_all_tiers(series.totals),
            quiet=self.quiet,
        )

    def with_changes(self, changes: Mapping[str, TrafficChange]) -> RatesSnapshot:
        newest = sorted(changes.items(), key=lambda item: -item[1].at)
        began, stopped = (
            tuple(ActivityChange(name, each.at, each.before) for name, each in newest if each.kind == kind)
            for kind in ("new", "stop")
        )
        return replace(self, changes=changes, began=began, stopped=stopped)

    def periods(self, key: RateKey, span_s: float, past_key: RateKey | None = None) -> list[Period]:
        """Return the fully measured parts of the last `span_s` seconds: the trusted past, then the live samples."""
        past = self.past.periods.get(past_key or key, ()) if self.past else ()
        periods = [each for each in past if self.at - span_s < each.end <= self.at + WINDOW_S]
        start = periods[-1].end if periods else -inf
        longest_s = 1.5 * max(TIERS[1].step_s, self.active_period_s)
        for at, rate in self.history(key, span_s):
            if at > start:
                if rate is not None and not isinstance(rate, LowerBound):
                    periods.append(Period(start if at - start <= longest_s else at - 1, at, rate))
                start = at
        return periods

    def messages_per_s(self, topic: str) -> float | None:
        """Return a topic's smoothed message rate, as shown beside its sparkline."""
        return self.per_s(topic)

    def per_s(self, key: RateKey) -> float | None:
        """Return the message rate of a topic, partition, broker or the cluster, or None if it is unknown.

        The rate is the mean of the last minute, or since it last shifted to another level.
        """
        if isinstance(key, tuple):
            if key not in self._partition_rates:
                self._partition_rates[key] = self._partition_rate(*key)
            return self._partition_rates[key]
        if isinstance(key, str):
            rate = self.topics.measured_rate(key) if self._has_lower_bounds else self.topics.current_rate(key)
            return 0.0 if rate is None and key in self.quiet else rate
        return self.totals.measured_rate(key) if self._has_lower_bounds else self.totals.current_rate(key)

    def spark(self, key: RateKey, width: int) -> tuple[float | None, ...]:
        """Return the latest `width` rates for a sparkline, oldest first, padded with None on the left."""
        values = self._values(key, self._frames(key, 0, width))
        return (*(None,) * (width - len(values)), *values)

    def history(self, key: RateKey, span_s: float) -> tuple[RatePoint, ...]:
        """Return the message rates over the last `span_s` seconds, oldest first.

        The resolution is 1 second for up to five minutes, 10 seconds for up to an hour, and 5 minutes beyond
        that. The most recent points come from the finer tiers.
        """
        coarsest = sum(tier.step_s * tier.count < span_s for tier in TIERS[:-1])
        points: list[RatePoint] = []
        for tier in range(coarsest, -1, -1):
            last = points[-1].at if points else self.at - span_s
            # Frames come faster at a higher pace.
            count = int(min(TIERS[tier].count, 10 + 10 * max(0.0, self.at - last)))
            points += [point for point in self._points(key, tier, count) if point.at > last]
        return tuple(points)

    def bytes_per_s(self, key: str | int | ClusterKey) -> BytesRate | None:
        """Return the incoming byte rate of a topic, broker or the cluster, without replication, or None if unknown."""
        counted = counted_bytes_in(self.exact, self._brokers, key) if self.exact else None
        if counted is not None:
            return BytesRate(counted, RateMethod.METRICS)
        messages = self.per_s(key)
        if messages is None or (isinstance(messages, LowerBound) and not messages):
            return None
        series = self.byte_series
        rate = None
        if series is not None:
            rate = (
                series.topics.measured_rate(key) if isinstance(key, str) else series.totals.measured_rate(key)
            )
        # The last interval of the log sizes can include records from before a pause.
        if not (messages or rate):
            return BytesRate(0.0, RateMethod.LOG_GROWTH)
        if series is None:
            size = self.record_sizes.get(key) if isinstance(key, str) else self.total_record_sizes.get(key)
            if size is None:
                return None
            return BytesRate(derived_from([messages], messages * size), RateMethod.RECORD_SIZE)
        if rate is None or (isinstance(rate, LowerBound) and not self._has_lower_bounds):
            return None
        method = RateMethod.RECORD_SIZE if key in series.estimated else RateMethod.LOG_GROWTH
        return BytesRate(derived_from([messages], rate), method)

    def bytes_out_per_s(self, key: str | int | ClusterKey) -> float | None:
        """Return the byte rate sent to consumers, or None if broker metrics are unavailable."""
        if isinstance(key, int):
            rates = self.exact.get(key)
            return rates.bytes_out if rates else None
        if not self._has_all_counters:
            return None
        if isinstance(key, str):
            return sum(rates.topic_bytes_out.get(key, 0.0) for rates in self.exact.values())
        return sum_or_none(rates.bytes_out for rates in self.exact.values())

    def handler_idle(self, broker: int) -> float | None:
        """Return the fraction of time that a broker's request handlers are idle, or None without broker metrics."""
        rates = self.exact.get(broker)
        return rates.handler_idle if rates else None

    def record_bytes(self, topic: str) -> float | None:
        """Return the mean on-disk size of a topic's records, or None if it is unknown."""
        return self.record_sizes.get(topic)

    def is_like(self, other: RatesSnapshot) -> bool:
        """Return whether this snapshot differs from `other` only in time, with no traffic in any sparkline or chart."""
        return self.is_like_within(other, COMPARED_FRAMES) and not (
            self._has_recent_traffic or other._has_recent_traffic
        )

    def is_only_later(self, before: RatesSnapshot) -> bool:
        """Return whether there has been no traffic since an earlier snapshot, and nothing else has changed."""
        return self.is_like_within(before, 1) and not any(self.totals.shown)

    def is_like_within(self, other: RatesSnapshot, frames: int) -> bool:
        """Return whether the current rates are the same in both, and no topic has traffic in its last `frames`."""
        return (
            self.quiet is other.quiet
            and self.topics.slots is other.topics.slots
            and self.record_sizes is other.record_sizes
            and not (self.exact or other.exact)
            and self.partitions.keys() == other.partitions.keys()
            and not any(any(frame.values) for frame in self.topics.tiers[0][-frames:])
            and self.totals.shown.tobytes() == other.totals.shown.tobytes()
            and self.topics.shown.tobytes() == other.topics.shown.tobytes()
            and self._shown_bytes == other._shown_bytes
            and self.unmeasured == other.unmeasured
            and self.changes == other.changes
            and self.past is other.past
            and (self.past is None or other.at - frames > self.past.end_ms / 1000)
        )

    @property
    def _shown_bytes(self) -> bytes:
        return self.byte_series.topics.shown.tobytes() if self.byte_series else b""

    @property
    def shows_past(self) -> bool:
        """Whether past traffic is still moving through the charts."""
        return bool(self.past and self.past.series and 1000 * self.at < self.past.end_ms + BACKFILL_MS)

    @cached_property
    def _has_recent_traffic(self) -> bool:
        return self.shows_past or any(self.with_lower_bounds.spark(CLUSTER, TIERS[0].count))

    def busiest(self, count: int) -> tuple[str, ...]:
        """Return the names of up to `count` topics with the highest rates, highest first. Idle topics are omitted."""
        if count > CACHED_BUSIEST:
            return tuple(name for _, name in nlargest(count, self._active_topics()))
        return self._busiest[:count]

    @cached_property
    def _busiest(self) -> tuple[str, ...]:
        """Return the cached ranking of topic names by rate, highest first."""
        return tuple(name for _, name in nlargest(CACHED_BUSIEST, self._active_topics()))

    @cached_property
    def heaviest(self) -> tuple[str, ...]:
        """Return the topics that each carry at least `HEAVY_SHARE` of the cluster's bytes, heaviest first."""
        rates = self.with_lower_bounds
        total = rates.bytes_per_s(CLUSTER)
        if not (total and total.per_s):
            return ()
        # The measured rates choose the candidates, because broker metrics are slower to look up.
        found = ((rates.bytes_per_s(name), name) for name in self.in_bytes.busiest(round(1 / HEAVY_SHARE)))
        return tuple(name for rate, name in found if rate and rate.per_s >= HEAVY_SHARE * total.per_s)

    def _active_topics(self) -> Iterator[tuple[float, str]]:
        """Yield (rate, name) for each topic whose rate is above zero."""
        shown = self.topics.shown
        for name, slot in self.topics.slots.items():
            if slot < len(shown) and shown[slot] and (rate := unpack_rate(shown[slot])):
                yield float(rate), name

    def _points(self, key: RateKey, tier: int, count: int) -> list[RatePoint]:
        """Return the latest `count` points of a series in one tier."""
        frames = self._frames(key, tier, count)
        return list(map(RatePoint, self._times(frames), self._values(key, frames), strict=False))

    def _times(self, frames: Sequence[RateFrame]) -> list[float]:
        """Return the frames' times. If the wall clock was set back, those of the earlier frames move back with it."""
        times = []
        shift_s = 0.0
        later_at = self.at
        later_clock = self.clock
        for frame in reversed(frames):
            if frame.at + shift_s > later_at + MIN_DRIFT_S:
                shift_s = later_at - max(0.0, later_clock - frame.clock) - frame.at
            later_at = frame.at + shift_s
            later_clock = frame.clock
            times.append(later_at)
        return times[::-1]

    def _frames(self, key: RateKey, tier: int, count: int) -> Sequence[RateFrame]:
        """Return the latest `count` frames of the tier that holds a key's series."""
        if isinstance(key, tuple):
            return self.partitions.get(key[0], ())[-count:] if tier == 0 else ()
        return (self.topics if isinstance(key, str) else self.totals).tiers[tier][-count:]

    def _values(self, key: RateKey, frames: Sequence[RateFrame]) -> Sequence[float | None]:
        """Return a key's rate in each frame: None if unknown, or zero while a topic was known to be idle."""
        if isinstance(key, tuple):
            slot: int | None = key[1]
        elif isinstance(key, str):
            slot = self.topics.slots.get(key)
        else:
            slot = self.totals.slots.get(key)
        if slot is not None:
            return [frame.measured(slot) if self._has_lower_bounds else frame.value(slot) for frame in frames]
        since = self.quiet.get(key, inf) if isinstance(key, str) else inf
        if frames and since < frames[0].clock:
            return (0.0,) * len(frames)
        return [0.0 if frame.clock > since else None for frame in frames]

    def _partition_rate(self, topic: str, index: int) -> float | None:
        """Return a partition's smoothed message rate, or None if its latest rate is unknown."""
        frames = self.partitions.get(topic, ())[-SMOOTHING_FRAMES:]
        if not frames or frames[-1].value(index) is None:
            return None
        rates = [rate for frame in frames if index < len(frame.values) and (rate := frame.values[index]) >= 0]
        return SmoothedRate.of(rates)

    @cached_property
    def _brokers(self) -> frozenset[int]:
        return frozenset(key for key in self.totals.slots if key is not CLUSTER)

    @cached_property
    def _has_all_counters(self) -> bool:
        """Return whether metrics are available for every broker."""
        return bool(self.exact) and self._brokers <= self.exact.keys()


def _in_all_tiers[K](series: SeriesSnapshot[K]) -> SeriesSnapshot[K]:
    """Return a byte series whose latest ten-second frames stand in for the frames of one second."""
    latest = series.tiers[0][-round(TIERS[0].count / TIERS[1].step_s) :]
    return series._replace(tiers=(latest, *series.tiers))


EMPTY_RATES: Final = RatesSnapshot()
