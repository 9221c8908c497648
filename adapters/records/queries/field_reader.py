"""Reads the fields of records as they are displayed: decoded and masked."""

from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import cached_property, partial
from json.encoder import encode_basestring
from typing import Any, Final

from ktui.adapters.common.columns import map_distinct
from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import TYPE_FIELD, DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import dump_exact_json
from ktui.adapters.common.masking import MASK
from ktui.adapters.common.parsing.json_fields import FieldPath
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.records.decoding.batch_reader import DecodedBatch, ReadingGroup, decode_batches
from ktui.adapters.records.decoding.binary_keys import in_hex
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.formats import as_json, decode_if_text, is_text
from ktui.adapters.records.decoding.stray_bytes import has_stray_bytes, repair_json, text_or_hex
from ktui.adapters.records.key_values import field_views, key_value
from ktui.adapters.records.lazy_records import MixedRecords, in_batches
from ktui.adapters.records.queries.field_columns import CellKind, FieldColumn, merge_columns, select_columns
from ktui.adapters.records.queries.json_values import Selected, one_or_many, parse_document, select
from ktui.adapters.records.queries.stored_keys import ReadableKey, StoredKey
from ktui.adapters.records.query_spec import Absence, FieldValue, RecordField
from ktui.adapters.records.record import Record

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MASKED: Final = encode_basestring(MASK)
_WHOLE: Final = FieldPath(())
_NOT_JSON: Final = "?"
_PARTS: Final = {"key": RecordPart.KEY, "value": RecordPart.VALUE, "path": RecordPart.VALUE}
"""The part that is decoded for each kind of field."""
_NULLS: Final = {RecordPart.KEY: Absence.MISSING, RecordPart.VALUE: Absence.TOMBSTONE}
_LATEST_ISO_MS: Final = 253_402_300_799_999
"""The end of the year 9999."""


class FieldReader:
    """A reader of chosen fields."""

    def __init__(
        self, fields: Sequence[RecordField], decoder: Decoder, *, identifies_keys: bool = False
    ) -> None:
        self.fields = fields
        self._identifies_keys = identifies_keys
        self._decoder = decoder
        self._paths = [field.path or _WHOLE for field in fields if field.source == "path"]
        self._parts = list(dict.fromkeys(_PARTS[field.source] for field in fields if field.source in _PARTS))
        self._decodes = bool(self._parts) or any(field.source == "key-path" for field in fields)

    def columns(self, records: Sequence[Record]) -> Iterator[list[FieldColumn]]:
        """Yield one column for each field, for consecutive parts of a batch that the decoder has prepared."""
        for batch in decode_batches(records, self._decoder, self._parts):
            by_path = iter(self._path_columns(batch))
            yield [
                next(by_path) if field.source == "path" else self._column(field, batch)
                for field in self.fields
            ]

    async def rows(self, records: Sequence[Record]) -> list[tuple[Selected, ...]]:
        """Prepare the records and return the fields of each. Raises the error of a decoder command."""
        rows: list[tuple[Selected, ...]] = []
        for batch in in_batches(records):
            if self._decodes:
                await self._decoder.prepare_or_raise(batch)
            for columns in self.columns(batch):
                rows += zip(*(column.selected() for column in columns), strict=True)
        return rows

    def _column(self, field: RecordField, batch: DecodedBatch) -> FieldColumn:
        records = batch.records
        match field.source:
            case "key" | "value":
                part = _PARTS[field.source]
                groups = batch.groups[part]
                return merge_columns([(each.indexes, self._whole(part, each, records)) for each in groups])
            case "key-path":
                return FieldColumn(
                    CellKind.SELECTED, list(map(partial(self._key_field, field.path or _WHOLE), records))
                )
            case "time":
                return _time_column(records.raws.timestamps, field.interval_ms)
            case "topic":
                return FieldColumn(CellKind.TEXT, records.topics())
            case "header":
                return self._header_column(field.header, batch)
            case "partition":
                return FieldColumn(
                    CellKind.LITERAL, map_distinct(lambda origin: str(origin.partition), records.origins)
                )
        numbers = records.raws.offsets if field.source == "offset" else records.sizes()
        return FieldColumn(CellKind.LITERAL, list(map(repr, numbers)))

    def _path_columns(self, batch: DecodedBatch) -> list[FieldColumn]:
        """Return the column of each path in the value."""
        groups = batch.groups[RecordPart.VALUE] if self._paths else ()
        by_group = [
            [(group.indexes, column) for column in self._select_paths(group, batch.records)]
            for group in groups
        ]
        return list(map(merge_columns, zip(*by_group, strict=True)))

    def _select_paths(self, group: ReadingGroup, records: MixedRecords) -> Iterator[FieldColumn]:
        reading = group.reading
        documents = group.data if reading is None else _documents(group, reading)
        for path, column in zip(self._paths, select_columns(self._paths, documents), strict=True):
            if reading is None or column.kind is not CellKind.SELECTED or not _may_hide(path, reading):
                yield column
                continue
            cells = list(column.cells)
            for at in (at for at, cell in enumerate(cells) if cell is Absence.MISSING):
                own = self._reading_at(at, RecordPart.VALUE, group, records)
                cells[at] = _select(path, parse_document(documents[at]), own)
            yield FieldColumn(CellKind.SELECTED, cells)

    def _reading_at(
        self, at: int, part: RecordPart, group: ReadingGroup, records: MixedRecords
    ) -> DecodedText:
        """Return the reading of one record of a group."""
        assert group.reading is not None
        if group.reading.underlying is None and group.reading.inner is None:
            return replace(group.reading, text=group.texts[at])
        return self._decoder.read_part(records[group.indexes[at]], part)

    def _whole(self, part: RecordPart, group: ReadingGroup, records: MixedRecords) -> FieldColumn:
        reading = group.reading
        is_value = part is RecordPart.VALUE
        if reading is None:
            return _bytes_column(group.data, _NULLS[part], is_value=is_value)
        is_undecoded = reading.form is TextForm.TEXT and not reading.compression
        is_guess = reading.note and self._decoder.formats.of(part) is not DataFormat.AUTO
        if reading.shows_bytes and (is_undecoded or is_guess):
            return _bytes_column(group.data, _NULLS[part], is_value=is_value)
        cells: Sequence[Selected] = group.texts
        kind = CellKind.LITERAL
        # ktui has written these objects itself, so they are compact already.
        if reading.form not in (TextForm.AVRO, TextForm.PROTOBUF) or {text[:1] for text in group.texts} != {
            "{"
        }:
            readings = (self._reading_at(at, part, group, records) for at in range(len(group.data)))
            cells = list(map(_whole_value, readings, group.data, strict=False))
            kind = CellKind.SELECTED
        # Rows must not tell masked keys apart.
        if self._identifies_keys and not is_value and reading.shows_bytes and not reading.is_escaped:
            pairs = zip(cells, group.data, strict=True)
            cells = [StoredKey(cell, data) if isinstance(cell, str) else cell for cell, data in pairs]
        return FieldColumn(kind, cells)

    def _header_column(self, wanted: str, batch: DecodedBatch) -> FieldColumn:
        shown = batch.headers(self._decoder)
        found = [[value for name, value in headers if name == wanted] for headers in shown]
        if set(map(len, found)) == {1} and not self._decoder.formats.detects_headers:
            return _bytes_column([value for (value,) in found], "null")
        return FieldColumn(CellKind.SELECTED, [one_or_many(list(map(self._header, each))) for each in found])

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
        return encode_basestring(_readable(value)) if reading is None else as_json(reading)


def _time_column(times: Sequence[int], interval_ms: int) -> FieldColumn:
    if interval_ms:
        times = [at - at % interval_ms for at in times]
    if min(times) >= 0 and max(times) <= _LATEST_ISO_MS:
        return FieldColumn(CellKind.TEXT, map_distinct(iso_utc, times))
    return FieldColumn(CellKind.SELECTED, map_distinct(time_value, times))


def time_value(at_ms: int) -> FieldValue:
    """Return a timestamp in ISO 8601, or as a number if it is after the year 9999."""
    if at_ms < 0:
        return Absence.MISSING
    return f'"{iso_utc(at_ms)}"' if at_ms <= _LATEST_ISO_MS else str(at_ms)


def time_ms(value: FieldValue) -> int | None:
    """Return the timestamp of a `time_value`, or None if it is missing."""
    if isinstance(value, Absence):
        return None
    if value.isdigit():
        return int(value)
    return (datetime.fromisoformat(value[1:-1]) - _EPOCH) // timedelta(milliseconds=1)


def _whole_value(reading: DecodedText, data: bytes) -> Selected:
    value = select(_WHOLE, parse_document(as_json(in_hex(reading, data))))
    return ReadableKey(value, reading.text) if reading.is_escaped and isinstance(value, str) else value


def _documents(group: ReadingGroup, reading: DecodedText) -> Sequence[str]:
    """Return the JSON text of each decoded value."""
    if reading.is_json and not reading.note and all(group.data):
        return group.texts
    return [
        _document(data, replace(reading, text=text))
        for data, text in zip(group.data, group.texts, strict=True)
    ]


def _document(data: bytes, reading: DecodedText) -> str:
    if not data:
        return ""
    if reading.note:
        return _NOT_JSON
    is_undecoded = reading.form is TextForm.TEXT and not (reading.is_masked and reading.text == MASK)
    if is_undecoded and reading.shows_bytes and has_stray_bytes(data):
        return repair_json(data).decode("utf-8-sig")
    return reading.text if is_undecoded else as_json(reading)


def _may_hide(path: FieldPath, reading: DecodedText) -> bool:
    """Return whether `_select` may find a field that the displayed JSON lacks."""
    has_other_form = reading.underlying is not None or reading.form is TextForm.CONNECT
    return has_other_form or reading.is_masked or path.steps == (TYPE_FIELD,)


def _select(path: FieldPath, document: object, reading: DecodedText) -> Selected:
    """Select a path, which may name Connect's envelope or lead into a masked field."""
    found = select(path, document)
    if found is not Absence.MISSING:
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


def _bytes_column(column: Sequence[Any], null: FieldValue, *, is_value: bool = False) -> FieldColumn:
    """Return undecoded data as text or in hexadecimal."""
    if not all(column) and None in column:
        cells = iter(
            _bytes_column([data for data in column if data is not None], null, is_value=is_value).selected()
        )
        return FieldColumn(CellKind.SELECTED, [null if data is None else next(cells) for data in column])
    texts = decode_if_text(column) or [_readable(data, is_value=is_value) for data in column]
    return FieldColumn(CellKind.TEXT, texts)


def _readable(data: bytes, *, is_value: bool = False) -> str:
    is_readable = is_text(data) or has_stray_bytes(data)
    return text_or_hex(data, is_value=is_value) if is_readable else f"0x{data.hex()}"
