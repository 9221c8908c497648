"""The first frame, drawn without Textual: it stands while Textual and the screens are loaded."""

from __future__ import annotations

import contextlib
import os
import signal
import sys
import termios
import threading
import tty
from collections.abc import Iterator
from types import FrameType
from typing import Final

from ktui.tui.text.sanitise import safe
from ktui.tui.tty import terminal
from ktui.tui.tty.charset import Charset

_drawing: Final = threading.Lock()
_stands: Final = threading.Event()


@contextlib.contextmanager
def first_frame(name: str, words: str, charset: Charset = Charset.UNICODE) -> Iterator[None]:
    """Show the frame of a cluster with this name; the block loads what the console needs. Call `prepare` before.

    Keys that are typed meanwhile wait for the console, without an echo. When the block ends, Textual takes over.
    When it raises, or a signal comes before the console listens to signals, the terminal is as it was.
    """
    if terminal.is_served():
        yield
        return
    for number in terminal.CODE_OF_SIGNAL:
        signal.signal(number, _end)
    with contextlib.suppress(OSError, termios.error):
        tty.setcbreak(0, termios.TCSANOW)
    _write(_frame(name, words, charset))
    _stands.set()
    try:
        yield
    except BaseException:
        _take_down()
        terminal.restore_screen()
        raise
    finally:
        _take_down()
        terminal.restore_mode()


def draw(text: str) -> None:
    """On the first frame while it stands; from any thread."""
    with _drawing:
        if _stands.is_set():
            _write(text.encode(sys.stderr.encoding or "ascii", "replace"))


def _take_down() -> None:
    with _drawing:
        _stands.clear()


def _frame(name: str, words: str, charset: Charset) -> bytes:
    """The header, as the console draws it."""
    try:
        columns = os.get_terminal_size(2).columns
    except OSError:
        columns = 80
    encoding = "ascii" if charset is Charset.ASCII else sys.stderr.encoding or "ascii"
    has_signs = charset is Charset.UNICODE and _holds(encoding, "…")
    head = f"{safe(name)}  {words if has_signs else words.replace('…', '~')}"[:columns]
    text = f"\x1b[?1049h\x1b[?25l\x1b[H\x1b[2J\x1b[1m{head}\x1b[m"
    return text.encode(encoding, "replace")


def _holds(encoding: str, text: str) -> bool:
    try:
        text.encode(encoding)
    except (UnicodeEncodeError, LookupError):
        return False
    return True


def _write(data: bytes) -> None:
    with contextlib.suppress(OSError):
        os.write(2, data)


def _end(number: int, _: FrameType | None) -> None:
    terminal.end_now(terminal.CODE_OF_SIGNAL[signal.Signals(number)])
