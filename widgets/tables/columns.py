"""Column layout: which columns fit in a table, and how wide each one is."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.frozen import frozen
from ktui.widgets.text.cells import ColumnSpec

GAP = 1
WIDEST = 200
"""The width beyond which only the last column grows, so that names stay close enough to their numbers to follow."""


@frozen
class Placed:
    """A visible column with its index among all columns, its start cell and its width."""

    index: int
    spec: ColumnSpec
    start: int
    width: int


def lay_out(columns: Sequence[ColumnSpec], width: int) -> tuple[Placed, ...]:
    """Choose the columns that fit in `width` cells and assign their positions and widths.

    Columns keep their order and are one cell apart.
    """
    kept = _kept(columns, width)
    widths = {index: columns[index].least for index in kept}
    spare = width - _total(widths)
    for index in kept:
        more = max(0, min(spare, columns[index].width - widths[index]))
        widths[index] += more
        spare -= more
    beyond = max(0, min(spare, width - WIDEST))
    spare -= beyond
    growing = [index for index in kept if columns[index].grow]
    for turn, index in enumerate(growing):
        share = max(0, spare) // (len(growing) - turn) + (beyond if index == kept[-1] else 0)
        if columns[index].max_width:
            share = min(share, max(0, columns[index].max_width - widths[index]))
        widths[index] += share
        spare -= share
    return _placed(columns, widths)


def _kept(columns: Sequence[ColumnSpec], width: int) -> list[int]:
    """Return the indexes of the columns to show, dropping the highest ranks until the rest fit."""
    kept = list(range(len(columns)))
    while _total({index: columns[index].least + columns[index].leaves for index in kept}) > width:
        worst = max(kept, key=lambda index: (columns[index].rank, index))
        if columns[worst].rank == 0:
            break
        kept.remove(worst)
    return kept


def _total(widths: dict[int, int]) -> int:
    """Return the sum of the column widths and the gaps between them."""
    return sum(widths.values()) + GAP * max(0, len(widths) - 1)


def _placed(columns: Sequence[ColumnSpec], widths: dict[int, int]) -> tuple[Placed, ...]:
    """Position the columns from left to right, given their widths by index."""
    placed: list[Placed] = []
    start = 0
    for index, width in widths.items():
        placed.append(Placed(index, columns[index], start, width))
        start += width + GAP
    return tuple(placed)
