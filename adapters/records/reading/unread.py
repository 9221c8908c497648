"""What conditions could not look at, told in the notes of a tail: else it would seem that nothing matches."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, has_schema_prefix
from ktui.adapters.records.filters.conditions import ReadJson, ReadText
from ktui.adapters.typed.json_fields import ABSENT, json_of

Headers = Sequence[tuple[str, bytes | None]]
_KEY_HEADER, _VALUE_HEADER = ID_HEADERS.values()
NO_JSON: Final = "Some values are not JSON, so field conditions do not match them."
NO_REGISTRY: Final = "Some values use a schema. Filtering on their fields requires --schema-registry."
NO_TIME: Final = (
    "Some records have no timestamp (written by old clients), so time conditions do not match them."
)
KEYS_AS_BYTES: Final = (
    "Some keys use a schema and were compared as bytes. Use --schema-registry to decode them. For numeric "
    "keys, specify the format, e.g. key:int64=5."
)
_MOST_UNKNOWN: Final = 20
"""Beginnings of keys that the registry does not know, after which they are taken for numbers."""


class Fields:
    """The JSON of values as `read` gives it, read once for all conditions of a filter."""

    def __init__(self, read: ReadJson | None, tell: Callable[[str], object]) -> None:
        """`read`: by the schemas of a registry; None: none is known."""
        self._read = read
        self._tell = tell
        self._last: tuple[bytes | None, Headers, object] = (None, (), ABSENT)

    def __call__(self, value: bytes | None, headers: Headers = ()) -> object:
        last, last_headers, found = self._last
        if value is last and headers == last_headers:
            return found
        found = json_of(value) if self._read is None else self._read(value, headers)
        if found is ABSENT and value:
            self._tell_of(value, headers)
        self._last = value, headers, found
        return found

    def _tell_of(self, value: bytes, headers: Headers) -> None:
        if not _has_schema(value, headers, _VALUE_HEADER):
            self._tell(NO_JSON)
        elif self._read is None:
            self._tell(NO_REGISTRY)


def keys_as_bytes(tell: Callable[[str], object]) -> Callable[[bytes | None, Headers], None]:
    """For keys where no registry is known: none has a text, and those that would have one are told of."""

    def read(key: bytes | None, headers: Headers) -> None:
        if key and _has_schema(key, headers, _KEY_HEADER):
            tell(KEYS_AS_BYTES)

    return read


class Keys:
    """The texts of keys as `read` gives them. Where the registry knows none of many, they are not ids of schemas."""

    _HEADER = _KEY_HEADER

    def __init__(self, read: ReadText, *, reads_all: bool = False) -> None:
        """`reads_all`: every one has a schema, whatever its bytes are."""
        self._read = read
        self._reads_all = reads_all
        self._unknown: set[bytes] = set()
        self._is_known = False

    def __call__(self, key: bytes | None, headers: Headers = ()) -> str | None:
        if self._reads_all:
            return self._read(key, headers)
        if not key or not _has_schema(key, headers, self._HEADER) or len(self._unknown) > _MOST_UNKNOWN:
            return None
        text = self._read(key, headers)
        if text is not None:
            self._is_known = True
        elif not self._is_known:
            self._unknown.add(key[:PREFIX])
        return text


class Values(Keys):
    """The same for values."""

    _HEADER = _VALUE_HEADER


def _has_schema(data: bytes, headers: Headers, header: str) -> bool:
    return has_schema_prefix(data) or any(name == header for name, _ in headers)
