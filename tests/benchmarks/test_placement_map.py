"""The Brokers screen at 200,000 partitions in a real terminal, with and without the placement map."""

from __future__ import annotations

import signal
import statistics
import sys
import time
from collections import defaultdict
from typing import Final

import pytest

from ktui.widgets.text.cells import SELECTED_MARK
from tests.support.figures import Report
from tests.support.programs.terminal import ROOT, Terminal

pytestmark = [pytest.mark.bench, pytest.mark.timeout(900)]

KEY_RATIO: Final = 1.5
FIRST_ROW_NOISE_S: Final = 1 / 60
"""One frame, below which two times to the first row cannot be told apart."""
RUNS: Final = 5
KEYS: Final = 20
KEY_GAP_S: Final = 0.13
FIRST_ROW: Final = 4


def press_keys(terminal: Terminal) -> list[float]:
    """Move the cursor down and up, and time each key until the terminal shows the cursor there."""
    seconds = []
    for key, row in (("j", FIRST_ROW + 1), ("k", FIRST_ROW)) * (KEYS // 2):
        seconds.append(
            terminal.answer(key, lambda lines, row=row: lines[row].startswith(SELECTED_MARK), 30)[1]
        )
        time.sleep(KEY_GAP_S)
    return seconds


def measure(variant: str) -> dict[str, list[float]]:
    command = [sys.executable, "-m", "tests.benchmarks.brokers_console", variant]
    with Terminal(command, columns=160, rows=45, env={"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}"}) as terminal:
        terminal.wait_for("200,000 partitions", 120)
        terminal.wait_quiet(2)
        first_row = terminal.answer("2", lambda lines: "10.0.0.11:9092" in lines[FIRST_ROW], 30)[1]
        terminal.wait_for("all topics" if variant == "map" else "Broker 1", 30)
        terminal.wait_quiet(1)
        assert terminal.shows("Placement") == (variant == "map")
        idle = press_keys(terminal)
        terminal.signal(signal.SIGUSR1)
        terminal.wait_for("✕ 12" if variant == "map" else "1 missing", 30)
        return {"first row": [first_row], "key, idle": idle, "key, broker flapping": press_keys(terminal)}


def test_the_map_delays_neither_keys_nor_the_first_row(report: Report) -> None:
    samples: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for variant in ("no-map", "map") * RUNS:
        for name, seconds in measure(variant).items():
            samples[name][variant] += seconds
    exceeded = []
    for name, by_variant in samples.items():
        without, with_map = (statistics.median(by_variant[variant]) for variant in ("no-map", "map"))
        limit = without + FIRST_ROW_NOISE_S if name == "first row" else KEY_RATIO * without
        figures = f"{1_000 * without:.1f} / {1_000 * with_map:.1f} ms"
        report(f"{name}: median without / with the map", figures, f"<= {1_000 * limit:.1f} ms")
        if with_map > limit:
            exceeded.append(name)
    assert not exceeded
