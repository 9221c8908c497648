"""Line editing for typed records. Unlike canonical mode and readline, it keeps pasted text of any length exact."""

import re
import termios
from codecs import getincrementaldecoder
from collections.abc import Callable, Mapping
from typing import Final

from ktui.tui.cli.records.line_echo import LineEcho
from ktui.widgets.forms.pastes import PASTE_START, PasteSplitter, restore_line_breaks

EDITING_KEYS: Final = (termios.VEOF, termios.VERASE, termios.VWERASE, termios.VKILL, termios.VLNEXT)
_KEY: Final = re.compile(r"\x1b(?:\[(?:1;\d+)?[A-DFHZ]|O[A-DFHP-S]|\[\d{1,2}(?:;\d+)?~|[bf])|.", re.DOTALL)
"""A cursor or function key, or one character. Other sequences, such as colours, come from an unmarked paste."""
_UNFINISHED_KEY: Final = re.compile(r"\x1b(?:O|\[[\d;]{0,6}|\[200~)?\Z")


class LineEditor:
    """An editor that turns terminal input into lines. It does no I/O itself."""

    def __init__(
        self,
        keys: Mapping[str, int],
        *,
        echo: Callable[[str], object],
        deliver: Callable[[bytes], object],
        interrupt: Callable[[int], object],
        columns: Callable[[], int] = lambda: 80,
    ) -> None:
        """Create the editor. `keys` maps control characters to their termios index, such as VERASE.

        `deliver` receives what a read would return: a line, or no bytes at the end. `interrupt` receives the index
        of a key that does not edit.
        """
        self._keys = keys
        self._deliver = deliver
        self._interrupt = interrupt
        self._echo = LineEcho(echo, columns)
        self._cursor = 0
        self._decode = getincrementaldecoder("utf-8")("surrogateescape").decode
        self._pastes = PasteSplitter()
        self._marker = ""
        self._is_mid_line = False
        self._is_literal = False
        self.line: list[str] = []
        """The characters of the unfinished line."""

    def feed(self, data: bytes) -> None:
        """Process bytes from the terminal."""
        for text, is_pasted in self._pastes.split(self._decode(data)):
            if is_pasted:
                self.insert(restore_line_breaks(text))
                continue
            typed = self._marker + text
            end = unfinished.start() if (unfinished := _UNFINISHED_KEY.search(typed)) else len(typed)
            self._marker = typed[end:].removeprefix(PASTE_START)
            for key in _KEY.findall(typed[:end]):
                self._press(key)

    def insert(self, text: str) -> None:
        """Add text literally at the cursor, and deliver the lines that it completes."""
        if 0 < self._cursor < len(self.line) and (end := text.find("\n")) >= 0:
            # A copied word often ends in a line break. Like enter, it must not send half of a record.
            self.insert(text[:end])
            self._move_to(len(self.line))
            text = text[end:]
        after = self._cut(self._cursor)
        self._echo.show(text)
        complete, newline, rest = text.rpartition("\n")
        if newline:
            self._finish(complete + newline)
        self.line += rest
        self._append_after_cursor(after)

    def take_line(self) -> str:
        """Remove and return the unfinished line, which stays on the screen."""
        self._move_to(len(self.line))
        text = "".join(self.line)
        self.line = []
        self._cursor = 0
        return text

    def _press(self, key: str) -> None:
        if self._is_literal:
            self._is_literal = False
            self.insert(key)
            return
        match self._keys.get(key):
            case None if len(key) > 1:
                self._press_cursor_key(key[1:])
            case None if key in "\r\n":
                self._move_to(len(self.line))
                self.insert("\n")
            case None:
                self.insert(key)
            case termios.VEOF if self._cursor < len(self.line):
                self._delete(self._cursor, self._cursor + 1)
            case termios.VEOF:
                if self._is_mid_line and not self.line:
                    self._echo.show("\n")  # The command's result needs a line of its own.
                self._finish("")
            case termios.VERASE:
                self._delete(max(0, self._cursor - 1), self._cursor)
            case termios.VWERASE:
                self._delete(self._word_start(), self._cursor)
            case termios.VKILL:
                self._delete(0, self._cursor)
            case termios.VLNEXT:
                self._is_literal = True
            case index:
                self._move_to(len(self.line))
                self._interrupt(index)

    def _press_cursor_key(self, sequence: str) -> None:
        """Act on the key that sends an escape and this sequence. Keys without a use, such as up, do nothing."""
        match sequence:
            case "[D" | "OD":
                self._move_to(max(0, self._cursor - 1))
            case "[C" | "OC":
                self._move_to(min(len(self.line), self._cursor + 1))
            case "[H" | "OH" | "[1~" | "[7~":
                self._move_to(0)
            case "[F" | "OF" | "[4~" | "[8~":
                self._move_to(len(self.line))
            case "[1;5D" | "[1;3D" | "b":
                self._move_to(self._word_start())
            case "[1;5C" | "[1;3C" | "f":
                _, space, rest = "".join(self.line[self._cursor :]).lstrip(" ").partition(" ")
                self._move_to(len(self.line) - len(space + rest))
            case "[3~":
                self._delete(self._cursor, self._cursor + 1)

    def _word_start(self) -> int:
        return "".join(self.line[: self._cursor]).rstrip(" ").rfind(" ") + 1

    def _finish(self, ending: str) -> None:
        text = self.take_line() + ending
        self._is_mid_line = bool(text) and not ending
        self._deliver(text.encode("utf-8", "surrogateescape"))

    def _move_to(self, position: int) -> None:
        self._echo.move(self.line, self._cursor, position)
        self._cursor = position

    def _delete(self, start: int, end: int) -> None:
        self._append_after_cursor(self._cut(start)[end - start :])

    def _cut(self, start: int) -> str:
        """Remove and return the end of the line."""
        self._move_to(start)
        if removed := "".join(self.line[start:]):
            self._echo.erase(self.line, start)
            del self.line[start:]
        return removed

    def _append_after_cursor(self, text: str) -> None:
        self._cursor = len(self.line)
        if text:
            self.line += text
            self._echo.show(text)
            self._echo.move(self.line, len(self.line), self._cursor)
