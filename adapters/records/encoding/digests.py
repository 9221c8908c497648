"""The digest with which `ktui produce --json` tells which copy of a key or value was edited.

It has the form RAW-DECODED or RAW-DECODED-EXACT. RAW is a checksum of the bytes. DECODED is a checksum of the JSON that
survives tools like jq, which reorder fields, change escapes and round numbers to floats. EXACT is present if that
rounding changes a number. All three are computed from what the line shows, so they reveal nothing else.
"""

import json
from collections.abc import Callable
from decimal import Decimal, InvalidOperation
from typing import Any, Final
from zlib import crc32

import msgspec

from ktui.adapters.common.exact_json import dump_exact_json
from ktui.adapters.records.encoding.edits import round_number

_FLOAT_DIGITS: Final = 15
"""The number of digits that a float always keeps."""


class _PreciseNumberError(Exception):
    """A number has more digits than a float."""


def _exact(text: str) -> object:
    """Return a number as a float if that keeps its value, and otherwise as its digits."""
    rounded = round_number(text)
    try:
        number = Decimal(text)
    except InvalidOperation:  # The exponent is too large.
        return [text]
    if number == Decimal(repr(rounded)):
        return rounded
    return [number.is_signed(), "".join(map(str, number.as_tuple().digits)).rstrip("0"), number.adjusted()]


def _plain(text: str) -> float:
    """Return a number as a float. Raises `_PreciseNumberError` if that changes its value."""
    if len(text) <= _FLOAT_DIGITS and "e" not in text and "E" not in text:
        return float(text) + 0.0
    if not isinstance(number := _exact(text), float):
        raise _PreciseNumberError
    return number


def _parser(number: Callable[[str], object]) -> Callable[[str], tuple[Any, int]]:
    return json.JSONDecoder(parse_int=number, parse_float=number).raw_decode


_PARSE_PLAIN: Final = _parser(_plain)
_PARSE_ROUNDED: Final = _parser(round_number)
_PARSE_EXACT: Final = _parser(_exact)
_DUMP: Final = msgspec.json.Encoder(enc_hook=lambda number: msgspec.Raw(repr(number))).encode
_DUMP_SORTED: Final = msgspec.msgpack.Encoder(order="sorted").encode


def _checksum(content: object) -> str:
    try:
        return f"{crc32(_DUMP_SORTED(content)):08x}"
    except UnicodeEncodeError:  # An unpaired surrogate.
        return f"{crc32(json.dumps(content, sort_keys=True).encode()):08x}"


def _json_checksums(text: str) -> list[str]:
    try:
        return [_checksum(_PARSE_PLAIN(text)[0])]
    except _PreciseNumberError:
        return [_checksum(_PARSE_ROUNDED(text)[0]), _checksum(_PARSE_EXACT(text)[0])]


def _content_checksums(content: object) -> list[str]:
    try:
        text = _DUMP(content).decode()
    except UnicodeEncodeError:
        text = dump_exact_json(content)
    return _json_checksums(text)


def create_digest(data: bytes, decoded_json: str) -> str:
    """Return the digest of a key or value. Raises RecursionError if the JSON is nested too deeply."""
    return f"{crc32(data):08x}-{'-'.join(_json_checksums(decoded_json))}"


def has_same_bytes(digest: str, data: bytes | None) -> bool:
    """Return whether the digest was created from these bytes."""
    return data is not None and digest[:8] == f"{crc32(data):08x}"


def has_same_content(digest: str, content: object) -> bool:
    """Return whether the digest was created from this JSON, or from JSON that a tool has rounded to it."""
    checksums = _content_checksums(content)
    return digest.split("-")[1 : 1 + len(checksums)] == checksums


def has_precise_numbers(digest: str) -> bool:
    """Return whether the JSON had numbers that a float cannot hold."""
    return digest.count("-") > 1


def was_rounded(digest: str, content: object) -> bool:
    """Return whether the JSON had numbers that a float cannot hold, and now has floats in their place."""
    return has_precise_numbers(digest) and len(_content_checksums(content)) == 1 and _has_long_number(content)


def _has_long_number(content: object) -> bool:
    if isinstance(content, dict | list):
        return any(map(_has_long_number, content.values() if isinstance(content, dict) else content))
    return isinstance(content, int | float) and (len(repr(content)) > _FLOAT_DIGITS or abs(content) > 2**53)
