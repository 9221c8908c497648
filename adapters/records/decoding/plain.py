"""Schemaless decoding of bytes as text, numbers or hexadecimal."""

import codecs
import re
import struct
from typing import Final
from uuid import UUID

from ktui.adapters.common.decoded_text import NULL, DecodedText, TextForm
from ktui.adapters.records.decoding.json_text import is_json

NUMBER_LAYOUTS: Final = {
    TextForm.INT32: ">i",
    TextForm.INT64: ">q",
    TextForm.FLOAT32: ">f",
    TextForm.FLOAT64: ">d",
}
_HEX_WIDTH: Final = 16
_CONTROL_CHARACTERS: Final = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f]")


def decode_text(data: bytes) -> str:
    """Decode bytes as UTF-8, replacing invalid bytes with backslash escapes."""
    return data.decode("utf-8", "backslashreplace")


def decode_prefix(data: bytes, most: int) -> str:
    """Decode at most `most` characters from the start of the data, without splitting a character."""
    piece = data[: 4 * most]
    decoder = codecs.getincrementaldecoder("utf-8")("backslashreplace")
    return decoder.decode(piece, final=len(piece) == len(data))[:most]


def read_plain(data: bytes | None) -> DecodedText:
    """Decode bytes in their most likely format.

    Valid UTF-8 is text or JSON, other data of 4 or 8 bytes is an integer, and the rest is text with escapes.
    """
    if data is None:
        return NULL
    try:
        text = data.decode("utf-8")
    except UnicodeDecodeError:
        text = None
    if text is not None and (text.isprintable() or not _is_binary(text)):
        return DecodedText(text, TextForm.JSON if is_json(text) else TextForm.TEXT)
    for form in (TextForm.INT32, TextForm.INT64):
        if len(data) == struct.calcsize(NUMBER_LAYOUTS[form]):
            return read_as(data, form)
    return DecodedText(decode_text(data), TextForm.TEXT)


def read_as(data: bytes, form: TextForm) -> DecodedText:
    """Decode bytes in the requested format. Raises ValueError if they are not valid in that format.

    Numbers are big-endian, as in Kafka's serializers.
    """
    if form in NUMBER_LAYOUTS:
        layout = NUMBER_LAYOUTS[form]
        if len(data) != struct.calcsize(layout):
            raise ValueError(f"{form} requires {struct.calcsize(layout)} bytes, got {len(data)}")
        return DecodedText(str(struct.unpack(layout, data)[0]), form)
    match form:
        case TextForm.TEXT:
            return DecodedText(decode_text(data), form)
        case TextForm.HEX:
            return DecodedText(data.hex(" "), form)
        case TextForm.UUID:
            return DecodedText(str(UUID(bytes=data) if len(data) == 16 else UUID(decode_text(data))), form)
        case TextForm.JSON if is_json(text := decode_text(data)):
            return DecodedText(text, form)
    raise ValueError(f"not valid {form}")


def possible_forms(data: bytes) -> tuple[TextForm, ...]:
    """Return the formats in which the bytes can be shown, starting with text and hex."""
    forms = [TextForm.TEXT, TextForm.HEX]
    for form in (TextForm.JSON, *NUMBER_LAYOUTS, TextForm.UUID):
        try:
            read_as(data, form)
        except ValueError:
            continue
        forms.append(form)
    return tuple(forms)


def hex_lines(data: bytes) -> list[str]:
    """Format bytes like `hexdump -C`: an offset, sixteen bytes and their ASCII characters per line."""
    lines = []
    for start in range(0, len(data), _HEX_WIDTH):
        row = data[start : start + _HEX_WIDTH]
        left = row[:8].hex(" ")
        right = row[8:].hex(" ")
        printable = "".join(chr(byte) if 0x20 <= byte < 0x7F else "." for byte in row)
        lines.append(f"{start:08x}  {left:<23}  {right:<23}  {printable}")
    return lines


def _is_binary(text: str) -> bool:
    """Return whether text contains control characters that indicate binary data."""
    return _CONTROL_CHARACTERS.search(text) is not None
