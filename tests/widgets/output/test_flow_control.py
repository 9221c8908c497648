"""A terminal that reads slowly or not at all gets the newest picture, and holds nobody up."""

from __future__ import annotations

import sys
import time
from pathlib import Path

import pytest

from ktui.widgets.output.flow_control import FrameTracker
from tests.support.programs.terminal import ROOT, Terminal
from tests.widgets.counting_app import LAST

FRAME_BYTES = 4_000
"""More than one picture of the program."""


def counting(notes: Path, *, answers: bool = True) -> Terminal:
    command = [sys.executable, "-m", "tests.widgets.counting_app", str(notes)]
    return Terminal(
        command, columns=80, rows=24, env={"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}"}, answers=answers
    )


def test_a_terminal_that_stalls_gets_the_newest_when_it_goes_on(tmp_path: Path) -> None:
    notes = tmp_path / "notes"
    with counting(notes) as terminal:
        terminal.wait_for("0", 30)
        terminal.wait_quiet(0.5)
        terminal.stall()
        terminal.press("c")
        until = time.monotonic() + 60
        while not notes.exists():
            assert time.monotonic() < until, "its loop is held up"
            time.sleep(0.02)
        before = terminal.bytes_received
        terminal.go_on()
        terminal.wait_for(f"{LAST} {LAST}", 30)
        assert terminal.bytes_received - before < 8 * FRAME_BYTES


@pytest.mark.thorough
def test_a_terminal_that_answers_nothing_gets_every_frame(tmp_path: Path) -> None:
    with counting(tmp_path / "notes", answers=False) as terminal:
        terminal.wait_for("0", 30)
        terminal.press("c")
        terminal.wait_for(f"{LAST} {LAST}", 60)


def test_no_answer_is_left_for_the_shell(tmp_path: Path) -> None:
    with counting(tmp_path / "notes") as terminal:
        terminal.wait_for("0", 30)
        terminal.wait_quiet(0.5)
        terminal.slow_down(6_000)
        terminal.press("x")
        terminal.wait_for("left: 'nothing'", 30)


def test_a_slow_line_gets_parts_that_do_not_hold_a_key_up() -> None:
    now = 0.0
    way = FrameTracker(lambda: now)
    answers = ((100, 0.05), (4_000, 0.25), (4_000, 0.25), (4_000, 0.051))
    frame_limits = []
    for size, seconds in answers:
        column = int(way.register_frame(size).partition(";")[2].partition("H")[0]) - 1
        now += seconds
        way.acknowledge(column, now)
        frame_limits.append(way.max_frame_bytes)
    assert frame_limits == [float("inf"), float("inf"), pytest.approx(1_500), float("inf")]


def test_an_answer_counts_for_all_frames_before_it_and_a_lost_one_is_not_waited_for() -> None:
    way = FrameTracker(lambda: 0.0)
    way.register_frame(5_000)
    way.register_frame(10)
    assert not way.has_room
    way.acknowledge(2, 0.0)
    assert way.has_room
    assert not way.has_pending
    way.register_frame(5_000)
    way.give_up()
    assert way.has_room
    assert way.register_frame(5_000)
