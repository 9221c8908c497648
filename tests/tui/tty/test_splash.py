import signal
import sys
from typing import Final

import pytest

from tests.support.programs.terminal import ROOT, Terminal

pytestmark = pytest.mark.slow

ENV: Final = {"PYTHONPATH": str(ROOT / "src"), "COLORTERM": None}
PROGRAM: Final = """
import sys
from select import select
from ktui.tui.tty import terminal
from ktui.tui.tty.splash import first_frame
terminal.prepare()
try:
    with first_frame("prod\\x1b]0;evil\\x07", "connecting…"):
        assert not {"textual", "rich"} & sys.modules.keys()
        while not select([0], [], [], 0.05)[0]:
            pass  # A signal that comes just before a read that blocks would wait for a key.
        read = sys.stdin.read(1)
        raise SystemExit(3)
finally:
    print("read", read)
"""


def splash() -> Terminal:
    terminal = Terminal([sys.executable, "-c", PROGRAM], columns=60, rows=12, env=ENV, keeps_bytes=True)
    terminal.wait_for("connecting…")
    return terminal


def assert_restored(terminal: Terminal) -> None:
    assert not terminal.emulator.is_alternate
    assert terminal.emulator.is_cursor_shown


def test_terminal_is_restored_if_startup_fails_while_the_splash_screen_is_shown() -> None:
    with splash() as terminal:
        assert terminal.emulator.is_alternate
        assert not terminal.emulator.is_cursor_shown
        assert terminal.screen_text()[0] == "prod\\x1b]0;evil\\x07  connecting…"
        terminal.press("k")
        assert terminal.wait_exit() == 3
        terminal.wait_for("read k")
        assert terminal.screen_text()[0] == "read k", "the key was echoed"
        assert_restored(terminal)


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGINT, signal.SIGTERM])
def test_terminal_is_restored_if_a_signal_ends_ktui_during_the_splash_screen(number: signal.Signals) -> None:
    with splash() as terminal:
        terminal.signal(number)
        assert terminal.wait_exit() == 128 + number
        assert_restored(terminal)


def test_keys_typed_before_the_console_starts_are_not_lost() -> None:
    command = (sys.executable, "-m", "tests.tui.changing_console", "overview")
    with Terminal(command, env={**ENV, "PYTHONPATH": f"{ROOT / 'src'}:{ROOT}"}) as terminal:
        terminal.wait_for("made up…")
        terminal.press("3", "/", "pay")
        terminal.wait_for(lambda lines: lines[2].startswith("Topics  1 of 5"), 30)
        terminal.press("enter", "q", "q")
        assert terminal.wait_exit() == 0
        assert_restored(terminal)
