"""Tick positions and labels for chart axes, at round numbers and round times."""

from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta, tzinfo
from itertools import count, takewhile
from math import ceil, floor, gcd, log10
from typing import Final

from ktui.frozen import frozen

PREFIXES: Final = ((1e12, "T"), (1e9, "G"), (1e6, "M"), (1e3, "k"))
MANTISSAS: Final = (1.0, 2.0, 2.5, 5.0, 10.0)

MINUTE: Final = 60
HOUR: Final = 3_600
DAY: Final = 86_400
ZONE_OFFSET_STEP_S: Final = 900
"""Time zone offsets are multiples of this many seconds."""
TIME_STEPS_S: Final = (
    *(1, 2, 5, 10, 15, 30),
    *(MINUTE * step for step in (1, 2, 5, 10, 15, 30)),
    *(HOUR * step for step in (1, 2, 3, 6, 12)),
    *(DAY * step for step in (1, 2, 5, 10, 20, 50, 100, 200, 500, 1000)),
)


@frozen
class AxisTick:
    """A labelled position on a chart axis."""

    at: float
    label: str


def short_number(value: float) -> str:
    """Format a number with at most three digits and an SI prefix: 0, 0.25, 12, 8.1k, 20M."""
    size = abs(value)
    for unit, prefix in PREFIXES:
        if size >= unit * 0.9995:
            return f"{value / unit:.3g}{prefix}"
    return f"{value:.3g}" if size >= 0.001 or not size else f"{value:.0e}"


def value_axis_ticks(lowest: float, highest: float, most: int) -> tuple[float, ...]:
    """Return round, ascending tick values that span both zero and the given range.

    There are no more than `most` ticks where that is possible.
    """
    low = min(0.0, lowest)
    high = max(0.0, highest)
    if high <= low:
        high = 1.0
    intervals = max(2 if low < 0 < high else 1, most - 1)
    step = _round_step((high - low) / intervals)
    while ceil(high / step) - floor(low / step) > intervals:
        step = _round_step(step * 1.01)
    return tuple(mark * step for mark in range(floor(low / step), ceil(high / step) + 1))


def value_axis_labels(marks: Sequence[float], number: Callable[[float], str]) -> list[str]:
    """Format tick values with `number`, or with more digits if it would give two ticks the same label."""
    labels = [number(mark) for mark in marks]
    return labels if len(set(labels)) == len(labels) else [short_number(mark) for mark in marks]


def _round_step(minimum: float) -> float:
    """Return the smallest round step (1, 2, 2.5 or 5 times a power of ten) that is at least `minimum`."""
    unit = 10.0 ** floor(log10(minimum))
    return next(unit * mantissa for mantissa in MANTISSAS if unit * mantissa >= minimum * (1 - 1e-9))


def time_ticks(start: float, end: float, most: int, *, zone: tzinfo | None) -> tuple[AxisTick, ...]:
    """Return up to `most` ticks at round clock times in `zone`, or in local time if `zone` is None."""
    min_step = (end - start) / max(1, most)
    step = next((step for step in TIME_STEPS_S if step >= min_step), TIME_STEPS_S[-1])
    marks = (
        _midnight_ticks(start, end, step // DAY, zone)
        if step >= DAY
        else _intraday_ticks(start, end, step, zone)
    )
    return tuple(AxisTick(mark, _time_label(mark, step, zone)) for mark in marks[: max(0, most)])


def _intraday_ticks(start: float, end: float, step: int, zone: tzinfo | None) -> list[float]:
    """Return the timestamps in a range whose local time of day is a multiple of `step` seconds.

    This also holds across a daylight saving change.
    """
    ticks: list[float] = []
    seconds = gcd(step, ZONE_OFFSET_STEP_S)
    timestamp = ceil(start / seconds) * float(seconds)
    while timestamp <= end:
        local = to_datetime(timestamp, zone)
        if (local.hour * HOUR + local.minute * MINUTE + local.second) % step == 0:
            ticks.append(timestamp)
        timestamp += seconds
    return ticks


def _midnight_ticks(start: float, end: float, days: int, zone: tzinfo | None) -> list[float]:
    """Return the timestamps of the local midnights in a range, `days` days apart."""
    midnight = to_datetime(start, zone).replace(
        hour=0, minute=0, second=0, microsecond=0, tzinfo=zone, fold=0
    )
    first = midnight.toordinal()
    later = ((midnight + timedelta(days=day)).timestamp() for day in count((-first) % days, days))
    return [mark for mark in takewhile(lambda mark: mark <= end, later) if mark >= start]


def _time_label(timestamp: float, step: int, zone: tzinfo | None) -> str:
    """Format a tick as a date or a time of day, with the precision that the tick interval needs."""
    local = to_datetime(timestamp, zone)
    if step >= DAY or (local.hour, local.minute, local.second) == (0, 0, 0):
        return f"{local:%m-%d}"
    return f"{local:%H:%M}" if step >= MINUTE else f"{local:%H:%M:%S}"


def time_range_labels(start: float, end: float, zone: tzinfo | None) -> tuple[str, ...]:
    """Return labels for a time range from longest to shortest, each with the time zone's name."""
    first = to_datetime(start, zone)
    last = to_datetime(end, zone)
    dates = f"{first:%Y-%m-%d %H:%M:%S} to {last:%Y-%m-%d %H:%M:%S}"
    shorter = (f"{first:%m-%d %H:%M} to {last:%m-%d %H:%M}", f"{first:%m-%d} to {last:%m-%d}")
    if first.date() == last.date():
        times = f"{first:%H:%M:%S} to {last:%H:%M:%S}"
        dates = f"{first:%Y-%m-%d} {times}"
        shorter = (times, f"{first:%H:%M} to {last:%H:%M}")
    return tuple(f"{label} {last.tzname()}" for label in (dates, *shorter))


def to_datetime(at: float, zone: tzinfo | None) -> datetime:
    """Convert a Unix timestamp to a datetime in `zone`, or in local time if `zone` is None."""
    return datetime.fromtimestamp(at, UTC).astimezone(zone)
