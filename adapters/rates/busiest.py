"""Rank topics by their mean rate over the last 30 seconds, so that one quiet second does not reorder them."""

from __future__ import annotations

from array import array
from collections.abc import Generator, Iterator, Sequence
from heapq import nlargest
from math import nan
from typing import Final, NamedTuple

from ktui.adapters.rates.frames import SLOTS_PER_STEP, RateFrame, packed_mean, unpack_rate
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.lower_bound import LowerBound

RECENT_S: Final = 30
MAX_UNKNOWN_S: Final = 10
"""The time without a known rate after which a topic, such as an offline one, is no longer ranked."""
_SAMPLE_STRIDE: Final = 10
_TOPICS_PER_STEP: Final = 250


class BusyTopic(NamedTuple):
    """A topic with its recent and earlier rates, in messages per second."""

    name: str
    per_s: float
    """The mean rate over the last 30 seconds, which determines the ranking. It may be a `LowerBound`."""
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
    ranked = (
        (unpack_rate(means[slot]) or 0.0, name)
        for name, slot in rates.topics.slots.items()
        if slot < len(means)
    )
    candidates = nlargest(2 * count, (pair for pair in ranked if pair[0] > 0))
    slots = rates.topics.slots
    known = [pair for pair in candidates if _slot_mean(recent[-MAX_UNKNOWN_S:], slots[pair[1]]) is not None]
    return tuple(BusyTopic(name, mean, _slot_mean(earlier, slots[name])) for mean, name in known[:count])


def unmeasured_topics(rates: RatesSnapshot, count: int) -> Generator[None, None, tuple[BusyTopic, ...]]:
    """Return up to `count` topics that had traffic in the last hour, and whose measured partitions have none now.

    Each has a rate of at least zero, and they are ordered by their earlier rate.
    """
    seconds, tens = rates.topics.tiers[:2]
    # An outage can hit thousands of topics, so only a sample of the history is read.
    frames = (*tens[::_SAMPLE_STRIDE], *seconds[::_SAMPLE_STRIDE])
    found = []
    for number, (name, slot) in enumerate(rates.topics.slots.items(), 1):
        if rates.topics.current_rate(name) is None and not rates.topics.measured_rate(name):
            complete = [rate for frame in frames if (rate := frame.value(slot)) is not None]
            if any(complete):
                found.append((sum(complete) / len(complete), name))
        if number % _TOPICS_PER_STEP == 0:
            yield
    return tuple(BusyTopic(name, LowerBound(0), before) for before, name in nlargest(count, found))


def _chunk_means(frames: Sequence[RateFrame], start: int) -> Iterator[float]:
    """Return the mean across `frames` of each slot in the chunk that begins at `start`."""
    columns = [frame.values[start : start + SLOTS_PER_STEP] for frame in frames]
    size = max(map(len, columns))
    padded = (column + array("f", [nan]) * (size - len(column)) for column in columns)
    return map(packed_mean, zip(*padded, strict=True))


def _slot_mean(frames: Sequence[RateFrame], slot: int) -> float | None:
    """Return the mean of one slot across `frames`, or None if it has no known value."""
    values = [frame.values[slot] for frame in frames if slot < len(frame.values)]
    return unpack_rate(packed_mean(values))
