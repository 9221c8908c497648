"""The ways in which a displayed key may be typed, and the bytes in which a typed key may be stored."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Final
from uuid import UUID

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.records.keys import KeyFormat, key_bytes

_BINARY_FORMS: Final = (TextForm.INT32, TextForm.INT64, TextForm.FLOAT32, TextForm.FLOAT64, TextForm.HEX)
_JSON_VALUE: Final = re.compile(rb'(?<=[:\s])(?:(")[^"\\]*"|[-\w.+]+)(?=\s*[,}])')
_WORD: Final = re.compile(rb"[A-Za-z0-9]+")
SEARCHABLE_FORMS: Final = frozenset((*_BINARY_FORMS, TextForm.UUID, TextForm.TEXT, TextForm.JSON)) - {
    TextForm.HEX
}
"""The forms of keys for which `TypedKey.needles` is complete."""


def spellings(reading: DecodedText) -> list[str]:
    """Return the texts that find a key: as displayed, without its window, and as the value of its only field."""
    texts = [reading.text]
    if reading.form is TextForm.WINDOWED:
        texts.append(reading.text.rpartition("@")[0])
    if texts[-1].startswith(("{", "[", '"')):
        with suppress(ValueError, RecursionError):
            content = parse_json_last_wins(texts[-1])
            texts.append(_canonical_json(content))
            if isinstance(content, dict) and (len(content) == 1 or reading.form is TextForm.KAFKA):
                texts.append(" ".join(map(_bare, content.values())))
            elif isinstance(content, str):
                texts.append(content)
    return list(dict.fromkeys(texts))


def json_layout(key: bytes) -> bytes:
    """Return a JSON object without its values. Keys from one serializer share the names, order and spacing."""
    return _JSON_VALUE.sub(rb"\1", key) if key.startswith(b"{") else key[:1]


class TypedKey:
    """The operand of an exact key condition."""

    def __init__(self, typed: bytes) -> None:
        self.typed = typed
        text = typed.decode("utf-8", "surrogateescape")
        self.texts = {text}
        with suppress(ValueError, RecursionError):
            self.texts.add(_canonical_json(parse_json_last_wins(text)))
        self.encodings: dict[TextForm, bytes] = {}
        """The key's bytes in each binary form that can represent it."""
        for form in _BINARY_FORMS:
            with suppress(ValueError):
                self.encodings[form] = key_bytes(text, KeyFormat(form))
        with suppress(ValueError):
            self.encodings[TextForm.UUID] = UUID(text).bytes
        # JSON never escapes ASCII letters and digits, and the last word belongs to a value.
        words = _WORD.findall(typed) if b"\\" not in typed else []
        self._word = words[-1] if words else b""

    def matches(self, data: bytes, reading: DecodedText) -> bool:
        """Return whether a stored key, which is displayed as `reading`, is this key."""
        return data == self.encodings.get(reading.form) or not self.texts.isdisjoint(spellings(reading))

    def needles(self, *, has_json: bool) -> list[bytes]:
        """Return byte strings of which a batch must contain one to hold this key in a form other than text."""
        numbers = [data for form, data in self.encodings.items() if form is not TextForm.HEX]
        return [*numbers, self._word] if has_json else numbers


def _canonical_json(content: object) -> str:
    return dump_exact_json(dict(sorted(content.items())) if isinstance(content, dict) else content)


def _bare(value: object) -> str:
    return value if isinstance(value, str) else dump_exact_json(value)
