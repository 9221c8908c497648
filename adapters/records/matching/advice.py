"""Describes what undecoded keys and values look like, and names the option that decodes them."""

from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.formats import foreign_framing, read_format

_DESCRIPTIONS: Final = {
    TextForm.INT32: "32-bit integers",
    TextForm.INT64: "64-bit integers",
    TextForm.FLOAT64: "doubles",
    TextForm.UUID: "binary UUIDs",
    TextForm.JSON: "JSON",
    TextForm.CONNECT: "JSON in Connect's schema envelope",
    TextForm.WINDOWED: "Kafka Streams windowed keys",
    TextForm.MSGPACK: "MessagePack",
}
_MAX_EXAMINED_BYTES: Final = 1 << 20


def detect(data: bytes, part: RecordPart) -> DecodedText | None:
    """Return the data as `auto` would display it, or None if that adds nothing."""
    try:
        reading = read_format(data, DataFormat.AUTO, part, _MAX_EXAMINED_BYTES)
    except ValueError:
        return None
    return None if reading is None or reading.form is TextForm.HEX else unwrap_envelope(reading)


def describe_form(reading: DecodedText) -> str:
    """Name the format of detected data. The data is never quoted, because it may be masked."""
    return f"{reading.compression} data" if reading.compression else _DESCRIPTIONS[reading.form]


def suggest_format(part: RecordPart, reading: DecodedText) -> str:
    """Return the advice to state the format of detected data."""
    form = DataFormat.JSON if reading.form is TextForm.CONNECT else reading.form
    return f"use --{part}-format {reading.compression or form}"


def describe_data(data: bytes, part: RecordPart, *, has_schema: bool = False) -> str:
    """Complete a sentence such as "The values …" with what the data looks like and how to decode it."""
    if reading := detect(data, part):
        alternative = ", or --schema-registry if they use a schema" if has_schema else ""
        return f"look like {describe_form(reading)}; {suggest_format(part, reading)} or auto{alternative}"
    if has_schema:
        return "use a schema; use --schema-registry"
    if framing := foreign_framing(data):
        return f"look like {framing}; add a decoder command to the profile"
    return f"are binary; use --{part}-format, or add a schema file or a decoder command to the profile"
