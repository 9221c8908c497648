"""The escaped forms of a text that different JSON libraries write.

Many libraries escape non-ASCII characters, and PHP also escapes slashes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

_ALWAYS: Final = {'"': '\\"', "\\": r"\\", "\n": r"\n", "\r": r"\r", "\t": r"\t"}
_OF_HTML: Final = "<>&='"


def forms_of(text: str) -> Iterable[str]:
    """Return the text followed by each distinct way that common JSON libraries escape it."""
    ways = (
        str,
        _written(_ALWAYS),
        _written(_ALWAYS, numbers="04x"),  # Python, and many others
        _written({**_ALWAYS, "/": r"\/"}, numbers="04x"),  # PHP
        _written({**_ALWAYS, **{sign: f"\\u{ord(sign):04x}" for sign in _OF_HTML}}),  # Gson
        _written(
            {"\\": r"\\", **{sign: f"\\u{ord(sign):04X}" for sign in "\"<>&'+`"}}, numbers="04X"
        ),  # .NET
    )
    return dict.fromkeys(way(text) for way in ways)


def _written(signs: dict[str, str], *, numbers: str = "") -> Callable[[str], str]:
    """Create a function that escapes text with the given replacements.

    `numbers` is the format spec for escapes of non-ASCII characters. If it is empty, they are not escaped.
    """

    def write(text: str) -> str:
        return "".join(signs.get(letter) or _letter(letter, numbers) for letter in text)

    return write


def _letter(letter: str, numbers: str) -> str:
    """Return the JSON Unicode escape of a non-ASCII character, or the character itself if it is ASCII or
    `numbers` is empty.
    """
    if letter.isascii() or not numbers:
        return letter
    units = letter.encode("utf-16-be", "surrogatepass")
    return "".join(
        f"\\u{int.from_bytes(units[at : at + 2], 'big'):{numbers}}" for at in range(0, len(units), 2)
    )
