"""Measures the console's event loop lag in named phases of a run, excluding stalls of the whole machine."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.benchmarks.machine_stalls import MachineStalls
from tests.benchmarks.process_costs import quantile

Late = tuple[float, float]
"""The 99th percentile and the maximum, in seconds."""


class ScreenPhases:
    """Marks the phases while `loop_lag.py` records its samples. Read the results afterwards."""

    def __init__(self, notes: Path, stalls: MachineStalls) -> None:
        self._notes = notes
        self._stalls = stalls
        self._phases: dict[str, tuple[float, float]] = {}

    @contextmanager
    def phase(self, name: str) -> Iterator[None]:
        start = time.monotonic()
        yield
        self._phases[name] = (start, time.monotonic())

    def late(self) -> dict[str, tuple[Late, Late]]:
        """Return the lag by phase, without and with the machine's stalls."""
        lags = json.loads(self._notes.read_text())
        reported: dict[str, tuple[Late, Late]] = {}
        for name, (start, end) in self._phases.items():
            seen = [(at, lag) for at, lag in lags if start <= at <= end]
            own = [lag for at, lag in seen if not self._stalls.overlaps(at - lag, at)]
            reported[name] = _p99_and_max(own), _p99_and_max([lag for _, lag in seen])
        return reported


def _p99_and_max(lags: list[float]) -> Late:
    return quantile(lags, 0.99), max(lags)


def milliseconds(late: Late) -> str:
    return f"{1000 * late[0]:.1f} / {1000 * late[1]:.1f} ms"
