"""Shortens undecoded keys that start with zeros, such as Avro keys without a registry, to the part that differs."""

import re
from typing import Final

from ktui.tui.text.sanitise import safe
from ktui.widgets.text.fitting import ELLIPSIS, text_width
from ktui.widgets.text.prefixes import common_prefix

LEADING_ZEROS: Final = ("\0\0", r"\x00\x00", "0x0000")
"""The start of such a key, in each form in which it is shown."""
_MAX_SHARED_LENGTH: Final = 128
_END_WIDTH: Final = 6
_ESCAPE_LENGTH: Final = len(r"\x00")
_ESCAPE_OR_CHARACTER: Final = re.compile(r"\\x[0-9a-f]{2}|.")


class SharedKeyParts:
    """The start and end that all keys seen so far share, for each form. They only shrink, so the column is steady."""

    def __init__(self) -> None:
        self._shared: dict[str, tuple[str, str]] = {}

    @property
    def layout(self) -> tuple[tuple[str, str], ...]:
        return tuple(self._shared.values())

    def add(self, key: str) -> None:
        """Take a key into account. It must have `LEADING_ZEROS`."""
        shared = self._shared.get(key[:2])
        if shared is None or not (key.startswith(shared[0]) and key.endswith(shared[1])):
            self._shared[key[:2]] = self._shared_with(key)

    def _shared_with(self, key: str) -> tuple[str, str]:
        start, end = self._shared.get(key[:2], (key[:_MAX_SHARED_LENGTH], key[-_MAX_SHARED_LENGTH:]))
        return common_prefix(start, key), common_prefix(end[::-1], key[: -len(end) - 1 : -1])[::-1]

    def shorten(self, key: str, width: int) -> str:
        """Cut as much of the shared start as necessary, then the shared end, then the middle. No escape is split."""
        if len(key) > (most := _MAX_SHARED_LENGTH + _ESCAPE_LENGTH * width) * 2:
            key = key[:most] + key[-most:]
        if text_width(shown := safe(key)) <= width:
            return shown
        start, end = (len(safe(part)) for part in self._shared_with(key))
        rest = _without_shared(_ESCAPE_OR_CHARACTER.findall(shown), start, width - 1)
        if text_width("".join(rest)) < width:
            return ELLIPSIS + "".join(rest)
        inner = _without_shared(rest[::-1], end, width - 2)[::-1]
        suffix = ELLIPSIS if len(inner) < len(rest) else ""
        if text_width("".join(inner)) <= width - 2:
            return "".join((ELLIPSIS, *inner, suffix))
        # The first difference may be a mere length, or a field with few values.
        room = width - 2 - len(suffix)
        head = _fitting(inner, room - min(_END_WIDTH, room // 2))
        tail = _fitting(inner[::-1], room - text_width("".join(head)))
        return "".join((ELLIPSIS, *head, ELLIPSIS, *reversed(tail), suffix))


def _without_shared(pieces: list[str], shared: int, width: int) -> list[str]:
    """Drop the first pieces until the rest fits in `width` cells, but no more than `shared` characters."""
    excess = text_width("".join(pieces)) - width
    first = 0
    dropped = 0
    while dropped < excess and first < len(pieces) and dropped + len(pieces[first]) <= shared:
        dropped += len(pieces[first])
        first += 1
    return pieces[first:]


def _fitting(pieces: list[str], width: int) -> list[str]:
    """Return the first pieces that fit in `width` cells."""
    for count, piece in enumerate(pieces):
        if (width := width - text_width(piece)) < 0:
            return pieces[:count]
    return pieces
