"""Store all rates of a cluster and their history.

Rates are separate from the metadata snapshot, so that a new rate never makes a topic appear changed.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence, Set
from typing import Final

from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.byte_rates.store import ByteRates
from ktui.adapters.rates.changes import CHECK_INTERVAL_S, ChangeFinder
from ktui.adapters.rates.exact import ExactRates
from ktui.adapters.rates.frames import TIERS, FrameHistory, HistoryTier, pack_lower_bound, tier_limits
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.partition_history import PartitionHistory
from ktui.adapters.rates.series import NO_VALUE, KeyedSeries
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.rates.topic_values import TopicValues
from ktui.adapters.rates.totals import MAX_MISSED_SAMPLES, RateTotals, TickSums
from ktui.adapters.rates.tracker import TopicRateTracker
from ktui.frozen import frozen

MEMORY_BYTES: Final = 32_000_000
BYTES_MEMORY_SHARE: Final = 0.25
"""The part of the memory that the history of the byte rates may take."""
TOPICS_PER_STEP: Final = 500
"""The number of topics processed before yielding to the event loop."""
BACKFILL_TICKS: Final = 1.5
"""A sample that spans more than this many ticks is backfilled into earlier frames."""


@frozen
class Tick:
    """One sampling interval. All times except `at` are `time.monotonic()` values."""

    at: float
    """The end of the tick, in seconds since the epoch."""
    clock: float
    """The end of the tick."""
    began: float
    """The end of the previous tick. Earlier samples belong to that tick."""
    seconds: float
    """The duration of the tick."""
    patience_s: Callable[[TopicRateTracker], float]
    """A function that returns how old a topic's samples may be while it waits for its turn, or 0 if it is
    sampled every tick.
    """
    brokers: Mapping[int, bool | None]
    """Whether the incoming rate of each known broker is available. None means that the broker is gone and leads
    nothing.
    """
    resting: Set[str] = frozenset()
    """The quiet topics that are not sampled every tick. Each keeps its last rate until the next sample."""


class RateStore:
    """The store of all rates of a cluster. One thread writes to it, and any thread may read its snapshots."""

    def __init__(self, *, memory_bytes: int = MEMORY_BYTES, tiers: Sequence[HistoryTier] = TIERS) -> None:
        self.topics: KeyedSeries[str] = KeyedSeries(tiers)
        self.totals = RateTotals()
        self._application_totals = RateTotals()
        self.partitions = PartitionHistory()
        self.byte_rates = ByteRates()
        self.exact = ExactRates()
        self._quiet = TopicValues()
        """The topics without a slot that are known to be idle, with the monotonic time since which they have
        been idle.
        """
        self._unconfirmed: dict[str, tuple[float, float]] = {}
        """The idle topics that could not be checked, with the times when they became idle and then unknown."""
        self._finder = ChangeFinder()
        self._checked_at = 0.0
        self._clock = 0.0
        """The end of the last tick."""
        self._memory_bytes = memory_bytes
        self._tiers = tuple(tiers)
        self._limits = tier_limits(self._tiers, 1, memory_bytes)
        self._revision = 0

    @property
    def histories(self) -> tuple[FrameHistory, ...]:
        """Return the histories whose earlier frames can change: topics, totals, and totals of applications."""
        return self.topics.frames, self.totals.slots.frames, self._application_totals.slots.frames

    def update_bytes(
        self, at: float, clock: float, tracks: Mapping[str, TopicRateTracker], brokers: Collection[int]
    ) -> Steps[None]:
        """Bring the byte rates up to date at the end of a tick, yielding to the event loop."""
        memory_bytes = int(BYTES_MEMORY_SHARE * self._memory_bytes)
        return self.byte_rates.update(at, clock, tracks, brokers, self.exact.snapshot(clock), memory_bytes)

    def record_tick(self, tick: Tick, tracks: Mapping[str, TopicRateTracker]) -> Steps[None]:
        """Record a tick's samples for topics, partitions, brokers and the cluster, yielding to the event loop."""
        self.topics.begin()
        sums = TickSums()
        internal = [tracks[name] for name in sorted(KAFKA_TOPICS) if name in tracks]
        others = [track for name, track in tracks.items() if name not in KAFKA_TOPICS]
        yield from self._record_topics(others, tick, sums)
        self._application_totals.update(sums, tick.brokers, tracks, tick.clock)
        yield from self._record_topics(internal, tick, sums)
        self.totals.update(sums, tick.brokers, tracks, tick.clock)
        self.partitions.put(tracks, tick.at, tick.clock, tick.began)
        totals_bytes = self.totals.slots.frames.bytes + self._application_totals.slots.frames.bytes
        available_bytes = self._memory_bytes - self.partitions.bytes - totals_bytes
        available_bytes -= self.byte_rates.history_bytes
        self._limits = tier_limits(self._tiers, len(self.topics), available_bytes)
        yield
        yield from self._push_frames(tick.at, tick.clock)

    def amend_totals(self, assumed: Mapping[TopicRateTracker, Sequence[float]]) -> None:
        """Replace the rates that the totals assumed for resting topics with new samples, before `record_tick`."""
        self.totals.amend(assumed)
        self._application_totals.amend(
            {track: rates for track, rates in assumed.items() if track.name not in KAFKA_TOPICS}
        )

    def _record_topics(self, tracks: Iterable[TopicRateTracker], tick: Tick, sums: TickSums) -> Steps[None]:
        """Record the rates of these topics, and add them to `sums`."""
        for number, track in enumerate(tracks, 1):
            max_age_s = tick.patience_s(track)
            since = tick.clock - max_age_s if max_age_s else tick.began
            sampled_at = track.sampled_at()
            self._record_topic(track, tick, since, sampled_at)
            sums.add(track, since, is_fresh=sampled_at > since)
            if number % TOPICS_PER_STEP == 0:
                yield

    @property
    def shows_traffic(self) -> bool:
        """Return whether any smoothed rate has yet to fall to zero."""
        return any(
            each.shows_traffic for each in (self.totals.slots, self._application_totals.slots, self.topics)
        )

    def repeat(self, at: float, clock: float) -> Steps[None]:
        """Repeat the previous frame for a tick without traffic, yielding to the event loop.

        The previous tick must also have had no traffic and no unknown rates.
        """
        self.partitions.repeat(at, clock)
        yield from self._push_frames(at, clock)

    def _push_frames(self, at: float, clock: float) -> Steps[None]:
        """Append the current frames to the histories of the totals and the topics."""
        self._clock = clock
        full = [tier.count for tier in self.totals.slots.frames.tiers]
        yield from self.totals.slots.end(at, clock, full)
        yield from self._application_totals.slots.end(at, clock, full)
        yield from self.topics.end(at, clock, self._limits)
        if clock - self._checked_at >= CHECK_INTERVAL_S and len(self._tiers) > 1:
            rates = RatesSnapshot(at=at, clock=clock, topics=self.topics.snapshot())
            self._checked_at = clock
            yield from self._finder.check(rates, rates.topics.slots)

    def _record_topic(self, track: TopicRateTracker, tick: Tick, since: float, sampled_at: float) -> None:
        """Record a topic's rate for this tick, or a gap if it has no new, valid sample."""
        if sampled_at <= tick.began:
            if sampled_at > since:
                self._write_rate(track, track.rate() if track.name in tick.resting else NO_VALUE)
            else:
                self._record_miss(track, tick, since)
            return
        rate = track.rate()
        if rate != rate:
            track.covers_from = tick.clock
            self._record_miss(track, tick, since)
        else:
            self._record_rate(track, rate, tick)

    def _record_rate(self, track: TopicRateTracker, rate: float, tick: Tick) -> None:
        """Record a topic's known rate, and backfill earlier frames if the sample spans several ticks."""
        name = track.name
        before = track.covers_from
        seconds = tick.clock - before if before is not None else tick.seconds
        track.smooth(rate, seconds)
        track.missed = 0
        track.has_value = True
        track.covers_from = tick.clock
        if rate or track.idle_since is None:
            track.idle_since = None if rate else tick.clock
        if track.gap_from is not None and not track.has_offline_partition:
            if not rate:
                idle_since = (
                    track.unchanged_since + tick.seconds
                )  # The tick of the last change keeps its rate.
                self._close_gap(name, idle_since, max(track.gap_from, idle_since), tick.clock)
            track.gap_from = None
        if name not in self.topics:
            if not rate:
                self._quiet.put(name, tick.clock - seconds)
                return
            self._start_series(name, before if before is not None else tick.clock - seconds)
        if before is not None and seconds > BACKFILL_TICKS * tick.seconds:
            self.topics.fill(name, before, tick.clock, rate)
        self._write_rate(track, rate)

    def _close_gap(self, name: str, idle_since: float, gap_from: float, until: float) -> None:
        """Record zeros for a gap in the samples, across which the topic's end offsets did not change."""
        if name in self.topics:
            self.topics.fill(name, gap_from, until, 0.0)
        else:
            self._quiet.replace(name, min(idle_since, self._quiet.get(name) or idle_since))

    def _start_series(self, name: str, until: float) -> None:
        """Allocate a slot for a topic's first traffic, and backfill zeros for the time it was known to be idle."""
        quiet_since = self._quiet.drop(name)
        self.topics.slot(name)
        if quiet_since is not None:
            self.topics.fill(name, quiet_since, until, 0.0)

    def _record_miss(self, track: TopicRateTracker, tick: Tick, since: float) -> None:
        """Record an incomplete sample. After repeated misses, the displayed rate is a lower bound or unknown."""
        measured = track.measured_rate(since)
        track.missed += 1
        track.gap_from = tick.began if track.gap_from is None else track.gap_from
        track.idle_since = None
        if measured > 0 and track.name not in self.topics:
            self._start_series(track.name, tick.began)
        if track.missed >= MAX_MISSED_SAMPLES or not track.has_value:
            track.smooth_lower_bound(since, tick.seconds)
            self._quiet.drop(track.name)
        self._write_rate(track, pack_lower_bound(measured))

    def _write_rate(self, track: TopicRateTracker, rate: float) -> None:
        """Write a topic's rate to the current frame if the topic has a slot."""
        if track.name in self.topics:
            self.topics.put(track.name, rate, track.shown.packed)

    def backfill(self, track: TopicRateTracker, after: float, at: float, clock: float) -> None:
        """Backfill the mean rate of a rarely sampled topic over the whole time since its previous sample, `after`."""
        rate = track.rate()
        if not rate > 0:
            return
        track.idle_since = None
        self._start_series(track.name, after)
        self.topics.fill(track.name, after, clock, rate)
        track.has_value = True
        track.covers_from = clock

    def mark_idle(self, track: TopicRateTracker) -> None:
        """Mark a topic as idle, and therefore no longer sampled every tick."""
        self._unconfirmed.pop(track.name, None)
        self._quiet.drop(track.name)
        is_known = track.has_value and not track.missed
        if track.name in self.topics:
            self.topics.set_default(track.name, 0.0 if is_known else NO_VALUE)
        elif is_known and track.covers_from is not None:
            self._quiet.put(track.name, track.covers_from)

    def mark_active(self, name: str) -> None:
        """Mark a topic as sampled every tick, so that a missing sample is a gap instead of zero."""
        self.topics.set_default(name, NO_VALUE)
        self._unconfirmed.pop(name, None)

    def mark_unknown(self, names: Iterable[str]) -> None:
        """Mark the rates of idle topics as unknown, because they could not be checked."""
        for name in names:
            idle_since = self._quiet.drop(name)
            self._unconfirmed.setdefault(
                name, (self._clock if idle_since is None else idle_since, self._clock)
            )
            self.topics.set_default(name, NO_VALUE)

    def confirm_idle(self, names: Iterable[str], since: float) -> None:
        """Record that these topics have had no traffic since the monotonic time `since`."""
        for name in names:
            if (gap := self._unconfirmed.pop(name, None)) and since <= gap[1]:
                self._close_gap(name, *gap, self._clock)
            if name in self.topics:
                self.topics.set_default(name, 0.0)
            else:
                self._quiet.put(name, since)

    def forget(self, names: Collection[str]) -> None:
        """Discard all data about deleted or recreated topics."""
        for name in names:
            self.topics.release(name)
            self._quiet.drop(name)
            self._unconfirmed.pop(name, None)
            self.byte_rates.forget(name)
        self._finder.forget(names)

    def names(self) -> set[str]:
        """Return the names of all topics that have a series or are known to be idle."""
        return {*self.topics.keys, *self._quiet.snapshot(), *self._unconfirmed}

    @property
    def truncation_reason(self) -> str | None:
        """Return a message explaining that the history was shortened to fit in memory, or None if it was not."""
        if all(limit >= tier.count for limit, tier in zip(self._limits, self._tiers, strict=True)):
            return None
        retained = ", ".join(
            f"{limit * tier.step_s:.0f} s in steps of {tier.step_s:.0f} s"
            for limit, tier in zip(self._limits, self._tiers, strict=True)
        )
        limit_mb = self._memory_bytes // 1_000_000
        return f"The history of {len(self.topics)} active topics exceeds {limit_mb} MB and is limited to {retained}"

    def snapshot(
        self, at: float, clock: float, *, own: OwnTraffic | None, active_period_s: float
    ) -> RatesSnapshot:
        """Return a new snapshot of all rates that is safe to read from any thread."""
        self._revision += 1
        return RatesSnapshot(
            revision=self._revision,
            at=at,
            clock=clock,
            own=own,
            active_period_s=active_period_s,
            history_note=self.truncation_reason,
            topics=self.topics.snapshot(),
            totals=self.totals.slots.snapshot(),
            partitions=self.partitions.snapshot(),
            quiet=self._quiet.snapshot(),
            record_sizes=self.byte_rates.record_sizes.snapshot(),
            byte_series=self.byte_rates.series,
            exact=self.exact.snapshot(clock),
            pins_left_out=self.partitions.left_out,
            unmeasured=self.totals.unmeasured,
            application_totals=self._application_totals.slots.snapshot(),
        ).with_changes(self._finder.changes)
