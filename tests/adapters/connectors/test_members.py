"""Detecting departed Connect workers from their group membership."""

from typing import Any, cast

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.connectors.members import ConnectMembers
from ktui.adapters.connectors.model import Connector, ConnectorTask
from ktui.adapters.events.connector_changes import ConnectorChangeDetector
from tests.adapters.client.fake_cluster import KnownBrokers
from tests.adapters.connectors.connect_group import connect_group
from tests.support.clusters.responding_link import RespondingLink

SNAPSHOT = ClusterSnapshot(brokers=(Broker(1, "h", 1, None, BrokerState.UP),))
TASKS = (ConnectorTask(0, "RUNNING", "one:8083"), ConnectorTask(1, "RUNNING", "two:8083"))
FOUND = (
    Connector("a", "sink", "RUNNING", "one:8083", TASKS, connect="http://one:8083"),
    Connector("b", "sink", "PAUSED", "two:8083", connect="http://one:8083"),
)


class Pool(KnownBrokers):
    def __init__(self) -> None:
        self.broker = RespondingLink(connect_group("one:8083", "two:8083"))

    def link(self, *_: object, **__: object) -> RespondingLink:
        return self.broker

    @property
    def requested_apis(self) -> list[ApiKey]:
        return [api for api, _ in self.broker.sent]


def members_of(pool: Pool) -> ConnectMembers:
    return ConnectMembers(cast(Any, pool), lambda: SNAPSHOT)


async def test_tasks_of_a_departed_connect_worker_become_unassigned() -> None:
    pool = Pool()
    members = members_of(pool)
    assert await members.mark_departed_workers(FOUND) == FOUND
    pool.broker.responses |= connect_group("one:8083")
    lost, paused = await members.mark_departed_workers(FOUND)
    assert [task.state for task in lost.tasks] == ["RUNNING", "UNASSIGNED"]
    assert (lost.departed_workers, lost.has_failed, lost.can_restart) == (("two:8083",), True, False)
    assert paused is FOUND[1]
    pool.broker.responses |= connect_group(state="PreparingRebalance")
    assert (await members.mark_departed_workers(FOUND))[0].departed_workers == ("two:8083",)
    assert pool.requested_apis == [ApiKey.LIST_GROUPS, *[ApiKey.DESCRIBE_GROUPS] * 3]


async def test_departed_connect_workers_are_detected_only_after_the_broker_list_is_loaded() -> None:
    pool = Pool()
    snapshots = [ClusterSnapshot(), SNAPSHOT]
    pool.broker.responses |= connect_group("one:8083")
    members = ConnectMembers(cast(Any, pool), lambda: snapshots.pop(0))
    assert await members.mark_departed_workers(FOUND) == FOUND
    assert (await members.mark_departed_workers(FOUND))[0].departed_workers == ("two:8083",)


async def test_connector_states_are_unchanged_if_the_group_of_the_connect_workers_is_not_found() -> None:
    pool = Pool()
    pool.broker.responses |= connect_group("elsewhere:8083")
    assert await members_of(pool).mark_departed_workers(FOUND) == FOUND
    pool.broker.responses.clear()
    assert await members_of(pool).mark_departed_workers(FOUND) == FOUND


async def test_connector_is_reported_as_failed_while_its_worker_is_gone() -> None:
    pool = Pool()
    detector = ConnectorChangeDetector()
    pool.broker.responses |= connect_group("one:8083")
    assert list(detector.update(FOUND)) == []
    (step,) = detector.update(await members_of(pool).mark_departed_workers(FOUND))
    assert (step.state, step.cause) == (
        "FAILED",
        "its worker two:8083 is gone, and no other worker has taken over yet",
    )
    (step,) = detector.update(FOUND)
    assert (step.state, step.is_over) == ("RUNNING", True)


async def test_connect_worker_that_joins_during_a_rebalance_is_not_marked_departed() -> None:
    pool = Pool()
    members = members_of(pool)
    await members.mark_departed_workers(FOUND)
    pool.broker.responses |= connect_group(state="PreparingRebalance")
    moved = (Connector("a", "sink", "RUNNING", "three:8083", connect="http://one:8083"),)
    assert await members.mark_departed_workers(moved) == moved
