"""The key or the value of a record as a text to edit, and the way back to bytes."""

from __future__ import annotations

import json
from dataclasses import field, replace
from enum import Enum, auto
from typing import Final

from ktui.adapters.common.decoded_text import Reading
from ktui.adapters.common.exact_json import last_of_each, parse_json
from ktui.adapters.common.schema_ids import PREFIX, schema_id
from ktui.adapters.records.decoding.json_text import is_json, laid_out, on_one_line
from ktui.adapters.records.encoding.part_encoder import PartEncoder
from ktui.frozen import frozen

LARGEST: Final = 64 << 10
"""Bytes that can be edited; more are sent as they are."""
_HEX_A_LINE: Final = 16


class Form(Enum):
    TEXT = auto()
    JSON = auto()
    HEX = auto()
    SCHEMA = auto()
    FIXED = auto()
    """It cannot be edited."""


@frozen
class Part:
    data: bytes | None
    form: Form
    text: str = ""
    """Nothing in it can steer a terminal."""
    note: str = ""
    """How it is written, or why it cannot be edited."""
    encoder: PartEncoder | None = field(default=None, compare=False)
    is_exact: bool = True
    """Whether its schema makes the same bytes of its text again: else more than what was edited may differ."""

    def bytes_of(self, typed: str) -> bytes | None:
        """ValueError says what is wrong with it."""
        if self.form is Form.FIXED or typed == self.text:
            return self.data
        if self.form is Form.TEXT:
            return typed.encode()
        if self.form is Form.HEX:
            try:
                return bytes.fromhex(typed)
            except ValueError:
                raise ValueError("use two hex digits per byte") from None
        content = _content(typed, is_strict=self.form is Form.SCHEMA)
        # By its text: parsing would hide an edit to the first of two fields of one name.
        if on_one_line(typed, has_blanks=False) == on_one_line(self.text, has_blanks=False):
            return self.data
        return self._json(typed) if self.encoder is None else _encoded(self.encoder, content)

    def _json(self, typed: str) -> bytes:
        """Laid out as its producer did it, and not as it was shown."""
        original = (self.data or b"").decode()
        body = original.strip()
        if "\n" in body:
            return typed.encode()
        has_blanks = on_one_line(body, has_blanks=False) != body
        return original.replace(body, on_one_line(typed, has_blanks=has_blanks)).encode()


def fixed(data: bytes | None, why: str) -> Part:
    return Part(data, Form.FIXED, note=why)


def plain(data: bytes | None, *, has_lines: bool) -> Part:
    """Without a schema. `has_lines`: whether the text may have several."""
    text = (data or b"").decode("utf-8", "surrogateescape")
    if _is_unicode(text) and is_json(text) and _is_parsed(text):
        return Part(data, Form.JSON, _shown(text, has_lines=has_lines))
    if (text.replace("\n", "").replace("\t", "") if has_lines else text).isprintable():
        return Part(data, Form.TEXT, text, "" if data is not None else "null unless you enter a value")
    assert data is not None
    step = _HEX_A_LINE if has_lines else len(data)
    lines = (data[at : at + step].hex(" ") for at in range(0, len(data), step))
    return Part(data, Form.HEX, "\n".join(lines), "bytes in hex")


def by_schema(data: bytes, reading: Reading, encoder: PartEncoder, *, has_lines: bool) -> Part:
    """ValueError where what was read cannot be written."""
    again = _encoded(encoder, _content(reading.text))
    if not encoder.before and schema_id(data) is not None and data[PREFIX:] in (again, b"\0" + again):
        # A file names the schema, and its producer put an id before the content all the same.
        encoder, again = replace(encoder, before=data[: len(data) - len(again)]), data
    is_exact = again == data or data.endswith(reading.text.encode("utf-8", "surrogatepass"))
    note = " ".join(filter(None, (f"encoded with {reading.schema}", reading.short_type)))
    return Part(data, Form.SCHEMA, _shown(reading.text, has_lines=has_lines), note, encoder, is_exact)


def _encoded(encoder: PartEncoder, content: object) -> bytes:
    """Where JSON that was made of bytes may stand for several types of a union, none is guessed."""
    exact = encoder.encoder.encode_read if encoder.encoder is not None else None
    return encoder.before + (exact or encoder.encode)(content)


def _content(text: str, *, is_strict: bool = False) -> object:
    try:
        return parse_json(text) if is_strict else last_of_each(text)
    except json.JSONDecodeError as error:
        raise ValueError(f"invalid JSON at line {error.lineno}: {error.msg}") from None
    except RecursionError:
        raise ValueError("the JSON is nested too deeply") from None


def _is_parsed(text: str) -> bool:
    try:
        _content(text)
    except ValueError:
        return False
    return True


def _is_unicode(text: str) -> bool:
    return text.isascii() or not any("\udc80" <= character <= "\udcff" for character in text)


def _shown(text: str, *, has_lines: bool) -> str:
    lines = laid_out(text) if has_lines else [on_one_line(text, has_blanks=True)]
    return "\n".join(map(_escaped, lines))


def _escaped(line: str) -> str:
    """In JSON an escape means the same."""
    if line.isprintable():
        return line
    return "".join(one if one.isprintable() else _escape(one) for one in line)


def _escape(character: str) -> str:
    return f"\\u{ord(character):04x}" if character.isascii() else json.dumps(character)[1:-1]
