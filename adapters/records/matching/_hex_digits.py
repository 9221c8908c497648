"""Compares typed hexadecimal digits with the bytes of keys, whichever of the three notations displays them."""

from __future__ import annotations

import re
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.records.decoding._windows import split_window
from ktui.adapters.records.decoding.formats import is_text
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters._notation import is_hash
from ktui.adapters.records.keys import KeyFormat

MIN_RARE_DIGITS: Final = 6
"""Fewer digits than this occur in a topic's binary keys by chance."""
_PREFIX: Final = re.compile(rb"\b0x")
_ELLIPSIS: Final = "…".encode()
"""The console shortens a key in its table with this, and the user may copy the rest."""
_TERM: Final = re.compile(rb"[-: ]*[0-9a-f][-:0-9a-f ]*")


class HexDigits:
    """The digits of a search, without `0x`, separators or capitals.

    They select a key only if hexadecimal `is_asked` for. Otherwise, a key that displays them puts a miss in doubt.
    """

    def __init__(
        self, condition: c.Condition, digits: bytes, form: DataFormat, *, has_prefix: bool, lacks_start: bool
    ) -> None:
        self.digits = digits.decode()
        self.is_prefix = isinstance(condition, c.KeyStarts) and not lacks_start
        is_short = len(digits) < MIN_RARE_DIGITS and len(digits) % 2 == 0
        self._bytes = bytes.fromhex(self.digits) if is_short else None
        self._is_hex_format = form is DataFormat.HEX
        is_bare = isinstance(condition, c.AnyContains)
        self._is_explicit = has_prefix and not is_bare
        # A bare word such as 0x1f is more likely meant for a value.
        is_meant = has_prefix and (not is_bare or lacks_start or len(digits) >= MIN_RARE_DIGITS)
        self.is_asked = not isinstance(condition, c.KeyIs) and (
            self._is_hex_format or is_meant or is_hash(digits)
        )

    @staticmethod
    def of(condition: c.Condition, form: DataFormat) -> HexDigits | None:
        """Return the digits of a condition, or None if it has other characters, or too few digits to matter."""
        match condition:
            case c.AnyMatches():
                return None
            case c.KeyStarts(text) | c.KeyContains(text) | c.AnyContains(text):
                pass
            case c.KeyIs(bytes() as text, KeyFormat.TEXT):
                pass
            case c.KeyMatches(pattern):
                text = pattern.pattern.encode("utf-8", "surrogateescape")
            case _:
                return None
        term, prefixes = _PREFIX.subn(b"", text.lower())
        lacks_start = term.startswith(_ELLIPSIS)
        term = term.removeprefix(_ELLIPSIS).removesuffix(_ELLIPSIS)
        if not _TERM.fullmatch(term):
            return None
        found = HexDigits(
            condition, term.translate(None, b"-: "), form, has_prefix=prefixes > 0, lacks_start=lacks_start
        )
        return found if found.is_asked or len(found.digits) >= MIN_RARE_DIGITS else None

    @property
    def search(self) -> str:
        """Return the filter that asks for these digits."""
        return f"key{'^' if self.is_prefix else '*'}=0x{self.digits}"

    @property
    def needles(self) -> list[bytes]:
        """Return byte strings of which a key with these digits contains one. The first digit can be half a byte."""
        wholes = (self.digits,) if self.is_prefix else (self.digits, self.digits[1:])
        return [bytes.fromhex(each[: len(each) // 2 * 2]) for each in wholes]

    def occur_in(self, key: bytes) -> bool:
        if self.is_prefix:
            return key.hex().startswith(self.digits)
        # A byte or two mean just that. Half of each of two neighbors would match in most keys.
        return self.digits in key.hex() if self._bytes is None else self._bytes in key

    def apply_to(self, key: bytes, reading: DecodedText | None) -> bool:
        """Return whether the digits, which occur in the key, are among those that the user can have seen or meant."""
        if reading is not None and reading.is_masked:
            return False
        if self._is_hex_format:
            return True
        if reading is not None and reading._inner and (window := split_window(key, is_stated=True)):
            return self.occur_in(window.key) and self.apply_to(window.key, reading._inner)
        if self._is_explicit:
            return not is_text(key)
        is_bytes = reading is not None and reading.form in (TextForm.HEX, TextForm.UUID) and not is_text(key)
        return is_bytes and (self.is_asked or not (reading and reading._is_escaped))
