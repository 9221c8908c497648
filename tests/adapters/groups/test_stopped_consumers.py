"""Consumers that crashed are an outage; a group that was abandoned long ago is not."""

import time
from array import array
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.activity.presence import Presence
from ktui.adapters.groups.history.commit_patterns import (
    MAX_STOPPED_GROUPS,
    CommitPattern,
    CommitPatternQueue,
    GroupCommitPatterns,
    last_active,
)
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import Committed, GroupDescription, GroupDetail, LagStatus, LastActive
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.store import GroupStore
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import ProblemKind, Severity
from ktui.adapters.watch.alerts.lasting_lag import is_still_lagging
from ktui.tui.problems.descriptions import problem_title
from tests.adapters.groups.problem_builders import NOW, detail, found, part, view
from tests.adapters.groups.store_steps import take_ends, take_records
from tests.adapters.groups.watched_group import WatchedGroup, end_at

HOUR_S = 3_600.0
DAY_S = 86_400.0


def empty(left_s: float | None, behind_s: float = 2 * HOUR_S, lost: int = 0) -> GroupDetail:
    """Build a group whose last member was seen `left_s` ago; None: never."""
    unread = part(member=None, status=LagStatus.STOPPED, behind_s=behind_s, lost=lost)
    return replace(detail("g", unread, members=()), last_member_at=None if left_s is None else NOW - left_s)


def kinds(group: GroupDetail) -> list[tuple[ProblemKind, Severity]]:
    return [(one.kind, one.severity) for one in found(group)]


@pytest.mark.slow
def test_group_becomes_critical_five_minutes_after_all_its_consumers_crash(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def is_down(at: float) -> bool:
        return 100 <= at < 5_000

    group = WatchedGroup(
        monkeypatch, lambda at: end_at(100 if is_down(at) else at), lambda at: () if is_down(at) else ("m",)
    )
    checks = list(group.watch(5_300.0))
    assert not any(problems for at, problems in checks if not 380 <= at < 5_000)
    down = [problems for at, problems in checks if 430 < at < 5_000]
    assert {
        tuple((problem_title(one), one.severity, one.since) for one in problems) for problems in down
    } == {(("group g has no consumers", Severity.RED, 100_080),)}


@pytest.mark.slow
@pytest.mark.parametrize("poll_limit_s", [120, 240, 300])
def test_hung_consumer_stays_critical_when_the_poll_limit_removes_it(monkeypatch, poll_limit_s) -> None:
    group = WatchedGroup(
        monkeypatch,
        lambda at: end_at(min(at, 200)),
        lambda at: ("m",) if at < 200 + poll_limit_s else (),
        has_log=True,
    )
    for at, problems in group.watch(1_200.0):
        assert at < 320 or [one.severity for one in problems] == [Severity.RED], at


@pytest.mark.slow
def test_stall_of_a_killed_consumer_ends_when_its_session_expires(monkeypatch) -> None:
    group = WatchedGroup(
        monkeypatch, lambda at: end_at(min(at, 200)), lambda at: ("m",) if at < 285 else (), has_log=True
    )
    assert 250 < max(at for at, problems in group.watch(550.0) if problems) < 285


@pytest.mark.slow
def test_endless_rebalance_is_stuck_after_four_minutes(monkeypatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(min(at, 200)), has_log=True, rebalances_from=210)
    for at, problems in group.watch(1_200.0):
        if not 440 <= at < 480:
            assert [one.kind for one in problems] == ([ProblemKind.GROUP_STUCK] if at > 440 else []), at


@pytest.mark.slow
@pytest.mark.parametrize(("pace", "expected"), [(1.8, []), (0.5, [ProblemKind.GROUP_BEHIND])])
def test_trend_ignores_a_topic_that_the_members_no_longer_read(monkeypatch, pace, expected) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(pace * at - 1_000), has_old_topic=True)
    assert [one.kind for one in group.status(0.0)[0] if one.affects_health] == expected
    for at, problems in group.watch(600.0, first=40.0):
        assert [one.kind for one in problems if one.affects_health] == expected, at


@pytest.mark.slow
def test_memberless_group_becomes_critical_only_after_it_stops_committing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A job moves to `assign()`, as Flink uses it, and works through a backlog with a checkpoint every minute."""
    group = WatchedGroup(
        monkeypatch,
        lambda at: end_at(min(at, 1_800) // 60 * 60 - 3_000),
        lambda at: ("m",) if at < 100 else (),
    )
    critical = [
        at for at, problems in group.watch(2_400.0) for one in problems if one.severity is Severity.RED
    ]
    assert 2_100 <= critical[0] <= 2_140


@pytest.mark.slow
@pytest.mark.parametrize("interval_s", [1, 30, 60, 120])
def test_slow_consumer_without_membership_is_falling_behind_even_after_it_stops(
    monkeypatch, interval_s
) -> None:
    group = WatchedGroup(
        monkeypatch, lambda at: end_at(min(at, 2_000) // interval_s * interval_s / 2), lambda at: ()
    )
    for at, problems in group.watch(3_000.0):
        if not 400 < at < 1_100:
            expected = [(ProblemKind.GROUP_BEHIND, Severity.AMBER)] if at > 400 else []
            assert [(one.kind, one.severity) for one in problems] == expected, at
        if 1_100 < at < 2_000:
            assert is_still_lagging(ProblemKind.GROUP_BEHIND, group.detail, ProblemLimits())


@pytest.mark.slow
@pytest.mark.parametrize(
    "position",
    [
        pytest.param(lambda at: at // 60 * 60, id="keeps-up"),
        pytest.param(lambda at: at // 600 * 600, id="commits-rarely"),
        pytest.param(lambda at: min(at, at // 60 * 120 - 2_000), id="catches-up"),
        pytest.param(lambda at: at // 1_100 - 2_000, id="reset-twice"),
    ],
)
def test_group_without_membership_gets_no_warning_unless_a_consumer_is_too_slow(
    monkeypatch, position
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(position(at)), lambda at: ())
    assert {one.severity for _, problems in group.watch(3_000.0) for one in problems} <= {Severity.NOTE}


def test_empty_group_gets_separate_problems_for_its_lag_and_its_lost_records() -> None:
    problems = ProblemDetector().check(ClusterSnapshot(), view(empty(DAY_S, lost=50_000)), now=NOW)
    assert [(one.key, one.impact.lost) for one in problems.counted_problems] == [
        ("group-losing-records:g", 50_000),
        ("group-behind:g", None),
    ]


@pytest.mark.parametrize("left_s", [None, 30 * DAY_S])
def test_lag_of_an_abandoned_group_is_only_informational(left_s: float | None) -> None:
    assert kinds(empty(left_s, lost=50_000)) == [(ProblemKind.GROUP_BEHIND, Severity.NOTE)]


def test_lost_records_are_critical_only_if_the_group_stopped_recently() -> None:
    unseen = empty(None, lost=7)
    assert kinds(replace(unseen, stopped_at=NOW - HOUR_S)) == [
        (ProblemKind.GROUP_LOSING_RECORDS, Severity.RED)
    ]
    assert kinds(replace(unseen, stopped_at=NOW - 2 * DAY_S)) == [(ProblemKind.GROUP_BEHIND, Severity.NOTE)]


@pytest.mark.parametrize(
    ("topic_idle_s", "expected"), [(5.0, [ProblemKind.GROUP_LOSING_RECORDS]), (DAY_S, [])]
)
def test_memberless_group_is_reported_as_losing_records_only_on_topics_with_recent_commits(
    topic_idle_s: float, expected: list[ProblemKind]
) -> None:
    """A job that assigns partitions itself still commits on `orders`, but may have dropped `old`."""
    now = time.time()
    old = ("old", 0)
    orders = ("orders", 0)
    store = GroupStore()
    offsets = {old: Committed(5), orders: Committed(9)}
    store.take_groups({"g": GroupReport(GroupDescription("g", "Empty", (), ""), offsets)}, now + 400)
    for _ in range(2):
        ends = dict.fromkeys(offsets, (9, time.monotonic()))
        take_ends(store, store.committed(["g"]), offsets, ends, {old: 9, orders: 0})
    commits = {
        key: Commits(array("q", [round(1000 * at)]), array("q", [offsets[key].offset]))
        for key, at in ((old, now - topic_idle_s), (orders, now))
    }
    run_steps_sync(
        store.commit_patterns_in_steps(
            "g", GroupCommitPatterns({}, last_active=last_active(GroupLog("g", commits)))
        )
    )
    take_records(store, (), {})
    assert [kind for kind, _ in kinds(store.view.details["g"])] == expected


def test_offsets_on_a_topic_that_the_members_no_longer_read_raise_no_problem() -> None:
    assert kinds(replace(empty(400, lost=7), assigned_topics=("payments",))) == []


@pytest.mark.parametrize(
    ("left_s", "behind_s", "is_problem"),
    [(HOUR_S, HOUR_S, False), (DAY_S, HOUR_S, False), (HOUR_S, DAY_S, False), (DAY_S, DAY_S, True)],
)
def test_stopped_group_is_reported_once_downtime_and_time_lag_both_exceed_the_configured_limit(
    left_s: float, behind_s: float, is_problem: bool
) -> None:
    watch = ProblemDetector()
    watch.limits = ProblemLimits(groups=(("g", 12 * HOUR_S),))
    assert (
        bool(watch.check(ClusterSnapshot(), view(empty(left_s, behind_s)), now=NOW).counted_problems)
        is is_problem
    )


def test_stopped_group_problem_has_a_start_time_only_if_the_stop_time_is_known() -> None:
    assert [one.since for one in found(empty(None))] == [None]
    assert [one.since for one in found(replace(empty(None), stopped_at=NOW - 400))] == [NOW - 400]


def test_group_without_members_is_not_a_problem_if_it_committed_seconds_ago() -> None:
    assert not found(replace(empty(None), stopped_at=NOW - 9))


def test_commit_history_is_read_for_stuck_groups_before_empty_groups() -> None:
    turns = CommitPatternQueue()
    order = []
    for _ in range(3):
        turns.offer([empty(None), detail("stuck", part())])
        order.append(turns.next())
    assert order == ["stuck", "g", None]


def test_queued_commit_history_reads_are_dropped_for_deleted_groups() -> None:
    turns = CommitPatternQueue()
    turns.offer(replace(empty(None), name=f"deleted-{number}") for number in range(MAX_STOPPED_GROUPS))
    turns.keep_only({"g"})
    turns.offer([empty(None)])
    assert [turns.next(), turns.next()] == ["g", None]


def test_last_active_time_is_unknown_for_an_empty_group_if_list_groups_omits_its_state() -> None:
    listed = replace(view(empty(None)).listed[0], state=None)
    assumed = GroupDetail("g", read_at=NOW, last_member_at=NOW)
    described = GroupReport(GroupDescription("g", "Empty", (), ""), {})
    assert Presence.of(assumed, listed).after(described.seen, listed, NOW + 5).last_member_at is None


@pytest.mark.parametrize(
    ("committed_s", "expected"), [(None, [Severity.RED]), (900, [Severity.RED]), (20, [])]
)
def test_one_sample_shows_status_that_a_declared_group_has_stopped(committed_s, expected) -> None:
    group = detail("g", part(member=None, status=LagStatus.STOPPED, stall=None), members=())
    group = replace(group, stopped_at=committed_s and NOW - committed_s)
    detector = ProblemDetector()
    detector.limits = ProblemLimits(always_running=("g*",))

    problems = detector.check(ClusterSnapshot(), view(group, watched_s=30.0), now=NOW).problems

    assert [each.severity for each in problems] == expected


@pytest.mark.parametrize("is_declared", [True, False])
def test_groups_are_unknown_until_the_stop_of_a_declared_group_is_confirmed(monkeypatch, is_declared) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(-400), lambda at: ())
    group._rules.limits = ProblemLimits(always_running=("g",) if is_declared else ())
    for at, problems in group.watch(200.0):
        assert any(one.severity is Severity.RED for one in problems) is (is_declared and at >= 60), at
        assert at == 0 or group._rules.is_known is (not is_declared or at >= 60), at


def test_hung_member_that_has_just_left_stopped_at_its_last_progress() -> None:
    log = GroupCommitPatterns(
        {("orders", 0): CommitPattern(50, NOW - 330, 5)}, last_active=LastActive(NOW - 30, None)
    )
    assert log.stop(NOW) == (NOW - 330, None)
