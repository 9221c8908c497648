"""A terminal emulator: pyte, plus the few control sequences that pyte lacks."""

import re
from collections.abc import Iterator
from typing import Final

import pyte
from wcwidth import wcswidth, wcwidth

CSI: Final = re.compile(rb"\x1b\[([?<>=]?)([0-9;:]*)([ $!\"']?)([@-~])")
UNFINISHED: Final = re.compile(rb"\x1b(\[[?<>=]?[0-9;:]*[ $!\"']?)?\Z")
STRING: Final = re.compile(rb"\x1b[\]P_^X][^\x07\x1b]*(?:\x07|\x1b\\)")
UNFINISHED_STRING: Final = re.compile(rb"\x1b[\]P_^X][^\x07\x1b]*\x1b?\Z")
SYNCHRONIZED: Final = b"2026"
ALTERNATE: Final = (b"47", b"1047", b"1049")

KEYS: Final = {
    "enter": "\r",
    "escape": "\x1b",
    "tab": "\t",
    "shift+tab": "\x1b[Z",
    "backspace": "\x7f",
    "space": " ",
    "up": "\x1b[A",
    "down": "\x1b[B",
    "right": "\x1b[C",
    "left": "\x1b[D",
    "home": "\x1b[H",
    "end": "\x1b[F",
    "insert": "\x1b[2~",
    "delete": "\x1b[3~",
    "pageup": "\x1b[5~",
    "pagedown": "\x1b[6~",
    **{f"f{number}": f"\x1bO{letter}" for number, letter in zip(range(1, 5), "PQRS", strict=True)},
    **{
        f"f{number}": f"\x1b[{code}~"
        for number, code in zip(range(5, 11), (15, 17, 18, 19, 20, 21), strict=True)
    },
    **{f"ctrl+{letter}": chr(ord(letter) - ord("a") + 1) for letter in "abcdefghijklmnopqrstuvwxyz"},
}
"""The bytes that xterm sends for each key."""


class OverflowCountingScreen(pyte.Screen):
    """A screen that counts the texts that overflow their row."""

    overflows = 0

    def draw(self, data: str) -> None:
        self.overflows += self.cursor.x + max(0, wcswidth(data)) > self.columns
        super().draw(data)

    def text_of(self, row: int) -> str:
        """Return one row's text. This is faster than `display`, which rebuilds and measures every row."""
        line = self.buffer[row]
        shown = []
        is_covered = False
        for cell in (line[column].data for column in range(self.columns)):
            if not is_covered:
                shown.append(cell)
            is_covered = not is_covered and not cell.isascii() and wcwidth(cell[0]) == 2
        return "".join(shown)


class Emulator:
    """Turns a program's output into lines and terminal replies. A frame becomes visible only when it is complete."""

    def __init__(self, columns: int, rows: int) -> None:
        self._screen = OverflowCountingScreen(columns, rows)
        self._stream = pyte.ByteStream(self._screen)
        self._rest = b""
        self._before_alternate: list[str] = []
        self.lines: list[str] = list(self._screen.display)
        """The text of each row after the last complete frame."""
        self._has_drawn = False
        self.is_alternate = False
        self.is_in_frame = False

    @property
    def is_cursor_shown(self) -> bool:
        return not self._screen.cursor.hidden

    @property
    def title(self) -> str:
        return str(self._screen.title)

    @property
    def overflows(self) -> int:
        """The number of texts that overflowed their row."""
        return self._screen.overflows

    def resize(self, columns: int, rows: int) -> None:
        self._screen.resize(rows, columns)
        self.lines = list(self._screen.display)

    def colours(self) -> set[str]:
        """Return the foreground and background colours on the screen, except `default`."""
        return {
            colour
            for row in range(self._screen.lines)
            for cell in (self._screen.buffer[row][column] for column in range(self._screen.columns))
            for colour in (cell.fg, cell.bg)
        }

    def seen(self, row: int, column: int) -> tuple[str, ...]:
        """Return a cell's appearance. A space has no foreground colour, and reverse video swaps the colours."""
        cell = self._screen.buffer[row][column]
        front = "text" if cell.fg == "default" else cell.fg
        back = "admin" if cell.bg == "default" else cell.bg
        if cell.reverse:
            front, back = back, front
        marks = [name for name in ("underscore", "strikethrough") if getattr(cell, name)]
        if cell.data.isspace():
            return (" ", back, *marks)
        return (cell.data, back, front, *marks, *(["bold"] if cell.bold else []))

    def backgrounds(self, row: int) -> list[str]:
        """Return the visible background colour of each cell in a row."""
        return [self.seen(row, column)[1] for column in range(self._screen.columns)]

    def feed(self, data: bytes) -> bytes:
        """Process the program's output, and return the terminal's reply."""
        data = self._rest + data
        self._rest = b""
        if match := UNFINISHED.search(data) or UNFINISHED_STRING.search(data):
            data, self._rest = data[: match.start()], data[match.start() :]
        answers = b"".join(self._feed_parts(STRING.sub(b"", data)))
        if not self.is_in_frame and self._has_drawn:
            self._show()
        return answers

    def _draw(self, data: bytes) -> None:
        self._has_drawn = self._has_drawn or bool(data)
        self._stream.feed(data)

    def _show(self) -> None:
        """Update the rows that changed in this frame."""
        screen = self._screen
        self.lines = [
            screen.text_of(row) if row in screen.dirty else old for row, old in enumerate(self.lines)
        ]
        screen.dirty.clear()
        self._has_drawn = False

    def _feed_parts(self, data: bytes) -> Iterator[bytes]:
        shown = 0
        for match in CSI.finditer(data):
            prefix, numbers, between, final = match.groups()
            if prefix or between or final == b"c" or (final, numbers) == (b"n", b"6"):
                self._draw(data[shown : match.start()])
                shown = match.end()
                yield self._control(match[0], prefix, numbers, between, final)
        self._draw(data[shown:])

    def _control(self, raw: bytes, prefix: bytes, numbers: bytes, between: bytes, final: bytes) -> bytes:
        """Handle a control sequence that pyte does not support."""
        if prefix == b"?" and final in b"hl" and not between:
            self._set_modes(numbers.split(b";"), final == b"h")
            self._stream.feed(raw)
        elif prefix == b"?" and between == b"$" and final == b"p":
            state = b"2" if numbers == SYNCHRONIZED else b"0"
            return b"\x1b[?" + numbers + b";" + state + b"$y"
        elif prefix == b"" and final == b"c":
            return b"\x1b[?62;22c"
        elif prefix == b"" and final == b"n":
            cursor = self._screen.cursor
            return b"\x1b[%d;%dR" % (cursor.y + 1, cursor.x + 1)
        return b""

    def _set_modes(self, modes: list[bytes], is_on: bool) -> None:
        for mode in modes:
            if mode == SYNCHRONIZED:
                self.is_in_frame = is_on
                if not is_on:
                    self._show()
            elif mode in ALTERNATE and is_on is not self.is_alternate:
                self.is_alternate = is_on
                self._has_drawn = True
                self._screen.erase_in_display(2)
                self._screen.cursor_position()
