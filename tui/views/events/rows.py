"""The timeline as rows: newest story first, each in one line, the open ones followed by their entries."""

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
    """Whether there is more in it than its line says."""
    return story.size + story.dropped > 1


@frozen
class EventLook:
    """How times and ages are written."""

    times: Times
    now: float


@dataclass(frozen=True, eq=False)
class ShownStories:
    """Stories that are shown, oldest first, and of the open ones which entries (None: all of them)."""

    stories: Sequence[Story] = ()
    opened: Mapping[int, Sequence[int] | None] = field(default_factory=dict)

    def entry_count(self, story: Story) -> int:
        if story.id not in self.opened:
            return 0
        some = self.opened[story.id]
        return story.size if some is None else len(some)


class EventRows:
    """Rows by number, newest first; an open story's entries come below it, in their own order."""

    def __init__(self, chosen: ShownStories, look: EventLook) -> None:
        self.chosen = chosen
        self._look = look
        self._starts: list[int] = []
        """Rows of the open stories, rising…"""
        self._positions: list[int] = []
        """…and their positions among the stories."""
        extra = 0
        count = len(chosen.stories)
        places = sorted((self._position(key) for key in chosen.opened), reverse=True)
        for position in places:
            self._positions.append(position)
            self._starts.append(count - 1 - position + extra)
            extra += chosen.entry_count(chosen.stories[position])
        self.count = count + extra

    def _position(self, story_id: int) -> int:
        return bisect_left(self.chosen.stories, story_id, key=lambda story: story.id)

    def at(self, index: int) -> tuple[Story, int | None]:
        """The story of a row, and the number of the entry (None: the row is the story's own)."""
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
        story, number = self.at(index)
        if number is None:
            return self._story_row(story)
        return self._entry_row(story, number)

    def index_of(self, key: Hashable) -> int | None:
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
        return Run(short_outcome(story, self._look.now), tone if story.is_open else Tone.MUTED)

    def _entry_row(self, story: Story, number: int) -> Row:
        entry = story.entry(number)
        time = self._time(entry.at, is_observed=entry.is_observed)
        tone = entry_tone(entry.kind) if entry.kind in UNCLEAN else Tone.NORMAL
        first, rest = in_two_cells(entry)
        return Row((story.id, number), (time, Run(f"  {first}", tone), Run(rest, tone), Run("")))

    def _time(self, at: float, *, is_observed: bool) -> Run:
        mark = OBSERVED if is_observed else " "
        return Run(mark + self._look.times.exact(at, self._look.now), Tone.MUTED)


def in_two_cells(entry: Entry) -> tuple[str, str]:
    """What it is about and what became of it; where one text says both, its first word stands for the former."""
    about, what = subject(entry), what_happened(entry)
    if about:
        return about, what
    first, _, rest = what.partition(" ")
    return first, rest


class StorySearch:
    """Which stories match, remembered for those that did not change."""

    def __init__(self, name_filter: NameFilter, broker: int | None = None) -> None:
        self._filter = name_filter
        self._broker = broker
        self._known: dict[Story, bool] = {}
        self._times: Times | None = None

    def choose(
        self, view: TimelineView, opened: Collection[int], times: Times | None = None
    ) -> Steps[ShownStories]:
        """The matching stories, and of the open ones the entries that match. With `times`, 01:01 matches when."""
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
        if self._broker is not None and not _is_about(story, self._broker):
            return False
        if self._filter.is_empty:
            return True
        wanted = self._filter.matches
        hits = any if not self._filter.is_inverse else all
        # Only for what looks like a time: the 3 of a broker is in most of them.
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
        """The entries whose topic matches; None (all) when none does: then the story itself was meant."""
        found = array("i")
        start = 0
        for part in story.parts:
            for row in _rows(part, self._filter.matches):
                found.append(start + row)
            start += part.size
            yield
        return found or None


def _rows(part: Part, matches: Callable[[str], bool]) -> Iterator[int]:
    if isinstance(part, Changes):
        wanted = {number for number, name in enumerate(part.topics) if matches(name)}
        if wanted:
            yield from (row for row, number in enumerate(part.topic) if number in wanted)
    elif any(map(matches, part.topics)):
        yield 0


def _is_about(story: Story, broker: int) -> bool:
    if story.broker is not None:
        return story.broker == broker
    return any(isinstance(part, Entry) and part.broker == broker for part in story.parts)


def title_line(view: TimelineView, times: Times, now: float, about: str = "") -> Line:
    """`Events  1,204 changes since 13:12:00`, and how many more there were once."""
    name = Run(f"Events{about}", Tone.TITLE)
    if view.since is None:
        return (name, Run("  not loaded", Tone.MUTED))
    changes = Run(f"  {counted(view.kept, 'change')} since {times.short(view.since, now)}", Tone.MUTED)
    if not view.dropped:
        return (name, changes)
    return (name, changes, Run(f"  {number(view.dropped)} older events dropped", Tone.WARN))
