"""The console keeps working if a newer Textual moves its private APIs."""

import sys
from pathlib import Path

import pytest
from textual.app import App
from textual.dom import DOMNode
from textual.drivers.linux_driver import LinuxDriver
from textual.screen import Screen

from ktui.tui.application.app import KtuiApp
from tests.support.programs.terminal import ROOT, Terminal
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.tty.patched_textual import Hidden

PATHS = f"{ROOT / 'src'}:{ROOT}"


@pytest.mark.slow
@pytest.mark.extended(unless=["textual._compositor*"])
@pytest.mark.parametrize(
    "part",
    [
        "textual._compositor:ChopsUpdate",
        "textual._time:get_time",
        "textual._xterm_parser:XTermParser",
    ],
)
def test_console_does_not_crash_if_a_private_textual_api_cannot_be_imported(part: str) -> None:
    command = [sys.executable, "-m", "tests.tui.tty.patched_textual", part]
    with Terminal(command, columns=80, rows=24, env={"PYTHONPATH": PATHS}) as terminal:
        terminal.wait_for("payments", 30)
        terminal.press("2")
        terminal.wait_for("Brokers  3")
        terminal.press("q")
        terminal.press("q")
        assert terminal.wait_exit() == 0


@pytest.mark.slow
@pytest.mark.extended(unless=["App-_notifications", "Screen-_compositor"])
@pytest.mark.parametrize(
    ("of", "name"),
    [
        (App, "_notifications"),
        (App, "_unnotify"),
        (App, "_exception"),
        (App, "_close_messages_no_wait"),
        (DOMNode, "_attach"),
        (Screen, "_compositor"),
    ],
)
async def test_console_does_not_crash_if_a_private_textual_attribute_is_missing(
    of: type, name: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(of, name, Hidden(of, name), raising=False)
    async with console(small(), is_read_only=True) as ui:
        await ui.press("3", "r")
        assert "Refreshing." in ui.text
        await ui.press("n")
        assert "This console is read-only." in ui.text
        await ui.press("ctrl+e")
        assert "Written to" in ui.text
        assert "payments" in ui.text
        assert ui.app.failure is None


def test_crash_is_detected_from_the_return_code_if_textual_stores_no_exception(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    app = KtuiApp.__new__(KtuiApp)
    monkeypatch.setattr(App, "return_code", 1)
    assert isinstance(app.failure, RuntimeError)


def test_driver_falls_back_to_textuals_input_loop_if_private_attributes_are_missing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    from ktui.tui.tty.driver import BlockingInputDriver

    read = list[str]()
    monkeypatch.setattr(LinuxDriver, "run_input_thread", lambda driver: read.append("keys"))
    BlockingInputDriver.__new__(BlockingInputDriver).run_input_thread()
    assert read == ["keys"]
