"""No tool is counted as fast that failed or gave a wrong answer."""

from __future__ import annotations

import pytest

from tests.benchmarks.peers.runs import Command, Ran, at_once, run


def test_all_lines_together_give_the_answer() -> None:
    assert isinstance(run(Command(at_once(["echo found", "echo found | cat"]), "^found$", 2)), Ran)


@pytest.mark.parametrize(
    ("second", "told"),
    [("echo nothing", "wrong answer"), ("(echo found; exit 3) | cat", "failed with 3")],
)
def test_one_line_that_goes_wrong_leaves_no_figure(second: str, told: str) -> None:
    slower = "(sleep 0.1; echo found)"  # The second line then ends before the shell waits for it.
    assert run(Command(at_once([slower, second]), "^found$", 2)) == told
