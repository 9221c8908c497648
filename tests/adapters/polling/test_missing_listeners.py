"""Broker 3 is absent from the list of brokers, either because it lacks ktui's listener or because it is down."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.events import BrokersChanged, QuorumObserved, TopicsReplaced, TopicState
from ktui.adapters.cluster.misreported_brokers import count_possible_brokers
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.partition_states import described_partitions
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED
from ktui.adapters.cluster.problems.node_states import broker_health
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from ktui.adapters.polling import missing_listeners as module
from ktui.tui.cli.status import text as status_text
from ktui.tui.cli.status.json import status_document
from ktui.tui.problems.descriptions import shell_step
from ktui.tui.resources.partitions import offline_commands
from ktui.tui.views.problems.details import offers_unclean_election
from tests.adapters.polling.poll_states import UnconnectedLink, state
from tests.support.broker_faults import cluster, replica, with_isr
from tests.tui.builders import NOW, broker, partition, topic


async def checked(
    monkeypatch, mode, isr, offline, *, leader=NO_LEADER, age_s=0.2, inter_broker="INTERNAL"
) -> ClusterSnapshot:
    polled, _ = state(mode, (1, 2))
    reducer = SnapshotReducer()
    polled.sink = reducer.apply
    brokers = list(polled.brokers.values())
    row = replace(partition(0, (3, 1), isr, leader=leader), offline=offline)
    topics = [TopicState("orders", None, False, topic("orders", [row]).table)]
    configs = {
        "listeners": "INTERNAL://:1, EXTERNAL://host1:9092",
        "inter.broker.listener.name": inter_broker,
    }
    responses = {
        "describe_broker_configs": {key: SimpleNamespace(value=value) for key, value in configs.items()},
        "read_named_metadata": SimpleNamespace(topics=topics, header=SimpleNamespace(brokers=brokers)),
    }
    for name, response in responses.items():
        monkeypatch.setattr(module, name, AsyncMock(return_value=response))
    is_kraft = mode is Mode.KRAFT
    monkeypatch.setattr(
        UnconnectedLink, "versions", AsyncMock(return_value=() if is_kraft else {ApiKey.LEADER_AND_ISR})
    )
    monkeypatch.setattr(module, "CONFIRM_S", 0)
    polled.emit(
        BrokersChanged(polled.stamp(), brokers, is_complete=is_kraft),
        TopicsReplaced(polled.stamp(), topics, is_complete=True),
        QuorumObserved(
            polled.stamp(), cluster(replicas=[replica(3, age_s=age_s)]).quorum if is_kraft else None
        ),
    )
    await module.MissingListenerPoller(polled, lambda: reducer.snapshot).poll()
    return reducer.snapshot


@pytest.mark.parametrize(("mode", "offline"), [(Mode.KRAFT, (3,)), (Mode.ZOOKEEPER, ())])
async def test_unlisted_isr_member_lacks_the_listener_and_needs_no_restart_or_election(
    monkeypatch, mode, offline
):
    snapshot = await checked(monkeypatch, mode, (3, 1), offline)

    (problem,) = ProblemDetector().check(snapshot, now=NOW).counted_problems

    assert (problem.key, shell_step(problem)) == ("broker-missing:3", "check advertised.listeners")
    assert "EXTERNAL" in problem.reason
    assert (broker_health(snapshot, snapshot.broker(3)).condition, snapshot.shares[3].in_sync) == (
        "no-listener",
        1,
    )
    assert not offers_unclean_election(problem, snapshot)
    assert not offline_commands(snapshot)


@pytest.mark.parametrize(
    ("mode", "isr", "options", "step"),
    [
        pytest.param(Mode.KRAFT, (3,), {}, "check broker 3", id="either-cause"),
        pytest.param(Mode.KRAFT, (3,), {"inter_broker": "EXTERNAL"}, "restart broker 3", id="unregistered"),
        pytest.param(Mode.KRAFT, (3, 1), {"age_s": 60}, "start broker 3", id="dead"),
        pytest.param(Mode.ZOOKEEPER, (3, 1), {}, "start broker 3", id="dead-in-zookeeper-mode"),
    ],
)
async def test_listener_is_not_blamed_without_proof(monkeypatch, mode, isr, options, step):
    snapshot = await checked(monkeypatch, mode, isr, (3,), **options)

    problem = ProblemDetector().check(snapshot, now=NOW).by_key["broker-missing:3"]

    assert (shell_step(problem), broker_health(snapshot, snapshot.broker(3)).condition) == (step, "missing")
    assert ("EXTERNAL" in (problem.reason or "")) is step.startswith("check")


async def test_withheld_leader_proves_a_missing_listener_even_for_the_only_isr_member(monkeypatch):
    snapshot = await checked(monkeypatch, Mode.KRAFT, (3,), (3,), leader=NOT_LOADED)

    problem = ProblemDetector().check(snapshot, now=NOW).by_key["broker-missing:3"]

    assert (problem.severity, problem.next) == ("red", "add-listener")


def test_unlisted_observers_may_be_brokers_but_dedicated_controllers_are_not():
    assert count_possible_brokers(cluster(brokers=(broker(1),))) == 3


async def test_replica_without_the_listener_is_not_offline_while_it_is_in_sync(monkeypatch):
    snapshot = await checked(monkeypatch, Mode.KRAFT, (3, 1), (3,), leader=1)
    states = [((3, 1), 1), ((3,), NOT_LOADED), ((1,), 1), ((3,), NO_LEADER)]
    rows = [
        replace(partition(index, (3, 1), isr, leader=leader), offline=(3,))
        for index, (isr, leader) in enumerate(states)
    ]

    described = described_partitions(topic("orders", rows), snapshot)

    assert [row.offline for row in described] == [(), (), (3,), (3,)]


@pytest.mark.parametrize(("leader", "severity"), [(3, "red"), (1, "amber")])
async def test_missing_listener_is_as_severe_if_another_source_names_the_leader(
    monkeypatch, leader, severity
):
    faults = (await checked(monkeypatch, Mode.KRAFT, (3, 1), (3,))).faults
    snapshot = cluster(topic("orders", [partition(0, (3, 1), (3, 1), leader=leader)]), faults=faults)

    assert ProblemDetector().check(snapshot, now=NOW).by_key["broker-missing:3"].severity == severity


async def test_json_health_of_an_unlisted_broker_is_still_its_state(monkeypatch):
    snapshot = await checked(monkeypatch, Mode.KRAFT, (3, 1), (3,))

    found = status_document(snapshot, limit=0)["brokers"][2]

    assert (found["health"], found.get("displayed_state")) == ("missing", "no-listener")


async def test_broker_without_the_listener_is_neither_stopped_nor_out_of_sync_for_may_stop(monkeypatch):
    faults = (await checked(monkeypatch, Mode.KRAFT, (3, 1), (3,))).faults
    snapshot = cluster(with_isr("orders"), states={3: BrokerState.MISSING}, faults=faults)

    peer, _, own, *_ = assess_stop(snapshot).verdicts

    assert (own.is_away, own.may_stop) == (False, False)
    assert (peer.blocks[0].waits_for, peer.blocks[0].awaits_response) == ((3,), True)


@pytest.mark.parametrize(("width", "label"), [(120, "no listener"), (None, "no-listener")])
async def test_status_uses_the_consoles_label_except_in_a_pipe(monkeypatch, width, label):
    snapshot = await checked(monkeypatch, Mode.KRAFT, (3, 1), (3,))
    monkeypatch.setattr(status_text, "output_width", lambda: width)

    assert label in " ".join(status_text.status_lines(snapshot, limit=0))
