"""Keeps the screen in step with an edited line, also where the line spans several rows."""

import unicodedata
from collections.abc import Callable, Sequence

from ktui.tui.text.sanitise import safe


class LineEcho:
    """A writer of text and relative cursor movements. It assumes that a long line starts in the first column."""

    def __init__(self, write: Callable[[str], object], columns: Callable[[], int]) -> None:
        self._write = write
        self._columns = columns

    def show(self, text: str) -> None:
        self._write("\n".join(map(safe, text.split("\n"))))

    def move(self, line: Sequence[str], start: int, end: int) -> None:
        """Move the cursor between two characters of the line."""
        if start == end:
            return
        row, column = self._position(line[:start])
        new_row, new_column = self._position(line[:end])
        if row and not column and start == len(line):
            # After filling a row, the cursor stays in it until another character is written.
            self._write(" \r")
        if new_row != row:
            self._write(f"\x1b[{abs(new_row - row)}{'A' if new_row < row else 'B'}")
        self._write(f"\x1b[{new_column - column}C" if new_column > column else "\b" * (column - new_column))

    def erase(self, line: Sequence[str], start: int) -> None:
        """Blank the line from the cursor, which is at `start`. Within one row, even a dumb terminal can do this."""
        row, column = self._position(line[:start])
        last_row, last_column = self._position(line)
        count = last_column - column
        self._write(" " * count + "\b" * count if row == last_row else "\x1b[J")

    def _position(self, characters: Sequence[str]) -> tuple[int, int]:
        """Return the row and column that follow these characters."""
        text = safe("".join(characters))
        columns = self._columns()
        if text.isascii():
            return divmod(len(text), columns)
        cells = 0
        for width in map(_cell_width, text):
            # A wide character is never split between rows.
            cells += width + (cells % columns + width > columns)
        return divmod(cells, columns)


def _cell_width(character: str) -> int:
    return 0 if unicodedata.combining(character) else 1 + (unicodedata.east_asian_width(character) in "WF")
