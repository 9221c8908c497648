"""A double buffer of the terminal's contents, used to send only the cells that changed.

Each row is modelled cell by cell, to compute the escape sequences that turn one row into another.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from rich.color import ColorSystem
from rich.console import Console
from textual._compositor import ChopsUpdate, CompositorUpdate, LayoutUpdate
from textual.geometry import Size
from textual.strip import Strip

from ktui.aliases import method_aliases
from ktui.widgets.output.cell_rows import UNKNOWN, CellRow, diff_row
from ktui.widgets.output.looks import PLAIN, to_cell_style

_RESET: Final = "\x1b[m"


@method_aliases(forget="invalidate", is_sent="mark_sent", take="apply_update")
class ScreenBuffer:
    """A double buffer of the wanted and the displayed screen contents.

    Textual writes whole regions. The buffer compares them, cell by cell, with what was sent before.
    """

    def __init__(self, size: Size, system: ColorSystem) -> None:
        self.size = size
        self._system = system
        self._wanted = [CellRow(size.width) for _ in range(size.height)]
        self._shown = [CellRow(size.width, UNKNOWN) for _ in range(size.height)]
        self._dirty_rows: set[int] = set()
        self._diffed_rows: list[int] = []
        """The rows included in the last diff."""

    def invalidate(self) -> None:
        """Treat the terminal's contents as unknown, so that the next diff redraws everything."""
        self._shown = [CellRow(self.size.width, UNKNOWN) for _ in range(self.size.height)]
        self._dirty_rows = set(range(self.size.height))

    def apply_update(self, update: CompositorUpdate) -> None:
        """Write a compositor update from Textual into the wanted screen contents."""
        if isinstance(update, LayoutUpdate):
            for y, strips in enumerate(update.strips, update.region.y):
                x = update.region.x
                for strip in strips:
                    x = self._write(x, y, strip)
        elif isinstance(update, ChopsUpdate):
            self._apply_partial_update(update)

    def _apply_partial_update(self, update: ChopsUpdate) -> None:
        """Write the changed spans of a partial update into the wanted screen contents."""
        for y, span_start, span_end in update.spans:
            for end, (x, strip) in zip(update.chop_ends[y], update.chops[y].items(), strict=False):
                if strip is not None and x <= span_end and end > span_start:
                    self._write(x, y, strip.crop(0, min(end, span_end) - x) if end > span_end else strip)

    def _write(self, x: int, y: int, strip: Strip) -> int:
        """Write a strip into the wanted screen contents at (x, y), and return the column after it."""
        if y >= len(self._wanted):
            return x
        self._dirty_rows.add(y)
        for text, style, _ in strip:
            x = self._wanted[y].write(x, text, to_cell_style(style, self._system) if style else PLAIN)
        return x

    def difference(self, most_bytes: float = float("inf")) -> str:
        """Return the output that brings the terminal up to date, or "" if nothing changed.

        Rows are added from the top until the output reaches `most_bytes`.
        """
        output: list[str] = []
        size = 0
        style = PLAIN
        self._diffed_rows = []
        for y in sorted(self._dirty_rows):
            if size >= most_bytes:
                break
            text, style = diff_row(self._shown[y], self._wanted[y], y, style)
            output.append(text)
            size += len(text)
            self._diffed_rows.append(y)
        if style != PLAIN:
            output.append(_RESET)
        return "".join(output)

    def mark_sent(self) -> None:
        """Record that the last diff has been written to the terminal."""
        for y in self._diffed_rows:
            self._shown[y].copy_from(self._wanted[y])
        self._dirty_rows.difference_update(self._diffed_rows)


class DiffUpdate(CompositorUpdate):
    """A compositor update that writes a precomputed diff instead of Textual's own output."""

    def __init__(self, text: str, sent: Callable[[str], str]) -> None:
        """Wrap a diff. `sent` is called with the text when it is written, and returns the final output."""
        self._text = text
        self._sent = sent

    def render_segments(self, console: Console) -> str:
        """Report that the diff is being written, and return the final output."""
        return self._sent(self._text)

    def __rich__(self) -> str:
        return self._text
