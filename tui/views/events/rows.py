"""Filters the timeline and presents it as rows: one per event group, followed by its events if it is expanded."""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.timeline.changes import Changes
from ktui.adapters.timeline.entries import Entry, Part
from ktui.adapters.timeline.kinds import UNCLEAN
from ktui.adapters.timeline.story import Story, TimelineView
from ktui.frozen import frozen
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.slices import Steps
from ktui.tui.text.event_words import (
    OBSERVED,
    consequences,
    entry_tone,
    short_outcome,
    story_tone,
    subject,
    title,
    what_happened,
)
from ktui.tui.text.formats import counted, number
from ktui.tui.text.times import Times
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, Run, Tone

COLUMNS: Final = (
    ColumnSpec("time", "TIME", 13),
    ColumnSpec("what", "EVENT", 20, grow=True),
    ColumnSpec("then", "", 34, grow=True, min_width=16),
    ColumnSpec("outcome", "", 12, Align.RIGHT),
)
CLOSED, OPEN = "▸", "▾"
SLICE: Final = 2_000


def is_folded(story: Story) -> bool:
    """Return whether an event group has more than one event, including dropped events."""
    return story.size + story.dropped > 1


@frozen
class EventLook:
    """The time formatter and the current time, which are used to display event times and ages."""

    times: Times
    now: float


@dataclass(frozen=True, eq=False)
class ShownStories:
    """The event groups to display, oldest first, and the events to list for those that are expanded.

    `opened` maps the ID of each expanded group to the indexes of its listed events, or to None for all of them.
    """

    stories: Sequence[Story] = ()
    opened: Mapping[int, Sequence[int] | None] = field(default_factory=dict)

    def entry_count(self, story: Story) -> int:
        """Return the number of event rows below a group, which is 0 if the group is collapsed."""
        if story.id not in self.opened:
            return 0
        some = self.opened[story.id]
        return story.size if some is None else len(some)


class EventRows:
    """The row model of the event table: groups newest first, with each expanded group's events below it."""

    def __init__(self, chosen: ShownStories, look: EventLook) -> None:
        self.chosen = chosen
        self._look = look
        self._starts: list[int] = []
        """The row indexes of the expanded groups, in ascending order."""
        self._positions: list[int] = []
        """The index of each expanded group in the list of groups, parallel to `_starts`."""
        extra = 0
        count = len(chosen.stories)
        places = sorted((self._position(key) for key in chosen.opened), reverse=True)
        for position in places:
            self._positions.append(position)
            self._starts.append(count - 1 - position + extra)
            extra += chosen.entry_count(chosen.stories[position])
        self.count = count + extra

    def _position(self, story_id: int) -> int:
        """Return the index of an event group in the list of groups, using binary search by ID."""
        return bisect_left(self.chosen.stories, story_id, key=lambda story: story.id)

    def at(self, index: int) -> tuple[Story, int | None]:
        """Return a row's event group and the event's index in it. The index is None for the group's own row."""
        stories = self.chosen.stories
        opened = bisect_right(self._starts, index) - 1
        if opened < 0:
            return stories[len(stories) - 1 - index], None
        start, position = self._starts[opened], self._positions[opened]
        story = stories[position]
        inside = index - start - 1
        if inside < 0:
            return story, None
        shown = self.chosen.entry_count(story)
        if inside < shown:
            some = self.chosen.opened[story.id]
            return story, inside if some is None else some[inside]
        return stories[position - 1 - (inside - shown)], None

    def row(self, index: int) -> Row:
        """Build the row at an index, which shows either a group or one of its events."""
        story, number = self.at(index)
        if number is None:
            return self._story_row(story)
        return self._entry_row(story, number)

    def index_of(self, key: Hashable) -> int | None:
        """Return the row index for a group ID or a (group ID, event index) key, or None if it is not listed."""
        story_id, number = key if isinstance(key, tuple) else (key, None)
        if not isinstance(story_id, int):
            return None
        position = self._position(story_id)
        stories = self.chosen.stories
        if position >= len(stories) or stories[position].id != story_id:
            return None
        row = len(stories) - 1 - position
        for other in self._positions:
            if other > position:
                row += self.chosen.entry_count(stories[other])
        if number is None:
            return row
        if story_id not in self.chosen.opened:
            return None
        some = self.chosen.opened[story_id]
        inside = number if some is None else bisect_left(some, number)
        is_there = inside < self.chosen.entry_count(stories[position])
        is_it = some is None or (is_there and some[inside] == number)
        return row + 1 + inside if is_there and is_it else None

    def _story_row(self, story: Story) -> Row:
        """Return the summary row of an event group, or the event's own text if the group has only one."""
        time = self._time(story.started_at, is_observed=story.is_observed)
        tone = story_tone(story)
        if not is_folded(story) and story.size:
            entry = story.entry(0)
            first, rest = in_two_cells(entry)
            return Row(story.id, (time, Run(first, tone), Run(rest, tone), self._outcome(story, tone)))
        sign = OPEN if story.id in self.chosen.opened else CLOSED
        what, rest = title(story), consequences(story)
        if not rest and story.head is not None and not subject(story.head):
            what, rest = in_two_cells(story.head)
        cells = (time, Run(what, tone), Run(rest), self._outcome(story, tone))
        return Row(story.id, cells, sign=Run(sign, Tone.MUTED))

    def _outcome(self, story: Story, tone: Tone) -> Run:
        """Return the cell that shows whether an event group is ongoing or resolved."""
        return Run(short_outcome(story, self._look.now), tone if story.is_open else Tone.MUTED)

    def _entry_row(self, story: Story, number: int) -> Row:
        """Return the indented row of one event in an expanded group."""
        entry = story.entry(number)
        time = self._time(entry.at, is_observed=entry.is_observed)
        tone = entry_tone(entry.kind) if entry.kind in UNCLEAN else Tone.NORMAL
        first, rest = in_two_cells(entry)
        return Row((story.id, number), (time, Run(f"  {first}", tone), Run(rest, tone), Run("")))

    def _time(self, at: float, *, is_observed: bool) -> Run:
        """Return a time cell, marked as approximate if the event was detected by polling."""
        mark = OBSERVED if is_observed else " "
        return Run(mark + self._look.times.exact(at, self._look.now), Tone.MUTED)


def in_two_cells(entry: Entry) -> tuple[str, str]:
    """Split an event's text into its subject and its description. Without a subject, split after the first word."""
    about, what = subject(entry), what_happened(entry)
    if about:
        return about, what
    first, _, rest = what.partition(" ")
    return first, rest


class StorySearch:
    """A filter that selects event groups by text and broker, and caches the results for unchanged groups."""

    def __init__(self, name_filter: NameFilter, broker: int | None = None) -> None:
        self._filter = name_filter
        self._broker = broker
        self._known: dict[Story, bool] = {}
        self._times: Times | None = None

    def choose(
        self, view: TimelineView, opened: Collection[int], times: Times | None = None
    ) -> Steps[ShownStories]:
        """Select the matching groups incrementally, with the matching events of the groups in `opened`.

        If `times` is given, a filter such as `01:01` also matches a group's start time.
        """
        if times != self._times:
            self._times, self._known = times, {}
        stories: Sequence[Story] = view.stories
        if not self._filter.is_empty or self._broker is not None:
            known = self._known
            self._known = {}
            chosen: list[Story] = []
            for story in stories:
                matches = known.get(story)
                if matches is None:
                    matches = yield from self._matches(story)
                self._known[story] = matches
                if matches:
                    chosen.append(story)
            stories = chosen
        entries: dict[int, Sequence[int] | None] = {}
        for story in stories:
            if story.id in opened and is_folded(story):
                entries[story.id] = (yield from self._entries(story)) if not self._filter.is_empty else None
        return ShownStories(stories, entries)

    def _matches(self, story: Story) -> Steps[bool]:
        """Check incrementally whether a group involves the broker and its text or topics pass the filter."""
        if self._broker is not None and not _is_about(story, self._broker):
            return False
        if self._filter.is_empty:
            return True
        wanted = self._filter.matches
        hits = any if not self._filter.is_inverse else all
        # Match the time only if the filter looks like one, because a broker ID such as 3 occurs in most timestamps.
        is_time = ":" in self._filter.text
        when = f" {self._times.clock(story.started_at)}" if self._times and is_time else ""
        if wanted(f"{title(story)} {consequences(story)}{when}") is not self._filter.is_inverse:
            return not self._filter.is_inverse
        for part in story.parts:
            names = part.topics
            for first in range(0, len(names), SLICE):
                found = hits(map(wanted, names[first : first + SLICE]))
                if found is not self._filter.is_inverse:
                    return found
                yield
        return self._filter.is_inverse

    def _entries(self, story: Story) -> Steps[Sequence[int] | None]:
        """Find the indexes of a group's events whose topic matches the filter, incrementally.

        Returns None, meaning all events, if no topic matches, because the filter then matched the group itself.
        """
        found = array("i")
        start = 0
        for part in story.parts:
            for row in _rows(part, self._filter.matches):
                found.append(start + row)
            start += part.size
            yield
        return found or None


def _rows(part: Part, matches: Callable[[str], bool]) -> Iterator[int]:
    """Yield the indexes of the events in one part of a group whose topic name matches."""
    if isinstance(part, Changes):
        wanted = {number for number, name in enumerate(part.topics) if matches(name)}
        if wanted:
            yield from (row for row, number in enumerate(part.topic) if number in wanted)
    elif any(map(matches, part.topics)):
        yield 0


def _is_about(story: Story, broker: int) -> bool:
    """Return whether an event group is about a broker, or names no broker but contains an event about it."""
    if story.broker is not None:
        return story.broker == broker
    return any(isinstance(part, Entry) and part.broker == broker for part in story.parts)


def title_line(view: TimelineView, times: Times, now: float, about: str = "") -> Line:
    """Return a title such as `Events  1,204 changes since 13:12:00`, plus the number of dropped events."""
    name = Run(f"Events{about}", Tone.TITLE)
    if view.since is None:
        return (name, Run("  not loaded", Tone.MUTED))
    changes = Run(f"  {counted(view.kept, 'change')} since {times.short(view.since, now)}", Tone.MUTED)
    if not view.dropped:
        return (name, changes)
    return (name, changes, Run(f"  {number(view.dropped)} older events dropped", Tone.WARN))
