"""What each kind of schema gives to write records by."""

from __future__ import annotations

import base64
import binascii
from collections.abc import Callable
from typing import NamedTuple

from ktui.adapters.common.decoded_text import SchemaReader

Encode = Callable[[object], bytes]
"""From JSON to the content of a key or value. Misfit says which field does not fit."""


class Encoder(NamedTuple):
    """By one schema."""

    encode: Encode
    path: bytes = b""
    """Of Protobuf, which message of the schema it is: stands before the content, or in a header."""
    reader: SchemaReader | None = None
    """Of what was written, with its path."""
    encode_read: Encode | None = None
    """For JSON that was made of bytes: refuses what may stand for several types. None: there is no such JSON."""
    types: tuple[str, ...] = ()
    """The names of those that it may write; empty where types have no names."""


def bytes_in(content: object, encoding: str = "utf-8") -> bytes | None:
    """Of text, or of what is not text in base64, as `ktui tail` writes them; None for other JSON."""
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
