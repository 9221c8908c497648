"""A tool that fails or gives wrong output gets no timing."""

from __future__ import annotations

import pytest

from tests.benchmarks.peers.runs import Command, Ran, at_once, run


def test_peer_benchmark_checks_the_combined_output_of_parallel_commands() -> None:
    assert isinstance(run(Command(at_once(["echo found", "echo found | cat"]), "^found$", 2)), Ran)


@pytest.mark.parametrize(
    ("second", "told"),
    [("echo nothing", "wrong answer"), ("(echo found; exit 3) | cat", "failed with 3")],
)
def test_peer_benchmark_yields_no_timing_if_a_command_fails_or_prints_wrong_output(
    second: str, told: str
) -> None:
    slower = "(sleep 0.1; echo found)"  # The second line then ends before the shell waits for it.
    assert run(Command(at_once([slower, second]), "^found$", 2)) == told
