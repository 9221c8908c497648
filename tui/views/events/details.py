"""Builds the lines below the event table: the selected row's details and hints for finding earlier events."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.cluster.model import Mode
from ktui.adapters.timeline.entries import Entry
from ktui.adapters.timeline.kinds import Kind
from ktui.adapters.timeline.story import Story
from ktui.tui.text.event_words import consequences, entry_tone, outcome, story_tone, time_words, title
from ktui.tui.text.formats import number
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.events.rows import EventLook, in_two_cells, is_folded
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import fit, text_width, wrap_line

_MIN_SUBJECT_WIDTH: Final = 14
_INDENT: Final = "   "


def _detail_tone(kind: Kind) -> Tone:
    """Return the tone for an event in the detail panel, which highlights only critical events.

    Otherwise, almost every event caused by a lost broker would be shown as a warning.
    """
    tone = entry_tone(kind)
    return tone if tone is Tone.BAD else Tone.NORMAL


def past_lines(mode: Mode, *, is_recorded: bool) -> Sequence[Line]:
    """Return lines that explain how to view or record events from before the console was started."""

    def hint_line(text: str, command: str) -> Line:
        """Return an explanation followed by a highlighted command."""
        return (Run(text, Tone.MUTED), Run(command, Tone.KEY))

    if is_recorded:
        return (hint_line("Earlier events were recorded. To view them: ", ":earlier TIME"),)
    record = hint_line("Earlier events were not recorded. To record: ", "ktui watch --record DIR")
    replay = hint_line("Or on a KRaft controller: ", "ktui replay --metadata-log DIR --from TIME")
    return (record,) if mode is Mode.ZOOKEEPER else (record, replay)


def entry_lines(entry: Entry, look: EventLook, width: int) -> Sequence[Line]:
    """Return the time and the full text of a single event, wrapped to `width`."""
    header = heading((Run(time_words(entry, look.times, look.now), Tone.MUTED),), width)
    text = Run(" ".join(in_two_cells(entry)), _detail_tone(entry.kind))
    return (header, *((Run(_INDENT), *part) for part in wrap_line((text,), width - len(_INDENT) - 1)))


def story_lines(story: Story, look: EventLook, width: int, height: int) -> Sequence[Line]:
    """Return a heading and as many of a group's events as fit, or no lines if its row already shows everything."""
    if not is_folded(story):
        return ()
    summary = [part for part in (consequences(story), outcome(story, look.now)) if part]
    rest = Run(f"  {', '.join(summary)}" if summary else "", Tone.MUTED)
    header = heading((Run(title(story), story_tone(story)), rest), width)
    available = max(1, height - 1)
    shown = story.size if story.size <= available else available - 1
    entries = [story.entry(index) for index in range(shown)]
    cells = [(entry, *in_two_cells(entry)) for entry in entries]
    subject_width = max([_MIN_SUBJECT_WIDTH, *(text_width(subject) for _, subject, _ in cells)])
    lines: list[Line] = [
        (
            Run(f"{_INDENT}{time_words(entry, look.times, look.now)}  ", Tone.MUTED),
            Run(fit(subject, subject_width)),
            Run(f"  {description}", _detail_tone(entry.kind)),
        )
        for entry, subject, description in cells
    ]
    remaining = story.size - shown
    if remaining:
        lines.append((Run(f"{_INDENT}and {number(remaining)} more", Tone.MUTED),))
    wrapped = [part for line in lines for part in wrap_line(line, width)]
    return (header, *(wrapped if len(wrapped) <= available else lines))
