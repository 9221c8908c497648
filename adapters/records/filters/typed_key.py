"""The one comparison of a typed key with a decoded key."""

import re
from base64 import b64decode
from contextlib import suppress
from dataclasses import replace
from enum import IntEnum
from typing import Final
from uuid import UUID

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.exact_json import dump_exact_json
from ktui.adapters.records.decoding.binary_keys import unescape
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.stray_bytes import is_binary_key
from ktui.adapters.records.decoding.windows import split_window
from ktui.adapters.records.key_values import (
    WINDOW_SUFFIX,
    bare,
    has_type_of,
    key_value,
    layers,
    parse_key,
    selects,
    text_needle,
    with_decimals,
)
from ktui.adapters.records.keys import KeyFormat, key_bytes

NUMBER_FORMS: Final = (TextForm.INT32, TextForm.INT64, TextForm.FLOAT32, TextForm.FLOAT64)
_BINARY_FORMS: Final = (*NUMBER_FORMS, TextForm.HEX)
_PRINTED: Final = re.compile(rf'(?:([A-Za-z_]\w*) (?=[{{"]))?(.*?)({WINDOW_SUFFIX})?', re.DOTALL)
"""A key as it is printed: its type name, its value and its window."""
_ESCAPE: Final = re.compile(r"\\(?:x[0-9a-f]{2}|u[0-9a-f]{4}|U00(?:0[0-9a-f]|10)[0-9a-f]{4})")


def spellings(reading: DecodedText) -> list[str]:
    """Return the texts that find a key: as displayed, without its window, and as the value of its only field."""
    texts = displayed_spellings(reading)
    inner = reading.inner or reading
    return texts if inner.underlying is None else list(dict.fromkeys(texts + spellings(_underlying(inner))))


def displayed_spellings(reading: DecodedText) -> list[str]:
    """Return the `spellings` without those that have the numbers behind dates and times."""
    texts = [reading.text]
    if reading.form in (TextForm.INT32, TextForm.INT64, TextForm.UUID, TextForm.HEX):
        return texts
    if reading.form is TextForm.WINDOWED:
        inner = reading.inner or DecodedText(reading.text.rpartition("@")[0], TextForm.JSON)
        return [*texts, *displayed_spellings(inner)]
    content = key_value(reading)
    if isinstance(content, dict):
        texts.append(_sorted_json(content))
        if len(content) == 1 or reading.form is TextForm.KAFKA:
            texts.append(" ".join(map(bare, content.values())))
    else:
        texts.append(bare(content))
    if reading.is_by_schema:
        texts.append(f'"{content if isinstance(content, str) else reading.text}"')
        if isinstance(content, str) and content.startswith(("{", "[", '"')):
            texts += spellings(unwrap_envelope(DecodedText(content, TextForm.JSON)))
    is_nested = "\\" in reading.text or reading.text.count("{") > 1
    if is_nested and isinstance(innermost := layers(content)[-1], str | int | float):
        texts.append(bare(innermost))
    return list(dict.fromkeys(texts))


class Closeness(IntEnum):
    """How closely a stored key matches a typed one."""

    SAME_VALUE = 1
    """The stored key has a wrapper, a window or more fields."""
    SAME_FIELDS = 2
    SAME_BYTES = 3


class TypedKey:
    """The operand of an exact key condition."""

    def __init__(self, typed: bytes) -> None:
        self.typed = typed
        original = typed.decode("utf-8", "surrogateescape")
        text = unescape_characters(original)
        self.texts = {original, text}
        self.has_escapes = text != original
        source = text if (parsed := parse_key(original)) is original else original
        if isinstance(parsed, str) and parsed is not original and parsed.startswith('"'):
            source = parsed  # `--fields` quotes text that starts with a quote.
        if isinstance(parsed, dict | list):
            self.texts.add(_sorted_json(parsed))
        printed = _PRINTED.fullmatch(source)
        assert printed is not None
        self._type_name, self.body, self._window = printed.groups("")
        self.value = parse_key(unwrap_envelope(DecodedText(self.body, TextForm.JSON)).text)
        self.encodings: dict[TextForm, bytes] = {}
        """The key's bytes in each binary form that can represent it."""
        for form in _BINARY_FORMS:
            with suppress(ValueError):
                self.encodings[form] = key_bytes(self.body, KeyFormat(form))
        with suppress(ValueError):
            self.encodings[TextForm.UUID] = UUID(self.body).bytes
        if self.has_escapes:
            self.encodings[TextForm.HEX] = unescape(typed.removesuffix(self._window.encode()))
        self.printed_bytes = self._parse_bytes(text)
        """The key's bytes, if it was typed in one of the ways in which undecoded keys are printed."""
        fields = self.value.values() if isinstance(self.value, dict) else (self.value,)
        self.scalars = [bare(value) for value in fields if not isinstance(value, dict | list)]
        """Values that every matching key has."""

    def _parse_bytes(self, text: str) -> bytes | None:
        with suppress(ValueError):
            match self.value:
                case {"base64": str(encoded)}:
                    data = b64decode(encoded, validate=True)
                case str() if text.startswith(("0x", "0X")) and not self.has_escapes:
                    data = key_bytes(text, KeyFormat.HEX)
                case _:
                    return key_bytes(text) if self.has_escapes else None
            return data if data and is_binary_key(data) else None
        return None

    def matches(self, data: bytes, reading: DecodedText) -> bool:
        """Return whether a stored key, which is displayed as `reading`, is this key or has all of its fields."""
        if not self.texts.isdisjoint(spellings(reading)):
            return True
        if self._window and not (reading.inner and reading.text.endswith(self._window)):
            return False
        if reading.inner and (window := split_window(data, is_stated=True)):
            data = window.key
            reading = reading.inner
        if self._type_name not in ("", reading.short_type):
            return False
        # A sample can be too small to show that eight bytes are a Long.
        if data in (self.encodings.get(reading.form), self.encodings.get(TextForm.INT64)):
            return True
        if reading.is_escaped:
            return data in self.encodings.values()
        return self._selects(reading) or (
            reading.underlying is not None and self._selects(_underlying(reading))
        )

    def _selects(self, reading: DecodedText) -> bool:
        stored = with_decimals(key_value(reading), reading)
        if isinstance(stored, str):
            return stored == self.body or (reading.is_json and selects(self.value, stored))
        return selects(self.value, stored)

    def closeness(self, reading: DecodedText) -> Closeness:
        """Return how closely a key matches whose bytes are not the typed ones."""
        is_whole = isinstance(self.value, dict) and selects(key_value(reading), self.value)
        return Closeness.SAME_FIELDS if is_whole else Closeness.SAME_VALUE

    def could_match(self, data: bytes, reading: DecodedText | None) -> bool:
        """Return whether this key has the type of a stored key, which is undecoded if `reading` is None."""
        if self.printed_bytes is not None and is_binary_key(data):
            return True
        if reading is None:
            return not is_binary_key(data) and (
                not isinstance(self.value, dict) or data[:1] == self.typed[:1]
            )
        inner = reading.inner or reading
        stored = key_value(reading)
        if inner.is_escaped:
            return self.has_escapes or self.body.startswith("0x")
        if inner.form is TextForm.HEX:
            return len(self.encodings.get(inner.form, b"")) == len(inner.text) // 2 - 1
        if inner.form in (*_BINARY_FORMS, TextForm.UUID):
            return inner.form in self.encodings and (inner is not reading or not self._window)
        if isinstance(stored, str) and inner.form is not TextForm.JSON:
            return not isinstance(self.value, dict) or stored.startswith("{")
        if inner.form is TextForm.KAFKA and isinstance(stored, dict) and isinstance(self.value, str):
            return len(self.body.split()) >= len(stored)
        return self._type_name in ("", inner.short_type) and has_type_of(self.value, stored)

    @property
    def json_needle(self) -> bytes:
        """Return bytes that every structured key with this value contains. They may be empty."""
        # The last field of a composite key tends to be the most selective.
        return max(map(text_needle, reversed(self.scalars)), key=len, default=b"")


def _sorted_json(content: object) -> str:
    return dump_exact_json(dict(sorted(content.items())) if isinstance(content, dict) else content)


def _underlying(reading: DecodedText) -> DecodedText:
    assert reading.underlying is not None
    return replace(reading, text=reading.underlying(), underlying=None)


def unescape_characters(printed: str) -> str:
    r"""Return text with the characters in place of the escapes that a terminal shows, such as `\x0a`."""
    return _ESCAPE.sub(_unescape, printed)


def _unescape(escape: re.Match[str]) -> str:
    """Return the character of an escape, unless it is one that is never printed as an escape."""
    character = chr(int(escape[0][2:], 16))
    return escape[0] if character.isascii() and character.isprintable() else character
