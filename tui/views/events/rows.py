"""Filters the timeline and presents it as rows: one per event group, followed by its events if it is expanded."""

import sys
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.kinds import UNCLEAN
from ktui.adapters.events.milestones import with_milestones
from ktui.adapters.live.state_publisher import ClusterState
from ktui.frozen import frozen
from ktui.tui.cells.names import topic_names
from ktui.tui.cells.values import time_cell
from ktui.tui.console.saved.history import TimelineWithHistory
from ktui.tui.lists.matching import EffectMatcher
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.query import Query
from ktui.tui.subject import NO_SUBJECT
from ktui.tui.text.events import (
    describe_consequences,
    describe_entry,
    entry_subject,
    entry_tone,
    event_group_title,
    event_group_tone,
    short_outcome,
    time_mark,
)
from ktui.tui.text.formats import number
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.events import subjects
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone

COLUMNS: Final = (
    ColumnSpec("time", "TIME", 13),
    ColumnSpec("what", "EVENT", 110, grow=True, min_width=20),
    # EVENT shows the detail too. It is a column of its own only in exports and for sorting.
    ColumnSpec("then", "", 16, rank=1, min_spare=sys.maxsize, label="detail"),
    ColumnSpec("outcome", "", 12, Align.RIGHT),
)
COLUMNS_WITHOUT_OUTCOME: Final = (*COLUMNS[:-1], replace(COLUMNS[-1], rank=1, min_spare=sys.maxsize))
"""The columns while no row has an outcome, whose room then goes to the events. Exports keep all columns."""
CLOSED = "▸"
OPEN = "▾"


def is_expandable(group: EventGroup) -> bool:
    """Return whether an event group has more than one event, including dropped events."""
    return group.size + group.dropped > 1


@frozen
class EventTimeFormat:
    """The time formatter and the current time, which are used to display event times and ages."""

    times: TimeFormatter
    now: float


@dataclass(frozen=True, eq=False)
class FilteredEventGroups:
    """The event groups to display, oldest first, and the events to list for those that are expanded.

    `opened` maps the ID of each expanded group to the indexes of its listed events, or to None for all of them.
    """

    groups: Sequence[EventGroup] = ()
    opened: Mapping[int, Sequence[int] | None] = field(default_factory=dict)

    @cached_property
    def positions(self) -> Mapping[int, int]:
        """Return the index of each group in `groups`, by ID."""
        return {group.id: index for index, group in enumerate(self.groups)}

    def entry_count(self, group: EventGroup) -> int:
        """Return the number of event rows below a group, which is 0 if the group is collapsed."""
        if group.id not in self.opened:
            return 0
        indexes = self.opened[group.id]
        return group.size if indexes is None else len(indexes)


class EventRows(NamedRows):
    """The row model of the event table: groups newest first, with each expanded group's events below it."""

    def __init__(
        self, chosen: FilteredEventGroups, time_format: EventTimeFormat, topics: TopicMap | None = None
    ) -> None:
        self._topics = topics
        """The topics from which a shortened name must differ."""
        self.chosen = chosen
        self._time_format = time_format
        self._starts: list[int] = []
        """The row indexes of the expanded groups, in ascending order."""
        self._positions: list[int] = []
        """The index of each expanded group in the list of groups, parallel to `_starts`."""
        extra = 0
        count = len(chosen.groups)
        positions = sorted((chosen.positions[key] for key in chosen.opened), reverse=True)
        for position in positions:
            self._positions.append(position)
            self._starts.append(count - 1 - position + extra)
            extra += chosen.entry_count(chosen.groups[position])
        self.count = count + extra

    @cached_property
    def has_outcomes(self) -> bool:
        return any(short_outcome(group, self._time_format.now) for group in self.chosen.groups)

    def event_at(self, index: int) -> tuple[EventGroup, int | None]:
        """Return a row's event group and the event's index in it. The index is None for the group's own row."""
        groups = self.chosen.groups
        opened = bisect_right(self._starts, index) - 1
        if opened < 0:
            return groups[len(groups) - 1 - index], None
        start = self._starts[opened]
        position = self._positions[opened]
        group = groups[position]
        offset = index - start - 1
        if offset < 0:
            return group, None
        shown = self.chosen.entry_count(group)
        if offset < shown:
            indexes = self.chosen.opened[group.id]
            return group, offset if indexes is None else indexes[offset]
        return groups[position - 1 - (offset - shown)], None

    def row(self, index: int) -> Row:
        """Build the row at an index, which shows either a group or one of its events."""
        group, entry_index = self.event_at(index)
        if entry_index is None:
            return self._group_row(group)
        return self._entry_row(group, entry_index)

    def column_names(self, key: str) -> NameParts:
        return topic_names(self._topics) if self._topics else ()

    def index_of(self, key: Hashable) -> int | None:
        """Return the row index for a group ID or a (group ID, event index) key, or None if it is not listed."""
        group_id, entry_index = key if isinstance(key, tuple) else (key, None)
        position = self.chosen.positions.get(group_id) if isinstance(group_id, int) else None
        if position is None:
            return None
        groups = self.chosen.groups
        row = len(groups) - 1 - position
        for other in self._positions:
            if other > position:
                row += self.chosen.entry_count(groups[other])
        if entry_index is None:
            return row
        if group_id not in self.chosen.opened:
            return None
        indexes = self.chosen.opened[group_id]
        offset = entry_index if indexes is None else bisect_left(indexes, entry_index)
        is_in_range = offset < self.chosen.entry_count(groups[position])
        is_listed = indexes is None or (is_in_range and indexes[offset] == entry_index)
        return row + 1 + offset if is_in_range and is_listed else None

    def _group_row(self, group: EventGroup) -> Row:
        """Return the summary row of an event group, or the event's own text if the group has only one."""
        time = self._time_cell(group.started_at, time_mark(group))
        tone = event_group_tone(group)
        if not is_expandable(group) and group.size:
            entry = group.entry(0)
            first, rest = split_event_text(entry)
            return Row(
                group.id, (time, *_text_cells(first, rest, tone, tone), self._outcome_cell(group, tone))
            )
        symbol = OPEN if group.id in self.chosen.opened else CLOSED
        headline = event_group_title(group)
        rest = describe_consequences(group)
        if not rest and group.head is not None and not entry_subject(group.head):
            headline, rest = split_event_text(group.head)
        cells = (time, *_text_cells(headline, rest, tone, Tone.NORMAL), self._outcome_cell(group, tone))
        return Row(group.id, cells, sign=TextRun(symbol, Tone.MUTED))

    def _outcome_cell(self, group: EventGroup, tone: Tone) -> TextRun:
        """Return the cell that shows whether an event group is ongoing or resolved."""
        return TextRun(short_outcome(group, self._time_format.now), tone if group.is_open else Tone.MUTED)

    def _entry_row(self, group: EventGroup, entry_index: int) -> Row:
        """Return the indented row of one event in an expanded group."""
        entry = group.entry(entry_index)
        time = self._time_cell(entry.at, time_mark(entry))
        tone = entry_tone(entry.kind) if entry.kind in UNCLEAN else Tone.NORMAL
        first, rest = split_event_text(entry)
        return Row((group.id, entry_index), (time, *_text_cells(f"  {first}", rest, tone, tone), TextRun("")))

    def _time_cell(self, at: float, mark: str) -> TextRun:
        return time_cell(mark + self._time_format.times.exact(at, self._time_format.now), at)


def _text_cells(subject: str, detail: str, tone: Tone, detail_tone: Tone) -> tuple[Line, TextRun]:
    """Return the cell with an event's whole text, and the cell with only its detail."""
    rest = TextRun(detail and f"  {detail}", detail_tone)
    return (TextRun(subject, tone, value=subject.strip()), rest), TextRun(detail, detail_tone)


def split_event_text(entry: TimelineEntry) -> tuple[str, str]:
    """Split an event's text into its subject and its description. Without a subject, split after the first word."""
    name = entry_subject(entry)
    description = describe_entry(entry)
    if name:
        return name, description
    first, _, rest = description.partition(" ")
    return first, rest


class EventGroupFilter:
    """A filter that selects event groups by text and broker, and caches the results for unchanged groups."""

    def __init__(self, name_filter: NameFilter, broker: int | None = None) -> None:
        self._filter = name_filter
        self._broker = broker
        self._cached_matches: dict[EventGroup, bool] = {}
        self._times: TimeFormatter | None = None
        self._matcher = EffectMatcher(Query(name_filter), ClusterState())

    def use_state(self, state: ClusterState) -> None:
        """Look up brokers and groups in a newer cluster state."""
        before = self._matcher
        self._matcher = EffectMatcher(self._matcher.query, state)
        if self._matcher.cache_key != before.cache_key:
            self._cached_matches = {}

    def select(
        self, view: TimelineSnapshot, opened: Collection[int], times: TimeFormatter | None = None
    ) -> Steps[FilteredEventGroups]:
        """Select the matching groups incrementally, with the matching events of the groups in `opened`.

        If `times` is given, a filter such as `01:01` also matches a group's start time.
        """
        if times != self._times:
            self._times = times
            self._cached_matches = {}
        groups: Sequence[EventGroup] = with_milestones(view)
        if not self._filter.is_empty or self._broker is not None:
            cached = self._cached_matches
            self._cached_matches = {}
            matching: list[EventGroup] = []
            for group in groups:
                matches = cached.get(group)
                if matches is None:
                    matches = yield from self._matches(group)
                self._cached_matches[group] = matches
                if matches:
                    matching.append(group)
            groups = matching
        entries: dict[int, Sequence[int] | None] = {}
        for group in groups:
            if group.id in opened and is_expandable(group):
                entries[group.id] = (
                    (yield from self.matching_entries(group)) if not self._filter.is_empty else None
                )
        return FilteredEventGroups(groups, entries)

    def _matches(self, group: EventGroup) -> Steps[bool]:
        """Check incrementally whether a group involves the broker and passes the filter."""
        if self._broker is not None and not _involves_broker(group, self._broker):
            return False
        if self._filter.is_empty:
            return True
        # Match the time only if the filter looks like one, because a broker ID such as 3 occurs in most timestamps.
        is_time = ":" in self._filter.text
        when = f" {self._times.clock(group.started_at)}" if self._times and is_time else ""
        text = f"{event_group_title(group)} {describe_consequences(group)}{when}"
        return (
            yield from self._matcher.first_effect(subjects.group_subject(group).searched_by(text))
        ) is not None

    def matching_entries(self, group: EventGroup) -> Steps[Sequence[int] | None]:
        """Find the indexes of a group's events that pass the filter, incrementally.

        Returns None, meaning all events, if none passes, because the filter then matched the group itself.
        """
        found: list[int] = []
        for effect, positions in subjects.event_subjects(group):
            passing = self._matcher.passing(NO_SUBJECT, effect)
            if passing is not None and passing.object is not None and passing.object != effect.object:
                found += (each for each in positions if group.entry(each).partition in passing.object.indexes)
            elif passing is not None:
                found += positions
            yield
        return array("i", sorted(found)) or None


def _involves_broker(group: EventGroup, broker: int) -> bool:
    """Return whether an event group is about a broker, or names no broker but contains an event about it."""
    if group.broker is not None:
        return group.broker == broker
    return any(isinstance(part, TimelineEntry) and part.broker == broker for part in group.parts)


def title_line(view: TimelineSnapshot, times: TimeFormatter, now: float, about: str = "") -> Line:
    """Return a title such as `Events  1,204 changes since 13:12:00`, plus the number of dropped events."""
    name = TextRun(f"Events{about}", Tone.TITLE)
    if view.since is None:
        return (name, TextRun("  not loaded", Tone.MUTED))
    earlier = f", {number(view.earlier)} earlier" if isinstance(view, TimelineWithHistory) else ""
    since = times.short(view.since, now)
    changes = TextRun(f"  {counted(view.kept, 'change')} since {since}{earlier}", Tone.MUTED)
    if not view.dropped:
        return (name, changes)
    return (name, changes, TextRun(f"  {number(view.dropped)} older events dropped", Tone.WARN))
