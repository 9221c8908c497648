"""Recognizes other spellings of a typed key: its binary forms, and text that a person would call the same."""

import re
from contextlib import suppress
from itertools import dropwhile
from typing import Final
from uuid import UUID

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.records.filters.typed_key import NUMBER_FORMS, TypedKey
from ktui.adapters.records.key_values import key_value, layers

KEY_SEPARATOR: Final = b'"'
"""A byte between keys that are searched together. It is neither padding nor a part of a word."""
_DETECTED_FORMS: Final = (TextForm.INT32, TextForm.INT64, TextForm.FLOAT64, TextForm.UUID)
_AS_WHOLE_WORD: Final = (
    rb"%(text)b(?:(?=[\x00-\x20\x7f\xc2\xe1-\xe3\xef])"  # The byte before padded text may be a length, such as "P".
    rb"|(?![\w.-])(?:(?<![\w.-]%(text)b)|(?<=\\[a-z]%(text)b)|(?<=\\u....%(text)b)))"
)
_UUID_END: Final = slice(-12, None)
"""The digits that no notation of a UUID separates."""


def binary_needles(typed: TypedKey, stated: DataFormat) -> list[bytes]:
    """Return byte strings of which a key contains one if it is the typed number or UUID in binary."""
    forms = (TextForm.FLOAT32,) if stated is DataFormat.FLOAT32 else _DETECTED_FORMS
    return [typed.encodings[form] for form in forms if form in typed.encodings]


class SimilarKeys:
    """A test for stored keys that equal a typed key after trimming invisible characters, or as a UUID."""

    def __init__(self, typed: TypedKey) -> None:
        self._text = typed.value if isinstance(typed.value, str) else typed.body
        self._normal = _normalize(self._text)
        self.needles: list[bytes] = []
        """Byte strings of which a similar key contains one, as does a key with the typed one in a wrapper."""
        self._literal = b""
        pattern = rb"(?!)"
        if isinstance(self._normal, UUID):
            digits = self._normal.hex[_UUID_END].encode()
            self.needles = [digits, digits.upper()]
            pattern = b"(?i)" + digits
        elif self._normal:
            self._literal = self._normal.encode("utf-8", "replace")
            self.needles = [self._literal]
            pattern = _AS_WHOLE_WORD % {b"text": re.escape(self._literal)}
        self.may_be_in = re.compile(pattern).search
        """A quick test of the stored bytes of one key or many, which rules out more than the needles do."""

    def find(self, key: bytes, reading: DecodedText | None) -> str | None:
        """Return the similar text in a stored key, which is displayed as `reading`, or None if it has none."""
        if reading is not None and reading.form in NUMBER_FORMS and not key.startswith(self._literal):
            return None  # The Long 49 is stored as zeros and the character "1".
        values = [key.decode("utf-8", "replace"), *(layers(key_value(reading)) if reading else ())]
        texts = (value for value in values if isinstance(value, str) and value != self._text)
        return next((text for text in texts if _normalize(text) == self._normal), None)


def _normalize(text: str) -> UUID | str:
    """Return the UUID that the text spells, or else the text without invisible characters at its ends."""
    backwards = "".join(dropwhile(_is_invisible, reversed(text)))
    trimmed = "".join(dropwhile(_is_invisible, reversed(backwards)))
    with suppress(ValueError):
        return UUID(trimmed)
    return trimmed


def _is_invisible(character: str) -> bool:
    return character == " " or not character.isprintable()
