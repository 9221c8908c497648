"""The bytes in which a typed key may be stored."""

import re
from typing import Final

from ktui.adapters.common.decoded_text import TextForm
from ktui.adapters.records.filters.typed_key import TypedKey, spellings

__all__ = ["SEARCHABLE_FORMS", "TypedKey", "json_layout", "spellings"]

_JSON_VALUE: Final = re.compile(rb'(?<=[:,\[\s])(?:(")[^"\\]*"|[-\w+]+(\.\w+)?)(?=\s*[,}\]])')
_STRUCT_VALUE: Final = re.compile(rb"=[^,{}]*")
SEARCHABLE_FORMS: Final = frozenset(TextForm) - {
    TextForm.KAFKA,
    TextForm.CONNECT,
    TextForm.MSGPACK,
    TextForm.COMMAND,
}
"""The forms of keys that a search can rule out by their bytes."""


def json_layout(key: bytes) -> bytes:
    """Return a structured key without its values. Keys from one serializer share the names, order and spacing."""
    if key.startswith(b"Struct{"):
        return _STRUCT_VALUE.sub(b"=", key)
    if key.startswith((b"{", b"[")):
        return _JSON_VALUE.sub(lambda value: value[1] or b"." * len(value[2] or b""), key)
    return key[:1]
