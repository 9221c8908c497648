"""Request and response headers, and the ApiVersions response."""

import pytest

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.request_frames import API_VERSIONS, RawRequest, decode_versions
from ktui.adapters.common.errors import ProtocolError
from tests.adapters.client.connections.stub import versions_body


def test_non_flexible_request_header_has_no_tagged_fields() -> None:
    header = RawRequest(3, 8, b"body", is_flexible=False).build_request_header(7, "ktui").encode()
    assert header == bytes.fromhex("0003 0008 00000007 0004") + b"ktui"


def test_flexible_request_header_ends_with_empty_tagged_fields() -> None:
    header = RawRequest(3, 12, b"body", is_flexible=True).build_request_header(7, "ktui").encode()
    assert header == bytes.fromhex("0003 000c 00000007 0004") + b"ktui" + b"\0"


@pytest.mark.parametrize(
    ("api_key", "is_flexible", "header"),
    [
        (3, False, b"\0\0\0\x07"),
        (3, True, b"\0\0\0\x07\0"),
        (3, True, b"\0\0\0\x07\x02\x00\x01a\x05\x02bc"),
        (API_VERSIONS, True, b"\0\0\0\x07"),
    ],
    ids=["v0", "v1", "v1 with tags", "ApiVersions is always v0"],
)
def test_response_header_is_parsed_in_every_header_version(
    api_key: int, is_flexible: bool, header: bytes
) -> None:
    request = RawRequest(api_key, 3, b"", is_flexible=is_flexible)
    assert request.parse_response_header(header + b"\1the body") == (7, len(header))


def test_api_versions_response_is_decoded_into_a_version_range_per_api() -> None:
    assert decode_versions(versions_body({3: (0, 13), 18: (0, 4)})) == {
        3: VersionRange(0, 13),
        18: VersionRange(0, 4),
    }


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"\0\0\0",
        versions_body({}, error=35),
        versions_body({3: (0, 1)})[:-1],
        b"\0\0\xff\xff\xff\xff",
        b"\0\0\x7f\xff\xff\xff",
    ],
)
def test_malformed_api_versions_response_is_a_protocol_error(body: bytes) -> None:
    with pytest.raises(ProtocolError, match="ApiVersions"):
        decode_versions(body)


def test_bytes_after_the_api_versions_response_are_ignored() -> None:
    assert decode_versions(versions_body({3: (0, 1)}) + b"x") == {3: (0, 1)}
