"""Reads records from a terminal outside canonical mode, which cuts long lines and acts on pasted control characters."""

import asyncio
import os
import signal
import sys
import termios
import tty
from contextlib import suppress
from queue import SimpleQueue
from select import select
from typing import Any, Final, Self

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.line_limit import MAX_CANONICAL_BYTES
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.cli.records.line_editor import EDITING_KEYS, LineEditor

_SIGNAL_KEYS: Final = {
    termios.VINTR: signal.SIGINT,
    termios.VQUIT: signal.SIGQUIT,
    termios.VSUSP: signal.SIGTSTP,
}
_DISABLED_KEYS: Final = (b"\0", b"\xff")
_MARK_PASTES: Final = "\x1b[?2004h"
_STOP_MARKING_PASTES: Final = "\x1b[?2004l"
_READ_BYTES: Final = 1 << 16
_PASTE_PAUSE_S: Final = 0.2


class TerminalInput:
    """A context manager that edits the lines of standard input on the running loop, and then restores the terminal."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._saved = termios.tcgetattr(0)
        self._lines: SimpleQueue[bytes | OSError] = SimpleQueue()
        self._response: asyncio.Future[bytes] | None = None
        self._echoed: list[str] = []
        self._input_at = 0.0
        self._is_suspended = False
        characters = self._saved[tty.CC]
        keys = {
            characters[index].decode("latin-1"): index
            for index in (*EDITING_KEYS, *_SIGNAL_KEYS)
            if characters[index] not in _DISABLED_KEYS
        }
        self._editor = LineEditor(
            keys, echo=self._echoed.append, deliver=self._deliver, interrupt=self._interrupt, columns=_columns
        )

    @staticmethod
    def is_needed() -> bool:
        """Return whether standard input is a terminal in canonical mode."""
        return os.isatty(0) and bool(termios.tcgetattr(0)[tty.LFLAG] & termios.ICANON)

    def __enter__(self) -> Self:
        """Take over the terminal. Raises ConfigError if it has already cut a line."""
        try:
            # An end of input that was typed ahead can be read only in canonical mode.
            while (line := _read_typed_ahead()) is not None:
                self._lines.put(line)
                if not line:
                    break
            self._set_mode()
            self._editor.feed(_read_typed_ahead() or b"")
        except BaseException:
            self._restore_mode(termios.TCSAFLUSH)
            raise
        self._echoed.clear()
        self._loop.add_reader(0, self._read_keys)
        self._loop.add_signal_handler(signal.SIGCONT, self._resume)
        self._loop.add_signal_handler(signal.SIGQUIT, self._quit)
        _write_control(_MARK_PASTES)
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        self._loop.remove_reader(0)
        self._loop.remove_signal_handler(signal.SIGCONT)
        self._loop.remove_signal_handler(signal.SIGQUIT)
        # After an error, the shell would run the rest of a paste.
        self._restore_mode(termios.TCSAFLUSH if error else termios.TCSANOW)

    def read(self, _: int) -> bytes:
        """Wait for the next lines, or return no bytes at the end of the input. Call this in a thread."""
        if isinstance(lines := self._lines.get(), OSError):
            raise lines
        return lines

    def show_hint(self, hint: str) -> None:
        """Show a hint, unless the user has already started to type."""
        if self._lines.empty() and not self._editor.line:
            _write(f"{fit_text(hint, sys.stderr)}\n")

    async def ask(self, prompt: str) -> str:
        """Return the line that is typed at a prompt. Earlier input and the rest of a paste remain records."""
        while self._loop.time() < self._input_at + _PASTE_PAUSE_S:  # noqa: ASYNC110 - silence is not an event
            await asyncio.sleep(_PASTE_PAUSE_S)
        unfinished = self._editor.take_line()
        self._flush_echo()
        self._response = self._loop.create_future()
        _write(("\n" if unfinished else "") + fit_text(prompt, sys.stderr) + " ")
        response = await self._response
        self._editor.insert(unfinished)
        self._flush_echo()
        return response.decode(errors="replace").strip()

    def _read_keys(self) -> None:
        self._input_at = self._loop.time()
        data = b""
        with suppress(OSError):
            data = os.read(0, _READ_BYTES)
        if data:
            self._editor.feed(data)
            self._flush_echo()
        else:
            self._loop.remove_reader(0)
            self._lines.put(OSError("the terminal was closed"))
            self._deliver(b"")

    def _flush_echo(self) -> None:
        if self._saved[tty.LFLAG] & termios.ECHO:
            _write("".join(self._echoed))
        self._echoed.clear()

    def _deliver(self, lines: bytes) -> None:
        if self._response is not None and not self._response.done():
            self._response.set_result(lines)
        else:
            self._lines.put(lines)

    def _interrupt(self, key: int) -> None:
        """Signal the foreground job, as the terminal would."""
        self._flush_echo()
        _write("\n")
        self._restore_mode()
        try:
            os.killpg(os.tcgetpgrp(0), _SIGNAL_KEYS[key])
        except OSError:  # This is not the controlling terminal.
            signal.raise_signal(_SIGNAL_KEYS[key])
        if key == termios.VSUSP:  # Without job control, the signal is ignored and no SIGCONT follows.
            self._is_suspended = True
            self._loop.call_later(_PASTE_PAUSE_S, signal.raise_signal, signal.SIGCONT)

    def _quit(self) -> None:
        self.__exit__(None)
        signal.raise_signal(signal.SIGQUIT)

    def _resume(self) -> None:
        self._set_mode()
        _write_control(_MARK_PASTES)
        if self._is_suspended:  # The unfinished line is still part of the next record, so show it again.
            self._is_suspended = False
            self._editor.insert(self._editor.take_line())
            self._flush_echo()

    def _set_mode(self) -> None:
        mode: list[Any] = [*self._saved[: tty.CC], [*self._saved[tty.CC]]]
        mode[tty.IFLAG] &= ~(termios.ICRNL | termios.INLCR | termios.IGNCR | termios.IXON | termios.ISTRIP)
        mode[tty.LFLAG] &= ~(termios.ICANON | termios.ECHO | termios.ISIG | termios.IEXTEN)
        mode[tty.CC][termios.VMIN] = 1
        mode[tty.CC][termios.VTIME] = 0
        with suppress(termios.error):  # The next read reports a lost terminal.
            termios.tcsetattr(0, termios.TCSANOW, mode)

    def _restore_mode(self, when: int = termios.TCSANOW) -> None:
        with suppress(termios.error):
            termios.tcsetattr(0, when, self._saved)
        _write_control(_STOP_MARKING_PASTES)


def _read_typed_ahead() -> bytes | None:
    """Return input that is already waiting, or None. Raises ConfigError if the terminal may have cut it."""
    if not select([0], [], [], 0)[0]:
        return None
    data = os.read(0, _READ_BYTES)
    if len(data.partition(b"\n")[0]) >= MAX_CANONICAL_BYTES:
        raise ConfigError(
            f"Nothing was written: the terminal cut a line at {MAX_CANONICAL_BYTES:,} bytes, because it was pasted "
            "before ktui had started. Wait a moment before you paste, or redirect a file to standard input."
        )
    return data


def _columns() -> int:
    with suppress(OSError):
        return os.get_terminal_size(0).columns or sys.maxsize
    return sys.maxsize


def _write_control(sequence: str) -> None:
    if os.environ.get("TERM", "dumb") != "dumb":
        _write(sequence)


def _write(text: str) -> None:
    """Write to the terminal, even if standard error is redirected."""
    data = text.encode()
    descriptor = 2 if os.isatty(2) else 0
    with suppress(OSError):
        while data:
            data = data[os.write(descriptor, data) :]
