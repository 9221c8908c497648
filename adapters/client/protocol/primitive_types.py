"""Reads Kafka's primitive types from bytes, including the flexible forms of KIP-482.

Every reader may raise IndexError, struct.error or ValueError on malformed bytes. `decoding` converts those to
ProtocolError.
"""

import logging
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache
from typing import Final

from ktui.adapters.common.errors import ProtocolError

log = logging.getLogger(__name__)

_INT16: Final = struct.Struct(">h")
_INT32: Final = struct.Struct(">i")
_INT64: Final = struct.Struct(">q")
_MAX_VARINT_BYTES: Final = 5
"""The maximum size of a 32-bit varint."""


@contextmanager
def decoding(what: str) -> Iterator[None]:
    """Convert parsing errors inside the block to a ProtocolError that names the request `what`."""
    try:
        yield
    except (IndexError, struct.error, ValueError, OverflowError) as error:
        raise ProtocolError(f"{what}: malformed response ({error})") from error


@lru_cache(maxsize=16)
def log_trailing_bytes(count: int) -> None:
    """Log that bytes followed a complete response. The cache keeps every poll from logging that again."""
    log.info("ignoring %d trailing %s after a complete response", count, "byte" if count == 1 else "bytes")


def uvarint(data: bytes, position: int) -> tuple[int, int]:
    """Read an unsigned varint, and return it with the position after it."""
    value = shift = 0
    for _ in range(_MAX_VARINT_BYTES):
        byte = data[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value, position
        shift += 7
    raise ValueError("a varint is too long")


def skip_tagged_fields(data: bytes, position: int) -> int:
    """Skip a struct's tagged fields, and return the position after them."""
    tags, position = uvarint(data, position)
    for _ in range(tags):
        _, position = uvarint(data, position)
        size, position = uvarint(data, position)
        position += size
        if position > len(data):
            raise ValueError("a tagged field is truncated")
    return position


class WireReader:
    """A sequential reader of Kafka's primitive types. `position` is where the next field starts."""

    __slots__ = ("_has_invalid_null", "data", "is_flexible", "position")

    def __init__(self, data: bytes, *, is_flexible: bool, position: int = 0) -> None:
        self.data = data
        self.is_flexible = is_flexible
        self.position = position
        self._has_invalid_null = False

    def _read_int(self, form: struct.Struct) -> int:
        """Read one fixed-size integer and advance past it."""
        value: int = form.unpack_from(self.data, self.position)[0]
        self.position += form.size
        return value

    def int16(self) -> int:
        """Read a signed 16-bit integer."""
        return self._read_int(_INT16)

    def int32(self) -> int:
        """Read a signed 32-bit integer."""
        return self._read_int(_INT32)

    def int64(self) -> int:
        """Read a signed 64-bit integer."""
        return self._read_int(_INT64)

    def boolean(self) -> bool:
        """Read a one-byte boolean."""
        value = self.data[self.position]
        self.position += 1
        return value != 0

    def string(self) -> str:
        """Read a string. Raises ValueError if it is null."""
        text = self.nullable_string()
        if text is None:
            raise ValueError("a required string is null")
        return text

    def nullable_string(self) -> str | None:
        """Read a string, or return None if it is null."""
        if self.is_flexible:
            length, self.position = uvarint(self.data, self.position)
            length -= 1
        else:
            length = self.int16()
        if length < 0:
            return None
        return self.take(length).decode()

    def take(self, length: int) -> bytes:
        """Read `length` raw bytes. Raises ValueError if fewer remain."""
        end = self.position + length
        if end > len(self.data):
            raise ValueError("the response is truncated")
        part = self.data[self.position : end]
        self.position = end
        return part

    def array_length(self, *, item_bytes: int, is_nullable: bool = False) -> int:
        """Read an array's length, counting null as 0.

        Raises ValueError if that many entries of at least `item_bytes` each cannot fit in the remaining data.
        """
        if self.is_flexible:
            length, self.position = uvarint(self.data, self.position)
            length -= 1
        else:
            length = self.int32()
        if length < 0:
            self._has_invalid_null |= not is_nullable
            length = 0
        if length * item_bytes > len(self.data) - self.position:
            raise ValueError("an array is truncated")
        return length

    def tags(self) -> None:
        """Skip the tagged fields that end a struct. Non-flexible versions have none."""
        if self.is_flexible:
            self.position = skip_tagged_fields(self.data, self.position)

    def end(self) -> None:
        """Raise ValueError unless all bytes have been read."""
        if self.position != len(self.data):
            raise ValueError(f"{len(self.data) - self.position} bytes are left over")

    def end_response(self) -> None:
        """Finish reading a response. Trailing bytes are ignored, as other Kafka clients ignore them.

        After a null in place of a required array they raise ValueError, because they are probably the entries.
        """
        if self.position > len(self.data):
            raise ValueError("the response is truncated")
        if self._has_invalid_null:
            self.end()
        elif self.position < len(self.data):
            log_trailing_bytes(len(self.data) - self.position)


_ONE_BYTE_VARINTS: Final = [bytes((value,)) for value in range(0x80)]


def uvarint_bytes(value: int) -> bytes:
    """Encode an integer as an unsigned varint."""
    if value < 0x80:
        return _ONE_BYTE_VARINTS[value]
    parts = bytearray()
    while value > 0x7F:
        parts.append(value & 0x7F | 0x80)
        value >>= 7
    parts.append(value)
    return bytes(parts)
