"""Formats the listed event groups for export, in chronological order."""

from __future__ import annotations

from collections.abc import Iterator

from ktui.tui.exports.event_json import entry_line
from ktui.tui.text.event_words import OBSERVED, summarize_event_group
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.events.rows import FilteredEventGroups


def export_summary_lines(chosen: FilteredEventGroups, times: TimeFormatter) -> Iterator[str]:
    """Yield one line of text for each event group, with its start time and summary."""
    for group in chosen.stories:
        mark = OBSERVED if group.is_observed else " "
        yield f"{mark}{times.full(group.started_at)}  {summarize_event_group(group)}"


def export_json_lines(chosen: FilteredEventGroups) -> Iterator[str]:
    """Yield one JSON line for each event, as `ktui events --json` prints it. Each group's cause comes first."""
    for group in chosen.stories:
        for index in range(group.size):
            yield entry_line(group.entry(index))
