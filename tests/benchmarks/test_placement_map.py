"""The Brokers screen at 200,000 partitions in a real terminal, with and without the placement map."""

from __future__ import annotations

import signal
import statistics
import sys
import time
from collections import defaultdict
from pathlib import Path
from typing import Final

import pytest

from ktui.widgets.text.cells import SELECTED_MARK
from tests.benchmarks.brokers_console import FIRST_HOST
from tests.benchmarks.targets import assert_below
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


def press_keys(terminal: Terminal, first_row: int = FIRST_ROW) -> list[float]:
    """Move the cursor down and up, and time each key until the terminal shows the cursor there."""
    seconds = []
    for key, row in (("j", first_row + 1), ("k", first_row)) * (KEYS // 2):
        seconds.append(
            terminal.press_and_wait(key, lambda lines, row=row: lines[row].startswith(SELECTED_MARK), 30)[1]
        )
        time.sleep(KEY_GAP_S)
    return seconds


def press_keys_in_map(terminal: Terminal) -> list[float]:
    """Time the same keys inside the map, and return to the table."""
    terminal.press_and_wait("\t", lambda lines: any("All topics on" in line for line in lines), 30)
    seconds = press_keys(
        terminal, next(row for row, line in enumerate(terminal.screen_text()) if "all topics" in line)
    )
    terminal.press_and_wait("\t", lambda lines: any("Placement" in line for line in lines), 30)
    return seconds


def measure(variant: str, cpu_file: Path) -> dict[str, list[float]]:
    command = [sys.executable, "-m", "tests.benchmarks.brokers_console", variant, str(cpu_file)]
    with Terminal(command, columns=160, rows=45, env={"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}"}) as terminal:
        terminal.wait_for("200,000 partitions", 120)
        terminal.wait_quiet(2)
        terminal.press_and_wait("2", lambda lines: FIRST_HOST in lines[FIRST_ROW], 30)
        terminal.wait_for("all topics" if variant == "map" else "Broker 1", 30)
        terminal.wait_quiet(1)
        assert terminal.shows("Placement") == (variant == "map")
        seconds = {"first row, CPU": [float(cpu_file.read_text())], "key, idle": press_keys(terminal)}
        seconds["key in the map"] = (press_keys_in_map if variant == "map" else press_keys)(terminal)
        terminal.signal(signal.SIGUSR1)
        terminal.wait_for("✕ 12" if variant == "map" else "1 down", 30)
        return {**seconds, "key, broker flapping": press_keys(terminal)}


def test_placement_map_barely_slows_key_presses_or_the_first_paint_of_the_brokers_screen(
    report: Report, tmp_path: Path
) -> None:
    samples: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for run, variant in enumerate(("no-map", "map") * RUNS):
        for name, seconds in measure(variant, tmp_path / str(run)).items():
            samples[name][variant] += seconds
    for name, by_variant in samples.items():
        without, with_map = (statistics.median(by_variant[variant]) for variant in ("no-map", "map"))
        limit = without + FIRST_ROW_NOISE_S if name == "first row, CPU" else KEY_RATIO * without
        figures = f"{1_000 * without:.1f} / {1_000 * with_map:.1f} ms"
        report(f"{name}: median without / with the map", figures, f"< {1_000 * limit:.1f} ms")
        assert_below(with_map, limit, name)
