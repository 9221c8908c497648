import asyncio
from collections.abc import Callable, Sequence

import pytest

from ktui.adapters.cluster.events import (
    AclsChanged,
    BrokersChanged,
    ClusterIdentified,
    ConfigsChanged,
    ControllerChanged,
    FeaturesChanged,
    Gap,
    SourceName,
    SourceState,
    TopicsReplaced,
)
from ktui.adapters.cluster.model import Broker, BrokerState, Controller, Migration, Mode
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED, Partition
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.topics.topic_records import NODES_PER_REQUEST
from tests.adapters.zookeeper.tree import Tree
from tests.adapters.zookeeper.watched import Watched
from tests.support.patience import PATIENCE_S

NEVER = 1e9
"""A poll interval so long that no poll is ever due."""


def controllers(watched: Watched) -> list[tuple[int, int | None, str | None] | None]:
    """Return the ID, epoch and endpoint of each reported controller."""
    reported = [event.controller for event in watched.of(ControllerChanged)]
    return [named and (named.id, named.epoch, named.endpoint) for named in reported]


async def test_zookeeper_source_reports_the_full_cluster_state_at_startup(
    watched: Watched,
) -> None:
    assert [(event.cluster_id, event.mode) for event in watched.of(ClusterIdentified)] == [
        ("st1C5ysiS-iZI1dMWpEtBg", Mode.ZOOKEEPER)
    ]
    (brokers,) = watched.of(BrokersChanged)
    node = watched.tree.nodes["/brokers/ids/2"]
    assert brokers.brokers[1] == Broker(
        2, "b2", 9092, None, BrokerState.UP, registered_at=1_700_000_000.0, epoch=node.czxid
    )
    (controller,) = watched.of(ControllerChanged)
    node = watched.tree.nodes["/controller"]
    assert controller.controller == Controller(1, 7, "zookeeper", "b1:9092", node.written_at)
    assert (controller.stamp.happened_at, controller.stamp.position) == (node.written_at, node.mzxid)
    assert watched.rows("orders") == [
        Partition(0, 1, 0, (1, 2, 3), (1, 2, 3), (), 0),
        Partition(1, 2, 0, (2, 3, 1), (2, 3, 1), (), 0),
    ]
    assert watched.topics["orders"].id == bytes.fromhex("8d2b8ecbeccbbc46746e15fa05225164")
    assert watched.topics["__consumer_offsets"].is_internal
    assert not [*watched.of(ConfigsChanged), *watched.of(AclsChanged), *watched.of(FeaturesChanged)]
    assert watched.faults == {}
    assert watched.source.heard_at() is not None
    assert {event.stamp.source for event in watched.events} == {SourceName.ZOOKEEPER}


async def test_zookeeper_polls_without_changes_emit_no_events(watched: Watched) -> None:
    before = len(watched.events)
    await watched.rounds(5)
    assert len(watched.events) == before


async def test_change_to_a_partition_state_znode_emits_an_event_for_only_the_affected_topic(
    watched: Watched,
) -> None:
    before = len(watched.events)
    watched.tree.state("orders", 1, 3, [3, 1], epoch=1)
    await watched.until(lambda: len(watched.events) > before)
    (event,) = watched.events[before:]
    assert isinstance(event, TopicsReplaced)
    assert [topic.name for topic in event.topics] == ["orders"]
    assert event.is_complete
    assert watched.rows("orders")[1] == Partition(1, 3, 1, (2, 3, 1), (3, 1), (), 1)


async def test_partition_that_loses_its_leader_is_reported_as_leaderless(watched: Watched) -> None:
    watched.tree.state("orders", 0, -1, [1], epoch=1)
    await watched.until(lambda: watched.rows("orders")[0].leader == NO_LEADER)


async def test_new_topic_is_reported_with_an_unknown_leader_until_its_partition_state_znode_exists(
    watched: Watched,
) -> None:
    watched.tree.put("/brokers/topics/fresh", {"partitions": {"0": [2]}})
    await watched.until(lambda: [row.leader for row in watched.rows("fresh")] == [NOT_LOADED])
    watched.tree.state("fresh", 0, 2, [2])
    await watched.until(lambda: [row.leader for row in watched.rows("fresh")] == [2])


async def test_zookeeper_source_reports_a_topic_as_marked_for_deletion_and_then_removed(
    watched: Watched,
) -> None:
    watched.tree.put("/admin/delete_topics/orders")
    await watched.until(lambda: watched.topics["orders"].is_deleting)
    watched.tree.delete("/brokers/topics/orders")
    watched.tree.delete("/admin/delete_topics/orders")
    await watched.until(lambda: "orders" not in watched.topics)
    watched.tree.topic("orders", [(3,)])
    await watched.until(lambda: [row.replicas for row in watched.rows("orders")] == [(3,)])
    assert not watched.topics["orders"].is_deleting


async def test_pending_topic_deletions_are_unknown_if_the_delete_topics_znode_cannot_be_read(
    watched: Watched,
) -> None:
    assert await watched.source.pending_deletions() == []
    watched.tree.put("/admin/delete_topics/orders")
    assert await watched.source.pending_deletions() == ["orders"]
    watched.tree.hidden.add("/admin/delete_topics")
    assert await watched.source.pending_deletions() is None
    watched.tree.hidden.clear()
    watched.session.become(SessionState.SUSPENDED)
    assert await watched.source.pending_deletions() is None


async def test_new_partitions_and_reassignments_are_reported_when_a_topic_znode_changes(
    watched: Watched,
) -> None:
    partitions = {"0": [1, 2, 3], "1": [2, 3, 1], "2": [3]}
    watched.tree.put("/brokers/topics/orders", {"partitions": partitions, "adding_replicas": {"1": [1]}})
    watched.tree.state("orders", 2, 3, [3])
    await watched.until(lambda: [row.leader for row in watched.rows("orders")] == [1, 2, 3])
    assert watched.topics["orders"].moving == (1,)


async def test_topic_keeps_its_last_known_partitions_while_its_znode_is_malformed(watched: Watched) -> None:
    good = watched.tree.nodes["/brokers/topics/orders"].data
    watched.tree.put("/brokers/topics/orders", b"rubbish")
    await watched.until(lambda: "orders" in watched.faults.get("topic nodes", ""))
    assert len(watched.rows("orders")) == 2
    watched.tree.put("/brokers/topics/orders", good)
    await watched.until(lambda: not watched.faults)


async def test_topic_znode_that_is_malformed_at_startup_is_reported_as_an_error_until_repaired(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    tree.put("/brokers/topics/broken", b"\xff")
    watched = start()
    await watched.until(lambda: watched.is_complete)
    assert "broken" in watched.faults["topic nodes"]
    tree.topic("broken", [(1,)])
    await watched.until(lambda: "broken" in watched.topics and not watched.faults)


async def test_denied_reads_of_the_topics_and_controller_znodes_are_reported_as_separate_errors(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    tree.hidden |= {"/brokers/topics", "/controller"}
    watched = start()
    await watched.until(
        lambda: {"topics", "controller"} <= watched.faults.keys() and watched.of(BrokersChanged)
    )
    assert "ACL" in watched.faults["topics"]
    assert not watched.is_complete
    tree.hidden.clear()
    watched.source.refresh()
    await watched.until(lambda: "controller" not in watched.faults and watched.of(ControllerChanged))


async def test_error_suggests_the_right_chroot_if_the_cluster_is_not_at_the_zookeeper_root(
    start: Callable[..., Watched], tree: Tree
) -> None:
    tree.nodes.clear()
    tree.put("/kafka/brokers/ids")
    watched = start()
    await watched.until(lambda: "brokers" in watched.faults)
    assert watched.faults["brokers"].endswith("found a cluster under the chroot /kafka")
    tree.cluster()
    await watched.until(lambda: not watched.faults and watched.of(BrokersChanged))


async def test_broker_is_listed_only_while_it_is_registered_in_zookeeper(
    watched: Watched,
) -> None:
    watched.tree.delete("/brokers/ids/2")
    await watched.until(lambda: [broker.id for broker in watched.of(BrokersChanged)[-1].brokers] == [1, 3])
    watched.tree.broker(2, timestamp="1800000000000")
    await watched.until(lambda: len(watched.of(BrokersChanged)[-1].brokers) == 3)
    event = watched.of(BrokersChanged)[-1]
    node = watched.tree.nodes["/brokers/ids/2"]
    assert event.brokers[1].registered_at == 1_800_000_000.0
    assert (event.stamp.happened_at, event.stamp.position) == (node.written_at, node.czxid)
    assert watched.of(BrokersChanged)[-2].stamp.happened_at is None


async def test_broker_restart_between_reads_is_detected_by_its_new_epoch(watched: Watched) -> None:
    event_count = len(watched.of(BrokersChanged))
    node = watched.tree.nodes["/brokers/ids/2"]
    watched.tree.nodes["/brokers/ids/2"] = node._replace(czxid=node.czxid + 1_000)
    await watched.until(lambda: len(watched.of(BrokersChanged)) > event_count)


async def test_broker_keeps_its_last_known_address_if_its_znode_becomes_malformed(watched: Watched) -> None:
    watched.tree.put("/brokers/ids/2", b"{")
    watched.tree.broker(4)
    await watched.until(
        lambda: "broker nodes" in watched.faults and len(watched.of(BrokersChanged)[-1].brokers) == 4
    )
    assert watched.of(BrokersChanged)[-1].brokers[1].host == "b2"


async def test_zookeeper_source_picks_the_broker_endpoint_with_the_security_protocol_of_the_client(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    endpoints = ["PLAINTEXT://inner:1", "SSL://outer:2"]
    tree.broker(
        1, endpoints=endpoints, listener_security_protocol_map={"PLAINTEXT": "PLAINTEXT", "SSL": "SSL"}
    )
    watched = start(protocol="SSL")
    await watched.until(lambda: watched.of(ControllerChanged))
    assert watched.of(BrokersChanged)[0].brokers[0].host == "outer"
    assert controllers(watched)[0] == (1, 7, "outer:2")


async def test_cluster_is_reported_as_having_no_controller_while_the_controller_znode_is_missing(
    watched: Watched,
) -> None:
    watched.tree.delete("/controller")
    await watched.until(lambda: watched.of(ControllerChanged)[-1].controller is None)
    assert "/controller" in (watched.of(ControllerChanged)[-1].reason or "")
    watched.tree.controller(3, 8)
    await watched.until(lambda: controllers(watched)[-1] == (3, 8, "b3:9092"))


async def test_cluster_is_reported_as_migrating_if_the_controller_znode_names_a_kraft_controller(
    watched: Watched,
) -> None:
    watched.tree.controller(3000, 9, kraft_epoch=5)
    await watched.until(lambda: watched.of(ClusterIdentified)[-1].mode is Mode.MIGRATING)
    assert controllers(watched)[-1] == (3000, 9, None)
    assert watched.of(ClusterIdentified)[-1].migration == Migration(3000, 5, None, None, (1, 2, 3))
    watched.tree.put("/migration", {"kraft_metadata_offset": 812, "kraft_controller_id": 3000})
    at = watched.tree.nodes["/migration"].written_at
    copied = Migration(3000, 5, 812, at, (1, 2, 3))
    await watched.until(lambda: watched.of(ClusterIdentified)[-1].migration == copied)
    assert "authority" not in watched.faults
    for broker in (1, 2, 3):
        watched.tree.delete(f"/brokers/ids/{broker}")
    await watched.until(lambda: "authority" in watched.faults)
    await watched.until(lambda: watched.of(ClusterIdentified)[-1].mode is None)
    assert watched.of(ClusterIdentified)[-1].migration is None
    assert next(event.blocks for event in watched.of(SourceState) if event.what == "authority")


async def test_cluster_is_reported_as_migrating_once_the_offset_in_the_migration_znode_advances(
    watched: Watched,
) -> None:
    request_count = watched.session.received["/migration"]
    watched.tree.put("/migration", {"kraft_metadata_offset": 5, "kraft_controller_id": 3000})
    async with asyncio.timeout(PATIENCE_S):
        while watched.session.received["/migration"] < request_count + 2:  # noqa: ASYNC110 - polls the fake's counter
            await asyncio.sleep(0.005)
    assert watched.of(ClusterIdentified)[-1].mode is Mode.ZOOKEEPER
    watched.tree.put("/migration", {"kraft_metadata_offset": 6, "kraft_controller_id": 3000})
    await watched.until(lambda: watched.of(ClusterIdentified)[-1].mode is Mode.MIGRATING)


async def test_broken_zookeeper_connection_makes_cluster_data_stale_rather_than_empty(
    watched: Watched,
) -> None:
    topics = watched.topics
    watched.session.become(SessionState.SUSPENDED)
    await watched.until(lambda: "connection" in watched.faults)
    assert "stale" in watched.faults["connection"]
    assert watched.of(SourceState)[-1].blocks
    assert watched.source.last_error() == watched.faults["connection"]
    watched.tree.state("orders", 0, 2, [2, 3], epoch=1)
    watched.tree.delete("/brokers/ids/1")
    assert watched.topics == topics
    watched.session.become(SessionState.CONNECTED)
    await watched.until(lambda: not watched.faults)
    assert watched.rows("orders")[0].leader == 2
    assert [broker.id for broker in watched.of(BrokersChanged)[-1].brokers] == [2, 3]
    assert watched.source.last_error() is None
    assert watched.of(Gap) == []


async def test_zookeeper_session_expiry_causes_a_full_reload_and_a_gap_in_the_event_history(
    watched: Watched,
) -> None:
    watched.session.become(SessionState.SUSPENDED)
    watched.session.become(SessionState.LOST)
    watched.tree.delete("/brokers/topics/orders")
    watched.tree.topic("other", [(2,)])
    watched.session.become(SessionState.CONNECTED)
    await watched.until(lambda: watched.of(Gap))
    assert "orders" not in watched.topics
    assert watched.rows("other")[0].leader == 2
    assert watched.faults == {}
    event_count = len(watched.events)
    watched.tree.put("/brokers/topics/third", {"partitions": {}})
    await watched.until(lambda: len(watched.events) > event_count)
    assert "third" in watched.topics


@pytest.mark.parametrize(
    ("states", "words"),
    [((), "ZooKeeper is responding again"), ((SessionState.LOST,), "the ZooKeeper session expired")],
)
async def test_metadata_is_reported_as_stale_until_reloaded_after_reconnecting_to_zookeeper(
    watched: Watched, states: Sequence[SessionState], words: str
) -> None:
    for state in (SessionState.SUSPENDED, *states, SessionState.CONNECTED):
        watched.session.become(state)
    await watched.until(lambda: not watched.faults)
    reasons = [event.reason for event in watched.of(SourceState)]
    assert f"{words}; the cluster metadata is stale until it has been reloaded" in reasons


async def test_zookeeper_watches_are_restored_after_even_a_brief_disconnect(watched: Watched) -> None:
    watched.source.pace(NEVER)
    await watched.rounds(1)
    watched.session.become(SessionState.SUSPENDED)
    watched.session.become(SessionState.CONNECTED)
    await watched.until(lambda: not watched.faults)
    watched.tree.topic("other", [(2,)])
    await watched.until(lambda: "other" in watched.topics)


async def test_hung_zookeeper_server_makes_cluster_data_stale_until_it_responds(watched: Watched) -> None:
    watched.tree.flows.clear()
    await watched.until(lambda: "stale" in watched.faults.get("connection", ""))
    watched.tree.flows.set()
    await watched.until(lambda: not watched.faults)


async def test_zookeeper_connection_errors_at_startup_are_reported_until_the_session_connects(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    tree.is_up = False
    watched = start()
    await watched.until(lambda: watched.faults == {"connection": "zk:2181: connect: no answer"})
    refused = ConnectError("zk:2181", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    watched.session.become(SessionState.CONNECTING, refused)
    await watched.until(lambda: watched.faults == {"connection": str(refused)})
    watched.session.become(SessionState.CONNECTED)
    await watched.until(lambda: not watched.faults and watched.is_complete)


async def test_new_zookeeper_session_is_opened_after_a_sasl_failure_ends_the_previous_session(
    watched: Watched,
) -> None:
    refused = ConnectError("zk:2181", ConnectStep.SASL, "refused", FailureKind.OTHER)
    watched.session.become(SessionState.ENDED, refused)
    await watched.until(lambda: "connection" in watched.faults)
    await watched.until(lambda: len(watched.tree.sessions) == 2 and not watched.faults)


@pytest.mark.slow
@pytest.mark.extended(unless=["polled"])
async def test_leader_change_in_a_topic_on_screen_is_reported_without_waiting_for_a_full_reload(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    for number in range(40):
        tree.topic(f"t{number:02}", [(1,)] * 600)
    tree.delay_s = 0.02
    watched = start()
    watched.source.set_visible_topics(["t39"])
    await watched.until(lambda: watched.is_complete)
    whole_round = watched.session.received["many"]
    await watched.rounds(3)
    request_count = watched.session.received["many"]
    tree.state("t39", 7, 2, [2], epoch=1)
    await watched.until(lambda: watched.rows("t39")[7].leader == 2)
    assert watched.session.received["many"] - request_count < whole_round / 2


async def test_manual_refresh_reports_a_leader_change_without_waiting_for_the_next_zookeeper_poll(
    watched: Watched,
) -> None:
    watched.source.pace(NEVER)
    await watched.rounds(1)
    watched.tree.state("orders", 0, 2, [2], epoch=1)
    watched.source.refresh()
    await watched.until(lambda: watched.rows("orders")[0].leader == 2)


async def test_partitions_added_while_disconnected_from_zookeeper_are_reported(watched: Watched) -> None:
    """The watch is restored before the full reload, and may report the new partitions during it."""
    watched.session.become(SessionState.SUSPENDED)
    assignment = {"0": [1, 2, 3], "1": [2, 3, 1], "2": [3, 1, 2]}
    node = {"version": 3, "topic_id": "jSuOy-zLvEZ0bhX6BSJRZA", "partitions": assignment}
    watched.tree.put("/brokers/topics/orders", node)
    watched.tree.state("orders", 2, 3, [3, 1, 2])
    watched.session.become(SessionState.CONNECTED)
    await watched.until(lambda: [row.leader for row in watched.rows("orders")] == [1, 2, 3])
    await watched.until(lambda: not watched.faults)


@pytest.mark.slow
@pytest.mark.extended(unless=["told"])
async def test_partition_state_change_during_a_full_zookeeper_reload_is_still_reported(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    for number in range(8):
        tree.topic(f"t{number}", [(1, 2, 3)] * NODES_PER_REQUEST)
    watched = start()
    await watched.until(lambda: watched.is_complete)
    tree.delay_s = 0.02
    watched.source.refresh()
    await watched.rounds(6)
    tree.state("t0", 0, -1, [1], epoch=1)
    await watched.until(lambda: watched.rows("t0")[0].leader == -1)


async def test_error_about_a_malformed_topic_znode_clears_when_the_znode_is_deleted(watched: Watched) -> None:
    watched.tree.put("/brokers/topics/oops")
    await watched.until(lambda: "topic nodes" in watched.faults)
    watched.tree.delete("/brokers/topics/oops")
    await watched.until(lambda: not watched.faults)


async def test_topics_are_reloaded_from_zookeeper_if_the_cluster_is_recreated_at_the_same_address(
    watched: Watched,
) -> None:
    """The new cluster's zxids start from zero."""
    tree = watched.tree
    watched.session.become(SessionState.SUSPENDED)
    tree.nodes.clear()
    tree.zxid = 0
    tree.cluster()
    tree.put("/cluster/id", {"version": "1", "id": "AnotherClusterAltogethr"})
    tree.topic("orders", [(3,), (2,)], topic_id="AAAAAAAAAAAAAAAAAAAAAQ")
    watched.session.become(SessionState.LOST)
    watched.session.become(SessionState.CONNECTED)
    await watched.until(lambda: [row.replicas for row in watched.rows("orders")] == [(3,), (2,)])
