"""The cost of fifty sparklines and an open chart at one sample per second, in a real 120x40 terminal."""

from __future__ import annotations

import os
import statistics
import sys
import time
from typing import Final

import psutil
import pytest

from tests.benchmarks.process_costs import reference_core_share
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report
from tests.support.programs.terminal import ROOT, Terminal

pytestmark = pytest.mark.bench

MEASURED_S: Final = 20.0
SPARKS_CORE_PERCENT: Final = 2.0
SPARKS_BYTES_A_SECOND: Final = 12_000
CHART_CORE_PERCENT: Final = 5.0
CHART_FIRST_S: Final = 0.3
STARTS: Final = 5
AXIS: Final = "└"


def start_sparkline_app(per_cell: int) -> Terminal:
    command = [sys.executable, "-m", "tests.benchmarks.sparkline_app", str(per_cell)]
    paths = {"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}", "COLORTERM": "truecolor"}
    terminal = Terminal(command, columns=120, rows=40, env=paths)
    terminal.wait_for("topic-24")
    return terminal


@pytest.mark.parametrize("per_cell", [1, 5, 15])
def test_fifty_sparklines_stay_within_the_cpu_and_terminal_output_limits(
    per_cell: int, report: Report
) -> None:
    with start_sparkline_app(per_cell) as terminal:
        time.sleep(2)
        before = terminal.bytes_received
        share = reference_core_share(terminal.pid, MEASURED_S)
        written = (terminal.bytes_received - before) / MEASURED_S
    report(
        f"50 sparklines at 1 Hz, {per_cell} s a cell, every sample another",
        f"{share:.2f} % of a reference core, {written:,.0f} bytes/s",
        f"< {SPARKS_CORE_PERCENT} %, < {SPARKS_BYTES_A_SECOND:,}",
    )
    assert written < SPARKS_BYTES_A_SECOND
    assert_below(share, SPARKS_CORE_PERCENT)


def opened() -> tuple[Terminal, float, float]:
    """Open the first chart, and return the terminal and the wall and CPU seconds from the key."""
    terminal = start_sparkline_app(1)
    terminal.wait_quiet(0.3)
    before = cpu_seconds(terminal)
    pressed_at = terminal.press("c")
    took = terminal.wait_for(AXIS, since=pressed_at)
    return terminal, took, cpu_seconds(terminal) - before


def cpu_seconds(terminal: Terminal) -> float:
    times = psutil.Process(terminal.pid).cpu_times()
    return float(times.user + times.system)


def test_first_chart_opens_within_the_time_limit(report: Report) -> None:
    """Other load adds to the wall time, so on a busy machine that is only reported."""
    took: list[float] = []
    worked: list[float] = []
    for _ in range(STARTS):
        terminal, seconds, processor_seconds = opened()
        terminal.close()
        took.append(seconds)
        worked.append(processor_seconds)
    is_busy = os.getloadavg()[0] > (os.cpu_count() or 1)
    report(
        "key to the first chart, import included",
        f"{min(took) * 1000:.0f} to {max(took) * 1000:.0f} ms, {statistics.median(worked) * 1000:.0f} ms of a core",
        f"< {CHART_FIRST_S * 1000:.0f} ms" + (" (machine busy: only reported)" if is_busy else ""),
    )
    assert_below(statistics.median(worked), CHART_FIRST_S)
    if not is_busy:
        assert_below(statistics.median(took), CHART_FIRST_S)


def test_chart_that_updates_every_second_stays_within_the_cpu_limit(report: Report) -> None:
    terminal, *_ = opened()
    with terminal:
        time.sleep(2)
        before = terminal.bytes_received
        share = reference_core_share(terminal.pid, MEASURED_S)
        written = (terminal.bytes_received - before) / MEASURED_S
    report(
        "chart of 3 series with 300 samples, open at 1 Hz",
        f"{share:.2f} % of a reference core, {written:,.0f} bytes/s",
        f"< {CHART_CORE_PERCENT} %",
    )
    assert_below(share, CHART_CORE_PERCENT)
