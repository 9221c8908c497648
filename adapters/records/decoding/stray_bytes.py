"""Reads text in which a few bytes are not UTF-8, as when a producer writes Latin-1."""

import re
from collections.abc import Sequence
from typing import Final

from ktui.adapters.records.decoding.formats import has_binary_start, is_text
from ktui.adapters.records.decoding.plain import decode_text

_STRAY_BYTE: Final = re.compile("[\udc80-\udcff]")
_MAX_STRAY_SHARE: Final = 0.25


def has_stray_bytes(data: bytes) -> bool:
    """Return whether data is text with a few invalid bytes. Numbers and UUIDs can look like that by chance."""
    if len(data) <= 8 or (len(data) == 16 and not data.startswith(b'{"')):
        return False
    # Dropping the invalid bytes is slow, and would keep the control characters.
    if has_binary_start(data):
        return False
    valid = data.decode("utf-8", "ignore").encode()
    return 0 < len(data) - len(valid) <= _MAX_STRAY_SHARE * len(data) and is_text(valid)


def is_binary_key(key: bytes) -> bool:
    """Return whether a key is not text. Protobuf and Avro can start with bytes that pass for white space."""
    return key[:1] < b" " or not is_text(key)


def text_or_hex(data: bytes, *, is_value: bool) -> str:
    """Format undecoded data as text, or as `0x…` if it is not UTF-8. A value's stray bytes are escaped instead."""
    try:
        return data.decode()
    except UnicodeDecodeError:
        return decode_text(data) if is_value and has_stray_bytes(data) else f"0x{data.hex()}"


def texts_or_hex(column: Sequence[bytes], *, is_value: bool) -> list[str]:
    """Apply `text_or_hex` to a column."""
    try:
        return list(map(bytes.decode, column))
    except UnicodeDecodeError:
        return [text_or_hex(data, is_value=is_value) for data in column]


def repair_json(data: bytes) -> bytes:
    """Return JSON in which stray bytes are spelled as they are displayed, and any other data unchanged."""
    if data.isascii() or not has_stray_bytes(data):
        return data
    text = data.decode("utf-8", "surrogateescape")
    return _STRAY_BYTE.sub(lambda stray: rf"\\x{ord(stray[0]) & 0xFF:02x}", text).encode()
