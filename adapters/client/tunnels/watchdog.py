"""Ensures that no tunnel process outlives ktui, however ktui exits.

A small shell script reads process IDs from a pipe. When ktui exits or is killed, the pipe closes and the script
kills the remaining processes. A process that exits on its own is unregistered before the system can reuse its
ID.
"""

import contextlib
import os
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import ClassVar, Final

from ktui.adapters.common.open_files import raise_open_file_limit

_SCRIPT: Final = """
trap '' INT TERM HUP QUIT TSTP
left=' '
while read -r what who; do
  case $what in
    +) left="$left$who " ;;
    -) left="${left%%" $who "*} ${left#*" $who "}" ;;
  esac
done
for who in $left; do kill -s TERM -- "$who"; done
[ "$left" = ' ' ] || sleep 1
for who in $left; do kill -s KILL -- "$who"; done
rm -rf -- "$1"
"""

_MAX_TEMP_DIR_LENGTH: Final = 60
"""The longest usable path of the temporary directory. Unix socket paths are limited to about 100 bytes, and ssh
needs some of them.
"""


class ProcessWatchdog:
    """A watchdog process that kills the registered child processes when ktui exits.

    `directory` is a temporary directory that is private to this user. The watchdog removes it on exit.
    """

    def __init__(self) -> None:
        raise_open_file_limit()  # Each tunnel process takes four descriptors.
        temp_dir = tempfile.gettempdir()
        self.directory = Path(
            tempfile.mkdtemp(
                prefix="ktui-", dir=temp_dir if len(temp_dir) <= _MAX_TEMP_DIR_LENGTH else "/tmp"
            )
        )
        self._lock = threading.Lock()
        read_fd, self._pipe = os.pipe()
        self._shell = subprocess.Popen(
            ["/bin/sh", "-c", _SCRIPT, "ktui-guard", str(self.directory)],
            stdin=read_fd,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        os.close(read_fd)

    def register(self, who: int) -> None:
        """Register a process to kill on exit. `who` is a PID, or a negated process group ID."""
        self._send(f"+ {who}\n")

    def unregister(self, who: int) -> None:
        """Unregister a process that has exited. Call this before reaping it, while its PID cannot be reused."""
        self._send(f"- {who}\n")

    def _send(self, line: str) -> None:
        """Write a line to the watchdog's pipe, ignoring errors."""
        with self._lock, contextlib.suppress(OSError):
            os.write(self._pipe, line.encode())

    _instance: ClassVar[ProcessWatchdog | None] = None
    _instance_lock: ClassVar[threading.Lock] = threading.Lock()

    @classmethod
    def instance(cls) -> ProcessWatchdog:
        """Return the shared watchdog, starting it on first use."""
        with cls._instance_lock:
            cls._instance = cls._instance or cls()
            return cls._instance
