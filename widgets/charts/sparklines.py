"""Text sparklines with a zero baseline, each in one style: solid bars, or shaded ones for a lower bound."""

from collections.abc import Iterable, Sequence
from dataclasses import KW_ONLY
from enum import StrEnum
from functools import lru_cache
from itertools import pairwise
from math import ceil, isfinite
from typing import Final

from ktui.frozen import frozen
from ktui.lower_bound import LowerBound
from ktui.past_rate import with_origin_of
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit

Values = tuple[float | None, ...]
"""Samples, oldest first, with None for a missing sample."""

NUMBER_WIDTH: Final = 7
SPARK_WIDTH: Final = 12


class Glyphs(StrEnum):
    """The character set that the terminal can display."""

    BLOCKS = "blocks"
    ASCII = "ascii"


class Aggregation(StrEnum):
    """The way several samples are combined into one sparkline cell."""

    MEAN = "mean"
    MAX = "max"


@frozen
class SparkShape:
    """The settings that map samples to sparkline cells.

    If `per_cell` is 0, all samples are squeezed into the width. Otherwise each cell holds that many samples,
    and the latest cells are shown. `newest` is the sequence number of the newest sample. With it, cells start
    at multiples of `per_cell` and stay fixed until the newest cell is full, instead of all changing with every
    sample.
    """

    glyphs: Glyphs = Glyphs.BLOCKS
    fold: Aggregation = Aggregation.MEAN
    _: KW_ONLY
    per_cell: int = 0
    newest: int | None = None


SQUEEZED: Final = SparkShape()
_RAMPS: Final = {Glyphs.BLOCKS: "▁▂▃▄▅▆▇█", Glyphs.ASCII: "_.-=+*#"}
_LOWER_BOUND_RAMPS: Final = {Glyphs.BLOCKS: "⣀⣤⣶⣿", Glyphs.ASCII: ",;/%"}
_GAPS: Final = {Glyphs.BLOCKS: "·", Glyphs.ASCII: " "}
_PADDING: Final = " "
_LEVELS: Final = {
    bar: level for ramp in (*_RAMPS.values(), *_LOWER_BOUND_RAMPS.values()) for level, bar in enumerate(ramp)
}
_MIN_CHANGE: Final = 2
"""The number of levels between two bars that is a change. One level can be a matter of rounding."""


def render_sparkline(
    values: Values, width: int, *, top: float | None = None, shape: SparkShape = SQUEEZED
) -> str:
    """Return a sparkline of exactly `width` cells, with the newest on the right.

    `top` is the value of a full cell, and defaults to the highest cell. The lowest character is reserved for
    zero. Spaces pad the left until there are enough samples. The whole line is shaded while its newest value is a
    lower bound. Otherwise lower bounds are gaps, because solid bars would show a dip that may not have happened.
    """
    cells = _cell_values(values, width, shape)
    highest = top or _highest(cells)
    is_partial = isinstance(next((value for value in reversed(cells) if value is not None), None), LowerBound)
    ramp = (_LOWER_BOUND_RAMPS if is_partial else _RAMPS)[shape.glyphs]
    gap = _GAPS[shape.glyphs]
    text = "".join(
        gap
        if value is None or (isinstance(value, LowerBound) and not is_partial)
        else ramp[_level(value, highest, len(ramp) - 1)]
        for value in cells
    )
    return text.rjust(max(0, width), _PADDING)


def colour_sparkline(drawn: str) -> Line:
    """Give a sparkline its one colour."""
    return (TextRun(drawn, sparkline_tone(drawn)),)


@lru_cache(maxsize=1_024)
def sparkline_tone(drawn: str) -> Tone:
    """Return a bright tone for a sparkline that shows a change, and a dim one for a steady sparkline."""
    levels = [_LEVELS[bar] for bar in drawn if bar in _LEVELS]
    return Tone.ACCENT if levels and max(levels) - min(levels) >= _MIN_CHANGE else Tone.STEADY


def peak(values: Values, width: int, *, shape: SparkShape = SQUEEZED) -> float:
    """Return the highest cell value of a sparkline.

    Use the highest peak of several sparklines as their common `top`.
    """
    return _highest(_cell_values(values, width, shape))


@lru_cache(maxsize=1_024)
def rate_cell(
    number: str,
    values: Values,
    width: int = SPARK_WIDTH,
    *,
    top: float | None = None,
    number_width: int = NUMBER_WIDTH,
    tone: Tone = Tone.NORMAL,
    shape: SparkShape = SQUEEZED,
) -> Line:
    """Return a table cell with a number and its sparkline, sized to match `rate_column`.

    The result is cached because most topics in most clusters are idle and look the same.
    """
    number_run = TextRun(f"{fit(number, number_width, Align.RIGHT)} ", tone)
    return number_run, *colour_sparkline(render_sparkline(values, width, top=top, shape=shape))


def rate_column(
    key: str,
    title: str,
    *,
    number_width: int = NUMBER_WIDTH,
    spark_width: int = SPARK_WIDTH,
    rank: int = 0,
) -> ColumnSpec:
    """Return the spec of a column of rate cells, with its title aligned over the numbers."""
    heading = fit(title, number_width, Align.RIGHT)
    return ColumnSpec(key, heading, number_width + 1 + spark_width, rank=rank, spark_width=spark_width)


def _cell_values(values: Values, width: int, shape: SparkShape) -> Sequence[float | None]:
    """Aggregate samples into at most `width` cell values, with None for gaps."""
    count = len(values)
    if width <= 0 or not count:
        return ()
    if not shape.per_cell and count > width:
        bounds = [cell * count // width for cell in range(width + 1)]
    elif shape.per_cell > 1:
        bounds = [*_cell_starts(count, width, shape), count]
    else:
        return [value if value is not None and isfinite(value) else None for value in values[-width:]]
    return [_aggregate(values[start:end], shape.fold) for start, end in pairwise(bounds)]


def _cell_starts(count: int, width: int, shape: SparkShape) -> list[int]:
    """Return the index of the first sample in each cell.

    Cells start at sequence numbers that are multiples of `per_cell`, so the oldest cell may have fewer samples.
    """
    newest = count - 1 if shape.newest is None else shape.newest
    last = count - 1 - newest % shape.per_cell
    starts = range(last - shape.per_cell * (width - 1), last + 1, shape.per_cell)
    return [max(0, start) for start in starts if start + shape.per_cell > 0]


def _aggregate(samples: Iterable[float | None], fold: Aggregation) -> float | None:
    """Return the mean or maximum of the finite samples, or None if there are none."""
    known = [value for value in samples if value is not None and isfinite(value)]
    if not known:
        return None
    return with_origin_of(known, max(known) if fold is Aggregation.MAX else sum(known) / len(known))


def _level(value: float, highest: float, steps: int) -> int:
    """Scale a value to a bar height from 0 to `steps`. No positive value maps to 0."""
    if value <= 0:
        return 0
    return steps if value >= highest else ceil(value / highest * steps) or 1


def _highest(cells: Sequence[float | None]) -> float:
    """Return the highest cell value, ignoring gaps, or 0 if there is none."""
    return max((value for value in cells if value is not None), default=0.0)
