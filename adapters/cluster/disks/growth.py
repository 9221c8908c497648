"""Predicts when a disk will be full, from samples taken every five minutes over the last hour."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from ktui.adapters.cluster.model import DirectoryUse

SOON_S: Final = 86_400.0
"""The forecast horizon. A disk that fills up later than this is not reported."""
WINDOW_S: Final = 3_600.0
LEAST_S: Final = 1_200.0
"""The minimum history for a forecast, because segments are written and deleted in bursts."""
STEP_S: Final = 300.0
_HOUR_S: Final = 3_600.0

Looks = deque[tuple[float, int]]
"""The samples of one directory, as pairs of timestamp and free bytes."""


@dataclass(slots=True)
class DiskGrowth:
    """A history of the free space in each log directory, used to predict when it will be full."""

    _looks: dict[int, dict[str, Looks]] = field(default_factory=dict)
    """The samples by broker and path, about a dozen for each at most."""

    def judged(self, broker: int, told: Sequence[DirectoryUse], at: float) -> tuple[DirectoryUse, ...]:
        """Record a broker's free space, and return its directories with `full_in_s` estimated.

        A reported estimate is kept until there is enough history.
        """
        before = self._looks.get(broker, {})
        held = self._looks[broker] = {one.path: before.get(one.path, deque()) for one in told}
        return tuple(self._judged(one, held[one.path], at) for one in told)

    def _judged(self, told: DirectoryUse, looks: Looks, at: float) -> DirectoryUse:
        """Add a sample if one is due, and return the directory with `full_in_s` estimated if there is enough history."""
        free = told.usable_bytes
        if free is None:
            return told
        if looks and looks[-1][0] > at:
            looks.clear()  # the clock was set back, or a recording was rewound
        if not looks or at - looks[-1][0] >= STEP_S:
            looks.append((at, free))
        while len(looks) > 1 and looks[1][0] <= at - WINDOW_S:
            looks.popleft()
        begin = max(looks[0][0], at - WINDOW_S)
        return told if at - begin < LEAST_S else replace(told, full_in_s=_full_in_s(looks, begin, at, free))


def _full_in_s(looks: Looks, begin: float, at: float, free: int) -> float | None:
    """Return the seconds until the disk is full, rounded to whole hours, or None if that is beyond the horizon.

    The estimate uses the half of the window in which usage grew more slowly.
    """
    half_s = (at - begin) / 2
    first, middle = _free_at(looks, begin), _free_at(looks, begin + half_s)
    per_s = min(first - middle, middle - free) / half_s
    if per_s <= 0 or free / per_s >= SOON_S:
        return None
    return max(1.0, free / per_s // _HOUR_S) * _HOUR_S


def _free_at(looks: Looks, at: float) -> int:
    """Return the free bytes in the last sample at or before the timestamp, or in the first sample if there is none."""
    return next((free for seen_at, free in reversed(looks) if seen_at <= at), looks[0][1])
