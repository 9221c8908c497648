"""One program that carries one connection on its standard input and output."""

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
"""How long a program may take to end after its connection was closed, and again after it was asked to."""
_LOOK_MS: Final = 500
"""Where the system does not tell of the end of a process."""
_MOST_KEPT: Final = 4_096
_LONGEST_SENTENCE: Final = 200

OnEnd = Callable[[int, str], None]
"""Exit code (negative: a signal's number) and the last line on standard error."""


def carry(words: Sequence[str], on_end: OnEnd) -> socket.socket:
    """Start it, without a shell; the socket is our end. Raises OSError.

    `on_end` is called before our end sees that the program is gone, so that whoever sees it can ask why.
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
    """In a group of its own without a terminal: it ends together with all that it starts, and draws over nothing."""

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
        """Until it has ended, by itself or because our end was closed."""
        assert self._process.stderr is not None
        errors = self._process.stderr.fileno()
        os.set_blocking(errors, False)
        with _life_of(self._process.pid) as life:
            poller = select.poll()
            poller.register(self._theirs, 0)  # only its end counts: POLLHUP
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
        """Keep the end of what it says; False: it says nothing more."""
        with contextlib.suppress(BlockingIOError):
            while piece := os.read(errors, _MOST_KEPT):
                self._said = (self._said + piece)[-_MOST_KEPT:]
            return False
        return True

    def _end(self) -> None:
        for number in (None, signal.SIGTERM, signal.SIGKILL):
            if number is not None:
                self._signal(number)
            if waited_for(self._process, _GRACE_S):
                return

    def _signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._process.pid, number)

    def _bury(self) -> None:
        """What it started ends with it. Until `wait` its number is given to nobody else."""
        self._signal(signal.SIGTERM)
        ProgramGuard.here().let_go(-self._process.pid)
        code = self._process.wait()
        assert self._process.stderr is not None
        self._process.stderr.close()
        self._on_end(code, last_line(self._said))
        self._theirs.close()


def last_line(said: bytes) -> str:
    """The last one with something in it, short."""
    lines = [line.strip() for line in said.decode(errors="replace").splitlines()]
    return next((line for line in reversed(lines) if line), "")[:_LONGEST_SENTENCE]


def has_ended(process: subprocess.Popen[bytes]) -> bool:
    """Its number stays its own, but where the system cannot tell it so (macOS with Python before 3.13)."""
    if process.returncode is not None or not hasattr(os, "waitid"):
        return process.poll() is not None
    try:
        return os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None
    except ChildProcessError:  # another thread has just taken it
        return True


def waited_for(process: subprocess.Popen[bytes], limit_s: float) -> bool:
    """Whether it ended within this time."""
    with _life_of(process.pid) as life:
        if life is not None:
            select.select([life], [], [], limit_s)
        else:
            threading.Event().wait(limit_s)
    return has_ended(process)


@contextlib.contextmanager
def _life_of(pid: int) -> Iterator[int | None]:
    """A descriptor that can be read when the process has ended; None where the system has none (macOS)."""
    try:
        life = os.pidfd_open(pid) if hasattr(os, "pidfd_open") else None
    except OSError:
        life = None
    try:
        yield life
    finally:
        if life is not None:
            os.close(life)
