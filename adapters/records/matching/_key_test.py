"""Tests one condition against decoded keys, and finds out whether any stored key could have matched."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, has_schema_prefix
from ktui.adapters.records._key_values import as_number, key_value, parse_key, text_needle
from ktui.adapters.records.decoding._connect_types import LOGICAL_NAME
from ktui.adapters.records.decoding.formats import is_text
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.keys import KeyFormat
from ktui.adapters.records.matching.fields import FieldTest
from ktui.adapters.records.matching.key_spellings import SEARCHABLE_FORMS, TypedKey
from ktui.adapters.records.matching.part_reader import PartReader

_TEXT_FORMS: Final = frozenset((TextForm.TEXT, TextForm.JSON))
_INTEGER_FORMS: Final = frozenset((TextForm.INT32, TextForm.INT64))
_DISPLAYED_INTEGER: Final = re.compile(rb"[-+.0-9e]*")
"""Part of an integer, or of a double among integers."""
_DISPLAYED_BINARY: Final = re.compile(rb"(?:.*@)?[-+.:/0-9a-finxTZ]*")
"""Part of a number, a UUID, hexadecimal bytes or a window."""
_MAX_SCHEMAS: Final = 1_000
_ID_HEADER: Final = ID_HEADERS[RecordPart.KEY]


class KeyTest:
    """A condition on keys, and what it has learned about the stored ones."""

    def __init__(self, condition: c.Condition, keys: PartReader) -> None:
        self.condition, self._keys = condition, keys
        self.typed: TypedKey | None = None
        self._size: int | None = None
        """The size of a key that was typed in a numeric format, and is compared as bytes."""
        match condition:
            case c.KeyIs(bytes() as key, KeyFormat.TEXT | KeyFormat.UUID):
                self.typed = TypedKey(key)
            case c.KeyIs(bytes() as key):
                self._size = len(key)
        self._field = FieldTest(condition.expression) if isinstance(condition, c.KeyField) else None
        self.example: c.PartialRecord | None = None
        self.has_matched = self.is_negated = False
        self._fits = not isinstance(condition, c.KeyIs | c.KeyField)
        is_stored_text = keys._is_default and not keys._has_file
        self._words = list(map(_word_pattern, self.typed._scalars)) if self.typed and is_stored_text else []
        if is_stored_text and self._fits:
            word = text_needle(b"".join(condition.needles).decode("utf-8", "replace"))
            self._words = [re.compile(re.escape(word) + rb"|\\")]  # An escape can stand for any character.
        self._needles: dict[bytes, list[set[bytes]]] = {}
        """For each schema ID prefix, sets of byte strings. A matching key contains one of each set."""

    @property
    def is_impossible(self) -> bool:
        """Return whether keys were tested, and none had the type that the condition needs."""
        return self.example is not None and not (self._fits or self.has_matched)

    @property
    def decodes(self) -> bool:
        return self._size is None

    def holds(self, record: c.RecordContents) -> bool:
        """Return whether the record's key satisfies the condition. Raises `EvaluationPendingError`."""
        if not (key := record.key):
            return self.condition.holds(record)
        is_match = self._test(record, key)
        self.has_matched |= is_match
        if self.example is None:
            self.example = c.PartialRecord(key, headers=tuple(record.headers))
        return is_match

    def _test(self, record: c.RecordContents, key: bytes) -> bool:
        typed = self.typed
        if self._size is not None:
            self._fits |= len(key) == self._size
            return self.condition.holds(record)
        if typed is not None and (
            key == typed._printed_bytes or (key == typed.typed and not self._is_avro_by_file(record))
        ):
            return True
        if typed is None and self._field is None:
            return self.holds_when_decoded(record) or (
                self.condition.holds(record) and not self._is_avro_by_file(record)
            )
        if self._fits and typed and self._cannot_match(key) and not _has_id_header(record):
            return False
        reading = self._keys.read(record)
        if self._field is not None:
            return self._test_field(self._field, key, reading)
        assert typed is not None
        self._fits = self._fits or typed._could_match(key, reading)
        if reading is None:
            return False
        if key[:PREFIX] not in self._needles and has_schema_prefix(key) and not _has_id_header(record):
            self._learn_needles(typed, key[:PREFIX], reading._inner or reading)
        return typed.matches(key, reading)

    def _is_avro_by_file(self, record: c.RecordContents) -> bool:
        """Return whether a schema file decodes the key. Its bytes are then text only by chance: 24 is stored as "0"."""
        reading = self._keys.read(record) if self._keys._has_file else None
        return reading is not None and reading.form is TextForm.AVRO and not reading.note

    def holds_when_decoded(self, record: c.RecordContents) -> bool:
        """Return whether a search for text matches the decoded key. Raises `EvaluationPendingError`."""
        key = record.key or b""
        if self._words and self._keys.forms and not _has_id_header(record):
            if self._keys._is_another_integer(key):
                return self.condition.holds(c.PartialRecord(b"%d" % int.from_bytes(key)))
            if self._cannot_match(key):
                return False
        reading = self._keys.read(record)
        return reading is not None and c.holds_for_key(self.condition, key, reading)

    def _test_field(self, field: FieldTest, key: bytes, reading: DecodedText | None) -> bool:
        content = parse_key(key.decode("utf-8", "replace")) if reading is None else key_value(reading)
        if not isinstance(content, dict | list):
            return False
        uncompared = field._uncompared
        views: list[object] = [content]
        if reading is not None:
            views = field._with_hidden_views(views, reading)
            if reading.form is TextForm.CONNECT and "payload" in field._path.steps:
                views += [{"payload": view} for view in views]
        is_match = field.holds(views)
        self._fits |= field._is_comparable and field._uncompared == uncompared
        return is_match

    def _learn_needles(self, typed: TypedKey, prefix: bytes, reading: DecodedText) -> None:
        if reading._reader is not None and not typed._has_escapes and len(self._needles) < _MAX_SCHEMAS:
            others = set(filter(None, (typed.encodings.get(TextForm.INT64), typed._printed_bytes)))
            self._needles[prefix] = [reading._reader._needles(value) | others for value in typed._scalars]

    def _cannot_match(self, key: bytes) -> bool:
        """Return True if the key's bytes lack one of the typed values, which is much faster than decoding them."""
        if not key.startswith((b'{"', b"Struct{")):
            return bool(self._needles) and self._lacks_needles(key[:PREFIX], key)
        return (
            not all(word.search(key) for word in self._words)
            and is_text(key)
            and not LOGICAL_NAME.search(key)
        )

    def _lacks_needles(self, prefix: bytes, data: bytes) -> bool:
        return any(not any(map(data.__contains__, choices)) for choices in self._needles.get(prefix, ()))

    def rules_out(self, keys: Sequence[bytes]) -> bool:
        """Return whether the bytes of schema-encoded keys prove that none of them matches."""
        joined = b"".join(keys)
        return all(self._lacks_needles(prefix, joined) for prefix in {key[:PREFIX] for key in keys})

    def needles(self, forms: Collection[TextForm]) -> list[bytes]:
        """Return byte strings of which keys in these forms contain one if they match only once they are decoded."""
        opaque = set(forms) - SEARCHABLE_FORMS
        # Connect's logical types hide numbers and times, but no words.
        if opaque - {TextForm.CONNECT} or (opaque and self.typed):
            return [b""]
        if (typed := self.typed) is not None:
            needles = typed.needles(has_json=not _TEXT_FORMS.isdisjoint(forms))
            if TextForm.HEX in forms and TextForm.HEX in typed.encodings:
                needles.append(typed.encodings[TextForm.HEX])
            return [*needles, typed.typed.upper()] if TextForm.UUID in typed.encodings else needles
        text = b"".join(self.condition.needles)
        word = text_needle(text.decode("utf-8", "replace"))
        is_textual = bool(forms) and _TEXT_FORMS.issuperset(forms)
        displayed = _DISPLAYED_INTEGER if forms and _INTEGER_FORMS.issuperset(forms) else _DISPLAYED_BINARY
        if not is_textual and (displayed.fullmatch(text) or displayed.fullmatch(word)):
            return [b""]
        return [] if word and word == text else [word]  # The scan searches for the text itself.


def _word_pattern(value: str) -> re.Pattern[bytes]:
    word = re.escape(text_needle(value))
    return re.compile(word if as_number(value) is None else rb"%b(?!\d)(?<!\d%b)" % (word, word))


def key_shape(key: bytes) -> object:
    """Return a value that differs between most keys of different types."""
    return key.partition(b":")[0][:32] if key.startswith(b"{") else (min(len(key), 32), is_text(key))


def _has_id_header(record: c.RecordContents) -> bool:
    return bool(record.headers) and any(name == _ID_HEADER for name, _ in record.headers)
