import pytest

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.zookeeper.connection.wire import (
    NO_AUTH,
    NO_NODE,
    AddWatch,
    MultiRead,
    ZNode,
    build_multi_read_response,
    decode_children,
    decode_get_data,
    decode_nodes,
    decode_watch_path,
)
from tests.adapters.zookeeper.raw import got_data, got_names, multi_read_response

NODES = [
    ZNode(b'{"a":1}', 3, 10, 12, 0, 1_700_000_000_001, 13, 1_600_000_000_000),
    ZNode(b"", 0, 11, 11, 0, 7, 11),
]


def test_zookeeper_multi_read_is_encoded_as_get_data_operations_without_watches() -> None:
    # MultiOperationRecord: two getData (opcode 4) and the end marker, each after a MultiHeader.
    assert MultiRead(["/a", "/bc"], "/k").serialize() == bytes.fromhex(
        "00000004 00 ffffffff 00000004 2f6b2f61 00"
        "00000004 00 ffffffff 00000005 2f6b2f6263 00"
        "ffffffff 01 ffffffff"
    )


def test_zookeeper_add_watch_request_is_encoded_with_the_persistent_recursive_mode() -> None:
    assert AddWatch("/a").serialize() == bytes.fromhex("00000002 2f61 00000001")
    assert AddWatch("/a").deserialize(b"header" + b"\0\0\0\0", 6) == b"\0\0\0\0"


def test_zookeeper_watch_event_path_is_decoded() -> None:
    event = b"header" + bytes.fromhex("00000003 00000003 00000004 2f61c3a9")
    assert decode_watch_path(event, 6) == "/a\u00e9"
    with pytest.raises(ProtocolError, match="malformed"):
        decode_watch_path(event[:12], 6)


def test_znode_modification_time_is_converted_to_seconds() -> None:
    assert NODES[0].written_at == 1_700_000_000.001
    assert ZNode(b"").written_at is None


def test_zookeeper_multi_read_response_is_decoded_with_a_separate_error_code_per_znode() -> None:
    response = multi_read_response([NODES[0], NO_NODE, NODES[1], NO_AUTH])
    assert decode_nodes(response) == [
        NODES[0],
        ZNode(b"", error=NO_NODE),
        NODES[1],
        ZNode(b"", error=NO_AUTH),
    ]


def test_reply_header_is_stripped_from_a_zookeeper_multi_read_response() -> None:
    assert MultiRead([]).deserialize(b"header" + multi_read_response(NODES), 6) == multi_read_response(NODES)


TOO_LONG = b"\0\0\0\4\0\0\0\0\0\x7f\xff\xff\xff" + b"x" * 99


@pytest.mark.parametrize("broken", [b"\0" * 40, multi_read_response(NODES)[:60], TOO_LONG])
def test_malformed_zookeeper_multi_read_response_is_a_protocol_error(broken: bytes) -> None:
    with pytest.raises(ProtocolError, match="malformed"):
        decode_nodes(broken)


def test_separate_get_data_responses_can_be_combined_into_one_multi_read_response() -> None:
    assert decode_nodes(build_multi_read_response([got_data(NODES[0]), NO_NODE])) == [
        NODES[0],
        ZNode(b"", error=NO_NODE),
    ]
    assert decode_nodes(build_multi_read_response([])) == []


def test_zookeeper_get_data_response_is_decoded() -> None:
    assert decode_get_data(got_data(NODES[0])) == NODES[0]


def test_long_list_of_znode_children_can_be_decoded_in_batches() -> None:
    names = [f"topic-{number}" for number in range(25)]
    response = got_names(names)
    found = list[str]()
    offset = 4
    while more := decode_children(response, offset, 10)[0]:
        offset = decode_children(response, offset, 10)[1]
        found += more
    assert found == names
    assert decode_children(got_names([]))[0] == []
