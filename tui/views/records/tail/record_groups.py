"""Says which consumer groups have committed past a record, from the offsets that the console already has."""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Final, NamedTuple

from ktui.adapters.common.formats import counted
from ktui.adapters.groups.model import GroupPartition, LagStatus
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.records.record import Record
from ktui.tui.lists.relations import has_all_group_offsets
from ktui.tui.text.formats import age, first_few
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone

_LABEL: Final = "groups     "
_MAX_PENDING_LINES: Final = 2
_MAX_NAMES: Final = 3
_MIN_SHOWN_AGE_S: Final = 5.0
_PLACE: Final = attrgetter("topic", "index")


class GroupAtRecord(NamedTuple):
    """A group's position in the partition of a record."""

    name: str
    partition: GroupPartition
    read_at: float | None
    is_past: bool

    @property
    def is_stuck(self) -> bool:
        return not self.is_past and self.partition.status is LagStatus.STALLED


def groups_at(record: Record, groups: GroupsSnapshot) -> list[GroupAtRecord]:
    """Return the groups that consume the record's partition, starting with those that have not passed it."""
    found = []
    place = (record.topic, record.partition)
    for name, detail in groups.details.items():
        parts = detail.partitions or ()
        at = bisect_left(parts, place, key=_PLACE)
        if at < len(parts) and _PLACE(part := parts[at]) == place:
            is_past = part.committed is not None and part.committed > record.offset
            # An offset beyond the end belongs to records that no longer exist.
            is_valid = part.status is not LagStatus.BEYOND_END
            found.append(GroupAtRecord(name, part, detail.read_at, is_past and is_valid))
    return sorted(found, key=lambda group: (group.is_past, not group.is_stuck, group.name))


def group_lines(record: Record, groups: GroupsSnapshot, now: float) -> tuple[Line, ...]:
    """Format the groups of a record on at most three lines."""
    found = groups_at(record, groups)
    lines = list(_describe(found, now))
    if not has_all_group_offsets(groups):
        caveat = "  (others unknown)" if lines else "unknown: the offsets of some groups have not been read"
        lines[-1:] = [(*(lines[-1] if lines else ()), TextRun(caveat, Tone.MUTED))]
    elif not lines:
        lines = [(TextRun("none that you may describe has offsets in this partition", Tone.MUTED),)]
    return tuple(
        (TextRun(" " * len(_LABEL) if number else _LABEL, Tone.MUTED), *line)
        for number, line in enumerate(lines)
    )


def _describe(groups: Sequence[GroupAtRecord], now: float) -> Iterator[Line]:
    pending = [group for group in groups if not group.is_past]
    listed = pending if len(pending) <= _MAX_PENDING_LINES else pending[: _MAX_PENDING_LINES - 1]
    for group in listed:
        yield (
            TextRun(f"{safe(group.name)}  "),
            TextRun(_position(group), Tone.WARN if group.is_stuck else Tone.NORMAL),
            TextRun(_age_note([group], now), Tone.MUTED),
        )
    if others := pending[len(listed) :]:
        summary = f"{counted(len(others), 'more group')} not seen past it{_age_note(others, now)}: "
        yield TextRun(summary), TextRun(_names(others))
    if past := groups[len(pending) :]:
        yield TextRun("committed past it: ", Tone.GOOD), TextRun(_names(past))


def _names(groups: Sequence[GroupAtRecord]) -> str:
    return safe(first_few([group.name for group in groups], _MAX_NAMES))


def _position(group: GroupAtRecord) -> str:
    part = group.partition
    if part.is_hidden:
        return "unknown: its offset is hidden"
    if part.committed is None:
        return "no committed offset"
    if part.status is LagStatus.BEYOND_END:
        return f"unknown: its offset {part.committed:,} is beyond the end"
    return f"not past it: {'stuck at' if group.is_stuck else 'at'} {part.committed:,}"


def _age_note(groups: Sequence[GroupAtRecord], now: float) -> str:
    """Say how old the offsets are, because the groups may have passed the record since."""
    seconds = max((now - group.read_at for group in groups if group.read_at is not None), default=0.0)
    return f" (as of {age(seconds)} ago)" if seconds >= _MIN_SHOWN_AGE_S else ""
