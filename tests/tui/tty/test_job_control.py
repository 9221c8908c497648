"""ctrl+z with and without a shell that can resume the console, and the variables of what lies in between."""

import shlex
import shutil
import sys

import pytest

from ktui.tui.tty import terminal
from tests.support.programs.job_control import suspend_and_expect_return
from tests.support.programs.terminal import ROOT, Terminal

CONSOLE = (sys.executable, "-m", "tests.tui.changing_console", "topics")
PATHS = f"{ROOT / 'src'}:{ROOT}"
TITLE = "Topics  4"


@pytest.mark.slow
def test_console_carries_on_if_no_shell_could_resume_it() -> None:
    with Terminal(CONSOLE, env={"PYTHONPATH": PATHS}, keeps_bytes=True) as console:
        console.wait_for(TITLE, 30)
        suspend_and_expect_return(console)
        console.wait_for(TITLE)
        console.press("q")
        assert console.wait_exit() == 0


@pytest.mark.slow
def test_one_key_suspends_a_wrapper_script_too_and_fg_resumes_even_after_bg() -> None:
    bash = [shutil.which("bash"), "--norc", "-b"]
    with Terminal(bash, env={"PYTHONPATH": PATHS, "HISTFILE": ""}) as shell:
        shell.type(f"sh -c '{shlex.join(CONSOLE)}; echo exit=$?'\r")
        shell.wait_for(TITLE, 30)
        shell.press("ctrl+z")
        shell.wait_for("Stopped")
        assert shell.emulator.is_cursor_shown
        assert not shell.emulator.is_alternate
        shell.type("bg\r")
        shell.wait_for(lambda lines: sum("Stopped" in line for line in lines) == 2)
        shell.type("fg\r")
        shell.wait_for(lambda lines: shell.emulator.is_alternate and TITLE in "".join(lines))
        shell.press("q")
        shell.wait_for("exit=0")


@pytest.mark.parametrize(
    ("variables", "keeps_true_color"),
    [
        ({"TERM": "xterm-256color", "STY": "1.pts-0"}, False),
        ({"TERM": "screen.xterm-256color"}, False),
        ({"TERM": "screen-256color", "TMUX": "socket"}, True),
        ({"TERM": "xterm-256color"}, True),
        ({"STY": "1.pts-0", "TEXTUAL_DRIVER": "web:WebDriver"}, True),
    ],
)
def test_true_color_is_not_trusted_in_gnu_screen(variables, keeps_true_color) -> None:
    env = {"COLORTERM": "truecolor", **variables}
    terminal.prepare(env)
    assert ("COLORTERM" in env) == keeps_true_color


def test_ssh_without_a_terminal_is_told_to_allocate_one(monkeypatch) -> None:
    monkeypatch.setattr("os.isatty", lambda _: False)
    assert "ssh -t" in terminal.unsupported_terminal_reason({"SSH_CONNECTION": "x"})
    assert "ssh -t" not in terminal.unsupported_terminal_reason({"SSH_CONNECTION": "x", "SSH_TTY": "y"})
