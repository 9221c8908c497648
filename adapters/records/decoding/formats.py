"""Reads keys, values and headers that have no schema, in a stated or detected format.

Detection here depends only on the bytes. `format_sample.py` decides where they have several readings.
"""

import json
import re
import struct
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from ktui.adapters.client.protocol.compression import GZIP, ZSTD, decompress_up_to
from ktui.adapters.common.columns import PRINTABLE_ASCII
from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.common.formats import format_limit
from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.records.decoding.binary_keys import is_joined_text, is_mostly_printable, read_binary
from ktui.adapters.records.decoding.connect_json import ENVELOPE_START, unwrap_envelope
from ktui.adapters.records.decoding.plain import read_as, read_plain
from ktui.adapters.records.decoding.windows import Window, split_window
lazy from ktui.adapters.records.decoding.message_pack import msgpack_to_json

MAX_WHOLE_BYTES: Final = 16 << 20
"""The size up to which a record is decoded or decompressed when it is opened, printed, exported or searched."""
_CONTROL_BYTES: Final = re.compile(rb"[\x00-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f]")
_SNIFFED_BYTES: Final = 256
_PLAIN_BYTES: Final = b"\t\n\r" + PRINTABLE_ASCII
_ENVELOPE_START: Final = re.compile(ENVELOPE_START.encode())
_STRUCTURED_STARTS: Final = (b"{", b"[", b'"', b"Struct{")
CODECS: Final = {DataFormat.GZIP: (GZIP, b"\x1f\x8b\x08"), DataFormat.ZSTD: (ZSTD, b"\x28\xb5\x2f\xfd")}
_SCALAR_FORMS: Final = {4: TextForm.INT32, 8: TextForm.INT64, 16: TextForm.UUID}
_MIN_DOUBLE = 1e-12
_MAX_DOUBLE = 1e18
"""The magnitudes of plausible doubles. As integers, the same bytes have 19 digits."""
_MSGPACK_CONTAINERS: Final = frozenset((*range(0x80, 0xA0), *range(0xDC, 0xE0)))
_MSGPACK_OBJECT: Final = re.compile(rb"[\x81-\x87][\xa1-\xae]\w")
_GLUE: Final = re.compile(rb"\x03[\x00\x05].{6}[\x40-\x4f].[\x80-\xbf].{7}", re.DOTALL)
"""A header version, a compression byte and the random UUID of a schema version."""
_APICURIO: Final = re.compile(rb"\x00{5}(?!\x00{4}).{5}", re.DOTALL)
"""A zero byte, an ID of eight bytes and the start of a payload."""


def has_binary_start(data: bytes) -> bool:
    """Return whether data has a binary control character near its start."""
    return _CONTROL_BYTES.search(data, 0, _SNIFFED_BYTES) is not None


def is_text(data: bytes) -> bool:
    """Return whether data is UTF-8 without binary control characters, judging long data by its two ends."""
    head = data[:_SNIFFED_BYTES]
    if has_binary_start(head) or (len(data) > len(head) and 0 in data[-12:]):
        return False
    try:
        head.decode()
    except UnicodeDecodeError as error:
        return len(data) > error.end == len(head)
    return True


def decode_if_text(column: Sequence[bytes]) -> list[str] | None:
    """Decode a column, or return None if any of its data has a binary control character or is not UTF-8."""
    if _CONTROL_BYTES.search(b"".join(column).translate(None, _PLAIN_BYTES)):
        return None
    try:
        return list(map(bytes.decode, column))
    except UnicodeDecodeError:
        return None


def needs_format(data: bytes, form: DataFormat, part: RecordPart) -> bool:
    """Return False if the data is certain to be displayed and searched as it is. This is a cheap test."""
    if form is not DataFormat.AUTO:
        return form is not DataFormat.TEXT and bool(data)
    if not is_text(data):
        return True
    return (
        data.startswith(_STRUCTURED_STARTS) if part is RecordPart.KEY else bool(_ENVELOPE_START.match(data))
    )


def may_need_format(column: Sequence[bytes], part: RecordPart) -> bool:
    """Return False if detection leaves all of the data as it is. One test settles most batches."""
    joined = b"".join(column)
    if part is RecordPart.KEY:
        has_json = b'"' in joined or b"[" in joined or b"{" in joined
    else:  # Python searches backwards in half the time.
        has_json = joined.rfind(b'"schema"') >= 0 or joined.rfind(b'"payload"') >= 0
    return has_json or bool(joined.translate(None, _PLAIN_BYTES))


def read_format(
    data: bytes, form: DataFormat, part: RecordPart, max_bytes: int = MAX_WHOLE_BYTES
) -> DecodedText | None:
    """Decode data, or return None if it is plain text or no format was detected.

    Connect's envelope is kept, so that masks can apply first. Raises ValueError, whose message quotes no data, if the
    data is too large or not valid in the format.
    """
    if not needs_format(data, form, part):
        return None
    if len(data) > max_bytes:
        raise ValueError(f"too large to decode (over {format_limit(max_bytes)})")
    match form:
        case DataFormat.AUTO:
            return _detect(data, part, max_bytes)
        case DataFormat.GZIP | DataFormat.ZSTD:
            return _read_compressed(data, form, max_bytes)
        case DataFormat.MSGPACK:
            return _read_msgpack(data)
        case DataFormat.JSON:
            reading = _read_json(data)
        case DataFormat.WINDOWED:
            reading = _read_windowed(split_window(data, is_stated=True), max_bytes)
        case _:
            reading = None
            with suppress(ValueError):
                reading = read_as(data, TextForm(form))
    if reading is None:
        raise ValueError(f"not valid {form}")
    return reading


def read_scalar(data: bytes) -> DecodedText | None:
    """Decode binary data that has the size of an integer, a double or a UUID. Return None for other data."""
    form = _SCALAR_FORMS.get(len(data))
    if form is None or is_text(data) or is_joined_text(data):
        return None
    if form is TextForm.UUID and data.startswith(b"\0\0") and has_schema_prefix(data):
        return None
    if form is TextForm.INT64 and _MIN_DOUBLE <= abs(struct.unpack(">d", data)[0]) <= _MAX_DOUBLE:
        form = TextForm.FLOAT64
    return read_as(data, form)


def looks_compressed(data: bytes) -> bool:
    """Return whether data starts like the output of a codec that applications use."""
    return any(data.startswith(magic) for _, magic in CODECS.values())


def foreign_framing(data: bytes) -> str | None:
    """Return the name of the registry framing that the data appears to have, if ktui cannot decode that framing."""
    if _GLUE.match(data):
        return "AWS Glue Schema Registry framing"
    return "Apicurio Registry framing with an 8-byte ID" if _APICURIO.match(data) else None


def _detect(
    data: bytes, part: RecordPart, max_bytes: int, *, may_be_window: bool = True
) -> DecodedText | None:
    """Try the formats, starting with those that are least likely to fit by chance."""
    if is_text(data):
        return _read_json(data)
    if part is RecordPart.KEY and may_be_window and (window := split_window(data)):
        # MessagePack can end in a timestamp too.
        return _detect_msgpack(data) or _read_windowed(window, max_bytes)
    for form, (_, magic) in CODECS.items():
        if data.startswith(magic) and len(data) > 8:
            return _read_compressed(data, form, max_bytes)
    reading = _detect_msgpack(data)
    if reading is None and part is RecordPart.KEY:
        scalar = read_scalar(data)
        return scalar if scalar and not is_mostly_printable(data) else read_binary(data)
    # A short Protobuf or Avro value can have 16 bytes too, but rarely the variant bits of a UUID.
    if reading is None and (len(data) != 16 or data[8] >> 6 == 0b10):
        reading = read_scalar(data)
    if reading is None and (framing := foreign_framing(data)):
        raise ValueError(f"looks like {framing}, which needs a decoder command")
    return reading


def _read_json(data: bytes) -> DecodedText | None:
    try:
        text = data.decode("utf-8-sig")
        parse_json_last_wins(text)
    except ValueError, RecursionError:
        return None
    return DecodedText(text, TextForm.JSON)


def _read_msgpack(data: bytes) -> DecodedText:
    return DecodedText(msgpack_to_json(data), TextForm.MSGPACK)


def _detect_msgpack(data: bytes) -> DecodedText | None:
    """Decode a MessagePack map or array. Data that could be a number or a UUID must start with a field name."""
    if _MSGPACK_OBJECT.match(data) if len(data) in _SCALAR_FORMS else data[0] in _MSGPACK_CONTAINERS:
        with suppress(ValueError):
            return _read_msgpack(data)
    return None


def decompress_whole(data: bytes, form: DataFormat, max_bytes: int = MAX_WHOLE_BYTES) -> bytes:
    """Decompress data that an application compressed. Raises ValueError if it is invalid or too large."""
    try:
        content = decompress_up_to(CODECS[form][0], data, max_bytes)
    except ValueError:
        raise ValueError(f"not valid {form}") from None
    if content is None:
        raise ValueError(f"too large to decompress (over {format_limit(max_bytes)})")
    return content


def _read_compressed(data: bytes, form: DataFormat, max_bytes: int) -> DecodedText:
    """Decompress JSON, text or MessagePack. Raises ValueError for anything else."""
    content = decompress_whole(data, form, max_bytes)
    reading = (_read_json(content) or read_plain(content)) if is_text(content) else _detect_msgpack(content)
    if reading is None:
        raise ValueError(f"unknown binary format inside {form}")
    return replace(reading, compression=str(form))


def _read_windowed(window: Window | None, max_bytes: int) -> DecodedText | None:
    if window is None:
        return None
    is_encoded = needs_format(window.key, DataFormat.AUTO, RecordPart.KEY)
    inner = _detect(window.key, RecordPart.KEY, max_bytes, may_be_window=False) if is_encoded else None
    return window.around(unwrap_envelope(inner or read_plain(window.key)))


def as_json(reading: DecodedText) -> str:
    """Return decoded data as JSON: a document or a finite number as it is, and anything else as a string."""
    is_number = reading.form in (TextForm.INT32, TextForm.INT64, TextForm.FLOAT32, TextForm.FLOAT64)
    is_literal = reading.is_json or (is_number and reading.text[-1].isdigit())
    return reading.text if is_literal else json.dumps(reading.text)
