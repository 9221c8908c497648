"""Converts key names as users write them (`Ctrl-N`, `^n`, `Esc`) to Textual's key names."""

from __future__ import annotations

import re
import unicodedata
from typing import Final

_MODIFIER: Final = re.compile(r"(ctrl|control|strg|c|alt|option|shift)\s*[-+]\s*(?=\S)")
_MODIFIERS: Final = {"control": "ctrl", "strg": "ctrl", "c": "ctrl", "option": "alt"}
_NAMES: Final = frozenset({
    "escape", "enter", "tab", "space", "backspace", "delete", "insert", "home", "end", "pageup", "pagedown", "up",
    "down", "left", "right", "minus", "plus", "slash", "backslash", "underscore", "at", "pound", "less_than_sign",
    "greater_than_sign",
    *(f"f{number}" for number in range(1, 25)),
})  # fmt: skip
_ALIASES: Final = {
    "esc": "escape", "return": "enter", "del": "delete", "ins": "insert", "pgup": "pageup", "pgdn": "pagedown",
}  # fmt: skip


def normalize_key_name(text: str) -> str | None:
    """Return Textual's name for a key as the user wrote it, or None if there is no such key."""
    key = text.strip()
    if len(key) == 1:
        return "comma" if key == "," else key
    rest = re.sub(r"^\^(?=.)", "ctrl+", key.lower())
    modifiers = []
    while (match := _MODIFIER.match(rest)) is not None:
        modifiers.append(_MODIFIERS.get(match[1], match[1]))
        rest = rest[match.end() :]
    name = _ALIASES.get(rest, rest)
    if modifiers == ["shift"] and len(name) == 1:
        return name.upper()
    return (
        "+".join([*modifiers, name]) if len(name) == 1 or name in _NAMES or _is_unicode_name(name) else None
    )


def _is_unicode_name(name: str) -> bool:
    """Return whether Unicode has a character with this name, as in `question_mark`."""
    try:
        return bool(unicodedata.lookup(name.replace("_", " ")))
    except KeyError:
        return False
