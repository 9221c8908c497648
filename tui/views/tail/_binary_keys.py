"""Shortens undecoded keys that start with zeros, such as Avro keys without a registry, to the part that differs."""

from __future__ import annotations

import re
from typing import Final

from ktui.tui.text.sanitise import safe
from ktui.widgets.text.fitting import ELLIPSIS, text_width

LEADING_ZEROS: Final = ("\0\0", r"\x00\x00", "0x0000")
"""The start of such a key, in each form in which it is shown."""
_MAX_SHARED_LENGTH: Final = 128
_END_WIDTH: Final = 6
_ESCAPE_LENGTH: Final = len(r"\x00")
_ESCAPE_OR_CHARACTER: Final = re.compile(r"\\x[0-9a-f]{2}|.")


class SharedKeyStarts:
    """The start that all keys seen so far share, for each form. It only shrinks, so that the column stays steady."""

    def __init__(self) -> None:
        self._starts: dict[str, str] = {}

    @property
    def layout(self) -> tuple[str, ...]:
        return tuple(self._starts.values())

    def add(self, key: str) -> None:
        """Take a key into account. It must have `LEADING_ZEROS`."""
        start = self._starts.get(key[:2])
        if start is None or not key.startswith(start):
            self._starts[key[:2]] = _common_start(start or key[:_MAX_SHARED_LENGTH], key)

    def shorten(self, key: str, width: int) -> str:
        """Cut as much of the shared start as necessary, and then the middle. An escape is never split."""
        if len(key) > (most := _MAX_SHARED_LENGTH + _ESCAPE_LENGTH * width) * 2:
            key = key[:most] + key[-most:]
        pieces = _ESCAPE_OR_CHARACTER.findall(shown := safe(key))
        excess = text_width(shown) - width
        if excess <= 0:
            return shown
        shared = len(safe(_common_start(self._starts.get(key[:2], key), key)))
        first = dropped = 0
        while dropped <= excess and first < len(pieces) and dropped + len(pieces[first]) <= shared:
            dropped += len(pieces[first])
            first += 1
        rest = pieces[first:]
        if text_width("".join(rest)) < width:
            return ELLIPSIS + "".join(rest)
        # The first difference may be a mere length, and the end may be a constant field.
        head = _fitting(rest, width - 2 - min(_END_WIDTH, (width - 2) // 2))
        end = _fitting(rest[::-1], width - 2 - text_width("".join(head)))
        return "".join((ELLIPSIS, *head, ELLIPSIS, *reversed(end)))


def _common_start(first: str, second: str) -> str:
    pairs = enumerate(zip(first, second, strict=False))
    return first[: next((index for index, (one, other) in pairs if one != other), len(second))]


def _fitting(pieces: list[str], width: int) -> list[str]:
    """Return the first pieces that fit in `width` cells."""
    for count, piece in enumerate(pieces):
        if (width := width - text_width(piece)) < 0:
            return pieces[:count]
    return pieces
