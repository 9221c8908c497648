"""The error for data that does not match its schema, and helpers that build it."""

import json
from typing import Final

_MAX_VALUE_LENGTH: Final = 60


class SchemaMismatchError(ValueError):
    """Data does not match its schema.

    The message names the field and the problem: `items[1].price: expected double, got "abc"`.
    """

    def __init__(self, path: str, complaint: str) -> None:
        super().__init__(f"{path}: {complaint}" if path else complaint)


def type_mismatch(what: str, path: str, content: object) -> SchemaMismatchError:
    """Build the error for a value at `path` that is not of the expected type `what`.

    >>> str(type_mismatch("double", "items[1].price", "abc"))
    'items[1].price: expected double, got "abc"'
    """
    text = json.dumps(content, ensure_ascii=False)
    excerpt = text if len(text) <= _MAX_VALUE_LENGTH else f"{text[: _MAX_VALUE_LENGTH - 1]}…"
    return SchemaMismatchError(path, f"expected {what}, got {excerpt}")


def field_path(path: str, name: str) -> str:
    """Return the dotted path of the field `name` inside `path`."""
    return f"{path}.{name}" if path else name
