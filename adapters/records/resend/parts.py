"""Converts a record's key or value to editable text, and the edited text back to bytes."""

import json
from dataclasses import field, replace
from enum import Enum, auto
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText
from ktui.adapters.common.exact_json import parse_json, parse_json_last_wins
from ktui.adapters.common.schema_ids import PREFIX, schema_id
from ktui.adapters.records.decoding.json_text import compact_json, indent_json, is_json
from ktui.adapters.records.encoding.part_encoder import PartEncoder
from ktui.frozen import frozen

MAX_EDITABLE_BYTES: Final = 64 << 10
"""The size of the largest key or value that can be edited. Larger ones are sent unchanged."""
_HEX_BYTES_PER_LINE: Final = 16


class EditFormat(Enum):
    """The format in which a key or value is presented for editing."""

    TEXT = auto()
    JSON = auto()
    HEX = auto()
    SCHEMA = auto()
    FIXED = auto()
    """The key or value cannot be edited."""


@frozen
class EditablePart:
    """A record's key or value: its original bytes, its editable text and how to encode edits."""

    data: bytes | None
    form: EditFormat
    text: str = ""
    """The editable text, which contains no terminal control characters."""
    note: str = ""
    """A hint about the encoding, or the reason that editing is not possible."""
    encoder: PartEncoder | None = field(default=None, compare=False)
    is_exact: bool = True
    """Whether re-encoding the text reproduces the original bytes. If not, more than the edited fields may change."""

    def serialize(self, typed: str) -> bytes | None:
        """Convert edited text to bytes, returning the original bytes if nothing changed.

        Raises ValueError if the text is invalid.
        """
        if self.form is EditFormat.FIXED or typed == self.text:
            return self.data
        if self.form is EditFormat.TEXT:
            return typed.encode()
        if self.form is EditFormat.HEX:
            try:
                return bytes.fromhex(typed)
            except ValueError:
                raise ValueError("use two hex digits per byte") from None
        content = _parse_content(typed, is_strict=self.form is EditFormat.SCHEMA)
        # Compare the texts, because parsing would hide an edit to the first of two fields with the same name.
        if compact_json(typed, has_blanks=False) == compact_json(self.text, has_blanks=False):
            return self.data
        return (
            self._serialize_json(typed)
            if self.encoder is None
            else _encode_with_schema(self.encoder, content)
        )

    def _serialize_json(self, typed: str) -> bytes:
        """Encode edited JSON with the original's whitespace style instead of the displayed indentation."""
        original = (self.data or b"").decode()
        body = original.strip()
        if "\n" in body:
            return typed.encode()
        has_spaces = compact_json(body, has_blanks=False) != body
        return original.replace(body, compact_json(typed, has_blanks=has_spaces)).encode()


def read_only_part(data: bytes | None, why: str) -> EditablePart:
    """Create a key or value that cannot be edited, with `why` as the reason."""
    return EditablePart(data, EditFormat.FIXED, note=why)


def schemaless_part(data: bytes | None, *, has_lines: bool) -> EditablePart:
    """Create an editable key or value without a schema, presented as JSON, text or hex.

    `has_lines` allows the text to span several lines.
    """
    text = (data or b"").decode("utf-8", "surrogateescape")
    if _is_unicode(text) and is_json(text) and _can_parse(text):
        return EditablePart(data, EditFormat.JSON, _format_for_editing(text, has_lines=has_lines))
    if (text.replace("\n", "").replace("\t", "") if has_lines else text).isprintable():
        return EditablePart(
            data, EditFormat.TEXT, text, "" if data is not None else "null unless you enter a value"
        )
    assert data is not None
    step = _HEX_BYTES_PER_LINE if has_lines else len(data)
    lines = (data[start : start + step].hex(" ") for start in range(0, len(data), step))
    return EditablePart(data, EditFormat.HEX, "\n".join(lines), "bytes in hex")


def schema_encoded_part(
    data: bytes, reading: DecodedText, encoder: PartEncoder, *, has_lines: bool
) -> EditablePart:
    """Create an editable key or value from schema-decoded data. Raises ValueError if it cannot be encoded again."""
    reencoded = _encode_with_schema(encoder, _parse_content(reading.text))
    if not encoder.before and schema_id(data) is not None and data[PREFIX:] in (reencoded, b"\0" + reencoded):
        # The schema comes from a file, but the producer still prefixed the content with a schema ID.
        encoder = replace(encoder, before=data[: len(data) - len(reencoded)])
        reencoded = data
    is_exact = reencoded == data or data.endswith(reading.text.encode("utf-8", "surrogatepass"))
    note = " ".join(filter(None, (f"encoded with {reading.schema}", reading.short_type)))
    return EditablePart(
        data,
        EditFormat.SCHEMA,
        _format_for_editing(reading.text, has_lines=has_lines),
        note,
        encoder,
        is_exact,
    )


def _encode_with_schema(encoder: PartEncoder, content: object) -> bytes:
    """Encode JSON content with its schema and prefix, without guessing between ambiguous union branches."""
    exact = encoder.encoder.encode_read if encoder.encoder is not None else None
    return encoder.before + (exact or encoder.encode)(content)


def _parse_content(text: str, *, is_strict: bool = False) -> object:
    """Parse JSON text, rejecting duplicate fields if `is_strict`. Raises ValueError with a user-facing message."""
    try:
        return parse_json(text) if is_strict else parse_json_last_wins(text)
    except json.JSONDecodeError as error:
        raise ValueError(f"invalid JSON at line {error.lineno}: {error.msg}") from None
    except RecursionError:
        raise ValueError("the JSON is nested too deeply") from None


def _can_parse(text: str) -> bool:
    try:
        _parse_content(text)
    except ValueError:
        return False
    return True


def _is_unicode(text: str) -> bool:
    """Return whether the text was decoded from valid UTF-8, that is, it contains no surrogate escapes."""
    return text.isascii() or not any("\udc80" <= character <= "\udcff" for character in text)


def _format_for_editing(text: str, *, has_lines: bool) -> str:
    """Format JSON as indented or single-line text, with unprintable characters escaped."""
    lines = indent_json(text) if has_lines else [compact_json(text, has_blanks=True)]
    return "\n".join(map(_escape_unprintable, lines))


def _escape_unprintable(line: str) -> str:
    """Replace unprintable characters with JSON escapes, which does not change the meaning of the JSON."""
    if line.isprintable():
        return line
    return "".join(character if character.isprintable() else _json_escape(character) for character in line)


def _json_escape(character: str) -> str:
    return f"\\u{ord(character):04x}" if character.isascii() else json.dumps(character)[1:-1]
