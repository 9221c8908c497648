"""The encoder interface that every schema type implements."""

import base64
import binascii
from collections.abc import Callable
from typing import NamedTuple

from ktui.adapters.common.decoded_text import SchemaReader

type Encode = Callable[[object], bytes]
"""A function that encodes JSON to a payload. It raises `SchemaMismatchError` for a field that does not match."""
type Patch = Callable[[bytes, object, object], bytes]
"""A function that applies an edit to a payload, given its JSON and the edited JSON from `restore_unchanged`."""


class Encoder(NamedTuple):
    """The functions and metadata for encoding JSON with one schema."""

    encode: Encode
    path: bytes = b""
    """The Protobuf message indexes, which precede the payload or go in a header."""
    reader: SchemaReader | None = None
    """The reader that decodes an encoded payload, preceded by `path`."""
    encode_read: Encode | None = None
    """A stricter encoder for previously decoded JSON, which rejects ambiguous values. None if the format has no
    ambiguity.
    """
    types: tuple[str, ...] = ()
    """The names of the types that can be encoded. Empty if the types have no names."""
    patch: Patch | None = None
    """The function that edits a payload and keeps the rest."""


def bytes_from_json(content: object, encoding: str = "utf-8") -> bytes | None:
    """Convert a string or a `{"base64": ...}` object, as `ktui tail` writes them, to bytes.

    Returns None for any other JSON value.
    """
    match content:
        case str():
            try:
                return content.encode(encoding)
            except UnicodeEncodeError:
                return None
        case {"base64": str(text), **others} if not others:
            try:
                return base64.b64decode(text, validate=True)
            except binascii.Error:
                return None
    return None


def bytes_to_json(data: bytes | None) -> str | dict[str, str] | None:
    """Convert bytes to a string if they are UTF-8, or to `{"base64": …}` otherwise. None stays None."""
    if data is None:
        return None
    try:
        return data.decode()
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(data).decode()}
