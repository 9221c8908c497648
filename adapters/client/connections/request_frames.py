"""Any request at any version in the shape that the transport sends, its response as undecoded bytes."""

from __future__ import annotations

import struct
from collections.abc import Mapping
from io import SEEK_CUR, BytesIO
from typing import Final, NamedTuple

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.common.errors import ProtocolError

API_VERSIONS: Final = 18


class ResponseHeader(NamedTuple):
    """The header in front of a response's body."""

    correlation_id: int
    length: int
    """Bytes that it takes."""


class RawRequest:
    """A request body that is encoded already. Headers: Kafka protocol guide, "Request Header" and "Response Header".

    Request header v1, or v2 (with tagged fields) for flexible versions; response header v0, or v1 for flexible
    versions, but always v0 for ApiVersions (KIP-511). The method names are those that aiokafka's `send` calls.
    """

    __slots__ = ("api_key", "body", "is_flexible", "takes_memory", "version")

    def __init__(
        self, api_key: int, version: int, body: bytes, *, is_flexible: bool, takes_memory: bool = False
    ) -> None:
        self.api_key = api_key
        self.version = version
        self.body = body
        self.is_flexible = is_flexible
        self.takes_memory = takes_memory
        """Whether the response comes as the `bytearray` that it was received into: megabytes are not copied."""

    def prepare(self, versions: Mapping[int, tuple[int, int]]) -> RawRequest:
        return self

    def build_request_header(self, correlation_id: int, client_id: str) -> _Encoded:
        name = client_id.encode()
        header = struct.pack(
            f">hhih{len(name)}s", self.api_key, self.version, correlation_id, len(name), name
        )
        return _Encoded(header + b"\0" if self.is_flexible else header)

    def encode(self) -> bytes:
        return self.body

    def header_of(self, start: bytes) -> ResponseHeader:
        """Read the header of a response. Raises ValueError or struct.error for other bytes."""
        buffer = BytesIO(start)
        (correlation_id,) = struct.unpack(">i", buffer.read(4))
        if self.is_flexible and self.api_key != API_VERSIONS:
            for _ in range(_varint(buffer)):
                _varint(buffer)
                buffer.seek(_varint(buffer), SEEK_CUR)
        return ResponseHeader(correlation_id, buffer.tell())


class _Encoded(NamedTuple):
    data: bytes

    def encode(self) -> bytes:
        return self.data


def _varint(buffer: BytesIO) -> int:
    value = 0
    for shift in range(0, 35, 7):
        (byte,) = buffer.read(1)
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value
    raise ValueError("a varint is longer than five bytes")


def decode_versions(body: bytes) -> dict[int, VersionRange]:
    """ApiVersions v0: int16 error, then an array of three int16. Raises ProtocolError."""
    try:
        error, count = struct.unpack_from(">hi", body)
        if error:
            raise ProtocolError(f"ApiVersions failed with error {error}")
        if count < 0 or len(body) != 6 + 6 * count:
            raise ProtocolError("malformed ApiVersions response")
        return {key: VersionRange(low, high) for key, low, high in struct.iter_unpack(">hhh", body[6:])}
    except struct.error as error_:
        raise ProtocolError("truncated ApiVersions response") from error_
