import subprocess
import sys
from pathlib import Path

import pytest

from ktui.tui.tty import terminal
from tests.support.patience import PROCESS_PATIENCE_S

ROOT = Path(__file__).resolve().parents[3]


@pytest.fixture
def on_a_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(terminal.os, "isatty", lambda descriptor: True)


@pytest.mark.usefixtures("on_a_terminal")
def test_terminal_is_unsupported_if_the_term_variable_is_dumb() -> None:
    assert terminal.unsupported_terminal_reason({"TERM": "xterm-256color"}) is None
    assert "TERM is dumb" in (terminal.unsupported_terminal_reason({"TERM": "dumb"}) or "")


@pytest.mark.parametrize("missing", [0, 2])
def test_console_refuses_to_start_if_stdin_or_stderr_is_not_a_terminal(
    monkeypatch: pytest.MonkeyPatch, missing: int
) -> None:
    monkeypatch.setattr(terminal.os, "isatty", lambda descriptor: descriptor != missing)
    assert "requires a terminal" in (terminal.unsupported_terminal_reason({"TERM": "xterm"}) or "")


def test_console_can_start_if_only_stdout_is_piped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(terminal.os, "isatty", lambda descriptor: descriptor != 1)
    assert terminal.unsupported_terminal_reason({"TERM": "xterm"}) is None


@pytest.mark.parametrize(
    ("environ", "are_few"),
    [
        ({"TERM": "xterm-256color"}, False),
        ({"TERM": "xterm", "COLORTERM": "truecolor"}, False),
        ({"TERM": "xterm"}, True),
        ({"TERM": "linux"}, True),
        ({"TERM": "xterm-256color", "NO_COLOR": "1"}, True),
        ({"TERM": "xterm-256color", "COLORTERM": "truecolor", "NO_COLOR": ""}, True),
    ],
)
def test_colour_support_is_detected_from_the_environment(environ: dict[str, str], are_few: bool) -> None:
    assert terminal.has_few_colours(environ) is are_few


@pytest.mark.slow
def test_exit_is_not_blocked_by_a_stuck_background_poller() -> None:
    program = (
        "import threading, time\n"
        "from ktui.tui.tty import terminal\n"
        "class Stuck:\n"
        "    def stop(self, limit_s=1.0):\n"
        "        time.sleep(3600)\n"
        "threading.Thread(target=time.sleep, args=(3600,)).start()\n"
        "terminal.leave(3, Stuck())\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", program],
        env={"PYTHONPATH": str(ROOT / "src")},
        timeout=PROCESS_PATIENCE_S,
        check=False,
    )
    assert done.returncode == 3


@pytest.mark.slow
def test_the_terminal_module_does_not_import_textual() -> None:
    program = "import sys, ktui.tui.tty.terminal; sys.exit('textual' in sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], env={"PYTHONPATH": str(ROOT / "src")}, check=False)
    assert done.returncode == 0


@pytest.mark.slow
def test_a_scheduled_forced_exit_ends_a_hung_process() -> None:
    program = (
        "import time\nfrom ktui.tui.tty import terminal\n"
        "terminal.schedule_forced_exit(7, 0.1)\ntime.sleep(3600)\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", program],
        env={"PYTHONPATH": str(ROOT / "src")},
        timeout=PROCESS_PATIENCE_S,
        check=False,
    )
    assert done.returncode == 7
