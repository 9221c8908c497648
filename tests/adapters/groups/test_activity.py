"""A group's history outlives the caches, and time in one state is not charged to another."""

import json
from dataclasses import replace

import pytest

from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.activity.ledger import ActivityLedger
from ktui.adapters.groups.activity.progress import Interruptions, Progress
from ktui.adapters.groups.activity.stored import decode_ledger, encode_ledger
from ktui.adapters.groups.history import commit_patterns
from ktui.adapters.groups.history.commit_patterns import CommitPattern, GroupCommitPatterns
from ktui.adapters.groups.history.model import Generation, GroupLog
from ktui.adapters.groups.lag import LagSeries, Sample
from ktui.adapters.groups.model import Member
from ktui.adapters.groups.ranges import OffsetRangeCache
from ktui.adapters.groups.store import GroupStore
from ktui.adapters.groups.unread import FirstRecord
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.watch.alerts.causes import problem_observations
from ktui.tui.cells.group_attention import attention_rank, has_just_stopped
from ktui.tui.cells.lag_cells import catch_up_cell, status_cell
from tests.adapters.groups.problem_builders import NOW, detail, found, part, view
from tests.adapters.groups.store_steps import take_list
from tests.adapters.groups.watched_group import KEY, WatchedGroup, end_at

INCIDENTS = {
    "dead": (lambda at: end_at(min(at, 100)), lambda at: ("m",) if at < 100 else ()),
    "stuck": (lambda at: end_at(min(at, 100)), lambda at: ("m",)),
    "slow without membership": (lambda at: end_at(at // 60 * 20), lambda at: ()),
}


@pytest.mark.slow
@pytest.mark.parametrize("incident", INCIDENTS)
@pytest.mark.parametrize("is_restart", [False, True])
def test_problem_continues_after_eviction_or_a_restart(monkeypatch, incident: str, is_restart: bool) -> None:
    group = WatchedGroup(monkeypatch, *INCIDENTS[incident])
    *_, (_, (before,)) = group.watch(1_200)
    if is_restart:
        stored = json.dumps(run_steps_sync(encode_ledger(group._book._ledger, group.clock.now, 0.0)))
        group._book = GroupStore()
        group._book.use_ledger(decode_ledger(json.loads(stored), 0.0))
    else:
        group._book._evict_groups(["g"])

    (after,), _ = group.status(1_210)

    assert (after.key, after.severity) == (before.key, before.severity)
    assert "slow" in incident or after.since == pytest.approx(before.since)


@pytest.mark.slow
@pytest.mark.parametrize("away_s", [270, 340, 3_000])
def test_consumer_that_returns_is_no_problem_while_it_catches_up(monkeypatch, away_s: int) -> None:
    back_at = 300 + away_s
    group = WatchedGroup(
        monkeypatch,
        lambda at: end_at(min(at, 300 + max(0, at - back_at) // 45 * 135)),
        lambda at: () if 300 <= at < back_at else ("m",),
    )
    assert not [at for at, problems in group.watch(back_at + 900) if problems and at >= back_at]


def test_commit_log_dates_a_stall_from_the_return_of_the_members(monkeypatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(-400))
    group.status(0, watched_s=0)
    patterns = {KEY: CommitPattern(end_at(-400), group.clock.now - 400, 60)}
    log = GroupCommitPatterns(patterns, returns=(group.clock.now - 5,))
    run_steps_sync(group._book.commit_patterns_in_steps("g", log))

    (note,), _ = group.status(5)
    assert (note.key, note.affects_health) == ("group-behind:g:no-commits", False)


def test_wait_for_a_transaction_does_not_count_as_a_stall_once_it_ends() -> None:
    series = LagSeries()
    stalls = []
    for at, stable in ((0, 5), (900, 5), (905, 50)):
        series.add(Sample(at, 5, 50, 45))
        series.set_first_record(FirstRecord(5, 0, stable))
        stalls.append(series.part(KEY, None, OffsetRangeCache(), is_held=True).stall)

    assert [stall and stall.for_s for stall in stalls] == [None, 900, 1]


def test_stall_that_is_found_late_leaves_time_for_a_commit() -> None:
    stuck = detail("g", part())
    state = ClusterState(groups=view(stuck), problems=ProblemsSnapshot(tuple(found(stuck))))

    (observation,) = problem_observations(state, lambda problem: {})

    assert observation.pending_since == NOW + 90 - observation.hold_s


def test_old_event_times_do_not_override_the_observed_write_time(monkeypatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(at - 3), ahead_s=-900)
    for at in range(0, 300, 30):
        group.status(at, watched_s=0)

    assert group.detail.behind_s == pytest.approx(3, abs=1)


def test_constant_time_lag_never_uses_up_an_allowance() -> None:
    trailing = replace(detail("g", part(status=None, stall=None)), behind_since=NOW - 9_000)
    counts = [
        len(ProblemLimits((("g", each),)).filter_problems(found(trailing), NOW)) for each in (600, 3_600)
    ]

    assert counts == [1, 0]


@pytest.mark.slow
def test_job_that_has_just_left_has_no_catch_up_time_and_ranks_above_abandoned_groups(monkeypatch) -> None:
    group = WatchedGroup(
        monkeypatch, lambda at: end_at(5 * min(at, 100) - 600), lambda at: ("m",) * (at < 100)
    )
    abandoned = attention_rank(detail("old", part(member=None), members=()), None)
    for at in range(0, 300, 5):
        group.status(at, watched_s=0)
        if at >= 100:
            assert status_cell(group.detail).text == ("no members" if at <= 130 else "NO CONSUMERS")
            assert catch_up_cell(group.detail).text == "-"
            assert has_just_stopped(group.detail)
            assert attention_rank(group.detail, None) < abandoned


@pytest.mark.parametrize("gap", ["suspend", "reconnect"])
def test_consumer_that_died_while_nobody_watched_is_reported_at_once(monkeypatch, gap: str) -> None:
    group = WatchedGroup(monkeypatch, *INCIDENTS["dead"])
    group.status(0)
    if gap == "suspend":
        group._book._clock_offset_s -= 3_600
        for progress in group._book._ledger.of("g").progress.values():
            progress.sampled_at += 3_600  # The monotonic clock has stood still.
    else:
        group._book.use_ledger(group._book._ledger)

    assert [problem.key for problem in group.status(3_635)[0]] == ["group-behind:g"]


def test_time_without_a_connection_is_no_stall_for_a_partition_that_had_no_lag() -> None:
    progress = Progress(Interruptions())
    LagSeries(progress).add(Sample(0, 5, 5, 0))
    LagSeries(progress).add(Sample(3_600, 5, 9, 4))

    assert progress.stall(None) is None


def test_first_member_of_a_new_group_has_not_returned() -> None:
    member = Member("m", None, "c", "h", {})
    generations = tuple(Generation(1_000 * number, number, (member,) * (number % 2)) for number in range(4))

    assert commit_patterns._return_times(GroupLog("g", generations=generations)) == (3,)


def test_broker_clock_that_is_ahead_does_not_hide_a_stall_after_a_return(monkeypatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(-400))
    group.status(0, watched_s=0)
    log = GroupCommitPatterns({}, returns=(group.clock.now + 420,))
    run_steps_sync(group._book.commit_patterns_in_steps("g", log))

    assert [problem.key for problem in group.status(5, watched_s=120)[0]] == ["group-stuck:g"]


def test_broker_clock_that_is_behind_cannot_date_a_stall_before_the_group_existed(monkeypatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(0), ahead_s=-420)
    take_list(group._book, 1, (), [1])
    group.status(10, watched_s=0)
    log = GroupCommitPatterns({KEY: CommitPattern(end_at(0), group.clock.now - 430, 60)})
    run_steps_sync(group._book.commit_patterns_in_steps("g", log))

    assert [problems for _, problems in group.watch(60, first=20) if problems] == []


@pytest.mark.parametrize(("absent_s", "is_kept"), [(10, True), (20, False)])
def test_lag_timeline_survives_a_coordinator_move_but_not_a_deletion(absent_s: int, is_kept: bool) -> None:
    ledger = ActivityLedger()
    ledger.of("g").lags = ((1, 500),)
    for now in (NOW, NOW + absent_s):
        ledger.drop_deleted(view(), lambda name: False, now)
    assert bool(ledger.of("g").lags) is is_kept


@pytest.mark.slow
@pytest.mark.parametrize(("per_s", "is_slow"), [(5, True), (15, False), (30, False)])
def test_restarted_consumer_is_judged_by_its_speed_since_the_restart(monkeypatch, per_s, is_slow) -> None:
    group = WatchedGroup(
        monkeypatch,
        lambda at: end_at(min(at, 100)) + per_s * max(0, int(at) - 460),
        lambda at: () if 100 <= at < 460 else ("m",),
    )
    statuses = set()
    for at in range(0, 520, 5):
        group._poll(at, is_close=True)
        statuses.add(status_cell(group.detail).text)
    assert ("FALLING BEHIND" in statuses) is is_slow
