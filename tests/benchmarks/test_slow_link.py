"""Keys stay responsive over a 20 kB/s link, even when the whole cluster changes once per second."""

from __future__ import annotations

import signal
import statistics
import sys
import threading
import time
from functools import partial
from typing import Final

import pytest

from tests.benchmarks.targets import assert_below
from tests.integration.live_console import SCREENS, is_titled
from tests.support.figures import Report
from tests.support.programs.slow_terminal import SlowTerminal
from tests.support.programs.terminal import ROOT

pytestmark = pytest.mark.bench

CONSOLE: Final = (sys.executable, "-m", "tests.tui.changing_console", "overview")
ENV: Final = {"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}", "SSH_CONNECTION": "1 2 3 4"}
TITLES: Final = {key: SCREENS[key] for key in "23451"}
ROUNDS: Final = 4
PAUSE_S: Final = 1.0
"""The time that a user spends reading between two keys."""
RESPONSE_TIMEOUT_S: Final = 0.5


def waits(terminal: SlowTerminal) -> list[float]:
    """Return the seconds from each key to the frame that it causes."""
    found: list[float] = []
    for _ in range(ROUNDS):
        for key, title in TITLES.items():
            time.sleep(PAUSE_S)
            pressed_at = terminal.press(key)
            shown = terminal.wait_for(partial(is_titled, title=title), 20, since=pressed_at)
            found.append(shown)
    return found


def describe_times(found: list[float]) -> str:
    return f"{statistics.median(found) * 1000:.0f} ms, worst {max(found) * 1000:.0f} ms"


def test_console_key_presses_stay_responsive_over_a_slow_network(report: Report) -> None:
    with SlowTerminal(CONSOLE, columns=100, rows=30, env=ENV) as terminal:
        terminal.wait_for("● OK", 60)
        terminal.wait_for("Messages per second", 30)
        waits(terminal)  # the first visit builds each screen
        still = waits(terminal)
        is_over = threading.Event()

        def change() -> None:
            while not is_over.wait(1.0):
                terminal.signal(signal.SIGUSR1)

        changing = threading.Thread(target=change, daemon=True)
        changing.start()
        try:
            moving = waits(terminal)
        finally:
            is_over.set()
            changing.join()
    limit = f"< {RESPONSE_TIMEOUT_S * 1000:.0f} ms"
    report("screen by a key over 20 kB/s", describe_times(still), limit)
    report("the same, all of the cluster changing at 1 Hz", describe_times(moving), limit)
    assert_below(max(*still, *moving), RESPONSE_TIMEOUT_S)
