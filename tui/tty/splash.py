"""The splash frame, which is drawn without Textual and stays visible while Textual and the screens load."""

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
from ktui.tui.tty.size import terminal_size

_draw_lock: Final = threading.Lock()
_is_visible: Final = threading.Event()


@contextlib.contextmanager
def first_frame(name: str, words: str, charset: Charset = Charset.UNICODE) -> Iterator[None]:
    """Show a splash frame with the cluster's name and a status text while the `with` block loads the console.

    Call `terminal.prepare` first. Keys typed meanwhile are buffered without echo, and Textual takes over when the
    block ends. The terminal is restored if the block raises, or if a signal arrives before the console handles
    signals.
    """
    if terminal.is_served():
        yield
        return
    for number in terminal.CODE_OF_SIGNAL:
        signal.signal(number, _exit_on_signal)
    with contextlib.suppress(OSError, termios.error):
        tty.setcbreak(0, termios.TCSANOW)
    _write(_render_frame(name, words, charset))
    _is_visible.set()
    try:
        yield
    except BaseException:
        _stop_drawing()
        terminal.restore_screen()
        raise
    finally:
        _stop_drawing()
        terminal.restore_mode()


def draw(text: str) -> None:
    """Write text onto the splash frame if it is still visible. This is safe to call from any thread."""
    with _draw_lock:
        if _is_visible.is_set():
            _write(text.encode(sys.stderr.encoding or "ascii", "replace"))


def _stop_drawing() -> None:
    """Mark the splash frame as no longer visible, so that later draws are ignored."""
    with _draw_lock:
        _is_visible.clear()


def _render_frame(name: str, status: str, charset: Charset) -> bytes:
    """Return the bytes that switch to the alternate screen and draw the header as the console would."""
    columns = 80 if (size := terminal_size()) is None else size.columns
    encoding = "ascii" if charset is Charset.ASCII else sys.stderr.encoding or "ascii"
    has_symbols = charset is Charset.UNICODE and _can_encode(encoding, "…")
    head = f"{safe(name)}  {status if has_symbols else status.replace('…', '~')}"[:columns]
    text = f"\x1b[?1049h\x1b[?25l\x1b[H\x1b[2J\x1b[1m{head}\x1b[m"
    return text.encode(encoding, "replace")


def _can_encode(encoding: str, text: str) -> bool:
    """Return whether the encoding can represent the text."""
    try:
        text.encode(encoding)
    except UnicodeEncodeError, LookupError:
        return False
    return True


def _write(data: bytes) -> None:
    """Write bytes to standard error, ignoring failures."""
    with contextlib.suppress(OSError):
        os.write(2, data)


def _exit_on_signal(number: int, _: FrameType | None) -> None:
    """Restore the terminal and exit with the code for this signal."""
    terminal.exit_now(terminal.CODE_OF_SIGNAL[signal.Signals(number)])
