"""When the machine itself could not run a process that wanted to: told by some that do nothing but wait.

What others were late for at the same moment is not a fault of the one that is measured. There is one on each processor,
since virtual ones are held up by themselves: tens of milliseconds were seen on a machine with nothing else to do.
Run as a program with the number of a processor it prints a line `from to` (both `time.monotonic()`) for every stall,
until it is ended.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from bisect import bisect_left
from collections.abc import Iterable
from types import TracebackType
from typing import Final, Self

PERIOD_S: Final = 0.002
STALL_S: Final = 0.004
Stall = tuple[float, float]


class MachineStalls:
    """Watches from processes of its own while it is entered; ask it afterwards."""

    def __enter__(self) -> Self:
        self._watchers = [
            subprocess.Popen([sys.executable, __file__, str(core)], stdout=subprocess.PIPE, text=True)
            for core in _processors()
        ]
        self._stalls: list[Stall] = []
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        for watcher in self._watchers:
            watcher.terminate()
        self._stalls = joined(
            stall for watcher in self._watchers for stall in _told(watcher.communicate()[0])
        )

    def overlaps(self, start: float, end: float) -> bool:
        """Whether the machine stalled at any moment between the two."""
        at = bisect_left(self._stalls, end, key=lambda stall: stall[0])
        return at > 0 and self._stalls[at - 1][1] > start


def joined(stalls: Iterable[Stall]) -> list[Stall]:
    """In their order, those that overlap as one."""
    apart: list[Stall] = []
    for start, end in sorted(stalls):
        if apart and start <= apart[-1][1]:
            apart[-1] = apart[-1][0], max(end, apart[-1][1])
        else:
            apart.append((start, end))
    return apart


def _told(output: str) -> Iterable[Stall]:
    whole = output[: output.rfind("\n") + 1]  # It may be ended while it writes a line.
    for line in whole.splitlines():
        start, _, end = line.partition(" ")
        yield float(start), float(end)


def _processors() -> Iterable[int]:
    return os.sched_getaffinity(0) if sys.platform == "linux" else (0,)


def watch(processor: int) -> None:
    if sys.platform == "linux":
        os.sched_setaffinity(0, {processor})
    while True:
        due_at = time.monotonic() + PERIOD_S
        time.sleep(PERIOD_S)
        now = time.monotonic()
        if now - due_at > STALL_S:
            print(due_at, now, flush=True)


if __name__ == "__main__":
    watch(int(sys.argv[1]))
