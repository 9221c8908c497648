"""Sizes the sparklines of the topic table.

Their width depends only on the terminal and the other columns. A mark shortens the name or the sparkline of its own
row, so no column ever moves for a mark.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final

from ktui.tui.cells.rates import IN_TABLES, RATE, SparkWidths
from ktui.tui.views.topics.columns import TopicColumnWidths
from ktui.tui.views.topics.rows import columns
from ktui.widgets.tables.columns import GAP, lay_out_with
from ktui.widgets.tables.name_layout import LONG_NAME, READABLE_WIDTH
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import ColumnSpec

_LEAST: Final = SparkWidths(12, 13, 16)
_STANDARD_TERMINAL: Final = 80
_PREFERRED: Final = 20
_WIDEST: Final = 45
_SCROLLBAR: Final = 1


@lru_cache(maxsize=4)
def fitting_spark_width(
    width: int, widths: TopicColumnWidths, sorted_by: str, *, shows_bytes: bool = False
) -> int:
    """Return the width of the sparklines, which grow only once all names are whole, and never displace a column."""
    # The column of the byte sparklines takes the place of the message rate.
    least = _least_spark_width(width, widths, RATE if shows_bytes else sorted_by)
    specs = columns(least, widths, shows_bytes=shows_bytes)
    number = next(spec.width - least for spec in specs if spec.spark_width)
    flexible = [
        replace(spec, width=number + _PREFERRED, min_width=spec.width, max_width=number + _WIDEST, grow=True)
        if spec.spark_width
        else spec
        for spec in specs
    ]
    placed = lay_out_with(flexible, width - GUTTER - _SCROLLBAR, sorted_by)
    return next(column.width for column in placed if column.spec.spark_width) - number


def keeping_optional_columns(
    specs: Sequence[ColumnSpec], width: int, widths: TopicColumnWidths, sorted_by: str
) -> tuple[ColumnSpec, ...]:
    """Return the columns, of which none is dropped for the spare width that the sparklines have taken."""
    return tuple(
        replace(spec, min_spare=_least_spark_width(width, widths, sorted_by) - spec.spark_width)
        if spec.spark_width
        else spec
        for spec in specs
    )


@lru_cache(maxsize=4)
def _least_spark_width(width: int, widths: TopicColumnWidths, sorted_by: str) -> int:
    """Return the width that leaves room for a mark, or less if that alone would cost the sizes or the sparklines."""
    _, *others = columns(0, widths)
    kept = [spec for spec in others if not spec.rank]
    name_width = LONG_NAME
    if extra := [spec for spec in others if spec.rank and spec.key == sorted_by]:
        kept = [spec for spec in kept if not spec.yields_to_names] + extra
        name_width = READABLE_WIDTH + len("↓")
    needed = min(widths.name, name_width) + sum(spec.narrowest_width + GAP for spec in kept)
    free = width - GUTTER - _SCROLLBAR - needed - GAP
    if width < _STANDARD_TERMINAL or free >= IN_TABLES.narrow:
        return max(IN_TABLES.narrow, min(free, _LEAST.at(width)))
    return _LEAST.narrow
