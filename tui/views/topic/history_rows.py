"""The rows of a topic's event history, newest first."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from heapq import nlargest
from math import inf
from operator import attrgetter
from typing import Final

from ktui.adapters.timeline.changes import Changes
from ktui.adapters.timeline.entries import Entry
from ktui.adapters.timeline.kinds import AWAY, UNCLEAN, Kind
from ktui.adapters.timeline.story import Story, TimelineView
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.slices import Steps
from ktui.tui.text.event_words import entry_tone, time_words, title, what_happened
from ktui.tui.views.events.rows import EventLook
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Run, Tone

COLUMNS: Final = (
    ColumnSpec("time", "TIME", 13),
    ColumnSpec("partition", "PART", 4, Align.RIGHT),
    ColumnSpec("what", "EVENT", 30, grow=True, min_width=20),
    ColumnSpec("why", "CAUSE", 22, grow=True, min_width=12),
)
MOST: Final = 10_000
"""The maximum number of entries shown. Older ones remain available on the Events screen."""
SLICE: Final = 500
FoundStory = tuple[Story, int]
"""An event group and the index of one of its entries."""


class HistorySearch:
    """A search for the timeline entries of one topic, which caches its results for unchanged event groups."""

    def __init__(self, topic: str, name_filter: NameFilter) -> None:
        self._topic = topic
        self._matches = name_filter.matches
        self._cache: dict[Story, tuple[tuple[float, int], ...]] = {}

    def find(self, view: TimelineView) -> Steps[tuple[FoundStory, ...]]:
        """Find the newest `MAX_ENTRIES` entries, newest first. Event groups overlap in time, so their entries
        interleave.
        """
        cached, self._cache = self._cache, {}
        found: list[tuple[float, int, int, Story]] = []
        oldest = -inf
        for count, group in enumerate(sorted(view.stories, key=attrgetter("last_at"), reverse=True)):
            if group.last_at < oldest:
                break
            entries = cached.get(group)
            if entries is None:
                entries = self._matching_entries(group)
            self._cache[group] = entries
            found.extend((at, group.id, number, group) for at, number in entries)
            if len(found) >= 2 * MOST:
                found = nlargest(MOST, found)
                oldest = found[-1][0]
            if count % SLICE == SLICE - 1:
                yield
        return tuple((group, number) for _, _, number, group in nlargest(MOST, found))

    def _matching_entries(self, group: Story) -> tuple[tuple[float, int], ...]:
        """Return the time and index of each entry in the group that is about the topic and matches the filter."""
        entries: list[tuple[float, int]] = []
        start = 0
        for part in group.parts:
            if part.has_topic(self._topic):
                rows: Sequence[int] = part.rows_for_topic(self._topic) if isinstance(part, Changes) else (0,)
                entries.extend(
                    (part.at, start + row) for row in rows if self._matches_filter(group, start + row)
                )
            start += part.size
        return tuple(entries)

    def _matches_filter(self, group: Story, number: int) -> bool:
        """Return whether the description or cause of an entry matches the filter."""
        return self._matches(f"{what_happened(group.entry(number))} {because(group, group.entry(number))}")


class HistoryRows:
    """A table model that builds the rows of a topic's history on demand."""

    def __init__(self, found: Sequence[FoundStory], look: EventLook) -> None:
        self.found = found
        self._context = look
        self._index: dict[Hashable, int] = {
            (group.id, number): row for row, (group, number) in enumerate(found)
        }

    @property
    def count(self) -> int:
        return len(self.found)

    def row(self, index: int) -> Row:
        group, number = self.found[index]
        entry = group.entry(number)
        partition = "" if entry.partition is None else str(entry.partition)
        cells = (
            Run(time_words(entry, self._context.times, self._context.now), Tone.MUTED),
            Run(partition),
            Run(what_happened(entry), entry_tone(entry.kind)),
            Run(because(group, entry), Tone.MUTED),
        )
        return Row((group.id, number), cells)

    def index_of(self, key: Hashable) -> int | None:
        return self._index.get(key)


def because(story: Story, entry: Entry) -> str:
    """Describe the cause of an entry, or return an empty string if it is unknown or the entry is itself a cause."""
    head = story.head
    if head is None or head == entry or entry.kind in UNCLEAN:
        return ""
    if head.kind in UNCLEAN:
        return "unclean election" if Kind.UNCLEAN_ELECTION in story.counts else "possibly unclean election"
    if head.kind in AWAY and _follows_return(entry, head.broker):
        return f"broker {head.broker} returned"
    return title(story)


def _follows_return(entry: Entry, broker: int | None) -> bool:
    """Return whether the entry gives the broker back its leadership or its place in the ISR."""
    if entry.kind is Kind.ISR_EXPANDED and isinstance(entry.before, tuple) and isinstance(entry.after, tuple):
        return broker in entry.after and broker not in entry.before
    return entry.kind is Kind.LEADER_MOVED and entry.after == broker
