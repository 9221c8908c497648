"""The state of a MirrorMaker flow, derived from its heartbeats."""

import json
from functools import partial

import pytest

from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.mirror.incoming import MIRROR_FLOWS, FlowHeartbeat, IncomingFlows
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import ProblemKind, Severity
from ktui.adapters.records.decoding.mirror_records import decode_failure
from ktui.adapters.watch.alerts.causes import is_confirmed_recovered, problem_observations
from ktui.adapters.watch.alerts.tracker import AlertTracker
from tests.tui.builders import NOW, small

DAY_S = 86_400


def after(*timestamps: float) -> FlowHeartbeat:
    """Return the state after reads that are ten seconds apart and find heartbeats at these offsets from NOW."""
    flow = FlowHeartbeat("eu")
    for index, offset in enumerate(timestamps):
        flow = flow.followed_by(NOW + offset, NOW + 10 * index)
    return flow


def check(flow: FlowHeartbeat, *ignore: str):
    detector = ProblemDetector()
    detector.flows = IncomingFlows((flow,))
    detector.limits = ProblemLimits(ignore=ignore)
    view = detector.check(small(), now=NOW)
    found = [problem for problem in view.problems if problem.kind is ProblemKind.MIRROR_STOPPED]
    return [(problem.key, problem.severity) for problem in found], MIRROR_FLOWS in view.not_known


@pytest.mark.parametrize(
    ("timestamps", "is_running"),
    [
        pytest.param([-1], True, id="fresh"),
        pytest.param([-600], None, id="old-at-the-first-read"),
        pytest.param([-600, -600], False, id="old-and-unchanged"),
        pytest.param([-600, -590], True, id="clock-behind"),
        pytest.param([0, *[10] * 6], True, id="silent-for-50-s"),
        pytest.param([0, *[10] * 7], False, id="silent-for-60-s"),
        pytest.param([3600, *[3610] * 7], False, id="clock-ahead"),
        pytest.param([3600, 3600], None, id="clock-ahead-and-no-arrival-yet"),
        pytest.param([3600] * 7, False, id="clock-ahead-and-stopped-before-the-first-read"),
        pytest.param([-600, -600, 20], True, id="restarted"),
    ],
)
def test_mirror_maker_flow_is_running_while_heartbeats_arrive(timestamps, is_running):
    assert after(*timestamps).is_running is is_running


@pytest.mark.parametrize(("age_s", "severity"), [(6 * DAY_S, Severity.AMBER), (8 * DAY_S, Severity.NOTE)])
def test_warning_about_a_stopped_mirror_flow_becomes_a_notice_after_a_week(age_s, severity):
    assert check(after(-age_s, -age_s)) == ([("mirror-stopped:eu", severity)], False)


def test_mirror_flow_health_is_reported_as_unknown_if_the_heartbeats_are_unreadable():
    assert check(FlowHeartbeat("eu")) == ([], True)
    assert check(FlowHeartbeat("eu"), "mirror-stopped:eu") == ([], False)
    assert check(after(-600, -600), "mirror-stopped") == ([], False)


@pytest.mark.parametrize(
    ("later", "hidden", "is_resolved"),
    [
        pytest.param([after(-1)], (), True, id="running-again"),
        pytest.param([after(-1), FlowHeartbeat("us")], (), True, id="another-flow-is-unreadable"),
        pytest.param([], (), True, id="heartbeats-deleted"),
        pytest.param([FlowHeartbeat("eu")], (), False, id="unreadable"),
        pytest.param([], ("eu.heartbeats",), False, id="hidden-by-an-acl"),
    ],
)
def test_alert_for_a_stopped_mirror_flow_resolves_only_if_heartbeats_resume_or_are_deleted(
    later, hidden, is_resolved
):
    detector = ProblemDetector()
    tracker = AlertTracker("standby")
    snapshot = small()
    changes = []
    for second in range(0, 400, 10):
        flows = detector.flows = IncomingFlows((after(-600, -600),) if second < 200 else tuple(later))
        state = ClusterState(snapshot, problems=detector.check(snapshot, now=NOW + second), flows=flows)
        is_recovered = partial(is_confirmed_recovered, state=state, watched_s=3_600, hidden=hidden)
        alerts = tracker.update(problem_observations(state, lambda _: {}), is_recovered, NOW + second)
        changes += [bool(alert.ends_at) for alert in alerts if alert.key == "mirror-stopped:eu"]
    assert changes == ([False, True] if is_resolved else [False])


@pytest.mark.parametrize(("later", "is_resolved"), [({"eu": ()}, True), ({}, True), ({"eu": None}, False)])
def test_alert_for_a_failed_mirror_task_resolves_only_if_the_task_states_show_it(later, is_resolved):
    status = {"state": "FAILED", "trace": "a.Wrapper: x\n\tat b\nCaused by: c.TooLarge: 2 MB\n\tat d"}
    failure = decode_failure(b"status-task-eu-source-3", json.dumps(status).encode())
    assert failure == ("eu-source", 3, "c.TooLarge: 2 MB")
    detector = ProblemDetector()
    tracker = AlertTracker("standby")
    snapshot = small()
    changes = []
    for second in range(0, 400, 10):
        flows = detector.flows = IncomingFlows(failures={"eu": (failure,)} if second < 200 else later)
        state = ClusterState(snapshot, problems=detector.check(snapshot, now=NOW + second), flows=flows)
        is_recovered = partial(is_confirmed_recovered, state=state, watched_s=3_600, hidden=())
        alerts = tracker.update(problem_observations(state, lambda _: {}), is_recovered, NOW + second)
        changes += [bool(alert.ends_at) for alert in alerts if alert.key == "mirror-task-failed:eu"]
    assert changes == ([False, True] if is_resolved else [False])
