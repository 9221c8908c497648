"""The number of bytes that the console writes to a real terminal, on a changing fake cluster."""

import signal
import sys
from typing import Final

import pytest

from tests.support.programs.terminal import ROOT, Terminal

PATHS: Final = f"{ROOT / 'src'}:{ROOT}"
START_BYTES: Final = 40_000
CHANGE_BYTES: Final = 12_000
"""The byte budget for one change."""
CHANGES: Final = 6
IDLE_S: Final = 2.2
"""Longer than two clock ticks."""


@pytest.fixture
def moving() -> Terminal:
    command = (sys.executable, "-m", "tests.tui.changing_console", "overview")
    return Terminal(command, env={"PYTHONPATH": PATHS, "COLORTERM": "truecolor"}, keeps_bytes=True)


@pytest.mark.slow
def test_bytes_written_to_the_terminal_stay_within_budget_at_startup_and_per_update(
    moving: Terminal,
) -> None:
    with moving as terminal:
        terminal.wait_for("● OK", 30)
        terminal.wait_for("Messages per second")
        terminal.wait_quiet(1.2)
        assert 0 < terminal.bytes_received < START_BYTES
        before = terminal.bytes_received
        for number in range(CHANGES):
            terminal.signal(signal.SIGUSR1)
            terminal.wait_for("✕" if number % 2 == 0 else "● OK")
        terminal.wait_quiet(IDLE_S)
        assert 0 < (terminal.bytes_received - before) / CHANGES < CHANGE_BYTES
