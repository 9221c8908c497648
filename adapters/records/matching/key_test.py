"""Tests one condition against decoded keys, and finds out whether any stored key could have matched."""

import re
from collections.abc import Collection, Sequence
from itertools import repeat
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, has_schema_prefix
from ktui.adapters.records.decoding.connect_types import LOGICAL_NAME
from ktui.adapters.records.decoding.formats import is_text
from ktui.adapters.records.decoding.stray_bytes import is_binary_key
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.notation import may_mean_number, whole_number_pattern
from ktui.adapters.records.filters.typed_key import NUMBER_FORMS, Closeness
from ktui.adapters.records.key_values import as_number, key_value, layers, text_needle
from ktui.adapters.records.keys import KeyFormat
from ktui.adapters.records.matching.byte_notations import ByteNotations
from ktui.adapters.records.matching.hex_digits import MIN_RARE_DIGITS, HexDigits
from ktui.adapters.records.matching.key_field import KeyFieldTest
from ktui.adapters.records.matching.key_shortcuts import KeyShortcuts
from ktui.adapters.records.matching.key_spellings import SEARCHABLE_FORMS, TypedKey
from ktui.adapters.records.matching.key_variants import SimilarKeys, binary_needles
from ktui.adapters.records.matching.matched_keys import MatchedKeys
from ktui.adapters.records.matching.part_reader import PartReader, is_framed
from ktui.adapters.records.matching.wrapped_keys import WrappedKey

_TEXT_FORMS: Final = frozenset((TextForm.TEXT, TextForm.JSON))
_INTEGER_FORMS: Final = frozenset((TextForm.INT32, TextForm.INT64))
_DISPLAYED_INTEGER: Final = re.compile(rb"[-+.0-9e]*")
"""Part of an integer, or of a double among integers."""
_DISPLAYED_BINARY: Final = re.compile(rb"(?:.*@)?[-+.:/0-9a-finxTZ]*")
"""Part of a number, a UUID, hexadecimal bytes or a window."""
_STRUCTURED_STARTS: Final = (b'{"', b"Struct{")
_MAX_SCHEMAS: Final = 1_000
_ID_HEADER: Final = ID_HEADERS[RecordPart.KEY]


class KeyTest:
    """A condition on keys, and what it has learned about the stored ones."""

    def __init__(self, condition: c.Condition, keys: PartReader) -> None:
        self.condition = condition
        self._keys = keys
        self.typed: TypedKey | None = None
        self.size: int | None = None
        """The size of a key that was typed in a numeric format, and is compared as bytes."""
        match condition:
            case c.KeyIs(bytes() as key, KeyFormat.TEXT | KeyFormat.UUID):
                self.typed = TypedKey(key)
            case c.KeyIs(bytes() as key):
                self.size = len(key)
        self._field = KeyFieldTest(condition.expression) if isinstance(condition, c.KeyField) else None
        self.example: c.PartialRecord | None = None
        self.matched = MatchedKeys()
        self.suspect: c.PartialRecord | None = None
        """The first key that is similar to the typed one, or has it inside a wrapper that ktui does not understand."""
        self._wrapped = WrappedKey(self.typed) if self.typed and keys.is_interpreting else None
        self.similar = SimilarKeys(self.typed) if self.typed else None
        self._binary: list[bytes] = []
        if keys.is_interpreting and self.size is None and condition.needles:
            self._binary = binary_needles(self.typed or TypedKey(condition.needles[0]), keys.form)
        self._only_numbers_differ = self.typed is not None and not may_mean_number(self.typed.typed)
        """Whether the typed key is text, and every key that lacked its type was a number."""
        self.uses_notation = self.typed is None and c.uses_byte_notation(condition)
        self.hex = HexDigits.of(condition, keys.form)
        self.notations = ByteNotations(condition, keys.form)
        self._spelled = [*self.notations.needles, *self.notations.as_base64]
        self.with_digits: c.PartialRecord | None = None
        """The first key that displays the typed digits, although hexadecimal was not asked for."""
        # A hash of 16 bytes is displayed like a UUID.
        self._skips_hashes = (
            type(condition) in (c.AnyContains, c.KeyContains)
            and len(b"".join(condition.needles)) < MIN_RARE_DIGITS
        )
        self.has_matched = self.is_negated = False
        self._fits = not isinstance(condition, c.KeyIs | c.KeyField)
        is_stored_text = keys.is_default and not keys.has_file
        self._shortcuts = KeyShortcuts()
        self._learns = is_stored_text and not (self.uses_notation or keys.is_internal)
        self._values = self.typed.scalars if self.typed else []
        """Values that every matching key has."""
        if self._field is not None and self._field.required_value is not None:
            self._values = [self._field.required_value]
        self._words = list(map(_word_pattern, self._values)) if is_stored_text else []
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
    def is_uncompared(self) -> bool:
        """Return whether the condition's type puts a miss in doubt. A number is a certain non-match for text."""
        return self.is_impossible and not self._only_numbers_differ

    @property
    def decodes(self) -> bool:
        return self.size is None

    @property
    def stored_bytes(self) -> bytes | None:
        """Return the bytes of a key that was typed as it is stored, or None if the text may mean a decoded value."""
        if self.typed is None:
            return None  # A prefix such as 00:1a:2b:3c:4d may also start a decoded string.
        if (printed := self.typed.printed_bytes) and is_binary_key(printed):
            return printed
        return next(filter(is_framed, self.notations.spelled), None)

    def holds(self, record: c.RecordContents) -> bool:
        """Return whether the record's key satisfies the condition. Raises `EvaluationPendingError`."""
        if not (key := record.key):
            return self.condition.holds(record)
        is_match = self._test(record, key) or (bool(self._spelled) and self._is_spelled(record, key))
        self.has_matched |= is_match
        if self.example is None:
            self.example = c.PartialRecord(key, headers=tuple(record.headers))
        return is_match

    def _is_spelled(self, record: c.RecordContents, key: bytes) -> bool:
        may_be_compressed = TextForm.MSGPACK in self._keys.forms
        if not (may_be_compressed or any(map(key.__contains__, self._spelled))):
            return False
        is_match = self.notations.match_key(key, self._keys.read(record))
        return is_match and (self.typed is None or self.matched.accept(record, Closeness.SAME_BYTES))

    def _test(self, record: c.RecordContents, key: bytes) -> bool:
        typed = self.typed
        if self.size is not None:
            self._fits |= len(key) == self.size
            return self.condition.holds(record)
        if typed is not None and (
            key == typed.printed_bytes or (key == typed.typed and not self._is_avro_by_file(record))
        ):
            return self.matched.accept(record, Closeness.SAME_BYTES)
        if typed is None and self._field is None:
            return self.holds_when_decoded(record) or (
                self.condition.holds(record) and not self._is_avro_by_file(record)
            )
        if self.hex is not None:
            self._has_digits(self.hex, record, key)
        similar = None if self.has_matched else self.similar
        is_near = similar is not None and bool(similar.may_be_in(key))
        if self._fits and not is_near and self._cannot_match(key) and not _has_id_header(record):
            return False
        if self._shortcuts.is_undecoded(key) and not (
            _has_id_header(record) or (typed and (typed.has_escapes or key in typed.encodings.values()))
        ):
            self._look_inside(record, key, None, is_near=is_near)
            return False
        if (reading := self._keys.read(record)) is not None:
            self._learn_shortcut(record, key, reading)
            if has_schema_prefix(key) and not _has_id_header(record):
                self._learn_needles(key[:PREFIX], reading.inner or reading)
        if self._field is not None:
            is_match = self._field.holds_for_key(key, reading)
            self._fits = self._field.fits
            return is_match
        assert typed is not None
        self._fits = self._fits or typed.could_match(key, reading) or self._is_hash(key, reading)
        if self._only_numbers_differ and not self._fits:
            self._only_numbers_differ = reading is not None and _is_number(reading)
        if reading is not None and typed.matches(key, reading):
            return self.matched.accept(record, typed.closeness(reading))
        if not self.has_matched and (reading is not None or is_near):
            self._look_inside(record, key, reading, is_near=is_near)
        if self._keys.sought_bytes and typed.typed in key and _has_id_header(record):
            self._suspect_if_undecoded(record, key, reading)
        return False

    def _suspect_if_undecoded(
        self, record: c.RecordContents, key: bytes, reading: DecodedText | None
    ) -> None:
        """Note a key that contains the typed text, which may be a UUID that only resembles stored bytes."""
        if reading is None or reading.note or not reading.is_by_schema:
            self.suspect = self.suspect or c.PartialRecord(key, headers=tuple(record.headers))

    def _has_digits(self, typed: HexDigits, record: c.RecordContents, key: bytes) -> bool:
        """Return whether the typed digits select the key. If they are only displayed in it, remember the key."""
        if not (typed.is_requested or self._seeks_digits) or not typed.occur_in(key):
            return False
        if not typed.apply_to(key, self._keys.read(record)):
            return False
        if not typed.is_requested:
            self.with_digits = c.PartialRecord(key, headers=tuple(record.headers))
        return typed.is_requested

    @property
    def _seeks_digits(self) -> bool:
        return not (self.has_matched or self.is_negated) and self.with_digits is None

    @property
    def has_missed_digits(self) -> bool:
        """Return whether nothing has matched, although a key displays the typed digits."""
        return self.with_digits is not None and not self.has_matched

    def _learn_shortcut(self, record: c.RecordContents, key: bytes, reading: DecodedText) -> None:
        if key[0] < 0x20 and self._learns and not _has_id_header(record):
            self._shortcuts.learn(key, reading)

    def _look_inside(
        self, record: c.RecordContents, key: bytes, reading: DecodedText | None, *, is_near: bool
    ) -> None:
        """Note a key that does not match, but that the user may mean. `is_near` is the result of the quick test."""
        if self.has_matched or self.is_negated or self.suspect is not None:
            return  # This runs for every record, so it spares the call of `_seeks_suspect`.
        wrapped = self._wrapped
        if (is_near and self.similar and self.similar.find(key, reading)) or (
            wrapped is not None and wrapped.is_in(key, reading)
        ):
            self.suspect = c.PartialRecord(key, headers=tuple(record.headers))
        elif wrapped is not None and reading is not None and wrapped.has_same_number(reading):
            self.example = c.PartialRecord(key, headers=tuple(record.headers))

    @property
    def _seeks_suspect(self) -> bool:
        return not (self.has_matched or self.is_negated) and self.suspect is None

    @property
    def variants(self) -> tuple[bytes, ...]:
        """Return the byte strings that a match or a suspect may have in place of the condition's needle."""
        return (*self._binary, *(self.similar.needles if self.similar and self._seeks_suspect else ()))

    def has_variant(self, keys: bytes) -> bool:
        """Return whether any of these joined keys may be a match in binary, or a suspect."""
        if self.similar is not None and self._seeks_suspect and self.similar.may_be_in(keys):
            return True
        return any(map(keys.__contains__, self._binary))

    def wrapper_needles(self, first_key: bytes | None) -> list[bytes]:
        """Return byte strings of which a batch contains one if it has the typed key in a binary key like its first."""
        if first_key and self._wrapped is not None and self._seeks_suspect:
            return self._wrapped.needles_for(first_key)
        return []

    def _is_hash(self, key: bytes, reading: DecodedText | None) -> bool:
        is_detected = self._keys.form is DataFormat.AUTO and reading is not None and not reading.is_escaped
        return is_detected and not (reading and reading.is_json) and self._keys.sample.is_hash(key)

    def _is_avro_by_file(self, record: c.RecordContents) -> bool:
        """Return whether a schema file decodes the key. Its bytes are then text only by chance: 24 is stored as "0"."""
        reading = self._keys.read(record) if self._keys.has_file else None
        return reading is not None and reading.form is TextForm.AVRO and not reading.note

    def holds_when_decoded(self, record: c.RecordContents) -> bool:
        """Return whether a search for text matches the decoded key. Raises `EvaluationPendingError`."""
        key = record.key or b""
        if self.hex is not None and self._has_digits(self.hex, record, key):
            return True
        if self._spelled and self._is_spelled(record, key):
            return True
        if self._words and self._keys.forms and not _has_id_header(record):
            if self._keys.is_another_integer(key):
                return self.condition.holds(c.PartialRecord(b"%d" % int.from_bytes(key)))
            if self._cannot_match(key) or self._shortcuts.is_undecoded(key):
                return False
            if (text := self._shortcuts.avro_text(key)) is not None and not self._words[0].search(text):
                return False
        if (reading := self._keys.read(record)) is None:
            return False
        self._learn_shortcut(record, key, reading)
        if self._skips_hashes and reading.form is TextForm.UUID and self._is_hash(key, reading):
            return False
        return c.holds_for_key(self.condition, key, reading)

    def _learn_needles(self, prefix: bytes, reading: DecodedText) -> None:
        typed = self.typed
        if prefix in self._needles or len(self._needles) >= _MAX_SCHEMAS or (typed and typed.has_escapes):
            return
        if reading.reader is not None:
            others = set(
                filter(None, (typed.encodings.get(TextForm.INT64), typed.printed_bytes) if typed else ())
            )
            self._needles[prefix] = [reading.reader.needles(value) | others for value in self._values]

    def _cannot_match(self, key: bytes) -> bool:
        """Return True if the key's bytes lack one of the typed values, which is much faster than decoding them."""
        if not key.startswith(_STRUCTURED_STARTS):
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

    def rules_out_decoded(self, keys: Sequence[bytes]) -> bool:
        """Return whether one search of all these keys, which have no schema, proves that decoding adds no match."""
        if not (self._words and self._fits and keys):
            return False
        if self.hex is not None and self.hex.is_requested and any(map(self.hex.occur_in, keys)):
            return False
        if all(map(bytes.startswith, keys, repeat(_STRUCTURED_STARTS))):
            joined = b"\n".join(keys)
            is_stored_text = b"\0" not in joined and not LOGICAL_NAME.search(joined)
            return is_stored_text and not all(word.search(joined) for word in self._words)
        if self.typed is None and self._keys.are_more_integers(keys):
            return not self._words[0].search(b"%d " * len(keys) % tuple(map(int.from_bytes, keys)))
        return False

    def needles(self, forms: Collection[TextForm]) -> list[bytes]:
        """Return byte strings of which keys in these forms contain one if they match only once they are decoded."""
        needles = self._decoded_needles(forms)
        if (
            self.hex is None
            or _TEXT_FORMS.issuperset(forms)
            or not (self.hex.is_requested or self._seeks_digits)
        ):
            return needles
        # A whole number among integer keys means one of them, and each needle takes another pass over the data.
        if self.typed and _INTEGER_FORMS.intersection(self.typed.encodings).issuperset(forms):
            return needles
        return [*needles, *self.hex.needles]

    def _decoded_needles(self, forms: Collection[TextForm]) -> list[bytes]:
        opaque = set(forms) - SEARCHABLE_FORMS
        # Connect's logical types hide numbers and times, but no words.
        if opaque - {TextForm.CONNECT} or (opaque and self.typed):
            return [b""]
        if (typed := self.typed) is not None:
            needles = [] if _TEXT_FORMS.isdisjoint(forms) else [typed.json_needle]
            if TextForm.HEX in forms and TextForm.HEX in typed.encodings:
                needles.append(typed.encodings[TextForm.HEX])
            return [*needles, typed.typed.upper()] if TextForm.UUID in typed.encodings else needles
        if self.uses_notation and TextForm.HEX in forms:
            return [b""]
        text = b"".join(self.condition.needles)
        word = text_needle(text.decode("utf-8", "replace"))
        is_textual = bool(forms) and _TEXT_FORMS.issuperset(set(forms) - {TextForm.HEX})
        displayed = _DISPLAYED_INTEGER if forms and _INTEGER_FORMS.issuperset(forms) else _DISPLAYED_BINARY
        if not is_textual and (displayed.fullmatch(text) or displayed.fullmatch(word)):
            return [b""]
        return [] if word and word == text else [word]  # The scan searches for the text itself.


def _word_pattern(value: str) -> re.Pattern[bytes]:
    word = text_needle(value)
    return re.compile(re.escape(word)) if as_number(value) is None else whole_number_pattern(word)


def _is_number(reading: DecodedText) -> bool:
    """Return whether a key is a number, which may be its only field or have a window."""
    is_binary = (reading.inner or reading).form in NUMBER_FORMS
    if is_binary or not (reading.inner or reading).is_json:
        return is_binary
    value = layers(key_value(reading))[-1]
    return isinstance(value, int | float) and not isinstance(value, bool)


def key_shape(key: bytes) -> object:
    """Return a value that differs between most keys of different types."""
    if key.startswith(b"{"):
        return key.partition(b":")[0][:32], min(key.count(b":"), 8)
    return min(len(key), 32), is_binary_key(key)


def _has_id_header(record: c.RecordContents) -> bool:
    return bool(record.headers) and any(name == _ID_HEADER for name, _ in record.headers)
