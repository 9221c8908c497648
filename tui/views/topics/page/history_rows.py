"""The rows of a topic's event history, newest first."""

from collections.abc import Hashable, Sequence
from heapq import nlargest
from math import inf
from operator import attrgetter
from typing import Final

from ktui.adapters.common.steps import Steps
from ktui.adapters.events.changes import ChangeBlock
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.kinds import BROKER_DOWN_KINDS, UNCLEAN, EventKind
from ktui.tui.cells.values import time_cell
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.text.events import describe_entry, entry_tone, event_group_title, format_entry_time
from ktui.tui.views.events.rows import EventTimeFormat
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

COLUMNS: Final = (
    ColumnSpec("time", "TIME", 13),
    ColumnSpec("partition", "PART", 4, Align.RIGHT),
    ColumnSpec("what", "EVENT", 30, grow=True, min_width=20),
    ColumnSpec("why", "CAUSE", 22, grow=True, min_width=12),
)
MAX_ENTRIES: Final = 10_000
"""The maximum number of entries shown. Older ones remain available on the Events screen."""
BATCH_SIZE: Final = 500
type HistoryMatch = tuple[EventGroup, int]
"""An event group and the index of one of its entries."""


class HistorySearch:
    """A search for the timeline entries of one topic, which caches its results for unchanged event groups."""

    def __init__(self, topic: str, name_filter: NameFilter) -> None:
        self._topic = topic
        self._matches = name_filter.matches
        self._cache: dict[EventGroup, tuple[tuple[float, int], ...]] = {}

    def find(self, view: TimelineSnapshot) -> Steps[tuple[HistoryMatch, ...]]:
        """Find the newest `MAX_ENTRIES` entries, newest first. Event groups overlap in time, so their entries
        interleave.
        """
        cached = self._cache
        self._cache = {}
        found: list[tuple[float, int, int, EventGroup]] = []
        oldest = -inf
        for count, group in enumerate(sorted(view.groups, key=attrgetter("last_at"), reverse=True)):
            if group.last_at < oldest:
                break
            entries = cached.get(group)
            if entries is None:
                entries = self._matching_entries(group)
            self._cache[group] = entries
            found.extend((at, group.id, number, group) for at, number in entries)
            if len(found) >= 2 * MAX_ENTRIES:
                found = nlargest(MAX_ENTRIES, found)
                oldest = found[-1][0]
            if count % BATCH_SIZE == BATCH_SIZE - 1:
                yield
        return tuple((group, number) for _, _, number, group in nlargest(MAX_ENTRIES, found))

    def _matching_entries(self, group: EventGroup) -> tuple[tuple[float, int], ...]:
        """Return the time and index of each entry in the group that is about the topic and matches the filter."""
        entries: list[tuple[float, int]] = []
        start = 0
        for part in group.parts:
            if part.has_topic(self._topic):
                rows: Sequence[int] = (
                    part.rows_for_topic(self._topic) if isinstance(part, ChangeBlock) else (0,)
                )
                entries.extend(
                    (part.at, start + row) for row in rows if self._matches_filter(group, start + row)
                )
            start += part.size
        return tuple(entries)

    def _matches_filter(self, group: EventGroup, number: int) -> bool:
        """Return whether the description or cause of an entry matches the filter."""
        return self._matches(
            f"{describe_entry(group.entry(number))} {describe_entry_cause(group, group.entry(number))}"
        )


class HistoryRows:
    """A table model that builds the rows of a topic's history on demand."""

    def __init__(self, found: Sequence[HistoryMatch], time_format: EventTimeFormat) -> None:
        self.found = found
        self._context = time_format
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
            time_cell(format_entry_time(entry, self._context.times, self._context.now), entry.at),
            TextRun(partition),
            TextRun(describe_entry(entry), entry_tone(entry.kind)),
            TextRun(describe_entry_cause(group, entry), Tone.MUTED),
        )
        return Row((group.id, number), cells)

    def index_of(self, key: Hashable) -> int | None:
        return self._index.get(key)


def describe_entry_cause(group: EventGroup, entry: TimelineEntry) -> str:
    """Describe the cause of an entry, or return an empty string if it is unknown or the entry is itself a cause."""
    head = group.head
    if head is None or head == entry or entry.kind in UNCLEAN:
        return ""
    if head.kind in UNCLEAN:
        return (
            "unclean election" if EventKind.UNCLEAN_ELECTION in group.counts else "possibly unclean election"
        )
    if head.kind in BROKER_DOWN_KINDS and _follows_return(entry, head.broker):
        return f"broker {head.broker} returned"
    return event_group_title(group)


def _follows_return(entry: TimelineEntry, broker: int | None) -> bool:
    """Return whether the entry gives the broker back its leadership or its place in the ISR."""
    if (
        entry.kind is EventKind.ISR_EXPANDED
        and isinstance(entry.before, tuple)
        and isinstance(entry.after, tuple)
    ):
        return broker in entry.after and broker not in entry.before
    return entry.kind is EventKind.LEADER_MOVED and entry.after == broker
