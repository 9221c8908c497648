"""After an internal error, ktui restores the terminal, prints a summary and writes an anonymous report."""

import sys
from pathlib import Path
from typing import Final

import pytest

from ktui.tui.tty.crash import format_crash_report, report_crash
from tests.support.network.non_kafka_servers import closed_port
from tests.support.programs.terminal import ROOT, Terminal

SECRETS: Final = ("hunter2", "payments-eu", "broker7.corp.example")
PROGRAM: Final = f"""
from ktui.tui.application import app
def fault(self):
    password, topic = "hunter2", "payments-eu"
    raise RuntimeError(f"no answer for {{topic}} of broker7.corp.example with {{password}}")
app.KtuiApp.WHERE = fault
from ktui.tui.cli import console
from ktui.tui.cli.log import start_log
start_log(None)
console.open_console(bootstrap_servers="{closed_port()}", bootstrap_controllers=None, zookeeper=None)
"""


def fails() -> None:
    password = SECRETS[0]
    topic = SECRETS[1]
    try:
        raise KeyError(topic)
    except KeyError:
        raise ValueError(f"{password} at {SECRETS[2]}") from None


def test_crash_report_shows_the_exception_type_and_function_but_no_secrets_or_local_paths() -> None:
    with pytest.raises(ValueError, match="hunter2") as caught:
        fails()
    text = format_crash_report(caught.value)
    assert "builtins.ValueError  (message omitted)" in text
    assert "in fails" in text
    assert "textual 8." in text
    assert [word for word in (*SECRETS, str(Path.home()), str(ROOT)) if word in text] == []


def test_crash_report_includes_chained_errors_but_omits_messages_that_may_hold_user_data() -> None:
    def broken() -> None:
        try:
            {}["payments-eu"]
        except KeyError as error:
            raise AttributeError("'NoneType' object has no attribute 'rows'") from error

    with pytest.raises(AttributeError) as caught:
        broken()
    text = format_crash_report(caught.value)
    assert "AttributeError: 'NoneType' object has no attribute 'rows'" in text
    assert "caused by" in text
    assert "KeyError  (message omitted)" in text
    assert "payments-eu" not in text


def test_crash_message_says_when_the_report_file_could_not_be_written(tmp_path: Path) -> None:
    in_the_way = tmp_path / "file"
    in_the_way.touch()
    assert "The crash report could not be written" in report_crash(ValueError("x"), directory=in_the_way)


@pytest.mark.slow
@pytest.mark.extended(unless=["compose"])
@pytest.mark.parametrize("where", ["tick", "compose"])
def test_injected_crash_restores_the_terminal_and_writes_a_report(tmp_path: Path, where: str) -> None:
    env = {
        "PYTHONPATH": f"{ROOT / 'src'}:{ROOT}", "XDG_STATE_HOME": str(tmp_path), "HOME": str(tmp_path),
    }  # fmt: skip
    with Terminal(
        [sys.executable, "-c", PROGRAM.replace("WHERE", where)],
        columns=100,
        rows=30,
        env=env,
        keeps_bytes=True,
    ) as terminal:
        assert terminal.wait_exit(30) == 2
        terminal.wait_for("crashed with an internal error")
        assert not terminal.emulator.is_alternate
        assert terminal.emulator.is_cursor_shown
        shown = " ".join(terminal.screen_text())
        assert "RuntimeError" in shown
        assert "Traceback" not in shown
        assert b"hunter2" not in terminal.raw
    (report,) = (tmp_path / "ktui").glob("crash-*.txt")
    assert report.stat().st_mode & 0o077 == 0
    assert [word for word in SECRETS if word in report.read_text()] == []
    assert "in fault" in report.read_text()


def test_crash_report_lists_the_errors_in_an_exception_group_without_local_paths() -> None:
    def grouped() -> None:
        missing = ImportError("cannot import name 'a' from 'b' (/home/zoe/lib/site-packages/b/__init__.py)")
        raise ExceptionGroup("hunter2", [missing, ExceptionGroup("hunter2", [KeyError("payments-eu")])])

    with pytest.raises(ExceptionGroup) as caught:
        grouped()
    text = format_crash_report(caught.value)
    assert "ImportError: cannot import name 'a' from 'b' (b/__init__.py)" in text
    assert "KeyError  (message omitted)" in text
    assert [word for word in ("zoe", "hunter2", "payments-eu") if word in text] == []
