"""Column layout: which columns fit in a table, and how wide each one is."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise

from ktui.frozen import frozen
from ktui.widgets.text.cells import Align, ColumnSpec

GAP = 1
_MIN_SPARE_FOR_WIDE_GAPS = 12
_WIDE_TABLE = 120
"""The width from which the gaps are widened before the columns that have shrunk."""
MAX_SPREAD_WIDTH = 200
"""The width beyond which only the last column grows, so that names stay close enough to their numbers to follow."""


@frozen
class PlacedColumn:
    """A visible column with its index among all columns, its start cell and its width."""

    index: int
    spec: ColumnSpec
    start: int
    width: int
    gap: int = GAP
    """The number of blank cells after the column."""


def lay_out(columns: Sequence[ColumnSpec], width: int) -> tuple[PlacedColumn, ...]:
    """Choose the columns that fit in `width` cells and assign their positions and widths.

    Columns keep their order and are one cell apart, or two where their texts would touch and there is room.
    """
    visible = _fitting_columns(columns, width)
    widths = {index: columns[index].narrowest_width for index in visible}
    spare = width - _total_width(widths)
    touching = _touching_columns(columns, visible)
    shrunk = sum(columns[index].width - widths[index] for index in visible)
    if spare < (len(touching) if width >= _WIDE_TABLE else shrunk + _MIN_SPARE_FOR_WIDE_GAPS):
        touching = set()
    spare -= len(touching)
    for index in visible:
        extra = max(0, min(spare, columns[index].width - widths[index]))
        widths[index] += extra
        spare -= extra
    excess = max(0, min(spare, width - MAX_SPREAD_WIDTH))
    spare -= excess
    growing = [index for index in visible if columns[index].grow]
    for position, index in enumerate(growing):
        share = max(0, spare) // (len(growing) - position) + (excess if index == visible[-1] else 0)
        if columns[index].max_width:
            share = min(share, max(0, columns[index].max_width - widths[index]))
        widths[index] += share
        spare -= share
    return _place_columns(columns, widths, touching)


def lay_out_with(columns: Sequence[ColumnSpec], width: int, wanted: str | None) -> tuple[PlacedColumn, ...]:
    """Lay out the columns so that the one with the key `wanted` is shown, if dropping optional ones makes it fit."""
    placed = lay_out(columns, width)
    if wanted is None or any(column.spec.key == wanted for column in placed):
        return placed
    kept = lay_out(
        [replace(spec, rank=0, min_spare=0) if spec.key == wanted else spec for spec in columns], width
    )
    return kept if kept and kept[-1].start + kept[-1].width <= width else placed


def _fitting_columns(columns: Sequence[ColumnSpec], width: int) -> list[int]:
    """Return the indexes of the columns to show, dropping the highest ranks until the rest fit."""
    visible = list(range(len(columns)))
    while visible and (
        _total_width({index: columns[index].narrowest_width + columns[index].min_spare for index in visible})
        > width
    ):
        least_important = max(visible, key=lambda index: (columns[index].rank, index))
        if columns[least_important].rank == 0:
            break
        visible.remove(least_important)
    return visible


def _total_width(widths: dict[int, int]) -> int:
    """Return the sum of the column widths and the gaps between them."""
    return sum(widths.values()) + GAP * max(0, len(widths) - 1)


def _touching_columns(columns: Sequence[ColumnSpec], visible: Sequence[int]) -> set[int]:
    """Return the right-aligned columns before a left-aligned one. An untitled gauge stays next to its number."""
    return {
        left
        for left, right in pairwise(visible)
        if (columns[left].align, columns[right].align) == (Align.RIGHT, Align.LEFT) and columns[right].title
    }


def _place_columns(
    columns: Sequence[ColumnSpec], widths: dict[int, int], touching: set[int]
) -> tuple[PlacedColumn, ...]:
    """Position the columns from left to right, given their widths by index."""
    placed: list[PlacedColumn] = []
    start = 0
    for index, width in widths.items():
        placed.append(PlacedColumn(index, columns[index], start, width, GAP + (index in touching)))
        start += width + placed[-1].gap
    return tuple(placed)
