"""Decoder wrappers that report data a filter cannot inspect.

Without these notes, it would seem that nothing matches.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, has_schema_prefix
from ktui.adapters.parsing.json_fields import ABSENT, try_parse_json
from ktui.adapters.records.decoding.formats import read_scalar
from ktui.adapters.records.filters.conditions import ReadJson, ReadText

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
_MAX_UNKNOWN_IDS: Final = 20
"""The number of unknown schema IDs in keys after which the keys are assumed to be numbers."""


class CachingJsonReader:
    """A callable that parses a value as JSON once for all conditions, and reports values it cannot parse."""

    def __init__(self, read: ReadJson | None, tell: Callable[[str], object]) -> None:
        """Create the reader. `read` decodes values with their schemas, and is None if no schemas are configured."""
        self._read = read
        self._report = tell
        self._last: tuple[bytes | None, Headers, object] = (None, (), ABSENT)

    def __call__(self, value: bytes | None, headers: Headers = ()) -> object:
        last, last_headers, document = self._last
        if value is last and headers == last_headers:
            return document
        document = try_parse_json(value) if self._read is None else self._read(value, headers)
        if document is ABSENT and value:
            self._report_unparsed(value, headers)
        self._last = value, headers, document
        return document

    def _report_unparsed(self, value: bytes, headers: Headers) -> None:
        """Report that a value is not JSON, or that decoding it requires a Schema Registry."""
        if not _has_schema(value, headers, _VALUE_HEADER):
            self._report(NO_JSON)
        elif self._read is None:
            self._report(NO_REGISTRY)


def make_raw_key_reader(
    tell: Callable[[str], object], *, reads_numbers: bool = False
) -> Callable[[bytes | None, Headers], None]:
    """Return a key reader for use without a registry. It decodes nothing, and reports keys that use a schema.

    With `reads_numbers`, a number or UUID that starts like a schema ID is not reported.
    """

    def read(key: bytes | None, headers: Headers) -> None:
        if key and reads_numbers and has_schema_prefix(key) and read_scalar(key):
            return
        if key and _has_schema(key, headers, _KEY_HEADER):
            tell(KEYS_AS_BYTES)

    return read


class KeyTextReader:
    """A callable that returns the schema-decoded text of a key, or None.

    It gives up after many unknown schema IDs without a success, because the prefixes are then not schema IDs.
    """

    _HEADER = _KEY_HEADER

    def __init__(self, read: ReadText, *, reads_all: bool = False) -> None:
        """Wrap `read`. `reads_all` means that every key has a schema, regardless of its bytes."""
        self._read = read
        self._reads_all = reads_all
        self._unknown: set[bytes] = set()
        self._is_known = False

    def __call__(self, key: bytes | None, headers: Headers = ()) -> str | None:
        if self._reads_all:
            return self._read(key, headers)
        if not key or not _has_schema(key, headers, self._HEADER) or len(self._unknown) > _MAX_UNKNOWN_IDS:
            return None
        text = self._read(key, headers)
        if text is not None:
            self._is_known = True
        elif not self._is_known:
            self._unknown.add(key[:PREFIX])
        return text


class ValueTextReader(KeyTextReader):
    """A callable that returns the schema-decoded text of a value, or None. It gives up like the key reader."""

    _HEADER = _VALUE_HEADER


def _has_schema(data: bytes, headers: Headers, header: str) -> bool:
    """Return whether data starts with a schema ID prefix or the record has the named schema ID header."""
    return has_schema_prefix(data) or any(name == header for name, _ in headers)
