"""The line editing of a terminal's canonical mode, without its length limit and with pasted text taken literally."""

from __future__ import annotations

import termios
import unicodedata
from codecs import getincrementaldecoder
from collections.abc import Callable, Mapping
from typing import Final

from ktui.tui.text.sanitise import safe
from ktui.widgets.forms._pastes import PASTE_START, PasteSplitter, restore_line_breaks

EDITING_KEYS: Final = (termios.VEOF, termios.VERASE, termios.VWERASE, termios.VKILL, termios.VLNEXT)


class LineEditor:
    """An editor that turns terminal input into lines. It does no I/O itself."""

    def __init__(
        self,
        keys: Mapping[str, int],
        *,
        echo: Callable[[str], object],
        deliver: Callable[[bytes], object],
        interrupt: Callable[[int], object],
    ) -> None:
        """Create the editor. `keys` maps control characters to their termios index, such as VERASE.

        `deliver` receives what a read would return: a line, or no bytes at the end. `interrupt` receives the index
        of a key that does not edit.
        """
        self._keys, self._echo, self._deliver, self._interrupt = keys, echo, deliver, interrupt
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
            start = typed.rfind("\x1b")
            end = start if start >= 0 and PASTE_START.startswith(typed[start:]) else len(typed)
            self._marker = typed[end:].removeprefix(PASTE_START)
            for character in typed[:end]:
                self._press(character)

    def insert(self, text: str) -> None:
        """Add text literally, and deliver the lines that it completes."""
        self._echo("\n".join(map(safe, text.split("\n"))))
        complete, newline, rest = text.rpartition("\n")
        if newline:
            self._finish(complete + newline)
        self.line += rest

    def _press(self, character: str) -> None:
        if self._is_literal:
            self._is_literal = False
            self.insert(character)
            return
        match self._keys.get(character):
            case None:
                self.insert("\n" if character == "\r" else character)
            case termios.VEOF:
                if self._is_mid_line and not self.line:
                    self._echo("\n")  # The command's result needs a line of its own.
                self._finish("")
            case termios.VERASE:
                self._erase_from(-1)
            case termios.VWERASE:
                self._erase_from("".join(self.line).rstrip(" ").rfind(" ") + 1)
            case termios.VKILL:
                self._erase_from(0)
            case termios.VLNEXT:
                self._is_literal = True
            case key:
                self._interrupt(key)

    def _finish(self, ending: str) -> None:
        text, self.line = "".join(self.line) + ending, []
        self._is_mid_line = bool(text) and not ending
        self._deliver(text.encode("utf-8", "surrogateescape"))

    def _erase_from(self, start: int) -> None:
        self._echo("\b \b" * sum(map(_cell_width, safe("".join(self.line[start:])))))
        del self.line[start:]


def _cell_width(character: str) -> int:
    return 0 if unicodedata.combining(character) else 1 + (unicodedata.east_asian_width(character) in "WF")
