"""Rank topics by their mean rate over the last 30 seconds, so that one quiet second does not reorder them."""

from __future__ import annotations

from array import array
from collections.abc import Generator, Iterator, Sequence
from heapq import nlargest
from math import nan
from typing import Final, NamedTuple

from ktui.adapters.rates.frames import SLOTS_PER_STEP, RateFrame
from ktui.adapters.rates.snapshot import RatesSnapshot

RECENT_S: Final = 30
MAX_UNKNOWN_S: Final = 10
"""The time without a known rate after which a topic, such as an offline one, is no longer ranked."""


class BusyTopic(NamedTuple):
    """A topic with its recent and earlier rates, in messages per second."""

    name: str
    per_s: float
    """The mean rate over the last 30 seconds, which determines the ranking."""
    before: float | None
    """The mean rate over the preceding minutes, or None if unknown."""


def busiest_topics(rates: RatesSnapshot, count: int) -> Generator[None, None, tuple[BusyTopic, ...]]:
    """Return up to `count` topics, busiest first, yielding to the event loop. Idle topics are omitted."""
    frames = rates.topics.tiers[0]
    recent, earlier = frames[-RECENT_S:], frames[:-RECENT_S]
    means = array("f")
    for start in range(0, max((len(frame.values) for frame in recent), default=0), SLOTS_PER_STEP):
        means.extend(_chunk_means(recent, start))
        yield
    ranked = ((means[slot], name) for name, slot in rates.topics.slots.items() if slot < len(means))
    candidates = nlargest(2 * count, (pair for pair in ranked if pair[0] > 0))
    slots = rates.topics.slots
    known = [pair for pair in candidates if _slot_mean(recent[-MAX_UNKNOWN_S:], slots[pair[1]]) is not None]
    return tuple(BusyTopic(name, mean, _slot_mean(earlier, slots[name])) for mean, name in known[:count])


def _chunk_means(frames: Sequence[RateFrame], start: int) -> Iterator[float]:
    """Return the mean across `frames` of each slot in the chunk that begins at `start`."""
    columns = [frame.values[start : start + SLOTS_PER_STEP] for frame in frames]
    size = max(map(len, columns))
    padded = (column + array("f", [nan]) * (size - len(column)) for column in columns)
    return map(_mean_ignoring_nan, zip(*padded, strict=True))


def _mean_ignoring_nan(values: tuple[float, ...]) -> float:
    """Return the mean of the values that are not NaN, or NaN if there are none."""
    total = sum(values)
    if total == total:
        return total / len(values)
    known = [value for value in values if value == value]
    return sum(known) / len(known) if known else nan


def _slot_mean(frames: Sequence[RateFrame], slot: int) -> float | None:
    """Return the mean of one slot across `frames`, or None if it has no known value."""
    values = [frame.values[slot] for frame in frames if slot < len(frame.values)]
    mean = _mean_ignoring_nan(tuple(values)) if values else nan
    return mean if mean == mean else None
