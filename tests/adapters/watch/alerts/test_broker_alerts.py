"""The alerts that a broker's fault raises over time, from snapshots through the detector to the tracker."""

from collections.abc import Callable
from functools import partial

import pytest

from ktui.adapters.cluster.model import CUT_OFF_FAULT, BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch.alerts.causes import is_confirmed_recovered, problem_observations
from ktui.adapters.watch.alerts.tracker import AlertTracker
from tests.support.broker_faults import cluster, with_isr
from tests.tui.builders import NOW

HEALTHY = cluster(with_isr("a"), with_isr("b"))
LAGGING = cluster(with_isr("a", (1, 2)), with_isr("b", (1, 2)))
ONE_LAGGING = cluster(with_isr("a", (1, 2)), with_isr("b"))
REJECTING = cluster(with_isr("a", (1, 2), min_isr=3), with_isr("b", (1, 2), min_isr=3))
DOWN = cluster(with_isr("a", (1, 2)), with_isr("b", (1, 2)), states={3: BrokerState.MISSING})


def alerts(seconds: int, snapshot_at: Callable[[int], ClusterSnapshot]) -> list[tuple[int, str]]:
    """Return the second and a description of each alert that fires or resolves."""
    detector = ProblemDetector()
    tracker = AlertTracker("prod")
    changes = []
    for second in range(seconds):
        snapshot = snapshot_at(second)
        state = ClusterState(snapshot, problems=detector.check(snapshot, now=NOW + second))
        is_recovered = partial(is_confirmed_recovered, state=state, watched_s=3_600)
        changed = tracker.update(problem_observations(state, lambda _: {}), is_recovered, NOW + second)
        changes += [
            (second, f"{'resolved' if each.ends_at else each.severity} {each.key}") for each in changed
        ]
    return changes


@pytest.mark.slow
def test_lagging_broker_raises_one_alert_that_resolves_when_all_its_replicas_are_in_sync() -> None:
    changes = alerts(1_000, lambda at: LAGGING if at < 400 else ONE_LAGGING if at < 900 else HEALTHY)

    assert changes == [(300, "amber broker-catching-up:3"), (960, "resolved broker-catching-up:3")]


@pytest.mark.slow
def test_critical_alert_fires_only_after_writes_have_been_rejected_for_thirty_seconds() -> None:
    assert alerts(60, lambda at: REJECTING) == [(30, "red broker-catching-up:3")]
    assert alerts(200, lambda at: LAGGING if at < 100 else REJECTING) == [(130, "red broker-catching-up:3")]
    assert alerts(200, lambda at: REJECTING if 100 <= at < 120 else LAGGING) == []


def test_critical_alert_fires_even_if_writes_are_rejected_only_intermittently() -> None:
    ((second, alert),) = alerts(100, lambda at: REJECTING if at % 30 < 20 else LAGGING)

    assert (alert, 40 <= second <= 42) == ("red broker-catching-up:3", True)


def test_critical_alert_for_a_lagging_broker_becomes_a_warning_when_writes_succeed_again() -> None:
    changes = alerts(200, lambda at: REJECTING if at < 50 else LAGGING)

    assert changes[1:] == [(110, "resolved broker-catching-up:3"), (110, "amber broker-catching-up:3")]


@pytest.mark.slow
def test_ordinary_broker_restart_raises_no_alert() -> None:
    assert alerts(600, lambda at: DOWN if 10 <= at < 60 else LAGGING if 60 <= at < 300 else HEALTHY) == []


@pytest.mark.slow
def test_repeated_short_outages_of_a_broker_raise_a_single_flapping_alert() -> None:
    changes = alerts(1_500, lambda at: DOWN if at < 1_000 and 10 <= at % 120 < 20 else HEALTHY)

    assert changes == [(430, "amber broker-flapping:3"), (1_330, "resolved broker-flapping:3")]


@pytest.mark.slow
def test_broker_cut_off_from_the_quorum_raises_no_second_alert_when_it_is_fenced() -> None:
    faults = (ReadFailure(CUT_OFF_FAULT, "broker 3", "stale", NOW),)
    stale = cluster(with_isr("a"), faults=faults)
    fresh = cluster(with_isr("a", (1, 2), min_isr=3), states={3: BrokerState.FENCED}, faults=faults)

    assert alerts(300, lambda at: stale if at < 100 else fresh) == [(60, "red broker-cut-off:3")]


@pytest.mark.slow
def test_lagging_broker_raises_one_alert_even_if_the_number_of_affected_topics_varies() -> None:
    changes = alerts(600, lambda at: LAGGING if at % 120 >= 110 else ONE_LAGGING)

    assert changes == [(410, "amber broker-catching-up:3")]


@pytest.mark.slow
def test_flapping_broker_raises_a_critical_alert_if_writes_are_rejected_during_its_outages() -> None:
    rejecting = cluster(with_isr("a", (1, 2), min_isr=3), states={3: BrokerState.MISSING})

    changes = alerts(600, lambda at: rejecting if at % 40 >= 30 else HEALTHY)

    assert [alert for _, alert in changes] == ["amber broker-flapping:3", "red broker-missing:3"]
    assert changes[-1][0] <= 280  # Seven drops of ten seconds


def test_clock_jump_does_not_shorten_the_pending_period_of_a_critical_alert() -> None:
    state = ClusterState(REJECTING, problems=ProblemDetector().check(REJECTING, now=NOW))
    tracker = AlertTracker("prod")
    observations = list(problem_observations(state, lambda _: {}))
    for second in range(20):
        tracker.update(observations, lambda *_: False, NOW + second)

    tracker.shift_clock(40)

    assert tracker.update(observations, lambda *_: False, NOW + 60) == []
    assert len(tracker.update(observations, lambda *_: False, NOW + 70)) == 1
