"""Decoders that give filter conditions the JSON or text of schema-encoded keys and values."""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import partial

from ktui.adapters.common.decoded_text import DecodedText, RecordPart
from ktui.adapters.parsing.json_fields import ABSENT, EvaluationPendingError, try_parse_json
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry, UnavailableSchema
from ktui.adapters.records.decoding.writer_schema import Headers, resolve_writer_schema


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


class ValueTextDecoder(KeyTextDecoder):
    """A callable that decodes record values to their displayed text, for text searches."""

    _PART = RecordPart.VALUE


def key_text(reading: DecodedText) -> str:
    """Return a decoded key as a user would type it: a string without its quotes, and anything else as JSON.

    >>> from ktui.adapters.common.decoded_text import TextForm
    >>> key_text(DecodedText('"c42"', TextForm.AVRO)), key_text(DecodedText('{"id":7}', TextForm.AVRO))
    ('c42', '{"id":7}')
    """
    if not reading.text.startswith('"'):
        return reading.text
    text: str = json.loads(reading.text)
    return text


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
