"""Whatever its members do, a group's problem follows its offsets. The schedules are generated."""

from bisect import bisect_right
from itertools import accumulate
from math import inf
from random import Random

import pytest

from ktui.adapters.problems.model import ProblemKind, Severity
from tests.adapters.groups.watched_group import Members, WatchedGroup, end_at
from tests.support.seeds import chosen_seed

pytestmark = pytest.mark.slow

SEEDS = [1_000 * chosen_seed() + number for number in range(20)]
FAULT_AT = 200


def churn(random: Random, since: float) -> Members:
    """Return members that leave, return and are replaced at random, from `since`."""
    longest_s = random.choice((60, 150, 400))
    changes = list(accumulate((random.uniform(25, longest_s) for _ in range(200)), initial=since))
    members = [("first",), *(random.choice(((), (f"m{at}",), ("first", f"m{at}"))) for at in changes)]
    return lambda at: members[bisect_right(changes, at)]


def stalled_group(patch: pytest.MonkeyPatch, random: Random, members: Members, since: float) -> WatchedGroup:
    return WatchedGroup(
        patch,
        lambda at: end_at(min(at, FAULT_AT)),
        members,
        has_log=random.random() < 0.5,
        rebalances_from=random.choice((inf, since + random.uniform(0, 300))),
        has_old_topic=random.random() < 0.5,
    )


@pytest.mark.parametrize("seed", SEEDS)
def test_stall_that_outlasts_a_session_stays_one_problem_whose_clock_never_restarts(
    monkeypatch, seed: int
) -> None:
    random = Random(seed)
    churn_at = FAULT_AT + random.uniform(125, 400)
    group = stalled_group(monkeypatch, random, churn(random, churn_at), churn_at)

    since = 100_000 + FAULT_AT + 20
    for at, problems in group.watch(1_500):
        if at > FAULT_AT + 100:
            (problem,) = (each for each in problems if each.affects_health)
            assert (problem.kind, problem.severity) == (ProblemKind.GROUP_STUCK, Severity.RED), at
            assert problem.since <= since, at
            since = problem.since


@pytest.mark.parametrize("seed", SEEDS)
def test_only_two_returns_can_excuse_a_stall_and_each_excuse_ends(monkeypatch, seed: int) -> None:
    random = Random(seed)
    members = churn(random, FAULT_AT)
    returns = 0
    had_members = True
    changed_at = float(FAULT_AT)
    for at, problems in stalled_group(monkeypatch, random, members, FAULT_AT).watch(2_000):
        if bool(members(at)) != had_members:
            changed_at = at
            returns = returns + (not had_members)
            had_members = not had_members
        if at - (FAULT_AT if returns >= 3 else changed_at) > 320:
            assert [each.severity for each in problems if each.affects_health] == [Severity.RED], at


@pytest.mark.parametrize("seed", SEEDS)
def test_slow_group_that_stops_committing_never_looks_recovered(monkeypatch, seed: int) -> None:
    """The exception is a return after "has no consumers", which is a deployment."""
    members = churn(Random(seed), 600)
    group = WatchedGroup(monkeypatch, lambda at: end_at(min(at, 600) / 4), members)
    for at, problems in group.watch(1_800):
        assert at < 450 or len(problems) == 1, at
        if problems and (problems[0].kind, problems[0].impact.members) == (ProblemKind.GROUP_BEHIND, 0):
            break


@pytest.mark.parametrize("seed", SEEDS)
def test_restarts_cannot_hide_a_slow_group(monkeypatch, seed: int) -> None:
    random = Random(seed)
    up_s = random.uniform(45, 350)
    down_s = random.uniform(25, 120)
    period_s = up_s + down_s
    group = WatchedGroup(
        monkeypatch,
        lambda at: end_at((at // period_s * up_s + min(at % period_s, up_s)) / 5),
        lambda at: (f"m{at // period_s}",) * (at % period_s < up_s),
    )
    assert [at for at, problems in group.watch(2_000) if at > 1_200 and not problems] == []
