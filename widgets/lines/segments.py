"""Lay out status segments on one line, dropping the least important first. Does not depend on Textual."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.frozen import frozen
from ktui.widgets.text.cells import Line, TextRun
from ktui.widgets.text.fitting import cell_width, cut_line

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


def arrange(segments: Sequence[StatusSegment], width: int) -> Line:
    """Lay out segments on a line of `width` cells, dropping the least important until they fit.

    The right-aligned group is truncated last.
    """
    visible = [segment for segment in segments if cell_width(segment.runs)]
    while required_width(visible) > width:
        least_important = max(range(len(visible)), key=lambda index: (visible[index].rank, index))
        if visible[least_important].rank == 0:
            break
        del visible[least_important]
    left = _join_with_gaps([segment.runs for segment in visible if not segment.grow_right])
    right = cut_line(_join_with_gaps([segment.runs for segment in visible if segment.grow_right]), width)
    if not right:
        return cut_line(left, width)
    available = width - cell_width(right)
    shown = cut_line(left, max(0, available - GAP))
    return (*shown, TextRun(" " * (available - cell_width(shown))), *right)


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
