"""Plot curves and axes with plotext.

This is the only module that imports plotext, and it does so on first use.
"""

import importlib
import re
import sys
from collections.abc import Iterable, Sequence
from functools import cache
from itertools import groupby
from types import ModuleType
from typing import Any, Final

from ktui.frozen import frozen
from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate, PastRate
from ktui.widgets.charts.chart_axes import AxisTick
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Tone

type Ink = Tone | int
"""The colour of a piece of a chart: a tone, or the number of a series."""
type InkPiece = tuple[str, Ink]

FIRST_COLOUR: Final = 16
COLOURS: Final = 240
"""The number of series colours. Series n is drawn in terminal colour 16 + n, which identifies it in plotext's output.
"""
DOCUMENTATION: Final = "plotext._doc.doc"
_COLOUR_CHANGE: Final = re.compile(r"\x1b\[(?:0|38;5;(\d+))m")


class PlottingUnavailableError(Exception):
    """Raised when plotext is not installed or has no compiled extension for this machine."""


@frozen
class Curve:
    """A series in axis coordinates: stretches of connected points, and the points that carry its letter."""

    polylines: Sequence[Sequence[tuple[float, float]]]
    letter: str = ""
    letters_at: Sequence[tuple[float, float]] = ()


@frozen
class AxesFrame:
    """The limits and ticks of both axes."""

    x_limits: tuple[float, float]
    y_limits: tuple[float, float]
    x_ticks: Sequence[AxisTick]
    y_ticks: Sequence[AxisTick]


def plot(
    curves: Sequence[Curve], frame: AxesFrame, width: int, height: int, *, glyphs: Glyphs = Glyphs.BLOCKS
) -> list[list[InkPiece]]:
    """Plot curves and axes as `height` lines of `width` cells.

    The axes and their labels are muted, and each curve's ink is its index. The tick labels take up the last
    line and, on the left, the width of the longest y label.
    """
    plotext = _import_plotext()
    # plotext has one global figure, which is limited to the terminal's size by default.
    plotext.terminal.limit(False, False)
    figure = plotext.figure
    figure.clear()
    figure.theme("colorless")
    figure.plot_size(width, height)
    figure.axes(False, side=1)
    _set_ruler(figure.ruler(0, 0), frame.x_limits, frame.x_ticks)
    _set_ruler(figure.ruler(1, 0), frame.y_limits, frame.y_ticks)
    for number, curve in enumerate(curves):
        _draw_curve(plotext, curve, number, glyphs)
    for number, curve in enumerate(curves):
        if curve.letter and curve.letters_at:
            marker = _marker(plotext, curve.letter, number)
            coordinates = [x for x, _ in curve.letters_at], [y for _, y in curve.letters_at]
            figure.draw(figure.signal(*coordinates, marker=marker))
    text: str = figure.build().string()
    figure.clear()
    return [list(_parse_colours(line)) for line in text.splitlines()]


@cache
def _import_plotext() -> ModuleType:
    """Import plotext without its documentation module, which accounts for 80% of the import time.

    Raises `PlottingUnavailableError` if the import fails.
    """
    is_stubbed = DOCUMENTATION not in sys.modules
    if is_stubbed:
        sys.modules[DOCUMENTATION] = _DocumentationStub(DOCUMENTATION)
    try:
        return importlib.import_module("plotext")
    except ImportError as error:
        raise PlottingUnavailableError(str(error).partition("\n")[0]) from error
    finally:
        if is_stubbed:
            del sys.modules[DOCUMENTATION]


class _DocumentationStub(ModuleType):
    """An empty stand-in for plotext's slow documentation module."""

    docs: None = None


def _set_ruler(ruler: Any, limits: tuple[float, float], ticks: Sequence[AxisTick]) -> None:
    """Set the limits and ticks of a plotext axis."""
    ruler.lim(*limits)
    ruler.ticks([tick.at for tick in ticks], [tick.label for tick in ticks])


def _marker(plotext: Any, symbol: str, number: int) -> Any:
    """Return a plotext marker in the colour that identifies series `number`."""
    return plotext.marker(symbol, plotext.pixel(foreground=FIRST_COLOUR + number % COLOURS))


def _draw_curve(plotext: Any, curve: Curve, number: int, glyphs: Glyphs) -> None:
    """Add a curve to the plotext figure, with its past dotted, and its lower bounds and estimates shaded."""
    live, past, shaded = (
        ("hd", "braille", "░") if glyphs is Glyphs.BLOCKS else (curve.letter or "*", ":", "/")
    )
    symbols: dict[type, str] = {PastRate: past, PastEstimate: shaded, LowerBound: shaded}
    parts: dict[str, list[list[tuple[float, float]]]] = {past: [], live: [], shaded: []}
    for segment in curve.polylines:
        for symbol, points in groupby(segment, lambda point: symbols.get(type(point[1]), live)):
            parts[symbol].append([(x, float(y)) for x, y in points])
    for symbol, segments in parts.items():
        _draw_segments(plotext, segments, _marker(plotext, symbol, number))


def _draw_segments(plotext: Any, segments: Sequence[Sequence[tuple[float, float]]], marker: Any) -> None:
    """Draw a line through each polyline, leaving gaps between them."""
    points = [point for segment in segments for point in segment]
    if not points:
        return
    signal = plotext.figure.signal([x for x, _ in points], [y for _, y in points], marker=marker).lines()
    segment_start = 0
    for segment in segments:
        signal.line(segment_start, False)
        segment_start += len(segment)
    plotext.figure.draw(signal)


def _parse_colours(line: str) -> Iterable[InkPiece]:
    """Split a line of plotext output at its colour escapes into (text, ink) pieces."""
    parts = _COLOUR_CHANGE.split(line)
    ink: Ink = Tone.MUTED
    for index, part in enumerate(parts):
        if index % 2:
            ink = Tone.MUTED if part is None else int(part) - FIRST_COLOUR
        elif part:
            yield part, ink
