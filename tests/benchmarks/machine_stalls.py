"""Detects stalls of the whole machine with idle probe processes, so that benchmarks can exclude them.

Each CPU has a probe, because virtual CPUs stall independently, for tens of milliseconds even on an idle machine.

Run as a program with a CPU number, it prints `from to`, both by `time.monotonic()`, for every stall.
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
    """A context manager that runs the probes. Read the results after it exits."""

    def __enter__(self) -> Self:
        self._watchers = [
            subprocess.Popen([sys.executable, __file__, str(core)], stdout=subprocess.PIPE, text=True)
            for core in _cpus()
        ]
        self._stalls: list[Stall] = []
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        for watcher in self._watchers:
            watcher.terminate()
        self._stalls = joined(
            stall for watcher in self._watchers for stall in _parse_stalls(watcher.communicate()[0])
        )

    def overlaps(self, start: float, end: float) -> bool:
        """Return whether the machine stalled between these two times."""
        at = bisect_left(self._stalls, end, key=lambda stall: stall[0])
        return at > 0 and self._stalls[at - 1][1] > start


def joined(stalls: Iterable[Stall]) -> list[Stall]:
    """Sort the stalls and merge those that overlap."""
    apart: list[Stall] = []
    for start, end in sorted(stalls):
        if apart and start <= apart[-1][1]:
            apart[-1] = apart[-1][0], max(end, apart[-1][1])
        else:
            apart.append((start, end))
    return apart


def _parse_stalls(output: str) -> Iterable[Stall]:
    whole = output[: output.rfind("\n") + 1]  # The probe may be killed in the middle of a line.
    for line in whole.splitlines():
        start, _, end = line.partition(" ")
        yield float(start), float(end)


def _cpus() -> Iterable[int]:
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
