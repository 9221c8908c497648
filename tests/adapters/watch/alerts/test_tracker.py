"""When alerts fire and resolve, second by second."""

import json
import random
from dataclasses import replace

import pytest

from ktui.adapters.problems.model import Severity
from ktui.adapters.watch.alerts.model import Observation
from ktui.adapters.watch.alerts.tracker import MAX_UNDELIVERED_AGE_S, AlertTracker

BEGIN = 1_000_000
GONE = Observation(
    "broker-missing:3", "broker-missing:3", "broker-missing", Severity.AMBER, 60, {"summary": "gone"}
)
RED = replace(GONE, severity=Severity.RED)
EXPLAINED = replace(GONE, is_explained=True)
HEALTHY = "well"
UNKNOWN = "unknown"
RESTART = "restart"


def alert_changes(*course: tuple[Observation | str, int]) -> list[tuple[int, str]]:
    """Run through (state, seconds) pairs and return the time and description of each alert."""
    tracker = AlertTracker("prod")
    now = BEGIN
    news = list[tuple[int, str]]()
    kept = json.dumps(tracker.document())
    for state, seconds in course:
        if state == RESTART:
            tracker = AlertTracker.from_document("prod", json.loads(kept))
            now = now + seconds
            continue
        for _ in range(seconds):
            seen = [state] if isinstance(state, Observation) else []
            alerts = tracker.update(seen, (lambda *_: False) if state == UNKNOWN else (lambda *_: True), now)
            news += [(now - BEGIN, f"{one.severity}{' over' if one.ends_at else ''}") for one in alerts]
            if tracker.is_changed:
                kept = json.dumps(tracker.document())
                tracker.is_changed = False
            now += 1
    return news


def test_an_alert_fires_after_its_pending_period_and_resolves_a_minute_after_recovery() -> None:
    assert alert_changes((GONE, 600), (HEALTHY, 600)) == [(60, "amber"), (660, "amber over")]


def test_no_alert_fires_if_a_problem_ends_within_the_pending_period() -> None:
    assert alert_changes((GONE, 59), (HEALTHY, 100), (GONE, 59), (HEALTHY, 100)) == []


def test_flapping_broker_fires_one_alert_once_its_total_downtime_reaches_the_pending_period() -> None:
    assert alert_changes(*[(GONE, 25), (HEALTHY, 50)] * 10, (HEALTHY, 60)) == [
        (160, "amber"),
        (775, "amber over"),
    ]


def test_resolved_alert_fires_again_if_the_problem_recurs() -> None:
    assert [words for _, words in alert_changes(*[(GONE, 70), (HEALTHY, 70)] * 2, (HEALTHY, 40))] == [
        "amber",
        "amber over",
    ] * 2


def test_alert_pending_period_does_not_start_while_the_problem_is_a_symptom_of_another_problem() -> None:
    old = replace(GONE, pending_since=BEGIN - 3_600)
    assert alert_changes((replace(old, is_explained=True), 500), (old, 100)) == [(560, "amber")]


def test_alert_does_not_resolve_while_its_problem_is_unknown_or_attributed_to_another_problem() -> None:
    assert alert_changes((GONE, 100), (EXPLAINED, 500), (UNKNOWN, 500)) == [(60, "amber")]


def test_pending_period_counts_from_when_a_problem_began_rather_than_when_it_was_detected() -> None:
    assert alert_changes((replace(GONE, hold_s=300, pending_since=BEGIN - 70), 400)) == [(230, "amber")]
    assert alert_changes((replace(GONE, pending_since=BEGIN - 3_600), 2), (EXPLAINED, 100)) == []


def test_warning_alert_and_later_critical_alert_resolve_together_when_the_problem_ends() -> None:
    assert alert_changes((GONE, 100), (RED, 100), (GONE, 50), (RED, 50), (HEALTHY, 100)) == [
        (60, "amber"), (130, "red"), (360, "amber over"), (360, "red over"),
    ]  # fmt: skip


def test_critical_alert_fires_again_if_a_problem_escalates_a_second_time() -> None:
    assert alert_changes((GONE, 100), (RED, 40), (GONE, 160), (RED, 100), (HEALTHY, 100)) == [
        (60, "amber"), (130, "red"), (200, "red over"), (330, "red"), (460, "amber over"), (460, "red over"),
    ]  # fmt: skip


def test_critical_alert_is_replaced_by_a_warning_a_minute_after_the_severity_drops() -> None:
    assert alert_changes((RED, 100), (GONE, 100), (RED, 100)) == [
        (60, "red"), (160, "red over"), (160, "amber"), (230, "red"),
    ]  # fmt: skip


def test_time_with_unknown_cluster_state_does_not_count_toward_downgrading_a_critical_alert() -> None:
    assert alert_changes((RED, 100), (GONE, 40), (UNKNOWN, 40), (GONE, 40)) == [(60, "red")]


def test_alert_pending_period_pauses_while_the_cluster_state_is_unknown() -> None:
    assert alert_changes((GONE, 10), (UNKNOWN, 200), (GONE, 100)) == [(260, "amber")]
    assert alert_changes((GONE, 10), (UNKNOWN, 100), (RESTART, 100), (GONE, 100)) == [(260, "amber")]


@pytest.mark.parametrize("absence", [UNKNOWN, RESTART])
def test_alert_pending_period_starts_over_after_a_long_gap_in_monitoring(absence: str) -> None:
    assert alert_changes((GONE, 50), (absence, 1_000), (GONE, 100)) == [(1_110, "amber")]


def test_restarting_ktui_watch_does_not_delay_a_pending_alert() -> None:
    restart = [(RESTART, 5), (UNKNOWN, 15)]
    assert alert_changes((GONE, 10), *restart, *restart, (GONE, 100)) == [(60, "amber")]


def test_alert_for_a_planned_shutdown_waits_ten_minutes_unless_the_outage_becomes_critical() -> None:
    planned = replace(GONE, is_planned=True)
    assert alert_changes((planned, 10), (RESTART, 5), (GONE, 700)) == [(600, "amber")]
    assert alert_changes((planned, 100), (RED, 100)) == [(103, "red")]


def test_alert_resolves_if_the_problem_ended_while_ktui_watch_was_stopped() -> None:
    assert alert_changes((GONE, 100), (RESTART, 5_000), (HEALTHY, 100)) == [
        (60, "amber"),
        (5_160, "amber over"),
    ]


@pytest.mark.parametrize("seed", range(10))
def test_alerts_fire_and_resolve_on_time_even_if_ktui_watch_is_restarted(seed: int) -> None:
    chance = random.Random(seed)
    course = [(state, chance.choice((25, 45, 130))) for state in (GONE, HEALTHY) * 4]
    broken: list[tuple[Observation | str, int]] = []
    for state, seconds in course:
        first = chance.randrange(5, seconds - 10)
        broken += [(state, first), (RESTART, 2), (UNKNOWN, 2), (state, seconds - first - 4)]
    plain = alert_changes(*course)
    restarted = alert_changes(*broken)
    assert [words for _, words in restarted] == [words for _, words in plain]
    assert [at for at, _ in restarted] == pytest.approx([at for at, _ in plain], abs=7)


def test_undelivered_alert_resolution_is_discarded_after_a_day() -> None:
    tracker = AlertTracker("prod")
    for now in range(BEGIN, BEGIN + 200):
        tracker.update([GONE] if now < BEGIN + 100 else [], lambda *_: True, now)
    (entry,) = tracker.entries
    entry.resolved_sent_to.add("one")
    tracker.prune_delivered(["one", "other"], BEGIN + 200)
    assert tracker.entries == [entry]
    tracker.prune_delivered(["one", "other"], BEGIN + 200 + MAX_UNDELIVERED_AGE_S)
    assert tracker.entries == []


def summaries(*course: tuple[Observation | str, int]) -> list[str]:
    """Return the summary of each alert that fires. The tracker restarts from its document after each state."""
    tracker = AlertTracker("prod")
    times = iter(range(BEGIN, 2 * BEGIN))
    alerts = []
    for state, seconds in course:
        for _ in range(seconds):
            seen = [state] if isinstance(state, Observation) else []
            alerts += tracker.update(seen, lambda *_, state=state: state != UNKNOWN, next(times))
        tracker = AlertTracker.from_document("prod", json.loads(json.dumps(tracker.document())))
    return [alert.annotations["summary"] for alert in alerts if alert.ends_at is None]


UNREACHABLE = replace(RED, cause="cluster-unreachable", kind="cluster-unreachable", hold_s=30)


def test_alert_says_that_an_outage_came_in_pieces() -> None:
    assert summaries(*[(UNREACHABLE, 9), (HEALTHY, 20)] * 5) == ["gone (4 times since 13:46 UTC)"]


@pytest.mark.parametrize("pause", [(UNKNOWN, 20), (HEALTHY, 2), (HEALTHY, 70)])
def test_gap_in_the_data_a_flicker_and_an_earlier_outage_are_not_counted(pause) -> None:
    assert summaries((UNREACHABLE, 20), pause, (UNREACHABLE, 40)) == ["gone"]


def test_alert_for_a_broker_counts_the_drops_before_an_earlier_resolution() -> None:
    assert summaries(*[(GONE, 70), (HEALTHY, 100)] * 2) == ["gone", "gone (2 times since 13:46 UTC)"]
    assert summaries(*[(GONE, 70), (HEALTHY, 601)] * 2) == ["gone", "gone"]


def test_broker_in_a_crash_loop_resolves_only_after_it_has_outlasted_its_recent_uptimes() -> None:
    loop = [(GONE, 40), (HEALTHY, 100), (GONE, 80), (HEALTHY, 120), (GONE, 80), (HEALTHY, 400)]
    assert alert_changes(*loop) == [(200, "amber"), (420 + 180, "amber over")]


def test_broker_that_dropped_out_repeatedly_resolves_after_ten_minutes_at_the_latest() -> None:
    assert alert_changes((GONE, 10), (HEALTHY, 590), (GONE, 100), (HEALTHY, 700)) == [
        (660, "amber"),
        (700 + 600, "amber over"),
    ]


def test_clean_restarts_do_not_delay_a_resolution() -> None:
    planned = replace(GONE, is_planned=True)
    course = [(planned, 30), (HEALTHY, 300), (GONE, 100), (HEALTHY, 100)]
    assert alert_changes(*course) == [(390, "amber"), (490, "amber over")]
