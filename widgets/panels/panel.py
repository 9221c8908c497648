"""A panel with a title and rows, and its place on a board."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Final

from textual.geometry import Region

from ktui.frozen import frozen
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cell_width, cut_line, fit_line

SIDES: Final = 5
"""Cells of a row that are not text: the frame, the mark of the selected one, and blanks."""
RULE: Final = Tone.RULE


@frozen
class PanelRow:
    """A line, and what is opened where it is selected; None: it cannot be."""

    line: Line = ()
    key: Hashable = None


@frozen
class Panel:
    """What one panel shows."""

    title: Line
    notes: Line = ()
    """At the right of the title, over the columns that they name."""
    rows: tuple[PanelRow, ...] = ()
    key: Hashable = None
    """What is opened where the panel itself is selected; None: it cannot be."""
    tone: Tone = RULE
    """Of the frame."""


@frozen
class PlacedPanel:
    """`is_boxed`: with lines at all sides; else only with one above, across the whole width."""

    panel: Panel
    region: Region
    is_boxed: bool = True

    @property
    def row_count(self) -> int:
        """Rows that there is room for."""
        return max(0, self.region.height - (2 if self.is_boxed else 1))


def inner_width(width: int, *, is_boxed: bool) -> int:
    """Cells for the text of a row."""
    return max(0, width - (SIDES if is_boxed else SIDES - 2))


def head_line(placed: PlacedPanel) -> tuple[Line, Line, Line]:
    """`╭─ Brokers ──────── leaders   disk ─╮`: what comes before the title, the title, and the rest."""
    panel, width, tone = placed.panel, placed.region.width, placed.panel.tone
    start, end = ("╭─", "─╮") if placed.is_boxed else ("─", "─")
    room = width - len(start) - len(end) - 2
    notes = panel.notes if cell_width(panel.title) + cell_width(panel.notes) + 3 <= room else ()
    title = cut_line(panel.title, room)
    left = room - cell_width(title) - (cell_width(notes) + 2 if notes else 0)
    shown_notes = (Run(" "), *notes, Run(" ")) if notes else ()
    return (Run(start, tone),), title, (Run("─" * left, tone), *shown_notes, Run(end, tone))


def foot_line(placed: PlacedPanel) -> Line:
    return (Run(f"╰{'─' * (placed.region.width - 2)}╯", placed.panel.tone),)


def row_text(placed: PlacedPanel, number: int) -> Line:
    """The text of a row in all the cells that it has."""
    rows = placed.panel.rows
    whole = rows[number].line if number < len(rows) else ()
    return fit_line(whole, inner_width(placed.region.width, is_boxed=placed.is_boxed))
