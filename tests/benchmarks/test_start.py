"""Startup and exit times, compared with minimal baselines in the same run."""

from __future__ import annotations

import sys
import time
from collections.abc import Sequence
from typing import Final

import pytest

from tests.benchmarks.targets import assert_below
from tests.benchmarks.timing import ROUNDS, medians, seconds_of
from tests.support.figures import Report
from tests.support.network import non_kafka_servers
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.bench

PAINT_RATIO: Final = 1.3
VERSION_RATIO: Final = 2.0
HELP_RATIO: Final = 6.0
LEAVING_S: Final = 1.5
ONE_STATIC: Final = """
from textual.app import App
from textual.widgets import Static
class OneStatic(App):
    def compose(self):
        yield Static("one static")
OneStatic().run()
"""
KEY_BAR: Final = "q quit"


def seconds_to(command: Sequence[str], text: str) -> float:
    """Return the seconds from the start of the process until this text is on the screen."""
    with Terminal(command) as terminal:
        return terminal.wait_for(text, 30, since=terminal.started_at)


def test_console_first_paint_is_nearly_as_fast_as_a_minimal_textual_app(report: Report) -> None:
    with non_kafka_servers.black_hole() as server:
        console = ktui("-b", server.address)
        static, first, whole = medians(
            lambda: seconds_to([sys.executable, "-c", ONE_STATIC], "one static"),
            lambda: seconds_to(console, "connecting…"),
            lambda: seconds_to(console, KEY_BAR),
        )
    report("one Static of Textual", f"{static * 1000:.0f} ms")
    report("first paint", f"{first * 1000:.0f} ms, {first / static:.2f} x", f"< {PAINT_RATIO} x")
    report("frame with keys", f"{whole * 1000:.0f} ms, {whole / static:.2f} x")
    assert_below(first, PAINT_RATIO * static)


def test_quitting_the_console_does_not_wait_for_a_broker_response(report: Report) -> None:
    took: list[float] = []
    with non_kafka_servers.black_hole() as server:
        for _ in range(ROUNDS):
            with Terminal(ktui("-b", server.address)) as terminal:
                terminal.wait_for(KEY_BAR)
                pressed_at = terminal.press("q")
                assert terminal.wait_exit() == 0
                took.append(time.monotonic() - pressed_at)
    report("leaving while nobody answers, the longest", f"{max(took):.2f} s", f"< {LEAVING_S} s")
    assert_below(max(took), LEAVING_S)


def test_printing_the_version_or_help_is_nearly_as_fast_as_starting_python(report: Report) -> None:
    nothing, version, help_ = medians(
        lambda: seconds_of("-c", "pass"),
        lambda: seconds_of(*ktui("--version")[1:]),
        lambda: seconds_of(*ktui("--help")[1:]),
    )
    report("python -c pass", f"{nothing * 1000:.1f} ms")
    report("--version", f"{version / nothing:.2f} x", f"< {VERSION_RATIO} x")
    report("--help", f"{help_ / nothing:.2f} x", f"< {HELP_RATIO} x")
    assert_below(version, VERSION_RATIO * nothing)
    assert_below(help_, HELP_RATIO * nothing)
