"""Parses keys into values and compares them, regardless of spaces, field order and the quotes around numbers."""

import re
from collections.abc import Iterator
from decimal import Decimal
from typing import Any, Final

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.exact_json import ExactFloat, dump_exact_json, parse_json_last_wins

STRUCT: Final = "Struct{"
"""The start of a struct that Connect's StringConverter wrote."""
WINDOW_SUFFIX: Final = r"@\d{4}-\d\d-\d\dT[\d:.]+Z(?:/[\d:.T-]+Z)?"
_STRUCT_FIELD: Final = re.compile(r",?([^,={}]+)=(?:(Struct\{)|(.*?)(?=\}*,[\w$ -]+=|\}+\Z))", re.DOTALL)
_NUMBER: Final = re.compile(r"-?(?:0|[1-9]\d*)(?:\.\d+)?", re.ASCII)
"""A plain number. `007` and `1e3` are more likely to be names."""
_NEVER_ESCAPED: Final = re.compile(r"[\w-]+", re.ASCII)
_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d(?:[T ]\d\d:.*)?")
_BASE64: Final = re.compile(r"(?:[A-Za-z0-9+/]{2}[A-Za-z0-9+/=]{2})+")
_EMBEDDED_STARTS: Final = ("{", "[", '"', STRUCT)
_ZEROS: Final = str.maketrans("123456789", "0" * 9)
_MAX_BRACKETS: Final = 100
"""The number of brackets above which a key is only compared as text, which bounds the recursion."""


def parse_key(text: str) -> object:
    """Return the value of JSON or of a struct, and any other text unchanged."""
    if sum(map(text.count, "{}[")) > _MAX_BRACKETS:
        return text
    try:
        return _parse_struct(text) if text.startswith(STRUCT) else parse_json_last_wins(text)
    except ValueError:
        return text


def key_value(reading: DecodedText) -> object:
    """Return the value of a decoded key, without its window."""
    reading = reading.inner or reading
    is_text = reading.form is TextForm.TEXT and not reading.text.startswith(STRUCT)
    return reading.text if is_text else parse_key(reading.text)


def with_decimals(value: object, reading: DecodedText, name: str = "") -> object:
    """Return a key's value with numbers in place of the strings that its schema calls decimals."""
    reader = (reading.inner or reading).reader
    if reader is None or not reader.decimal_fields:
        return value
    if isinstance(value, dict):
        return {field: with_decimals(inner, reading, field) for field, inner in value.items()}
    is_decimal = name in reader.decimal_fields and as_number(value) is not None
    return ExactFloat(str(value)) if is_decimal else value


def layers(value: object) -> list[object]:
    """Return a value, and each value that unwrapping an only field or JSON in a string reveals."""
    found = [value]
    while len(found) < _MAX_BRACKETS:
        inner = (
            next(iter(value.values())) if isinstance(value, dict) and len(value) == 1 else _embedded(value)
        )
        if inner is value:
            break
        found.append(value := inner)
    return found


def nested_values(value: object) -> Iterator[object]:
    """Yield the values at any depth. A string of JSON is replaced by its content."""
    pending = [value]
    while pending:
        if (inner := _embedded(value := pending.pop())) is not value:
            pending.append(inner)
            continue
        yield value
        pending += value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()


def field_views(content: object) -> list[object]:
    """Return a key and, if fields hold JSON as in MongoDB's keys, the key with that JSON parsed and unwrapped."""
    if not isinstance(content, dict):
        return [content]
    parsed = {name: inner for name, value in content.items() if (inner := _embedded(value)) is not value}
    unwrapped = {name: layers(value)[-1] for name, value in parsed.items()}
    return [content, content | parsed, content | unwrapped] if parsed else [content]


def _embedded(value: object) -> object:
    return parse_key(value) if isinstance(value, str) and value.startswith(_EMBEDDED_STARTS) else value


def _parse_struct(text: str) -> object:
    """Parse the output of `Struct.toString`, whose values are all text. Raises ValueError."""
    root: dict[str, Any] = {}
    stack = [root]
    at = len(STRUCT)
    while stack:
        if text.startswith("}", at):
            stack.pop()
            at += 1
        elif field := _STRUCT_FIELD.match(text, at):
            name = field[1].strip()
            at = field.end()
            stack[-1][name] = {} if field[2] else field[3]
            if field[2]:
                stack.append(stack[-1][name])
        else:
            break
    if stack or at < len(text):
        raise ValueError("not a struct")
    return root


def bare(value: object) -> str:
    """Return a string without quotes, and any other value as JSON."""
    return value if isinstance(value, str) else dump_exact_json(value)


def as_number(value: object) -> Decimal | None:
    """Return the exact value of a plain number or numeric string, or None."""
    return Decimal(text) if _NUMBER.fullmatch(text := str(value)) else None


def text_needle(value: str) -> bytes:
    """Return bytes that any text or JSON with this value contains. They are empty if there are none."""
    if as_number(value) is not None:
        return value.lstrip("-").partition(".")[0].encode()
    return b"" if "\\" in value else max(_NEVER_ESCAPED.findall(value), key=len, default="").encode()


def selects(typed: object, stored: object) -> bool:
    """Return whether a stored value equals the typed one, which may leave out fields and wrappers."""
    return any(_equals(typed, layer) for layer in layers(stored))


def _equals(typed: object, stored: object) -> bool:
    if isinstance(typed, dict) and isinstance(stored, dict) and typed:
        return all(name in stored and selects(value, stored[name]) for name, value in typed.items())
    if isinstance(typed, list) and isinstance(stored, list):
        return len(typed) == len(stored) and all(map(selects, typed, stored, strict=False))
    if isinstance(typed, dict | list | None) or isinstance(stored, dict | list | None):
        return typed == stored
    if bare(typed) == bare(stored):
        return True
    if isinstance(stored, str):
        return False  # The version 1.1 is not "1.10". `with_decimals` has converted the amounts.
    return (number := as_number(typed)) is not None and number == as_number(stored)


def has_type_of(typed: object, stored: object) -> bool:
    """Return whether a value like the stored one could equal the typed one."""
    # A string of JSON says nothing about the type of its content.
    return any(_has_type(typed, layer) for layer in layers(stored) if _embedded(layer) is layer)


def _has_type(typed: object, stored: object) -> bool:
    match typed, stored:
        case dict(), dict():
            return all(
                name in stored and has_type_of(_embedded(value), stored[name])
                for name, value in typed.items()
            )
        case (list(), list()) | (None, _):
            return True
        case (dict() | list(), _) | (_, dict() | list() | None):
            return False
        case _, bool():
            return bare(typed) in ("true", "false")
        case _, str() if _DATE.fullmatch(stored):
            return bare(typed).translate(_ZEROS) == stored.translate(_ZEROS)
        case _, str():
            # Without a schema, Connect writes a decimal as base64.
            return as_number(typed) is None or as_number(stored) is not None or not _BASE64.fullmatch(stored)
    return isinstance(typed, float) or as_number(typed) is not None
