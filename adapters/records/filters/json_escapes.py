"""The ways in which JSON libraries escape text. Many escape non-ASCII characters, and PHP also escapes slashes."""

import json
import re
from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import Final

from ktui.adapters.common.parsing.safe_regex import safe_search

_REQUIRED_ESCAPES: Final = {'"': '\\"', "\\": r"\\", "\n": r"\n", "\r": r"\r", "\t": r"\t"}
_ESCAPES: Final = re.compile(r'(?:\\(?:u[0-9a-fA-F]{4}|["\\/bfnrt]))+')
_ONLY_WORDS: Final = re.compile(r"(?:\(\?i\))?[-\w |^$()]*", re.ASCII)


def search_with_escapes(pattern: re.Pattern[str], text: str) -> bool:
    """Return whether a pattern matches the text as it is stored, or without JSON's escapes."""
    if safe_search(pattern, text):
        return True
    if "\\" not in text or not _may_match_escapes(pattern):
        return False
    return safe_search(pattern, _ESCAPES.sub(lambda run: json.loads(f'"{run[0]}"'), text))


@lru_cache(maxsize=64)
def _may_match_escapes(pattern: re.Pattern[str]) -> bool:
    return _ONLY_WORDS.fullmatch(pattern.pattern) is None


def escaped_variants(text: str) -> Iterable[str]:
    """Return the text followed by each distinct way that common JSON libraries escape it."""
    escapers = (
        str,
        _make_escaper(_REQUIRED_ESCAPES),
        _make_escaper(_REQUIRED_ESCAPES, numbers="04x"),  # Python, and many others
        _make_escaper({**_REQUIRED_ESCAPES, "/": r"\/"}, numbers="04x"),  # PHP
        _make_escaper({**_REQUIRED_ESCAPES, **{char: f"\\u{ord(char):04x}" for char in "<>&='"}}),  # Gson
        _make_escaper({**_REQUIRED_ESCAPES, **{char: f"\\u{ord(char):04x}" for char in "<>&"}}),  # Go
        _make_escaper(
            {"\\": r"\\", **{char: f"\\u{ord(char):04X}" for char in "\"<>&'+`"}}, numbers="04X"
        ),  # .NET
    )
    return dict.fromkeys(escape(text) for escape in escapers)


def _make_escaper(replacements: dict[str, str], *, numbers: str = "") -> Callable[[str], str]:
    """Create a function that escapes text with the given replacements.

    `numbers` is the format spec for escapes of non-ASCII characters. If it is empty, they are not escaped.
    """

    def write(text: str) -> str:
        return "".join(replacements.get(char) or _escape_non_ascii(char, numbers) for char in text)

    return write


def _escape_non_ascii(char: str, numbers: str) -> str:
    """Return the JSON Unicode escape of a non-ASCII character, or the character itself if it is ASCII or
    `numbers` is empty.
    """
    if char.isascii() or not numbers:
        return char
    units = char.encode("utf-16-be", "surrogatepass")
    return "".join(
        f"\\u{int.from_bytes(units[index : index + 2], 'big'):{numbers}}" for index in range(0, len(units), 2)
    )
