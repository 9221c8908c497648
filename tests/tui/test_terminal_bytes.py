"""What the console writes to a real terminal: counts of bytes, on a made-up cluster of which everything changes."""

from __future__ import annotations

import signal
import sys
from typing import Final

import pytest

from tests.support.programs.terminal import ROOT, Terminal

PATHS: Final = f"{ROOT / 'src'}:{ROOT}"
START_BYTES: Final = 40_000
CHANGE_BYTES: Final = 12_000
"""At one change a second, bytes a second."""
CHANGES: Final = 6
IDLE_S: Final = 2.2
"""Longer than two rounds of the clock."""


@pytest.fixture
def moving() -> Terminal:
    command = (sys.executable, "-m", "tests.tui.changing_console", "overview")
    return Terminal(command, env={"PYTHONPATH": PATHS, "COLORTERM": "truecolor"}, keeps_bytes=True)


def test_little_is_sent_at_the_start_little_by_a_change_and_nothing_while_nothing_happens(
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
