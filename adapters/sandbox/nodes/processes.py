"""Process control by PID and start time, so that a reused PID is never signaled. It uses only the standard library."""

import contextlib
import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator, Mapping
from enum import Enum, auto
from pathlib import Path
from typing import Final

from ktui.adapters.common.backoff import Attempts
from ktui.adapters.sandbox.state import ProcessIdentity
from ktui.frozen import frozen

TERMINATE: Final = signal.SIGTERM

MARKER: Final = "-Dktui.sandbox.dir="
"""The JVM flag that names a server's data directory, so that the server can be found even if no file records its PID.
"""
AFTER_MARKER: Final = "-cp"
"""The argument that follows the marker. It delimits the directory in `ps` output, which does not separate arguments.
"""

_PROC: Final = Path("/proc")
_POLL_INTERVAL_S: Final = 0.02
_RESET_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGPIPE)


class ProcessState(Enum):
    """The state of a process: running, suspended or gone."""

    RUNNING = auto()
    SUSPENDED = auto()
    GONE = auto()


@frozen
class _ProcessInfo:
    """The start time and state of a process, as the operating system reports them."""

    started: str
    life: ProcessState


def spawn(command: list[str], log: Path, environment: Mapping[str, str]) -> ProcessIdentity:
    """Start a process in its own session, with no input, and with its output appended to `log`."""
    output = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    try:
        pid = os.posix_spawn(
            command[0],
            command,
            environment,
            file_actions=[
                (os.POSIX_SPAWN_DUP2, output, 1),
                (os.POSIX_SPAWN_DUP2, 1, 2),
                (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
            ],
            setsid=True,
            setsigmask=(),
            setsigdef=_RESET_SIGNALS,
        )
    except NotImplementedError:  # A Python built for glibc before 2.26, such as conda's, lacks `setsid`.
        pid = _fork_and_exec(command, output, environment)
    finally:
        os.close(output)
    return identify(pid) or ProcessIdentity(pid=pid, started="ended at once")


def _fork_and_exec(command: list[str], output: int, environment: Mapping[str, str]) -> int:
    child = subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=output,
        stderr=output,
        env=environment,
        start_new_session=True,
        preexec_fn=_reset_signals,
    )
    child.returncode = 0  # `process_state` reaps the child, so Popen must not wait for it or warn about it.
    return child.pid


def _reset_signals() -> None:
    for number in _RESET_SIGNALS:
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())


def identify(pid: int) -> ProcessIdentity | None:
    """Return the identity of the process that currently has this PID, or None if there is none."""
    info = _read_process_info(pid)
    return None if info is None else ProcessIdentity(pid=pid, started=info.started)


def process_state(process: ProcessIdentity | None) -> ProcessState:
    """Return whether a process is running, suspended or gone. An exited child process is reaped."""
    if process is None:
        return ProcessState.GONE
    with contextlib.suppress(ChildProcessError):
        os.waitpid(process.pid, os.WNOHANG)
    info = _read_process_info(process.pid)
    if info is None or info.started != process.started:
        return ProcessState.GONE
    return info.life


def send_signal(process: ProcessIdentity, number: signal.Signals) -> None:
    """Send a signal to the process, unless it has exited or its PID has been reused."""
    if process_state(process) is not ProcessState.GONE:
        with contextlib.suppress(ProcessLookupError):
            os.kill(process.pid, number)


def wait_until_gone(process: ProcessIdentity, timeout_s: float) -> bool:
    """Wait for the process to exit, and return whether it did within the timeout."""
    return wait_for_condition(lambda: process_state(process) is ProcessState.GONE, timeout_s)


def wait_until_suspended(process: ProcessIdentity, timeout_s: float) -> bool:
    """Wait for the process to be suspended or to exit, and return whether it did within the timeout."""
    return wait_for_condition(lambda: process_state(process) is not ProcessState.RUNNING, timeout_s)


def kill(process: ProcessIdentity) -> None:
    """Send SIGKILL to the process, and wait up to ten seconds for it to exit."""
    send_signal(process, signal.SIGKILL)
    wait_until_gone(process, 10.0)


def servers_by_data_dir() -> dict[Path, list[ProcessIdentity]]:
    """Return the server processes of all of this user's sandboxes, grouped by data directory."""
    found: dict[Path, list[ProcessIdentity]] = {}
    for pid, directory in _find_marked_processes():
        process = identify(pid)
        if process and process_state(process) is not ProcessState.GONE:
            found.setdefault(Path(directory), []).append(process)
    return found


def wait_for_condition(condition: Callable[[], bool], timeout_s: float) -> bool:
    """Poll `condition` until it is true, and return whether that happened within the timeout."""
    return any(condition() for _ in Attempts(timeout_s, _POLL_INTERVAL_S))


def _read_process_info(pid: int) -> _ProcessInfo | None:
    """Return a process's start time and state from /proc or `ps`, or None if it does not exist."""
    return _read_info_from_proc(pid) if (_PROC / "self").exists() else _read_info_from_ps(pid)


def _read_info_from_proc(pid: int) -> _ProcessInfo | None:
    """Read a process's start time and state from /proc, or return None if it does not exist."""
    try:
        after_name = (_PROC / str(pid) / "stat").read_bytes().rpartition(b")")[2].split()
    except FileNotFoundError, ProcessLookupError:
        return None
    return _ProcessInfo(after_name[19].decode(), _parse_state_code(after_name[0].decode()))


def _read_info_from_ps(pid: int) -> _ProcessInfo | None:
    """Read a process's start time and state with `ps`, or return None if it does not exist."""
    columns = _run_ps("-o", "state=", "-o", "lstart=", "-p", str(pid)).split(maxsplit=1)
    return _ProcessInfo(columns[1].strip(), _parse_state_code(columns[0])) if len(columns) == 2 else None


def _parse_state_code(letter: str) -> ProcessState:
    """Convert a process state letter from /proc or `ps` to a `ProcessState`."""
    match letter[:1]:
        case "Z" | "X" | "x":
            return ProcessState.GONE
        case "T" | "t":
            return ProcessState.SUSPENDED
        case _:
            return ProcessState.RUNNING


def _find_marked_processes() -> Iterator[tuple[int, str]]:
    """Yield the PID and data directory of each of this user's processes that has `MARKER` on its command line."""
    if not (_PROC / "self").exists():
        for line in _run_ps("-ww", "-U", str(os.getuid()), "-o", "pid=", "-o", "command=").splitlines():
            if match := re.match(rf"\s*(\d+) .* {re.escape(MARKER)}(.+?) {AFTER_MARKER} ", line):
                yield int(match[1]), match[2]
        return
    for entry in _PROC.iterdir():
        if entry.name.isdigit():
            with contextlib.suppress(OSError):
                if entry.stat().st_uid == os.getuid():
                    arguments = os.fsdecode((entry / "cmdline").read_bytes()).split("\0")
                    yield from (
                        (int(entry.name), argument.removeprefix(MARKER))
                        for argument in arguments
                        if argument.startswith(MARKER)
                    )


def _run_ps(*options: str) -> str:
    """Run `ps` with these options and return its output."""
    return subprocess.run(["ps", *options], capture_output=True, text=True, check=False).stdout
