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

_LEAST_ABOUT: Final = 14
_INDENT: Final = "   "


def _tone(kind: Kind) -> Tone:
    """Return the tone for an event in the detail panel, which highlights only critical events.

    Otherwise, almost every event caused by a lost broker would be shown as a warning.
    """
    tone = entry_tone(kind)
    return tone if tone is Tone.BAD else Tone.NORMAL


def past_lines(mode: Mode, *, is_recorded: bool) -> Sequence[Line]:
    """Return lines that explain how to view or record events from before the console was started."""

    def way(words: str, command: str) -> Line:
        """Return an explanation followed by a highlighted command."""
        return (Run(words, Tone.MUTED), Run(command, Tone.KEY))

    if is_recorded:
        return (way("Earlier events were recorded. To view them: ", ":earlier TIME"),)
    record = way("Earlier events were not recorded. To record: ", "ktui watch --record DIR")
    replay = way("Or on a KRaft controller: ", "ktui replay --metadata-log DIR --from TIME")
    return (record,) if mode is Mode.ZOOKEEPER else (record, replay)


def entry_lines(entry: Entry, look: EventLook, width: int) -> Sequence[Line]:
    """Return the time and the full text of a single event, wrapped to `width`."""
    above = heading((Run(time_words(entry, look.times, look.now), Tone.MUTED),), width)
    text = Run(" ".join(in_two_cells(entry)), _tone(entry.kind))
    return (above, *((Run(_INDENT), *part) for part in wrap_line((text,), width - len(_INDENT) - 1)))


def story_lines(story: Story, look: EventLook, width: int, height: int) -> Sequence[Line]:
    """Return a heading and as many of a group's events as fit, or no lines if its row already shows everything."""
    if not is_folded(story):
        return ()
    told = [part for part in (consequences(story), outcome(story, look.now)) if part]
    rest = Run(f"  {', '.join(told)}" if told else "", Tone.MUTED)
    above = heading((Run(title(story), story_tone(story)), rest), width)
    room = max(1, height - 1)
    shown = story.size if story.size <= room else room - 1
    entries = [story.entry(index) for index in range(shown)]
    cells = [(entry, *in_two_cells(entry)) for entry in entries]
    room_for_names = max([_LEAST_ABOUT, *(text_width(about) for _, about, _ in cells)])
    lines: list[Line] = [
        (
            Run(f"{_INDENT}{time_words(entry, look.times, look.now)}  ", Tone.MUTED),
            Run(fit(about, room_for_names)),
            Run(f"  {what}", _tone(entry.kind)),
        )
        for entry, about, what in cells
    ]
    left = story.size - shown
    if left:
        lines.append((Run(f"{_INDENT}and {number(left)} more", Tone.MUTED),))
    wrapped = [part for one in lines for part in wrap_line(one, width)]
    return (above, *(wrapped if len(wrapped) <= room else lines))
