"""Lay out status segments on one line, dropping the least important first. Does not depend on Textual."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.frozen import frozen
from ktui.widgets.text.cells import Line, Run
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
    kept = [segment for segment in segments if cell_width(segment.runs)]
    while _needed(kept) > width:
        worst = max(range(len(kept)), key=lambda at: (kept[at].rank, at))
        if kept[worst].rank == 0:
            break
        del kept[worst]
    left = _joined([segment.runs for segment in kept if not segment.grow_right])
    right = cut_line(_joined([segment.runs for segment in kept if segment.grow_right]), width)
    if not right:
        return cut_line(left, width)
    room = width - cell_width(right)
    shown = cut_line(left, max(0, room - GAP))
    return (*shown, Run(" " * (room - cell_width(shown))), *right)


def _needed(segments: Sequence[StatusSegment]) -> int:
    """Return the total width of the segments and the gaps between them."""
    return sum(cell_width(segment.runs) for segment in segments) + GAP * max(0, len(segments) - 1)


def _joined(lines: Sequence[Line]) -> Line:
    """Concatenate lines into one, with a gap between each pair."""
    runs: list[Run] = []
    for runs_of_one in lines:
        if runs:
            runs.append(Run(" " * GAP))
        runs.extend(runs_of_one)
    return tuple(runs)
