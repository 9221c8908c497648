"""The health of a group over time, regardless of when it is polled."""

import pytest

from ktui.adapters.groups.model import LagStatus
from ktui.adapters.problems.model import ProblemKind, Severity
from tests.adapters.groups.watched_group import PER_S, WatchedGroup, end_at

PHASES = [0.0, 5.0, 10.0, 15.0, 19.0]


def every_five(at: float) -> int:
    """Return the committed offset of a group that keeps up and commits every five seconds."""
    return end_at(at // 5 * 5)


@pytest.mark.slow
@pytest.mark.parametrize("phase", PHASES)
def test_group_that_stops_committing_is_reported_as_stuck_within_two_minutes(
    monkeypatch: pytest.MonkeyPatch, phase: float
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: every_five(min(at, 300.0)))
    observed = [(at, problems) for at, problems in group.watch(900.0, phase) if problems]
    first, (problem,) = observed[0]
    assert 300 + 45 < first <= 300 + 110
    assert (problem.kind, problem.severity) == (ProblemKind.GROUP_STUCK, Severity.RED)
    assert problem.since == pytest.approx(100_300, abs=21)
    assert {problems[0].since for _, problems in observed} == {problem.since}
    assert all(len(problems) == 1 for _, problems in observed)


@pytest.mark.parametrize("phase", PHASES)
def test_group_that_stalled_before_ktui_started_is_reported_with_its_real_stall_time(
    monkeypatch: pytest.MonkeyPatch, phase: float
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(-900))
    observed = [(at, problems[0]) for at, problems in group.watch(300.0, phase) if problems]
    assert observed[0][0] - phase <= 85
    assert observed[0][1].since == pytest.approx(100_000 - 900, abs=1)


def test_stall_duration_is_reset_when_a_stuck_group_skips_a_record(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The time does not count from when the first unread record was written."""
    group = WatchedGroup(monkeypatch, lambda at: end_at(-900) + (at >= 200))
    *_, (_, (problem,)) = group.watch(600.0)
    assert (problem.kind, problem.since) == (ProblemKind.GROUP_STUCK, pytest.approx(100_200, abs=21))


@pytest.mark.slow
@pytest.mark.parametrize("phase", PHASES)
def test_stuck_group_that_resumes_consuming_is_healthy(monkeypatch: pytest.MonkeyPatch, phase: float) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(0) if at < 600 else every_five(at))
    observed = list(group.watch(900.0, phase))
    assert any(problems for at, problems in observed if at < 600)
    assert not any(problems for at, problems in observed if at > 620)


@pytest.mark.parametrize("phase", PHASES)
@pytest.mark.parametrize("away_s", [10, 30, 50, 90, 200])
def test_consumer_deployment_is_not_reported_as_a_group_problem(
    monkeypatch: pytest.MonkeyPatch, phase: float, away_s: int
) -> None:
    """All members leave, and new ones join and start a few seconds later."""

    def members(at: float) -> tuple[str, ...]:
        return () if 300 <= at < 300 + away_s else ("old",) if at < 300 else ("new",)

    def reads(at: float) -> int:
        return every_five(300 if 300 <= at < 300 + away_s + 15 else at)

    assert not any(problems for _, problems in WatchedGroup(monkeypatch, reads, members).watch(900.0, phase))


@pytest.mark.parametrize("phase", PHASES)
def test_death_of_a_member_is_not_a_problem_if_another_member_takes_over(
    monkeypatch: pytest.MonkeyPatch, phase: float
) -> None:
    """The member stays in the group for 45 s, and then another takes its partitions."""
    group = WatchedGroup(
        monkeypatch,
        lambda at: every_five(300 if 300 <= at < 355 else at),
        lambda at: ("dead", "well") if at < 345 else ("well",),
    )
    assert not any(problems for _, problems in group.watch(900.0, phase))


@pytest.mark.slow
@pytest.mark.parametrize("phase", PHASES)
def test_group_that_commits_every_50_seconds_is_not_reported_as_a_problem(
    monkeypatch: pytest.MonkeyPatch, phase: float
) -> None:
    """The consumer polls 500 records at a time and takes 100 ms for each."""
    group = WatchedGroup(monkeypatch, lambda at: end_at(at // 50 * 50 - 50))
    assert not any(problems for _, problems in group.watch(1_800.0, phase))


@pytest.mark.slow
@pytest.mark.parametrize("has_log", [False, True])
@pytest.mark.parametrize("pause_s", [120, 300])
def test_a_group_that_commits_every_few_minutes_is_not_stuck(
    monkeypatch: pytest.MonkeyPatch, pause_s: int, *, has_log: bool
) -> None:
    """This holds whenever watching starts."""
    group = WatchedGroup(
        monkeypatch, lambda at: end_at((at + 100) // pause_s * pause_s - 100), has_log=has_log
    )
    for _, problems in group.watch(3_600.0):
        assert not problems
        assert group.detail.status not in (LagStatus.STALLED, LagStatus.WARNING)


@pytest.mark.slow
@pytest.mark.parametrize("phase", [40, 100, 160, 220])
def test_group_with_infrequent_commits_is_not_stuck_when_the_offsets_log_history_is_short(
    monkeypatch: pytest.MonkeyPatch, phase: int
) -> None:
    """The log history is short on a busy cluster."""
    group = WatchedGroup(
        monkeypatch, lambda at: end_at((at + phase) // 240 * 240 - phase), has_log=True, log_s=100
    )
    assert not any(problems for _, problems in group.watch(1_200.0))


@pytest.mark.slow
def test_commit_history_is_read_only_once_for_a_group_that_commits_every_five_minutes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(at // 300 * 300), has_log=True)
    assert not any(problems for _, problems in group.watch(3_600.0))
    assert group.logs_read == 1


@pytest.mark.parametrize("has_log", [False, True])
def test_one_off_status_check_is_inconclusive_if_the_group_commits_infrequently(
    monkeypatch: pytest.MonkeyPatch, *, has_log: bool
) -> None:
    """Nothing was committed for four minutes."""
    group = WatchedGroup(monkeypatch, lambda at: end_at(at // 300 * 300), has_log=has_log)
    assert group.status(240.0) == ([], False)


def test_one_off_status_check_detects_a_stuck_group_that_used_to_commit_frequently(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: every_five(min(at, 100.0)), has_log=True)
    (problem,), is_known = group.status(200.0)
    assert (problem.kind, problem.since, is_known) == (ProblemKind.GROUP_STUCK, 100_100, True)


@pytest.mark.slow
def test_status_of_a_slow_group_that_stops_goes_from_warning_to_unknown_to_stalled(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The group list shows no status that the problem list later contradicts."""
    group = WatchedGroup(monkeypatch, lambda at: end_at(0) + round(PER_S / 2 * (min(at, 300.0) // 5 * 5)))
    observed = [(at, group.detail.status) for at, _ in group.watch(900.0)]
    assert {status for at, status in observed if 60 < at <= 300} == {LagStatus.WARNING}
    assert {status for at, status in observed if 340 < at < 360} == {None}
    assert {status for at, status in observed if at > 370} == {LagStatus.STALLED}


def test_slow_group_gets_a_warning_once_it_is_five_minutes_behind(monkeypatch: pytest.MonkeyPatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(0) + round(PER_S / 2 * (at // 5 * 5)))
    observed = list(group.watch(1_200.0))
    assert not any(problems for at, problems in observed if at < 590)
    late = [problems for at, problems in observed if at > 640]
    assert {(one.kind, one.severity) for problems in late for one in problems} == {
        (ProblemKind.GROUP_BEHIND, Severity.AMBER)
    }
    assert all(late)


@pytest.mark.slow
@pytest.mark.parametrize("phase", PHASES)
def test_small_dips_in_lag_do_not_clear_the_warning_for_a_group_that_is_an_hour_behind(
    monkeypatch: pytest.MonkeyPatch, phase: float
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(at - 3_600) + 20 * (at // 20 % 2 == 1))
    late = [problems for at, problems in group.watch(1_500.0, phase) if at > 100]
    assert {tuple(one.kind for one in problems) for problems in late} == {(ProblemKind.GROUP_BEHIND,)}
    assert group.detail.behind_s == pytest.approx(3_600, abs=60)


@pytest.mark.parametrize(("pace", "kinds"), [(1.01, [ProblemKind.GROUP_BEHIND]), (2.0, [])])
def test_one_off_status_check_reports_lag_unless_the_group_is_catching_up_quickly(
    monkeypatch: pytest.MonkeyPatch, pace: float, kinds: list[ProblemKind]
) -> None:
    problems, is_known = WatchedGroup(monkeypatch, lambda at: end_at(pace * at - 3_600)).status(0.0)
    assert ([one.kind for one in problems], is_known) == (kinds, True)


@pytest.mark.slow
def test_long_consumer_stall_does_not_delay_the_detection_of_the_next_stall(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The group stalls at 300 s, skips one record at 1,500 s, and stalls again."""
    group = WatchedGroup(monkeypatch, lambda at: every_five(min(at, 300.0)) + (at >= 1_500))
    late = [problems for at, problems in group.watch(2_000.0) if at > 1_500 + 150]
    assert {tuple(one.kind for one in problems) for problems in late} == {(ProblemKind.GROUP_STUCK,)}


@pytest.mark.slow
def test_group_that_commits_once_after_a_long_stall_is_reported_as_stuck_ten_minutes_later(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(0) + (at >= 1_500))
    late = [problems for at, problems in group.watch(2_400.0) if at > 1_500 + 630]
    assert {tuple(one.kind for one in problems) for problems in late} == {(ProblemKind.GROUP_STUCK,)}


@pytest.mark.slow
def test_lagging_group_that_catches_up_is_not_reported_as_a_problem(monkeypatch: pytest.MonkeyPatch) -> None:
    group = WatchedGroup(
        monkeypatch, lambda at: min(end_at(at), end_at(-1_800) + round(2 * PER_S * (at // 5 * 5)))
    )
    assert not any(problems for at, problems in group.watch(1_900.0) if at > 100)


@pytest.mark.slow
def test_group_with_crash_looping_members_is_stuck_until_it_makes_progress(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Each member runs for twenty seconds per minute and commits nothing."""
    group = WatchedGroup(
        monkeypatch,
        lambda at: every_five(at if at < 300 or at > 1_500 else 300),
        lambda at: (f"m-{at // 60}",) if at < 300 or at > 1_500 or at % 60 < 20 else (),
    )
    observed = list(group.watch(1_800.0))
    assert not any(problems for at, problems in observed if at < 540)
    assert all(problems[0].kind is ProblemKind.GROUP_STUCK for at, problems in observed if 700 < at < 1_500)
    assert not any(problems for at, problems in observed if at > 1_530)


@pytest.mark.slow
def test_group_never_seen_with_members_gets_an_informational_note_after_five_minutes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The group was never seen with members."""
    group = WatchedGroup(monkeypatch, lambda at: every_five(min(at, 60)), lambda at: ())
    observed = [(at, problems[0]) for at, problems in group.watch(4_000.0) if problems]
    assert 360 <= observed[0][0] <= 400
    assert max(at for at, one in observed if one.impact.behind_s) == pytest.approx(3_660, abs=40)
    assert {(one.kind, one.severity) for _, one in observed} == {(ProblemKind.GROUP_BEHIND, Severity.NOTE)}
