"""Event markers on a chart: a vertical line, with a label beside it if there is space."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Final, NamedTuple

from ktui.widgets.text.cells import TextRun, Tone
from ktui.widgets.text.fitting import text_width

MARK: Final = "┊"


class ChartEvent(NamedTuple):
    """An event to mark on a chart. `at` is its timestamp and `words` is its label."""

    at: float
    words: str
    tone: Tone


class EventMarker(NamedTuple):
    """The chart column at which an event (`of`) is marked."""

    column: int
    of: ChartEvent


type EventLabels = list[tuple[int, ChartEvent]]
"""The event labels in one row, each with its start column."""


def markers_between(
    happened: Sequence[ChartEvent], start: float, end: float, columns: int
) -> Sequence[EventMarker]:
    """Return a marker, with its column, for each event from `start` up to `end`."""
    cell_s = (end - start) / columns
    return [
        EventMarker(min(columns - 1, int((event.at - start) / cell_s)), event)
        for event in happened
        if start <= event.at < end
    ]


def place_labels(
    marks: Sequence[EventMarker], count: int, rows: int, drawn: Sequence[str] = ()
) -> list[EventLabels]:
    """Position event labels in `rows` rows of `count` cells, preferring the newest if not all fit.

    Each label goes beside its marker, and covers another marker only if no other position is free. If the rows
    are already `drawn`, labels go only where they are blank.
    """
    placed: list[EventLabels] = [[] for _ in range(rows)]
    unlabelled_failures: set[str] = set()
    for column, event in reversed(marks):
        if event.words in unlabelled_failures:
            continue  # The label would seem to date the later failure.
        size = len(event.words)
        starts = (column + 2, column - 1 - size)
        free = [
            (sum(start <= mark.column < start + size for mark in marks), row, start)
            for row, labels in enumerate(placed)
            for start in starts
            if 0 <= start <= count - size
            and not (drawn and drawn[row][start : start + size].strip())
            and all(
                start > other_start + len(other.words) or other_start > start + size
                for other_start, other in labels
            )
        ]
        # Double-width characters would shift the rest of the row.
        if free and size == text_width(event.words):
            _, row, start = min(free, key=itemgetter(0))
            placed[row].append((start, event))
        elif event.tone in (Tone.WARN, Tone.BAD):
            unlabelled_failures.add(event.words)
    return placed


def overlay_markers(
    drawn: str, tones: Sequence[Tone], marks: Sequence[EventMarker], words: EventLabels
) -> Iterator[TextRun]:
    """Yield the text runs of a chart row with event markers and labels drawn over it.

    `drawn` is the row's text, and `tones` has one tone per character.
    """
    characters = list(drawn)
    inks = list(tones)
    for column, event in marks:
        characters[column] = MARK
        inks[column] = event.tone
    for start, event in words:
        end = start + len(event.words)
        characters[start:end] = event.words
        inks[start:end] = [event.tone] * len(event.words)
    position = 0
    for tone, group in groupby(inks):
        end = position + sum(1 for _ in group)
        yield TextRun("".join(characters[position:end]), tone)
        position = end
