"""Keyed rate series: map each key to a slot in a frame history, and build the current frame."""

from array import array
from collections.abc import Collection, Mapping, Sequence
from math import nan
from typing import Final, NamedTuple

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.frames import TIERS, FrameHistory, HistoryTier, RateFrame, unpack_rate
from ktui.lower_bound import LowerBound

NO_VALUE: Final = nan


class SeriesSnapshot[K](NamedTuple):
    """A snapshot of keyed rate series for other threads: the slots, the frames and the displayed rates.

    The meaning of its slots, frames and rates never changes.
    """

    slots: Mapping[K, int]
    tiers: tuple[tuple[RateFrame, ...], ...]
    shown: array[float]

    def current_rate(self, key: K) -> float | None:
        """Return the smoothed rate that is displayed for a key, or None if it is not fully known."""
        rate = self.measured_rate(key)
        return None if isinstance(rate, LowerBound) else rate

    def measured_rate(self, key: K) -> float | None:
        """Return the smoothed rate of a key, which may be a lower bound, or None if nothing was measured."""
        slot = self.slots.get(key)
        return unpack_rate(self.shown[slot]) if slot is not None and slot < len(self.shown) else None


class KeyedSeries[K]:
    """A set of rate series with a shared frame history, in which keys can be added and removed."""

    def __init__(self, tiers: Sequence[HistoryTier] = TIERS) -> None:
        self.frames = FrameHistory(tiers)
        self._slots: dict[K, int] = {}
        self._published_slots: Mapping[K, int] = {}
        self._is_published = True
        self._free: list[int] = []
        self._defaults = array("f")
        """The value that each slot has in a frame for which it receives no sample."""
        self._current = array("f")
        self._shown = array("f")

    def __len__(self) -> int:
        return len(self._defaults)

    def __contains__(self, key: K) -> bool:
        return key in self._slots

    @property
    def keys(self) -> Collection[K]:
        return self._slots.keys()

    @property
    def shows_traffic(self) -> bool:
        return any(map(unpack_rate, self._shown))

    def slot(self, key: K) -> int:
        """Return the slot of a key, allocating one if necessary."""
        slot = self._slots.get(key)
        if slot is None:
            slot = self._free.pop() if self._free else len(self._defaults)
            if slot == len(self._defaults):
                for values in (self._defaults, self._current, self._shown):
                    values.append(NO_VALUE)
            self._slots[key] = slot
            self._is_published = False
        return slot

    def release(self, key: K) -> None:
        """Remove a key, erase its history and free its slot."""
        slot = self._slots.pop(key, None)
        if slot is None:
            return
        self.frames.wipe(slot)
        self._defaults[slot] = self._current[slot] = self._shown[slot] = NO_VALUE
        self._free.append(slot)
        self._is_published = False

    def begin(self) -> None:
        """Start a new frame in which every slot has its default value."""
        self._current = self._defaults[:]

    def put(self, key: K, value: float, shown: float | None) -> None:
        """Set a key's rate in the current frame (NaN if unknown), and its smoothed rate for display."""
        slot = self.slot(key)
        self._current[slot] = value
        self._shown[slot] = NO_VALUE if shown is None else shown

    def show(self, key: K, shown: float) -> None:
        """Set a key's rate for display, without changing its history."""
        slot = self.slot(key)
        self._shown[slot] = shown

    def set_default(self, key: K, value: float) -> None:
        """Set the rate that a key has from now on in frames for which it receives no sample."""
        slot = self._slots.get(key)
        if slot is not None:
            self._defaults[slot] = self._current[slot] = self._shown[slot] = value

    def fill(self, key: K, after: float, until: float, value: float) -> None:
        """Backfill a key's rate in the frames between two monotonic times."""
        if after < until:
            self.frames.fill(self.slot(key), after, until, value)

    def end(self, at: float, clock: float, limits: Sequence[int]) -> Steps[None]:
        """Append the current frame to the history, yielding to the event loop."""
        yield from self.frames.push(RateFrame(at, clock, self._current[:]), limits)

    def snapshot(self) -> SeriesSnapshot[K]:
        """Return a snapshot of all series for other threads."""
        if not self._is_published:
            self._published_slots = dict(self._slots)
            self._is_published = True
        return SeriesSnapshot(self._published_slots, self.frames.snapshot(), self._shown[:])
