"""Needles, the byte strings that every matching record contains, and a fast search for them before decoding."""

import os
import re
from functools import cache
from typing import Any, Final
lazy import ctypes

from ktui.adapters.records.filters.regex_literal import required_literal

_MIN_GLIBC_VERSION: Final = (2, 28)
_MIN_NATIVE_BYTES: Final = 1 << 14
"""The minimum size of a range for which calling `memmem` is worth the overhead."""
_MIN_NEEDLE_BYTES: Final = 3
"""The minimum length of a literal that is worth searching for before decoding."""
_LONG_NEEDLE_BYTES: Final = 64
"""The needle length from which `rfind` can be slow on data that resembles the needle."""


def is_surely_absent(data: bytes, needle: bytes, start: int, end: int) -> bool:
    """Return True if glibc's `memmem` shows that the needle is not in the range.

    False means that it is present or that no search ran. On typical record data, `memmem` is two to four times
    as fast as Python's search.
    """
    library = _load_glibc() if end - start >= _MIN_NATIVE_BYTES else None
    if library is None:
        return False

    if isinstance(data, bytearray):
        buffer = ctypes.c_char.from_buffer(data)
        address = ctypes.addressof(buffer)
    else:
        address = ctypes.cast(ctypes.c_char_p(data), ctypes.c_void_p).value or 0
    return library.memmem(address + start, end - start, needle, len(needle)) is None


@cache
def _load_glibc() -> Any:
    """Load glibc for `memmem`, or return None if it is missing or too old to be fast."""
    try:
        name, version = (os.confstr("CS_GNU_LIBC_VERSION") or "").split()
    except OSError, ValueError:  # ValueError means that the system does not know this name.
        return None
    if name != "glibc" or tuple(map(int, version.split(".")[:2])) < _MIN_GLIBC_VERSION:
        return None

    library = ctypes.CDLL(None)
    library.memmem.restype = ctypes.c_void_p
    library.memmem.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_char_p, ctypes.c_size_t]
    return library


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
    value = length << 1
    parts = bytearray()
    while value > 0x7F:
        parts.append(value & 0x7F | 0x80)
        value >>= 7
    parts.append(value)
    return bytes(parts)
