"""The layout of the overview panels.

The panels fill the terminal. If they do not all fit, the least important ones are dropped.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from textual.geometry import Region, Size

from ktui.adapters.timeline.milestones import with_milestones
from ktui.frozen import frozen
from ktui.tui.text._traffic_changes import leading_changes, notable_changes
from ktui.tui.views.overview._changed_topics import changed_topics
from ktui.tui.views.overview.broker_panel import broker_panel, preferred_broker_rows
from ktui.tui.views.overview.event_panel import event_panel
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.tui.views.overview.group_panel import folded_group_rows, group_panel
from ktui.tui.views.overview.health_panel import essential_row_count, health_panel
from ktui.tui.views.overview.traffic import busiest_topics_panel, chart_panel, largest_topics_panel
from ktui.widgets.panels.panel import Panel, PlacedPanel, inner_width

BOXED_MIN_WIDTH: Final = 100
"""The terminal width from which panels are drawn side by side in boxes."""
WIDE_MIN_WIDTH: Final = 140
"""The terminal width from which the chart gets a larger share of its band."""
MIN_BELOW_HEIGHT: Final = 5
"""The minimum height of a band's `below` panel, including its border."""
MAX_BROKER_ROWS: Final = 30
PREFERRED_CHART_ROWS: Final = 14
PREFERRED_EVENT_ROWS: Final = 8
PREFERRED_LIST_ROWS: Final = 10

PanelFactory = Callable[[OverviewFacts, int, int], Panel]
"""A function that builds a panel from the facts, a width in cells and a number of rows."""


@frozen
class PanelBand:
    """A horizontal strip of panels, each with its share of the width.

    `least` is the minimum number of rows and `wanted` is the preferred number.
    """

    panels: Sequence[tuple[float, PanelFactory]]
    least: int
    wanted: int
    rank: int
    """The drop priority. The band with the highest rank is dropped first when space runs out."""
    below: PanelFactory | None = None
    """An extra panel that is shown under the last panel if the band is taller than `enough` rows."""
    enough: int = 0


def lay_out_panels(facts: OverviewFacts, size: Size) -> tuple[PlacedPanel, ...]:
    """Build the overview panels and position them in an area of the given size."""
    is_boxed = size.width >= BOXED_MIN_WIDTH
    bands = list(_wide_bands(facts, size.width) if is_boxed else _narrow_bands(facts, size))
    frames = [2 if is_boxed and band.wanted else 1 for band in bands]
    has_traffic = any(value for _, value in facts.curve)
    heights = _allocate_heights(bands, frames, size.height, growing=1 if has_traffic or not is_boxed else 2)
    placed: list[PlacedPanel] = []
    y = 0
    for band, frame, rows in zip(bands, frames, heights, strict=True):
        if rows is not None:
            placed += _place_band(facts, band, Region(0, y, size.width, rows + frame), is_boxed=frame == 2)
            y += rows + frame
    return tuple(placed)


def _build_health_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Adapt `health_panel` to the `PanelFactory` signature by ignoring `rows`."""
    return health_panel(facts, width)


def _health_band(facts: OverviewFacts, width: int) -> PanelBand:
    """Return the full-width band that holds the health panel."""
    rows = len(health_panel(facts, width).rows)
    return PanelBand(
        [(1.0, _build_health_panel)], min(rows, max(3, essential_row_count(facts, width))), rows, 0
    )


def _wide_bands(facts: OverviewFacts, width: int) -> Iterator[PanelBand]:
    """Yield the bands for a wide terminal, where panels are side by side."""
    yield _health_band(facts, width)
    broker_rows = min(preferred_broker_rows(facts.snapshot.brokers), MAX_BROKER_ROWS)
    chart_share = 0.58 if width < WIDE_MIN_WIDTH else 0.62
    columns = [(chart_share, chart_panel), (1 - chart_share, broker_panel)]
    yield PanelBand(
        columns,
        5,
        PREFERRED_CHART_ROWS,
        1,
        below=largest_topics_panel if facts.busiest else None,
        enough=broker_rows,
    )
    topics = {*leading_changes(facts.rates, facts.snapshot.topics), *(busy.name for busy in facts.busiest)}
    list_rows = max(len(topics or facts.largest), len(facts.groups.listed), 3)
    yield PanelBand(
        [(0.56, busiest_topics_panel), (0.44, group_panel)], 3, min(PREFERRED_LIST_ROWS, list_rows), 2
    )
    yield PanelBand([(1.0, event_panel)], 1, _preferred_event_rows(facts), 3)


def _narrow_bands(facts: OverviewFacts, size: Size) -> Sequence[PanelBand]:
    """Return the bands for a narrow terminal, with one panel per band. Changed topics get the first spare rows."""
    health, group_rows = _health_band(facts, size.width), folded_group_rows(facts, 3)
    above = [
        PanelBand([(1.0, chart_panel)], 3, 4, 2),
        PanelBand([(1.0, broker_panel)], min(3, max(1, len(facts.snapshot.brokers))), 4, 1),
        PanelBand([(1.0, group_panel)], min(2, group_rows), group_rows, 3),
    ]
    events = PanelBand([(1.0, event_panel)], 1, 3, 5)
    room = size.height - health.wanted - 2 - sum(band.least + 1 for band in (*above, events))
    changed = min(3, len(changed_topics(facts)))
    if changed and not with_milestones(facts.timeline):  # The Events panel would only repeat them.
        room += events.least + 1
    topics = PanelBand([(1.0, busiest_topics_panel)], max(2, min(room, 2 + changed)), 4 + changed, 4)
    return health, *above, topics, events


def _preferred_event_rows(facts: OverviewFacts) -> int:
    """Return the preferred number of rows for the events panel."""
    changes = notable_changes(facts.rates, facts.snapshot.topics)
    return max(2, min(PREFERRED_EVENT_ROWS, len(with_milestones(facts.timeline)) + len(changes)))


def _allocate_heights(
    bands: Sequence[PanelBand], frames: Sequence[int], height: int, *, growing: int
) -> list[int | None]:
    """Return the number of rows for each band, or None for a band that does not fit.

    Once every band has its preferred height, the band at position `growing` gets the remaining rows.
    """
    rows: list[int | None] = [band.least for band in bands]

    def remaining() -> int:
        taken = (
            band_rows + frame for band_rows, frame in zip(rows, frames, strict=True) if band_rows is not None
        )
        return height - sum(taken)

    for index in sorted(range(len(bands)), key=lambda position: -bands[position].rank):
        if remaining() < 0 and index:
            rows[index] = None
    shown = [position for position, band_rows in enumerate(rows) if band_rows is not None]
    while remaining() > 0:
        too_short = [position for position in shown if (rows[position] or 0) < bands[position].wanted]
        for position in too_short or shown[growing : growing + 1] or shown:
            if remaining() > 0:
                rows[position] = (rows[position] or 0) + 1
    return rows


def _place_band(
    facts: OverviewFacts, band: PanelBand, region: Region, *, is_boxed: bool
) -> Iterator[PlacedPanel]:
    """Build the panels of a band and yield each with its part of `region`."""

    def build(factory: PanelFactory, area: Region) -> PlacedPanel:
        rows = area.height - (2 if is_boxed else 1)
        return PlacedPanel(factory(facts, inner_width(area.width, is_boxed=is_boxed), rows), area, is_boxed)

    x = 0
    for share, factory in band.panels[:-1]:
        width = int(region.width * share)
        yield build(factory, Region(x, region.y, width, region.height))
        x += width + 1
    last = Region(x, region.y, region.width - x, region.height)
    spare = region.height - band.enough - 2
    if band.below is None or spare < MIN_BELOW_HEIGHT:
        yield build(band.panels[-1][1], last)
        return
    above, below = last.split_horizontal(last.height - spare)
    yield build(band.panels[-1][1], above)
    yield build(band.below, below)
