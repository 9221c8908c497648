"""The content and position of a dashboard panel, and the text of its borders and rows."""

from collections.abc import Hashable
from typing import Final

from textual.geometry import Region

from ktui.frozen import frozen
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, cut_line, fit_line

ROW_OVERHEAD: Final = 5
"""The number of cells in a row taken up by the borders, the selection mark and padding."""
RULE: Final = Tone.RULE


@frozen
class PanelRow:
    """A row of a panel. `key` identifies what the row opens, or is None if the row is not selectable."""

    line: Line = ()
    key: Hashable = None


@frozen
class Panel:
    """The title and rows of a dashboard panel."""

    title: Line
    notes: Line = ()
    """The column headings, shown to the right of the title."""
    rows: tuple[PanelRow, ...] = ()
    key: Hashable = None
    """The key of what the panel's title opens, or None if the title is not selectable."""
    tone: Tone = RULE
    """The tone of the border."""


@frozen
class PlacedPanel:
    """A panel with its region on the board.

    If `is_boxed`, the panel has borders on all sides. Otherwise it has only a full-width rule on top.
    """

    panel: Panel
    region: Region
    is_boxed: bool = True

    @property
    def row_count(self) -> int:
        """Return the number of rows that fit in the panel."""
        return max(0, self.region.height - (2 if self.is_boxed else 1))


def inner_width(width: int, *, is_boxed: bool) -> int:
    """Return the number of cells available for row text in a panel that is `width` cells wide."""
    return max(0, width - (ROW_OVERHEAD if is_boxed else ROW_OVERHEAD - 2))


def top_border(placed: PlacedPanel) -> tuple[Line, Line, Line]:
    """Return a panel's top border in three parts: before the title, the title, and after it.

    For example: `╭─ Brokers ──────── leaders   disk ─╮`.
    """
    panel = placed.panel
    width = placed.region.width
    tone = placed.panel.tone
    start, end = ("╭─", "─╮") if placed.is_boxed else ("─", "─")
    available = width - len(start) - len(end) - 2
    notes = panel.notes if cell_width(panel.title) + cell_width(panel.notes) + 3 <= available else ()
    title = cut_line(panel.title, available)
    remaining = available - cell_width(title) - (cell_width(notes) + 2 if notes else 0)
    shown_notes = (TextRun(" "), *notes, TextRun(" ")) if notes else ()
    return (TextRun(start, tone),), title, (TextRun("─" * remaining, tone), *shown_notes, TextRun(end, tone))


def bottom_border(placed: PlacedPanel) -> Line:
    """Return the bottom border of a boxed panel."""
    return (TextRun(f"╰{'─' * (placed.region.width - 2)}╯", placed.panel.tone),)


def row_text(placed: PlacedPanel, number: int) -> Line:
    """Return the text of row `number`, padded or truncated to the panel's inner width."""
    rows = placed.panel.rows
    content = rows[number].line if number < len(rows) else ()
    return fit_line(content, inner_width(placed.region.width, is_boxed=placed.is_boxed))
