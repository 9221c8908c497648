"""Reads a program's JSON lines in a background thread, and records when each one arrived."""

import json
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from types import TracebackType
from typing import Any, Self

from tests.support.patience import SERVER_PATIENCE_S, patient

Document = dict[str, Any]


class LineReader:
    """A context manager that runs the program and collects its lines."""

    def __init__(self, command: Sequence[str]) -> None:
        self._command = command
        self._documents: list[Document] = []
        self._updated = threading.Condition()

    def __enter__(self) -> Self:
        self.process = subprocess.Popen(
            self._command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )
        self._thread = threading.Thread(target=self._read, daemon=True)
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.end()

    def end(self, number: int = signal.SIGINT) -> int:
        """Send a signal and return the exit code."""
        if self.process.poll() is None:
            self.process.send_signal(number)
        try:
            return self.process.wait(SERVER_PATIENCE_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            return self.process.wait(10)
        finally:
            self._thread.join(10)
            for stream in (self.process.stdout, self.process.stderr):
                if stream is not None and not stream.closed:
                    stream.close()

    @property
    def documents(self) -> list[Document]:
        with self._updated:
            return list(self._documents)

    def wait(self, fact: Callable[[list[Document]], bool], within_s: float) -> list[Document]:
        """Return all lines once they satisfy the condition. On timeout, the error quotes the last lines."""
        within_s = patient(within_s)
        until = time.monotonic() + within_s
        with self._updated:
            while not fact(self._documents):
                left = until - time.monotonic()
                if left <= 0 or (self.process.poll() is not None and not self._updated.wait(1.0)):
                    last = "\n".join(map(str, self._documents[-30:]))
                    raise AssertionError(
                        f"condition not met within {within_s} s; {len(self._documents)} lines, the last:\n{last}"
                    )
                self._updated.wait(min(left, 1.0))
            return list(self._documents)

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            if not line.endswith("\n"):  # The signal ended the process in the middle of a line.
                return
            document = json.loads(line)
            with self._updated:
                self._documents.append(document)
                self._updated.notify_all()
