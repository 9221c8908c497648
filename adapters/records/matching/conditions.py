"""Rewrites a filter's conditions to test keys, values and headers as they are displayed."""

import re
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.parsing.json_fields import ABSENT, try_parse_json
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.formats import as_json, is_text, read_scalar
from ktui.adapters.records.decoding.plain import read_plain
from ktui.adapters.records.decoding.stray_bytes import has_stray_bytes, repair_json
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.notation import may_mean_number
from ktui.adapters.records.keys import KeyFormat
from ktui.adapters.records.matching.byte_notations import ByteNotations
from ktui.adapters.records.matching.fields import FieldTest
from ktui.adapters.records.matching.key_test import KeyTest
from ktui.adapters.records.matching.part_reader import PartReader
from ktui.adapters.records.matching.verdicts import ValueBatch

_SCALAR_TEXT: Final = re.compile(rb"[-+.0-9a-f]+")
"""Part of a number or a UUID."""
_NUMBER: Final = re.compile(rb"[-+.0-9e]+")
type _Test = Callable[[c.RecordContents], bool]


class ConditionRewriter:
    """A rewriter for the conditions of one filter. It records which parts of a record they test."""

    def __init__(self, keys: PartReader, values: PartReader, *, detects_headers: bool) -> None:
        self._keys = keys
        self._values = values
        self._detects_headers = detects_headers
        self.key_conditions: list[c.Condition] = []
        self.key_tests: list[KeyTest] = []
        self.fields: list[FieldTest] = []
        self.tests_keys = self.tests_values = self.seeks_number = self.seeks_binary_header = False
        self.spelled: list[bytes] = []
        """The bytes that conditions spell in another notation, and that a batch of text may have too."""
        self.spelled_in_values: list[bytes] = []
        """The same for binary values."""
        self.seeks_value_content = False
        """Whether a condition tests values for something other than the bytes that it spells."""
        self.seeks_numeric_value = False
        """Whether a condition may apply to a value that is only a number."""
        self._documents: tuple[c.RecordContents | None, list[object]] = (None, [])
        self._reading: DecodedText | None = None
        """The decoded value from which `_documents` were parsed."""

    def rewrite(self, condition: c.Condition) -> c.Condition:
        """Return the condition that also matches the displayed text."""
        match raw := c.unwrap(condition):
            case c.Negation(inner):
                known = len(self.key_tests)
                negation = c.Negation(self.rewrite(inner))
                for test in self.key_tests[known:]:
                    test.is_negated = not test.is_negated
                return negation
            case c.AllOf(parts) | c.AnyOf(parts):
                return replace(raw, parts=tuple(map(self.rewrite, parts)))
            case (
                c.KeyIs(bytes() as text, KeyFormat.TEXT | KeyFormat.UUID)
                | c.KeyStarts(text)
                | c.KeyContains(text)
            ):
                return self._rewrite_key(condition, raw, text) if is_text(text) else condition
            case c.KeyIs(bytes(), form) if form is not KeyFormat.HEX:
                return self._test_keys(condition, KeyTest(raw, self._keys))
            case c.KeyMatches() | c.KeyField():
                return self._rewrite_key(condition, raw, b"")
            case c.ValueIs(bytes() as text) | c.ValueContains(text) | c.ValueMatches(_, text):
                self.tests_values = True
                self._note_value_search(raw, text)
                return self._rewrite_value(condition, raw)
            case c.AnyContains(text):
                self.tests_keys = self.tests_values = True
                self.key_tests.append(keys := KeyTest(raw, self._keys))
                self.seeks_binary_header |= self._detects_headers and bool(_SCALAR_TEXT.fullmatch(text))
                self.seeks_number |= bool(_NUMBER.fullmatch(text))
                self._note_value_search(raw, text)
                holds = self._with_notations(raw, partial(self._test_anywhere, raw, keys), keys)
                return c.DisplayedCondition(condition, holds, condition.needles)
            case c.JsonCondition(expression):
                self.tests_values = self.seeks_value_content = True
                self.seeks_numeric_value |= not expression.path.steps
                self.fields.append(field := FieldTest(expression))
                decide = partial(ValueBatch.test_field, test=field)
                return replace(raw, as_displayed=partial(self._test_field, raw, field), decide=decide)
            case c.HeaderIs() | c.HeaderContains() | c.HeaderMatches():
                return self._rewrite_header(raw)
        return condition

    def _note_value_search(self, raw: c.Condition, text: bytes) -> None:
        pattern = raw.pattern if isinstance(raw, c.ValueMatches | c.AnyMatches) else None
        self.seeks_numeric_value |= may_mean_number(text, pattern)

    def _rewrite_value(self, condition: c.Condition, raw: c.Condition) -> c.Condition:
        as_text = partial(self._test_value, raw)
        holds = self._with_notations(raw, as_text)
        decide = partial(ValueBatch.test_text, condition=raw) if holds is as_text else None
        return c.DisplayedCondition(condition, holds, condition.needles, decide)

    def _rewrite_header(self, raw: c.HeaderIs | c.HeaderContains | c.HeaderMatches) -> c.Condition:
        text = raw.value if isinstance(raw, c.HeaderIs) else raw.part
        may_be_scalar = isinstance(raw, c.HeaderMatches) or _SCALAR_TEXT.fullmatch(text)
        if self._detects_headers and may_be_scalar:
            holds = self._with_notations(raw, partial(self._test_header, raw))
            return c.DisplayedCondition(raw, holds, c.HasHeader(raw.name).needles)
        return c.DisplayedCondition(raw, self._with_notations(raw, raw.holds), raw.needles)

    def _with_notations(self, raw: c.Condition, holds: _Test, keys: KeyTest | None = None) -> _Test:
        """Extend a test of values or headers to the bytes that its text spells, if there are any."""
        name = raw.name if isinstance(raw, c.HeaderIs | c.HeaderContains | c.HeaderMatches) else None
        in_value = ByteNotations(raw, self._values.form if name is None else DataFormat.TEXT)
        in_headers = ByteNotations(raw, DataFormat.TEXT)
        tests_headers = bool(in_headers.needles) and (name is not None or keys is not None)
        self.spelled += in_headers.needles if tests_headers else in_value.unescaped
        self.spelled_in_values += in_value.needles if name is None else ()
        self.seeks_value_content |= name is None and not in_value.is_binary

        def has_bytes(record: c.RecordContents) -> bool:
            if name is None and in_value.match(record.value, self._values.read(record)):
                return True
            headers = record.headers if tests_headers else ()
            return any(in_headers.match(value) for each, value in headers if name in (None, each))

        def holds_in_any_notation(record: c.RecordContents) -> bool:
            is_match = holds(record) or has_bytes(record)
            if is_match and keys is not None:
                keys.has_matched = True
            return is_match

        return holds_in_any_notation if in_value.needles else holds

    def _rewrite_key(self, condition: c.Condition, raw: c.Condition, text: bytes) -> c.Condition:
        self.key_conditions.append(raw)
        self.tests_keys |= self._keys.is_interpreting
        self.seeks_number |= bool(_NUMBER.fullmatch(text))
        return self._test_keys(condition, KeyTest(raw, self._keys))

    def _test_keys(self, condition: c.Condition, test: KeyTest) -> c.Condition:
        self.key_tests.append(test)
        self.spelled += test.notations.unescaped
        is_opaque = (test.decodes and self._keys.has_file) or (
            test.typed is not None and test.typed.has_escapes
        )
        return c.DisplayedKeyCondition(condition, test.holds, () if is_opaque else condition.needles)

    def _test_value(self, raw: c.Condition, record: c.RecordContents) -> bool:
        reading = self._values.read(record)
        if reading is None:
            if record.value and not record.value.isascii() and has_stray_bytes(record.value):
                return raw.holds(record) or c.holds_for_value(raw, read_plain(record.value))
            return raw.holds(record)
        # Compressed bytes contain any short text by chance.
        if raw.holds(
            c.PartialRecord(record.key, None, None, record.headers) if reading.compression else record
        ):
            return True
        return c.holds_for_value(raw, reading)

    def _test_anywhere(self, raw: c.AnyContains, keys: KeyTest, record: c.RecordContents) -> bool:
        if self._test_value(raw, record) or keys.holds_when_decoded(record):
            keys.has_matched = True
            return True
        if not (self._detects_headers and record.headers):
            return False
        if raw.part and not _SCALAR_TEXT.fullmatch(raw.part):
            return False
        return self._test_header(raw, c.PartialRecord(None, headers=record.headers))

    def _test_header(self, raw: c.Condition, record: c.RecordContents) -> bool:
        headers = [
            (name, reading.text.encode())
            for name, value in record.headers
            if value and (reading := read_scalar(value))
        ]
        return raw.holds(record) or raw.holds(c.PartialRecord(None, headers=headers))

    def _test_field(self, raw: c.JsonCondition, test: FieldTest, record: c.RecordContents) -> bool:
        if record is not self._documents[0]:
            self._documents = record, self._parse(raw, record) if record.value else []
        test.observe_headers(record.headers)
        documents = self._documents[1]
        if documents and self._values.has_schemas and (reading := self._values.read(record)):
            documents = test.with_hidden_views(documents, reading)
        if documents and self._values.envelope is not None:
            documents = test.with_stored_payload(documents)
        return bool(documents) and test.holds(documents, record.value or b"", self._reading)

    def _parse(self, raw: c.JsonCondition, record: c.RecordContents) -> list[object]:
        """Return the value's JSON as displayed, and then the envelopes to which `.payload` paths refer."""
        values = self._values
        reading = values.read(record) if values.is_interpreting or values.has_schemas else None
        self._reading = reading
        if reading is not None:
            document = try_parse_json(as_json(reading))
            is_wrapped = reading.is_by_schema and isinstance(document, str) and document.startswith("{")
            if is_wrapped and values.is_interpreting:
                return _parse_embedded(str(document))
        elif (values.is_default or values.form is DataFormat.JSON) and not (
            values.has_schemas and values.uses_schema(record)
        ):
            document = raw.read(repair_json(record.value or b""), record.headers)
        else:
            return []
        if document is ABSENT:
            values.read(record)  # This counts the value if it is undecodable.
            return []
        if reading is None or values.envelope is None:
            return [document]
        return [document, {"payload": document}, try_parse_json(values.envelope)]


def _parse_embedded(text: str) -> list[object]:
    """Return the JSON inside a schema's string: first the payload if it is an envelope, and then all of it."""
    texts = dict.fromkeys((unwrap_envelope(DecodedText(text, TextForm.JSON)).text, text))
    return [document for document in map(try_parse_json, texts) if document is not ABSENT]
