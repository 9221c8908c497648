"""Words about a search in records, for the shell and the console alike."""

from __future__ import annotations

from typing import Final

from ktui.adapters.records.tail_start import Back, Earliest, Latest, Since, Start
from ktui.adapters.records.tail_view import StopReason, TailSnapshot, TailState
from ktui.tui.text.formats import age, counted, first_few, size_in_words

SINCE_WIDTH: Final = 7
LONG_S: Final = 3.0
"""What is over sooner is not announced."""
_NAMED: Final = 8
_NEARLY_ALL: Final = 0.995


def time_since(before_ms: int, at_ms: int) -> str:
    """`+12ms`, `+1.2s`, `+5m`; a minus where a partition's order is not that of its times; empty without a time."""
    if before_ms < 0 or at_ms < 0:
        return ""
    sign, span = "+" if at_ms >= before_ms else "-", abs(at_ms - before_ms)
    if span < 1_000:
        return f"{sign}{span}ms"
    return f"{sign}{span // 100 / 10}s" if span < 60_000 else f"{sign}{age(span / 1000)}"[:SINCE_WIDTH]


def partitions_searched(view: TailSnapshot) -> str:
    """`12 of 144 partitions in 12 topics`."""
    topics = view.topics or (view,)
    read, total = sum(len(one.partitions_read) for one in topics), sum(len(one.places) for one in topics)
    partitions = counted(total, "partition") if read == total else f"{read:,} of {total:,} partitions"
    return f"{partitions} in {counted(len(topics), 'topic')}" if view.topics else partitions


def estimate(view: TailSnapshot) -> str | None:
    """How much a long search reads, and for how long; None: it is short, or that is not known yet."""
    progress = view.progress
    if view.state is not TailState.READING or progress.bytes is None or (progress.seconds_left or 0) < LONG_S:
        return None
    much = f"up to {counted(progress.total, 'record')} (about {size_in_words(progress.bytes)})"
    return f"{much} to read in {partitions_searched(view)}: about {age(progress.seconds_left or 0)} left"


def how_far(view: TailSnapshot) -> str | None:
    """`41% read, 12s left`; None: it is not on its way through what was there."""
    part, left = view.progress.part, view.progress.seconds_left
    if view.state is not TailState.READING or part is None or part >= _NEARLY_ALL:
        return None
    return f"{part:.0%} read" if left is None else f"{part:.0%} read, {age(left)} left"


def where_found(view: TailSnapshot) -> str | None:
    """The gap in a record's way through several topics. One that was not fully searched is never called a gap."""
    if not view.topics or view.spec.filter.takes_all or view.stopped is StopReason.MAX:
        return None
    without = view.topics_without
    unmatched = [one.spec.topic for one in view.topics if not one.counts.matched]
    unknown = [name for name in unmatched if name not in without]
    found = len(view.topics) - len(unmatched)
    if not unmatched:
        return f"Found in all {found} topics." if found > 1 else None
    gap = f"in {first_few(without, _NAMED)}{_part_searched(view.spec.start)}"
    if not found and not unknown:
        return f"Not found {gap}."
    words = [f"Found in {found} of {counted(len(view.topics), 'topic')}"]
    words += [f"not {gap}"] if without else []
    words += [f"{first_few(unknown, _NAMED)} not fully searched"] if unknown else []
    return f"{'; '.join(words)}."


def _part_searched(start: Start) -> str:
    """Older records were not looked at, so "not in payments" alone would claim too much."""
    match start:
        case Earliest():
            return ""
        case Since():
            return f" since {start}"
        case Latest():
            return " since the search began"
        case Back(count):
            return f" among the last {counted(count, 'record')} of each partition"
    return f" from offset {start}"
