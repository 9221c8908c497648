"""The watcher alerts in time for recorded incidents of real consumers, and never for the healthy ones."""

import re
import shutil
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.groups.why.rules import diagnose_lag, possible_losses
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.problems.model import Severity
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.tui.cells.lag_cells import is_behind, status_cell, time_lag_cell
from ktui.tui.cli.status.problems import problem_list_lines
from ktui.tui.problems.all_clear import no_problems_message
from ktui.tui.views.groups.why.explanations import explain_finding
from tests.support.pager.diagnosis import diagnose
from tests.support.pager.real_cases import END_AT, FAULT_AT, REPAIR_AT
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.simulation import replay
from tests.support.pager.world import EPOCH, MINUTE, WatcherRun

LOOKALIKES: Final = {"eight-minute-sink": 10, "cold-partition": 12, "share-lone-job": 12}
"""The healthy groups that offsets cannot tell from stuck ones, each with the allowance that it needs, in minutes."""
LIMITS: Final = ProblemLimits(
    tuple((name, minutes * MINUTE) for name, minutes in LOOKALIKES.items()),
    always_running=("dead-*", "checkpoints"),
)
STUCK = ("group-stuck", "red", 5)
GONE = ("group-behind", "red", 11)
SLOW = ("group-behind", "amber", 12)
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
    "back-off-killed": STUCK,
    "back-off-killed-848": STUCK,
    "back-off-clean": ("group-stuck", "red", 8),  # Only the commit log shows its members, at its turn.
    "hangs-in-turn": STUCK,
    "share-stuck": STUCK,
    "share-slow": ("group-behind", "amber", 8),  # It was slow from the start.
    "streams-not-ready": STUCK,
}
"""The kind and severity of each incident's alert, and the minutes after which it is wanted."""


@pytest.mark.slow
@pytest.mark.extended(unless=["plain"])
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

    wanted = WANTED if runs[0].reads_commit_log else {**WANTED, "back-off-clean": GONE}
    due = {
        (f"{kind}:{name}", severity): FAULT_AT + MINUTE * minutes
        for name, (kind, severity, minutes) in wanted.items()
    }
    assert sorted((page.key, page.severity) for page in pages) == sorted(due)
    assert [page for page in pages if page.fired_at > due[page.key, page.severity] + slack_s] == []
    # One consumer returns, and the transaction times out.
    assert {page.key for page in pages if page.resolved_at < END_AT} == {
        "group-behind:dead",
        "open-transaction:open-transaction",
    }
    assert min(page.resolved_at for page in pages) > REPAIR_AT


CAUSES: Final = {
    ("group-stuck", "red"): {"stuck-record", "members-come-and-go", "rebalancing"},
    ("group-behind", "red"): {"no-members"},
    ("group-behind", "amber"): {"too-slow", "too-few-members", "members-come-and-go"},
    ("group-losing-records", "red"): {"records-lost"},
    ("open-transaction", "amber"): {"open-transaction"},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", WANTED)
def test_group_why_tells_the_story_of_the_page(name: str) -> None:
    kind, severity, minutes = WANTED[name]
    causes = {"no-members"} if name == "streams-not-ready" else CAUSES[kind, severity]
    for at in range(FAULT_AT + MINUTE * (minutes + 1), REPAIR_AT - MINUTE, 97):
        facts = diagnose(name, at)

        first = diagnose_lag(facts)[0]
        text = explain_finding(first, facts.now)
        assert first.cause in causes, (at, text)
        assert first.partition is not None or f"{name}-0" in text
        assert re.search("last moved|has not moved|has been stuck|has not committed", text), text
        assert first.cause != "records-lost" or first.evidence.count, text
        if kind == "group-stuck":
            stalled_at = first.last_commit.at if first.last_commit else first.since
            assert stalled_at - EPOCH == pytest.approx(FAULT_AT, abs=15)


@pytest.mark.parametrize(("name", "departures"), [("hung", 1), ("hangs-in-turn", 3), ("back-off-clean", 7)])
def test_group_why_counts_the_members_that_left_after_the_last_commit(name: str, departures: int) -> None:
    assert diagnose_lag(diagnose(name, 1_200))[0].last_commit.departures == departures


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        "fast-short-retention",
        "purging",
        "streams",
        "new-group",
        "share-long-job",
        "never-committed-topic",
        "checkpoints",
    ],
)
def test_group_why_finds_no_cause_for_a_healthy_group(name: str) -> None:
    for facts in (diagnose(name, at) for at in range(400, 1_000, 97)):
        assert (diagnose_lag(facts), possible_losses(facts)) == ((), {})


def last_state(directory: Path, start: float, end: float, *names: str) -> ClusterState:
    return replay(RecordedCluster(*names), NO_LIMITS, directory, WatcherRun(start, end, 5, False))[1]


@pytest.mark.slow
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

    (note,) = state.problems.problems
    detail = state.groups.details[name]
    assert (note.severity, note.reason) == (Severity.NOTE, f"{name}.other")
    assert status_cell(detail).text == status
    assert is_behind(detail) == (time_lag_cell(detail).value > 30) == (status == "catching up")
    assert detail.lag >= note.impact.records > 400


@pytest.mark.slow
@pytest.mark.parametrize("name", ["stuck-new-partition", "stuck-memberless"])
def test_state_of_a_partly_stuck_group_agrees_with_its_problem(tmp_path: Path, name: str) -> None:
    assert status_cell(last_state(tmp_path, 0, 400, name).groups.details[name]).text == "STUCK"


@pytest.mark.parametrize("name", ["dead", "hung", "dead-memberless"])
def test_whoever_starts_ktui_after_a_page_is_shown_the_group(tmp_path: Path, name: str) -> None:
    state = last_state(tmp_path, 800, 810, name, "wildcard")

    assert state.problems.is_healthy
    assert name in no_problems_message(state.snapshot, state.problems)
    assert name in next(problem_list_lines(state.problems, EPOCH + 810, limit=None))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["cold-partition", "share-lone-job"])
def test_lookalike_alerts_without_an_allowance(tmp_path: Path, name: str) -> None:
    pages, _ = replay(RecordedCluster(name), NO_LIMITS, tmp_path, WatcherRun(0, 540, 5, True))
    assert [page.key for page in pages] == [f"group-stuck:{name}"]


@pytest.mark.slow
def test_group_that_keeps_up_or_catches_up_is_never_listed(tmp_path: Path, monkeypatch) -> None:
    names = (
        "aborted-without-offset",
        "never-committed-topic",
        "new-group",
        "share-long-job",
        "streams",
        "marker-tail",
    )
    listed = set()
    check = ProblemDetector.check

    def note_problems(*args, **options):
        found = check(*args, **options)
        listed.update(each.key for each in found.problems)
        return found

    monkeypatch.setattr(ProblemDetector, "check", note_problems)
    replay(RecordedCluster(*names, "hung"), NO_LIMITS, tmp_path, WatcherRun(0, END_AT, 5, True))

    assert listed == {"group-stuck:hung"}


@pytest.mark.slow
def test_problem_of_a_partition_without_an_offset_names_it_and_its_backlog(tmp_path: Path) -> None:
    (problem,) = last_state(tmp_path, 300, 720, "stuck-new-partition").problems.problems

    assert "stuck-new-partition-1" in problem.reason
    assert problem.impact.records == pytest.approx(720 - FAULT_AT, abs=20)  # It gets one record per second.


def test_time_lag_of_a_share_group_is_not_the_age_of_a_finished_job(tmp_path: Path) -> None:
    detail = last_state(tmp_path, FAULT_AT + 30, FAULT_AT + 40, "share-quiet-queue").groups.details[
        "share-quiet-queue"
    ]

    assert (detail.lag, detail.partitions[0].committed) == (
        1,
        0,
    )  # The start offset is still that of the old job.
    assert 30 <= detail.behind_s <= 40


@pytest.mark.slow
def test_watcher_that_starts_after_a_streams_group_became_not_ready_alerts(tmp_path: Path) -> None:
    pages, _ = replay(
        RecordedCluster("streams-not-ready"), NO_LIMITS, tmp_path, WatcherRun(600, 800, 5, True)
    )
    assert [page.key for page in pages] == ["group-stuck:streams-not-ready"]


@pytest.mark.slow
@pytest.mark.parametrize("at", [500, 735, 860, 1_020])
def test_new_console_is_not_all_clear_about_a_stuck_group(tmp_path: Path, at: int) -> None:
    without_logged_commit = {"stuck-new-partition", "share-stuck"}  # Their stalls must be observed first.
    for name in sorted(
        {name for name, (kind, *_) in WANTED.items() if kind == "group-stuck"} - without_logged_commit
    ):
        _, state = replay(RecordedCluster(name), NO_LIMITS, tmp_path / name, WatcherRun(at, at + 15, 5, True))

        headline = next(problem_list_lines(state.problems, EPOCH + at + 15, limit=None))
        assert state.problems.counted_problems or name in headline, (name, headline)
        assert state.problems.counted_problems or name in no_problems_message(state.snapshot, state.problems)


@pytest.mark.slow
def test_group_that_reads_one_partition_after_another_is_not_said_to_have_stopped(tmp_path: Path) -> None:
    _, state = replay(RecordedCluster("new-group"), NO_LIMITS, tmp_path, WatcherRun(500, 530, 5, True))

    (note,) = state.problems.problems
    assert note.impact.behind_s == pytest.approx(state.groups.details["new-group"].behind_s, abs=MINUTE)
    message = no_problems_message(state.snapshot, state.problems)
    assert "overdue commit" in message
    assert "stopped" not in message


@pytest.mark.slow
def test_allowance_does_not_declare_that_a_group_must_run(tmp_path: Path) -> None:
    limits = ProblemLimits((("*", 5 * MINUTE),))
    run = WatcherRun(0, END_AT, 30, True)
    assert replay(RecordedCluster("dead-memberless", "dead-before-start"), limits, tmp_path, run)[0] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "more"),
    [
        ("0_5_0", ()),
        (
            "0_6_0",
            ("stuck-new-partition", "back-off-clean", "share-stuck", "share-slow", "streams-not-ready"),
        ),
    ],
)
def test_firing_alerts_of_a_release_are_neither_repeated_nor_resolved(
    tmp_path, monkeypatch, release, more
) -> None:
    """That release wrote the state while it replayed the first 900 seconds."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    shutil.copytree(Path(__file__).with_name(f"state_{release}"), WatchStateStore("prod").directory)
    source = RecordedCluster("poison-record", "crash-loop", "hung-60", "slow", "slow-memberless", *more)

    pages, state = replay(source, NO_LIMITS, tmp_path, WatcherRun(910, END_AT, 5, True))

    assert (pages, len(state.problems.counted_problems)) == ([], len(source.names))
