"""Unread records with timestamps in the future are at least as old as they were seen waiting."""

import pytest

from ktui.adapters.groups.model import LagStatus
from ktui.adapters.groups.why.facts import OffsetMove
from ktui.adapters.groups.why.finding import LagCause
from ktui.adapters.groups.why.inconclusive import is_inconclusive
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.cells.lag_cells import time_lag_cell
from tests.adapters.groups.watched_group import WatchedGroup, end_at
from tests.adapters.groups.why import fact_builders
from tests.adapters.groups.why.fact_builders import NOW


@pytest.mark.slow
@pytest.mark.parametrize("ahead_s", [600, 86_400])
def test_time_lag_is_the_observed_waiting_time_if_record_timestamps_are_in_the_future(
    monkeypatch: pytest.MonkeyPatch, ahead_s: int
) -> None:
    """With ten minutes, the timestamps become plausible while the group is watched."""
    group = WatchedGroup(monkeypatch, lambda at: end_at(-1), lambda at: (), ahead_s=ahead_s)
    for at, _ in group.watch(1_200.0):
        assert group.detail.behind_s == (None if at < 30 else pytest.approx(at, abs=0.01))
        assert group.detail.status is (LagStatus.STOPPED if at else None)
    assert time_lag_cell(group.detail).text == "20m+"


def test_stuck_group_is_detected_despite_future_timestamps(monkeypatch: pytest.MonkeyPatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(-1), ahead_s=1_800)
    *_, (_, problems) = group.watch(400.0)
    assert [one.kind for one in problems] == [ProblemKind.GROUP_STUCK]


@pytest.mark.slow
def test_group_with_an_hour_of_lag_is_reported_despite_future_timestamps(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(at - 3_600), ahead_s=86_400)
    late = {tuple(one.kind for one in problems) for at, problems in group.watch(2_000.0) if at > 340}
    assert late == {(ProblemKind.GROUP_BEHIND,)}


def test_group_that_keeps_up_is_healthy_despite_future_timestamps(monkeypatch: pytest.MonkeyPatch) -> None:
    group = WatchedGroup(monkeypatch, lambda at: end_at(at - 3), ahead_s=1_800)
    assert not any(problems for _, problems in group.watch(900.0))
    assert (group.detail.status, group.detail.behind_s) == (LagStatus.OK, pytest.approx(3, abs=1))


@pytest.mark.parametrize(("watched_s", "causes"), [(0, []), (40, [LagCause.STUCK_RECORD])])
def test_consumer_stuck_on_a_future_dated_record_is_detected_within_40_seconds(
    watched_s: int, causes: list[LagCause]
) -> None:
    stuck = fact_builders.part(
        ends=[OffsetMove(NOW - watched_s, 9), OffsetMove(NOW, 9)],
        moves=[OffsetMove(NOW - 300, 5)],
        unread=fact_builders.unread(5, -1_800),
        watched_s=watched_s,
    )
    facts = fact_builders.group(stuck, watched_s=watched_s)
    assert ([one.cause for one in diagnose_lag(facts)], is_inconclusive(facts)) == (causes, not causes)
