"""A double buffer of the terminal's contents, used to send only the cells that changed.

Each row is modelled cell by cell, to compute the escape sequences that turn one row into another.
"""

import re
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Final

from rich.cells import cell_len
from rich.color import ColorSystem
from rich.console import Console

# Textual has no public way to change how a frame is composed.
from textual._compositor import ChopsUpdate, CompositorUpdate, LayoutUpdate  # noqa: PLC2701
from textual.geometry import Size
from textual.strip import Strip

from ktui.widgets.output.cell_styles import (
    PLAIN,
    CellStyle,
    style_for_space,
    style_transition,
    to_cell_style,
)

_SINGLE_WIDTH: Final = re.compile(
    r"[ -~\u00a0-\u02ff\u0370-\u0482\u2010-\u2027\u2190-\u21ff\u2500-\u25ff\u2800-\u28ff]*"
)
"""Characters that are one cell wide in every terminal. Terminals disagree about the others."""
_EMOJI_SELECTOR: Final = "\ufe0f"
UNKNOWN: Final = "\0"
"""A placeholder that differs from every character that is ever written."""
_MIN_SKIP: Final = 4
"""The minimum number of unchanged cells worth skipping. Shorter gaps are cheaper to rewrite."""
_RESET: Final = "\x1b[m"


class CellRow:
    """The characters and styles of a terminal row, by column.

    The second cell of a double-width character is an empty string.
    """

    __slots__ = ("characters", "styles")

    def __init__(self, width: int, character: str = " ") -> None:
        self.characters = [character] * width
        self.styles = [PLAIN] * width

    def write(self, start: int, text: str, style: CellStyle) -> int:
        """Write text at column `start`, clipped to the row, and return the column after it."""
        cells, styles = _styled_cells(text, style)
        end = min(start + len(cells), len(self.characters))
        if end <= start:
            return start
        # As in a terminal, half of a double-width character becomes a space.
        if end - start < len(cells) and cells[end - start] == "":
            cells = (*cells[: end - start - 1], " ")
            styles = (*styles[: end - start - 1], style_for_space(style))
        if start and self.characters[start] == "":
            self.characters[start - 1] = " "
        if end < len(self.characters) and self.characters[end] == "":
            self.characters[end] = " "
        self.characters[start:end] = cells[: end - start]
        self.styles[start:end] = styles[: end - start]
        return end

    def copy_from(self, other: CellRow) -> None:
        """Overwrite this row with the contents of `other`."""
        self.characters[:] = other.characters
        self.styles[:] = other.styles


def diff_row(shown: CellRow, wanted: CellRow, row: int, style: CellStyle) -> tuple[str, CellStyle]:
    """Return the output that turns row `shown` into `wanted`, and the terminal's style afterwards.

    `row` is the row number, and `style` is the terminal's current style.
    """
    if shown.characters == wanted.characters and shown.styles == wanted.styles:
        return "", style
    output: list[str] = []
    is_single_width = _is_single_width(shown) and _is_single_width(wanted)
    spans = _changed_spans(shown, wanted) if is_single_width else ((0, len(wanted.characters)),)
    for start, end in spans:
        output.append(f"\x1b[{start + 1}G" if output else f"\x1b[{row + 1};{start + 1}H")
        may_have_drifted = False
        for column in range(start, end):
            character = wanted.characters[column]
            if may_have_drifted and _SINGLE_WIDTH.fullmatch(character) and character:
                output.append(f"\x1b[{column + 1}G")
                may_have_drifted = False
            may_have_drifted |= not is_single_width and not _SINGLE_WIDTH.fullmatch(character)
            escape, style = style_transition(style, wanted.styles[column])
            output.append(escape + character)
    return "".join(output), style


def _is_single_width(row: CellRow) -> bool:
    """Return whether every character in the row is one cell wide in all terminals."""
    return all(row.characters) and _SINGLE_WIDTH.fullmatch("".join(row.characters)) is not None


def _changed_spans(shown: CellRow, wanted: CellRow) -> Iterator[tuple[int, int]]:
    """Yield the (start, end) column ranges in which two rows differ, merging nearby ranges."""
    start = end = -_MIN_SKIP
    pairs = zip(shown.characters, wanted.characters, shown.styles, wanted.styles, strict=True)
    for column, (old, new, old_style, new_style) in enumerate(pairs):
        if old == new and old_style == new_style:
            continue
        if column - end >= _MIN_SKIP:
            if end > start:
                yield start, end
            start = column
        end = column + 1
    yield start, end


@lru_cache(maxsize=512)
def _styled_cells(text: str, style: CellStyle) -> tuple[tuple[str, ...], tuple[CellStyle, ...]]:
    """Return the character and the style of each cell. Most of a changed line was also in the previous frame."""
    cells = tuple(text if _SINGLE_WIDTH.fullmatch(text) else _split_into_cells(text))
    blank = style_for_space(style)
    return cells, tuple([blank if cell == " " else style for cell in cells])


def _split_into_cells(text: str) -> list[str]:
    """Split text into terminal cells.

    Combining characters join the preceding cell, and a double-width character is followed by an empty cell.
    """
    cells: list[str] = []
    base_index = -1
    for character in text:
        extra_width = cell_len(cells[base_index] + character) - cell_len(cells[base_index]) if cells else 0
        if cells and (extra_width == 0 or character == _EMOJI_SELECTOR):
            cells[base_index] += character
            cells += [""] * extra_width
        elif width := cell_len(character):
            base_index = len(cells)
            cells += [character, *([""] * (width - 1))]
    return cells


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
                if strip is not None and x < span_end and end > span_start:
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
