"""Compares typed hexadecimal digits with the stored bytes, whichever notation displays them."""

import re
from functools import cached_property
from typing import Final
from uuid import UUID

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.parsing.safe_regex import safe_search
from ktui.adapters.records.decoding.formats import is_text
from ktui.adapters.records.decoding.windows import split_window
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.notation import is_hash
from ktui.adapters.records.keys import KeyFormat

MIN_RARE_DIGITS: Final = 6
"""Fewer digits than this occur in a topic's binary keys by chance."""
_PREFIX: Final = re.compile(rb"\b0x")
_ELLIPSIS: Final = "…"
"""The console's table shows this for the start, the middle or the end of a key, and the user may copy the rest."""
_TERM: Final = re.compile(rb"[-: ]*[0-9a-f][-:0-9a-f ]*")
_NOT_LITERAL: Final = re.compile(rb"\\.|\[[^]]*\]|\{[^}]*\}")
_RUN: Final = re.compile(rb"(?:0x)?[0-9A-Fa-f]+(?:[-: ][0-9A-Fa-f]+)*")


class HexDigits:
    """The digits of a search, without `0x`, separators or capitals.

    They select a key only if `is_requested` is true. Otherwise, a key that displays them puts a miss in doubt.
    """

    def __init__(
        self,
        condition: c.Condition,
        term: str,
        form: DataFormat,
        *,
        has_prefix: bool,
        pattern: re.Pattern[str] | None = None,
    ) -> None:
        """Keep the digits in `term`. With a `pattern`, they are only its literal part, and the pattern decides."""
        self._parts = [part for part in term.split(_ELLIPSIS) if part] or [""]
        self.digits = "".join(self._parts)
        self._pattern = pattern
        self._has_prefix = has_prefix
        self._is_required = pattern is None or bool(_literal(condition))
        digits = self.digits.encode()
        lacks_start = term.startswith(_ELLIPSIS)
        self.is_prefix = isinstance(condition, c.KeyStarts) and not lacks_start
        # The table cuts a key between any two digits.
        is_aligned = len(digits) % 2 == 0 and len(self._parts) == 1 and term.count(_ELLIPSIS) < 2
        self.whole = bytes.fromhex(self.digits) if is_aligned and pattern is None else b""
        """The bytes that the digits spell, unless some digits are left out."""
        self._is_hex_format = form is DataFormat.HEX
        is_bare = isinstance(condition, c.AnyContains)
        self._is_explicit = has_prefix and not is_bare
        # A bare word such as 0x1f is more likely meant as text.
        is_meant = has_prefix and (not is_bare or lacks_start or len(digits) >= MIN_RARE_DIGITS)
        self.is_evident = self._is_hex_format or is_meant or is_hash(digits)
        """Whether the user means hexadecimal digits, and not a word or a number."""
        self.is_requested = self.is_evident and not isinstance(condition, c.KeyIs)

    @staticmethod
    def of(condition: c.Condition, form: DataFormat) -> HexDigits | None:
        """Return the digits of a condition, or None if it has other characters, or too few digits to matter."""
        pattern = None
        match condition:
            case c.KeyMatches() | c.ValueMatches() | c.HeaderMatches() | c.AnyMatches():
                text = condition.pattern.pattern.encode("utf-8", "surrogateescape")
                if not _TERM.fullmatch(_PREFIX.sub(b"", text.lower()).replace(_ELLIPSIS.encode(), b"")):
                    pattern = condition.pattern
                    runs = _RUN.findall(_NOT_LITERAL.sub(b".", text))
                    text = _literal(condition) or max(runs, key=len, default=b"")
            case c.KeyStarts(text) | c.KeyContains(text) | c.AnyContains(text) | c.ValueContains(text):
                pass
            case c.KeyIs(bytes() as text, KeyFormat.TEXT) | c.ValueIs(bytes() as text):
                pass
            case c.HeaderIs(_, text) | c.HeaderContains(_, text):
                pass
            case _:
                return None
        term, prefixes = _PREFIX.subn(b"", text.lower())
        if (term or pattern is None) and not _TERM.fullmatch(term.replace(_ELLIPSIS.encode(), b"")):
            return None
        digits = term.translate(None, b"-: ").decode()
        found = HexDigits(condition, digits, form, has_prefix=prefixes > 0, pattern=pattern)
        return found if found.is_evident or len(found.digits) >= MIN_RARE_DIGITS else None

    @property
    def search(self) -> str:
        """Return the filter that asks for these digits."""
        return f"key{'^' if self.is_prefix else '*'}=0x{_ELLIPSIS.join(self._parts)}"

    @cached_property
    def needles(self) -> list[bytes]:
        """Return byte strings of which a key with these digits contains one. The first digit can be half a byte."""
        part = max(self._parts, key=len) if self._is_required else ""
        wholes = (part,) if self.is_prefix and part == self._parts[0] else (part, part[1:])
        return [bytes.fromhex(each[: len(each) // 2 * 2]) for each in wholes]

    def occur_in(self, key: bytes) -> bool:
        if self._pattern is not None:
            return any(
                safe_search(self._pattern, text) for text in self._notations(self._pattern.pattern, key)
            )
        if self.whole and len(self.digits) < MIN_RARE_DIGITS and not self.is_prefix:
            # A byte or two mean just that. Half of each of two neighbors would match in most keys.
            return self.whole in key
        rest = key.hex()
        if self.is_prefix and not rest.startswith(self._parts[0]):
            return False
        for part in self._parts:
            _, found, rest = rest.partition(part)
            if not found:
                return False
        return True

    def _notations(self, pattern: str, data: bytes) -> list[str]:
        """Return the data in each hexadecimal notation that the pattern may be written for."""
        digits = data.hex()
        if self._is_required and self.digits not in digits:
            return []
        texts = [digits, *(data.hex(separator) for separator in " :-" if separator in pattern)]
        if len(data) == 16 and "-" in pattern:
            texts.append(str(UUID(bytes=data)))
        if not pattern.islower():
            texts += [text.upper() for text in texts]
        return [f"0x{text}" for text in texts] if self._has_prefix else texts

    def apply_to(self, key: bytes, reading: DecodedText | None) -> bool:
        """Return whether the digits, which occur in the key, are among those that the user can have seen or meant."""
        if reading is not None and reading.is_masked:
            return False
        if self._is_hex_format:
            return True
        if reading is not None and reading.inner and (window := split_window(key, is_stated=True)):
            return self.occur_in(window.key) and self.apply_to(window.key, reading.inner)
        if self._is_explicit:
            return not is_text(key)
        is_bytes = reading is not None and reading.form in (TextForm.HEX, TextForm.UUID) and not is_text(key)
        return is_bytes and (self.is_requested or not (reading and reading.is_escaped))


def _literal(condition: c.Condition) -> bytes:
    """Return the text that every match of a regular expression contains, which may be empty."""
    return condition.part if isinstance(condition, c.HeaderMatches) else b"".join(condition.needles)
