"""The layout of the cluster list as lines for any screen size: the table, the 24-hour bars and the panels."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from textual.geometry import Region

from ktui.frozen import frozen
from ktui.tui.clusters import rows
from ktui.tui.clusters.day_bar import LEGEND, day_bar, hours
from ktui.tui.clusters.details import cluster_panel, others_panel
from ktui.tui.clusters.glance import Glance, Health
from ktui.tui.clusters.watched import PERIOD_S
from ktui.tui.problems.lines import KeyOf
from ktui.tui.text.formats import counted, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.widgets.panels.panel import Panel, PlacedPanel, foot_line, head_line, inner_width, row_text
from ktui.widgets.tables.columns import Placed
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cell_width, cut_start, fit, fit_line

TOP: Final = 3
"""The number of rows above the table: the title, a blank line and the column headings."""
WIDE: Final = 120
LEAST_PANEL: Final = 6
MOST_PANEL: Final = 10
_AROUND_DAYS: Final = 3
_DAY_LABEL: Final = "last 24h  "


@frozen
class Facts:
    """All the data from which the cluster list is rendered."""

    everything: Sequence[Glance]
    shown: Sequence[Glance]
    """The clusters that match the filter, in display order."""
    selected: str | None
    now: float
    times: Times
    key: KeyOf
    """A function that returns the console's key for a command."""
    remarks: Sequence[str] = ()
    """The notes next to the title: the filter, the sort order and the number of hidden clusters."""


class PageLine(NamedTuple):
    """One rendered line of the cluster list."""

    line: Line = ()
    cluster: str | None = None
    """The name of the cluster whose row this line belongs to, if any."""


@dataclass
class Scroll:
    """The index of the first visible line of the table."""

    top: int = 0


def page(facts: Facts, width: int, height: int, scroll: Scroll) -> list[PageLine]:
    names = rows.name_width(facts.everything, width)
    table, placed = _table(facts, names, width, with_day=False)
    spare = height - TOP - len(table) - 1 - LEAST_PANEL - (2 if width >= WIDE else 0)
    has_days = bool(facts.shown) and spare >= len(facts.shown) + _AROUND_DAYS
    if not has_days:
        table, placed = _table(facts, names, width, with_day=True)
    has_panel = height >= TOP + 2 * LEAST_PANEL
    room = height - TOP - (LEAST_PANEL + 1 if has_panel else 0)
    lines = [PageLine(_title(facts, width)), PageLine(), PageLine(rows.header(placed))]
    lines += _in_sight(table, facts.selected, room, scroll)
    if has_days:
        lines += map(PageLine, _days(facts, names, width))
    has_day = has_days or any(one.spec.key == "day" for one in placed)
    if has_panel:
        left = min(MOST_PANEL, height - len(lines) - 1)
        lines += map(PageLine, [(), *_panels(facts, width, left, with_day=not has_day)])
    return lines


def _table(
    facts: Facts, names: int, width: int, *, with_day: bool
) -> tuple[list[PageLine], tuple[Placed, ...]]:
    """Return the table's lines and its column layout. An empty table gets a placeholder line."""
    placed = rows.columns(names, width, with_day=with_day)
    table = [
        PageLine(line, glance.name)
        for glance in facts.shown
        for line in rows.cluster_lines(glance, placed, facts.times, facts.now)
    ]
    empty = "No clusters match the filter." if facts.everything else "No clusters. Press n to add one."
    return table or [PageLine((Run(f"   {empty}", Tone.MUTED),))], placed


def _in_sight(table: list[PageLine], selected: str | None, room: int, scroll: Scroll) -> list[PageLine]:
    """Return the table lines that fit in `height`, scrolling so that the selected cluster is fully visible.

    If the table does not fit, the last line counts the clusters above and below.
    """
    if len(table) <= room:
        scroll.top = 0
        return table
    room = max(1, room - 1)
    own = [at for at, one in enumerate(table) if one.cluster == selected] or [0]
    scroll.top = min(max(scroll.top, own[-1] - room + 1), own[0], len(table) - room)
    seen = table[scroll.top : scroll.top + room]
    here = {one.cluster for one in seen}
    above, below = (
        {one.cluster for one in part} - here for part in (table[: scroll.top], table[scroll.top :])
    )
    more = [f"{sign} {number(len(names))} more" for sign, names in (("↑", above), ("↓", below)) if names]
    return [*seen, PageLine((Run(f"   {'   '.join(more)}", Tone.MUTED),))]


def _title(facts: Facts, width: int) -> Line:
    """Return the title line with the health counts and the time. The counts ignore the filter."""
    everything = facts.everything
    left: Line = (Run(counted(len(everything), "cluster"), Tone.TITLE),)
    left += tuple(Run(f"   {remark}", Tone.MUTED) for remark in facts.remarks)
    right: list[Run] = []
    if unwell := [one.health for one in everything if one.needs_attention]:
        words = f"{len(unwell)} {'needs' if len(unwell) == 1 else 'need'} attention   "
        right.append(Run(words, Tone.BAD if Health.RED in unwell else Tone.WARN))
    if unknown := sum(Health.SILENT <= one.health <= Health.NEEDS_LOGIN for one in everything):
        right.append(Run(f"{unknown} unknown   "))
    if everything and all(one.health is Health.WELL for one in everything):
        right.append(Run("all healthy   ", Tone.GOOD))
    if width >= WIDE:
        right.append(Run(f"polled every {PERIOD_S:g}s   ", Tone.MUTED))
    right.append(Run(f"{facts.times.moment(facts.now):%H:%M %Z}", Tone.MUTED))
    return (*fit_line(left, max(0, width - cell_width(tuple(right)) - 1)), Run(" "), *right)


def _days(facts: Facts, names: int, width: int) -> Iterator[Line]:
    """Yield the "Last 24 hours" section: a heading, a bar for each cluster and the hour labels."""
    cells = max(1, width - rows.GUTTER - names - 3)
    yield ()
    yield _head(
        PlacedPanel(Panel((Run("Last 24 hours", Tone.TITLE),), LEGEND), Region(0, 0, width, 1), False)
    )
    for glance in facts.shown:
        tone = Tone.TITLE if glance.name == facts.selected else Tone.MUTED
        name = fit(cut_start(safe(glance.name), names), names)
        yield (Run(f"{'':{rows.GUTTER}}{name}  ", tone), *day_bar(glance, facts.now, cells))
    yield (Run(" " * (rows.GUTTER + names + 2) + hours(facts.times, facts.now, cells), Tone.MUTED),)


def _panels(facts: Facts, width: int, height: int, *, with_day: bool) -> list[Line]:
    """Render the selected cluster's panel and, on a wide screen, the panel of the other clusters next to it."""
    glance = next((one for one in facts.shown if one.name == facts.selected), None)
    if glance is None:
        return []
    is_wide = width >= WIDE
    region = Region(0, 0, width // 2 if is_wide else width, height)
    size = inner_width(region.width, is_boxed=is_wide), height - (2 if is_wide else 1)
    day: Line = ()
    if with_day:
        day = (Run(_DAY_LABEL, Tone.MUTED), *day_bar(glance, facts.now, max(1, size[0] - len(_DAY_LABEL))))
    own = cluster_panel(glance, facts.times, facts.now, facts.key, size=size, day=day)
    if not is_wide:
        return list(_drawn(PlacedPanel(own, region, is_boxed=False)))
    has_watcher = any(one.watcher.current(facts.now) for one in facts.everything)
    others = [one for one in facts.shown if one is not glance]
    also = others_panel(others, facts.key, size=size, has_watcher=has_watcher)
    beside = PlacedPanel(also, Region(0, 0, width - region.width - 1, height))
    return [
        (*one, Run(" "), *other)
        for one, other in zip(_drawn(PlacedPanel(own, region)), _drawn(beside), strict=True)
    ]


def _head(placed: PlacedPanel) -> Line:
    """Return the top line of a panel, with its title."""
    start, title, rest = head_line(placed)
    return (*start, Run(" "), *title, Run(" "), *rest)


def _drawn(placed: PlacedPanel) -> Iterator[Line]:
    """Yield the lines of a panel: its heading, its rows and, if it is boxed, its borders."""
    side = (Run("│", placed.panel.tone),) if placed.is_boxed else ()
    yield _head(placed)
    for row in range(placed.row_count):
        yield (*side, Run(" "), *row_text(placed, row), Run("  "), *side)
    if placed.is_boxed:
        yield foot_line(placed)
