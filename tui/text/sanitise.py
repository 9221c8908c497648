"""Escapes untrusted text. Every string from a cluster passes through `safe` before it reaches the terminal."""

from collections.abc import Callable, Sequence
from itertools import repeat
from typing import Final

from ktui.adapters.common.columns import unusual_characters

_MAX_PASSES: Final = 16
"""The number of different characters up to which a pass for each is faster than `str.translate`."""
_can_be_shown: Callable[[str], bool] = str.isprintable


def set_printable_check(can_be_shown: Callable[[str], bool]) -> None:
    """Set the predicate that decides which text the terminal can display. Call this once, at startup.

    The predicate receives both whole strings and single characters. Text that `str.isprintable` rejects is
    never shown.
    """
    global _can_be_shown
    _can_be_shown = can_be_shown


def safe(text: str) -> str:
    r"""Escape every character that could control a terminal as \xNN, \uNNNN or \UNNNNNNNN.

    This covers control characters (C0, DEL, C1), direction overrides and other invisible format characters,
    line and paragraph separators, lone surrogates, private-use and unassigned characters, and anything that
    the terminal cannot display.
    """
    return text if _can_be_shown(text) else safe_all((text,))[0]


def safe_all(texts: Sequence[str]) -> Sequence[str]:
    """Apply `safe` to each text. One search finds the characters to escape in all of them."""
    if _can_be_shown(unusual := unusual_characters("".join(texts))):
        return texts
    escapes = {each: _escape_character(each) for each in set(unusual) if not _can_be_shown(each)}
    if len(escapes) > _MAX_PASSES:
        table = str.maketrans(escapes)
        return [text if _can_be_shown(text) else text.translate(table) for text in texts]
    for character, escape in escapes.items():
        texts = list(map(str.replace, texts, repeat(character), repeat(escape)))
    return texts


def _escape_character(character: str) -> str:
    """Return the hex escape sequence for a character."""
    code = ord(character)
    if code <= 0xFF:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code <= 0xFFFF else f"\\U{code:08x}"
