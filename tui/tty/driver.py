"""A terminal driver whose input thread sleeps until there is input. Textual's own wakes ten times per second to
check for shutdown.
"""

import os
import signal
import termios
from codecs import getincrementaldecoder
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from select import select
from threading import Event
from typing import Any, Final

from textual._time import get_time  # noqa: PLC2701 (the parser's deadlines use this clock)
from textual._xterm_parser import XTermParser  # noqa: PLC2701 (Textual has no public input parser)
from textual.app import App
from textual.drivers.linux_driver import LinuxDriver
from textual.events import Paste
from textual.message import Message

from ktui.tui.tty import terminal
from ktui.tui.tty.size import terminal_size
from ktui.widgets.forms.pastes import PASTE_END, PasteSplitter

FINAL_READ_TIMEOUT_S: Final = 0.1
"""The time to wait for the terminal's last input at shutdown."""
FALLBACK_POLL_INTERVAL_S: Final = 0.1
"""The polling interval if the parser does not expose the deadline of a pending escape sequence."""


def _reraise(error: Exception) -> None:
    """Raise an error from the input thread on the application's event loop."""
    raise error


def _parse_input(text: str, parser: XTermParser, pastes: PasteSplitter) -> Iterator[Message]:
    """Yield the events in terminal input. Pastes bypass the parser, which drops NULs and turns escapes into keys."""
    for piece, is_pasted in pastes.split(text):
        if is_pasted:
            yield Paste(piece)
            continue
        typed = piece.encode("utf-8", "surrogateescape").decode("utf-8", "replace")
        events = parser.feed(typed + PASTE_END if pastes.is_pasting else typed)
        yield from (event for event in events if not isinstance(event, Paste))


class _SelectableEvent(Event):
    """A threading event backed by a pipe, so that setting it also wakes a thread that is blocked in `select`."""

    def __init__(self) -> None:
        super().__init__()
        self.reader, self._writer = os.pipe()

    def set(self) -> None:
        """Set the event and make the pipe readable."""
        super().set()
        os.write(self._writer, b"\0")

    def clear(self) -> None:
        """Clear the event and consume the wake-up byte."""
        super().clear()
        os.read(self.reader, 1)

    def __del__(self) -> None:
        os.close(self.reader)
        os.close(self._writer)


class BlockingInputDriver(LinuxDriver):
    """A Linux terminal driver whose input thread blocks until there is input instead of polling."""

    def __init__(self, app: App[Any], **options: Any) -> None:
        super().__init__(app, **options)
        self._report_error: Callable[[Exception], object] = partial(app.call_later, _reraise)
        if hasattr(self, "exit_event"):
            self.exit_event: _SelectableEvent = _SelectableEvent()

    def _sigtstp_application(self, *_: object) -> None:
        """Restore the terminal and suspend the whole job, which may include a wrapper script.

        Textual sends SIGSTOP. The kernel instead discards a SIGTSTP if no shell could resume it, as under `ssh -t`.
        """
        self.suspend_application_mode()
        self._must_signal_resume = True
        handlers = {
            number: signal.signal(number, signal.SIG_DFL) for number in (signal.SIGTSTP, signal.SIGCONT)
        }
        os.killpg(os.getpgrp(), signal.SIGTSTP)
        with suppress(termios.error):  # After `bg`, this makes the kernel stop the job again until `fg`.
            termios.tcdrain(self.fileno)
        for number, handler in handlers.items():
            signal.signal(number, handler)
        self.resume_application_mode()

    def _get_terminal_size(self) -> tuple[int, int]:
        """Return the size of the terminal that is drawn on. Textual asks standard output, which may be a pipe."""
        size = terminal_size()
        return super()._get_terminal_size() if size is None else (size.columns, size.lines)

    def run_input_thread(self) -> None:
        """Read terminal input until shutdown. An error here ends the application like any internal error."""
        parser = self._create_parser()
        try:
            if parser is None:
                super().run_input_thread()
            else:
                self._read_keys(parser)
        except Exception as error:  # noqa: BLE001 - it is reported
            # The heartbeat ends the process if the terminal is gone.
            if not (isinstance(error, OSError) and terminal.is_lost()):
                self._report_error(error)

    def _create_parser(self) -> XTermParser | None:
        """Create the input parser, or return None if this Textual version lacks the required internals."""
        if not hasattr(self, "exit_event") or not hasattr(XTermParser, "tick"):
            return None
        try:
            return XTermParser(self._debug)
        except AttributeError, TypeError:
            return None

    def _read_keys(self, parser: XTermParser) -> None:
        """Read and dispatch terminal input until the exit event is set."""
        # A terminal that uses another encoding sends bytes that are not valid UTF-8.
        decode = getincrementaldecoder("utf-8")("surrogateescape").decode
        pastes = PasteSplitter()
        sources = [self.exit_event.reader, self.fileno]

        def read(sources: Sequence[int], timeout_s: float | None) -> bool:
            """Wait for input and dispatch the parsed events. Return False if the terminal is gone."""
            data = None
            if self.fileno in select(sources, [], [], timeout_s)[0]:
                data = os.read(self.fileno, 4096)
                for event in _parse_input(decode(data), parser, pastes):
                    self.process_message(event)
            for event in parser.tick():
                self.process_message(event)
            return data != b""

        while not self.exit_event.is_set():
            # An escape byte can be the escape key or the start of a sequence.
            due_at = getattr(parser, "_timeout_time", get_time() + FALLBACK_POLL_INTERVAL_S)
            if not read(sources, None if due_at is None else max(0.0, due_at - get_time())):
                sources = sources[:1]
        if len(sources) > 1:
            read([self.fileno], FINAL_READ_TIMEOUT_S)
