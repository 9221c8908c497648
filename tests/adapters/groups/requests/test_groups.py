import random
from typing import Any

import pytest
from kio.index import load_response_schema
from kio.serial import entity_reader
from kio.serial.errors import SerialError

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.find_coordinator import find_coordinator
from ktui.adapters.common.errors import AuthorizationError, ProtocolError, RequestError
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.model import Committed, GroupDescription, GroupType, Member
from ktui.adapters.groups.requests.describe_groups import describe_groups, group_operations, read_assignment
from ktui.adapters.groups.requests.group_offsets import decode_offsets, fetch_offsets, fetch_share_offsets
from ktui.adapters.groups.requests.list_groups import decode_groups, list_groups
from tests.adapters.client.connections.scripted_link import response, scripted
from tests.adapters.groups.requests.assignments import assignment

LIST = 16
DESCRIBE = 15
OFFSETS = 9
CONSUMER = 69
SHARE = 77
SHARE_OFFSETS = 90
STREAMS = 89
FIND = 10


def row(name: str, **changes: Any) -> dict[str, Any]:
    return {
        "group_id": name,
        "protocol_type": "consumer",
        "group_state": "Stable",
        "group_type": "share",
    } | changes


@pytest.mark.parametrize("version", range(5))
async def test_find_coordinator_returns_the_broker_id_unless_the_request_is_denied(version: int) -> None:
    def link_returning(code: int) -> Link:
        coordinator = {"node_id": 7, "host": "h", "port": 1, "error_code": code, "error_message": None}
        body = {"coordinators": [{"key": "g", **coordinator}]} if version >= 4 else coordinator
        return scripted(FIND, version, body)

    assert await find_coordinator(link_returning(0), "g") == 7
    with pytest.raises(AuthorizationError, match="Describe on group g"):
        await find_coordinator(link_returning(30), "g")


@pytest.mark.parametrize("version", range(6))
async def test_list_groups_is_decoded_in_every_version(version: int) -> None:
    listing = await list_groups(scripted(LIST, version, {"groups": [row("a"), row("b", group_state="")]}), 7)
    assert [(group.name, group.coordinator, group.protocol) for group in listing] == [
        ("a", 7, "consumer"),
        ("b", 7, "consumer"),
    ]
    assert [group.state for group in listing] == (["Stable", None] if version >= 4 else [None, None])
    assert listing[0].type is (GroupType.SHARE if version >= 5 else GroupType.CLASSIC)


async def test_group_of_an_unrecognized_type_is_listed_without_a_type() -> None:
    (listing,) = await list_groups(scripted(LIST, 5, {"groups": [row("a", group_type="Dance")]}), 1)
    assert listing.type is None


ALLOWED = 1 << 3 | 1 << 6
"""Read and Delete."""


@pytest.mark.parametrize(
    ("kind", "api", "version", "expected"),
    [
        (GroupType.CLASSIC, DESCRIBE, 2, None),
        (GroupType.CLASSIC, DESCRIBE, 3, {AclOperation.READ, AclOperation.DELETE}),
        (GroupType.CONSUMER, CONSUMER, 0, {AclOperation.READ, AclOperation.DELETE}),
        (GroupType.SHARE, SHARE, 1, {AclOperation.READ, AclOperation.DELETE}),
        (GroupType.STREAMS, STREAMS, 0, {AclOperation.READ, AclOperation.DELETE}),
    ],
)
async def test_authorized_operations_are_read_for_each_group_type(
    kind: GroupType, api: int, version: int, expected: set[AclOperation] | None
) -> None:
    link = scripted(api, version, {"groups": [{"group_id": "a", "authorized_operations": ALLOWED}]})
    assert await group_operations(link, kind, ["a"]) == {"a": expected}
    assert getattr(link.sent[0].read(), "include_authorized_operations", True)
    refused = scripted(api, version, {"groups": [{"group_id": "a", "error_code": 30}]})
    assert await group_operations(refused, kind, ["a"]) == {"a": None}


async def test_list_groups_fails_while_the_coordinator_is_loading() -> None:
    with pytest.raises(RequestError, match="still loading"):
        await list_groups(scripted(LIST, 5, {"error_code": 14}), 1)


@pytest.mark.parametrize("version", range(6))
def test_list_groups_decoder_agrees_with_the_kio_library_on_corrupt_responses_that_both_accept(
    version: int,
) -> None:
    rng = random.Random(version)
    data = response(LIST, version, {"groups": [row(f"group-{n}" * n) for n in range(6)]})
    for end in range(len(data)):
        with pytest.raises(ProtocolError):
            run_steps_sync(decode_groups(data[:end], version, 1))
    for _ in range(300):
        broken = bytearray(data)
        broken[rng.randrange(len(broken))] ^= 1 << rng.randrange(8)
        try:
            result = run_steps_sync(decode_groups(bytes(broken), version, 1))
            oracle, _ = entity_reader(load_response_schema(LIST, version))(bytes(broken), 0)
        except ProtocolError, RequestError, ValueError:
            continue
        assert [(g.name, g.protocol) for g in result] == [
            (g.group_id, g.protocol_type) for g in oracle.groups
        ]


def test_classic_assignment_decoder_does_not_raise_on_corrupt_data() -> None:
    data = assignment(("orders", (0, 2)), ("payments", ()))
    assert read_assignment(data) == {"orders": (0, 2), "payments": ()}
    assert read_assignment(b"") == {}
    assert read_assignment(b"\0") is None
    rng = random.Random(1)
    for _ in range(500):
        broken = bytearray(data)
        broken[rng.randrange(len(broken))] = rng.randrange(256)
        result = read_assignment(bytes(broken[: rng.randrange(len(broken) + 1)]))
        assert result is None or isinstance(result, dict)


@pytest.mark.parametrize("version", range(7))
async def test_classic_group_members_are_described_in_every_version(version: int) -> None:
    member = {
        "member_id": "m-1",
        "group_instance_id": "i-1",
        "client_id": "app",
        "client_host": "/10.0.0.1",
        "member_assignment": assignment(("orders", (0, 2))),
    }
    body = {
        "groups": [
            {"group_id": "g", "group_state": "Stable", "protocol_type": "consumer", "protocol_data": "range",
             "members": [member]},
            {"group_id": "c", "group_state": "Stable", "protocol_type": "connect", "members": [member]},
            {"group_id": "no", "error_code": 30},
        ]
    }  # fmt: skip
    link = scripted(DESCRIBE, version, body)
    results = await describe_groups(link, GroupType.CLASSIC, ["g", "c", "no"])
    instance = "i-1" if version >= 4 else None
    expected = Member("m-1", instance, "app", "10.0.0.1", {"orders": (0, 2)})
    assert results["g"] == GroupDescription("g", "Stable", (expected,), "range")
    connect = results["c"]
    assert isinstance(connect, GroupDescription)
    assert connect.members[0].assigned is None
    assert isinstance(results["no"], AuthorizationError)
    assert "Describe on group no" in str(results["no"])
    assert list(link.sent[0].read().groups) == ["g", "c", "no"]


@pytest.mark.parametrize(
    ("kind", "api", "version"),
    [(GroupType.CONSUMER, CONSUMER, 0), (GroupType.CONSUMER, CONSUMER, 1), (GroupType.SHARE, SHARE, 1)],
)
async def test_descriptions_of_consumer_and_share_groups_include_member_assignments(
    kind: GroupType, api: int, version: int
) -> None:
    parts = {"topic_partitions": [{"topic_name": "orders", "partitions": [1, 3]}]}
    member = {"member_id": "m", "client_id": "app", "client_host": "/h", "assignment": parts,
              "target_assignment": {"topic_partitions": []}}  # fmt: skip
    body = {
        "groups": [
            {"group_id": "g", "group_state": "Stable", "assignor_name": "uniform", "members": [member]},
            {"group_id": "gone", "error_code": 69, "error_message": "Group gone not found."},
        ]
    }
    results = await describe_groups(scripted(api, version, body), kind, ["g", "gone"])
    seen = results["g"]
    assert isinstance(seen, GroupDescription)
    assert (seen.assignor, seen.members[0].assigned) == ("uniform", {"orders": (1, 3)})
    assert seen.reads("orders")
    assert seen.owners() == {("orders", 1): seen.members[0], ("orders", 3): seen.members[0]}
    assert str(results["gone"]) == "Group gone not found."


async def test_streams_member_is_assigned_the_source_topic_partitions_of_its_tasks() -> None:
    tasks = [{"subtopology_id": "0", "partitions": [1, 0]}, {"subtopology_id": "1", "partitions": [2]}]
    active = {"active_tasks": tasks, "standby_tasks": [], "warmup_tasks": []}
    member = {"member_id": "m", "client_id": "app", "assignment": active, "target_assignment": active}
    between = {"name": "app-repartition", "topic_configs": []}
    parts = [
        {"subtopology_id": "0", "source_topics": ["orders", "payments"]},
        {"subtopology_id": "1", "source_topics": [], "repartition_source_topics": [between]},
    ]
    group = {"group_id": "g", "group_state": "Stable", "members": [member]}
    assigned = []
    for topology in ({"epoch": 1, "subtopologies": parts}, {"epoch": 1, "subtopologies": None}, None):
        link = scripted(STREAMS, 0, {"groups": [{**group, "topology": topology}]})
        description = (await describe_groups(link, GroupType.STREAMS, ["g"]))["g"]
        assert isinstance(description, GroupDescription)
        assert description.is_live
        assigned.append(description.members[0].assigned)
    assert assigned == [{"orders": (0, 1), "payments": (0, 1), "app-repartition": (2,)}, None, None]


def offsets(name: str, *offsets: int) -> dict[str, Any]:
    parts = [{"partition_index": i, "committed_offset": offset} for i, offset in enumerate(offsets)]
    return {"topics": [{"name": name, "partitions": parts}]}


async def test_offsets_of_many_groups_are_fetched_in_one_request() -> None:
    body = {"groups": [{"group_id": "a", **offsets("t", 5, -1)}, {"group_id": "b", "error_code": 30}]}
    link = scripted(OFFSETS, 9, body)
    results = await fetch_offsets(link, ["a", "b"])
    assert results["a"] == {("t", 0): Committed(5)}
    assert isinstance(results["b"], AuthorizationError)
    (sent,) = link.sent
    assert [(group.group_id, group.topics) for group in sent.read().groups] == [("a", None), ("b", None)]


def test_list_groups_response_of_the_wrong_version_is_a_protocol_error() -> None:
    data = response(LIST, 2, {"groups": [{"group_id": "billing", "protocol_type": "consumer"}]})
    with pytest.raises(ProtocolError, match="left over"):
        run_steps_sync(decode_groups(data, 3, 1))


@pytest.mark.parametrize("version", range(2, 10))
def test_offset_fetch_decoder_agrees_with_the_kio_library_on_corrupt_responses_that_both_accept(
    version: int,
) -> None:
    rng = random.Random(version)
    topics = {"topics": [offsets(name, 5, -1, 7)["topics"][0] for name in ("orders", "payments")]}
    data = response(OFFSETS, version, {"groups": [{"group_id": "a", **topics}]} if version >= 8 else topics)
    whole = run_steps_sync(decode_offsets(data, version, "a"))
    assert whole == {
        "a": {(t, i): Committed(at) for t in ("orders", "payments") for i, at in ((0, 5), (2, 7))}
    }
    for end in range(len(data)):
        with pytest.raises(ProtocolError):
            run_steps_sync(decode_offsets(data[:end], version, "a"))
    for _ in range(300):
        broken = bytearray(data)
        broken[rng.randrange(len(broken))] ^= 1 << rng.randrange(8)
        try:
            result = run_steps_sync(decode_offsets(bytes(broken), version, "a"))
            oracle, _ = entity_reader(load_response_schema(OFFSETS, version))(bytes(broken), 0)
        except ProtocolError, SerialError, ValueError:
            continue
        for group in getattr(oracle, "groups", (oracle,)):
            one = result[getattr(group, "group_id", "a")]
            known = {
                (topic.name, part.partition_index): Committed(part.committed_offset)
                for topic in group.topics
                for part in topic.partitions
                if not part.error_code and part.committed_offset >= 0
            }
            assert isinstance(one, RequestError) if group.error_code else one == known


@pytest.mark.parametrize("version", range(2, 8))
async def test_offset_fetch_before_v8_sends_one_request_per_group(version: int) -> None:
    link = scripted(OFFSETS, version, offsets("t", 5), offsets("t", -1))
    results = await fetch_offsets(link, ["a", "b"], {"t": [0]})
    assert results == {"a": {("t", 0): Committed(5)}, "b": {}}
    assert [sent.read().group_id for sent in link.sent] == ["a", "b"]


@pytest.mark.parametrize(("version", "lag", "expected_lag"), [(0, 7, None), (1, 7, 7), (1, -1, None)])
async def test_share_group_start_offsets_and_lag_are_fetched(
    version: int, lag: int, expected_lag: int | None
) -> None:
    part = {"partition_index": 1, "start_offset": 12, "lag": lag}
    absent = {"partition_index": 2, "start_offset": -1}
    groups = [{"group_id": "s", "topics": [{"topic_name": "t", "partitions": [part, absent]}]},
              {"group_id": "no", "error_code": 30}]  # fmt: skip
    results = await fetch_share_offsets(scripted(SHARE_OFFSETS, version, {"groups": groups}), ["s", "no"])
    assert results["s"] == {("t", 1): Committed(12, expected_lag)}
    assert isinstance(results["no"], AuthorizationError)


@pytest.mark.parametrize(("code", "is_error"), [(15, True), (3, False), (29, False)])
async def test_share_offset_fetch_returns_an_error_if_the_share_coordinator_is_unavailable(
    code: int, is_error: bool
) -> None:
    parts = [{"partition_index": 0, "start_offset": -1, "error_code": code}]
    groups = [{"group_id": "s", "topics": [{"topic_name": "t", "partitions": parts}]}]
    offsets = await fetch_share_offsets(scripted(SHARE_OFFSETS, 0, {"groups": groups}), ["s"])
    assert isinstance(offsets["s"], RequestError) == is_error


@pytest.mark.parametrize("version", range(2, 10))
def test_offsets_are_decoded_with_any_mix_of_metadata_and_errors(version: int) -> None:
    dice = random.Random(version)
    codes = dice.choices((0, 0, 3), k=40)
    rows = [
        {
            "partition_index": n,
            "committed_offset": 7 * n,
            "metadata": dice.choice(("", None, "\0\0", "x")),
            "error_code": code,
        }
        for n, code in enumerate(codes)
    ]
    topics = [{"name": "t", "partitions": rows}]
    data = response(
        ApiKey.OFFSET_FETCH, version, {"topics": topics, "groups": [{"group_id": "a", "topics": topics}]}
    )
    expected = {("t", n): Committed(7 * n) for n, code in enumerate(codes) if not code}
    assert run_steps_sync(decode_offsets(data, version, "a")) == {"a": expected}
