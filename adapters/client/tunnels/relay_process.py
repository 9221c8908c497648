"""Runs a process that relays one connection over its standard input and output."""

import contextlib
import os
import select
import signal
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.client.tunnels.watchdog import ProcessWatchdog

_GRACE_S: Final = 0.5
"""The time that a process gets to exit after its connection closes, and again after each signal."""
_POLL_INTERVAL_MS: Final = 500
"""The interval between checks for a process's exit on systems without pidfd."""
_MAX_STDERR_BYTES: Final = 4_096
_MAX_LINE_LENGTH: Final = 200

type ExitCallback = Callable[[int, str], None]
"""A callback that receives the exit code (negative for a signal) and the last line of standard error."""


def start_relay(words: Sequence[str], on_end: ExitCallback) -> socket.socket:
    """Start a command without a shell, and return a socket connected to its standard input and output.

    `words` is the argument list. `on_end` is called before the socket reaches EOF, so a reader that sees EOF
    can look up the reason. Raises OSError if the command cannot be started.
    """
    parent_socket, child_socket = socket.socketpair()
    try:
        program = _RelayProcess(words, child_socket, on_end)
    except BaseException:
        parent_socket.close()
        child_socket.close()
        raise
    threading.Thread(target=program.supervise, name=f"supervise {words[0]}", daemon=True).start()
    return parent_socket


class _RelayProcess:
    """A child process that relays one connection.

    It runs in its own session, so it can be terminated with all its children and cannot draw on the terminal.
    """

    def __init__(self, argv: Sequence[str], child_socket: socket.socket, on_end: ExitCallback) -> None:
        self._child_socket = child_socket
        self._on_end = on_end
        self._stderr_tail = b""
        guard = ProcessWatchdog.instance()
        self._process = subprocess.Popen(
            argv,
            stdin=child_socket.fileno(),
            stdout=child_socket.fileno(),
            stderr=subprocess.PIPE,
            start_new_session=True,
        )
        guard.register(-self._process.pid)

    def supervise(self) -> None:
        """Block until the process exits, terminating it if our end of the socket closes, and then clean up."""
        assert self._process.stderr is not None
        stderr_fd = self._process.stderr.fileno()
        os.set_blocking(stderr_fd, False)
        with _open_pidfd(self._process.pid) as pidfd:
            poller = select.poll()
            poller.register(self._child_socket, select.POLLHUP)  # macOS reports only the requested events.
            poller.register(stderr_fd, select.POLLIN)
            if pidfd is not None:
                poller.register(pidfd, select.POLLIN)
            while not has_exited(self._process):
                events = dict(poller.poll(None if pidfd is not None else _POLL_INTERVAL_MS))
                if self._child_socket.fileno() in events:
                    self._terminate()
                elif stderr_fd in events and not self._read_stderr(stderr_fd):
                    poller.unregister(stderr_fd)
        self._read_stderr(stderr_fd)
        self._reap()

    def _read_stderr(self, stderr_fd: int) -> bool:
        """Read the available standard error output and retain its tail. Return False at EOF."""
        with contextlib.suppress(BlockingIOError):
            while chunk := os.read(stderr_fd, _MAX_STDERR_BYTES):
                self._stderr_tail = (self._stderr_tail + chunk)[-_MAX_STDERR_BYTES:]
            return False
        return True

    def _terminate(self) -> None:
        """Wait briefly for the process to exit, then escalate to SIGTERM and SIGKILL."""
        for signal_number in (None, signal.SIGTERM, signal.SIGKILL):
            if signal_number is not None:
                self._signal_group(signal_number)
            if wait_for_exit(self._process, _GRACE_S):
                return

    def _signal_group(self, signal_number: int) -> None:
        """Send a signal to the process group, if it still exists."""
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._process.pid, signal_number)

    def _reap(self) -> None:
        """Terminate the process's remaining children, collect its exit code and report it.

        The group is signalled first, because the PID cannot be reused until `wait` is called.
        """
        self._signal_group(signal.SIGTERM)
        ProcessWatchdog.instance().unregister(-self._process.pid)
        code = self._process.wait()
        assert self._process.stderr is not None
        self._process.stderr.close()
        self._on_end(code, last_line(self._stderr_tail))
        self._child_socket.close()


def last_line(output: bytes) -> str:
    """Return the last non-blank line of a process's output, truncated to 200 characters."""
    lines = [line.strip() for line in output.decode(errors="replace").splitlines()]
    return next((line for line in reversed(lines) if line), "")[:_MAX_LINE_LENGTH]


def has_exited(process: subprocess.Popen[bytes]) -> bool:
    """Return whether a process has exited, without reaping it, so that its PID is not reused."""
    if process.returncode is not None:
        return True
    try:
        return os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None
    except ChildProcessError:  # Another thread has just reaped it.
        return True


def wait_for_exit(process: subprocess.Popen[bytes], limit_s: float) -> bool:
    """Wait up to `limit_s` seconds for a process to exit, and return whether it did."""
    with _open_pidfd(process.pid) as pidfd:
        if pidfd is not None:
            select.select([pidfd], [], [], limit_s)
        else:
            threading.Event().wait(limit_s)
    return has_exited(process)


@contextlib.contextmanager
def _open_pidfd(pid: int) -> Iterator[int | None]:
    """Yield a descriptor that becomes readable when the process exits, or None if the system has no pidfd (macOS)."""
    try:
        pidfd = os.pidfd_open(pid) if hasattr(os, "pidfd_open") else None
    except OSError:
        pidfd = None
    try:
        yield pidfd
    finally:
        if pidfd is not None:
            os.close(pidfd)
