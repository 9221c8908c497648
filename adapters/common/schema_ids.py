"""Recognizes the schema registry ID of a key or value, which is in its first bytes or in a header."""

from typing import Final

from ktui.adapters.common.decoded_text import RecordPart

MAGIC: Final = 0
PREFIX: Final = 5
"""The length of the prefix before the payload: a zero byte and the big-endian schema ID."""
ID_HEADERS: Final = {part: f"__{part}_schema_id" for part in RecordPart}


def has_schema_prefix(data: bytes) -> bool:
    """Return whether the data starts with the magic byte and a plausible schema ID.

    IDs are positive 32-bit integers, so a small number stored in eight bytes is not mistaken for a prefix.
    """
    return len(data) >= PREFIX and data[0] == MAGIC and data[1] < 0x80 and any(data[1:PREFIX])


def schema_id(data: bytes) -> int | None:
    """Return the schema ID from the data's prefix, or None if it has no such prefix."""
    return int.from_bytes(data[1:PREFIX], "big") if has_schema_prefix(data) else None


def type_reference(payload: bytes) -> bytes:
    """Return the type reference that Apicurio's serializers write instead of Protobuf message indexes, or empty
    bytes.

    The reference is a length-prefixed message whose only field is the type name. The name starts at the fourth
    byte.
    """
    is_reference = len(payload) > 3 and payload[1] == 0x0A and payload[0] == payload[2] + 2
    return payload[: payload[0] + 1] if is_reference and payload[3:4].isalpha() else b""
