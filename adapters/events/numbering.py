"""Numbers event groups from several timelines as one sequence."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate

from ktui.adapters.events.entries import EntryBatch, TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.incident import with_sequence


def renumbered(groups: Sequence[EventGroup], *, first_id: int, first_seq: int) -> tuple[EventGroup, ...]:
    """Return the groups with consecutive IDs, and their entries numbered in the order of their times.

    A broker's return belongs to the group of its failure, but is numbered after the events in between.
    """
    order = sorted(
        (at, index, position)
        for index, group in enumerate(groups)
        for position, at in enumerate(accumulate((part.stamp.seen_at for part in group.parts), max))
    )
    numbers: list[list[int]] = [[] for _ in groups]
    for _, index, position in order:
        numbers[index].append(first_seq)
        first_seq += groups[index].parts[position].size
    return tuple(_with_numbers(group, first_id + index, numbers[index]) for index, group in enumerate(groups))


def _with_numbers(group: EventGroup, group_id: int, new: Sequence[int]) -> EventGroup:
    """Return the group with a new ID, and with new sequence numbers that its entries still refer to each other by."""
    if not group.parts:
        return replace(group, id=group_id)
    by_old = {part.seq: number for part, number in zip(group.parts, new, strict=True)}

    def moved(part: EntryBatch, number: int) -> EntryBatch:
        cause = part.cause and replace(part.cause, seq=by_old.get(part.cause.seq, new[0]))
        return with_sequence(part, number, cause)

    def moved_entry(entry: TimelineEntry | None, default: int) -> TimelineEntry | None:
        return entry and moved(entry, by_old.get(entry.seq, default)).entry(0)

    return replace(
        group,
        id=group_id,
        parts=tuple(map(moved, group.parts, new, strict=False)),
        head=moved_entry(group.head, new[0]),
        back=moved_entry(group.back, new[-1]),
    )
