"""Standard output or error is closed, full, or read by nobody any more: codes and outcomes are told all the same."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from ktui.tui.cli.printing import print_change_result, print_lines
from tests.tui.cli.shell_runner import shell

FULL = "/dev/full"
COMMANDS = ("--version", "--help", "completion bash")


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("lost", [">&-", "2>&-", "<&- >&- 2>&-", "2>/dev/full", "| true"])
def test_what_nobody_reads_changes_no_exit_code(command: str, lost: str) -> None:
    done = shell(f"ktui {command} {lost}")
    assert (done.returncode, done.stderr.count("Traceback")) == (0, 0), done.stderr


@pytest.mark.parametrize("command", COMMANDS)
def test_an_answer_that_a_full_disk_does_not_take_is_an_error(command: str) -> None:
    done = shell(f"ktui {command} >{FULL}")
    assert done.returncode == 2
    assert done.stderr == "ktui: cannot write the output: No space left on device\n"


@contextmanager
def standard_output(monkeypatch: pytest.MonkeyPatch, number: int) -> Iterator[None]:
    """What is left in its buffer goes nowhere at the end."""
    with os.fdopen(number, "w") as stream, monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", stream)
        yield
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, number)
        os.close(nowhere)


def test_an_outcome_that_nobody_reads_goes_to_standard_error(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with standard_output(monkeypatch, writer):
        print_lines(["an answer"])
        print_change_result("Created orders.")
    assert capfd.readouterr().err == "ktui: Created orders.\n"


def test_an_outcome_is_told_when_the_disk_is_full(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    with standard_output(monkeypatch, os.open(FULL, os.O_WRONLY)):
        print_change_result("Created orders.")
    err = capfd.readouterr().err
    assert err.startswith("ktui: Created orders.\nktui: note: cannot write to standard output: No space")
