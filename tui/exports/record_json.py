"""Serialization of records in the format that `ktui tail --json` writes and `ktui produce --json` reads."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from itertools import chain, compress
from operator import add, ne, or_
from typing import Any, Final

from ktui.adapters.common.columns import join_rows, join_runs, map_distinct
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.common.json_columns import ascii_json, json_strings
from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.records.decoding.batch_reader import DecodedBatch, ReadingGroup, decode_batches
from ktui.adapters.records.decoding.binary_keys import in_hex
from ktui.adapters.records.decoding.formats import as_json
from ktui.adapters.records.encoding.digests import create_digest
from ktui.adapters.records.encoding.encoder import bytes_to_json
from ktui.adapters.records.lazy_records import BatchOrigin
from ktui.adapters.records.record import Headers, Record
from ktui.tui.exports.record_lines import Lines
lazy from ktui.adapters.records.decoding.decoder import Decoder

_VERBATIM_FORMS: Final = frozenset((TextForm.JSON_SCHEMA, TextForm.JSON, TextForm.COMMAND))
_TOO_DEEP: Final = "the data is nested too deeply"


def json_lines(records: Sequence[Record], decoder: Decoder | None = None) -> Iterator[Lines]:
    """Serialize each record as one line of JSON.

    The output is pure ASCII, so record contents can neither control a terminal nor split the line.
    """
    for batch in decode_batches(records, decoder):
        rows = batch.records
        headers = batch.headers(decoder)
        columns = [
            map_distinct(_start_of_line, rows.origins),
            list(map(repr, rows.raws.offsets)),
            ', "timestamp": ',
            [str(at) if at >= 0 else "null" for at in rows.raws.timestamps],
            map_distinct(lambda origin: f', "timestamp_type": "{origin.kind}", "key": ', rows.origins),
            batch.column(RecordPart.KEY, _stored_cells),
            ', "value": ',
            batch.column(RecordPart.VALUE, _stored_cells),
            ', "headers": [',
            _header_cells(headers) if any(headers) else "",
            '], "size": ',
            list(map(repr, rows.sizes())),
            [', "truncated": ["value"]' * bool(cut) for cut in rows.cuts] or "",
            *(() if decoder is None else (_masked_cells(batch, headers), _decoded_cells(batch, decoder))),
            "}\n",
        ]
        yield Lines(join_rows(columns, len(rows)), len(rows))


def _start_of_line(origin: BatchOrigin) -> str:
    return f'{{"topic": {json.dumps(origin.topic)}, "partition": {origin.partition}, "offset": '


def _is_hidden(group: ReadingGroup) -> bool:
    """Return whether a mask replaces the stored bytes with the masked text."""
    return group.is_masked and group.reading is not None and not group.reading.shows_bytes


def _stored_cells(group: ReadingGroup) -> Sequence[str]:
    return json_strings(group.texts) if _is_hidden(group) else _bytes_cells(group.data)


def _bytes_cells(column: Sequence[Any]) -> Sequence[str]:
    """Serialize the `bytes_to_json` of each cell."""
    if not all(column) and None in column:
        cells = iter(_bytes_cells([data for data in column if data is not None]))
        return ["null" if data is None else next(cells) for data in column]
    try:
        return json_strings(list(map(bytes.decode, column)))
    except UnicodeDecodeError:
        return [
            f'{{"base64": "{each["base64"]}"}}' if isinstance(each, dict) else json.dumps(each)
            for each in map(bytes_to_json, column)
        ]


def _header_cells(headers: Sequence[Headers]) -> list[str]:
    names, values = zip(*chain.from_iterable(headers), strict=True)
    starts = map_distinct(lambda name: _bytes_cells([name.encode("utf-8", "surrogateescape")])[0], names)
    pairs = [f"[{name}, {value}]" for name, value in zip(starts, _bytes_cells(values), strict=True)]
    return join_runs(", ", pairs, list(map(len, headers)))


def _masked_cells(batch: DecodedBatch, headers: Sequence[Headers]) -> str | list[str]:
    """Return the field `masked` of each record."""
    stored = batch.records.raws.headers
    if headers is stored and not any(map(_is_hidden, chain(*batch.groups.values()))):
        return ""
    keys, values = (
        batch.column(part, lambda group: [_is_hidden(group)] * len(group.data)) for part in RecordPart
    )
    # A masked header holds a copy of the value.
    values = list(map(or_, values, map(ne, headers, stored, strict=False), strict=False))
    return map_distinct(_masked_field, list(zip(keys, values, strict=True)))


def _masked_field(is_masked: tuple[bool, bool]) -> str:
    parts = list(compress(RecordPart, is_masked))
    return f', "masked": {json.dumps(parts)}' if parts else ""


def _decoded_cells(batch: DecodedBatch, decoder: Decoder) -> str | list[str]:
    """Return the field `decoded` of each record."""
    if not any(group.reading for group in chain(*batch.groups.values())):
        return ""
    keys, values = (
        batch.column(part, partial(_decoded_fields, part, is_stated=decoder.formats.of(part).is_explicit))
        for part in RecordPart
    )
    return [fields and f', "decoded": {{{fields[2:]}}}' for fields in map(add, keys, values, strict=False)]


def _decoded_fields(part: RecordPart, group: ReadingGroup, *, is_stated: bool) -> Sequence[str]:
    """Return the fields of `decoded` for each key or value, with a comma before each field."""
    reading = group.reading
    uses_schema = group.is_decoded and not is_stated
    if reading is None or _is_hidden(group) or not (uses_schema or group.has_format):
        return [""] * len(group.data)
    if uses_schema and reading.form is not TextForm.WINDOWED:
        return _schema_fields(part, group, reading)
    readings = (replace(reading, text=text) for text in group.texts)
    return [
        _format_fields(part, data, each if uses_schema else in_hex(each, data))
        for data, each in zip(group.data, readings, strict=True)
    ]


def _schema_fields(part: RecordPart, group: ReadingGroup, reading: DecodedText) -> list[str]:
    """Return the data and type of keys or values with a schema, or why they were not decoded."""
    if not reading.is_by_schema:
        return [_fields(part, not_decoded=reading.note or _TOO_DEEP)] * len(group.data)
    details = _fields(
        part,
        type=reading.type_name,
        fingerprint=reading.fingerprint,
        has_unknown_fields=reading.has_unknown_fields,
    )

    without_id = details + _fields(part, has_no_id=True)

    def cell(data: bytes, text: str) -> str:
        fields = without_id if reading.is_whole_payload and has_schema_prefix(data) else details
        try:
            return _with_digest(part, data, _to_ascii_json(text, reading.form), fields)
        except RecursionError:
            return _fields(part, not_decoded=reading.note or _TOO_DEEP)

    return list(map(cell, group.data, group.texts, strict=False))


def _format_fields(part: RecordPart, data: bytes, reading: DecodedText) -> str:
    """Return the fields for data that has a format or a decoder command instead of a schema."""
    if reading.note:
        return _fields(part, not_decoded=reading.note)
    if reading.form is TextForm.TEXT and not reading.compression:
        return ""
    try:
        text = _to_ascii_json(as_json(reading), reading.form)
    except ValueError, RecursionError:
        return _fields(part, not_decoded=f"{_TOO_DEEP} or is not valid JSON")
    inner = reading.inner
    fingerprint = "" if inner is None or inner.is_whole_payload else inner.fingerprint
    return _with_digest(part, data, text, _fields(part, format=reading.format_name, fingerprint=fingerprint))


@lru_cache(maxsize=1024)
def _fields(part: RecordPart, **fields: object) -> str:
    """Serialize the fields that are not empty, with the part before each name."""
    return "".join(f', "{part}_{name}": {json.dumps(value)}' for name, value in fields.items() if value)


def _with_digest(part: RecordPart, data: bytes, text: str, details: str) -> str:
    try:
        return f', "{part!s}": {text}{details}, "{part!s}_digest": "{create_digest(data, text)}"'
    except RecursionError:  # `ktui produce` cannot parse such a line either.
        return f', "{part}": {text}{details}'


def _to_ascii_json(text: str, form: TextForm) -> str:
    """Return decoded JSON as one ASCII line without duplicate fields.

    Raises RecursionError if the data is nested too deeply.
    """
    # These texts are still exactly as another program wrote them.
    if form in _VERBATIM_FORMS:
        text = dump_exact_json(parse_json_last_wins(text))
    return ascii_json(text)
