"""A tool that fails or gives wrong output gets no timing."""

from __future__ import annotations

import pytest

from tests.benchmarks.peers.runs import Command, RunCost, in_parallel, run


def test_peer_benchmark_checks_the_combined_output_of_parallel_commands() -> None:
    assert isinstance(run(Command(in_parallel(["echo found", "echo found | cat"]), "^found$", 2)), RunCost)


@pytest.mark.parametrize(
    ("second", "told"),
    [("echo nothing", "wrong answer"), ("(echo found; exit 3) | cat", "failed with 3")],
)
def test_peer_benchmark_yields_no_timing_if_a_command_fails_or_prints_wrong_output(
    second: str, told: str
) -> None:
    slower = "(sleep 0.1; echo found)"  # The second line then ends before the shell waits for it.
    assert run(Command(in_parallel([slower, second]), "^found$", 2)) == told
