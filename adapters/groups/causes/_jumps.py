"""Finds the commits with which a consumer may have skipped deleted records.

The log start offsets of the past are unknown, so only a commit that passed over the current one is evidence.
"""

from __future__ import annotations

from collections import deque
from typing import Final, NamedTuple

from ktui.adapters.groups._activity.skips import JUMP_FACTOR, usual_step

_MAX_JUMPS: Final = 20
_RECENT_S: Final = 3600.0


class Jump(NamedTuple):
    """A commit that advanced by far more than the usual `step`."""

    at: float
    before: int
    after: int
    step: float


class Jumps:
    """The latest jumps of one partition."""

    def __init__(self) -> None:
        self._step = 0.0
        self._found: deque[Jump] | None = None

    def take(self, at: float, before: int, after: int) -> None:
        if self._step and after - before > JUMP_FACTOR * self._step:
            self._found = self._found or deque(maxlen=_MAX_JUMPS)
            self._found.append(Jump(at, before, after, self._step))
        if after > before:
            self._step = usual_step(self._step, after - before)

    def over(self, start: int, now: float) -> Jump | None:
        """Return the jump over records before `start`. A client that purges what it has read leaves it at a commit."""
        recent = (each for each in reversed(self._found or ()) if now - each.at < _RECENT_S)
        return next(
            (each for each in recent if each.before + JUMP_FACTOR * each.step < start < each.after), None
        )
