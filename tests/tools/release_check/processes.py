"""Starts the command of a check, and ends every process that it leaves behind."""

import os
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import psutil

_SCAN_INTERVAL_S: Final = 1.0


class ProcessTree:
    """A command and its descendants.

    Brokers and consoles run in sessions of their own and can outlive their parents, so neither the process group nor
    the final tree has them all. They are noted while the command runs. psutil never signals a reused pid.
    """

    def __init__(self, command: Sequence[str], directory: Path, log: Path) -> None:
        self.log = log
        self.started_at = time.monotonic()
        with log.open("w") as output:
            self._process = subprocess.Popen(
                command,
                cwd=directory,
                env={**os.environ, "PY_COLORS": "0"},  # Colors would hide pytest's summary in the log.
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        self._members = {psutil.Process(self._process.pid)}
        self._scanned_at = time.monotonic()

    def poll(self) -> int | None:
        """Return the command's exit code, or None while it runs."""
        if time.monotonic() - self._scanned_at >= _SCAN_INTERVAL_S:
            self._scan()
        return self._process.poll()

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def interrupt(self) -> None:
        """Send what Ctrl-C would, so that the tests stop their clusters and remove their mounts."""
        self._scan()
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGINT)

    def kill(self) -> None:
        self._scan()
        for member in self._members:
            with suppress(psutil.Error):
                member.kill()
        self._process.wait()

    def _scan(self) -> None:
        # `Process.children` would read the whole process table again for each orphaned broker.
        children = defaultdict[int, list[psutil.Process]](list)
        for process in psutil.process_iter(["ppid"]):
            children[process.info["ppid"]].append(process)
        pending = [member for member in self._members if member.is_running()]
        self._members = set()
        while pending:
            member = pending.pop()
            self._members.add(member)
            pending += children.pop(member.pid, ())
        self._scanned_at = time.monotonic()
