"""Drives a program in a pseudo-terminal: sends keys and signals, and reads the screen."""

import contextlib
import fcntl
import os
import select
import signal
import struct
import sys
import termios
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Final, Self

from tests.support.patience import PROCESS_PATIENCE_S, patient
from tests.support.programs.emulator import KEYS, Emulator

ROOT: Final = Path(__file__).resolve().parents[3]
CHUNK: Final = 65_536
SLOW_READ_BYTES: Final = 512
"""The bytes per read of a slow terminal."""
ESCAPE_DELAY_S: Final = 0.5
"""Much longer than the time in which a program reads Escape and the following bytes as one key."""
POLL_S: Final = 0.005
DRAIN_S: Final = 5.0
"""How long to drain the output after the program exits. Another process may keep the terminal open."""
PIECE_S: Final = 0.0005
"""The longest gap between two chunks of one frame."""

Seen = str | Callable[[list[str]], object]


class NeverShown(AssertionError):
    """The expected output did not appear. The message quotes the screen."""


class Terminal:
    """A program in a pseudo-terminal and a new session, with an emulator that replies like a modern terminal.

    `within_s` is not an assertion: every wait lasts at least `PROCESS_PATIENCE_S`. Waits return the elapsed time.
    """

    def __init__(
        self,
        command: Sequence[str],
        *,
        columns: int = 120,
        rows: int = 40,
        env: Mapping[str, str | None] | None = None,
        keeps_bytes: bool = False,
        stdin: str | None = None,
        answers: bool = True,
    ) -> None:
        """Start the program.

        `env` overrides the test's environment, and None removes a variable. `stdin` is a file to read instead of the
        terminal. `answers` selects whether the terminal replies to queries.
        """
        self._emulator = Emulator(columns, rows)
        self._changed = threading.Condition()
        self._arrived_at = time.monotonic()
        self._awaited: Seen | None = None
        self._matched_at: float | None = None
        """The arrival time of the bytes that satisfied the current wait."""
        self._exit_code: int | None = None
        self._keeps_bytes = keeps_bytes
        self.bytes_received = 0
        self.raw = bytearray()
        """All bytes received, if `keeps_bytes` is set."""
        self._master, slave = os.openpty()
        self._set_size(columns, rows)
        self.started_at = time.monotonic()
        try:
            self.pid = _spawn(command, os.ttyname(slave), _environment(env), stdin)
        finally:
            os.close(slave)
        self._is_open = True
        self._is_stalled = False
        self._answers = answers
        self._bytes_per_s: float | None = None
        self._reader = threading.Thread(target=self._read, name="terminal", daemon=True)
        self._reader.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self.close()

    # -- keys --------------------------------------------------------------------------------------------------------

    def press(self, *keys: str) -> float:
        """Press named keys (enter, ctrl+d, f5, down) or type literal text, and return the time of the last key."""
        sent_at = time.monotonic()
        for position, key in enumerate(keys):
            sent_at = time.monotonic()
            self.send(KEYS.get(key, key).encode())
            if key == "escape" and position + 1 < len(keys):
                time.sleep(ESCAPE_DELAY_S)
        return sent_at

    def type(self, text: str) -> None:
        """Type text literally, even if it is the name of a key."""
        self.send(text.encode())

    def paste(self, text: str) -> None:
        self.type(f"\x1b[200~{text}\x1b[201~")

    def send(self, data: bytes) -> None:
        with contextlib.suppress(OSError):
            os.write(self._master, data)

    # -- the screen --------------------------------------------------------------------------------------------------

    @property
    def emulator(self) -> Emulator:
        return self._emulator

    def screen_text(self) -> list[str]:
        """Return the text of each row, without trailing spaces."""
        with self._changed:
            return [line.rstrip() for line in self._emulator.lines]

    def screen(self) -> str:
        return "\n".join(self.screen_text())

    def shows(self, wanted: Seen) -> bool:
        if isinstance(wanted, str):
            with self._changed:
                return any(wanted in line for line in self._emulator.lines)
        return bool(wanted(self.screen_text()))

    def wait_for(self, wanted: Seen, within_s: float = 10.0, *, since: float | None = None) -> float:
        """Wait for the screen to match, and return the seconds since `since` (default: now). Raises NeverShown."""
        start = time.monotonic() if since is None else since
        with self._changed:
            self._awaited = wanted
            self._matched_at = None
            self._check_match()
        return max(0.0, self._wait_for_match(wanted, within_s) - start)

    def press_and_wait(self, key: str, wanted: Seen, within_s: float = 10.0) -> tuple[float, float]:
        """Press a key, and return when it was pressed and the seconds until the screen matched.

        Matching starts before the key is sent, so nothing is missed if this thread is delayed.
        """
        with self._changed:
            self._awaited = wanted
            self._matched_at = None
            pressed_at = self.press(key)
        return pressed_at, self._wait_for_match(wanted, within_s) - pressed_at

    def _wait_for_match(self, wanted: Seen, within_s: float) -> float:
        """Return the arrival time of the bytes that made the screen match."""
        within_s = patient(max(within_s, PROCESS_PATIENCE_S))
        until = time.monotonic() + within_s
        with self._changed:
            while self._matched_at is None:
                left = until - time.monotonic()
                if left <= 0 or not self._reader.is_alive():
                    raise NeverShown(self._timeout_message(wanted, within_s))
                self._changed.wait(min(left, 0.25))
            self._awaited = None
            return self._matched_at

    def _check_match(self) -> None:
        """Record when the screen first matches, ignoring later output."""
        if self._awaited is not None and self._matched_at is None and self.shows(self._awaited):
            self._matched_at = self._arrived_at

    def wait_gone(self, unwanted: Seen, within_s: float = 10.0) -> float:
        """Wait until the screen no longer matches."""

        def is_gone(lines: list[str]) -> bool:
            if isinstance(unwanted, str):
                return not any(unwanted in line for line in lines)
            return not unwanted(lines)

        return self.wait_for(is_gone, within_s)

    def wait_quiet(self, for_s: float, within_s: float = 30.0) -> None:
        """Wait until the program has written nothing for `for_s` seconds."""
        within_s = patient(max(within_s, PROCESS_PATIENCE_S))
        until = time.monotonic() + within_s
        while (idle := time.monotonic() - self._arrived_at) < for_s:
            if time.monotonic() > until:
                raise NeverShown(f"still writing after {within_s} s:\n{self.screen()}")
            time.sleep(min(0.05, for_s - idle))

    def wait_bytes(self, since: float, within_s: float = 10.0) -> float:
        """Return the seconds from `since` until the next output."""
        within_s = patient(max(within_s, PROCESS_PATIENCE_S))
        until = time.monotonic() + within_s
        with self._changed:
            while self._arrived_at <= since:
                left = until - time.monotonic()
                if left <= 0:
                    raise NeverShown(f"no output within {within_s} s:\n{self.screen()}")
                self._changed.wait(left)
            return self._arrived_at - since

    def resize(self, columns: int, rows: int) -> None:
        with self._changed:
            self._emulator.resize(columns, rows)
        self._set_size(columns, rows)

    def stall(self) -> None:
        """Stop reading output, like a terminal on a dead connection. Keys are still delivered."""
        self._is_stalled = True

    def slow_down(self, bytes_per_s: float) -> None:
        """Limit the rate at which output is read."""
        self._bytes_per_s = bytes_per_s

    def resume(self) -> None:
        """Resume reading output at full speed."""
        self._bytes_per_s = None
        self._is_stalled = False

    # -- the process -------------------------------------------------------------------------------------------------

    def broadcast(self, text: str) -> None:
        """Write to the screen from outside the program, as `wall` does."""
        with self._changed:
            self._emulator.feed(text.encode())

    def signal(self, number: int) -> None:
        """Send a signal to the program."""
        if self.poll() is None:
            os.kill(self.pid, number)

    def hang_up(self) -> None:
        """Close the terminal, as a lost connection does."""
        if self._is_open:
            self._is_open = False
            self._reader.join(DRAIN_S)
            os.close(self._master)

    def poll(self) -> int | None:
        """Return the exit code, which is 128 + N after signal N, or None while the program runs."""
        with self._changed:
            if self._exit_code is None:
                with contextlib.suppress(ChildProcessError):
                    pid, status = os.waitpid(self.pid, os.WNOHANG)
                    if pid:
                        code = os.waitstatus_to_exitcode(status)
                        self._exit_code = code if code >= 0 else 128 - code
            return self._exit_code

    def wait_exit(self, within_s: float = 10.0) -> int:
        """Wait for the program to exit, and return its exit code. Raises NeverShown on timeout."""
        within_s = patient(max(within_s, PROCESS_PATIENCE_S))
        until = time.monotonic() + within_s
        while (code := self.poll()) is None:
            if time.monotonic() > until:
                raise NeverShown(f"still running after {within_s} s:\n{self.screen()}")
            time.sleep(POLL_S)
        self._reader.join(DRAIN_S)
        return code

    def close(self) -> None:
        """Stop the program if it still runs, and release the terminal."""
        if self.poll() is None:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(self.pid, signal.SIGKILL)
            with contextlib.suppress(NeverShown):
                self.wait_exit(5.0)
        self.hang_up()

    def _timeout_message(self, wanted: Seen, within_s: float) -> str:
        what = repr(wanted) if isinstance(wanted, str) else getattr(wanted, "__name__", "the expected output")
        code = self.poll()
        ended = "" if code is None else f" (the program exited with {code})"
        frame = "\n".join(f"|{line}" for line in self.screen_text())
        return f"{what} was not shown within {within_s} s{ended}; the screen:\n{frame}"

    def _set_size(self, columns: int, rows: int) -> None:
        fcntl.ioctl(self._master, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def _read(self) -> None:
        while self._is_open:
            if self._is_stalled:
                time.sleep(POLL_S)
                continue
            readable, _, _ = select.select([self._master], [], [], 0.1)
            if not readable:
                continue
            try:
                data, arrived_at = self._read_pending()
            except OSError:
                return
            if not data:
                return
            with self._changed:
                self._arrived_at = arrived_at
                self.bytes_received += len(data)
                if self._keeps_bytes:
                    self.raw += data
                answer = self._emulator.feed(data)
                self._check_match()
                self._changed.notify_all()
            if answer and self._answers:
                self.send(answer)
            if (pace := self._bytes_per_s) is not None:
                time.sleep(len(data) / pace)

    def _read_pending(self) -> tuple[bytes, float]:
        """Return the pending output and the arrival time of its last chunk.

        The kernel returns a few kilobytes per read. Rendering each chunk before reading the next would delay the
        frame.
        """
        if self._bytes_per_s is not None:
            return os.read(self._master, SLOW_READ_BYTES), time.monotonic()
        data = os.read(self._master, CHUNK)
        arrived_at = time.monotonic()
        with contextlib.suppress(OSError):  # The program may have exited after writing this.
            while 0 < len(data) < CHUNK and not self._is_stalled and self._has_more():
                data += os.read(self._master, CHUNK - len(data))
                arrived_at = time.monotonic()
        return data, arrived_at

    def _has_more(self) -> bool:
        return bool(select.select([self._master], [], [], PIECE_S)[0])


def ktui(*arguments: str) -> list[str]:
    """Return the command line that runs ktui from this checkout."""
    return [sys.executable, "-m", "ktui", *arguments]


def _environment(over: Mapping[str, str | None] | None) -> dict[str, str]:
    left_out = ("COLUMNS", "LINES", "COLORTERM", "NO_COLOR", "SSH_CONNECTION", "SSH_TTY", "TMUX")
    chosen = {name: value for name, value in os.environ.items() if name not in left_out}
    chosen["TERM"] = "xterm-256color"
    paths = [str(ROOT / "src"), *filter(None, [os.environ.get("PYTHONPATH")])]
    chosen["PYTHONPATH"] = os.pathsep.join(paths)
    for name, value in (over or {}).items():
        if value is None:
            chosen.pop(name, None)
        else:
            chosen[name] = value
    return chosen


def _spawn(command: Sequence[str], tty: str, environment: Mapping[str, str], stdin: str | None) -> int:
    """Start the command in a new session, where the first terminal that it opens becomes its controlling terminal."""
    opened = [(os.POSIX_SPAWN_OPEN, 1, tty, os.O_RDWR, 0), (os.POSIX_SPAWN_DUP2, 1, 2)]
    if stdin is None:
        opened.append((os.POSIX_SPAWN_DUP2, 1, 0))
    else:
        opened.append((os.POSIX_SPAWN_OPEN, 0, stdin, os.O_RDONLY, 0))
    signals = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGPIPE)
    spawn = partial(os.posix_spawn, file_actions=opened, setsigmask=(), setsigdef=signals)
    try:
        return spawn(command[0], list(command), dict(environment), setsid=True)
    except NotImplementedError:  # Portable Linux builds of Python, such as conda's, lack `setsid`.
        wrapper = [sys.executable, "-I", "-S", "-c", _NEW_SESSION, *command]
        return spawn(wrapper[0], wrapper, dict(environment))


_NEW_SESSION: Final = """
import fcntl, os, signal, sys, termios
os.setsid()
fcntl.ioctl(1, termios.TIOCSCTTY, 0)
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
# Python adds LC_CTYPE to os.environ in the C locale.
entries = open("/proc/self/environ", "rb").read().split(bytes(1))[:-1]
os.execve(sys.argv[1], sys.argv[1:], dict(entry.split(b"=", 1) for entry in entries))
"""
