"""Key presses while 10,000 topics or 200,000 partitions are sorted or exported, compared with an idle console.

Each key jumps to the other end of the list, and is timed until a real terminal shows the cursor there. The idle
console is timed both before and after the work.
"""

from __future__ import annotations

import os
import statistics
import sys
import time
from collections.abc import Callable
from itertools import cycle
from pathlib import Path
from typing import Final

import pytest

from ktui.widgets.text.cells import SELECTED_MARK
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report
from tests.support.programs.terminal import ROOT, Terminal

pytestmark = [pytest.mark.bench, pytest.mark.timeout(900)]

MAX_RATIO: Final = 3.0
KEYS: Final = 60
KEY_GAP_S: Final = 0.2
FIRST_ROW: Final = 4
SCREENS: Final = {"topics": (10_000, "size"), "partitions": (200_000, "leader")}


class Keyboard:
    """Presses `G` and `g` in turn, and times each."""

    def __init__(self, terminal: Terminal) -> None:
        self.terminal = terminal
        self._keys = cycle("Gg")

    def jump(self) -> float:
        key = next(self._keys)
        _, seconds = self.terminal.press_and_wait(
            key, lambda lines: lines[FIRST_ROW if key == "g" else -2].startswith(SELECTED_MARK), 30
        )
        time.sleep(KEY_GAP_S)
        return seconds


def sort(keyboard: Keyboard, directory: Path, rows: int) -> list[float]:
    """Sort by one column after another. Time the key that starts each sort, and one that follows it at once."""
    seconds = []
    for _ in range(KEYS // 2):
        title = keyboard.terminal.screen_text()[2]
        seconds.append(
            keyboard.terminal.press_and_wait("s", lambda lines, title=title: lines[2] != title, 30)[1]
        )
        seconds.append(keyboard.jump())
    return seconds


def export(keyboard: Keyboard, directory: Path, rows: int) -> list[float]:
    """Export the sorted list, and press keys from the start until the file is complete."""
    keyboard.terminal.press(":", "export csv")
    keyboard.terminal.wait_for("export csv", 30)
    keyboard.terminal.wait_quiet(0.5)
    seconds = [keyboard.terminal.press_and_wait("enter", lambda lines: "enter run" not in lines[-1], 30)[1]]
    while not keyboard.terminal.shows("Written to"):
        seconds.append(keyboard.jump())
    (path,) = directory.glob("*.csv")
    assert path.read_text().count("\n") == 1 + rows
    return seconds


@pytest.mark.parametrize("work", [sort, export])
@pytest.mark.parametrize("screen", SCREENS)
def test_console_key_presses_stay_responsive_during_sort_and_export(
    screen: str, work: Callable[[Keyboard, Path, int], list[float]], tmp_path: Path, report: Report
) -> None:
    rows, column = SCREENS[screen]
    command = [sys.executable, "-m", "tests.benchmarks.large_console", screen, str(tmp_path)]
    with Terminal(command, columns=160, rows=45, env={"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}"}) as terminal:
        terminal.wait_for(f"{rows:,} of {rows:,}", 120)
        terminal.press(":", f"sort {column}", "enter")
        terminal.wait_for(f"sort: {column}", 30)
        terminal.wait_quiet(3)
        keyboard = Keyboard(terminal)
        idle = [keyboard.jump() for _ in range(KEYS // 2)]
        busy = work(keyboard, tmp_path, rows)
        terminal.wait_quiet(3)
        idle += [keyboard.jump() for _ in range(KEYS // 2)]
    ratio, name = max(busy) / max(idle), f"{rows:,} {screen}, {work.__name__}"
    for state, seconds in (("idle", idle), ("busy", busy)):
        figures = f"{1_000 * statistics.median(seconds):.0f} / {1_000 * max(seconds):.0f} ms"
        report(f"{name}: median / slowest of {len(seconds)} keys, {state}", figures)
    report(
        f"{name}: slowest key, busy / idle (load {os.getloadavg()[0]:.1f})",
        f"{ratio:.2f} x",
        f"< {MAX_RATIO} x",
    )
    assert_below(ratio, MAX_RATIO)
