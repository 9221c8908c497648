"""Track how much output the terminal has yet to read, and how fast it reads."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from ktui.aliases import method_aliases

WINDOW_BYTES: Final = 1_000
"""The number of unread bytes below which another frame may be sent, so that small changes go out immediately."""
RESPONSE_TIMEOUT_S: Final = 2.0
SLOW_BYTES_PER_S: Final = 30_000.0
"""The speed below which, twice in a row, frames are split so that the response to a key need not wait for a
whole frame.
"""
CHUNK_DURATION_S: Final = 0.075
_FRAME_NUMBERS: Final = 40
"""The number of distinct frame numbers. Every supported terminal has at least this many columns."""


class _SentFrame(NamedTuple):
    """The size and send time of an unacknowledged frame."""

    size: int
    at: float


@method_aliases(
    answered="acknowledge", is_asking="has_pending", most_bytes="max_frame_bytes", question="register_frame"
)
class FrameTracker:
    """A tracker of the frames that the terminal has not yet acknowledged.

    Each frame ends by moving the cursor to the column that matches the frame's number and querying its
    position. The response identifies the frame.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._sent: dict[int, _SentFrame] = {}
        """The unacknowledged frames by number, oldest first."""
        self._number = 0
        self._sends_queries = True
        self._has_responded = False
        self._min_round_trip_s = float("inf")
        """The shortest time from a frame to its acknowledgement, which estimates the link's latency."""
        self._speeds = (float("inf"), float("inf"))
        """The last two measured speeds, in bytes per second."""
        self.patience_s = RESPONSE_TIMEOUT_S

    @property
    def has_room(self) -> bool:
        """Return whether few enough bytes are unacknowledged to send another frame."""
        return sum(sent.size for sent in self._sent.values()) < WINDOW_BYTES

    @property
    def has_pending(self) -> bool:
        """Return whether any frame is still unacknowledged."""
        return bool(self._sent)

    @property
    def max_frame_bytes(self) -> float:
        """Return the size limit for the next frame, which is infinite unless the link is slow."""
        speed = max(self._speeds)
        return max(WINDOW_BYTES, speed * CHUNK_DURATION_S) if speed < SLOW_BYTES_PER_S else float("inf")

    def register_frame(self, size: int) -> str:
        """Record a frame of `size` bytes and return the cursor position query to append to it.

        Returns "" for a terminal that never responds.
        """
        if not self._sends_queries:
            return ""
        self._number = (self._number + 1) % _FRAME_NUMBERS
        self._sent.pop(self._number, None)
        self._sent[self._number] = _SentFrame(size, self._clock())
        return f"\x1b[1;{self._number + 1}H\x1b[6n"

    def acknowledge(self, column: int, at: float) -> None:
        """Record that the terminal had read frame number `column`, and all earlier frames, by time `at`."""
        self._sends_queries = self._has_responded = True
        self.patience_s = RESPONSE_TIMEOUT_S
        if column not in self._sent:
            return
        numbers = [*self._sent]
        read = [self._sent.pop(number) for number in numbers[: numbers.index(column) + 1]]
        self._measure(sum(sent.size for sent in read), at - read[0].at)

    def _measure(self, size: int, seconds: float) -> None:
        """Update the latency and speed estimates, given that `size` bytes took `seconds` to be acknowledged."""
        self._min_round_trip_s = min(self._min_round_trip_s, seconds)
        if size >= WINDOW_BYTES:
            self._speeds = (self._speeds[1], size / max(seconds - self._min_round_trip_s, 1e-6))

    def give_up(self) -> None:
        """Drop the unacknowledged frames and double the timeout, since a response may have been lost.

        A terminal that has never responded is not queried again. A stalled terminal gets little further output.
        """
        self._sends_queries = self._has_responded
        self.patience_s *= 2
        self._sent.clear()
