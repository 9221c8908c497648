r"""Finds the bytes that a search spells: in hexadecimal or base64, as a UUID or an IP address, or with `\x01`."""

import json
import re
from base64 import b64decode, b64encode
from contextlib import suppress
from ipaddress import ip_address
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText
from ktui.adapters.records.decoding.binary_keys import unescape
from ktui.adapters.records.decoding.stray_bytes import is_binary_key
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.typed_key import unescape_characters
from ktui.adapters.records.keys import KeyFormat
from ktui.adapters.records.matching.hex_digits import HexDigits

_PADDED_BASE64: Final = re.compile(rb"(?:[-\w+/]{4})*[-\w+/]{2}[-\w+/=]=")
_LONG_BASE64: Final = re.compile(rb"(?=.*[a-z])(?=.*[A-Z])[-\w+/]{11,}")
_WHOLE_BASE64: Final = re.compile(rb"(?=.*[A-Z])(?:[A-Za-z0-9+/]{4})+")
_WORDS: Final = re.compile(rb"(?:[A-Z]?[a-z]{2,}+|[A-Z]{2,}+(?![a-z])|\d++(?![a-z])|[-_/])+")
"""A name such as `PaymentFailed` or `eu/ORD-7`, which is valid base64 too."""
_URL_SAFE: Final = bytes.maketrans(b"-_", b"+/")
_MIN_RARE_BYTES: Final = 8


class ByteNotations:
    """The bytes other than its own text that one condition means.

    Binary notations apply only to binary data, so that `0x41` does not find every text with an A.
    """

    def __init__(self, condition: c.Condition, form: DataFormat) -> None:
        self._is_whole = isinstance(condition, c.KeyIs | c.ValueIs | c.HeaderIs)
        self._is_prefix = isinstance(condition, c.KeyStarts)
        self._is_hex_format = form is DataFormat.HEX
        text = _operand(condition)
        digits = HexDigits.of(condition, form)
        self._digits = digits if digits is not None and digits.is_evident else None
        self._address = _parse_address(text)
        self._binary = [data for data in (self._address, self._parse_base64(text)) if data]
        characters = unescape_characters(text.decode("utf-8", "surrogateescape"))
        self.unescaped = {unescape(text), characters.encode("utf-8", "backslashreplace")} - {text}
        """The bytes behind the escapes that ktui prints."""
        self.needles = [*self._binary, *self.unescaped, *(self._digits.needles if self._digits else ())]
        """Byte strings of which uncompressed data contains one if it matches. Most searches have none."""
        self.is_binary = bool(self._digits or self._binary) or b"\\" in text
        """Whether the condition spells bytes or escapes, so that binary data can be compared without decoding."""
        whole = list(filter(None, [*self._binary, self._digits.whole if self._digits else b""]))
        self.spelled = [*whole, *self.unescaped]
        """The bytes that the whole text stands for, in each notation that fits it."""
        self.as_base64 = [_as_field(data) for data in whole]
        """The texts that JSON shows for a field with the bytes."""

    def _parse_base64(self, text: bytes) -> bytes:
        is_unpadded = _LONG_BASE64.fullmatch(text) or (self._is_whole and _WHOLE_BASE64.fullmatch(text))
        if _PADDED_BASE64.fullmatch(text) or (is_unpadded and not _WORDS.fullmatch(text)):
            with suppress(ValueError):
                return b64decode(text.translate(_URL_SAFE) + b"==")
        return b""

    def match(self, data: bytes | None, reading: DecodedText | None = None) -> bool:
        """Return whether a stored key, value or header, which is displayed as `reading`, has the bytes."""
        if not data:
            return False
        if reading is not None and reading.is_json and not self._is_whole and self._is_displayed(reading):
            return True
        # Compressed bytes contain any short text by chance.
        if reading is not None and reading.compression and not self._is_whole:
            return False
        if not any(needle in data for needle in self.needles):
            return False
        if any(self._has(data, text) for text in self.unescaped):
            return True
        is_decoded = reading is not None and reading.is_json
        if not (self._is_hex_format or is_binary_key(data) or (reading is not None and reading.is_by_schema)):
            return False
        # Small numbers side by side resemble an address, so a decoded address must be a whole field.
        return self.match_binary(data, finds_address=not is_decoded)

    def match_key(self, key: bytes, reading: DecodedText | None) -> bool:
        """Return whether a key has the bytes. `HexDigits` decides alone about a part of a key without fields."""
        has_fields = reading is not None and reading.is_json
        return (has_fields or self._digits is None or key == self._digits.whole) and self.match(key, reading)

    def match_binary(self, data: bytes, *, finds_address: bool = True) -> bool:
        """Return whether data that is known to be binary has the bytes."""
        if (digits := self._digits) and (data == digits.whole if self._is_whole else digits.occur_in(data)):
            return True
        return any(
            self._has(data, part)
            for part in (*self._binary, *self.unescaped)
            if finds_address or part is not self._address
        )

    def _has(self, data: bytes, part: bytes) -> bool:
        if self._is_whole:
            return data == part
        return data.startswith(part) if self._is_prefix else part in data

    def _is_displayed(self, reading: DecodedText) -> bool:
        """Return whether a field of decoded data has the bytes, as base64 or as text."""
        if self._is_prefix:
            return False
        fields = [text.decode("utf-8", "replace") for text in (*self.as_base64, *self.unescaped)]
        if self._address:
            fields.append(json.dumps(self._address.decode("utf-8", "replace")))
        return any(field in reading.text for field in fields)


def _operand(condition: c.Condition) -> bytes:
    """Return the literal text of a condition, which is empty for a regular expression or a typed binary key."""
    match condition:
        case c.AnyMatches():
            return b""
        case c.KeyIs(bytes() as text, KeyFormat.TEXT) | c.ValueIs(bytes() as text) | c.KeyStarts(text):
            return text
        case c.KeyContains(text) | c.ValueContains(text) | c.AnyContains(text):
            return text
        case c.HeaderIs(_, text) | c.HeaderContains(_, text):
            return text
    return b""


def _as_field(data: bytes) -> bytes:
    """Return bytes as base64, with the quotes of a whole field if they are few enough to occur by chance."""
    encoded = b64encode(data)
    return encoded.rstrip(b"=") if len(data) >= _MIN_RARE_BYTES else b'"%b"' % encoded


def _parse_address(text: bytes) -> bytes:
    try:
        return ip_address(text.decode()).packed
    except ValueError:
        return b""
