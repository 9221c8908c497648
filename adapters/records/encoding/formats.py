"""Applies an edit to a key or value that was decoded with a format instead of a schema."""

import struct
from typing import Any, Final
from uuid import UUID

from ktui.adapters.client.protocol.compression import compress
from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import TextForm
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.common.text_files import UTF_8_BOM
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.connect_types import convert, write_logical
from ktui.adapters.records.decoding.formats import CODECS, as_json, decompress_whole
from ktui.adapters.records.decoding.plain import NUMBER_LAYOUTS, read_as
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path, type_mismatch
from ktui.adapters.records.encoding.json_patch import patch_json
lazy from ktui.adapters.records.decoding.message_pack import msgpack_to_json
lazy from ktui.adapters.records.encoding.message_pack import patch_msgpack

_OTHER_FORMS: Final = (
    TextForm.JSON, TextForm.CONNECT, TextForm.MSGPACK, TextForm.TEXT, TextForm.HEX, TextForm.UUID,
)  # fmt: skip


class EditableFormat:
    """Bytes in a format that ktui can write, with their decoded content."""

    def __init__(self, data: bytes, name: str, *, is_spaced: bool) -> None:
        """Decode data, given its `DecodedText.format_name`. Raises ValueError if it is not valid in that format.

        `is_spaced` selects `01 ff` instead of `0x01ff` for hexadecimal.
        """
        self._is_spaced = is_spaced
        self._compression, self._form = _parse_name(name)
        self._data = decompress_whole(data, DataFormat(self._compression)) if self._compression else data
        self.content = parse_json_last_wins(self._read())

    @staticmethod
    def supports(name: str) -> bool:
        return _parse_name(name)[1] in (*_OTHER_FORMS, *NUMBER_LAYOUTS)

    def _read(self) -> str:
        if self._form == TextForm.MSGPACK:
            return msgpack_to_json(self._data)
        if self._form == TextForm.JSON:
            return self._data.decode("utf-8-sig")
        if self._form == TextForm.CONNECT:
            return unwrap_envelope(read_as(self._data.removeprefix(UTF_8_BOM), TextForm.TEXT)).text
        if self._form == TextForm.HEX and not self._is_spaced:
            return f'"0x{self._data.hex()}"'
        return as_json(read_as(self._data, TextForm(self._form)))

    def patch(self, after: object) -> bytes:
        """Return the bytes for edited content from `restore_unchanged`. Raises ValueError if it does not fit."""
        if self._form == TextForm.MSGPACK:
            data = patch_msgpack(self._data, self.content, after)
        elif self._form in (TextForm.JSON, TextForm.CONNECT):
            mark = UTF_8_BOM if self._data.startswith(UTF_8_BOM) else b""
            data = mark + self._patch_text(self._data.decode("utf-8-sig"), after).encode()
        else:
            try:
                data = self._write_scalar(after)
            except ValueError, OverflowError, struct.error:
                raise type_mismatch(self._form, "", after) from None
        return compress(CODECS[DataFormat(self._compression)][0], data) if self._compression else data

    def _patch_text(self, text: str, after: object) -> str:
        if self._form == TextForm.JSON:
            return patch_json(text, self.content, after, after)
        envelope: Any = parse_json_last_wins(text)
        if not isinstance(envelope, dict) or envelope.keys() != {"schema", "payload"}:
            raise ValueError(f"not valid {self._form}")
        stored = convert(after, envelope["schema"], write_logical)
        _check_connect_fields(envelope["schema"], self.content, after, "")
        before = envelope | {"payload": self.content}
        return patch_json(text, before, envelope | {"payload": after}, envelope | {"payload": stored})

    def _write_scalar(self, after: object) -> bytes:
        if self._form in NUMBER_LAYOUTS and not isinstance(after, bool):
            return struct.pack(NUMBER_LAYOUTS[TextForm(self._form)], after)
        if not isinstance(after, str):
            raise ValueError
        if self._form == TextForm.UUID:
            return UUID(after).bytes if len(self._data) == 16 else str(UUID(after)).encode()
        if self._form == TextForm.HEX:
            return bytes.fromhex(after.removeprefix("0x"))
        self._data.decode()  # Other bytes are displayed as escapes, which would be written as text.
        return after.encode()


def _parse_name(name: str) -> tuple[str, str]:
    """Split a format's name into its compression, if any, and its form."""
    first, _, rest = name.partition(" ")
    return (first, rest) if first in CODECS else ("", name)


def _check_connect_fields(schema: Any, before: object, after: object, path: str) -> None:
    """Raise `SchemaMismatchError` for a new field that the envelope's schema lacks, which Connect would ignore."""
    if not isinstance(schema, dict) or not isinstance(after, dict) or schema.get("type") != "struct":
        return
    fields = {each.get("field"): each for each in schema.get("fields") or () if isinstance(each, dict)}
    old = before if isinstance(before, dict) else {}
    for name, value in after.items():
        if name not in fields and name not in old:
            raise SchemaMismatchError(field_path(path, name), "the envelope's schema has no such field")
        _check_connect_fields(fields.get(name), old.get(name), value, field_path(path, name))
