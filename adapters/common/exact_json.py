"""Parses and serializes JSON without changing how numbers are written. Monetary amounts can have more digits
than a float.
"""

import json
from codecs import BOM_UTF8
from collections import Counter
from json.encoder import encode_basestring
from typing import Final, NoReturn

_WHITE_SPACE: Final = " \t\n\r"


class ExactFloat(float):
    """A float that retains its original JSON text."""

    __slots__ = ("text",)
    text: str

    def __new__(cls, text: str) -> ExactFloat:
        number = super().__new__(cls, text)
        number.text = text
        return number

    def __repr__(self) -> str:
        return self.text


class DuplicateFieldError(ValueError):
    """Raised when a JSON object has two fields with the same name. Most parsers silently keep the last one."""


def parse_json(text: str | bytes) -> object:
    """Parse JSON, preserving the text of floats.

    Raises DuplicateFieldError for a duplicate field, another ValueError for invalid JSON, and RecursionError for deep
    nesting.
    """
    return _decode(_STRICT, text)


def describe_json_error(error: ValueError | RecursionError) -> str:
    """Return the reason why `parse_json` failed, without Python's own terms."""
    match error:
        case json.JSONDecodeError() | DuplicateFieldError():
            return str(error)
        case UnicodeDecodeError():
            return f"byte {error.start + 1} is not valid UTF-8. Save the input as UTF-8"
        case RecursionError():
            return "its lists or objects are nested too deeply"
        case _:
            return "it contains a number with too many digits"


def parse_json_last_wins(text: str | bytes) -> object:
    """Parse JSON, preserving the text of floats and keeping the last of any duplicate fields, as other parsers do.

    Raises ValueError for invalid JSON, and RecursionError for deep nesting.
    """
    return _decode(_LAST_WINS, text)


def dump_exact_json(content: object) -> str:
    """Serialize a value as compact JSON, with each parsed float in its original text.

    Raises ValueError for NaN and infinity.
    """
    if isinstance(content, str):
        return encode_basestring(content)
    if isinstance(content, dict):
        fields = [f"{dump_exact_json(name)}:{dump_exact_json(value)}" for name, value in content.items()]
        return f"{{{','.join(fields)}}}"
    if type(content) is int or isinstance(content, ExactFloat):
        return repr(content)
    if isinstance(content, list):
        return f"[{','.join([dump_exact_json(value) for value in content])}]"
    return _dump_other(content)


def reject_duplicate_fields(pairs: list[tuple[str, object]]) -> dict[str, object]:
    """Build a dict from a JSON object's pairs. Raises DuplicateFieldError if a name appears more than once."""
    fields = dict(pairs)
    if len(fields) < len(pairs):
        ((duplicate, _),) = Counter(name for name, _ in pairs).most_common(1)
        raise DuplicateFieldError(f"the field {json.dumps(duplicate)} appears twice")
    return fields


def _reject_constant(name: str) -> NoReturn:
    """Raise ValueError for NaN and Infinity, which are not valid JSON."""
    raise ValueError(f"{name} is not valid JSON")


def _decode(decoder: json.JSONDecoder, data: str | bytes) -> object:
    """Parse JSON as `decoder.decode` does, whose searches for white space take a third of a small record's time."""
    text = data if isinstance(data, str) else data.removeprefix(BOM_UTF8).decode("utf-8", "surrogatepass")
    content, end = decoder.raw_decode(text, len(text) - len(text.lstrip(_WHITE_SPACE)))
    if end < len(text) and (extra := text[end:].lstrip(_WHITE_SPACE)):
        raise json.JSONDecodeError("Extra data", text, len(text) - len(extra))
    return content


# With options, `json.loads` builds a decoder for each call, which takes as long as parsing a small record.
_STRICT: Final = json.JSONDecoder(object_pairs_hook=reject_duplicate_fields, parse_float=ExactFloat)
_LAST_WINS: Final = json.JSONDecoder(parse_float=ExactFloat, parse_constant=_reject_constant)
_dump_other: Final = json.JSONEncoder(ensure_ascii=False, allow_nan=False).encode
