"""The feed's thread, without a cluster behind it."""

from collections.abc import Iterator
from queue import Queue

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.live.feed import Feed
from ktui.adapters.live.state_publisher import ClusterState
from tests.support.clients.independent import wait_until
from tests.support.network.non_kafka_servers import closed_port


@pytest.fixture
def feed() -> Iterator[Feed]:
    feed = Feed(ConnectionConfig(parse_addresses(closed_port(), "test")))
    yield feed
    feed.stop(20)


async def name_of(cluster: LiveCluster) -> str:
    return str(cluster.target.bootstrap_servers[0])


async def refuse(cluster: LiveCluster) -> str:
    raise LookupError("no")


def test_task_submitted_to_the_cluster_monitor_runs_only_after_the_monitor_starts(feed: Feed) -> None:
    succeeding = feed.submit(name_of)
    failing = feed.submit(refuse)
    assert not succeeding.done()
    feed.start(lambda snapshot: None)
    assert succeeding.result(20) == closed_port()
    with pytest.raises(LookupError):
        failing.result(20)


def test_groups_are_unknown_while_their_check_is_postponed(feed: Feed) -> None:
    with feed.metadata_first():
        wait_until(lambda: "groups" in feed.cluster.publisher.state.problems.not_known, 10, "unknown groups")


def test_group_list_requested_before_the_cluster_monitor_starts_is_still_requested_afterwards(
    feed: Feed,
) -> None:
    wanted = GroupInterest(has_list=True)
    feed.set_group_interest(wanted)
    feed.start(lambda snapshot: None)

    async def current_interest(cluster: LiveCluster) -> GroupInterest:
        return cluster.groups._interest

    assert feed.submit(current_interest).result(20) == wanted


def test_task_submitted_to_a_stopped_cluster_monitor_fails(feed: Feed) -> None:
    feed.start(lambda snapshot: None)
    feed.stop(20)
    with pytest.raises(NoResponseError):
        feed.submit(name_of).result(20)


@pytest.mark.slow
def test_cluster_monitor_publishes_its_state_to_a_subscriber_that_attaches_late(feed: Feed) -> None:
    feed.begin()
    with pytest.raises(LookupError):
        feed.submit(refuse).result(20)
    states: Queue[ClusterState] = Queue()
    feed.start(states.put)
    assert states.get(timeout=20) is not None
