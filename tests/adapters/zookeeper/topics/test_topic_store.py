import json
from collections.abc import Sequence

import pytest

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import NOT_LOADED, Partition, partition_at, partitions
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.zookeeper.connection.wire import NO_AUTH, NO_NODE, ZNode
from ktui.adapters.zookeeper.topics.topic_store import (
    NODES_PER_REQUEST,
    NodesRequest,
    ReadOutcome,
    TopicStore,
)
from tests.adapters.zookeeper.raw import multi_read_response


def topic(replicas: Sequence[Sequence[int]], version: int = 0, czxid: int = 1, **more: object) -> ZNode:
    assigned = {str(index): list(brokers) for index, brokers in enumerate(replicas)}
    return ZNode(json.dumps({"partitions": assigned, **more}).encode(), version, czxid, czxid)


def state(leader: int, isr: Sequence[int], epoch: int = 0, version: int = 0) -> ZNode:
    held = {"leader": leader, "leader_epoch": epoch, "isr": list(isr)}
    return ZNode(json.dumps(held).encode(), version, 1, 1)


def only(requests: Sequence[NodesRequest]) -> NodesRequest:
    assert len(requests) == 1
    return requests[0]


@pytest.fixture
def store() -> TopicStore:
    """Return a store that has read one topic, orders, with two partitions."""
    store = TopicStore()
    store.add("orders", topic([[1, 2], [2, 1]]))
    apply_response(store, [topic([[1, 2], [2, 1]]), state(1, [1, 2]), state(2, [2, 1])])
    return store


def apply_response(store: TopicStore, results: Sequence[ZNode | int]) -> ReadOutcome:
    return store.apply_response(only(list(store.all_requests())), multi_read_response(results))


def rows(topic: TopicState) -> list[Partition]:
    return list(partitions(topic.table))


def test_partition_of_a_new_topic_has_an_unknown_leader_if_its_state_znode_is_missing() -> None:
    store = TopicStore()
    store.add("orders", topic([[1, 2], [2, 1]], topic_id="jSuOy-zLvEZ0bhX6BSJRZA"))
    request = only(list(store.all_requests()))
    assert request.paths() == [
        "/brokers/topics/orders",
        "/brokers/topics/orders/partitions/0/state",
        "/brokers/topics/orders/partitions/1/state",
    ]
    outcome = store.apply_response(
        request, multi_read_response([topic([[1, 2], [2, 1]]), state(1, [2, 1], 4, 9), NO_NODE])
    )
    assert rows(outcome.changed[0]) == [
        Partition(0, 1, 4, (1, 2), (2, 1), (), 9),
        Partition(1, NOT_LOADED, NOT_LOADED, (2, 1), (), (), -1),
    ]
    assert outcome.unsettled == {"orders"}
    assert (outcome.changed[0].moving, outcome.changed[0].is_internal) == ((), False)


def test_zookeeper_topic_store_does_not_decode_an_unchanged_response(
    store: TopicStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = only(list(store.all_requests()))
    monkeypatch.setattr(
        "ktui.adapters.zookeeper.topics.topic_store.decode_partition_states",
        lambda *response: pytest.fail("decoded"),
    )
    response = multi_read_response([topic([[1, 2], [2, 1]]), state(1, [1, 2]), state(2, [2, 1])])
    assert store.apply_response(request, response) == ReadOutcome()


def test_zookeeper_topic_store_reports_only_changed_topics(store: TopicStore) -> None:
    store.add("single", topic([[3]], czxid=2))
    nodes = [topic([[1, 2], [2, 1]]), topic([[3]], czxid=2)]
    first = apply_response(store, [*nodes, state(1, [1, 2]), state(2, [2, 1]), state(3, [3])])
    assert [changed.name for changed in first.changed] == ["single"]
    outcome = apply_response(store, [*nodes, state(1, [1, 2]), state(1, [1], 1, 1), state(3, [3])])
    assert [changed.name for changed in outcome.changed] == ["orders"]
    assert partition_at(outcome.changed[0].table, 1) == Partition(1, 1, 1, (2, 1), (1,), (), 1)
    assert partition_at(outcome.changed[0].table, 0).isr == (1, 2)


def test_topic_is_read_again_to_load_the_states_of_newly_added_partitions(store: TopicStore) -> None:
    grown = topic([[1, 2], [2, 1], [1, 3]], version=1)
    outcome = apply_response(store, [grown, state(1, [1, 2]), state(2, [2, 1])])
    assert [row.is_loaded for row in rows(outcome.changed[0])] == [True, True, False]
    assert outcome.unsettled == {"orders"}
    outcome = apply_response(store, [grown, state(1, [1, 2]), state(2, [2, 1]), state(1, [1, 3])])
    assert rows(outcome.changed[0])[2] == Partition(2, 1, 0, (1, 3), (1, 3), (), 0)
    assert outcome.unsettled == set()


def test_zookeeper_topic_store_discards_the_old_state_of_a_recreated_topic(store: TopicStore) -> None:
    again = topic([[3]], version=0, czxid=50)
    outcome = apply_response(store, [again, state(3, [3]), NO_NODE])
    assert rows(outcome.changed[0]) == [Partition(0, 3, 0, (3,), (3,), (), 0)]


def test_older_partition_state_never_replaces_a_newer_state(store: TopicStore) -> None:
    orders = topic([[1, 2], [2, 1]])
    newer = state(2, [2], epoch=4, version=7)._replace(mzxid=40)
    assert rows(apply_response(store, [orders, newer, state(2, [2, 1])]).changed[0])[0].version == 7
    for older in (state(1, [1, 2], epoch=3, version=6)._replace(mzxid=39), state(1, [1, 2])):
        assert apply_response(store, [orders, older, state(2, [2, 1])]).changed == []
    made_again = state(1, [1], epoch=0, version=0)._replace(czxid=50, mzxid=50)
    assert rows(apply_response(store, [orders, made_again, state(2, [2, 1])]).changed[0])[0].leader == 1


def test_older_topic_znode_never_replaces_a_newer_znode(store: TopicStore) -> None:
    again = topic([[3], [3]], version=0, czxid=50)
    apply_response(store, [again, state(3, [3]), state(3, [3])])
    older = [topic([[1, 2], [2, 1]], version=9, czxid=1), state(1, [1], 9, 9), state(1, [1], 9, 9)]
    assert apply_response(store, older).changed == []


def test_reading_a_partition_state_also_rereads_its_topic_znode(store: TopicStore) -> None:
    (request,) = store.requests_for_partitions({"orders": {1}, "unknown": {0}})
    assert request.paths() == ["/brokers/topics/orders", "/brokers/topics/orders/partitions/1/state"]
    outcome = store.apply_response(
        request, multi_read_response([topic([[1, 2], [2, 1]]), state(1, [1], 1, 1)])
    )
    assert [row.leader for row in rows(outcome.changed[0])] == [1, 1]


def test_newly_added_partitions_are_detected_while_reading_an_existing_partition(
    store: TopicStore,
) -> None:
    (request,) = store.requests_for_partitions({"orders": {0}})
    grown = topic([[1], [2], [3]], version=1)
    outcome = store.apply_response(request, multi_read_response([grown, state(1, [1])]))
    assert outcome.missing == {"orders": {1, 2}}


def test_zookeeper_topic_store_reports_changed_topics_in_zxid_order(store: TopicStore) -> None:
    store.add("single", topic([[3]], czxid=2))
    late = state(2, [2], 1, 1)._replace(mzxid=90, mtime=5_000)
    soon = state(1, [1], 1, 1)._replace(mzxid=80, mtime=4_000)
    nodes = [topic([[1, 2], [2, 1]]), topic([[3]], czxid=2)]
    outcome = apply_response(store, [*nodes, late, state(2, [2, 1]), soon])
    assert [topic.name for topic in outcome.changed] == ["single", "orders"]
    assert outcome.written == [(80, 4.0), (90, 5.0)]


def test_topic_being_deleted_keeps_its_last_state_when_a_partition_state_znode_disappears(
    store: TopicStore,
) -> None:
    store.mark_deleting(["orders"])
    assert apply_response(store, [topic([[1, 2], [2, 1]]), NO_NODE, state(2, [2, 1])]).changed == []


def test_zookeeper_topic_store_marks_partitions_being_reassigned(store: TopicStore) -> None:
    moving = topic([[1, 2, 3], [2, 1]], version=1, adding_replicas={"0": [3]}, removing_replicas={"0": [2]})
    outcome = apply_response(store, [moving, state(1, [1, 2]), state(2, [2, 1])])
    assert outcome.changed[0].moving == (0,)
    assert rows(outcome.changed[0])[0].replicas == (1, 2, 3)


def test_zookeeper_topic_store_keeps_known_data_when_znodes_are_unreadable(store: TopicStore) -> None:
    results: list[list[ZNode | int]] = [
        [ZNode(b"{", 1, 1, 2), state(3, [3]), state(3, [3])],
        [NO_AUTH, state(3, [3]), state(3, [3])],
    ]
    for broken in results:
        assert apply_response(store, broken).changed == []
        assert list(store.unreadable) == ["orders"]
    outcome = apply_response(store, [topic([[1, 2], [2, 1]]), ZNode(b"?", 5, 1, 2), state(1, [1], 1, 1)])
    assert rows(outcome.changed[0])[0] == Partition(0, 1, 0, (1, 2), (1, 2), (), 0)
    assert rows(outcome.changed[0])[1].isr == (1,)
    assert "orders-0" in store.unreadable["orders"]
    apply_response(store, [topic([[1, 2], [2, 1]]), state(1, [1, 2]), state(1, [1], 1, 1)])
    assert store.unreadable == {}


def test_new_topic_with_a_malformed_znode_is_reported_as_unreadable_and_not_stored() -> None:
    store = TopicStore()
    store.add("orders", ZNode(b"rubbish", 0, 1, 1))
    assert "orders" not in store
    assert list(store.unreadable) == ["orders"]


def test_topic_is_reported_as_removed_if_its_znode_no_longer_exists(store: TopicStore) -> None:
    outcome = apply_response(store, [NO_NODE, NO_NODE, NO_NODE])
    assert outcome.vanished == ["orders"]
    assert outcome.changed == []


def test_zookeeper_topic_store_ignores_late_responses_for_removed_topics(
    store: TopicStore,
) -> None:
    store.add("single", topic([[3]]))
    assert store.compare(["single", "b", "a"]) == ({"a", "b"}, {"orders"})
    late = only(list(store.all_requests()))
    store.remove(["orders"])
    assert len(store) == 1
    nodes = [topic([[1, 2], [2, 1]]), topic([[3]])]
    outcome = store.apply_response(
        late, multi_read_response([*nodes, state(2, [1, 2]), state(2, [2, 1]), state(3, [3])])
    )
    assert [changed.name for changed in outcome.changed] == ["single"]


def test_topic_is_marked_as_being_deleted_only_while_listed_among_the_pending_deletions(
    store: TopicStore,
) -> None:
    assert [(t.name, t.is_deleting) for t in store.mark_deleting(["orders", "unknown"])] == [("orders", True)]
    assert store.mark_deleting(["orders"]) == []
    assert [(t.name, t.is_deleting) for t in store.mark_deleting([])] == [("orders", False)]


@pytest.mark.slow
def test_reading_all_topics_is_split_into_zookeeper_requests_of_limited_size() -> None:
    store = TopicStore()
    for number in range(300):
        store.add(f"t{number}", topic([[1]] * 20))
    store.add("wide", topic([[1]] * 5_000))
    requests = list(store.all_requests())
    assert all(len(request.paths()) <= NODES_PER_REQUEST + 1 for request in requests)
    assert sum(len(request.paths()) for request in requests) == 300 * 21 + 5_001
    wide = [request.spans[0].rows for request in requests if request.spans[0][0].name == "wide"]
    assert wide == [range(2_000), range(2_000, 4_000), range(4_000, 5_000)]


@pytest.mark.slow
def test_large_topic_is_assembled_from_several_zookeeper_responses() -> None:
    store = TopicStore()
    node = topic([[1, 2]] * (NODES_PER_REQUEST + 500))
    store.add("wide", node)
    first, second = store.all_requests()
    assert store.apply_response(
        first, multi_read_response([node, *[state(1, [1, 2])] * NODES_PER_REQUEST])
    ).unsettled == {"wide"}
    outcome = store.apply_response(second, multi_read_response([state(2, [2])] * 500))
    assert outcome.unsettled == set()
    leaders = [row.leader for row in rows(outcome.changed[0])]
    assert leaders == [1] * NODES_PER_REQUEST + [2] * 500


def test_reading_selected_topics_requests_at_most_the_given_number_of_znodes() -> None:
    store = TopicStore()
    for number in range(100):
        store.add(f"t{number}", topic([[1]] * 99))
    requests = list(store.requests_for_topics([f"t{number}" for number in range(100)], 1_050))
    assert sum(len(request.paths()) for request in requests) == 1_000
    assert list(store.requests_for_topics(["unknown"], 1_000)) == []


def test_zookeeper_response_with_the_wrong_znode_count_is_a_protocol_error(store: TopicStore) -> None:
    with pytest.raises(ProtocolError):
        apply_response(store, [topic([[1, 2], [2, 1]]), state(1, [1])])


def test_in_flight_zookeeper_request_is_not_sent_again() -> None:
    store = TopicStore()
    store.add("orders", topic([[1, 2]]))
    assert len(list(store.due_requests())) == 1
    assert list(store.due_requests()) == []
    store.add("single", topic([[3]]))
    assert [span.record.name for span in only(list(store.due_requests())).spans] == ["orders", "single"]
