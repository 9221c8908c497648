"""Finds out whether a search asks for a form that ktui does not search by default."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final, Protocol

_BYTE_NOTATION: Final = re.compile(rb"\A0x|\\x[0-9a-f]{2}")
_BYTE_NOTATION_IN_REGEX: Final = re.compile(r"(?<!\w)0x|\\\\x")
_HASH: Final = re.compile(rb"(?=.*[a-f])[0-9a-f]{8,}|\d{16,}")


class _Search(Protocol):
    @property
    def needles(self) -> tuple[bytes, ...]: ...


def is_hash(text: bytes) -> bool:
    """Return whether text consists of lowercase hexadecimal digits that are too many to occur by chance."""
    return _HASH.fullmatch(text) is not None


def uses_byte_notation(search: _Search) -> bool:
    r"""Return whether a search is written as ktui prints bytes: with `0x`, with `\x00`, or as a long hash."""
    if any(map(is_hash, search.needles)):
        return True
    if (pattern := getattr(search, "pattern", None)) is not None:
        return _BYTE_NOTATION_IN_REGEX.search(pattern.pattern) is not None
    return any(map(_BYTE_NOTATION.search, search.needles))


@lru_cache(maxsize=256)
def whole_number_pattern(text: bytes) -> re.Pattern[bytes]:
    """Return a pattern for the text where it is not a part of a longer number."""
    literal = re.escape(text)
    # A pattern that starts with a literal is searched much faster.
    return re.compile(
        literal + rb"(?!\d)" * text[-1:].isdigit() + rb"(?<!\d%b)" % literal * text[:1].isdigit()
    )
