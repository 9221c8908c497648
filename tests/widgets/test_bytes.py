"""The bytes sent to a real terminal when a table is updated."""

import re
import sys
from pathlib import Path

import pytest

from tests.support.clients.independent import wait_until
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import ROOT, Terminal

FRAME_START = b"\x1b[?2026h"
FRAME_END = b"\x1b[?2026l"
APP = "tests.widgets.swapping_app"


def wait_for_notes(notes: Path, expected: str) -> None:
    wait_until(
        lambda: notes.exists() and notes.read_text() == expected, PROCESS_PATIENCE_S, f"{expected} was noted"
    )


@pytest.mark.slow
def test_table_update_writes_only_the_changed_row_to_the_terminal(tmp_path: Path) -> None:
    notes = tmp_path / "notes"
    paths = {"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}", "COLORTERM": "truecolor"}
    command = [sys.executable, "-m", APP, str(notes)]
    with Terminal(command, columns=80, rows=24, env=paths, keeps_bytes=True) as terminal:
        terminal.wait_for("topic-22")
        wait_for_notes(notes, "s")
        terminal.wait_quiet(1.0)
        before = len(terminal.raw)
        for shown in range(3):
            terminal.press("e")
            wait_for_notes(notes, "s" + "e" * (shown + 1))
        terminal.press("c")
        terminal.wait_for("4242")
        terminal.wait_for(lambda _: terminal.raw.endswith(FRAME_END))
        sent = bytes(terminal.raw[before:])
    assert sent.startswith(FRAME_START)
    assert sent.count(FRAME_START) == 1
    assert re.findall(rb"topic-\d+", sent) == [b"topic-7"]
    assert len(sent) < 200
