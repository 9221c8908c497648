"""What the screens say when several nodes are down at once. Each case runs through the real reducer."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster.events import (
    ControllerChanged,
    ControllersProbed,
    SettingsChanged,
    SourceName,
    SourceState,
)
from ktui.adapters.cluster.model import (
    NO_BROKER,
    NO_ZOOKEEPER,
    ZOOKEEPER_ROUTE,
    Broker,
    BrokerState,
    ClusterSnapshot,
    Controller,
    ControllerProbe,
    Mode,
    ReadFailure,
)
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import ProblemKind, SuggestedAction
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.partition_cells import BrokerStates, describe_cause, replicas_cell
from ktui.tui.cli.status.all_clusters import _broker_counts
from ktui.tui.cli.status.text import status_lines
from ktui.tui.problems.descriptions import shell_step
from ktui.tui.problems.lines import next_step_line
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.header import HeaderContext, header_segments
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.brokers import rows as broker_rows
from ktui.tui.views.partitions.rows import PartitionRowContext, partition_row
from ktui.tui.views.problems.details import offers_unclean_election
from ktui.tui.views.quorum import rows as quorum_rows
from ktui.tui.views.topics.rows import TopicRowContext, topic_row
from ktui.widgets.text.cells import Cell, as_line
from tests.adapters.events.scripted_cluster import START, ScriptedCluster, topic, up
from tests.tui import builders
from tests.tui.builders import partition
from tests.tui.cli.status.exit_codes import status_exit_code

TIMES = TimeFormatter()
TOPICS = (
    topic("led-by-3", partition(0, (3, 1))),
    topic("follows-3", partition(0, (1, 3))),
    topic("only-3", partition(0, (3,))),
    topic("stale-2", partition(0, (2, 3), (3,))),
    topic("unaffected", partition(0, (1,))),
)


def text(*cells: Cell) -> str:
    return " ".join("".join(run.text for run in as_line(cell)) for cell in cells)


def cluster(*brokers: int | Broker, mode: Mode = Mode.KRAFT) -> ScriptedCluster:
    scripted = ScriptedCluster(mode=mode)
    scripted.load(*TOPICS)
    controller = Controller(101, 7, "quorum") if mode is Mode.KRAFT else Controller(3, None, "metadata")
    settings = SettingsChanged(scripted.stamp(), {each.name: TopicSettings(min_isr=1) for each in TOPICS})
    scripted.apply(settings, ControllerChanged(scripted.stamp(), controller), scripted.brokers(*brokers))
    return scripted


def without_quorum(*brokers: int | Broker, voters: tuple[int, ...] = (101, 102, 103)) -> ClusterSnapshot:
    scripted = cluster(*brokers)
    probes = tuple(ControllerProbe(voter, "host:9093", voter == voters[0], START) for voter in voters)
    lost = ControllerChanged(scripted.stamp(), None, "no quorum leader", is_absent=True)
    scripted.apply(lost, ControllersProbed(scripted.stamp(), probes))
    return scripted.reducer.snapshot


def without_zookeeper(*brokers: int | Broker) -> ClusterSnapshot:
    scripted = cluster(*brokers, mode=Mode.ZOOKEEPER)
    scripted.apply(
        SourceState(
            scripted.stamp(SourceName.ZOOKEEPER),
            *NO_ZOOKEEPER,
            "refused",
            blocks=True,
            kind=FailureKind.REFUSED,
        )
    )
    return scripted.reducer.snapshot


def problems(snapshot: ClusterSnapshot) -> ProblemsSnapshot:
    return ProblemDetector().check(snapshot, now=START)


def health(snapshot: ClusterSnapshot, name: str) -> str:
    found = snapshot.topics.get(name)
    context = PartitionRowContext(BrokerStates.from_snapshot(snapshot))
    return text(partition_row(found, partition_at(found.table, 0), context).cells[-1])


@pytest.mark.parametrize(
    ("lose", "needed"), [(without_quorum, "a controller"), (without_zookeeper, "ZooKeeper")]
)
def test_offline_partition_is_blamed_on_the_control_plane_outage_if_a_replica_is_alive(
    lose, needed: str
) -> None:
    snapshot = lose(1, 2)
    found = snapshot.topics.get("led-by-3")
    row = partition_at(found.table, 0)
    assert describe_cause(row, found.class_of(row), BrokerStates.from_snapshot(snapshot)) == f"needs {needed}"
    assert not offers_unclean_election(problems(snapshot).by_key["broker-missing:3"], snapshot)


@pytest.mark.parametrize("lose", [without_quorum, without_zookeeper])
def test_partition_is_shown_as_stalled_if_a_follower_dies_while_there_is_no_controller(lose) -> None:
    snapshot = lose(1, 2)
    assert [health(snapshot, each.name) for each in TOPICS] == [
        "offline",
        "writes stalled",
        "offline",
        "offline",
        "ok",
    ]
    row = topic_row(
        snapshot.topics.get("follows-3"), TopicRowContext.from_snapshot(snapshot, problems(snapshot))
    )
    assert "1 stalled" in text(*row.cells)
    summary = summarize_outage(snapshot, TIMES)
    assert summary.working[-1] == "1 of 5 partitions"
    assert summary.blocked[-1].startswith("3 offline, 1 stalled")


def test_single_replica_notice_is_omitted_for_topics_affected_by_an_outage() -> None:
    keys = problems(cluster(1, 2).reducer.snapshot).by_key
    assert [key for key in keys if key.startswith("one-copy")] == ["one-copy:unaffected"]


def test_last_isr_member_is_marked_with_a_cross_if_its_broker_is_down() -> None:
    assert (
        text(replicas_cell(partition(0, (2, 3), (3,), leader=-1), BrokerStates(frozenset({1, 2})))) == "2! 3✕"
    )


@pytest.mark.parametrize(
    ("lose", "worst", "steps", "own_step"),
    [
        (
            without_zookeeper,
            "zookeeper-unreachable",
            "start ZooKeeper, then broker 3, then broker 2",
            "start ZooKeeper first",
        ),
        (
            without_quorum,
            "no-controller",
            "start controller 102 or 103, then broker 3, then broker 2",
            "restore quorum first",
        ),
        (
            lambda broker: without_quorum(broker, voters=(1, 2, 3)),
            "no-controller",
            "start broker 3, then broker 2",
            "start broker 3",
        ),
    ],
)
def test_advice_is_to_start_zookeeper_or_the_controllers_before_the_brokers(
    lose, worst: str, steps: str, own_step: str
) -> None:
    snapshot = lose(1)
    found = problems(snapshot)
    assert found.worst.key == worst
    for problem in found.counted_problems:
        assert text(next_step_line(problem, snapshot, str, 120, found.problems)).startswith(f"Next: {steps}")
    assert summarize_outage(snapshot, TIMES, found.problems).next[0].startswith(steps)
    assert shell_step(found.by_key["broker-missing:3"]) == own_step


def test_advice_after_quorum_loss_is_to_start_the_most_up_to_date_node_first() -> None:
    found = problems(without_quorum(1, voters=(1, 2, 3))).by_key
    assert shell_step(found["no-controller"]) == "start broker 3, then broker 2"
    assert shell_step(found["controller-missing:2"]) == "start broker 3 first"
    assert shell_step(found["controller-missing:3"]) == "start controller 3"


@pytest.mark.parametrize(
    ("kind", "steps", "own_step"),
    [
        (FailureKind.ZOOKEEPER_SUSPECTED, "check ZooKeeper, then start broker 3,", "check ZooKeeper first"),
        (FailureKind.TIMEOUT, "start broker 3,", "start broker 3"),
    ],
)
def test_advice_is_to_check_zookeeper_first_if_a_zookeeper_outage_is_suspected(
    kind: FailureKind, steps: str, own_step: str
) -> None:
    fault = ReadFailure("min.insync.replicas", "cluster", "not read", START, kind=kind)
    snapshot = replace(cluster(1, mode=Mode.ZOOKEEPER).reducer.snapshot, faults=(fault,))
    found = problems(snapshot)
    newer = found.by_key["broker-missing:3"]
    assert text(next_step_line(newer, snapshot, str, 120, found.problems)).startswith(f"Next: {steps}")
    assert shell_step(newer) == own_step
    assert ("ZooKeeper" in found.not_known) is (kind is FailureKind.ZOOKEEPER_SUSPECTED)


@pytest.mark.parametrize(
    ("is_unconfirmed", "steps"), [(True, "check ZooKeeper, then start broker 3,"), (False, "start broker 3,")]
)
def test_advice_is_to_check_an_unreachable_zookeeper_first_unless_a_broker_reaches_it(
    is_unconfirmed, steps
) -> None:
    faults = (
        ReadFailure(*NO_ZOOKEEPER, "connection refused", START, kind=FailureKind.REFUSED),
        ReadFailure(ZOOKEEPER_ROUTE, "this machine", "no route", START, is_urgent=is_unconfirmed),
    )
    snapshot = replace(cluster(1, mode=Mode.ZOOKEEPER).reducer.snapshot, faults=faults)
    found = problems(snapshot)
    line = next_step_line(found.by_key["broker-missing:3"], snapshot, str, 120, found.problems)
    assert text(line).startswith(f"Next: {steps}")


def test_hung_broker_is_shown_as_not_responding_and_status_exits_2() -> None:
    snapshot = cluster(1, 2, replace(up(3), silent_since=START)).reducer.snapshot
    assert "not responding" in text(*broker_rows.rows(snapshot, TIMES, START)[2].cells)
    assert "not responding" in text(*quorum_rows.rows(replace(snapshot, quorum=builders.quorum()))[-1].cells)
    assert "2/3 brokers" in repr(header_segments(snapshot, HeaderContext("local")))
    assert sum("not responding" in line for line in status_lines(snapshot, limit=None)) == 1
    assert (health(snapshot, "led-by-3"), health(snapshot, "unaffected")) == ("writes may stall", "ok")
    assert problems(snapshot).worst.key == "broker-not-responding:3"
    assert problems(snapshot).worst.is_at_least
    assert not problems(snapshot).has_red
    assert status_exit_code(snapshot) == 2


def test_down_voter_is_shown_as_down_on_the_brokers_and_quorum_screens() -> None:
    probes = tuple(ControllerProbe(voter, "host:9093", voter != 102, START) for voter in (101, 102, 103))
    snapshot = builders.kraft([], quorum=builders.quorum(behind_s=60), controllers=probes)
    assert "102 down  103 lagging" in text(broker_rows.controllers_line(snapshot))
    assert [text(row.cells[2]).split()[0] for row in quorum_rows.rows(snapshot)[:3]] == [
        "leader",
        "down",
        "lagging",
    ]


def test_dead_broker_is_not_shown_as_controller_while_zookeeper_is_down() -> None:
    assert without_zookeeper(1, 3).controller.id == 3
    assert without_zookeeper(1, 2).controller is None


def test_dead_broker_is_not_reported_as_rejoined_while_zookeeper_still_lists_it() -> None:
    scripted = cluster(
        1, 2, replace(up(3), state=BrokerState.MISSING, silent_since=START), mode=Mode.ZOOKEEPER
    )
    for registered in ((1, 2, 3), (1, 2)):
        scripted.wait(10)
        scripted.apply(scripted.brokers(*registered, source=SourceName.ZOOKEEPER))
    assert scripted.reducer.snapshot.broker(3).since == START
    assert [line for line in scripted.lines() if line.startswith("broker")] == ["broker-left 3"]


@pytest.mark.parametrize(
    ("voters", "steps"),
    [((101, 102, 103), "check the controllers, then start the brokers"), ((1, 2, 3), "start the brokers")],
)
def test_advice_is_to_check_dedicated_controllers_first_if_every_node_is_down(
    voters: tuple[int, ...], steps: str
) -> None:
    scripted = cluster(1, 2, 3)
    scripted.apply(
        SourceState(scripted.stamp(), *NO_BROKER, "refused", blocks=True),
        ControllerChanged(scripted.stamp(), None, "no broker or controller is responding"),
        ControllersProbed(
            scripted.stamp(), tuple(ControllerProbe(voter, "host:9093", False) for voter in voters)
        ),
    )
    snapshot = scripted.reducer.snapshot
    found = problems(snapshot)
    (problem,) = found.counted_problems
    assert text(next_step_line(problem, snapshot, str, 120, found.problems)).startswith(f"Next: {steps}")


@pytest.mark.parametrize("is_ignored", [False, True], ids=["snoozed", "ignored"])
def test_snoozing_a_broker_outage_does_not_change_the_recommended_restart_order(
    is_ignored: bool,
) -> None:
    snapshot = cluster(1).reducer.snapshot
    stale, newer = (problems(snapshot).by_key[f"broker-missing:{broker}"] for broker in (2, 3))
    among = [stale] if is_ignored else [stale, replace(newer, is_snoozed=True)]
    assert text(next_step_line(stale, snapshot, str, 120, among)) == "Next: start broker 3, then broker 2"


def test_advice_is_to_start_zookeeper_first_even_if_its_outage_is_snoozed() -> None:
    snapshot = without_zookeeper(1, 2)
    zookeeper, broker = problems(snapshot).counted_problems
    among = [broker, replace(zookeeper, is_snoozed=True)]
    assert "start ZooKeeper, then broker 3" in text(next_step_line(broker, snapshot, str, 120, among))


def test_partition_is_shown_as_offline_if_its_leader_is_dead_and_a_follower_hangs() -> None:
    snapshot = cluster(replace(up(1), silent_since=START), 2).reducer.snapshot
    assert (health(snapshot, "led-by-3"), health(snapshot, "follows-3")) == ("offline", "writes may stall")


def test_status_of_all_profiles_does_not_count_an_unresponsive_broker_as_up() -> None:
    snapshot = cluster(1, 2, replace(up(3), silent_since=START)).reducer.snapshot
    assert _broker_counts(Mock(snapshot=snapshot, wrong=Mock(problems=()))) == {"up": 2, "known": 3}


@pytest.mark.parametrize(("behind_s", "state"), [(0.1, "caught up"), (60, "down")])
def test_combined_node_is_shown_as_a_caught_up_voter_while_its_broker_is_still_starting(
    behind_s: float, state: str
) -> None:
    snapshot = builders.kraft([], quorum=builders.quorum(behind_s=behind_s))
    snapshot = replace(snapshot, brokers=(replace(up(102), state=BrokerState.MISSING),))
    assert f"102 {state}" in text(broker_rows.controllers_line(snapshot))


def test_advice_is_to_check_a_fenced_broker_with_newer_data_before_starting_a_stale_broker() -> None:
    snapshot = cluster(1).reducer.snapshot
    stale, newer = (problems(snapshot).by_key[f"broker-missing:{broker}"] for broker in (2, 3))
    among = [stale, replace(newer, kind=ProblemKind.BROKER_FENCED, next=SuggestedAction.INVESTIGATE)]
    assert (
        text(next_step_line(stale, snapshot, str, 120, among)) == "Next: check broker 3, then start broker 2"
    )


def test_recovery_advice_says_to_check_rather_than_start_a_hung_combined_node() -> None:
    found = problems(without_quorum(1, replace(up(2), silent_since=START), voters=(1, 2, 3))).by_key
    assert shell_step(found["broker-not-responding:2"]) == "check broker 2"
    assert shell_step(found["controller-missing:2"]) == "check controller 2"
    assert shell_step(found["controller-missing:3"]) == "start controller 3"
    assert shell_step(found["no-controller"]) == "check controller 2 or 3"


@pytest.mark.parametrize(
    ("behind_s", "missing_s", "steps"),
    [
        (0.1, 60, "start broker 3, then check broker 102"),
        (60, 60, "start brokers 3 and 102"),
        (2, 2, "start brokers 3 and 102"),
    ],
    ids=["starting", "down", "just stopped"],
)
def test_advice_is_to_check_rather_than_start_a_combined_node_that_is_already_starting(
    behind_s: float, missing_s: float, steps: str
) -> None:
    snapshot = builders.kraft([], quorum=builders.quorum(behind_s=behind_s))
    scripted = ScriptedCluster()
    scripted.load(topic("orders", partition(0, (1, 3, 102), (1,))))
    since = snapshot.taken_at - missing_s
    missing = (replace(up(node), state=BrokerState.MISSING, since=since) for node in (3, 102))
    snapshot = replace(
        scripted.reducer.snapshot,
        brokers=(up(1), *missing),
        quorum=snapshot.quorum,
        controller=snapshot.controller,
        taken_at=snapshot.taken_at,
    )
    found = problems(snapshot)
    assert steps in text(
        next_step_line(found.by_key["broker-missing:102"], snapshot, str, 120, found.problems)
    )


@pytest.mark.parametrize(("version", "is_at_least"), [("4.1", False), (None, True)])
def test_duration_of_a_broker_hang_is_a_lower_bound_if_the_broker_has_never_responded(
    version: str | None, is_at_least: bool
) -> None:
    brokers = (up(1), up(2), replace(up(3), version=version, silent_since=START))
    hang = problems(replace(cluster(1, 2, 3).reducer.snapshot, brokers=brokers)).worst
    assert (hang.since, hang.is_at_least) == (START, is_at_least)


@pytest.mark.parametrize(
    ("kind", "verb"), [(FailureKind.REFUSED, "start"), (FailureKind.OTHER, "check"), (None, "check")]
)
def test_advice_is_to_start_zookeeper_only_if_it_refuses_connections(
    kind: FailureKind | None, verb: str
) -> None:
    snapshot = without_zookeeper(1)
    faults = (
        replace(fault, reason="its data is stale", kind=kind)
        if (fault.what, fault.where) == NO_ZOOKEEPER
        else fault
        for fault in snapshot.faults
    )
    found = problems(replace(snapshot, faults=tuple(faults)))
    assert found.has_red
    assert shell_step(found.by_key["zookeeper-unreachable"]) == f"{verb} ZooKeeper"
    assert shell_step(found.by_key["broker-missing:3"]) == f"{verb} ZooKeeper first"


@pytest.mark.parametrize(("up", "offline"), [((1, 2, 3), 0), ((1,), 3)])
@pytest.mark.parametrize("failed", [(NO_BROKER,), (NO_BROKER, NO_ZOOKEEPER)], ids=["bootstrap", "both"])
def test_dead_bootstrap_server_does_not_hide_what_zookeeper_reported(up, offline, failed):
    faults = tuple(
        ReadFailure(*each, "refused", START, blocks=True, kind=FailureKind.REFUSED) for each in failed
    )
    snapshot = replace(
        cluster(*up, mode=Mode.ZOOKEEPER).reducer.snapshot, faults=faults, sources=("zookeeper",)
    )
    summary = str(summarize_outage(snapshot, TIMES))

    assert problems(snapshot).by_key["cluster-unreachable"].impact.offline == offline
    assert ("offline" in summary) == bool(offline)
    assert ("live brokers" in summary) == (NO_ZOOKEEPER not in failed)
    assert _broker_counts(Mock(snapshot=snapshot, wrong=Mock(problems=()))) == {"up": None, "known": 3}
