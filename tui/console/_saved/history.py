"""Joins the events of earlier runs into one history, with a gap wherever no console was running."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count
from typing import Final

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.timeline.entries import TimelineEntry
from ktui.adapters.timeline.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.timeline.kinds import EventKind
from ktui.tui.console._saved.run_file import MAX_GROUPS, Run
from ktui.tui.text.formats import age

MAX_AGE_S: Final = 14 * 86_400.0
_FIRST_ID: Final = 1 << 40
"""The first ID of a restored group. The live timeline counts from 1."""


@dataclass(frozen=True, eq=False)
class TimelineWithHistory(TimelineSnapshot):
    """The live timeline, preceded by the events of earlier runs. `since` and `kept` describe only the live part."""

    earlier: int = 0
    """The number of changes from earlier runs."""


@dataclass(frozen=True, eq=False)
class Gap(EventGroup):
    """A time for which no events are known. It counts as resolved, because it is not a fault of the cluster."""


def with_history(live: TimelineSnapshot, history: Sequence[EventGroup]) -> TimelineSnapshot:
    """Return the live timeline with the history before it."""
    if not history:
        return live
    earlier = sum(group.size + group.dropped for group in history if not isinstance(group, Gap))
    return TimelineWithHistory((*history, *live.stories), live.kept, live.dropped, live.since, earlier)


def join_runs(runs: Sequence[Run], until: float) -> tuple[EventGroup, ...]:
    """Return the recent events that were seen before `until`, oldest first, and the gaps between them."""
    groups = list(_newest_first(runs, until))[:MAX_GROUPS]
    while groups and isinstance(groups[-1], Gap):
        groups.pop()
    # The timeline orders events by their sequence numbers, and the live ones are positive.
    numbers = count(-sum(group.size for group in groups))
    return tuple(
        _renumbered(group, _FIRST_ID + index, numbers) for index, group in enumerate(reversed(groups))
    )


def _newest_first(runs: Sequence[Run], until: float) -> Iterator[EventGroup]:
    """Yield each event once. Where runs overlap, the one that lasted longer knows more about how events ended."""
    oldest = until - MAX_AGE_S
    missed: list[tuple[Run, float]] = []
    for run in sorted(runs, key=lambda run: run.saved_at, reverse=True):
        if run.saved_at < until:
            missed.append((run, until - run.saved_at))
        groups = [group for group in run.groups if oldest <= _seen_at(group) < until]
        if groups and missed:
            yield _gap(missed)
            missed = []
        yield from reversed(groups)
        until = min(until, run.started_at)


def _seen_at(group: EventGroup) -> float:
    """Return when ktui noticed a group. Its own time can come from a broker's clock."""
    return group.parts[0].stamp.seen_at if group.parts else group.started_at


def _gap(missed: Sequence[tuple[Run, float]]) -> Gap:
    """Return one gap for the times, newest first, that followed runs with no events between them."""
    cause = "ktui was not running" if all(run.has_ended for run, _ in missed) else "no events were saved"
    duration_s, at = sum(seconds for _, seconds in missed), missed[-1][0].saved_at
    detail = f"{cause} for {age(max(duration_s, 1))}{' in total' if len(missed) > 1 else ''}"
    entry = TimelineEntry(EventKind.GAP, Stamp(SourceName.METADATA_LOG, at), detail=detail)
    return Gap(0, entry, (entry,), entry.counts, at, at, healed_at=at + duration_s)


def _renumbered(group: EventGroup, group_id: int, numbers: Iterator[int]) -> EventGroup:
    """Return the group with a new ID, and with new sequence numbers that its entries still refer to each other by."""
    entries = [group.entry(index) for index in range(group.size)]
    new = [next(numbers) for _ in entries]
    by_old = {entry.seq: number for entry, number in zip(entries, new, strict=True)}

    def moved(entry: TimelineEntry, number: int | None) -> TimelineEntry:
        cause = entry.cause and replace(entry.cause, seq=by_old.get(entry.cause.seq, new[0]))
        return replace(entry, seq=number, cause=cause)

    if not entries:
        return replace(group, id=group_id)
    return replace(
        group,
        id=group_id,
        parts=tuple(map(moved, entries, new)),
        head=group.head and moved(group.head, by_old.get(group.head.seq, new[0])),
        back=group.back and moved(group.back, by_old.get(group.back.seq, new[-1])),
    )
