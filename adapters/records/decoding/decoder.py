"""The one way from the bytes of a record to text: by its schema where there is one, masked where a rule says so."""

from __future__ import annotations

import importlib
import json
from collections.abc import Callable, Iterable, Iterator
from typing import Final, NoReturn

from ktui.adapters.common.decoded_text import NULL, Reading, RecordPart, SchemaReader, TextForm
from ktui.adapters.common.masking import MASK, NO_MASKS, Masks
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.common.schema_ids import PREFIX, schema_id
from ktui.adapters.records.decoding.own_records import OWN_TOPICS, read_own
from ktui.adapters.records.decoding.plain import read_plain, start_of
from ktui.adapters.records.decoding.registry_client import JSON, PROTOBUF, IdFor, Schema
from ktui.adapters.records.decoding.schemas import NoSchema, SchemaId, SchemaRegistry
from ktui.adapters.records.decoding.written_by import Headers, WrittenSchema, found_by
from ktui.adapters.records.record import Record

LARGEST: Final = 1 << 20
"""Bytes that are decoded by a schema; of more only the bytes are shown."""
_MODULES: Final = {
    "AVRO": (TextForm.AVRO, "ktui.adapters.records.decoding.avro"),
    PROTOBUF: (TextForm.PROTOBUF, "ktui.adapters.records.decoding.protobuf"),
}
_MISSING: Final = "needs kafka-ktui[registry]"


class Decoder:
    """Never raises for what the bytes or the registry are: what cannot be decoded is plain, with a note."""

    def __init__(
        self,
        registry: SchemaRegistry | None = None,
        masks: Masks = NO_MASKS,
        on_change: Callable[[], object] = lambda: None,
    ) -> None:
        """`on_change` is called when a schema that was missing has come, or has not."""
        self.on_change = on_change
        self._registry = registry
        self._masks = masks
        self._readers: dict[Schema, tuple[TextForm, SchemaReader] | str] = {}

    def read(
        self, data: bytes | None, topic: str, part: RecordPart, most: int | None = None, headers: Headers = ()
    ) -> Reading:
        """What to show, copy and export of a key or a value.

        `most`: of what is plain this many bytes are enough. `headers`: of its record; they may name the schema.
        """
        if data is None:
            return NULL
        written = self._written(data, topic, part, headers)
        if not self.is_masked(topic, part, headers):
            return self._unmasked(data, written, most)
        if len(data) > LARGEST:
            note = "too large to mask individual fields"
            return Reading(MASK, TextForm.TEXT, note, is_masked=True, shows_bytes=False)
        return self._masks.applied(self._unmasked(data, written), topic, part, headers)

    def part_of(self, record: Record, part: RecordPart, most: int | None = None) -> Reading:
        """The same of a record, also of one that Kafka wrote for itself."""
        own = read_own(record, part)
        if own is None:
            data = record.key if part is RecordPart.KEY else record.value
            return self.read(data, record.topic, part, most, record.headers)
        return self._masks.applied(own, record.topic, part)

    def is_decoded(self, record: Record, part: RecordPart) -> bool:
        """Whether its bytes say by themselves, or with a schema of the registry, which fields they have."""
        data = record.key if part is RecordPart.KEY else record.value
        if data is None:
            return False
        return self.has_schema(data, part, record.headers, record.topic) or read_own(record, part) is not None

    def written_by(self, record: Record, part: RecordPart) -> WrittenSchema | None:
        """What names the schema of its key or value; None: nothing does, or no schemas are known."""
        data = record.key if part is RecordPart.KEY else record.value
        return None if data is None else self._written(data, record.topic, part, record.headers)

    def schema_of(self, record: Record, part: RecordPart) -> SchemaId | None:
        """The schema of the registry that its key or value names."""
        written = self.written_by(record, part)
        if written is None or isinstance(written.schema, SchemaFile):
            return None
        return written.schema.number if isinstance(written.schema, IdFor) else written.schema

    def is_plain(self, topic: str, headers: Headers = ()) -> bool:
        """Whether values are neither decoded by a schema nor masked: their beginning is enough for their beginning."""
        if self._registry is not None and self._registry.may_know(topic):
            return False
        return topic not in OWN_TOPICS and not self.is_masked(topic, RecordPart.VALUE, headers)

    def is_masked(self, topic: str, part: RecordPart, headers: Headers = ()) -> bool:
        """Whether the bytes as they are must not be shown."""
        return bool(self._masks.rules_of(topic, part, headers))

    def headers_of(self, record: Record) -> Headers:
        """What to show, copy and export of its headers."""
        return self._masks.shown_headers(record.topic, record.headers)

    def has_schema(
        self, data: bytes, part: RecordPart = RecordPart.VALUE, headers: Headers = (), topic: str = ""
    ) -> bool:
        """Whether a schema was used: a file is named for the topic, or its headers or bytes begin so."""
        return self._written(data, topic, part, headers) is not None

    async def prepare(self, records: Iterable[Record]) -> None:
        """Wait until the registry has said what it knows of the schemas of these."""
        if self._registry is None:
            return
        parts = (
            self._written(data, record.topic, part, record.headers)
            for record in records
            for part, data in ((RecordPart.KEY, record.key), (RecordPart.VALUE, record.value))
            if data is not None
        )
        await self._registry.ready({written.schema for written in parts if written is not None})

    def _written(self, data: bytes, topic: str, part: RecordPart, headers: Headers) -> WrittenSchema | None:
        """None: no schemas are known, or none was used."""
        return None if self._registry is None else found_by(self._registry, data, topic, part, headers)

    def _unmasked(self, data: bytes, written: WrittenSchema | None, most: int | None = None) -> Reading:
        if written is None or self._registry is None:
            return _beginning(data, most)
        found = self._registry.get(written.schema, self.on_change)
        if isinstance(found, NoSchema):
            return _noted(data, found.reason, most)
        if len(data) > LARGEST:
            return _noted(data, f"too large to decode with schema {written.schema}", most)
        reader = self._reader_of(found)
        if isinstance(reader, str):
            return _noted(data, f"schema {written.schema}: {reader}")
        form, read = reader
        complaints = []
        for content in _contents(data, written, found.kind):
            try:
                return Reading(
                    read(content),
                    form,
                    schema=f"schema {written.schema}",
                    type_name=read.type_of(content),
                    fingerprint=read.fingerprint,
                )
            except _failures(form) as error:
                complaints.append(_short(error))
        return _noted(data, f"cannot decode with schema {written.schema}: {complaints[0]}")

    def _reader_of(self, schema: Schema) -> tuple[TextForm, SchemaReader] | str:
        """Made once a schema; a few words where it cannot be."""
        reader = self._readers.get(schema)
        if reader is None:
            reader = self._readers[schema] = _make_reader(schema)
        return reader


def _contents(data: bytes, written: WrittenSchema, kind: str) -> Iterator[bytes]:
    """What its schema may be for: where a file is named, an id may stand before the content or not."""
    content = data[written.start :]
    yield written.message_path + content if kind == PROTOBUF else content
    if isinstance(written.schema, SchemaFile) and schema_id(data) is not None:
        yield data[PREFIX:]


def _make_reader(schema: Schema) -> tuple[TextForm, SchemaReader] | str:
    if schema.kind == JSON:
        return TextForm.JSON_SCHEMA, SchemaReader(_json)
    if schema.kind not in _MODULES:
        return f"unsupported schema type {schema.kind}"
    form, name = _MODULES[schema.kind]
    try:
        module = importlib.import_module(name)
    except ImportError:
        return f"{form} {_MISSING}"
    try:
        return form, module.reader_of(schema)
    except module.FAILURES as error:
        return _short(error)


def _json(payload: bytes) -> str:
    text = payload.decode()
    json.loads(text, parse_constant=_no_constant)
    return text


def _no_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not valid JSON")


def _failures(form: TextForm) -> tuple[type[BaseException], ...]:
    for known, name in _MODULES.values():
        if known is form:
            failures: tuple[type[BaseException], ...] = importlib.import_module(name).FAILURES
            return failures
    return (ValueError, RecursionError)


def _beginning(data: bytes, most: int | None) -> Reading:
    return (
        read_plain(data)
        if most is None or len(data) <= most
        else Reading(start_of(data, most), TextForm.TEXT)
    )


def _noted(data: bytes, note: str, most: int | None = None) -> Reading:
    plain = _beginning(data, most)
    return Reading(plain.text, plain.form, note)


def _short(error: BaseException) -> str:
    text = str(error).partition("\n")[0] or type(error).__name__
    return text if len(text) <= 80 else text[:79] + "…"
