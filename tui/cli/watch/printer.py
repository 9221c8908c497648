"""Print from a background thread, so that a blocked pipe does not stall the watchers."""

import contextlib
import os
import sys
import threading
from queue import Queue
from typing import Final

BACKLOG_LINES: Final = 10_000
WAIT_S: Final = 0.2
"""The time to wait for a line to be written if there is no backlog, since it may be the last before exit."""


class BackgroundPrinter:
    """A writer that prints lines to a file descriptor from a thread, dropping new lines while `limit` are queued."""

    def __init__(self, descriptor: int, limit: int = BACKLOG_LINES) -> None:
        self._descriptor = descriptor
        self._limit = limit
        self._waiting: Queue[tuple[str, threading.Event]] = Queue()
        self._dropped = 0
        self._thread = threading.Thread(target=self._write_all, name="ktui-print", daemon=True)

    def print(self, line: str) -> int:
        """Queue a line, and return how many lines were dropped just before it (0 if it is dropped too)."""
        backlog = self._waiting.unfinished_tasks
        written = threading.Event()
        if backlog >= self._limit:
            self._dropped += 1
            return 0
        if self._thread.ident is None:
            self._thread.start()
        self._waiting.put((line, written))
        if not backlog:
            written.wait(WAIT_S)
        dropped = self._dropped
        self._dropped = 0
        return dropped

    def _write_all(self) -> None:
        """Write queued lines to the file descriptor forever.

        This bypasses `sys.stdout`, because the interpreter would wait for its lock at exit.
        """
        encoding = getattr(sys.stdout, "encoding", "utf-8")
        while True:
            line, written = self._waiting.get()
            remaining = memoryview(f"{line}\n".encode(encoding, "backslashreplace"))
            with contextlib.suppress(OSError):  # Keep watching even if the pipe is closed.
                while remaining:
                    remaining = remaining[os.write(self._descriptor, remaining) :]
            self._waiting.task_done()
            written.set()
