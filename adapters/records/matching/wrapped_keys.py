"""Recognizes a typed key inside a wrapper that ktui does not understand, which puts a miss in doubt."""

import re
from functools import cached_property
from typing import Final

from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.records.decoding.stray_bytes import is_binary_key
from ktui.adapters.records.decoding.windows import split_window
from ktui.adapters.records.filters.typed_key import TypedKey
from ktui.adapters.records.key_values import as_number, key_value, nested_values, selects

_MIN_BINARY_LENGTH: Final = 4
"""Shorter text occurs in binary keys by chance."""
_BRACKETED: Final = re.compile(r"[\w.$]*(?:[(\[<]| ?\{).*[)}\]>]", re.DOTALL)
"""Text with a syntax of its own, such as `ObjectId("…")`, `Key(id=7)` or XML."""
_WORD_CHARACTER: Final = re.compile(r"[\w.-]")


class WrappedKey:
    """A test for stored keys that do not match a typed key, but contain it as a whole value."""

    def __init__(self, typed: TypedKey) -> None:
        self._value = typed.value
        text = typed.value if isinstance(typed.value, str) else typed.body
        self._data = text.encode("utf-8", "replace") if len(text) >= _MIN_BINARY_LENGTH else b""
        self._in_text = re.compile(rf"""["'=(\[{{,>:] ?{re.escape(text)}(?: ?[,;)\]}}<]|["'](?!\s*:))""")
        self._uuid = typed.encodings.get(TextForm.UUID)
        number = typed.encodings.get(TextForm.INT64) if self._data else None
        self._protobuf_number = number and b"\x08" + uvarint_bytes(int.from_bytes(number))

    def needles_for(self, example: bytes) -> list[bytes]:
        """Return byte strings of which a binary key like the example contains one if the typed key is in it."""
        if _is_small_number(example) or not is_binary_key(example):
            return []
        return [*filter(None, (self._data, self._uuid, self._protobuf_number))]

    def is_in(self, key: bytes, reading: DecodedText | None) -> bool:
        """Return whether a stored key, which is displayed as `reading`, contains the typed key."""
        if reading is not None and reading.inner and (window := split_window(key, is_stated=True)):
            key = window.key
            reading = reading.inner
        is_decoded = reading is not None and (reading.is_json or reading.compression)
        if not is_decoded and is_binary_key(key):
            return self._is_in_binary(key) and not _is_small_number(key)
        if reading is None:
            return self._is_in_text(key.decode("utf-8", "replace"))
        return any(
            selects(self._value, value) or (isinstance(value, str) and self._is_in_text(value))
            for value in nested_values(key_value(reading))
        )

    def has_same_number(self, reading: DecodedText) -> bool:
        """Return whether a key spells the typed number differently. "9.50" is the best example after missing 9.5."""
        if "." not in reading.text or (number := as_number(self._value)) is None:
            return False
        return number in map(as_number, nested_values(key_value(reading)))

    @cached_property
    def _may_be_whole(self) -> re.Pattern[bytes]:
        """Return a quick test that fails for the text at the start or in the middle of a longer identifier."""
        text = re.escape(self._data)
        size = len(self._data)
        lengths = re.escape(uvarint_bytes(size)[-1:] + uvarint_bytes(2 * size)[-1:])
        return re.compile(rb"%s(?:(?![\w.-])|(?<=[%s]%s))" % (text, lengths, text))

    def _is_in_text(self, text: str) -> bool:
        return bool(_BRACKETED.fullmatch(text) and self._in_text.search(text))

    def _is_in_binary(self, key: bytes) -> bool:
        if (self._uuid and self._uuid in key) or (
            self._protobuf_number and key.startswith(self._protobuf_number)
        ):
            return True
        start = key.find(self._data) if self._data and self._may_be_whole.search(key) else -1
        while start >= 0 and not _is_whole(key, start, len(self._data)):
            start = key.find(self._data, start + 1)
        return start >= 0


def _is_small_number(key: bytes) -> bool:
    return len(key) in (4, 8) and key.startswith(b"\0\0")


def _is_whole(key: bytes, start: int, size: int) -> bool:
    """Return whether the text at this position is delimited, or follows its length in Protobuf's or Avro's way."""
    before = key[max(0, start - 4) : start]
    after = key[start + size : start + 2 * size]
    following = after.decode("utf-8", "replace")
    if not _WORD_CHARACTER.search(before.decode("utf-8", "replace")[-1:] + following[:1]):
        return True
    # Avro doubles a length, so one byte can also announce a string that is twice or half as long.
    if before.endswith(uvarint_bytes(2 * size)):
        return len(after) < size or not following.isprintable()
    return before.endswith(uvarint_bytes(size))
