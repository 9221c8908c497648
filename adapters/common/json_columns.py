"""Serializes columns as JSON. The text is that of the `json` module, but msgspec writes it where the two agree."""

import json
import re
from collections.abc import Sequence
from json.encoder import encode_basestring_ascii
from typing import Final

lazy from msgspec.json import encode

_NEEDS_ESCAPE: Final = re.compile(r"[^\x00-\x7e]+")


def dump_plain_json(contents: Sequence[object]) -> list[str]:
    """Serialize each value as compact JSON. They must not contain floats or bytes, which msgspec spells differently."""
    return list(map(bytes.decode, map(encode, contents)))


def json_strings(texts: Sequence[str]) -> list[str]:
    """Serialize each text as a JSON string of printable ASCII."""
    joined = "".join(texts)
    if joined.isascii() and "\x7f" not in joined:
        return dump_plain_json(texts)
    return list(map(encode_basestring_ascii, texts))


def ascii_json(text: str) -> str:
    """Escape the characters of compact JSON that are not printable ASCII."""
    if text.isascii() and "\x7f" not in text:
        return text
    return _NEEDS_ESCAPE.sub(lambda match: json.dumps(match[0])[1:-1], text)
