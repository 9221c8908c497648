"""What `y` copies from the Overview."""

import re
from collections.abc import Hashable, Sequence
from typing import Final

from textual.geometry import Size

from ktui.adapters.problems.model import Problem
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.problems.locations import problem_location
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.tui.views.overview.layout import lay_out_panels
from ktui.widgets.panels.panel import Panel, PlacedPanel
from ktui.widgets.text.cells import Line, plain

_UNCUT: Final = Size(600, 100)
_DRAWING: Final = re.compile("[ \u2500-\u259f\u2800-\u28ff]{2,}")
"""Padding, and the characters of rules, sparklines and charts."""


def selected_problem(
    problems: ProblemsSnapshot, placed: Sequence[PlacedPanel], selected: Hashable
) -> Problem | None:
    """Return the problem of the selected row in the health panel. Rows that name no other one describe the first."""
    if not (isinstance(selected, RowLink) and _selected_lines(placed[0].panel, selected)):
        return None
    if isinstance(selected.row, str) and (problem := problems.by_key.get(selected.row)):
        return problem
    located = (each for each in problems.counted_problems if problem_location(each) == selected.place)
    return next(located, problems.leading)


def selected_text(facts: OverviewFacts, placed: Sequence[PlacedPanel], selected: Hashable) -> str:
    """Return the selected row or panel without its drawings, from a layout that has room for all of it."""
    if selected is None:
        return ""
    # The displayed panels come last, for a row that exists only because others did not fit.
    panels = (*lay_out_panels(facts, _UNCUT, terminal_lines=_UNCUT.height), *placed)
    lines = next(filter(None, (_selected_lines(each.panel, selected) for each in panels)), ())
    return "\n".join(filter(None, (_DRAWING.sub("  ", plain(line)).strip() for line in lines)))


def _selected_lines(panel: Panel, selected: Hashable) -> Sequence[Line]:
    if panel.key == selected:
        return (panel.title, *(row.line for row in panel.rows))
    return [row.line for row in panel.rows if row.key == selected]
