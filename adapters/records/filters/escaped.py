"""The escaped forms of a text that different JSON libraries write.

Many libraries escape non-ASCII characters, and PHP also escapes slashes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

_REQUIRED_ESCAPES: Final = {'"': '\\"', "\\": r"\\", "\n": r"\n", "\r": r"\r", "\t": r"\t"}
_HTML_CHARACTERS: Final = "<>&='"


def escaped_variants(text: str) -> Iterable[str]:
    """Return the text followed by each distinct way that common JSON libraries escape it."""
    escapers = (
        str,
        _make_escaper(_REQUIRED_ESCAPES),
        _make_escaper(_REQUIRED_ESCAPES, numbers="04x"),  # Python, and many others
        _make_escaper({**_REQUIRED_ESCAPES, "/": r"\/"}, numbers="04x"),  # PHP
        _make_escaper(
            {**_REQUIRED_ESCAPES, **{char: f"\\u{ord(char):04x}" for char in _HTML_CHARACTERS}}
        ),  # Gson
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
