"""The watcher alerts in time for recorded incidents of real consumers, and never for the healthy ones."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.problems.model import Severity
from ktui.adapters.watching.state_store import WatchStateStore
from ktui.tui.cells.lag_cells import is_behind, status_cell, time_lag_cell
from ktui.tui.cli.cluster.status_problems import problem_list_lines
from ktui.tui.problems.all_clear import no_problems_message
from tests.support.pager.real_cases import END_AT, FAULT_AT, REPAIR_AT
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.simulation import replay
from tests.support.pager.world import EPOCH, MINUTE, WatcherRun

LIMITS: Final = ProblemLimits((("eight-minute-sink", 10 * MINUTE),), always_running=("dead-*", "checkpoints"))
STUCK, GONE, SLOW = ("group-stuck", "red", 5), ("group-behind", "red", 11), ("group-behind", "amber", 12)
WANTED: Final = {
    "poison-record": STUCK,
    "open-transaction": ("open-transaction", "amber", 5),
    "hung": STUCK,
    "hung-848": STUCK,
    "hung-cooperative": STUCK,
    "hung-240": STUCK,
    "hung-120": STUCK,
    "hung-60": GONE,  # Kafka reports the same for a killed consumer.
    "dead": GONE,
    "dead-before-start": ("group-behind", "red", 9),  # It stopped two minutes before the other faults.
    "dead-memberless": GONE,
    "crash-loop": STUCK,
    "crash-loop-commits": ("group-behind", "amber", 11),
    "slow": SLOW,
    "slow-restarted": SLOW,
    "slow-memberless": SLOW,
    "slow-rare-commits": SLOW,
    "stuck-rebalance": STUCK,
    "stuck-rebalance-848": STUCK,
    "stuck-new-partition": STUCK,
    "stuck-memberless": STUCK,
    "skipped-records": ("group-losing-records", "red", 11),
}
"""The kind and severity of each incident's alert, and the minutes after which it is wanted."""


@pytest.mark.thorough_except("plain")
@pytest.mark.parametrize(
    ("runs", "slack_s"),
    [
        pytest.param([WatcherRun(0, END_AT, 5, True)], MINUTE, id="plain"),
        pytest.param([WatcherRun(0, END_AT, 5, False)], MINUTE, id="no-commit-log"),
        pytest.param(
            [WatcherRun(at, at + 320, 5, True) for at in range(0, END_AT, 330)], 2 * MINUTE, id="restarts"
        ),
    ],
)
def test_each_incident_alerts_once_in_time_and_no_healthy_group_does(tmp_path, runs, slack_s) -> None:
    pages, _ = replay(RecordedCluster(), LIMITS, tmp_path, *runs)

    due = {
        (f"{kind}:{name}", severity): FAULT_AT + MINUTE * minutes
        for name, (kind, severity, minutes) in WANTED.items()
    }
    assert sorted((page.key, page.severity) for page in pages) == sorted(due)
    assert [page for page in pages if page.fired_at > due[page.key, page.severity] + slack_s] == []
    # One consumer returns, and the transaction times out.
    assert {page.key for page in pages if page.resolved_at < END_AT} == {
        "group-behind:dead",
        "open-transaction:open-transaction",
    }
    assert min(page.resolved_at for page in pages) > REPAIR_AT


def last_state(directory: Path, start: float, end: float, *names: str) -> ClusterState:
    return replay(RecordedCluster(*names), NO_LIMITS, directory, WatcherRun(start, end, 5, False))[1]


@pytest.mark.parametrize(
    ("name", "status"),
    [
        ("one-topic-dead", "keeping up"),
        ("current-old-topic", "keeping up"),
        ("backlog-old-topic", "catching up"),
    ],
)
def test_topic_that_nobody_reads_is_a_note_and_does_not_decide_the_state(tmp_path, name, status) -> None:
    state = last_state(tmp_path, 500, 600, name)

    (note,), detail = state.problems.problems, state.groups.details[name]
    assert (note.severity, note.reason) == (Severity.NOTE, f"{name}.other")
    assert status_cell(detail).text == status
    assert is_behind(detail) == (time_lag_cell(detail).value > 30) == (status == "catching up")
    assert detail.lag >= note.effect.records > 400


@pytest.mark.parametrize("name", ["stuck-new-partition", "stuck-memberless"])
def test_state_of_a_partly_stuck_group_agrees_with_its_problem(tmp_path: Path, name: str) -> None:
    assert status_cell(last_state(tmp_path, 0, 400, name).groups.details[name]).text == "STUCK"


@pytest.mark.parametrize("name", ["dead", "hung", "dead-memberless"])
def test_whoever_starts_ktui_after_a_page_is_shown_the_group(tmp_path: Path, name: str) -> None:
    state = last_state(tmp_path, 800, 810, name, "wildcard")

    assert state.problems.is_healthy
    assert name in no_problems_message(state.snapshot, state.problems)
    assert name in next(problem_list_lines(state.problems, EPOCH + 810, limit=None))


def test_allowance_does_not_declare_that_a_group_must_run(tmp_path: Path) -> None:
    limits, run = ProblemLimits((("*", 5 * MINUTE),)), WatcherRun(0, END_AT, 30, True)
    assert replay(RecordedCluster("dead-memberless", "dead-before-start"), limits, tmp_path, run)[0] == []


def test_firing_alerts_of_release_0_5_0_are_neither_repeated_nor_resolved(tmp_path, monkeypatch) -> None:
    """That release wrote the state while it replayed the first 900 seconds."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    shutil.copytree(Path(__file__).with_name("state_0_5_0"), WatchStateStore("prod").folder)
    source = RecordedCluster("poison-record", "crash-loop", "hung-60", "slow", "slow-memberless")

    pages, state = replay(source, NO_LIMITS, tmp_path, WatcherRun(910, END_AT, 5, True))

    assert (pages, len(state.problems.counted_problems)) == ([], 5)
