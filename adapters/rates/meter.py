"""Measure the load that ktui itself puts on a cluster."""

from collections import deque
from typing import Final, NamedTuple

WINDOW_S: Final = 5.0


class OwnTraffic(NamedTuple):
    """The request and byte rates caused by ktui itself, averaged over the last five seconds."""

    requests_per_s: float
    bytes_per_s: float
    """The bytes sent and received per second."""


class TrafficMeter:
    """A meter that turns cumulative request and byte counters into rates over a sliding window."""

    def __init__(self) -> None:
        self._readings: deque[tuple[float, int, int]] = deque()

    def update(self, requests: int, bytes_: int, clock: float) -> OwnTraffic | None:
        """Add a reading of the counters and return the current rates, or None for the first reading."""
        self._readings.append((clock, requests, bytes_))
        while len(self._readings) > 2 and self._readings[1][0] <= clock - WINDOW_S:
            self._readings.popleft()
        oldest_clock, oldest_requests, oldest_bytes = self._readings[0]
        seconds = clock - oldest_clock
        return (
            OwnTraffic((requests - oldest_requests) / seconds, (bytes_ - oldest_bytes) / seconds)
            if seconds > 0
            else None
        )
