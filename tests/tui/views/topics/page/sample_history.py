"""Builds the history of a topic."""

from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.views.topics.page.history_rows import HistorySearch, describe_entry_cause


def history(timeline: TimelineSnapshot, topic: str) -> list[tuple[TimelineEntry, str]]:
    """Return the rows of the history tab: each entry with its cause."""
    found = run_steps_sync(HistorySearch(topic, NameFilter()).find(timeline))
    return [
        (event_group.entry(number), describe_entry_cause(event_group, event_group.entry(number)))
        for event_group, number in found
    ]
