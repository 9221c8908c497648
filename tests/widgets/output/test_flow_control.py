"""A slow or stalled terminal gets the newest frame and does not block the application."""

import sys
import time
from pathlib import Path

import pytest

from ktui.widgets.output.flow_control import FrameTracker
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import ROOT, Terminal
from tests.widgets.counting_app import LAST

FRAME_BYTES = 4_000
"""More than the size of one frame of the test program."""


def counting(notes: Path, *, acknowledges: bool = True) -> Terminal:
    command = [sys.executable, "-m", "tests.widgets.counting_app", str(notes)]
    return Terminal(
        command, columns=80, rows=24, env={"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}"}, answers=acknowledges
    )


@pytest.mark.slow
def test_outdated_screen_updates_are_skipped_when_a_stalled_terminal_recovers(tmp_path: Path) -> None:
    notes = tmp_path / "notes"
    with counting(notes) as terminal:
        terminal.wait_for("0", 30)
        terminal.wait_quiet(0.5)
        terminal.stall()
        terminal.press("c")
        until = time.monotonic() + PROCESS_PATIENCE_S
        while not notes.exists():
            assert time.monotonic() < until, "its loop is held up"
            time.sleep(0.02)
        before = terminal.bytes_received
        terminal.resume()
        terminal.wait_for(f"{LAST} {LAST}", 30)
        assert terminal.bytes_received - before < 8 * FRAME_BYTES


@pytest.mark.extended
def test_terminal_that_sends_no_acknowledgements_still_receives_screen_updates(tmp_path: Path) -> None:
    with counting(tmp_path / "notes", acknowledges=False) as terminal:
        terminal.wait_for("0", 30)
        terminal.press("c")
        terminal.wait_for(f"{LAST} {LAST}", 60)


@pytest.mark.slow
def test_exiting_on_a_slow_terminal_leaves_no_stray_escape_sequences_in_the_shells_input(
    tmp_path: Path,
) -> None:
    with counting(tmp_path / "notes") as terminal:
        terminal.wait_for("0", 30)
        terminal.wait_quiet(0.5)
        terminal.slow_down(6_000)
        terminal.press("x")
        terminal.wait_for("left: 'nothing'", 30)


def test_screen_updates_are_limited_in_size_while_the_connection_is_slow() -> None:
    now = 0.0
    tracker = FrameTracker(lambda: now)
    acknowledgements = ((100, 0.05), (4_000, 0.25), (4_000, 0.25), (4_000, 0.051))
    frame_limits = []
    for size, seconds in acknowledgements:
        column = int(tracker.register_frame(size).partition(";")[2].partition("H")[0]) - 1
        now += seconds
        tracker.acknowledge(column, now)
        frame_limits.append(tracker.max_frame_bytes)
    assert frame_limits == [float("inf"), float("inf"), pytest.approx(1_500), float("inf")]


def test_output_is_paused_while_too_many_bytes_are_unacknowledged() -> None:
    tracker = FrameTracker(lambda: 0.0)
    tracker.register_frame(5_000)
    tracker.register_frame(10)
    assert not tracker.has_room
    tracker.acknowledge(2, 0.0)
    assert tracker.has_room
    assert not tracker.has_pending
    tracker.register_frame(5_000)
    tracker.give_up()
    assert tracker.has_room
    assert tracker.register_frame(5_000)
