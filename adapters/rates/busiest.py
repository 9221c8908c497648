"""Rank topics by their current rate, and compare it with their earlier rate."""

from collections.abc import Generator, Sequence
from heapq import nlargest
from typing import Final, NamedTuple

from ktui.adapters.rates.frames import RateFrame, packed_mean, unpack_rate
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.lower_bound import LowerBound

RECENT_S: Final = 40
"""How long a topic that has stopped is still listed, which is enough for its stop to be marked."""
_SAMPLE_STRIDE: Final = 10
_TOPICS_PER_STEP: Final = 250


class BusyTopic(NamedTuple):
    """A topic with its recent and earlier rates, in messages per second."""

    name: str
    per_s: float
    """The rate that every screen shows, which determines the ranking. It may be a `LowerBound`."""
    before: float | None
    """The mean rate over the preceding minutes, or None if unknown."""


def busiest_topics(rates: RatesSnapshot, count: int) -> Generator[None, None, tuple[BusyTopic, ...]]:
    """Return up to `count` topics, busiest first, yielding to the event loop. Idle topics are omitted."""
    current = rates.with_lower_bounds
    slots = rates.topics.slots
    frames = rates.topics.tiers[0]
    names = dict.fromkeys(rates.busiest(count))
    yield
    # A topic that has just stopped is worth seeing, so it follows the active ones.
    if len(names) < count:
        recent = frames[-RECENT_S:]
        for number, (name, slot) in enumerate(slots.items(), 1):
            if rates.per_s(name) == 0 and _slot_mean(recent, slot):
                names[name] = None
            if number % _TOPICS_PER_STEP == 0:
                yield
    earlier = rates.topics.tiers[1][-30:-3] or frames[:-30]  # The last 30 s may hold a change.
    return tuple(
        BusyTopic(name, current.per_s(name) or 0.0, _slot_mean(earlier, slots[name]))
        for name in list(names)[:count]
    )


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


def _slot_mean(frames: Sequence[RateFrame], slot: int) -> float | None:
    """Return the mean of one slot across `frames`, or None if it has no known value."""
    return unpack_rate(packed_mean([frame.values[slot] for frame in frames if slot < len(frame.values)]))
