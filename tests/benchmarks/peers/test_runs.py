"""A tool that fails or gives wrong output gets no timing."""

from __future__ import annotations

import pytest

from tests.benchmarks.peers.runs import Command, Ran, at_once, run


def test_output_of_parallel_commands_is_checked_together() -> None:
    assert isinstance(run(Command(at_once(["echo found", "echo found | cat"]), "^found$", 2)), Ran)


@pytest.mark.parametrize(
    ("second", "told"),
    [("echo nothing", "wrong answer"), ("(echo found; exit 3) | cat", "failed with 3")],
)
def test_one_failed_or_wrong_command_yields_no_timing(second: str, told: str) -> None:
    slower = "(sleep 0.1; echo found)"  # The second line then ends before the shell waits for it.
    assert run(Command(at_once([slower, second]), "^found$", 2)) == told
