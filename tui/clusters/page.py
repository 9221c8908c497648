"""The layout of the cluster list as lines for any screen size: the table, the 24-hour bars and the panels."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from textual.geometry import Region

from ktui.adapters.common.formats import counted
from ktui.frozen import frozen
from ktui.tui.clusters import rows
from ktui.tui.clusters.day_bar import LEGEND, day_bar, hour_labels
from ktui.tui.clusters.details import cluster_panel, others_panel
from ktui.tui.clusters.summary import ClusterHealth, ClusterSummary
from ktui.tui.clusters.watched import PERIOD_S
from ktui.tui.problems.lines import KeyLookup
from ktui.tui.text.formats import number
from ktui.tui.text.names import short_name
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.panels.panel import Panel, PlacedPanel, bottom_border, inner_width, row_text, top_border
from ktui.widgets.tables.columns import PlacedColumn
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, cut_start, fit, fit_line

HEADER_ROWS: Final = 3
"""The number of rows above the table: the title, a blank line and the column headings."""
WIDE_LAYOUT_WIDTH: Final = 120
MIN_PANEL_HEIGHT: Final = 6
MAX_PANEL_HEIGHT: Final = 10
_DAY_SECTION_EXTRA_ROWS: Final = 3
_DAY_LABEL: Final = "last 24h  "


@frozen
class ClusterListData:
    """All the data from which the cluster list is rendered."""

    everything: Sequence[ClusterSummary]
    shown: Sequence[ClusterSummary]
    """The clusters that match the filter, in display order."""
    selected: str | None
    now: float
    times: TimeFormatter
    key: KeyLookup
    """A function that returns the console's key for a command."""
    notes: Sequence[str] = ()
    """The notes next to the title: the filter, the sort order and the number of hidden clusters."""

    @property
    def names(self) -> tuple[str, ...]:
        """Return the names of all clusters."""
        return tuple(summary.name for summary in self.everything)


class PageLine(NamedTuple):
    """One rendered line of the cluster list."""

    line: Line = ()
    cluster: str | None = None
    """The name of the cluster whose row this line belongs to, if any."""


@dataclass
class ScrollPosition:
    """The index of the first visible line of the table."""

    top: int = 0


def render_page(facts: ClusterListData, width: int, height: int, scroll: ScrollPosition) -> list[PageLine]:
    """Render the whole cluster list for a screen size, updating `scroll` to keep the selection visible."""
    name_width = rows.name_width(facts.everything, width)
    table, placed = _render_table(facts, name_width, width, with_day=False)
    spare = (
        height - HEADER_ROWS - len(table) - 1 - MIN_PANEL_HEIGHT - (2 if width >= WIDE_LAYOUT_WIDTH else 0)
    )
    has_days = bool(facts.shown) and spare >= len(facts.shown) + _DAY_SECTION_EXTRA_ROWS
    if not has_days:
        table, placed = _render_table(facts, name_width, width, with_day=True)
    has_panel = height >= HEADER_ROWS + 2 * MIN_PANEL_HEIGHT
    table_height = height - HEADER_ROWS - (MIN_PANEL_HEIGHT + 1 if has_panel else 0)
    lines = [PageLine(_title_line(facts, width)), PageLine(), PageLine(rows.header(placed))]
    lines += _visible_lines(table, facts.selected, table_height, scroll)
    if has_days:
        lines += map(PageLine, _day_section(facts, name_width, width))
    has_day = has_days or any(column.spec.key == "day" for column in placed)
    if has_panel:
        panel_height = min(MAX_PANEL_HEIGHT, height - len(lines) - 1)
        lines += map(PageLine, [(), *_render_panels(facts, width, panel_height, with_day=not has_day)])
    return lines


def _render_table(
    facts: ClusterListData, name_width: int, width: int, *, with_day: bool
) -> tuple[list[PageLine], tuple[PlacedColumn, ...]]:
    """Return the table's lines and its column layout. An empty table gets a placeholder line."""
    placed = rows.columns(name_width, width, with_day=with_day)
    table = [
        PageLine(line, summary.name)
        for summary in facts.shown
        for line in rows.cluster_lines(summary, placed, facts.times, facts.now, facts.names)
    ]
    empty = "No clusters match the filter." if facts.everything else "No clusters. Press n to add one."
    return table or [PageLine((TextRun(f"   {empty}", Tone.MUTED),))], placed


def _visible_lines(
    table: list[PageLine], selected: str | None, height: int, scroll: ScrollPosition
) -> list[PageLine]:
    """Return the table lines that fit in `height`, scrolling so that the selected cluster is fully visible.

    If the table does not fit, the last line counts the clusters above and below.
    """
    if len(table) <= height:
        scroll.top = 0
        return table
    height = max(1, height - 1)
    selected_rows = [index for index, line in enumerate(table) if line.cluster == selected] or [0]
    scroll.top = min(max(scroll.top, selected_rows[-1] - height + 1), selected_rows[0], len(table) - height)
    visible = table[scroll.top : scroll.top + height]
    visible_clusters = {line.cluster for line in visible}
    above, below = (
        {line.cluster for line in part} - visible_clusters
        for part in (table[: scroll.top], table[scroll.top :])
    )
    more = [f"{arrow} {number(len(names))} more" for arrow, names in (("↑", above), ("↓", below)) if names]
    return [*visible, PageLine((TextRun(f"   {'   '.join(more)}", Tone.MUTED),))]


def _title_line(facts: ClusterListData, width: int) -> Line:
    """Return the title line with the health counts and the time. The counts ignore the filter."""
    everything = facts.everything
    left: Line = (TextRun(counted(len(everything), "cluster"), Tone.TITLE),)
    left += tuple(TextRun(f"   {note}", Tone.MUTED) for note in facts.notes)
    right: list[TextRun] = []
    if unhealthy := [summary.health for summary in everything if summary.needs_attention]:
        text = f"{len(unhealthy)} {'needs' if len(unhealthy) == 1 else 'need'} attention   "
        right.append(TextRun(text, Tone.BAD if ClusterHealth.RED in unhealthy else Tone.WARN))
    if unknown := sum(
        ClusterHealth.SILENT <= summary.health <= ClusterHealth.NEEDS_LOGIN for summary in everything
    ):
        right.append(TextRun(f"{unknown} unknown   "))
    if everything and all(summary.health is ClusterHealth.HEALTHY for summary in everything):
        right.append(TextRun("all healthy   ", Tone.GOOD))
    if width >= WIDE_LAYOUT_WIDTH:
        right.append(TextRun(f"polled every {PERIOD_S:g}s   ", Tone.MUTED))
    right.append(TextRun(f"{facts.times.to_datetime(facts.now):%H:%M %Z}", Tone.MUTED))
    return (*fit_line(left, max(0, width - cell_width(tuple(right)) - 1)), TextRun(" "), *right)


def _day_section(facts: ClusterListData, name_width: int, width: int) -> Iterator[Line]:
    """Yield the "Last 24 hours" section: a heading, a bar for each cluster and the hour labels."""
    cells = max(1, width - rows.GUTTER - name_width - 3)
    yield ()
    yield _panel_heading(
        PlacedPanel(Panel((TextRun("Last 24 hours", Tone.TITLE),), LEGEND), Region(0, 0, width, 1), False)
    )
    for summary in facts.shown:
        tone = Tone.TITLE if summary.name == facts.selected else Tone.MUTED
        name = fit(short_name(summary.name, facts.names, name_width, cut_start), name_width)
        yield (TextRun(f"{'':{rows.GUTTER}}{name}  ", tone), *day_bar(summary, facts.now, cells))
    yield (
        TextRun(
            " " * (rows.GUTTER + name_width + 2) + hour_labels(facts.times, facts.now, cells), Tone.MUTED
        ),
    )


def _render_panels(facts: ClusterListData, width: int, height: int, *, with_day: bool) -> list[Line]:
    """Render the selected cluster's panel and, on a wide screen, the panel of the other clusters next to it."""
    selected = next((summary for summary in facts.shown if summary.name == facts.selected), None)
    if selected is None:
        return []
    is_wide = width >= WIDE_LAYOUT_WIDTH
    region = Region(0, 0, width // 2 if is_wide else width, height)
    size = inner_width(region.width, is_boxed=is_wide), height - (2 if is_wide else 1)
    day: Line = ()
    if with_day:
        day = (
            TextRun(_DAY_LABEL, Tone.MUTED),
            *day_bar(selected, facts.now, max(1, size[0] - len(_DAY_LABEL))),
        )
    selected_panel = cluster_panel(selected, facts.times, facts.now, facts.key, size=size, day=day)
    if not is_wide:
        return list(_panel_lines(PlacedPanel(selected_panel, region, is_boxed=False)))
    has_watcher = any(summary.watcher.current(facts.now) for summary in facts.everything)
    others = [summary for summary in facts.shown if summary is not selected]
    other_panel = others_panel(others, facts.key, size=size, has_watcher=has_watcher)
    placed_other = PlacedPanel(other_panel, Region(0, 0, width - region.width - 1, height))
    return [
        (*left, TextRun(" "), *right)
        for left, right in zip(
            _panel_lines(PlacedPanel(selected_panel, region)), _panel_lines(placed_other), strict=True
        )
    ]


def _panel_heading(placed: PlacedPanel) -> Line:
    """Return the top line of a panel, with its title."""
    start, title, rest = top_border(placed)
    return (*start, TextRun(" "), *title, TextRun(" "), *rest)


def _panel_lines(placed: PlacedPanel) -> Iterator[Line]:
    """Yield the lines of a panel: its heading, its rows and, if it is boxed, its borders."""
    side = (TextRun("│", placed.panel.tone),) if placed.is_boxed else ()
    yield _panel_heading(placed)
    for row in range(placed.row_count):
        yield (*side, TextRun(" "), *row_text(placed, row), TextRun("  "), *side)
    if placed.is_boxed:
        yield bottom_border(placed)
