"""Predicts when a disk will be full, from samples taken every five minutes over the last hour."""

from collections import deque
from collections.abc import Sequence
from dataclasses import field, replace
from typing import Final

from ktui.adapters.cluster.model import LogDirUsage
from ktui.frozen import mutable

FORECAST_HORIZON_S: Final = 86_400.0
"""The forecast horizon. A disk that fills up later than this is not reported."""
WINDOW_S: Final = 3_600.0
MIN_HISTORY_S: Final = 1_200.0
"""The minimum history for a forecast, because segments are written and deleted in bursts."""
SAMPLE_INTERVAL_S: Final = 300.0
_HOUR_S: Final = 3_600.0

type FreeSpaceSamples = deque[tuple[float, int]]
"""The samples of one directory, as pairs of timestamp and free bytes."""


@mutable
class DiskGrowth:
    """A history of the free space in each log directory, used to predict when it will be full."""

    _samples: dict[int, dict[str, FreeSpaceSamples]] = field(default_factory=dict)
    """The samples by broker and path, about a dozen for each at most."""

    def forecast(self, broker: int, reported: Sequence[LogDirUsage], at: float) -> tuple[LogDirUsage, ...]:
        """Record a broker's free space, and return its directories with `full_in_s` estimated.

        A reported estimate is kept until there is enough history.
        """
        before = self._samples.get(broker, {})
        by_path = self._samples[broker] = {
            directory.path: before.get(directory.path, deque()) for directory in reported
        }
        return tuple(
            self._forecast_directory(directory, by_path[directory.path], at) for directory in reported
        )

    def _forecast_directory(
        self, directory: LogDirUsage, samples: FreeSpaceSamples, now: float
    ) -> LogDirUsage:
        """Add a sample if one is due, and return the directory with `full_in_s` estimated once history allows."""
        free = directory.usable_bytes
        if free is None:
            return directory
        if samples and samples[-1][0] > now:
            samples.clear()  # the clock was set back, or a recording was rewound
        if not samples or now - samples[-1][0] >= SAMPLE_INTERVAL_S:
            samples.append((now, free))
        while len(samples) > 1 and samples[1][0] <= now - WINDOW_S:
            samples.popleft()
        start = max(samples[0][0], now - WINDOW_S)
        return (
            directory
            if now - start < MIN_HISTORY_S
            else replace(directory, full_in_s=_seconds_until_full(samples, start, now, free))
        )


def _seconds_until_full(samples: FreeSpaceSamples, start: float, now: float, free: int) -> float | None:
    """Return the seconds until the disk is full, rounded to whole hours, or None if that is beyond the horizon.

    The estimate uses the half of the window in which usage grew more slowly.
    """
    half_s = (now - start) / 2
    first = _free_bytes_at(samples, start)
    middle = _free_bytes_at(samples, start + half_s)
    bytes_per_s = min(first - middle, middle - free) / half_s
    if bytes_per_s <= 0 or free / bytes_per_s >= FORECAST_HORIZON_S:
        return None
    return max(1.0, free / bytes_per_s // _HOUR_S) * _HOUR_S


def _free_bytes_at(samples: FreeSpaceSamples, timestamp: float) -> int:
    """Return the free bytes in the last sample at or before the timestamp, or in the first sample if there is none."""
    return next((free for seen_at, free in reversed(samples) if seen_at <= timestamp), samples[0][1])
