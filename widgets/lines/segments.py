"""Lay out status segments on one line, dropping the least important first. Does not depend on Textual."""

from collections.abc import Callable, Sequence
from dataclasses import field, replace

from ktui.frozen import frozen
from ktui.widgets.text.cells import Line, TextRun
from ktui.widgets.text.fitting import cell_width, cut_line
from ktui.widgets.text.names_in_text import shorten_names

GAP = 2


@frozen
class StatusSegment:
    """A piece of a status line, with a rank that decides when it is dropped.

    If the segments do not fit, the highest rank is dropped first, and rank 0 is never dropped. `grow_right`
    puts the segment in the right-aligned group.
    """

    runs: Line
    rank: int = 0
    grow_right: bool = False
    shorten: Callable[[int], Line] | None = field(default=None, compare=False, repr=False)
    """A function that fits the segment in fewer cells, as far as it can. It replaces dropping the segment."""
    drop_rank: int = 0
    """The rank at which a shortened segment is dropped after all. It must be lower than `rank`, and 0 means never."""


def arrange(segments: Sequence[StatusSegment], width: int) -> Line:
    """Lay out segments on a line of `width` cells, dropping the least important until they fit.

    The right-aligned group is truncated last.
    """
    visible = _fitting([segment for segment in segments if cell_width(segment.runs)], width)
    left = _join_with_gaps([segment.runs for segment in visible if not segment.grow_right])
    right = cut_line(_join_with_gaps([segment.runs for segment in visible if segment.grow_right]), width)
    if not right:
        return cut_line(shorten_names(left, width), width)
    available = width - cell_width(right)
    shown = cut_line(shorten_names(left, available - GAP), max(0, available - GAP))
    return (*shown, TextRun(" " * (available - cell_width(shown))), *right)


def _fitting(segments: Sequence[StatusSegment], width: int) -> list[StatusSegment]:
    """Shorten or drop segments, highest rank first, and return the cells that remain to the shortened ones."""
    kept = dict(enumerate(segments))
    shortened: list[tuple[int, Callable[[int], Line]]] = []

    def spare() -> int:
        return width - required_width(list(kept.values()))

    def resize(index: int, shorten: Callable[[int], Line]) -> None:
        whole = segments[index]
        room = cell_width(kept[index].runs) + spare()
        kept[index] = whole if room >= cell_width(whole.runs) else replace(whole, runs=shorten(room))

    steps = [(segment.rank, index) for index, segment in kept.items()]
    steps += [(segment.drop_rank, index) for index, segment in kept.items() if segment.drop_rank]
    for rank, index in sorted(steps, reverse=True):
        if spare() >= 0:
            break
        if (shorten := segments[index].shorten) and rank == segments[index].rank:
            resize(index, shorten)
            shortened.append((index, shorten))
        elif rank:
            del kept[index]
    for index, shorten in reversed(shortened):
        if index in kept:
            resize(index, shorten)
    return list(kept.values())


def required_width(segments: Sequence[StatusSegment]) -> int:
    """Return the total width of the segments and the gaps between them."""
    return sum(cell_width(segment.runs) for segment in segments) + GAP * max(0, len(segments) - 1)


def _join_with_gaps(lines: Sequence[Line]) -> Line:
    """Concatenate lines into one, with a gap between each pair."""
    runs: list[TextRun] = []
    for segment_runs in lines:
        if runs:
            runs.append(TextRun(" " * GAP))
        runs.extend(segment_runs)
    return tuple(runs)
