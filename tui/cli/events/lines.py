"""Formats the output of `ktui events`, as one JSON line per entry or one text line per event group."""

import asyncio
from collections import deque
from collections.abc import Iterator
from itertools import islice
from typing import Final, Protocol

from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.events.entries import EntryBatch, TimelineEntry
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.milestones import Milestone, with_milestones
from ktui.adapters.events.numbering import renumbered
from ktui.adapters.events.past.model import EventHistory
from ktui.adapters.events.timeline import Timeline
from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.exports.event_json import coverage_line, entry_line
from ktui.tui.text.events import event_group_tone, summarize_event_group, time_mark
from ktui.tui.text.past_events import describe_coverage
from ktui.widgets.text.cells import Tone

MAX_LINES_PER_WRITE: Final = 1_000
QUIET_PERIOD_S: Final = 0.5
"""The time without new entries after which an event group is printed."""
MAX_DELAY_S: Final = 3.0
"""The maximum time by which printing is delayed while entries keep arriving."""


class EventWriter(Protocol):
    """An asynchronous destination for event lines."""

    async def write(self, lines: Iterator[str]) -> None:
        """Write the lines."""


class JsonEventPrinter:
    """A printer that writes one JSON line per timeline entry, in the order in which the entries are reported."""

    def __init__(self, timeline: Timeline) -> None:
        self._parts: deque[EntryBatch] = deque()
        self._has_new_entries = asyncio.Event()
        timeline.listen(self._enqueue)

    def _enqueue(self, part: EntryBatch) -> None:
        self._parts.append(part)
        self._has_new_entries.set()

    async def write(self, output: EventWriter) -> None:
        """Write entries to `output` as they arrive, until cancelled."""
        while True:
            await self._has_new_entries.wait()
            self._has_new_entries.clear()
            entries = self._drain_entries()
            while batch := [entry_line(entry) for entry in islice(entries, MAX_LINES_PER_WRITE)]:
                await output.write(iter(batch))

    def _drain_entries(self) -> Iterator[TimelineEntry]:
        """Yield the queued entries, removing them from the queue."""
        while self._parts:
            part = self._parts.popleft()
            for index in range(part.size):
                yield part.entry(index)


class GroupedEventPrinter:
    """A printer that writes one line per event group, and writes it again when the group grows or ends."""

    def __init__(self, timeline: Timeline) -> None:
        self._timeline = timeline
        self._printed: dict[int, EventGroup] = {}
        self._has_new_entries = asyncio.Event()
        self._is_coloured = supports_colour()
        timeline.listen(lambda part: self._has_new_entries.set())

    async def write(self, output: EventWriter) -> None:
        """Write new and changed event groups to `output`, until cancelled."""
        while True:
            await self._has_new_entries.wait()
            await self._wait_until_quiet()
            await output.write(iter(list(self._changed_lines())))

    async def _wait_until_quiet(self) -> None:
        """Wait until entries stop arriving, but no longer than the maximum delay."""
        for _ in range(round(MAX_DELAY_S / QUIET_PERIOD_S)):
            self._has_new_entries.clear()
            await asyncio.sleep(QUIET_PERIOD_S)
            if not self._has_new_entries.is_set():
                return

    def _changed_lines(self) -> Iterator[str]:
        """Yield a line for each event group that is new or whose text has changed since it was printed."""
        groups = _printed_groups(self._timeline.view)
        for group in groups:
            previous = self._printed.get(group.id)
            if previous is group:
                continue
            self._printed[group.id] = group
            if previous is None or summarize_event_group(previous) != summarize_event_group(group):
                yield format_group(group, is_coloured=self._is_coloured)
        current_ids = {group.id for group in groups}
        self._printed = {key: group for key, group in self._printed.items() if key in current_ids}


def _printed_groups(timeline: TimelineSnapshot) -> list[EventGroup]:
    """Return the groups, and the elections after a broker's return, which the line of its outage does not count."""
    return [
        group for group in with_milestones(timeline) if not isinstance(group, Milestone) or group.head is None
    ]


def format_group(group: EventGroup, *, is_coloured: bool) -> str:
    """Format an event group as one line with its start time."""
    tone = event_group_tone(group)
    text = colourise(summarize_event_group(group), tone, is_coloured=is_coloured and tone is not Tone.NORMAL)
    return f"{iso_utc(round(group.started_at * 1000))}{time_mark(group)} {text}"


def past_json_lines(past: EventHistory) -> Iterator[str]:
    """Yield the coverage, and then each change in the order of time, with causes before their effects."""
    yield coverage_line(past)
    groups = renumbered(past.groups, first_id=1, first_seq=1)
    for part in sorted((part for group in groups for part in group.parts), key=lambda part: part.seq or 0):
        yield from map(entry_line, map(part.entry, range(part.size)))


def past_text_lines(past: EventHistory) -> Iterator[str]:
    """Yield the coverage, and then each event group."""
    yield describe_coverage(past, lambda at: iso_utc(round(at * 1000)))
    is_coloured = supports_colour()
    for group in sorted(_printed_groups(TimelineSnapshot(past.groups)), key=lambda group: group.started_at):
        yield format_group(group, is_coloured=is_coloured)
