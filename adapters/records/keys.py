"""Converts record keys typed by the user to the bytes that producers serialize them to."""

import struct
from enum import StrEnum
from uuid import UUID

from ktui.adapters.common.schema_ids import has_schema_prefix as has_schema_prefix


class KeyFormat(StrEnum):
    """The serialization format used to convert a typed key to bytes."""

    TEXT = "text"
    """UTF-8 text."""
    HEX = "hex"
    """Two hex digits per byte. Spaces and colons between bytes are allowed."""
    INT32 = "int32"
    """Four big-endian bytes, as written by Kafka's IntegerSerializer."""
    INT64 = "int64"
    """Eight big-endian bytes, as written by Kafka's LongSerializer."""
    FLOAT32 = "float32"
    """Four bytes, as written by Kafka's FloatSerializer."""
    FLOAT64 = "float64"
    """Eight bytes, as written by Kafka's DoubleSerializer."""
    UUID = "uuid"
    """A 36-character string, as written by Kafka's UUIDSerializer."""


def key_bytes(text: str, form: KeyFormat = KeyFormat.TEXT) -> bytes:
    """Serialize a typed key in the given format. Raises ValueError if the text is not valid for that format."""
    match form:
        case KeyFormat.TEXT:
            return text.encode("utf-8", "surrogateescape")
        case KeyFormat.HEX:
            return _parse_hex_key(text)
        case KeyFormat.INT32:
            return _pack_integer_key(text, ">i", 32)
        case KeyFormat.INT64:
            return _pack_integer_key(text, ">q", 64)
        case KeyFormat.FLOAT32:
            return _pack_float_key(text, ">f", 32)
        case KeyFormat.FLOAT64:
            return _pack_float_key(text, ">d", 64)
        case KeyFormat.UUID:
            try:
                return str(UUID(text)).encode()
            except ValueError:
                raise ValueError(f"key {text!r} is not a UUID") from None


def is_text_key(key: bytes) -> bool:
    """Return whether a serialized key appears to have been typed as text, that is, it contains no zero byte.

    Keys typed as numbers usually contain zero bytes, and keys typed as hex are already the exact bytes.
    """
    return b"\0" not in key


def _parse_hex_key(text: str) -> bytes:
    digits = text.strip().lower().removeprefix("0x").replace(":", "").replace("-", "").replace(" ", "")
    try:
        return bytes.fromhex(digits)
    except ValueError:
        raise ValueError(f"key {text!r} is not valid hex (two digits per byte)") from None


def _pack_integer_key(text: str, struct_format: str, bits: int) -> bytes:
    try:
        return struct.pack(struct_format, int(text))
    except ValueError, struct.error:
        raise ValueError(f"key {text!r} is not a {bits}-bit integer") from None


def _pack_float_key(text: str, struct_format: str, bits: int) -> bytes:
    try:
        return struct.pack(struct_format, float(text))
    except ValueError, OverflowError, struct.error:
        raise ValueError(f"key {text!r} is not a {bits}-bit float") from None
