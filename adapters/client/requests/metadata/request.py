"""Sends Metadata (3) requests that can never auto-create a topic."""

import struct
from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from ktui.adapters.client.requests.metadata.layout import HIGHEST, LOWEST, metadata_layout
from ktui.adapters.common.errors import VersionMismatchError
from ktui.frozen import frozen

API_KEY: Final = 3
_FIRST_WITHOUT_AUTO_CREATE: Final = 4
"""The first version in which a request can forbid the auto-creation of the topics that it names."""
_NO_ID: Final = bytes(16)
_NO_TAGS: Final = b"\0"


@frozen
class RawMetadata:
    """An undecoded Metadata response and its version."""

    version: int
    data: bytes


async def fetch_metadata(
    link: Link, topics: Sequence[str] | None, *, include_operations: bool = False
) -> RawMetadata:
    """Request metadata for these topics, for all topics if None, or only for the brokers if empty."""
    offered = (await link.versions()).get(API_KEY)
    if offered is None:
        raise error_for_code(ErrorCode.MISMATCHED_ENDPOINT_TYPE, "the node is a controller, not a broker")
    version = min(HIGHEST, offered.highest)
    if version < max(LOWEST, offered.lowest):
        raise VersionMismatchError(
            f"Metadata: the broker supports versions {offered.lowest} to {offered.highest}, but ktui requires "
            f"{LOWEST} to {HIGHEST}"
        )
    body = encode_metadata(version, topics, include_operations=include_operations)
    is_flexible = metadata_layout(version).is_flexible
    return RawMetadata(version, await link.request(API_KEY, version, body, is_flexible=is_flexible))


def encode_metadata(version: int, topics: Sequence[str] | None, *, include_operations: bool = False) -> bytes:
    """Encode the body of a Metadata request.

    Raises NotSupportedError for named topics below version 4, where the broker might auto-create them.
    """
    if topics and version < _FIRST_WITHOUT_AUTO_CREATE:
        raise VersionMismatchError(
            f"requesting metadata by topic name requires Metadata version {_FIRST_WITHOUT_AUTO_CREATE}, because older "
            "versions may create the topic"
        )
    layout = metadata_layout(version)
    parts = [_encode_array_length(None if topics is None else len(topics), is_flexible=layout.is_flexible)]
    for name in topics or ():
        text = name.encode()
        if layout.has_topic_id:
            parts.append(_NO_ID)
        if layout.is_flexible:
            parts += (uvarint_bytes(len(text) + 1), text, _NO_TAGS)
        else:
            parts += (struct.pack(">h", len(text)), text)
    if version >= _FIRST_WITHOUT_AUTO_CREATE:
        parts.append(b"\0")
    if layout.has_cluster_operations:
        parts.append(bytes([include_operations]))
    if layout.has_topic_operations:
        parts.append(bytes([include_operations]))
    if layout.is_flexible:
        parts.append(_NO_TAGS)
    return b"".join(parts)


def _encode_array_length(length: int | None, *, is_flexible: bool) -> bytes:
    """Encode an array's length, or null for None."""
    if is_flexible:
        return uvarint_bytes(0 if length is None else length + 1)
    return struct.pack(">i", -1 if length is None else length)
