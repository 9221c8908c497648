"""Gives a copied key or value the ID that the target's registry has for its schema.

The same ID can be another schema in another registry. An exported line has only its schema's fingerprint, so the
target's schemas are fetched and compared with that.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from ktui.adapters.common.decoded_text import RecordPart, SchemaReader
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.common.schema_ids import ID_HEADERS, MAGIC, PREFIX
from ktui.adapters.records.decoding.registry_client import (
    JSON,
    PROTOBUF,
    RegistryClient,
    RegistryEndpointError,
    RegistryNotFoundError,
    Schema,
    SchemaId,
    SubjectSchemaId,
)
from ktui.adapters.records.decoding.writer_schema import WriterSchema, detect_writer_schema, with_header_id
from ktui.adapters.records.encoding.copies import digest_of
from ktui.adapters.records.encoding.digests import has_same_bytes, has_same_content
from ktui.adapters.records.encoding.topic_encoders import create_encoder
from ktui.adapters.records.record import Headers
from ktui.adapters.schemas.subjects import SubjectRegistry


class SourceSchema(NamedTuple):
    """A schema as an exported line identifies it."""

    part: RecordPart
    id: SchemaId
    fingerprint: str
    type_name: str


class Specimen(NamedTuple):
    """The first key or value that was written with a source schema."""

    source: SourceSchema
    reference: WriterSchema
    data: bytes
    digest: str | None
    source_topic: str
    line: int


class UnresolvedSchemaError(Exception):
    """Raised for a line whose schema must first be looked up, which blocks."""

    def __init__(self, ids: CopiedIds, specimen: Specimen) -> None:
        super().__init__(f"line {specimen.line}: schema {specimen.source.id} has not been looked up")
        self.ids = ids
        self.specimen = specimen


class CopiedIds:
    """The target registry's IDs for the schemas of one input. Each schema is fetched once."""

    def __init__(self, subjects: SubjectRegistry, topic: str) -> None:
        self.url = subjects.url
        self.topic = topic
        self._subjects = subjects
        self._ids: dict[SourceSchema, SchemaId] = {}
        self._readers: dict[tuple[RecordPart, SchemaId], tuple[str, SchemaReader] | None] = {}
        self._is_given_up = False

    def translate(
        self, document: Mapping[str, Any], part: RecordPart, data: bytes | None, headers: Headers, line: int
    ) -> tuple[bytes | None, Headers]:
        """Return a line's key or value and its headers, with the target's ID. Raises `UnresolvedSchemaError`."""
        decoded = document["decoded"]
        fingerprint = decoded.get(f"{part}_fingerprint")
        if (
            not fingerprint
            or data is None
            or (reference := detect_writer_schema(data, part, headers)) is None
        ):
            return data, headers
        assert isinstance(reference.schema, SchemaId)
        source = SourceSchema(part, reference.schema, str(fingerprint), str(decoded.get(f"{part}_type", "")))
        target_id = self._ids.get(source)
        if target_id is None and not self._is_given_up:
            topic = str(document.get("topic") or self.topic)
            raise UnresolvedSchemaError(
                self, Specimen(source, reference, data, digest_of(decoded, part), topic, line)
            )
        if not isinstance(target_id, int) or target_id == source.id:
            return data, headers
        prefix = bytes([MAGIC]) + target_id.to_bytes(PREFIX - 1)
        if reference.start:
            return prefix + data[reference.start :], headers
        return data, with_header_id(headers, ID_HEADERS[part], prefix)

    def resolve(self, specimen: Specimen) -> bool:
        """Look up the target's ID for a schema, and return whether it has one.

        This blocks. Raises `RegistryError`, or ConfigError if a schema cannot be used.
        """
        for candidate in self._candidates(specimen):
            found = self._reader(specimen.source.part, candidate)
            if found is not None and _reads_alike(specimen, *found):
                self._ids[specimen.source] = candidate
                return True
        return False

    def give_up(self) -> None:
        """Leave the IDs that have not been resolved unchanged."""
        self._is_given_up = True

    def _candidates(self, specimen: Specimen) -> Iterator[SchemaId]:
        """Yield the record's own ID, and then those of the subjects that may have its schema, newest first."""
        source = specimen.source
        yield source.id
        by_type = (f"{self.topic}-{source.type_name}", source.type_name) if source.type_name else ()
        subjects = (f"{self.topic}-{source.part}", *by_type, f"{specimen.source_topic}-{source.part}")
        for subject in dict.fromkeys(subjects):
            with suppress(RegistryNotFoundError):
                for number in reversed(self._subjects.version_numbers(subject)):
                    if (candidate := self._subjects.version(subject, number).id) is not None:
                        yield candidate

    def _reader(self, part: RecordPart, schema_id: SchemaId) -> tuple[str, SchemaReader] | None:
        if (part, schema_id) not in self._readers:
            self._readers[part, schema_id] = self._fetch_reader(part, schema_id)
        return self._readers[part, schema_id]

    def _fetch_reader(self, part: RecordPart, schema_id: SchemaId) -> tuple[str, SchemaReader] | None:
        """Return the type and reader of the schema that the topic's consumers get for an ID, if it is binary."""
        schema = fetch_schema(self._subjects.client, self.topic, part, schema_id)
        if schema is None or schema.kind == JSON:
            return None
        reader = create_encoder(schema, f"schema {schema_id}").reader
        return None if reader is None else (schema.kind, reader)


def fetch_schema(
    registry: RegistryClient, topic: str, part: RecordPart, schema_id: SchemaId
) -> Schema | None:
    """Return the schema that a topic's consumers get for an ID, or None if there is none. Raises `RegistryError`."""
    try:
        return registry.schema(
            SubjectSchemaId(schema_id, f"{topic}-{part}") if isinstance(schema_id, int) else schema_id
        )
    except RegistryNotFoundError:
        return None
    except RegistryEndpointError:
        if isinstance(schema_id, int):
            raise
        return None  # The registry has no GUIDs.


def _reads_alike(specimen: Specimen, kind: str, reader: SchemaReader) -> bool:
    """Return whether a schema gives the bytes the meaning that they had when they were exported.

    The fingerprint omits logical types and the order of Protobuf messages, so the specimen is decoded too.
    """
    source = specimen.source
    if reader.fingerprint != source.fingerprint:
        return False
    reference = specimen.reference
    payload = (reference.message_path if kind == PROTOBUF else b"") + specimen.data[reference.start :]
    digest = specimen.digest
    try:
        if source.type_name and reader.type_of(payload) != source.type_name:
            return False
        if digest is None or not has_same_bytes(digest, specimen.data):
            return True
        readings = (read(payload) for read in (reader.read, reader.read_underlying) if read is not None)
        return any(has_same_content(digest, parse_json_last_wins(text)) for text in readings)
    except Exception:  # noqa: BLE001 - each library has errors of its own for bytes that do not fit
        return False
