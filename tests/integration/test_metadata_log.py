"""The cluster state from the metadata log matches the brokers' Metadata responses."""

import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.cluster.events import Gap, TopicsReplaced
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.polling.log_coverage import LogState
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.metadata_log_helpers import (
    collect_events,
    faults_of,
    is_followed,
    log_target,
    wait_until_equal,
)
from tests.support.clients.independent import becomes_true, quorum_leader, wait_until
from tests.support.clusters.log_workload import LogWorkload
from tests.support.clusters.simulated_brokers import ControllerSocket, create_topics
from tests.support.live import Live

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.dedicated_controllers]

ATTEMPTS: Final = 5


def full_metadata_requests(live: Live) -> int:
    """Return how often a broker was queried for the metadata of all topics."""
    return live.feed.cluster.pool.traffic()[Lane.WHOLE].requests


def collect_states(live: Live) -> list[LogState]:
    """Record the log's states from now on. On a busy machine it can briefly be stale."""
    log = live.feed.cluster.poll.state.log
    states: list[LogState] = []
    tell = log._on_change

    def note() -> None:
        states.append(log.state)
        tell()

    log._on_change = note
    return states


@pytest.fixture
def changes(cluster: Sandbox) -> Iterator[LogWorkload]:
    changes = LogWorkload(cluster.bootstrap_servers, seed=1)
    yield changes
    changes.clean()


@pytest.fixture
def work(healed: Sandbox) -> Iterator[LogWorkload]:
    work = LogWorkload(healed.bootstrap_servers, seed=2)
    yield work
    work.clean()


def test_state_read_from_the_metadata_log_matches_broker_metadata_after_topic_changes(
    cluster: Sandbox, changes: LogWorkload
) -> None:
    with Live(log_target(cluster)) as live:
        live.wait(is_followed, 60)
        responses = full_metadata_requests(live)
        stood = collect_states(live)
        changes.run(15)
        wait_until_equal(live, cluster)
        if LogState.STALE not in stood:
            assert full_metadata_requests(live) == responses, (
                "brokers were asked for everything while the log was followed"
            )


@pytest.mark.extended
def test_state_read_from_the_metadata_log_stays_correct_after_a_broker_and_a_controller_die(
    healed: Sandbox, work: LogWorkload
) -> None:
    with Live(log_target(healed)) as live:
        live.wait(is_followed, 60)
        responses = full_metadata_requests(live)
        stood = collect_states(live)
        work.run(20)
        wait_until_equal(live, healed)
        healed.inject_fault(FaultAction.KILL, "broker-2")
        live.wait(lambda s: s.broker(2).state is BrokerState.MISSING, 60)  # type: ignore[union-attr]
        work.run(10)
        wait_until_equal(live, healed)
        leader = quorum_leader(f"{healed.bootstrap_controllers}")
        healed.inject_fault(FaultAction.KILL, f"controller-{leader.id}")
        live.wait(lambda s: s.controller is not None and s.controller.id != leader.id, 60)
        work.run(10)
        healed.inject_fault(FaultAction.RESTART, "broker-2")
        wait_until_equal(live, healed)
        assert is_followed(live.snapshot)
        if LogState.STALE not in stood:
            assert full_metadata_requests(live) == responses, (
                "brokers were asked for everything while the log was followed"
            )


def test_ktui_does_not_appear_as_a_quorum_observer_while_reading_the_metadata_log(cluster: Sandbox) -> None:
    with Live(log_target(cluster)) as live:
        live.wait(is_followed, 60)
        seen = live.wait(lambda s: s.quorum is not None and len(s.quorum.observers) >= 3)
        assert seen.quorum is not None
        assert {replica.id for replica in seen.quorum.observers} == {1, 2, 3}
        assert {replica.id for replica in seen.quorum.voters} == {101, 102, 103}


@pytest.mark.extended
def test_ktui_falls_back_from_the_metadata_log_to_polling_brokers_while_the_quorum_is_lost(
    healed: Sandbox, work: LogWorkload
) -> None:
    with Live(log_target(healed)) as live:
        live.wait(is_followed, 60)
        events = collect_events(live)
        work.run(5)
        leader = quorum_leader(f"{healed.bootstrap_controllers}").id
        nodes = [f"controller-{node}" for node in (101, 102, 103)]
        for node in nodes:
            if not node.endswith(str(leader)):
                healed.inject_fault(FaultAction.HANG, node)
        live.wait(lambda s: bool(faults_of(s)), 60)
        assert live.feed.cluster.poll.state.log.state is LogState.STALE
        assert "polling the brokers instead" in faults_of(live.snapshot)[0]
        wait_until_equal(live, healed)
        for node in nodes:
            if not node.endswith(str(leader)):
                healed.inject_fault(FaultAction.RESUME, node)
        live.wait(is_followed, 60)
        work.run(5)
        wait_until_equal(live, healed)
    assert not [event for event in events if isinstance(event, Gap)]
    batches = [
        event.stamp.batch for event in events if isinstance(event, TopicsReplaced) and event.stamp.batch
    ]
    assert batches == sorted(batches)
    assert len(set(batches)) == len(batches)


@pytest.mark.extended
def test_topic_is_not_shown_if_the_quorum_leader_dies_before_committing_its_creation(healed: Sandbox) -> None:
    """Two of three controllers hang. The leader appends and dies, and its successor lacks those records."""
    with Live(log_target(healed)) as live:
        live.wait(is_followed, 60)
        for _ in range(ATTEMPTS):
            leader = quorum_leader(f"{healed.bootstrap_controllers}").id
            others = [f"controller-{node}" for node in (101, 102, 103) if node != leader]
            lost = f"lost-{time.monotonic_ns()}"
            is_held = _append_while_hung(live, healed, others, port_of(healed, leader), lost)
            if is_held:
                healed.inject_fault(FaultAction.KILL, f"controller-{leader}")
            for node in others:
                healed.inject_fault(FaultAction.RESUME, node)
            if is_held:
                break
            live.wait(is_followed, 60)
        assert is_held, "the leader resigned each time before it could be asked to write"
        live.wait(lambda s: s.controller is not None and s.controller.id != leader and not faults_of(s), 60)
        wait_until_equal(live, healed)
        assert live.snapshot.topics.get(lost) is None
        assert not is_held_back(live, lost)


def _append_while_hung(live: Live, sandbox: Sandbox, others: list[str], port: int, name: str) -> bool:
    """Create a topic on the leader while the others hang, and return whether ktui read it uncommitted.

    The others have a fetch in flight when they are stopped, so the next record, a no-op, still reaches them. Only
    later records are the leader's alone. The leader resigns after 3 s without followers.
    """
    follower = live.feed.cluster.sources[0]._follower  # type: ignore[union-attr]
    for node in others:
        sandbox.inject_fault(FaultAction.HANG, node)
    creating = threading.Thread(target=_create_at, args=(port, name), daemon=True)
    if becomes_true(lambda: follower._tail.next_offset > follower.offset, 5):
        creating.start()
        becomes_true(lambda: is_held_back(live, name), 5)
    return is_held_back(live, name)


def is_held_back(live: Live, name: str) -> bool:
    """Return whether an uncommitted batch contains this name."""
    held = live.feed.cluster.sources[0]._follower._tail._held  # type: ignore[union-attr]
    return any(name.encode() in batch.records for batch in tuple(held))


def port_of(sandbox: Sandbox, node: int) -> int:
    return next(each.port for each in sandbox.status().nodes if each.id == node)


def _create_at(port: int, name: str) -> None:
    """Create a topic on a controller that cannot commit, ignoring the result."""
    connection = ControllerSocket(port, timeout_s=8)
    with suppress(OSError, RuntimeError):
        create_topics(connection, [name], 3, 1)
    connection.close()


def test_event_from_the_metadata_log_has_a_timestamp_and_a_log_offset(cluster: Sandbox) -> None:
    work = LogWorkload(cluster.bootstrap_servers, seed=3)
    with Live(log_target(cluster)) as live:
        live.wait(is_followed, 60)
        events = collect_events(live)
        work.create()
        (name,) = work.names
        live.wait(lambda s: s.topics.get(name) is not None)
        event = next(e for e in events if isinstance(e, TopicsReplaced) and e.topics)
        assert event.stamp.happened_at is not None
        assert event.stamp.position is not None
        assert event.stamp.batch is not None
        assert event.stamp.batch <= event.stamp.position
        work.clean()
    wait_until(lambda: not work.names, 5, "the topic is gone")
