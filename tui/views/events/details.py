"""Builds the lines below the event table with the selected row's details."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import EventKind
from ktui.tui.text.events import (
    describe_consequences,
    describe_outcome,
    entry_tone,
    event_group_title,
    event_group_tone,
    format_entry_time,
)
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.events.rows import EventTimeFormat, is_expandable, split_event_text
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width, wrap_line
from ktui.widgets.text.labels import Labels
from ktui.widgets.text.name_index import NameIndex

_MIN_SUBJECT_WIDTH: Final = 14
_SAMPLED_ENTRIES: Final = 100
_INDENT: Final = "   "


def _detail_tone(kind: EventKind) -> Tone:
    """Return the tone for an event in the detail panel, which highlights only critical events.

    Otherwise, almost every event caused by a lost broker would be shown as a warning.
    """
    tone = entry_tone(kind)
    return tone if tone is Tone.BAD else Tone.NORMAL


def _topic_labels(group: EventGroup, shown: Sequence[TimelineEntry]) -> Labels:
    """Return labels that tell the shown topics from each other, and from a sample of the group's other topics."""
    others = map(group.entry, range(0, group.size, group.size // _SAMPLED_ENTRIES + 1))
    return Labels(NameIndex([list({safe(entry.topic) for entry in (*shown, *others) if entry.topic})]))


def entry_lines(entry: TimelineEntry, time_format: EventTimeFormat, width: int) -> Sequence[Line]:
    """Return the time and the full text of a single event, wrapped to `width`."""
    header = heading(
        (TextRun(format_entry_time(entry, time_format.times, time_format.now), Tone.MUTED),), width
    )
    text = TextRun(" ".join(split_event_text(entry)), _detail_tone(entry.kind))
    return (header, *((TextRun(_INDENT), *part) for part in wrap_line((text,), width - len(_INDENT) - 1)))


def event_group_lines(
    group: EventGroup,
    time_format: EventTimeFormat,
    width: int,
    height: int,
    listed: Sequence[int] | None = None,
) -> Sequence[Line]:
    """Return a heading and as many of a group's events as fit, or no lines if its row already shows everything.

    `listed` holds the indexes of the events that pass the filter.
    """
    if not is_expandable(group):
        return ()
    summary = [
        part for part in (describe_consequences(group), describe_outcome(group, time_format.now)) if part
    ]
    rest = TextRun(f"  {', '.join(summary)}" if summary else "", Tone.MUTED)
    header = heading((TextRun(event_group_title(group), event_group_tone(group)), rest), width)
    available = max(1, height - 1)
    listed = listed or range(group.size)
    shown = len(listed) if len(listed) <= available else available - 1
    entries = [group.entry(index) for index in listed[:shown]]
    cells = [(entry, *split_event_text(entry)) for entry in entries]
    times = [
        f"{_INDENT}{format_entry_time(entry, time_format.times, time_format.now)}  " for entry in entries
    ]
    facts_width = max(
        (len(time) + 2 + text_width(cell[2]) for time, cell in zip(times, cells, strict=True)), default=0
    )
    room = max(width // 4, width - facts_width)
    labels = _topic_labels(group, entries)
    subjects = [labels.partition_label(subject, room) for _, subject, _ in cells]
    subject_width = max([_MIN_SUBJECT_WIDTH, *map(text_width, subjects)])
    lines: list[Line] = [
        (
            TextRun(time, Tone.MUTED),
            TextRun(fit(subject, subject_width)),
            TextRun(f"  {description}", _detail_tone(entry.kind)),
        )
        for time, subject, (entry, _, description) in zip(times, subjects, cells, strict=True)
    ]
    remaining = len(listed) - shown
    if remaining:
        lines.append((TextRun(f"{_INDENT}and {number(remaining)} more", Tone.MUTED),))
    wrapped = [part for line in lines for part in wrap_line(line, width)]
    return (header, *(wrapped if len(wrapped) <= available else lines))
