"""What says that a key or a value was written by a schema of a registry: its first bytes, or a header."""

from __future__ import annotations

from typing import Final

from ktui.adapters.common.decoded_text import RecordPart

MAGIC: Final = 0
PREFIX: Final = 5
"""Bytes before the content: a zero and the schema's id (big-endian)."""
ID_HEADERS: Final = {part: f"__{part}_schema_id" for part in RecordPart}


def has_schema_prefix(data: bytes) -> bool:
    """Registries count from 1, in Java's int: a small number in eight bytes has no id."""
    return len(data) >= PREFIX and data[0] == MAGIC and data[1] < 0x80 and any(data[1:PREFIX])


def schema_id(data: bytes) -> int | None:
    """The id at their beginning; None: they do not begin as if a schema was used."""
    return int.from_bytes(data[1:PREFIX], "big") if has_schema_prefix(data) else None


def type_reference(payload: bytes) -> bytes:
    """What Apicurio's serializers write where the path of a message would be; empty: it does not begin so.

    It is the length of a message whose one field is the name of the type. The name begins at the fourth byte.
    """
    is_one = len(payload) > 3 and payload[1] == 0x0A and payload[0] == payload[2] + 2
    return payload[: payload[0] + 1] if is_one and payload[3:4].isalpha() else b""
