"""Formats the output of `ktui events`, as one JSON line per entry or one text line per event group."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterator
from itertools import islice
from typing import Final, Protocol

from ktui.adapters.timeline.entries import Entry, Part
from ktui.adapters.timeline.story import Story
from ktui.adapters.timeline.timeline import Timeline
from ktui.adapters.typed.moments import iso_utc
from ktui.tui.cli.colour import takes_colour, toned
from ktui.tui.exports.event_json import entry_line
from ktui.tui.text.event_words import OBSERVED, folded, story_tone
from ktui.widgets.text.cells import Tone

AT_ONCE: Final = 1_000
CALM_S: Final = 0.5
"""The time without new entries after which an event group is printed."""
STORM_S: Final = 3.0
"""The maximum time by which printing is delayed while entries keep arriving."""


class EventWriter(Protocol):
    """An asynchronous destination for event lines."""

    async def write(self, lines: Iterator[str]) -> None: ...


class RawLines:
    """A printer that writes one JSON line per timeline entry, in the order in which the entries are reported."""

    def __init__(self, timeline: Timeline) -> None:
        self._parts: deque[Part] = deque()
        self._has_come = asyncio.Event()
        timeline.listen(self._take)

    def _take(self, part: Part) -> None:
        self._parts.append(part)
        self._has_come.set()

    async def write(self, output: EventWriter) -> None:
        """Write entries to `output` as they arrive, until cancelled."""
        while True:
            await self._has_come.wait()
            self._has_come.clear()
            entries = self._entries()
            while some := [entry_line(entry) for entry in islice(entries, AT_ONCE)]:
                await output.write(iter(some))

    def _entries(self) -> Iterator[Entry]:
        """Yield the queued entries, removing them from the queue."""
        while self._parts:
            part = self._parts.popleft()
            for index in range(part.size):
                yield part.entry(index)


class FoldedLines:
    """A printer that writes one line per event group, and writes it again when the group grows or ends."""

    def __init__(self, timeline: Timeline) -> None:
        self._timeline = timeline
        self._told: dict[int, Story] = {}
        self._has_come = asyncio.Event()
        self._is_coloured = takes_colour()
        timeline.listen(lambda part: self._has_come.set())

    async def write(self, output: EventWriter) -> None:
        """Write new and changed event groups to `output`, until cancelled."""
        while True:
            await self._has_come.wait()
            await self._calm()
            await output.write(iter(list(self._fresh())))

    async def _calm(self) -> None:
        """Wait until entries stop arriving, but no longer than the maximum delay."""
        for _ in range(round(STORM_S / CALM_S)):
            self._has_come.clear()
            await asyncio.sleep(CALM_S)
            if not self._has_come.is_set():
                return

    def _fresh(self) -> Iterator[str]:
        """Yield a line for each event group that is new or whose text has changed since it was printed."""
        stories = self._timeline.view.stories
        for story in stories:
            told = self._told.get(story.id)
            if told is story:
                continue
            self._told[story.id] = story
            if told is None or folded(told) != folded(story):
                yield self._line(story)
        held = {story.id for story in stories}
        self._told = {key: story for key, story in self._told.items() if key in held}

    def _line(self, story: Story) -> str:
        """Format an event group as one line with its start time."""
        at = iso_utc(round(story.started_at * 1000))
        mark = OBSERVED if story.is_observed else " "
        tone = story_tone(story)
        return f"{at}{mark} {toned(folded(story), tone, is_coloured=self._is_coloured and tone is not Tone.NORMAL)}"
