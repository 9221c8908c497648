"""Runs a process that relays one connection over its standard input and output."""

from __future__ import annotations

import contextlib
import os
import select
import signal
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.routes.guard import ProgramGuard

_GRACE_S: Final = 0.5
"""The time that a process gets to exit after its connection closes, and again after each signal."""
_LOOK_MS: Final = 500
"""The interval between checks for a process's exit on systems without pidfd."""
_MOST_KEPT: Final = 4_096
_LONGEST_SENTENCE: Final = 200

OnEnd = Callable[[int, str], None]
"""A callback that receives the exit code (negative for a signal) and the last line of standard error."""


def carry(words: Sequence[str], on_end: OnEnd) -> socket.socket:
    """Start a command without a shell, and return a socket connected to its standard input and output.

    `words` is the argument list. `on_end` is called before the socket reaches EOF, so a reader that sees EOF
    can look up the reason. Raises OSError if the command cannot be started.
    """
    ours, theirs = socket.socketpair()
    try:
        program = _Program(words, theirs, on_end)
    except BaseException:
        ours.close()
        theirs.close()
        raise
    threading.Thread(target=program.attend, name=f"attend {words[0]}", daemon=True).start()
    return ours


class _Program:
    """A child process that relays one connection.

    It runs in its own session, so it can be terminated with all its children and cannot draw on the terminal.
    """

    def __init__(self, words: Sequence[str], theirs: socket.socket, on_end: OnEnd) -> None:
        self._theirs = theirs
        self._on_end = on_end
        self._said = b""
        guard = ProgramGuard.here()
        self._process = subprocess.Popen(
            words,
            stdin=theirs.fileno(),
            stdout=theirs.fileno(),
            stderr=subprocess.PIPE,
            start_new_session=True,
        )
        guard.keep(-self._process.pid)

    def attend(self) -> None:
        """Block until the process exits, terminating it if our end of the socket closes, and then clean up."""
        assert self._process.stderr is not None
        errors = self._process.stderr.fileno()
        os.set_blocking(errors, False)
        with _life_of(self._process.pid) as life:
            poller = select.poll()
            poller.register(self._theirs, 0)  # Watch only for POLLHUP.
            poller.register(errors, select.POLLIN)
            if life is not None:
                poller.register(life, select.POLLIN)
            while not has_ended(self._process):
                events = dict(poller.poll(None if life is not None else _LOOK_MS))
                if self._theirs.fileno() in events:
                    self._end()
                elif errors in events and not self._hear(errors):
                    poller.unregister(errors)
        self._hear(errors)
        self._bury()

    def _hear(self, errors: int) -> bool:
        """Read the available standard error output and retain its tail. Return False at EOF."""
        with contextlib.suppress(BlockingIOError):
            while piece := os.read(errors, _MOST_KEPT):
                self._said = (self._said + piece)[-_MOST_KEPT:]
            return False
        return True

    def _end(self) -> None:
        """Wait briefly for the process to exit, then escalate to SIGTERM and SIGKILL."""
        for number in (None, signal.SIGTERM, signal.SIGKILL):
            if number is not None:
                self._signal(number)
            if waited_for(self._process, _GRACE_S):
                return

    def _signal(self, number: int) -> None:
        """Send a signal to the process group, if it still exists."""
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._process.pid, number)

    def _bury(self) -> None:
        """Terminate the process's remaining children, collect its exit code and report it.

        The group is signalled first, because the PID cannot be reused until `wait` is called.
        """
        self._signal(signal.SIGTERM)
        ProgramGuard.here().let_go(-self._process.pid)
        code = self._process.wait()
        assert self._process.stderr is not None
        self._process.stderr.close()
        self._on_end(code, last_line(self._said))
        self._theirs.close()


def last_line(said: bytes) -> str:
    """Return the last non-blank line of a process's output, truncated to 200 characters."""
    lines = [line.strip() for line in said.decode(errors="replace").splitlines()]
    return next((line for line in reversed(lines) if line), "")[:_LONGEST_SENTENCE]


def has_ended(process: subprocess.Popen[bytes]) -> bool:
    """Return whether a process has exited, without reaping it, so that its PID is not reused.

    Where `os.waitid` is missing (macOS before Python 3.13), the process is reaped.
    """
    if process.returncode is not None or not hasattr(os, "waitid"):
        return process.poll() is not None
    try:
        return os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None
    except ChildProcessError:  # Another thread has just reaped it.
        return True


def waited_for(process: subprocess.Popen[bytes], limit_s: float) -> bool:
    """Wait up to `limit_s` seconds for a process to exit, and return whether it did."""
    with _life_of(process.pid) as life:
        if life is not None:
            select.select([life], [], [], limit_s)
        else:
            threading.Event().wait(limit_s)
    return has_ended(process)


@contextlib.contextmanager
def _life_of(pid: int) -> Iterator[int | None]:
    """Yield a descriptor that becomes readable when the process exits, or None if the system has no pidfd (macOS)."""
    try:
        life = os.pidfd_open(pid) if hasattr(os, "pidfd_open") else None
    except OSError:
        life = None
    try:
        yield life
    finally:
        if life is not None:
            os.close(life)
