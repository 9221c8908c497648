"""Measures a process's TCP traffic with the kernel's counters (`ss`)."""

from __future__ import annotations

import re
import shutil
import subprocess
import threading
import time
from types import TracebackType
from typing import Final, Self

SS: Final = shutil.which("ss")
LOOK_S: Final = 0.5
_LINE: Final = re.compile(r"^\S+\s+\d+\s+\d+\s+(\S+)\s+(\S+).*?pid=(\d+)")
_COUNTER: Final = re.compile(r"\bbytes_(sent|received):(\d+)")


class SocketBytes:
    """Samples twice per second. A connection that closes between two samples is counted up to the earlier one."""

    def __init__(self, pid: int) -> None:
        self._pid = str(pid)
        self._known: dict[tuple[str, str], dict[str, int]] = {}
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._keep_sampling, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._over.set()
        self._thread.join()

    def moved(self) -> int:
        """Return the bytes sent and received so far."""
        self._sample()
        return sum(count for counts in list(self._known.values()) for count in counts.values())

    def rate(self, seconds: float) -> float:
        """Return the bytes per second over the next `seconds` seconds."""
        before, start = self.moved(), time.monotonic()
        time.sleep(seconds)
        return (self.moved() - before) / (time.monotonic() - start)

    def _keep_sampling(self) -> None:
        while not self._over.wait(LOOK_S):
            self._sample()

    def _sample(self) -> None:
        assert SS is not None
        output = subprocess.run([SS, "-tinpOH"], capture_output=True, text=True, check=True).stdout
        for line in output.splitlines():
            found = _LINE.match(line)
            if found and found[3] == self._pid:
                counts = self._known.setdefault((found[1], found[2]), {})
                counts.update((which, int(count)) for which, count in _COUNTER.findall(line))
