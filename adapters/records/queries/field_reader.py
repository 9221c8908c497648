"""Reads the fields of records as they are displayed: decoded and masked."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import cached_property, lru_cache
from json.encoder import encode_basestring
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import TYPE_FIELD, DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import dump_exact_json
from ktui.adapters.common.masking import MASK
from ktui.adapters.parsing.json_fields import FieldPath
from ktui.adapters.records.decoding.binary_keys import in_hex
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.formats import as_json, is_text
from ktui.adapters.records.decoding.stray_bytes import has_stray_bytes, repair_json, text_or_hex
from ktui.adapters.records.key_values import field_views, key_value
from ktui.adapters.records.lazy_records import LazyRecords
from ktui.adapters.records.queries.json_values import (
    Selected,
    one_or_many,
    parse_document,
    parse_documents,
    select,
    select_all,
)
from ktui.adapters.records.queries.stored_keys import ReadableKey, StoredKey
from ktui.adapters.records.query_spec import Absence, FieldValue, RecordField
from ktui.adapters.records.record import Record

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MASKED: Final = encode_basestring(MASK)
_WHOLE: Final = FieldPath(())
_MAX_BULK_BYTES: Final = 1 << 20
"""The most JSON that is parsed at once, because parsed documents are many times larger."""


class FieldReader:
    """A reader of chosen fields."""

    def __init__(
        self, fields: Sequence[RecordField], decoder: Decoder, *, identifies_keys: bool = False
    ) -> None:
        self.fields = fields
        self._identifies_keys = identifies_keys
        self._decoder = decoder
        self._paths = [None if field.source == "key-path" else field.path for field in fields]
        """Each field's path in the value."""
        self._has_paths = any(path is not None for path in self._paths)
        firsts = [next(iter(path.steps), None) for path in self._paths if path is not None]
        names = [name for name in firsts if isinstance(name, str) and name.isidentifier()]
        self._names = frozenset((*names, "schema")) if names == firsts else None
        """The top-level fields to parse, or None for all. `schema` reveals Connect's envelope."""
        self._decodes = any(field.source in ("path", "key", "key-path", "value") for field in fields)

    def row(self, record: Record) -> tuple[Selected, ...]:
        """Return the fields of a record that the decoder has prepared."""
        reading = self._decode(record, RecordPart.VALUE) if self._has_paths else None
        document = _document(record, reading) if self._has_paths else None
        return tuple(
            self._read(field, record) if path is None else _select(path, document, reading)
            for field, path in zip(self.fields, self._paths, strict=True)
        )

    async def rows(self, records: Sequence[Record]) -> Iterator[tuple[Selected, ...]]:
        """Prepare the records and return the fields of each. Raises the error of a decoder command."""
        if self._decodes:
            await prepare(self._decoder, records)
        documents = self._plain_documents(records) if self._has_paths else []
        if documents is None:
            return map(self.row, records)
        columns = [
            self._column(field, records) if path is None else select_all(path, documents)
            for field, path in zip(self.fields, self._paths, strict=True)
        ]
        return zip(*columns, strict=True)

    def _column(self, field: RecordField, records: Sequence[Record]) -> Iterator[Selected]:
        return (self._read(field, record) for record in records)

    def _plain_documents(self, records: Sequence[Record]) -> list[object] | None:
        """Parse the stored values of a batch, or return None if any may be displayed differently."""
        decoder = self._decoder
        if not isinstance(records, LazyRecords) or not decoder.shows_stored_json(records.origin.topic):
            return None
        values = [raw.value for raw in records.raws]
        if sum(map(len, filter(None, values))) > _MAX_BULK_BYTES:
            return None
        documents = parse_documents(values, self._names)
        if Absence.UNDECODABLE in documents and any(map(has_stray_bytes, filter(None, values))):
            return None
        if decoder.formats.value is DataFormat.AUTO and not all(
            "schema" not in document if isinstance(document, dict) else document is Absence.TOMBSTONE
            for document in documents
        ):
            return None
        return documents

    def _decode(self, record: Record, part: RecordPart) -> DecodedText | None:
        """Return the decoded key or value, or None if it is displayed as it is stored."""
        decoder = self._decoder
        is_masked = decoder.is_masked(record.topic, part, record.headers)
        if is_masked or decoder.is_decoded(record, part) or decoder.has_format(record, part):
            return decoder.read_part(record, part)
        return None

    def _read(self, field: RecordField, record: Record) -> Selected:
        match field.source:
            case "key":
                return (
                    Absence.MISSING if record.key is None else self._whole(record, RecordPart.KEY, record.key)
                )
            case "key-path":
                return self._key_field(field.path or _WHOLE, record)
            case "value" if record.value is not None:
                return self._whole(record, RecordPart.VALUE, record.value)
            case "value":
                return Absence.TOMBSTONE
            case "time":
                return time_value(record.timestamp - record.timestamp % (field.interval_ms or 1))
            case "topic":
                return encode_basestring(record.topic)
            case "header":
                headers = self._decoder.masked_headers(record)
                return one_or_many([self._header(value) for name, value in headers if name == field.header])
        return str(getattr(record, field.source))

    def _whole(self, record: Record, part: RecordPart, data: bytes) -> Selected:
        reading = self._decode(record, part)
        is_value = part is RecordPart.VALUE
        if reading is None:
            return _bytes_value(data, is_value=is_value)
        is_undecoded = reading.form is TextForm.TEXT and not reading.compression
        is_guess = reading.note and self._decoder.formats.of(part) is not DataFormat.AUTO
        if reading.shows_bytes and (is_undecoded or is_guess):
            return _bytes_value(data, is_value=is_value)
        value = select(_WHOLE, parse_document(as_json(in_hex(reading, data))))
        if reading.is_escaped and isinstance(value, str):
            return ReadableKey(value, reading.text)
        # Rows must not tell masked keys apart.
        is_identified = self._identifies_keys and not is_value and reading.shows_bytes
        return StoredKey(value, data) if is_identified and isinstance(value, str) else value

    def _key_field(self, path: FieldPath, record: Record) -> Selected:
        if not record.key:
            return Absence.MISSING
        reading = self._key_decoder.read_part(record, RecordPart.KEY)
        if reading.note or (reading.inner or reading).form is TextForm.HEX:
            return Absence.UNDECODABLE
        content = key_value(reading)
        found = (
            _select(path, parse_document(dump_exact_json(view)), reading) for view in field_views(content)
        )
        return next((value for value in found if value is not Absence.MISSING), Absence.MISSING)

    @cached_property
    def _key_decoder(self) -> Decoder:
        """Return a decoder that detects the format of keys, because text has no fields."""
        decoder = copy(self._decoder)
        if decoder.formats.key is DataFormat.TEXT:
            decoder.formats = replace(decoder.formats, key=DataFormat.AUTO)
        return decoder

    def _header(self, value: bytes | None) -> str:
        if value is None:
            return "null"
        reading = self._decoder.read_header(value)
        return _bytes_value(value) if reading is None else as_json(reading)


async def prepare(decoder: Decoder, records: Sequence[Record]) -> None:
    """Load the records' schemas and run their decoder commands. Raises the error of a command."""
    await decoder.prepare(records)
    if decoder.command_error is not None:
        raise decoder.command_error


@lru_cache(maxsize=1024)
def time_value(at_ms: int) -> FieldValue:
    """Return a timestamp in ISO 8601, or as a number if it is after the year 9999."""
    if at_ms < 0:
        return Absence.MISSING
    try:
        return f'"{_EPOCH + timedelta(milliseconds=at_ms):%Y-%m-%dT%H:%M:%S}.{at_ms % 1000:03}Z"'
    except OverflowError:
        return str(at_ms)


def time_ms(value: FieldValue) -> int | None:
    """Return the timestamp of a `time_value`, or None if it is missing."""
    if isinstance(value, Absence):
        return None
    if value.isdigit():
        return int(value)
    return (datetime.fromisoformat(value[1:-1]) - _EPOCH) // timedelta(milliseconds=1)


def _document(record: Record, reading: DecodedText | None) -> object:
    if reading is None or not record.value:
        return parse_document(record.value and repair_json(record.value))
    if reading.note:
        return Absence.UNDECODABLE
    is_undecoded = reading.form is TextForm.TEXT and not (reading.is_masked and reading.text == MASK)
    if is_undecoded and reading.shows_bytes and has_stray_bytes(record.value):
        return parse_document(repair_json(record.value))
    return parse_document(reading.text if is_undecoded else as_json(reading))


def _select(path: FieldPath, document: object, reading: DecodedText | None) -> Selected:
    """Select a path, which may name Connect's envelope or lead into a masked field."""
    found = select(path, document)
    if found is not Absence.MISSING or reading is None:
        return found
    if reading.type_name and path.steps == (TYPE_FIELD,):
        return encode_basestring(reading.type_name)
    if reading.underlying is not None:
        found = select(path, parse_document(reading.underlying()))
        if found is not Absence.MISSING:
            return found
    if reading.form is TextForm.CONNECT and path.steps[:1] == ("payload",):
        return _select(FieldPath(path.steps[1:]), document, reading)
    parents = (FieldPath(path.steps[:length]) for length in range(len(path.steps)))
    return (
        _MASKED if reading.is_masked and any(MASK in parent.select(document) for parent in parents) else found
    )


def _bytes_value(data: bytes, *, is_value: bool = False) -> str:
    is_readable = is_text(data) or has_stray_bytes(data)
    return encode_basestring(text_or_hex(data, is_value=is_value) if is_readable else f"0x{data.hex()}")
