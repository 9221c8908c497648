"""Records as JSON, for scripts and for files: what `ktui tail --json` writes and `ktui produce --json` reads."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from typing import TYPE_CHECKING, Any, Final

from ktui.adapters.common.decoded_text import Reading, RecordPart, TextForm
from ktui.adapters.common.exact_json import exact_text, last_of_each
from ktui.adapters.records.record import Record

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.decoder import Decoder

Json = dict[str, Any]
_BEYOND_ASCII: Final = re.compile(r"[^\x00-\x7f]+")


def record_line(record: Record, decoder: Decoder | None = None) -> str:
    """One line with its break; only ASCII: what records hold can neither steer a terminal nor split a line."""
    document, decoded = _told(record, decoder)
    line = json.dumps(document)
    if decoded:
        fields = ", ".join(f'"{name}": {text}' for name, text in decoded.items())
        line = f'{line[:-1]}, "decoded": {{{fields}}}}}'
    return line.replace("\x7f", "\\u007f") + "\n"


def record_document(record: Record, decoder: Decoder | None = None) -> Json:
    """Byte for byte, with bytes that are not UTF-8 as `{"base64": …}`; what is masked is text, and `masked` names it.

    `decoded` stands besides where a schema was used for the bytes, with its JSON and the name of its type, or why there
    is none. A timestamp that there is none of is null.
    """
    document, decoded = _told(record, decoder)
    if decoded:
        document["decoded"] = {name: last_of_each(text) for name, text in decoded.items()}
    return document


def _told(record: Record, decoder: Decoder | None) -> tuple[Json, dict[str, str]]:
    """All but `decoded`, and the fields of that as JSON text: to parse and write it again would take twice the time."""
    headers = record.headers if decoder is None else decoder.headers_of(record)
    document: Json = {
        "topic": record.topic,
        "partition": record.partition,
        "offset": record.offset,
        "timestamp": record.timestamp if record.timestamp >= 0 else None,
        "timestamp_type": str(record.timestamp_type),
        "key": plain_json(record.key),
        "value": plain_json(record.value),
        "headers": [
            [plain_json(name.encode("utf-8", "surrogateescape")), plain_json(value)]
            for name, value in headers
        ],
        "size": record.size,
    }
    decoded: dict[str, str] = {}
    if decoder is None:
        return document, decoded
    masked = []
    for part, data in ((RecordPart.KEY, record.key), (RecordPart.VALUE, record.value)):
        if data is None:
            continue
        if decoder.is_masked(record.topic, part, record.headers):
            reading = decoder.part_of(record, part)
            if not reading.shows_bytes:
                document[part] = reading.text
                masked.append(str(part))
                continue
        if decoder.is_decoded(record, part):
            decoded |= _decoded(decoder.part_of(record, part), part)
    if headers != record.headers and "value" not in masked:
        masked.append("value")  # Its copy in a header.
    if masked:
        document["masked"] = masked
    return document, decoded


def plain_json(data: bytes | None) -> str | Json | None:
    """UTF-8 as a string, other bytes in base64."""
    if data is None:
        return None
    try:
        return data.decode()
    except UnicodeDecodeError:
        return {"base64": b64encode(data).decode()}


def _decoded(reading: Reading, part: RecordPart) -> dict[str, str]:
    told = {f"{part}_type": reading.type_name, f"{part}_fingerprint": reading.fingerprint}
    try:
        found = {str(part): _in_ascii(reading)} if reading.is_by_schema else {}
    except RecursionError:
        found = {}
    if not found:
        told = {f"{part}_not_decoded": reading.note or "the data is nested too deeply"}
    return {**found, **{name: json.dumps(text) for name, text in told.items() if text}}


def _in_ascii(reading: Reading) -> str:
    """The same JSON on one line, with each field once. RecursionError."""
    text = reading.text
    if reading.form is TextForm.JSON_SCHEMA:  # As its producer wrote it.
        text = exact_text(last_of_each(text))
    return text if text.isascii() else _BEYOND_ASCII.sub(lambda found: json.dumps(found[0])[1:-1], text)
