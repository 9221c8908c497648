"""The ZooKeeper source with tree watches: which requests it sends, how often, and which events
result.
"""

import asyncio
from collections.abc import Callable, Collection

import pytest

from ktui.adapters.cluster.events import TopicsReplaced
from ktui.adapters.cluster.partitions import NOT_LOADED, partitions
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.topics.pipeline import MAX_IN_FLIGHT
from tests.adapters.zookeeper.tree import WRITTEN_AT_MS, Tree
from tests.adapters.zookeeper.watched import Watched

pytestmark = pytest.mark.slow

TREES = ("/brokers/topics", "/config", "/kafka-acl", "/kafka-acl-extended", "/feature")
TOPICS = 100
ROWS = 20
SMALL_PARTS = 6
"""The in-flight requests for small znodes, in addition to the pipeline's requests."""


@pytest.fixture
async def tree() -> Tree:
    tree = Tree()
    tree.cluster()
    return tree


@pytest.fixture
async def big(tree: Tree, start: Callable[..., Watched], monkeypatch: pytest.MonkeyPatch) -> Watched:
    """Return a source with 2,000 partitions loaded and periodic full reads disabled."""
    monkeypatch.setattr("ktui.adapters.zookeeper.members_follower.FULL_READ_INTERVAL_S", 1_000)
    for number in range(TOPICS):
        tree.topic(f"t{number:03}", [(1, 2, 3)] * ROWS)
    watched = start()
    await watched.until(lambda: watched.is_complete)
    await settled(watched)
    return watched


async def settled(watched: Watched) -> None:
    """Wait until the source sends no more requests."""
    before = -1
    while before != watched.session.received.total():
        before = watched.session.received.total()
        await asyncio.sleep(0.15)


def leaders(watched: Watched) -> Collection[int]:
    return [row.leader for topic in watched.topics.values() for row in partitions(topic.table)]


async def test_idle_zookeeper_source_sends_no_requests_after_setting_its_recursive_watches(
    big: Watched,
) -> None:
    request_counts = big.session.received
    assert {request_counts[f"tree {path}"] for path in TREES} == {1}
    before = request_counts.total()
    await asyncio.sleep(0.3)
    assert request_counts.total() == before


async def test_one_znode_change_causes_one_request_and_one_event(big: Watched) -> None:
    request_count = big.session.received["many"]
    event_count = len(big.events)
    big.tree.state("t007", 3, 2, [2, 3], epoch=1)
    await big.until(lambda: len(big.events) > event_count)
    assert big.session.received["many"] == request_count + 1
    (event,) = big.events[event_count:]
    assert isinstance(event, TopicsReplaced)
    assert [topic.name for topic in event.topics] == ["t007"]
    assert event.stamp.position == big.tree.zxid
    assert event.stamp.happened_at == (WRITTEN_AT_MS + big.tree.zxid) / 1000


async def test_burst_of_znode_changes_is_read_in_bulk_without_loss_or_duplicates(big: Watched) -> None:
    request_count = big.session.received["many"]
    event_count = len(big.events)
    big.session.most_open = 0
    for row in range(ROWS):
        for number in range(TOPICS):
            big.tree.state(f"t{number:03}", row, 2, [2, 3], epoch=1)
        await asyncio.sleep(0)
    await big.until(lambda: set(leaders(big)) == {2})
    await settled(big)
    assert big.session.received["many"] - request_count < 20
    assert big.session.most_open <= MAX_IN_FLIGHT + SMALL_PARTS
    changed = [
        topic for event in big.of(TopicsReplaced)[-len(big.events) + event_count :] for topic in event.topics
    ]
    assert len(changed) == len({(topic.name, topic.table) for topic in changed})
    assert all(row.version == 1 for topic in big.topics.values() for row in partitions(topic.table))


async def test_topic_changes_are_reported_in_the_order_they_were_written_to_zookeeper(big: Watched) -> None:
    event_count = len(big.events)
    for name in ("t050", "t001", "t099"):
        big.tree.state(name, 0, 3, [3], epoch=1)
    await big.until(lambda: big.rows("t099")[0].leader == 3)
    events = [event for event in big.events[event_count:] if isinstance(event, TopicsReplaced)]
    assert [topic.name for event in events for topic in event.topics] == ["t050", "t001", "t099"]
    positions = [event.stamp.position for event in events]
    assert positions == sorted(positions, key=lambda position: position or 0)
    assert len(set(positions)) == 3


async def test_topic_is_tracked_through_zookeeper_watches_from_creation_to_deletion(big: Watched) -> None:
    big.tree.topic("fresh", [(1,), (2,)])
    await big.until(lambda: [row.leader for row in big.rows("fresh")] == [1, 2])
    big.tree.put("/brokers/topics/fresh", {"partitions": {"0": [1], "1": [2], "2": [3]}})
    await big.until(lambda: [row.leader for row in big.rows("fresh")] == [1, 2, NOT_LOADED])
    big.tree.state("fresh", 2, 3, [3])
    await big.until(lambda: [row.leader for row in big.rows("fresh")] == [1, 2, 3])
    request_count = big.session.received["/brokers/topics"]
    big.tree.delete("/brokers/topics/fresh")
    await big.until(lambda: "fresh" not in big.topics)
    assert big.session.received["/brokers/topics"] == request_count


async def test_quickly_recreated_topic_replaces_the_old_topic_in_the_zookeeper_source(big: Watched) -> None:
    big.tree.state("t000", 0, 2, [2], epoch=9)
    await big.until(lambda: big.rows("t000")[0].leader_epoch == 9)
    big.tree.delete("/brokers/topics/t000")
    big.tree.topic("t000", [(3,), (1,)], topic_id="jSuOy-zLvEZ0bhX6BSJRZA")
    await big.until(lambda: [row.leader for row in big.rows("t000")] == [3, 1])
    assert [row.leader_epoch for row in big.rows("t000")] == [0, 0]
    assert big.topics["t000"].id is not None


async def test_every_leader_change_is_reported_if_zookeeper_disconnects_during_a_burst_of_changes(
    big: Watched,
) -> None:
    session = big.session
    for number in range(TOPICS):
        big.tree.state(f"t{number:03}", 5, 2, [2, 3], epoch=1)
        if number == 40:
            await asyncio.sleep(0.02)
            session.become(SessionState.SUSPENDED)
        if number == 60:
            session.become(SessionState.CONNECTED)
            await asyncio.sleep(0.02)
    await big.until(lambda: not big.faults)
    await big.until(lambda: all(big.rows(f"t{number:03}")[5].leader == 2 for number in range(TOPICS)))
    assert session.received["tree /brokers/topics"] == 2


def offline_reports(watched: Watched, name: str) -> list[bool]:
    """Return, for each report in which the topic's first partition has no leader, whether it is being deleted."""
    states = (state for event in watched.of(TopicsReplaced) for state in event.topics if state.name == name)
    return [state.is_deleting for state in states if next(iter(partitions(state.table))).leader == -1]


async def test_pending_deletion_of_a_topic_is_reported_no_later_than_the_resulting_leader_loss(
    big: Watched,
) -> None:
    big.tree.state("t001", 0, 2, [2, 3], epoch=1)
    await asyncio.sleep(0.002)  # The follower now waits for more changes before it reads.
    big.tree.put("/admin/delete_topics/t000")
    big.tree.state("t000", 0, -1, [1], epoch=1)
    await big.until(lambda: offline_reports(big, "t000"))
    assert set(offline_reports(big, "t000")) == {True}


async def test_topic_being_deleted_stays_marked_for_deletion_after_losing_its_leader(big: Watched) -> None:
    big.tree.put("/admin/delete_topics/t000")
    await big.until(lambda: big.topics["t000"].is_deleting)
    big.tree.state("t000", 0, -1, [1], epoch=1)
    await big.until(lambda: offline_reports(big, "t000"))
    big.tree.delete("/brokers/topics/t000")
    big.tree.delete("/admin/delete_topics/t000")
    await big.until(lambda: "t000" not in big.topics)
    assert set(offline_reports(big, "t000")) == {True}
