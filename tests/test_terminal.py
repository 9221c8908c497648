"""The `Terminal` test helper: its screen, responses, measurements and cleanup."""

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import NeverShown, Terminal

pytestmark = pytest.mark.slow

TEXTUAL_APP = """
from textual.app import App
from textual.widgets import Input, Static

class Probe(App):
    CSS = "Screen { background: red; }"
    BINDINGS = [("ctrl+d", "say('deleted')", "x"), ("f5", "say('f5')", "x"), ("escape", "say('escaped')", "x")]
    def compose(self):
        yield Static("ready", id="word")
        yield Static("")
    def action_say(self, word):
        self.query_one("#word").update(word)
    def on_resize(self, event):
        self.query(Static).last().update(f"{event.size.width} columns, sync {self._sync_available}")
    def on_key(self, event):
        if event.key == "s":
            self.query(Static).last().update(f"sync {self._sync_available}")
        if event.key == "j":
            self.query_one("#word").update("jot")

Probe().run()
"""


@contextmanager
def python(program: str, **options: object) -> Iterator[Terminal]:
    with Terminal([sys.executable, "-c", program], **options) as terminal:  # type: ignore[arg-type]
        yield terminal


def test_terminal_helper_gives_the_program_a_controlling_tty_of_the_requested_size() -> None:
    program = (
        "import os; print(os.get_terminal_size().columns, os.tcgetpgrp(0) == os.getpid(), os.environ['TERM'])"
    )
    with python(program, columns=77, rows=24) as terminal:
        terminal.wait_for("77 True xterm-256color")
        assert terminal.wait_exit() == 0


def test_terminal_helper_passes_keys_to_the_program_and_captures_the_output() -> None:
    with python("print('got', input('name? '))") as terminal:
        terminal.wait_for("name? ")
        sent_at = terminal.press("ärger", "enter")
        assert terminal.wait_for("got ärger", since=sent_at) >= 0
        assert terminal.bytes_received > 0


def test_terminal_helper_loses_no_output_when_simulating_a_stalled_or_slow_connection() -> None:
    program = "import sys; sys.stdout.write('x' * 300_000); sys.stdout.flush(); input(); print('end')"
    with python(program) as terminal:
        terminal.wait_for("x")
        terminal.stall()
        terminal.press("enter")
        before = terminal.bytes_received
        terminal.wait_quiet(0.2)
        assert terminal.bytes_received - before <= 1 << 16
        terminal.slow_down(200_000)
        terminal.resume()
        terminal.wait_for("end")
        assert terminal.bytes_received >= 300_000


def test_terminal_helper_includes_the_screen_text_in_its_timeout_error() -> None:
    with python("print('something else')") as terminal, pytest.raises(NeverShown, match="something else"):
        terminal.wait_for("the thing", within_s=0.5)


def test_terminal_helper_returns_the_exit_code_of_a_finished_or_killed_program() -> None:
    with python("raise SystemExit(7)") as terminal:
        assert terminal.wait_exit() == 7
    with python("import time; print('up', flush=True); time.sleep(3600)") as terminal:
        terminal.wait_for("up")
        terminal.signal(signal.SIGTERM)
        assert terminal.wait_exit() == 143


def test_terminal_helper_sends_sighup_to_the_program_when_hanging_up() -> None:
    with python("import time; print('up', flush=True); time.sleep(3600)") as terminal:
        terminal.wait_for("up")
        terminal.hang_up()
        assert terminal.wait_exit() == 129


def test_closing_the_terminal_helper_kills_a_program_that_ignores_sighup() -> None:
    ignores = "import signal, time; signal.signal(signal.SIGHUP, signal.SIG_IGN)"
    stubborn = f"{ignores}; print('up', flush=True); time.sleep({2 * PROCESS_PATIENCE_S})"
    with python(stubborn) as terminal:
        terminal.wait_for("up")
    with pytest.raises(ProcessLookupError):
        os.kill(terminal.pid, 0)


def test_terminal_helper_can_redirect_standard_input_from_a_file() -> None:
    with python(
        "import sys; print(sys.stdin.read() == '', sys.stdout.isatty())", stdin=os.devnull
    ) as terminal:
        terminal.wait_for("True True")


def test_terminal_helper_shows_only_the_final_text_of_a_synchronized_update() -> None:
    writes = (
        "import sys; w = sys.stdout; w.write('\\x1b[?2026h\\x1b[Hhalf'); w.flush(); input();"
        "w.write('\\x1b[Hwhole\\x1b[?2026l'); w.flush(); input()"
    )
    with python(writes, keeps_bytes=True) as terminal:
        terminal.wait_for(lambda _: b"half" in terminal.raw)
        assert not terminal.shows("half")
        terminal.press("enter")
        terminal.wait_for("whole")
        assert not terminal.shows("half")


def test_terminal_emulator_handles_escape_sequences_split_across_writes() -> None:
    writes = (
        "import sys, time; w = sys.stdout; w.write('\\x1b[>1u\\x1b[<u\\x1b]0;tit'); w.flush(); time.sleep(0.1);"
        "w.write('le\\x07\\x1b[3'); w.flush(); time.sleep(0.1); w.write('1mred\\x1b[0m'); w.flush()"
    )
    with python(writes) as terminal:
        assert terminal.wait_exit() == 0
        assert terminal.screen_text()[0] == "red"
        assert "red" in terminal.emulator.colours()


def test_terminal_helper_delivers_key_presses_and_resize_events_to_a_textual_app() -> None:
    with python(TEXTUAL_APP, columns=60, rows=12) as terminal:
        terminal.wait_for("ready", 15)
        assert terminal.emulator.is_alternate
        assert not terminal.emulator.is_cursor_shown
        terminal.press("s")
        terminal.wait_for("sync True")
        for key, word in (("ctrl+d", "deleted"), ("f5", "f5"), ("j", "jot")):
            terminal.press(key)
            terminal.wait_for(word)
        terminal.press("escape", "j")
        terminal.wait_for("jot")
        terminal.press("escape")
        terminal.wait_for("escaped")
        terminal.resize(50, 10)
        terminal.wait_for("50 columns")
        terminal.wait_quiet(0.5)
        terminal.press("ctrl+q")
        assert terminal.wait_exit() == 0
        assert not terminal.emulator.is_alternate
        assert terminal.emulator.is_cursor_shown
