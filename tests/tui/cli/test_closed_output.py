"""Exit codes and outcomes are still reported when standard output or error is closed, full or a broken
pipe."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from ktui.tui.cli.printing import print_change_result, print_lines
from tests.tui.cli.shell_runner import shell

FULL = "/dev/full"
COMMANDS = ("--version", "--help", "completion bash")


@pytest.mark.slow
@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("lost", [">&-", "2>&-", "<&- >&- 2>&-", "2>/dev/full", "| true"])
def test_closed_output_does_not_change_the_exit_code(command: str, lost: str) -> None:
    done = shell(f"ktui {command} {lost}")
    assert (done.returncode, done.stderr.count("Traceback")) == (0, 0), done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("command", COMMANDS)
def test_output_to_a_full_disk_is_an_error(command: str) -> None:
    done = shell(f"ktui {command} >{FULL}")
    assert done.returncode == 2
    assert done.stderr == "ktui: cannot write the output: No space left on device\n"


@contextmanager
def standard_output(monkeypatch: pytest.MonkeyPatch, number: int) -> Iterator[None]:
    """Redirect standard output to the descriptor, and discard any buffered output afterwards."""
    with os.fdopen(number, "w") as stream, monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", stream)
        yield
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, number)
        os.close(nowhere)


def test_result_of_a_change_is_printed_to_stderr_if_stdout_is_a_broken_pipe(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with standard_output(monkeypatch, writer):
        print_lines(["an answer"])
        print_change_result("Created orders.")
    assert capfd.readouterr().err == "ktui: Created orders.\n"


def test_result_of_a_change_is_printed_to_stderr_if_stdout_is_on_a_full_disk(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    with standard_output(monkeypatch, os.open(FULL, os.O_WRONLY)):
        print_change_result("Created orders.")
    err = capfd.readouterr().err
    assert err.startswith("ktui: Created orders.\nktui: note: cannot write to standard output: No space")
