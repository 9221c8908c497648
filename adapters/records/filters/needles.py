"""Needles, the byte strings that every matching record contains, and a fast search for them before decoding."""

from __future__ import annotations

import re
from typing import Final

from ktui.adapters.records.filters.literal import required_literal
from ktui.adapters.records.filters.native_search import is_surely_absent

_MIN_NEEDLE_BYTES: Final = 3
"""The minimum length of a literal that is worth searching for before decoding."""
_LONG_NEEDLE_BYTES: Final = 64
"""The needle length from which `rfind` can be slow on data that resembles the needle."""


def find_last(data: bytes, needle: bytes, start: int, end: int) -> int:
    """Return the index of the last occurrence of a needle in a range, or -1.

    Python searches backwards in half the time that it searches forwards.
    """
    if is_surely_absent(data, needle, start, end):
        return -1
    if len(needle) >= _LONG_NEEDLE_BYTES and data.find(needle, start, end) < 0:
        return -1
    return data.rfind(needle, start, end)


def regex_needles(pattern: re.Pattern[str]) -> tuple[bytes, ...]:
    """Return the longest required literal of a regular expression as a needle, or nothing if it is too short."""
    if pattern.flags & re.IGNORECASE or pattern.flags & re.VERBOSE:
        return ()
    literal = required_literal(pattern.pattern).encode("utf-8", "surrogateescape")
    return (literal,) if len(literal) >= _MIN_NEEDLE_BYTES else ()


def encode_length(length: int) -> bytes:
    """Encode a length as a zigzag varint, as in Kafka's record format."""
    value, parts = length << 1, bytearray()
    while value > 0x7F:
        parts.append(value & 0x7F | 0x80)
        value >>= 7
    parts.append(value)
    return bytes(parts)
