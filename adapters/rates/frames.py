"""Store rates over time as frames: one array per timestamp, with one slot per series.

Writing a frame is one copy, reading a series is one lookup per frame, and a snapshot for another thread is a
tuple of references. A missing value is NaN. It may be backfilled when a later sample covers its time. A lower
bound is stored as a negative number, so that an outage costs no memory.
"""

from array import array
from collections import deque
from collections.abc import Sequence
from itertools import takewhile
from math import ceil, inf, isnan, nan
from typing import Final, NamedTuple

from ktui.adapters.common.steps import Steps
from ktui.frozen import frozen
from ktui.lower_bound import LowerBound

SLOTS_PER_STEP: Final = 2_000
"""The number of slots processed before yielding to the event loop."""
VALUE_BYTES: Final = 4
_TOLERATED_BOUNDS: Final = 0.125
_OUTAGE_SHARE: Final = 0.25
"""The share of a coarse frame that is unknown at its start if it follows an outage."""


def pack_lower_bound(rate: float) -> float:
    """Return the number that a frame stores for a lower bound. NaN stays NaN."""
    return -1.0 - rate


def unpack_rate(stored: float) -> float | None:
    """Return the rate that a stored number stands for, or None if it is unknown."""
    if stored >= 0:
        return stored
    return LowerBound(-1.0 - stored) if stored < 0 else None


def packed_mean(stored: Sequence[float], min_known: float = 1) -> float:
    """Return the mean of stored rates in the same form, or NaN if fewer than `min_known` of them are known."""
    total = sum(stored)
    if total == total and stored and min(stored) >= 0:
        return total / len(stored)
    complete = [value for value in stored if value >= 0]
    bounds = [-1.0 - value for value in stored if value < 0]
    # A response that is late now and then says nothing about the mean, so it is left out like a gap.
    if len(bounds) <= _TOLERATED_BOUNDS * len(complete):
        bounds = []
    count = len(complete) + len(bounds)
    if count < min_known:
        return nan
    mean = (sum(complete) + sum(bounds)) / count
    return pack_lower_bound(mean) if bounds else mean


class RateFrame(NamedTuple):
    """The mean rates of all series over the interval that ends at one timestamp."""

    at: float
    """The end of the interval, in seconds since the epoch."""
    clock: float
    """The end of the interval, as `time.monotonic()`."""
    values: array[float]
    """The rates, indexed by slot. The array does not include slots that were allocated later."""

    def value(self, slot: int) -> float | None:
        """Return the rate in a slot, or None if it was not fully known at that time."""
        return value if slot < len(self.values) and (value := self.values[slot]) >= 0 else None

    def measured(self, slot: int) -> float | None:
        """Return the rate in a slot, which may be a lower bound, or None if nothing was measured."""
        if slot >= len(self.values):
            return None
        return value if (value := self.values[slot]) >= 0 else unpack_rate(value)


@frozen
class HistoryTier:
    """One resolution of the history: the interval between frames, and how many are retained if memory allows."""

    step_s: float
    count: int


class SlotBackfill(NamedTuple):
    """A journal entry for a value that was written into earlier frames. Times are monotonic."""

    slot: int
    after: float
    until: float
    value: float


class SlotWipe(NamedTuple):
    """A journal entry for a slot whose history was erased."""

    slot: int


class SlotCorrection(NamedTuple):
    """A journal entry for a value that replaced the incomplete one in the frame of a monotonic time."""

    slot: int
    clock: float
    value: float


type HistoryEdit = SlotBackfill | SlotCorrection | SlotWipe

TIERS: Final = (HistoryTier(1.0, 300), HistoryTier(10.0, 360), HistoryTier(300.0, 288))
"""The default resolutions, which cover five minutes, an hour and a day."""


class FrameHistory:
    """A history of frames at several resolutions.

    A coarse value is the mean of the finer values that it spans, of which at least half must be known.
    """

    def __init__(self, tiers: Sequence[HistoryTier] = TIERS) -> None:
        self.tiers = tuple(tiers)
        self._frames: tuple[deque[RateFrame], ...] = tuple(deque() for _ in tiers)
        self._bucket_ends = [0.0] * len(tiers)
        self._journal: list[HistoryEdit] | None = None

    @classmethod
    def from_frames(
        cls, kept: Sequence[Sequence[RateFrame]], tiers: Sequence[HistoryTier] = TIERS
    ) -> FrameHistory:
        """Create a history that continues from existing frames, given as one sequence per tier."""
        frames = cls(tiers)
        frames._frames = tuple(map(deque, kept))
        for number, (tier, tier_frames) in enumerate(zip(tiers, kept, strict=True)):
            last = tier_frames[-1:] or kept[0][:1]
            frames._bucket_ends[number] = last[0].clock + tier.step_s if last else 0.0
        return frames

    def drain_changes(self) -> list[HistoryEdit]:
        """Return the edits made to earlier frames since the previous call. The first call starts the journal."""
        changes = self._journal or []
        self._journal = []
        return changes

    def push(self, frame: RateFrame, limits: Sequence[int]) -> Steps[None]:
        """Append a frame and downsample it into the coarser tiers, yielding to the event loop.

        `limits` is the maximum number of frames to retain in each tier.
        """
        self._frames[0].append(frame)
        for number, tier in enumerate(self.tiers[1:], 1):
            end = self._bucket_ends[number]
            if not end:
                self._bucket_ends[number] = frame.clock + tier.step_s
            elif frame.clock >= end - self.tiers[0].step_s / 2:
                self._bucket_ends[number] = frame.clock + tier.step_s
                finer = [f for f in self._frames[number - 1] if f.clock > end - tier.step_s]
                if limits[number]:
                    yield from self._push_mean(number, frame, finer)
        for frames, limit in zip(self._frames, limits, strict=True):
            while len(frames) > limit:
                frames.popleft()

    def _push_mean(self, tier_index: int, newest: RateFrame, finer: Sequence[RateFrame]) -> Steps[None]:
        """Append the mean of the `finer` frames to a coarser tier, yielding to the event loop."""
        size = len(newest.values)
        mean = array("f")
        coarse = self._frames[tier_index]
        previous = coarse[-1].values if coarse else array("f")
        for start in range(0, size, SLOTS_PER_STEP):
            end = min(start + SLOTS_PER_STEP, size)
            columns = [_pad_with_nan(frame.values[start:end], end - start) for frame in finer]
            before = _pad_with_nan(previous[start:end], end - start)
            mean.extend(map(_coarse_mean, zip(*columns, strict=True), before, strict=False))
            yield
        coarse.append(RateFrame(newest.at, newest.clock, mean))

    def fill(self, slot: int, after: float, until: float, value: float) -> None:
        """Backfill a slot with `value` between two monotonic times. Zero also fills a partly covered, empty frame."""
        if self._journal is not None:
            self._journal.append(SlotBackfill(slot, after, until, value))
        for tier, frames in zip(self.tiers, self._frames, strict=True):
            for frame in reversed(frames):
                is_only_silence = value == 0 and all(map(isnan, frame.values[slot : slot + 1]))
                if frame.clock <= after + (0 if is_only_silence else tier.step_s - self.tiers[0].step_s):
                    break
                if frame.clock <= until:
                    frame.values.extend([nan] * (slot + 1 - len(frame.values)))
                    frame.values[slot] = value

    def correct(self, slot: int, clock: float, value: float) -> None:
        """Replace a slot's value in one recent frame, and in the coarser mean that already includes it."""
        if self._journal is not None:
            self._journal.append(SlotCorrection(slot, clock, value))
        fine, coarse = self._frames[:2]
        for frame in takewhile(lambda frame: frame.clock >= clock, reversed(fine)):
            if frame.clock == clock and slot < len(frame.values):
                frame.values[slot] = value
        if coarse and clock <= coarse[-1].clock and slot < len(coarse[-1].values):
            mean = coarse[-1]
            start = coarse[-2].clock if len(coarse) > 1 else -inf
            finer = [f.values[slot] for f in fine if start < f.clock <= mean.clock and slot < len(f.values)]
            if finer:
                mean.values[slot] = _coarse_mean(finer, mean.values[slot])

    def add(self, slot: int, after: float, amount: float) -> None:
        """Add to a slot's complete values in the recent frames after a monotonic time."""
        for frame in takewhile(lambda frame: frame.clock > after, reversed(self._frames[0])):
            if slot < len(frame.values) and frame.values[slot] >= 0:
                # Frames have single precision, and its error must not look like traffic.
                self.correct(slot, frame.clock, max(0.0, round(frame.values[slot] + amount, 4)))

    def wipe(self, slot: int) -> None:
        """Erase the history of a slot so that the slot can be reused."""
        if self._journal is not None:
            self._journal.append(SlotWipe(slot))
        for frames in self._frames:
            for frame in frames:
                if slot < len(frame.values):
                    frame.values[slot] = nan

    def snapshot(self) -> tuple[tuple[RateFrame, ...], ...]:
        """Return the frames of each tier, oldest first."""
        return tuple(tuple(frames) for frames in self._frames)

    @property
    def bytes(self) -> int:
        """Return the memory used by the values, in bytes."""
        return sum(len(frame.values) * VALUE_BYTES for frames in self._frames for frame in frames)


def _coarse_mean(stored: Sequence[float], before: float) -> float:
    """Return the value of a coarse frame. It is unknown if it would hide an outage, and keep only the catch-up."""
    if isnan(stored[0]) and before > 0 and all(map(isnan, stored[: ceil(_OUTAGE_SHARE * len(stored))])):
        return nan
    return packed_mean(stored, len(stored) / 2)


def _pad_with_nan(values: array[float], size: int) -> array[float]:
    return values if len(values) == size else values + array("f", [nan]) * (size - len(values))


def tier_limits(tiers: Sequence[HistoryTier], slots: int, room_bytes: int) -> tuple[int, ...]:
    """Return how many frames of each tier fit in `room_bytes`. Finer tiers have priority."""
    limits = []
    remaining = max(room_bytes, 0) // (VALUE_BYTES * max(slots, 1))
    for tier in tiers:
        limits.append(min(tier.count, remaining))
        remaining -= limits[-1]
    limits[0] = max(limits[0], 1)
    return tuple(limits)
