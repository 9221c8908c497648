"""Rapid resizes, tmux and a lost terminal, tested on a single console to save time."""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import ROOT, Terminal

pytestmark = pytest.mark.slow

CONSOLE: Final = (sys.executable, "-m", "tests.tui.changing_console", "topics")
PATHS: Final = f"{ROOT / 'src'}:{ROOT}"
RESIZES: Final = 100
TITLE: Final = "Topics  4"


@pytest.fixture
def console() -> Iterator[Terminal]:
    with Terminal(CONSOLE, columns=80, rows=24, env={"PYTHONPATH": PATHS}, keeps_bytes=True) as terminal:
        terminal.wait_for(TITLE, 30)
        yield terminal


def is_fully_drawn(columns: int, rows: int, lines: list[str]) -> bool:
    """Check that the tabs and the key bar are in place, and that no line is wider than the terminal."""
    is_wide = any(len(line) > columns for line in lines)
    return len(lines) == rows and not is_wide and "3 Topic" in lines[1] and "help" in lines[-1]


def test_console_redraws_completely_after_rapid_resizes_and_exits_on_hangup(
    console: Terminal,
) -> None:
    for number in range(RESIZES):
        console.resize(40 + number, 10 + number % 50)
    console.resize(101, 31)
    console.wait_for(lambda lines: is_fully_drawn(101, 31, lines), 20)

    assert console.shows(TITLE)
    assert console.shows("payments")
    console.press("1")
    console.wait_for("Messages per second")

    group = os.getpgid(console.pid)
    console.hang_up()
    assert console.wait_exit(20) == 129
    with pytest.raises(ProcessLookupError):
        os.killpg(group, 0)
    assert b"Traceback" not in console.raw


@pytest.mark.skipif(shutil.which("tmux") is None, reason="there is no tmux on this machine")
def test_the_console_renders_in_256_colours_inside_tmux(tmp_path: Path) -> None:
    """tmux says TERM=screen-256color, as screen does; it draws what ktui sends, and 256 colours arrive."""
    tmux = ["tmux", "-S", str(tmp_path / "socket"), "-f", os.devnull]
    settings = ["set", "-g", "default-terminal", "screen-256color", ";"]
    size = ["new-session", "-d", "-x", "80", "-y", "24"]
    env = {name: value for name, value in os.environ.items() if name not in ("TMUX", "COLORTERM")}
    run = {"env": {**env, "PYTHONPATH": PATHS, "LC_ALL": "C.UTF-8"}, "capture_output": True, "text": True}
    subprocess.run([*tmux, "start-server", ";", *settings, *size, " ".join(CONSOLE)], check=True, **run)  # type: ignore[call-overload]
    try:
        lines = [""]
        until = time.monotonic() + PROCESS_PATIENCE_S
        while not (is_fully_drawn(80, 24, lines) and any(TITLE in line for line in lines)):
            assert time.monotonic() < until, "\n".join(lines)
            shown = subprocess.run([*tmux, "capture-pane", "-p"], check=False, **run)  # type: ignore[call-overload]
            lines = [line.rstrip() for line in shown.stdout.splitlines()]
        coloured = subprocess.run([*tmux, "capture-pane", "-p", "-e"], check=True, **run)  # type: ignore[call-overload]
        assert "38;5;" in coloured.stdout
        assert "38;2;" not in coloured.stdout
    finally:
        subprocess.run([*tmux, "kill-server"], check=False, **run)  # type: ignore[call-overload]
