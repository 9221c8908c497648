"""Prints from a thread, so that a reader that stands still does not stop the watchers."""

from __future__ import annotations

import contextlib
import os
import sys
import threading
from queue import Queue
from typing import Final

BACKLOG_LINES: Final = 10_000
WAIT_S: Final = 0.2
"""How long the caller waits for a reader that has kept up so far: the line may be the last before the exit."""


class Printer:
    """Writes lines to one file descriptor, and drops new ones while `limit` are waiting."""

    def __init__(self, descriptor: int, limit: int = BACKLOG_LINES) -> None:
        self._descriptor = descriptor
        self._limit = limit
        self._waiting: Queue[tuple[str, threading.Event]] = Queue()
        self._dropped = 0
        self._thread = threading.Thread(target=self._write_all, name="ktui-print", daemon=True)

    def print(self, line: str) -> int:
        """Returns how many lines were dropped just before this one; 0 if it is dropped too."""
        ahead, written = self._waiting.unfinished_tasks, threading.Event()
        if ahead >= self._limit:
            self._dropped += 1
            return 0
        if self._thread.ident is None:
            self._thread.start()
        self._waiting.put((line, written))
        if not ahead:
            written.wait(WAIT_S)
        dropped, self._dropped = self._dropped, 0
        return dropped

    def _write_all(self) -> None:
        """Bypasses `sys.stdout`: the exit would wait for its lock."""
        encoding = getattr(sys.stdout, "encoding", "utf-8")
        while True:
            line, written = self._waiting.get()
            left = memoryview(f"{line}\n".encode(encoding, "backslashreplace"))
            with contextlib.suppress(OSError):  # The watchers go on without a reader.
                while left:
                    left = left[os.write(self._descriptor, left) :]
            self._waiting.task_done()
            written.set()
