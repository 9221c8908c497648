"""Charts a result against cluster size, with one line per tool and logarithmic axes."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from html import escape
from math import ceil, floor, log10
from typing import Any, Final

from tests.benchmarks.peers.figures import BASELINE, ROWS
from tests.benchmarks.peers.table import COLUMNS, format_number

WIDTH = 860
HEIGHT = 420
LEFT = 70
RIGHT = 190
TOP = 50
BOTTOM = 60
PAGE = "#121212"
INK = "#dadada"
MUTED = "#9e9e9e"
RULE = "#303030"
COLOURS: Final = {
    "ktui": "#5fafff",
    "kaskade": "#ffaf5f",
    "kafui": "#d7afff",
    "kcat": "#87d787",
    "Kafka's tools": "#ff8787",
    BASELINE: "#9e9e9e",
}
FONT: Final = "system-ui, 'Segoe UI', Helvetica, Arial, sans-serif"
CLOSEST: Final = 16
"""The minimum distance between the labels of two lines."""


@dataclass(frozen=True, slots=True)
class Curve:
    """A row of the tables, drawn against the size of the cluster."""

    row: str
    file: str


CURVES: Final = (
    Curve("first_row", "benchmark-first-row"),
    Curve("listing", "benchmark-listing"),
    Curve("memory", "benchmark-memory"),
)

Points = list[tuple[float, float]]


@dataclass(frozen=True, slots=True)
class _Axis:
    """A logarithmic axis that spans whole powers of ten."""

    low: int
    high: int
    start: float
    end: float

    @staticmethod
    def over(values: list[float], start: float, end: float) -> _Axis:
        low = floor(log10(min(values)))
        return _Axis(low, max(low + 1, ceil(log10(max(values)))), start, end)

    def at(self, value: float) -> float:
        share = (log10(value) - self.low) / (self.high - self.low)
        return self.start + share * (self.end - self.start)

    @property
    def marks(self) -> list[float]:
        return [10.0**power for power in range(self.low, self.high + 1)]


def series(document: Mapping[str, Any], row: str) -> dict[str, Points]:
    """Return each tool's (partitions, value) points for the KRaft clusters, which cover all sizes."""
    found: dict[str, Points] = {}
    for cluster in document["places"].values():
        if cluster["mode"] == "kraft":
            for tool, value in cluster["rows"].get(row, {}).items():
                if not isinstance(value, str) and value > 0:
                    found.setdefault(tool, []).append((cluster["partitions"], value))
    return {tool: sorted(found[tool]) for tool in COLUMNS if tool in found}


def chart_svg(document: Mapping[str, Any], curve: Curve) -> str:
    """Return the chart as a self-contained SVG document."""
    drawn = series(document, curve.row)
    points = [point for line in drawn.values() for point in line]
    across = _Axis.over([x for x, _ in points], LEFT, WIDTH - RIGHT)
    up = _Axis.over([y for _, y in points], HEIGHT - BOTTOM, TOP)
    row = ROWS[curve.row]
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" width="{WIDTH}" height="{HEIGHT}">',
        f'<rect width="100%" height="100%" fill="{PAGE}"/>',
        f'<g font-family="{FONT}" font-size="13">',
        _text(LEFT, 26, f"{row.name[0].upper()}{row.name[1:]}, {row.unit}", INK, size=16),
        *_grid(across, up),
        _text((LEFT + WIDTH - RIGHT) / 2, HEIGHT - 16, "partitions", MUTED, anchor="middle"),
        *_lines(drawn, across, up),
        "</g>",
        "</svg>",
    ]
    return "\n".join(parts) + "\n"


def _grid(across: _Axis, up: _Axis) -> Iterator[str]:
    for mark in up.marks:
        y = up.at(mark)
        yield f'<path d="M{LEFT} {y:.1f}H{WIDTH - RIGHT}" stroke="{RULE}"/>'
        yield _text(LEFT - 8, y + 4, f"{mark:g}" if mark < 1 else f"{mark:,.0f}", MUTED, anchor="end")
    for mark in across.marks:
        yield _text(across.at(mark), HEIGHT - BOTTOM + 20, f"{mark:,.0f}", MUTED, anchor="middle")


def _lines(drawn: Mapping[str, Points], across: _Axis, up: _Axis) -> Iterator[str]:
    """Yield each tool's line with a label at its end, keeping the labels apart."""
    taken: list[float] = []
    for tool, points in sorted(drawn.items(), key=lambda item: up.at(item[1][-1][1])):
        positions = [(across.at(x), up.at(y)) for x, y in points]
        path = "L".join(f"{x:.1f} {y:.1f}" for x, y in positions)
        colour = COLOURS[tool]
        width = 3 if tool == "ktui" else 2
        yield f'<path d="M{path}" fill="none" stroke="{colour}" stroke-width="{width}"/>'
        yield from (
            f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{width + 1}" fill="{colour}"/>' for x, y in positions
        )
        x, y = positions[-1]
        y = max(y, taken[-1] + CLOSEST) if taken else y
        taken.append(y)
        yield _text(x + 12, y + 4, f"{tool}  {format_number(points[-1][1])}", colour)


def _text(x: float, y: float, text: str, colour: str, *, anchor: str = "start", size: int = 13) -> str:
    return (
        f'<text x="{x:.1f}" y="{y:.1f}" fill="{colour}" text-anchor="{anchor}" font-size="{size}">'
        f"{escape(text)}</text>"
    )
