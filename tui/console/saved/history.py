"""Joins the events of earlier runs into one history, with a gap wherever no console was running."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate, dropwhile
from typing import Final

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.timeline.entries import TimelineEntry
from ktui.adapters.timeline.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.timeline.kinds import EventKind
from ktui.tui.console.saved.run import MAX_GROUPS, Run
from ktui.tui.text.formats import age

MAX_AGE_S: Final = 14 * 86_400.0
_FIRST_ID: Final = 1 << 40
"""The first ID of a restored group. The live timeline counts from 1."""
_SAME_CHANGE_S: Final = 120.0
"""How far apart two consoles can notice the same change."""

_Change = tuple[EventKind, int | None, str | None, int | None, str | None]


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
    newest = sorted(_newest_first(runs, until), key=_seen_at, reverse=True)[:MAX_GROUPS]
    groups = list(dropwhile(lambda group: isinstance(group, Gap), reversed(newest)))
    numbers = _sequence_numbers(groups)
    return tuple(_renumbered(group, _FIRST_ID + index, numbers[index]) for index, group in enumerate(groups))


def _newest_first(runs: Sequence[Run], until: float) -> Iterator[EventGroup]:
    """Yield each event once. Where runs overlap, the one that lasted longer knows more about how events ended."""
    oldest, covered_from = until - MAX_AGE_S, until
    missed: list[tuple[Run, float]] = []
    known: defaultdict[_Change, list[float]] = defaultdict(list)
    for run in sorted(runs, key=lambda run: run.saved_at, reverse=True):
        if run.saved_at < covered_from:
            missed.append((run, covered_from - run.saved_at))
        groups = [
            group
            for group in run.groups
            if oldest <= _seen_at(group) < until
            and (_seen_at(group) < covered_from or _is_unknown(group, known))
        ]
        if groups and missed:
            yield _gap(missed)
            missed = []
        yield from reversed(groups)
        for entry in (entry for group in groups for entry in _entries(group)):
            known[_change(entry)].append(entry.stamp.seen_at)
        covered_from = min(covered_from, run.started_at)


def _is_unknown(group: EventGroup, known: Mapping[_Change, Sequence[float]]) -> bool:
    """Return whether a group is a single change, such as to a config, that the overlapping runs did not notice."""
    if group.size != 1:
        return False
    entry = group.entry(0)
    return all(abs(at - entry.stamp.seen_at) > _SAME_CHANGE_S for at in known.get(_change(entry), ()))


def _change(entry: TimelineEntry) -> _Change:
    return entry.kind, entry.broker, entry.topic, entry.partition, entry.connector


def _entries(group: EventGroup) -> list[TimelineEntry]:
    return [group.entry(index) for index in range(group.size)]


def _sequence_numbers(groups: Sequence[EventGroup]) -> list[list[int]]:
    """Number the entries of all groups in the order of their times, below the live timeline's positive numbers.

    A broker's return belongs to the group of its failure, but is listed after the events in between.
    """
    order = sorted(
        (at, index)
        for index, group in enumerate(groups)
        for at in accumulate((entry.stamp.seen_at for entry in _entries(group)), max)
    )
    numbers: list[list[int]] = [[] for _ in groups]
    for number, (_, index) in enumerate(order, -len(order)):
        numbers[index].append(number)
    return numbers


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


def _renumbered(group: EventGroup, group_id: int, new: Sequence[int]) -> EventGroup:
    """Return the group with a new ID, and with new sequence numbers that its entries still refer to each other by."""
    entries = _entries(group)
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
