"""The Changed and Busiest topics panels. Their columns depend only on the width, so that a mark moves nothing."""

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.byte_rates import format_byte_rate
from ktui.tui.cells.rate_sparklines import span_label, sparkline
from ktui.tui.cells.rates import shared_scale_max
from ktui.tui.text.formats import UNKNOWN, rate
from ktui.tui.text.names import short_name
from ktui.tui.text.times import TimeFormatter
from ktui.tui.text.traffic_changes import MARK_WIDTH, SHORT_MARK_WIDTH, change_mark
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.tui.views.overview.topic_lists import TopicLists
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit

_RATE_WIDTH: Final = 7
_MIN_NAME_WIDTH: Final = 24
_USUAL_NAME_WIDTH: Final = 44


def spark_width(width: int) -> int:
    """Return the cells of the sparkline at the end of a row. Those of stacked panels line up."""
    return 30 if width >= 90 else 15 if width >= 60 else 10


def changed_panel(
    facts: OverviewFacts, lists: TopicLists, names: Sequence[str], busiest: Sequence[str], width: int
) -> Panel:
    """Build the Changed panel from `names`. Its title counts the changes that `busiest` does not show either."""
    hidden = len({*lists.changed}.difference(names, busiest))
    title = TextRun("Changed", Tone.TITLE), TextRun(f"  +{hidden:,} more" if hidden else "", Tone.MUTED)
    return _panel(title, facts, lists, names, width, _MIN_NAME_WIDTH, facts.times)


def busiest_panel(
    facts: OverviewFacts, lists: TopicLists, names: Sequence[str], width: int, changed: Sequence[str] = ()
) -> Panel:
    """Build the Busiest topics panel from `names`. Its title says if some of the busiest are among the `changed`."""
    title = "Busiest topics" if {*changed}.isdisjoint(lists.busiest) else "Busiest of the rest"
    heading: Line = (TextRun(title, Tone.TITLE),)
    if starts := lists.shared_start:
        mark = change_mark(starts[0], facts.rates.at, MARK_WIDTH)
        heading += (TextRun(f"  {len(starts)}{mark.text}", Tone.MUTED),)
    return _panel(heading, facts, lists, names, width, _USUAL_NAME_WIDTH)


def _marks(
    lists: TopicLists, names: Sequence[str], now: float, width: int, times: TimeFormatter | None
) -> Mapping[str, TextRun]:
    """Return the words about each topic whose traffic changed, or was lost in an outage."""
    marks = {}
    for name in names:
        if name in lists.marks and name not in lists.offline:
            marks[name] = change_mark(lists.marks[name], now, width, times)
        elif lists.lost.get(name):
            marks[name] = TextRun(f" was {rate(lists.lost[name])}", Tone.MUTED)
    return marks


def _byte_notes(lists: TopicLists, names: Sequence[str], rates: RatesSnapshot) -> Mapping[str, TextRun]:
    """Return the byte rate of each heavy topic that its message rate would not have put near the top."""
    leading = lists.busiest[: len(lists.heavy)]
    return {
        name: TextRun(f" {format_byte_rate(rates.bytes_per_s(name))}", Tone.MUTED)
        for name in lists.heavy
        if name in names and name not in leading
    }


def _panel(
    title: Line,
    facts: OverviewFacts,
    lists: TopicLists,
    names: Sequence[str],
    width: int,
    name_width: int,
    times: TimeFormatter | None = None,
) -> Panel:
    """Build a row for each topic. A mark takes its cells from the name, and is short unless `name_width` remains.

    During a failure of the cluster, a mark that would cut the name is left out.
    With `times`, a mark also has the clock time if that fits, so that it can be compared with a deployment.
    """
    rates = facts.rates.with_lower_bounds
    cells = spark_width(width)
    text_cells = max(0, width - _RATE_WIDTH - 1 - cells)
    if text_cells >= name_width + MARK_WIDTH:
        spare = text_cells - min(name_width, max(map(len, names), default=0))
        texts = _marks(lists, names, rates.at, spare if times else MARK_WIDTH, times)
    else:
        texts = _marks(lists, names, rates.at, SHORT_MARK_WIDTH, None)
    texts = {**_byte_notes(lists, names, rates), **texts}
    mark_cells = max([len(mark.text) for mark in texts.values()], default=0)
    if facts.problems.has_cluster_failure:
        texts = {name: mark for name, mark in texts.items() if len(name) + mark_cells <= text_cells}
    top = shared_scale_max(rates, lists.names, cells) if facts.has_common_scale else None

    def line(name: str) -> Line:
        marks = (TextRun(texts[name].text.ljust(mark_cells), texts[name].tone),) if name in texts else ()
        room = max(0, text_cells - mark_cells) if marks else text_cells
        label = fit(short_name(name, lists.names, room), room)
        if name in lists.offline:
            return TextRun(label, Tone.BAD), *marks, TextRun(f"{UNKNOWN:>{_RATE_WIDTH}} offline", Tone.BAD)
        per_s = TextRun(f"{rate(rates.per_s(name)):>{_RATE_WIDTH}} ", Tone.TITLE)
        return TextRun(label), *marks, per_s, *sparkline(rates, name, cells, top)

    rows = tuple([PanelRow(line(name), RowLink(Location(ScreenName.TOPIC, name))) for name in names])
    return Panel(title, (TextRun(f"msg/s {span_label(rates, cells):<{cells}}", Tone.MUTED),), rows)
