"""A run times the right code, survives a failed timing, and reports the worst verdict."""

from __future__ import annotations

import sys
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest

from tests.benchmarks.peers.clusters import BENCH_CLUSTERS
from tests.benchmarks.peers.runs import Command
from tests.benchmarks.timed.__main__ import exit_code, ktui_from, measure, table_row
from tests.benchmarks.timed.comparison import Comparison, Round
from tests.benchmarks.timed.timings import Timing, run_checked

SAME, SLOWER, NOISY = (Comparison([Round(*seconds)] * 6) for seconds in ((1, 1, 1), (2, 1, 2), (1, 1, 2)))


@pytest.mark.parametrize(
    ("results", "code"), [([SAME], 0), ([SAME, NOISY], 3), ([SLOWER, NOISY], 1), ([SAME, None], 1)]
)
def test_exit_code_reports_the_worst_result(results, code):
    assert exit_code(dict(enumerate(results))) == code


def test_table_row_shows_the_working_tree_before_the_release():
    assert table_row("a", SLOWER) == "| `a` | 2.00 | 1.00 | 2.00-2.00 | 1.00-1.00 | slower |"


def test_wrong_result_is_not_retried_and_the_next_timing_reuses_the_cluster(monkeypatch):
    monkeypatch.setitem(BENCH_CLUSTERS, "fake", start := Mock(side_effect=nullcontext))
    wrong = Mock(side_effect=lambda _: run_checked(Command(("echo", "wrong"), "right")))
    timings = [
        Timing("wrong", "fake", lambda _: nullcontext(wrong)),
        Timing("right", "fake", lambda _: nullcontext({"new": 2, "old": 1}.get)),
    ]
    assert measure(timings, "new", "old", 6) == {"wrong": None, "right": SLOWER}
    assert (start.call_count, wrong.call_count) == (1, 1)


def test_release_runs_its_own_source_instead_of_the_checkout(tmp_path):
    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui/__init__.py").write_text("__version__ = '0.0.1'")
    (tmp_path / "ktui/__main__.py").write_text("print('released')")
    tool = ktui_from(Path(sys.executable), tmp_path)
    assert (tool.version, run_checked(Command(tool.words, "released")).output) == ("0.0.1", "released\n")
