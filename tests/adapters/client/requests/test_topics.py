import uuid
from datetime import timedelta

import pytest

from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.create_topics import NewTopic, create_topics
from ktui.adapters.client.requests.delete_topics import TopicToDelete, delete_topics
from ktui.adapters.client.requests.list_offsets import list_offsets
from ktui.adapters.client.requests.reassignments import Reassignment, list_reassignments
from ktui.adapters.client.requests.topic_partitions import (
    describe_partitions_by_topic,
    describe_topic_partitions,
)
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import AuthorizationError, NotSupportedError, ProtocolError, RequestError
from tests.adapters.client.connections.scripted_link import scripted

ID = uuid.UUID(int=5)


async def test_create_topics_returns_a_separate_outcome_per_topic() -> None:
    made = {
        "name": "a",
        "topic_id": ID,
        "num_partitions": 3,
        "replication_factor": 2,
        "configs": [{"name": "k", "value": "v"}],
    }
    refused = {"name": "b", "error_code": 36, "error_message": "Topic 'b' already exists."}
    hidden = {"name": "c", "topic_config_error_code": 29, "configs": None}
    link = scripted(19, 7, {"topics": [made, refused, hidden], "throttle_time": timedelta(milliseconds=250)})
    topics = [
        NewTopic("a", 3, 2, {"k": "v"}),
        NewTopic("b"),
        NewTopic("c", None, None, {}, {0: [1, 2], 1: [2, 3]}),
    ]
    results = await create_topics(link, topics, validate_only=False, timeout_s=2.5)
    a, b, c = (results[name] for name in "abc")
    assert (a.code, a.topic_id, a.partitions, a.replication_factor, a.throttled_s) == (
        0,
        ID.bytes,
        3,
        2,
        0.25,
    )
    assert (b.code, b.code_name) == (36, "TOPIC_ALREADY_EXISTS")
    assert b.message == "Topic 'b' already exists."
    assert c.code == 0
    sent = link.sent[0].read()
    assert (sent.timeout, sent.validate_only) == (timedelta(seconds=2.5), False)
    assert [(t.name, t.num_partitions, t.replication_factor) for t in sent.topics] == [
        ("a", 3, 2),
        ("b", -1, -1),
        ("c", -1, -1),
    ]
    assert [(one.partition_index, one.broker_ids) for one in sent.topics[2].assignments] == [
        (0, (1, 2)),
        (1, (2, 3)),
    ]
    assert [(one.name, one.value) for one in sent.topics[0].configs] == [("k", "v")]


async def test_create_topics_dry_run_returns_no_topic_id() -> None:
    link = scripted(19, 7, {"topics": [{"name": "a", "topic_id": ID, "configs": []}]})
    results = await create_topics(link, [NewTopic("a", 1, 1)], validate_only=True, timeout_s=1)
    assert results["a"].topic_id is None
    assert link.sent[0].read().validate_only is True


async def test_create_topics_before_v4_requires_an_explicit_partition_count() -> None:
    with pytest.raises(NotSupportedError):
        await create_topics(scripted(19, 3), [NewTopic("a")], validate_only=False, timeout_s=1)
    link = scripted(19, 3, {"topics": [{"name": "a"}]})
    results = await create_topics(link, [NewTopic("a", 1, 1)], validate_only=False, timeout_s=1)
    assert (results["a"].code, results["a"].partitions) == (0, None)


async def test_delete_topics_identifies_each_topic_by_id_if_known_and_by_name_otherwise() -> None:
    other = uuid.UUID(int=6)
    results = [
        {"name": "b", "error_code": 73, "error_message": "Topic deletion is disabled."},
        {"name": None, "topic_id": ID},
        {"name": "c", "topic_id": other, "error_code": 100},
    ]
    link = scripted(20, 6, {"responses": results})
    requested = [TopicToDelete("a", ID.bytes), TopicToDelete("b"), TopicToDelete("c", other.bytes)]
    outcomes = await delete_topics(link, requested, timeout_s=1)
    assert [(name, o.code, o.code_name) for name, o in outcomes.items()] == [
        ("a", 0, "NONE"),
        ("b", 73, "TOPIC_DELETION_DISABLED"),
        ("c", 100, "UNKNOWN_TOPIC_ID"),
    ]
    sent = [(t.name, t.topic_id) for t in link.sent[0].read().topics]
    assert sent == [(None, ID), ("b", None), (None, other)]


async def test_delete_topics_before_v6_accepts_topic_names_but_not_topic_ids() -> None:
    link = scripted(20, 4, {"responses": [{"name": "a"}]})
    (result,) = (await delete_topics(link, [TopicToDelete("a")], timeout_s=1)).values()
    assert (result.code, result.message) == (0, None)
    assert link.sent[0].read().topic_names == ("a",)
    with pytest.raises(NotSupportedError):
        await delete_topics(scripted(20, 5), [TopicToDelete("a", ID.bytes)], timeout_s=1)


async def test_delete_topics_raises_a_protocol_error_if_the_response_names_a_different_topic() -> None:
    with pytest.raises(ProtocolError):
        await delete_topics(
            scripted(20, 6, {"responses": [{"name": "b"}]}), [TopicToDelete("a")], timeout_s=1
        )


async def test_eligible_leader_replicas_are_read_across_pages() -> None:
    first = {
        "name": "t",
        "topic_id": ID,
        "is_internal": True,
        "topic_authorized_operations": 1 << 8,
        "partitions": [{"partition_index": 0, "leader_id": 1, "replica_nodes": (1, 2), "isr_nodes": (1,)}],
    }
    lost = {"partition_index": 1, "leader_id": -1, "error_code": 5, "eligible_leader_replicas": (2,)}
    cursor = {"topic_name": "t", "partition_index": 1}
    link = scripted(
        75, 0, {"topics": [first], "next_cursor": cursor}, {"topics": [first | {"partitions": [lost]}]}
    )
    response = await describe_topic_partitions(link, "t")
    assert (response.id, response.is_internal, response.operations) == (
        ID.bytes,
        True,
        {AclOperation.DESCRIBE},
    )
    assert [(p.index, p.leader, p.eligible, p.error_code) for p in response.partitions] == [
        (0, 1, None, 0),
        (1, -1, (2,), 5),
    ]
    second = link.sent[1].read()
    assert (second.cursor.topic_name, second.cursor.partition_index) == ("t", 1)
    assert [topic.name for topic in second.topics] == ["t"]


async def test_describe_topic_partitions_merges_paginated_responses_for_several_topics() -> None:
    def page(name: str, index: int, **more: object) -> dict[str, object]:
        part = {"partition_index": index, "eligible_leader_replicas": (2,), "last_known_elr": (3,)}
        return {
            "topics": [{"name": "hidden", "error_code": 29}, {"name": name, "partitions": [part]}],
            **more,
        }

    first = page("t", 0, next_cursor={"topic_name": "t", "partition_index": 1})
    found = await describe_partitions_by_topic(scripted(75, 0, first, page("t", 1)), ["hidden", "t"])
    assert [(one.index, one.eligible, one.last_known) for one in found["t"]] == [
        (0, (2,), (3,)),
        (1, (2,), (3,)),
    ]
    assert not found["hidden"]
    with pytest.raises(ProtocolError, match="cursor"):
        await describe_partitions_by_topic(scripted(75, 0, first, first), ["t"])


async def test_describing_a_missing_or_unauthorized_topic_raises() -> None:
    with pytest.raises(RequestError, match="no such topic"):
        await describe_topic_partitions(scripted(75, 0, {"topics": [{"name": "t", "error_code": 3}]}), "t")
    with pytest.raises(AuthorizationError, match="needs Describe on topic t"):
        await describe_topic_partitions(scripted(75, 0, {"topics": [{"name": "t", "error_code": 29}]}), "t")
    with pytest.raises(ProtocolError):
        await describe_topic_partitions(scripted(75, 0, {"topics": []}), "t")


@pytest.mark.parametrize("version", [1, 2, 5, 6, 11])
async def test_list_offsets_returns_an_offset_or_an_error_per_partition(version: int) -> None:
    response_partitions = [{"partition_index": 0, "offset": 42}, {"partition_index": 1, "error_code": 6}]
    link = scripted(2, version, {"topics": [{"name": "t", "partitions": response_partitions}]})
    results = await list_offsets(link, {"t": [0, 1]}, OffsetSpec.EARLIEST)
    assert results["t"][0] == 42
    refused = results["t"][1]
    assert isinstance(refused, RequestError)
    assert refused.name == "NOT_LEADER_OR_FOLLOWER"
    sent = link.sent[0].read()
    assert sent.replica_id == -1
    assert [(p.partition_index, p.timestamp) for p in sent.topics[0].partitions] == [(0, -2), (1, -2)]


async def test_list_reassignments_returns_the_replicas_being_added_and_removed() -> None:
    part = {"partition_index": 3, "replicas": (1, 2, 3), "adding_replicas": (3,), "removing_replicas": (1,)}
    link = scripted(46, 0, {"topics": [{"name": "t", "partitions": [part]}]})
    assert await list_reassignments(link) == {"t": {3: Reassignment((3,), (1,), (1, 2, 3))}}
    assert link.sent[0].read().topics is None
    with pytest.raises(AuthorizationError, match="needs Describe on Cluster"):
        await list_reassignments(scripted(46, 0, {"error_code": 31}))
