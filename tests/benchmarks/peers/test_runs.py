"""A tool that fails or gives wrong output gets no timing."""

from unittest.mock import Mock

import pytest

from tests.benchmarks.peers.runs import Command, RunCost, in_parallel, run, time_interleaved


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


def test_tool_that_is_slow_or_fails_once_still_gets_all_its_trials(monkeypatch) -> None:
    results = [RunCost(99, 1), "not within 180 s", RunCost(20, 1), RunCost(30, 1)]
    monkeypatch.setattr("tests.benchmarks.peers.runs.run", Mock(side_effect=results))
    time_interleaved({"kcat": Command((), "")}, figures := Mock(), "listing", 3)
    figures.note.assert_called_once_with("listing", "kcat", ["not within 180 s", 20, 30])
