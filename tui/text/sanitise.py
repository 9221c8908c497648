"""Escapes untrusted text. Every string from a cluster passes through `safe` before it reaches the terminal."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ktui.adapters.common.columns import is_printable_ascii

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
    if _can_be_shown(text):
        return text
    return text.translate(
        {ord(each): _escape_character(each) for each in set(text) if not _can_be_shown(each)}
    )


def safe_all(texts: Sequence[str]) -> Sequence[str]:
    """Apply `safe` to each text. One test settles most batches."""
    return texts if is_printable_ascii("".join(texts)) else list(map(safe, texts))


def _escape_character(character: str) -> str:
    """Return the hex escape sequence for a character."""
    code = ord(character)
    if code <= 0xFF:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code <= 0xFFFF else f"\\U{code:08x}"
