"""Requests encoded with kio: version negotiation and malformed responses."""

import os
import random
import subprocess
import sys
from pathlib import Path

import pytest

import ktui
from ktui.adapters.client.connections.codec import ApiKey, exchange, get_codec, negotiate_version, supports
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.error_codes import error_code_name
from ktui.adapters.client.protocol.response_check import check_lengths
from ktui.adapters.common.errors import NotSupportedError, ProtocolError
from tests.adapters.client.connections.scripted_link import ScriptedLink, response, scripted


def link(lowest: int, highest: int, api: ApiKey = ApiKey.DESCRIBE_CLUSTER) -> ScriptedLink:
    return ScriptedLink({api: VersionRange(lowest, highest)}, [])


@pytest.mark.parametrize(
    ("offered", "bounds", "agreed"), [((0, 9), (0, None), 2), ((0, 1), (0, None), 1), ((0, 9), (0, 1), 1)]
)
async def test_negotiate_version_picks_the_highest_common_version(
    offered: tuple[int, int], bounds: tuple[int, int | None], agreed: int
) -> None:
    lowest, highest = bounds
    version = await negotiate_version(link(*offered), ApiKey.DESCRIBE_CLUSTER, lowest=lowest, highest=highest)
    assert version == agreed


async def test_version_negotiation_error_shows_the_brokers_and_ktuis_version_ranges() -> None:
    with pytest.raises(NotSupportedError, match="supports versions 7 to 9, but ktui requires 0 to 2"):
        await negotiate_version(link(7, 9), ApiKey.DESCRIBE_CLUSTER)
    with pytest.raises(NotSupportedError):
        await negotiate_version(link(0, 1), ApiKey.DESCRIBE_CLUSTER, lowest=2)


async def test_api_support_check_returns_false_if_the_broker_lacks_the_api_or_version() -> None:
    with pytest.raises(NotSupportedError, match="does not support DescribeQuorum"):
        await negotiate_version(link(0, 1), ApiKey.DESCRIBE_QUORUM)
    assert not await supports(link(0, 1), ApiKey.DESCRIBE_QUORUM)
    assert await supports(link(0, 1), ApiKey.DESCRIBE_CLUSTER, 1)
    assert not await supports(link(0, 1), ApiKey.DESCRIBE_CLUSTER, 2)


async def test_request_encoder_omits_fields_that_the_api_version_lacks() -> None:
    peer = scripted(60, 0, {"cluster_id": "c"})
    decoded = await exchange(
        peer, ApiKey.DESCRIBE_CLUSTER, {"include_fenced_brokers": True, **_WITHOUT_PERMISSIONS}
    )
    assert decoded.cluster_id == "c"
    assert peer.sent[0].is_flexible
    assert not hasattr(peer.sent[0].read(), "include_fenced_brokers")


_WITHOUT_PERMISSIONS = {"include_cluster_authorized_operations": False}
SAMPLES = [
    (
        18,
        4,
        {
            "api_keys": [{"api_key": 1, "max_version": 3}],
            "supported_features": [{"name": "f", "max_version": 2}],
        },
    ),
    (20, 4, {"responses": [{"name": "a"}]}),
    (32, 2, {"results": [{"resource_name": "a", "configs": [{"name": "k", "value": "v"}]}]}),
    (32, 4, {"results": [{"resource_name": "a", "configs": [{"name": "k", "value": None}]}]}),
    (46, 0, {"topics": [{"name": "t", "partitions": [{"replicas": (1, 2)}]}]}),
    (
        55,
        2,
        {
            "topics": [{"partitions": [{"current_voters": [{"replica_id": 1}]}]}],
            "nodes": [{"listeners": [{}]}],
        },
    ),
    (75, 0, {"topics": [{"partitions": [{"isr_nodes": (1,)}]}], "next_cursor": {"topic_name": "t"}}),
]


@pytest.mark.parametrize(("api_key", "version", "values"), SAMPLES)
def test_valid_responses_decode_and_truncated_responses_are_rejected(
    api_key: int, version: int, values: dict[str, object]
) -> None:
    codec = get_codec(ApiKey(api_key), version)
    data = response(api_key, version, values)
    codec.decode(data)
    for end in range(len(data)):
        with pytest.raises(ProtocolError):
            codec.decode(data[:end])
    assert codec.decode(data + b"\0") == codec.decode(data)


@pytest.mark.parametrize("api", [ApiKey.LIST_PARTITION_REASSIGNMENTS, ApiKey.DESCRIBE_ACLS])
def test_response_is_rejected_if_bytes_are_left_over_after_an_unexpected_null_array(api: ApiKey) -> None:
    """The first API has a hand-written decoder, and kio reads the second."""
    codec = get_codec(api, 2 if api is ApiKey.DESCRIBE_ACLS else 0)
    with_null_array = bytes(9)
    codec.decode(with_null_array)
    with pytest.raises(ProtocolError, match="left over"):
        codec.decode(with_null_array + b"\x07orders")


def test_response_decoder_accepts_trailing_bytes_after_a_nullable_array() -> None:
    codec = get_codec(ApiKey.DESCRIBE_CLIENT_QUOTAS, 1)
    with_null_entries = bytes(9)
    assert codec.decode(with_null_entries + b"\0").entries is None


@pytest.mark.parametrize(("api_key", "version", "values"), SAMPLES)
def test_corrupted_responses_decode_or_raise_a_protocol_error(
    api_key: int, version: int, values: dict[str, object]
) -> None:
    codec = get_codec(ApiKey(api_key), version)
    data = response(api_key, version, values)
    rng = random.Random(api_key)
    refused = 0
    for _ in range(400):
        broken = bytearray(data)
        broken[rng.randrange(len(broken))] = rng.choice((0, 1, 0x7F, 0x80, 0xFF, rng.randrange(256)))
        try:
            codec.decode(bytes(broken))
        except ProtocolError:
            refused += 1
    assert 0 < refused < 400


def test_huge_array_count_is_a_protocol_error_rather_than_a_crash() -> None:
    codec = get_codec(ApiKey.DELETE_TOPICS, 1)
    with pytest.raises(ProtocolError, match="truncated"):
        codec.decode(bytes(4) + b"\x7f\xff\xff\xff")


@pytest.mark.parametrize("code", [999, 10_005, -7])
def test_unknown_error_code_is_decoded_as_a_number(code: int) -> None:
    topic = b"\0\x01a" + code.to_bytes(2, "big", signed=True)
    decoded = get_codec(ApiKey.DELETE_TOPICS, 1).decode(bytes(4) + (1).to_bytes(4, "big") + topic)
    assert (decoded.responses[0].name, int(decoded.responses[0].error_code)) == ("a", code)
    assert error_code_name(decoded.responses[0].error_code) == f"ERROR_{code}"


def test_length_check_rejects_a_response_that_is_one_byte_shorter_than_its_schema_requires() -> None:
    from kio.schema.delete_topics.v1.response import DeleteTopicsResponse

    check_lengths(DeleteTopicsResponse, bytes(8))
    check_lengths(DeleteTopicsResponse, bytes(9))
    with pytest.raises(ValueError, match="truncated"):
        check_lengths(DeleteTopicsResponse, bytes(7))


@pytest.mark.slow
def test_importing_a_request_module_does_not_import_the_kio_library() -> None:
    code = "import sys, ktui.adapters.client.requests.describe_quorum; print('kio' in sys.modules)"
    path = os.environ | {"PYTHONPATH": str(Path(ktui.__file__).parents[1])}
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, env=path)
    assert done.stdout.strip() == "False"
