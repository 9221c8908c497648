"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, has_schema_prefix
from ktui.adapters.parsing.json_fields import ABSENT, EvaluationPendingError, try_parse_json
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.json_values import key_text
from ktui.adapters.records.decoding.schemas import SchemaRegistry, UnavailableSchema
from ktui.adapters.records.decoding.writer_schema import Headers, resolve_writer_schema
from ktui.adapters.records.filters.conditions import ReadText

_KEY_HEADER, _VALUE_HEADER = ID_HEADERS.values()
_MAX_UNKNOWN_IDS: Final = 20


class ValueJsonDecoder:
    """A callable that decodes record values to JSON for conditions such as `.amount > 100`.

    It raises `EvaluationPendingError` while a schema is loading. A value that cannot be decoded counts as absent and is
    reported through `tell`.
    """

    def __init__(self, registry: SchemaRegistry, tell: Callable[[str], object], topic: str = "") -> None:
        self._decoder = _NonBlockingDecoder(registry, topic)
        self._report = tell

    def __call__(self, value: bytes | None, headers: Headers = ()) -> object:
        reading = self._decoder.decode(value, RecordPart.VALUE, headers)
        if reading is None:
            return try_parse_json(value)
        if not reading.is_by_schema:
            self._report(
                f"Some values could not be decoded, so field conditions do not match them: {reading.note}."
            )
            return ABSENT
        return try_parse_json(reading.text)


class KeyTextDecoder:
    """A callable that decodes record keys to text for conditions such as `key=c42`.

    It returns a string without its quotes and any other value as JSON. It returns None if the key has no
    schema, in which case the raw bytes are compared. It also returns None if decoding fails, and reports that
    through `tell`. It raises `EvaluationPendingError` while a schema is loading.
    """

    _PART = RecordPart.KEY

    def __init__(self, registry: SchemaRegistry, tell: Callable[[str], object], topic: str = "") -> None:
        self._decoder = _NonBlockingDecoder(registry, topic)
        self._report = tell

    def __call__(self, key: bytes | None, headers: Headers = ()) -> str | None:
        reading = self._decoder.decode(key, self._PART, headers)
        if reading is None:
            return None
        if not reading.is_by_schema:
            self._report(
                f"Some {self._PART}s could not be decoded and are compared as bytes: {reading.note}."
            )
            return None
        return key_text(reading)


class _NonBlockingDecoder:
    """A decoder for one topic that requests missing schemas without waiting for them."""

    def __init__(self, registry: SchemaRegistry, topic: str) -> None:
        self._registry = registry
        self._topic = topic
        self._decoder = Decoder(registry).for_whole_records()

    def decode(self, data: bytes | None, part: RecordPart, headers: Headers) -> DecodedText | None:
        """Decode a key or value, or return None if it has no schema. Raises `EvaluationPendingError` while the
        schema is loading.
        """
        reference = (
            None if data is None else resolve_writer_schema(self._registry, data, self._topic, part, headers)
        )
        if reference is None:
            return None
        found = self._registry.get(reference.schema, lambda: None)
        if isinstance(found, UnavailableSchema) and found.again_at is None:
            raise EvaluationPendingError(partial(self._registry.ready, (reference.schema,)))
        return self._decoder.read(data, self._topic, part, headers=headers)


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


def _has_schema(data: bytes, headers: Headers, header: str) -> bool:
    """Return whether data starts with a schema ID prefix or the record has the named schema ID header."""
    return has_schema_prefix(data) or any(name == header for name, _ in headers)
