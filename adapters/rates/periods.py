"""A rate history as measured periods, which can be merged into longer ones."""

from collections.abc import Sequence
from typing import Final, NamedTuple

FRAME_S: Final = 10
"""The length of the periods in which the last hour is stored."""


class Period(NamedTuple):
    """A fully measured mean rate between two times, in seconds since the epoch."""

    start: float
    end: float
    rate: float


def total_seconds(periods: Sequence[Period]) -> float:
    return sum([end - start for start, end, _ in periods])


def total_records(periods: Sequence[Period]) -> float:
    return sum([(end - start) * rate for start, end, rate in periods])


def merged(periods: Sequence[Period]) -> Period:
    """Return one period from the start of the first to the end of the last, with their mean rate."""
    if len(periods) == 1:
        return periods[0]
    return Period(periods[0].start, periods[-1].end, total_records(periods) / total_seconds(periods))


def in_frames(periods: Sequence[Period]) -> list[Period]:
    """Return the periods, with consecutive samples merged into about ten seconds like the older ones."""
    frames: list[Period] = []
    samples: list[Period] = []
    for period in periods:
        start, end, _ = period
        is_sample = end - start <= FRAME_S / 2
        if samples and not (is_sample and end - samples[0].start < FRAME_S + 0.5):
            frames.append(merged(samples))
            samples = []
        (samples if is_sample else frames).append(period)
    return [*frames, merged(samples)] if samples else frames
