import os
import sys

import pytest

from ktui.tui.tty import installation
from ktui.tui.tty.unexpected_errors import log_unexpected_error
from tests.support.programs.terminal import ROOT, Terminal


def started(**variables):
    environment = {"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}", **variables}
    return Terminal(
        (sys.executable, "-m", "tests.tui.scripted_console"), columns=100, rows=30, env=environment
    )


@pytest.mark.slow
def test_ctrl_l_erases_text_that_another_program_wrote_to_the_terminal():
    with started() as terminal:
        terminal.wait_for("Topics  4")
        terminal.broadcast("\x1b[15;1HBroadcast message from root")
        assert terminal.shows("Broadcast")
        terminal.press("ctrl+l")
        terminal.wait_gone("Broadcast")
        terminal.wait_for("Topics  4")


@pytest.mark.slow
def test_console_uses_the_real_terminal_size_even_if_environment_variables_disagree():
    with started(COLUMNS="200", LINES="60") as terminal:
        terminal.wait_for(lambda lines: "q quit" in lines[29] and "Topics  4" in lines[2])
        terminal.resize(90, 25)
        terminal.wait_for(lambda lines: "q quit" in lines[24] and "Topics  4" in lines[2])


@pytest.mark.slow
def test_filter_can_be_typed_using_the_numeric_keypad():
    slash = b"\x1b[57410u"
    minus = b"\x1b[57412u"
    with started() as terminal:
        terminal.wait_for("Topics  4")
        terminal.send(slash + b"x" + minus + b"y")
        terminal.wait_for("x-y")


@pytest.mark.parametrize("is_upgraded", [False, True])
def test_error_message_advises_a_restart_if_ktui_was_upgraded_while_running(
    tmp_path, monkeypatch, is_upgraded
):
    module = tmp_path / "module.py"
    module.touch()
    monkeypatch.setattr(installation, "_PATH", str(module))
    monkeypatch.setattr(installation, "_IDENTITY_AT_START", installation._identity())
    if is_upgraded:
        os.utime(module, (1, 1))
    message = log_unexpected_error(ModuleNotFoundError("ktui.tui.views.records.tail"), "a screen")
    assert (message == installation.REPLACED_MESSAGE) is is_upgraded
