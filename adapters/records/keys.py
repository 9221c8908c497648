"""Keys as people write them, to the bytes that producers make of them."""

from __future__ import annotations

import struct
from enum import StrEnum
from uuid import UUID

from ktui.adapters.common.schema_ids import has_schema_prefix as has_schema_prefix


class KeyFormat(StrEnum):
    """How the text of a key becomes bytes."""

    TEXT = "text"
    """UTF-8."""
    HEX = "hex"
    """Two digits a byte; spaces and colons between bytes are allowed."""
    INT32 = "int32"
    """Four bytes, big-endian, as Kafka's IntegerSerializer."""
    INT64 = "int64"
    """Eight bytes, big-endian, as Kafka's LongSerializer."""
    FLOAT32 = "float32"
    """Four bytes, as Kafka's FloatSerializer."""
    FLOAT64 = "float64"
    """Eight bytes, as Kafka's DoubleSerializer."""
    UUID = "uuid"
    """Text of 36 characters, as Kafka's UUIDSerializer writes it."""


def key_bytes(text: str, form: KeyFormat = KeyFormat.TEXT) -> bytes:
    """The bytes of a key; ValueError with a sentence for a text that has not this form."""
    match form:
        case KeyFormat.TEXT:
            return text.encode("utf-8", "surrogateescape")
        case KeyFormat.HEX:
            return _hex(text)
        case KeyFormat.INT32:
            return _integer(text, ">i", 32)
        case KeyFormat.INT64:
            return _integer(text, ">q", 64)
        case KeyFormat.FLOAT32:
            return _float(text, ">f", 32)
        case KeyFormat.FLOAT64:
            return _float(text, ">d", 64)
        case KeyFormat.UUID:
            try:
                return str(UUID(text)).encode()
            except ValueError:
                raise ValueError(f"key {text!r} is not a UUID") from None


def is_text(key: bytes) -> bool:
    """Whether it was typed as text, and not as a number or bytes: those hold zeros, or were told as they are."""
    return b"\0" not in key


def _hex(text: str) -> bytes:
    digits = text.removeprefix("0x").replace(":", "").replace(" ", "")
    try:
        return bytes.fromhex(digits)
    except ValueError:
        raise ValueError(f"key {text!r} is not valid hex (two digits per byte)") from None


def _integer(text: str, form: str, bits: int) -> bytes:
    try:
        return struct.pack(form, int(text))
    except (ValueError, struct.error):
        raise ValueError(f"key {text!r} is not a {bits}-bit integer") from None


def _float(text: str, form: str, bits: int) -> bytes:
    try:
        return struct.pack(form, float(text))
    except (ValueError, OverflowError, struct.error):
        raise ValueError(f"key {text!r} is not a {bits}-bit float") from None
