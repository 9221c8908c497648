"""Serialization of records in the format that `ktui tail --json` writes and `ktui produce --json` reads."""

from __future__ import annotations

import json
import re
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.records.decoding.binary_keys import in_hex
from ktui.adapters.records.decoding.formats import as_json
from ktui.adapters.records.encoding.digests import create_digest
from ktui.adapters.records.encoding.encoder import bytes_to_json
from ktui.adapters.records.record import Record

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.decoder import Decoder

Json = dict[str, Any]
_DUMP: Final = json.JSONEncoder(check_circular=False).encode
_NON_ASCII: Final = re.compile(r"[^\x00-\x7f]+")


def record_line(record: Record, decoder: Decoder | None = None) -> str:
    """Serialize a record as one line of JSON with a trailing newline.

    The output is pure ASCII, so record contents can neither control a terminal nor split the line.
    """
    document, decoded = _build_document(record, decoder)
    line = _DUMP(document)
    if decoded:
        fields = ", ".join(f'"{name}": {text}' for name, text in decoded.items())
        line = f'{line[:-1]}, "decoded": {{{fields}}}}}'
    return line.replace("\x7f", "\\u007f") + "\n"


def _build_document(record: Record, decoder: Decoder | None) -> tuple[Json, dict[str, str]]:
    """Return a record's JSON object without `decoded`, and the fields of `decoded` as serialized JSON.

    Those fields stay serialized because parsing and serializing them again would take twice as long.
    """
    headers = record.headers if decoder is None else decoder.masked_headers(record)
    document: Json = {
        "topic": record.topic,
        "partition": record.partition,
        "offset": record.offset,
        "timestamp": record.timestamp if record.timestamp >= 0 else None,
        "timestamp_type": str(record.timestamp_type),
        "key": bytes_to_json(record.key),
        "value": bytes_to_json(record.value),
        "headers": [
            [bytes_to_json(name.encode("utf-8", "surrogateescape")), bytes_to_json(value)]
            for name, value in headers
        ],
        "size": record.size,
    }
    if record.cut:
        document["truncated"] = ["value"]
    decoded: dict[str, str] = {}
    if decoder is None:
        return document, decoded
    masked = []
    for part, data in ((RecordPart.KEY, record.key), (RecordPart.VALUE, record.value)):
        if data is None:
            continue
        if decoder.is_masked(record.topic, part, record.headers):
            reading = decoder.read_part(record, part)
            if not reading.shows_bytes:
                document[part] = reading.text
                masked.append(str(part))
                continue
        if decoder.is_decoded(record, part) and not decoder.formats.of(part).is_explicit:
            decoded |= _decoded_fields(decoder.read_part(record, part), part)
        elif decoder.has_format(record, part):
            decoded |= _format_fields(in_hex(decoder.read_part(record, part), data), part)
        if part in decoded:
            decoded |= _digest_field(data, decoded[part], part)
    if headers != record.headers and "value" not in masked:
        masked.append("value")  # A header holds a copy of the value.
    if masked:
        document["masked"] = masked
    return document, decoded


def _digest_field(data: bytes, decoded_json: str, part: RecordPart) -> dict[str, str]:
    try:
        return {f"{part}_digest": f'"{create_digest(data, decoded_json)}"'}
    except RecursionError:  # `ktui produce` cannot parse such a line either.
        return {}


def _decoded_fields(reading: DecodedText, part: RecordPart) -> dict[str, str]:
    """Return the `decoded` fields for a key or value as serialized JSON: its data and type, or why it was not
    decoded.
    """
    if reading.form is TextForm.WINDOWED:
        return _format_fields(reading, part)
    try:
        text = _to_ascii_json(reading) if reading.is_by_schema else None
    except RecursionError:
        text = None
    if text is None:
        return {f"{part}_not_decoded": json.dumps(reading.note or "the data is nested too deeply")}
    return {
        part: text,
        **_schema_fields(part, reading.type_name, reading.fingerprint, reading.has_unknown_fields),
    }


@lru_cache(maxsize=1024)
def _schema_fields(
    part: RecordPart, type_name: str, fingerprint: str, has_unknown_fields: bool
) -> dict[str, str]:
    fields = {"type": type_name, "fingerprint": fingerprint, "has_unknown_fields": has_unknown_fields}
    return {f"{part}_{name}": json.dumps(value) for name, value in fields.items() if value}


def _format_fields(reading: DecodedText, part: RecordPart) -> dict[str, str]:
    """Return the `decoded` fields for data that has a format or a decoder command instead of a schema."""
    if reading.note:
        return {f"{part}_not_decoded": json.dumps(reading.note)}
    if reading.form is TextForm.TEXT and not reading.compression:
        return {}
    try:
        return {str(part): _to_ascii_json(reading), f"{part}_format": json.dumps(reading.format_name)}
    except (ValueError, RecursionError):
        return {f"{part}_not_decoded": json.dumps("the data is nested too deeply or is not valid JSON")}


def _to_ascii_json(reading: DecodedText) -> str:
    """Return the decoded JSON as one ASCII line without duplicate fields.

    Raises RecursionError if the data is nested too deeply.
    """
    text = as_json(reading)
    # These texts are still exactly as another program wrote them.
    if reading.form in (TextForm.JSON_SCHEMA, TextForm.JSON, TextForm.COMMAND):
        text = dump_exact_json(parse_json_last_wins(text))
    return text if text.isascii() else _NON_ASCII.sub(lambda match: json.dumps(match[0])[1:-1], text)
