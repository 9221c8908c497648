"""How much of what was written a terminal has not read yet, and how quickly it reads, by its own answers."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

ROOM: Final = 1_000
"""Bytes behind which another frame may be sent: what a few keys change goes at once."""
PATIENCE_S: Final = 2.0
SLOW_BYTES_PER_S: Final = 30_000.0
"""Below that, twice in a row, frames are sent in parts, so that the answer to a key need not wait for a whole one."""
PART_S: Final = 0.075
_NUMBERS: Final = 40
"""Columns that every terminal has in which ktui runs."""


class _Sent(NamedTuple):
    size: int
    at: float


class FramesUnderWay:
    """The question is where the cursor is, after it was put into a column that is the frame's number."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._sent: dict[int, _Sent] = {}
        """By the number of the frame, in their order."""
        self._number = 0
        self._asks = True
        self._has_answered = False
        self._least_s = float("inf")
        """From a frame to its answer: what the way takes alone."""
        self._speeds = (float("inf"), float("inf"))
        """The last two, in bytes a second."""
        self.patience_s = PATIENCE_S

    @property
    def has_room(self) -> bool:
        return sum(sent.size for sent in self._sent.values()) < ROOM

    @property
    def is_asking(self) -> bool:
        return bool(self._sent)

    @property
    def most_bytes(self) -> float:
        """Of the next frame."""
        speed = max(self._speeds)
        return max(ROOM, speed * PART_S) if speed < SLOW_BYTES_PER_S else float("inf")

    def question(self, size: int) -> str:
        """What ends a frame of this many bytes; empty for a terminal that answers nothing."""
        if not self._asks:
            return ""
        self._number = (self._number + 1) % _NUMBERS
        self._sent.pop(self._number, None)
        self._sent[self._number] = _Sent(size, self._clock())
        return f"\x1b[1;{self._number + 1}H\x1b[6n"

    def answered(self, column: int, at: float) -> None:
        """The frame of this number had been read then, and all before it."""
        self._asks = self._has_answered = True
        self.patience_s = PATIENCE_S
        if column not in self._sent:
            return
        numbers = [*self._sent]
        read = [self._sent.pop(number) for number in numbers[: numbers.index(column) + 1]]
        self._measure(sum(sent.size for sent in read), at - read[0].at)

    def _measure(self, size: int, seconds: float) -> None:
        self._least_s = min(self._least_s, seconds)
        if size >= ROOM:
            self._speeds = (self._speeds[1], size / max(seconds - self._least_s, 1e-6))

    def give_up(self) -> None:
        """An answer may be lost. One that never answered is not asked again; a stalled one gets little more."""
        self._asks = self._has_answered
        self.patience_s *= 2
        self._sent.clear()
