"""The text that `y` copies from the Overview."""

from __future__ import annotations

import re
from collections.abc import Hashable, Sequence
from typing import Final

from textual.geometry import Size

from ktui.adapters.problems.model import Problem
from ktui.tui.console.state import ConsoleState
from ktui.tui.problems.locations import problem_location
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.tui.views.overview.layout import lay_out_panels
from ktui.tui.views.problems.chat_text import chat_text
from ktui.widgets.panels.panel import Panel, PlacedPanel
from ktui.widgets.text.cells import Line, plain

_UNCUT: Final = Size(600, 100)
_DRAWING: Final = re.compile("[ \u2500-\u259f\u2800-\u28ff]{2,}")
"""Padding, and the characters of rules, sparklines and charts."""


def copied_text(
    state: ConsoleState, facts: OverviewFacts, placed: Sequence[PlacedPanel], selected: Hashable
) -> str | None:
    """Return the selected problem with its details, or else the selected row or panel without its drawings."""
    if not isinstance(selected, RowLink):
        return None
    if _selected_lines(placed[0].panel, selected) and (problem := _linked_problem(facts, selected)):
        return chat_text(problem, state)
    # The displayed panels come last, for a row that exists only because others did not fit.
    panels = (*lay_out_panels(facts, _UNCUT, terminal_lines=_UNCUT.height), *placed)
    lines = next(filter(None, (_selected_lines(each.panel, selected) for each in panels)), ())
    return "\n".join(filter(None, (_DRAWING.sub("  ", plain(line)).strip() for line in lines)))


def _linked_problem(facts: OverviewFacts, link: RowLink) -> Problem | None:
    """Return the problem of a row in the health panel. Rows that name no other one describe the worst."""
    if isinstance(link.row, str) and (problem := facts.problems.by_key.get(link.row)):
        return problem
    located = (each for each in facts.problems.counted_problems if problem_location(each) == link.place)
    return next(located, facts.problems.worst)


def _selected_lines(panel: Panel, selected: RowLink) -> Sequence[Line]:
    if panel.key == selected:
        return (panel.title, *(row.line for row in panel.rows))
    return [row.line for row in panel.rows if row.key == selected]
