"""Wraps an encoded request of any API and version for the transport, which returns the response undecoded."""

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
    """The size of the header in bytes."""


class RawRequest:
    """A request whose body is already encoded, with the methods that aiokafka's `send` calls.

    The request header is v1, or v2 (with tagged fields) for flexible versions. The response header is v0, or v1
    for flexible versions, but always v0 for ApiVersions (KIP-511). See "Request Header" and "Response Header"
    in the Kafka protocol guide.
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
        """Whether to return the response in the `bytearray` that received it, which avoids copying megabytes."""

    def prepare(self, versions: Mapping[int, tuple[int, int]]) -> RawRequest:
        """Return the request unchanged. aiokafka calls this to select a version, which is already fixed here."""
        return self

    def build_request_header(self, correlation_id: int, client_id: str) -> _EncodedHeader:
        """Return the encoded request header."""
        name = client_id.encode()
        header = struct.pack(
            f">hhih{len(name)}s", self.api_key, self.version, correlation_id, len(name), name
        )
        return _EncodedHeader(header + b"\0" if self.is_flexible else header)

    def encode(self) -> bytes:
        return self.body

    def parse_response_header(self, start: bytes) -> ResponseHeader:
        """Parse the header from the first bytes of the response. Raises ValueError or struct.error if malformed."""
        buffer = BytesIO(start)
        (correlation_id,) = struct.unpack(">i", buffer.read(4))
        if self.is_flexible and self.api_key != API_VERSIONS:
            for _ in range(_read_uvarint(buffer)):
                _read_uvarint(buffer)
                buffer.seek(_read_uvarint(buffer), SEEK_CUR)
        return ResponseHeader(correlation_id, buffer.tell())


class _EncodedHeader(NamedTuple):
    """An encoded request header, with the `encode` method that aiokafka expects."""

    data: bytes

    def encode(self) -> bytes:
        return self.data


def _read_uvarint(buffer: BytesIO) -> int:
    """Read an unsigned varint of up to five bytes."""
    value = 0
    for shift in range(0, 35, 7):
        (byte,) = buffer.read(1)
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value
    raise ValueError("a varint is longer than five bytes")


def decode_versions(body: bytes) -> dict[int, VersionRange]:
    """Decode an ApiVersions v0 response into version ranges by API key. Raises ProtocolError."""
    try:
        error, count = struct.unpack_from(">hi", body)
        if error:
            raise ProtocolError(f"ApiVersions failed with error {error}")
        end = 6 + 6 * count
        if count < 0 or len(body) < end:
            raise ProtocolError("malformed ApiVersions response")
        return {key: VersionRange(low, high) for key, low, high in struct.iter_unpack(">hhh", body[6:end])}
    except struct.error as error_:
        raise ProtocolError("truncated ApiVersions response") from error_
