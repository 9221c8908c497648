"""Finds out whether a search asks for a form that ktui does not search by default."""

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Final

_BYTE_NOTATION: Final = re.compile(rb"\A0x|\\x[0-9a-f]{2}")
_BYTE_NOTATION_IN_REGEX: Final = re.compile(r"(?<!\w)0x|\\\\x")
_HASH: Final = re.compile(rb"(?=.*[a-f])[0-9a-f]{8,}|\d{16,}")
_NUMERIC: Final = re.compile(rb"""[-+.,:/ \deTZ]*|0[xX].*|.*[=(\[{"\\].*""", re.DOTALL)
"""Digits with the punctuation of a number or a time, bytes, or syntax that may surround a number."""
_DIGITS_IN_REGEX: Final = re.compile(r"[-\d.\[\\]")


def may_mean_number(text: bytes, pattern: re.Pattern[str] | None = None) -> bool:
    """Return whether the user may mean a stored number by this text. If not, a number is a certain non-match.

    For a regular expression, `text` is what every match contains, and may be empty.
    """
    if pattern is not None and not text:
        return _DIGITS_IN_REGEX.search(pattern.pattern) is not None
    return _NUMERIC.fullmatch(text) is not None


def is_hash(text: bytes) -> bool:
    """Return whether text consists of lowercase hexadecimal digits that are too many to occur by chance."""
    return _HASH.fullmatch(text) is not None


def has_byte_notation(needles: Sequence[bytes], pattern: re.Pattern[str] | None) -> bool:
    r"""Return whether a search is written as ktui prints bytes: with `0x`, with `\x00`, or as a long hash."""
    if any(map(is_hash, needles)):
        return True
    if pattern is not None:
        return _BYTE_NOTATION_IN_REGEX.search(pattern.pattern) is not None
    return any(map(_BYTE_NOTATION.search, needles))


@lru_cache(maxsize=256)
def whole_number_pattern(text: bytes) -> re.Pattern[bytes]:
    """Return a pattern for the text where it is not a part of a longer number."""
    literal = re.escape(text)
    # A pattern that starts with a literal is searched much faster.
    return re.compile(
        literal + rb"(?!\d)" * text[-1:].isdigit() + rb"(?<!\d%b)" % literal * text[:1].isdigit()
    )
