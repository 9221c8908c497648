"""Brokers whose process runs, although they are unregistered or cut off from the quorum."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.broker_registry import BrokerRegistry, merge_polled_brokers
from ktui.adapters.cluster.model import (
    CUT_OFF_FAULT,
    HUNG,
    MISSING_LISTENER,
    BrokerState,
    Controller,
    ControllerProbe,
    QuorumReplica,
    ReadFailure,
)
from ktui.adapters.cluster.problems.node_states import count_brokers_up, without_down_controller
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity, SuggestedAction
from ktui.adapters.problems.recovery import recovery_steps
from ktui.tui.cli.status.json import status_document
from ktui.tui.cli.status.text import status_lines
from ktui.tui.problems.descriptions import shell_step
from ktui.tui.problems.recovery import describe_recovery
from ktui.tui.text.header import HeaderContext, header_segments
from ktui.tui.views.brokers.rows import title
from tests.support.broker_faults import cluster, counted, network, replica, with_isr
from tests.tui.builders import NOW, broker, partition, topic
from tests.tui.cli.status.exit_codes import status_exit_code

CUT_OFF = (ReadFailure(CUT_OFF_FAULT, "broker 3", "stale", NOW - 5),)


@pytest.mark.parametrize(
    ("is_unregistered", "missing_s", "fetch_age_s", "step"),
    [
        (True, 60, 0.3, "restart broker 3"),
        (True, 60, 40.0, "start broker 3"),
        (False, 60, 0.3, "check broker 3"),
        (False, 0.5, 0.6, "start broker 3"),
    ],
    ids=["unregistered", "unregistered-and-dead", "starting", "just-stopped"],
)
def test_advice_is_to_start_a_missing_broker_only_if_it_has_stopped_fetching_metadata(
    is_unregistered: bool, missing_s: float, fetch_age_s: float, step: str
) -> None:
    missing = broker(3, BrokerState.MISSING, since=NOW - missing_s, is_unregistered=is_unregistered)
    snapshot = cluster(
        with_isr("orders", (1, 2)),
        brokers=(broker(1), broker(2), missing),
        replicas=[replica(3, age_s=fetch_age_s)],
    )

    problems = ProblemDetector().check(snapshot, now=NOW)

    assert counted(problems) == ["amber broker-missing:3"]
    assert shell_step(problems.counted_problems[0]) == step
    assert describe_recovery(recovery_steps(problems.problems)) == step


@pytest.mark.parametrize("lists_fenced_brokers", [True, False])
def test_missing_broker_is_not_assumed_to_be_unregistered_if_it_might_only_be_fenced(
    lists_fenced_brokers: bool,
) -> None:
    registry = BrokerRegistry()
    listed = [broker(1), broker(2, BrokerState.MISSING)]
    if lists_fenced_brokers:
        registry.keep_only([1, 2])

    brokers = registry.update(listed, cluster(with_isr("orders")).shares, NOW)

    assert [each.is_unregistered for each in brokers] == [False, False, lists_fenced_brokers]


def test_broker_cut_off_from_the_quorum_is_critical_and_is_not_counted_as_up() -> None:
    snapshot = cluster(with_isr("orders"), faults=CUT_OFF)

    assert counted(ProblemDetector().check(snapshot, now=NOW)) == ["red broker-cut-off:3"]
    assert (count_brokers_up(snapshot), status_exit_code(snapshot)) == (2, 1)


def test_advice_is_to_check_quorum_access_if_a_fenced_broker_cannot_reach_the_quorum() -> None:
    snapshot = cluster(with_isr("orders", (1, 2)), states={3: BrokerState.FENCED}, faults=CUT_OFF)

    (problem,) = ProblemDetector().check(snapshot, now=NOW).counted_problems

    assert (problem.key, problem.next) == ("broker-fenced:3", SuggestedAction.CHECK_QUORUM_ACCESS)


def test_combined_broker_and_controller_cut_off_from_the_quorum_is_reported_as_one_problem() -> None:
    snapshot = cluster(with_isr("orders"), faults=CUT_OFF)
    assert snapshot.quorum is not None
    quorum = replace(
        snapshot.quorum, voters=(*snapshot.quorum.voters[:2], replica(3, age_s=30)), observers=()
    )

    assert counted(ProblemDetector().check(replace(snapshot, quorum=quorum), now=NOW)) == [
        "red broker-cut-off:3"
    ]


@pytest.mark.parametrize(("what", "step"), [(CUT_OFF_FAULT, "check"), (HUNG, "check"), ("other", "start")])
def test_advice_is_not_to_start_a_running_broker_even_if_the_start_order_is_unknown(
    what: str, step: str
) -> None:
    offline = topic("orders", [partition(0, (2, 3), (), leader=-1)])
    faults = (ReadFailure(what, "broker 3", "evidence", NOW - 5),)
    snapshot = cluster(offline, states=dict.fromkeys((2, 3), BrokerState.MISSING), faults=faults)

    problems = {
        each.subject.broker: each for each in ProblemDetector().check(snapshot, now=NOW).counted_problems
    }

    assert problems[3].start_first == ()
    assert [shell_step(problems[each]) for each in (2, 3)] == ["start broker 2", f"{step} broker 3"]


@pytest.mark.parametrize(
    ("is_hung", "step"), [(True, "check controller 101"), (False, "start controller 101")]
)
def test_advice_is_not_to_start_a_hung_controller(is_hung: bool, step: str) -> None:
    probe = ControllerProbe(101, "host:9093", False, NOW - 60, is_hung=is_hung)
    snapshot = cluster(
        with_isr("orders"), quorum=None, controller=None, has_no_controller=True, controllers=(probe,)
    )

    assert {shell_step(each) for each in ProblemDetector().check(snapshot, now=NOW).counted_problems} == {
        step
    }


@pytest.mark.parametrize(("what", "step"), [(CUT_OFF_FAULT, "check"), (HUNG, "check"), ("other", "start")])
def test_advice_for_a_stale_replica_is_not_to_start_a_running_broker_first(what: str, step: str) -> None:
    offline = topic("orders", [partition(0, (2, 3), (3,), leader=-1)])
    faults = (ReadFailure(what, "broker 3", "evidence", NOW - 5),)
    snapshot = cluster(offline, states=dict.fromkeys((2, 3), BrokerState.MISSING), faults=faults)

    problems = ProblemDetector().check(snapshot, now=NOW).counted_problems

    assert [shell_step(each) for each in problems if each.subject.broker == 2] == [f"{step} broker 3 first"]


@pytest.mark.parametrize(
    ("silent_s", "node", "expected"),
    [
        (6, broker(3), []),
        (7, broker(3, silent_since=NOW - 7), ["amber broker-not-responding:3"]),
        (10, broker(3, BrokerState.MISSING), ["amber broker-missing:3"]),
        (20, broker(3), ["amber controller-missing:3"]),
    ],
)
def test_hung_combined_node_is_one_problem_of_its_broker(silent_s, node, expected) -> None:
    snapshot = cluster(
        with_isr("orders"), brokers=(broker(1), broker(2), node), voters=[replica(3, age_s=silent_s)]
    )
    snapshot = replace(snapshot, quorum=replace(snapshot.quorum, observers=()))

    assert counted(ProblemDetector().check(snapshot, now=NOW)) == expected


def test_isolated_broker_has_the_same_state_in_every_output() -> None:
    snapshot = network(lambda leader, follower: 3 in (leader, follower))
    problems = ProblemDetector().check(snapshot, now=NOW).problems

    brokers = status_document(snapshot, limit=0, problems=problems)["brokers"]

    assert (brokers[2]["state"], brokers[2]["health"]) == ("up", "isolated")
    assert "2 of 3 up" in "".join(status_lines(snapshot, limit=0, problems=problems))
    assert "2/3 brokers" in repr(header_segments(snapshot, HeaderContext("dev", problems=problems)))
    assert "1 isolated" in title(snapshot, problems)[-1].text


@pytest.mark.parametrize(
    ("elected_s", "probes", "is_unknown"),
    [
        (1, [ControllerProbe(3, "c:1", False)], True),
        (1, [], True),
        (1, [ControllerProbe(3, "c:1", True, epoch=0)], True),
        (7, [ControllerProbe(3, "c:1", True)], True),
        (1, [ControllerProbe(3, "c:1", True)], False),
    ],
)
def test_election_after_a_combined_leader_hangs_is_no_all_clear(elected_s, probes, is_unknown) -> None:
    snapshot = cluster(
        with_isr("orders"),
        voters=[QuorumReplica(3, None, None, None)],
        controllers=(ControllerProbe(101, "a:1", True), *probes),
    )
    snapshot = replace(
        snapshot,
        controller=replace(snapshot.controller, since=snapshot.taken_at - elected_s),
        quorum=replace(snapshot.quorum, observers=()),
    )

    problems = ProblemDetector().check(snapshot, now=NOW)

    assert (counted(problems), "broker 3" in problems.not_known) == ([], is_unknown)


def test_json_health_stays_cut_off_if_the_controller_is_to_blame() -> None:
    snapshot = cluster(faults=CUT_OFF, controller=Controller(1, 1, "metadata"))
    isolated = Problem(ProblemKind.BROKER_ISOLATED, ProblemSubject(broker=1, peers=(2, 3)), Severity.RED)

    found = status_document(snapshot, limit=0, problems=[isolated])["brokers"][2]

    assert (found["health"], found.get("displayed_state")) == ("cut-off", "stale")


def test_piped_status_keeps_hyphenated_states_in_one_field() -> None:
    snapshot = cluster(states={2: BrokerState.SHUTTING_DOWN}, faults=CUT_OFF)

    assert {"shutting-down", "cut-off"} <= set(" ".join(status_lines(snapshot, limit=0)).split())


def test_controller_that_only_lacks_the_listener_stays_the_controller() -> None:
    missing = cluster(states={3: BrokerState.MISSING}, controller=Controller(3, None, "metadata"))
    running = replace(missing, faults=(ReadFailure(MISSING_LISTENER, "broker 3", "", NOW, is_urgent=True),))

    assert without_down_controller(missing).controller is None
    assert without_down_controller(running).controller.id == 3


@pytest.mark.parametrize(("silent_since", "state"), [(NOW, "missing"), (None, "fenced")])
def test_silent_broker_is_missing_as_soon_as_the_log_fences_it(silent_since, state) -> None:
    (merged,) = merge_polled_brokers([broker(3, BrokerState.FENCED)], [broker(3, silent_since=silent_since)])

    assert merged.state == state
