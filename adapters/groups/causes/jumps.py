"""Finds the commits with which a consumer may have skipped deleted records.

The current log start does not show when records were deleted, so a jump over deleted offsets alone proves no loss.
"""

from __future__ import annotations

from collections import deque
from typing import Final, NamedTuple

from ktui.adapters.groups.activity.skips import JUMP_FACTOR, usual_step
from ktui.adapters.groups.model import NORMAL_TIME_LAG_S

_MAX_JUMPS: Final = 20
_RECENT_S: Final = 3600.0
_CHANCE_RECORDS: Final = 10
"""With light traffic, this many records can arrive between two commits by chance."""


class Jump(NamedTuple):
    """A commit that advanced by far more than the usual `step`."""

    at: float
    before: int
    after: int
    step: float
    is_ordinary: bool = False
    """Whether it passed only a few records, soon after the previous commit, as healthy consumers often do."""

    def deleted(self, start: int) -> int:
        """Return how many of the offsets that the commit passed are now before the log start."""
        return max(0, min(start, self.after) - self.before)


class Jumps:
    """The latest jumps of one partition."""

    def __init__(self) -> None:
        self._step = self._moved_at = 0.0
        self._found: deque[Jump] | None = None

    def take(self, at: float, before: int, after: int) -> None:
        if self._step and after - before > JUMP_FACTOR * self._step:
            self._found = self._found or deque(maxlen=_MAX_JUMPS)
            is_small = after - before <= JUMP_FACTOR * self._step + _CHANCE_RECORDS
            is_ordinary = is_small and at - self._moved_at <= NORMAL_TIME_LAG_S
            self._found.append(Jump(at, before, after, self._step, is_ordinary))
        self._moved_at = at
        if after > before:
            self._step = usual_step(self._step, after - before)

    def take_start(self, start: int) -> None:
        """Drop the jumps whose records still exist after the commit, since a later deletion loses nothing."""
        while self._found and not self._found[-1].deleted(start):
            self._found.pop()

    def over(self, start: int, now: float) -> Jump | None:
        """Return the latest recent jump over records before `start`. An ordinary jump does not hide another one."""
        recent = (each for each in reversed(self._found or ()) if now - each.at < _RECENT_S)
        return min(
            (each for each in recent if each.deleted(start)), key=lambda each: each.is_ordinary, default=None
        )
