"""Ensures that no tunnel process outlives ktui, however ktui exits.

A small shell script reads process IDs from a pipe. When ktui exits or is killed, the pipe closes and the script
kills the remaining processes. A process that exits on its own is unregistered before the system can reuse its
ID.
"""

from __future__ import annotations

import contextlib
import os
import resource
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import ClassVar, Final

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

_LONGEST: Final = 60
"""The longest usable path of the temporary directory. Unix socket paths are limited to about 100 bytes, and ssh
needs some of them.
"""
_MOST_FILES: Final = 16_384


def _allow_more_files() -> None:
    """Raise the soft limit on open files.

    Each tunnel process takes four descriptors, so the usual 1,024 is enough for only a few dozen brokers.
    """
    now, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _MOST_FILES if most == resource.RLIM_INFINITY else min(_MOST_FILES, most)
    if now != resource.RLIM_INFINITY and now < wanted:
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, most))


class ProgramGuard:
    """A watchdog process that kills the registered child processes when ktui exits.

    `folder` is a temporary directory that is private to this user. The watchdog removes it on exit.
    """

    def __init__(self) -> None:
        _allow_more_files()
        usual = tempfile.gettempdir()
        self.folder = Path(tempfile.mkdtemp(prefix="ktui-", dir=usual if len(usual) <= _LONGEST else "/tmp"))
        self._lock = threading.Lock()
        reading, self._pipe = os.pipe()
        self._shell = subprocess.Popen(
            ["/bin/sh", "-c", _SCRIPT, "ktui-guard", str(self.folder)],
            stdin=reading,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        os.close(reading)

    def keep(self, who: int) -> None:
        """Register a process to kill on exit. `who` is a PID, or a negated process group ID."""
        self._tell(f"+ {who}\n")

    def let_go(self, who: int) -> None:
        """Unregister a process that has exited. Call this before reaping it, while its PID cannot be reused."""
        self._tell(f"- {who}\n")

    def _tell(self, line: str) -> None:
        """Write a line to the watchdog's pipe, ignoring errors."""
        with self._lock, contextlib.suppress(OSError):
            os.write(self._pipe, line.encode())

    _one: ClassVar[ProgramGuard | None] = None
    _making: ClassVar[threading.Lock] = threading.Lock()

    @classmethod
    def here(cls) -> ProgramGuard:
        """Return the shared watchdog, starting it on first use."""
        with cls._making:
            cls._one = cls._one or cls()
            return cls._one
