"""Gives a copied key or value the ID that the target's registry has for its schema.

The same ID can be another schema in another registry. An exported line has only its schema's fingerprint, so the
target's schemas are fetched and compared with that. The fingerprint omits logical types and the order of Protobuf
messages, and a null hides its field's type, so every line is also decoded and compared with its exported JSON.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from ktui.adapters.common.decoded_text import RecordPart, SchemaReader, TextForm
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.exact_json import parse_json_last_wins
from ktui.adapters.common.schema_ids import ID_HEADERS, MAGIC, PREFIX
from ktui.adapters.records.decoding.internal_json import may_have_internal_records
from ktui.adapters.records.decoding.registry_client import (
    JSON,
    PROTOBUF,
    InvalidSchemaError,
    RegistryClient,
    RegistryEndpointError,
    RegistryNotFoundError,
    Schema,
    SchemaId,
    SubjectSchemaId,
)
from ktui.adapters.records.decoding.windows import split_window
from ktui.adapters.records.decoding.writer_schema import WriterSchema, detect_writer_schema, with_header_id
from ktui.adapters.records.encoding.copies import digest_of
from ktui.adapters.records.encoding.digests import create_digest, has_same_bytes
from ktui.adapters.records.encoding.topic_encoders import create_encoder
from ktui.adapters.records.record import Headers
from ktui.adapters.schemas.subjects import SubjectRegistry


class SourceSchema(NamedTuple):
    """A schema as an exported line identifies it."""

    part: RecordPart
    id: SchemaId
    fingerprint: str
    """Empty for a JSON Schema, and in old exports."""
    type_name: str


class Specimen(NamedTuple):
    """A key or value that was written with a source schema."""

    source: SourceSchema
    reference: WriterSchema
    data: bytes
    digest: str | None
    window: str | None
    """The exported `KEY@TIME` of a windowed key."""
    source_topic: str
    line: int


class _Candidate(NamedTuple):
    """An Avro or Protobuf schema of the target."""

    id: SchemaId
    kind: str
    reader: SchemaReader


class UnresolvedSchemaError(Exception):
    """Raised for a line whose schema must first be looked up, which blocks."""

    def __init__(self, ids: CopiedIds, specimen: Specimen) -> None:
        super().__init__(f"line {specimen.line}: schema {specimen.source.id} has not been looked up")
        self.ids = ids
        self.specimen = specimen


class CopiedIds:
    """The target registry's IDs for the schemas of one input. Each schema is fetched once."""

    def __init__(self, subjects: SubjectRegistry, topic: str, warn: Callable[[int, str], None]) -> None:
        self.url = subjects.url
        self.topic = topic
        self._subjects = subjects
        self._warn = warn
        self._matches: dict[SourceSchema, list[_Candidate]] = {}
        """The schemas that have read a line as the source did, with the last to be found first."""
        self._uncompared: set[SourceSchema] = set()
        self._fetched: dict[tuple[RecordPart, SchemaId], _Candidate | Exception | None] = {}
        self._is_given_up = False

    def translate(
        self, document: Mapping[str, Any], part: RecordPart, data: bytes | None, headers: Headers, line: int
    ) -> tuple[bytes | None, Headers]:
        """Return a line's key or value and its headers, with the target's ID. Raises `UnresolvedSchemaError`."""
        specimen = None if data is None else self._specimen(document, part, data, headers, line)
        if specimen is None or specimen.source in self._uncompared:
            return data, headers
        match = next(
            (one for one in self._matches.get(specimen.source, ()) if _reads_alike(specimen, one)), None
        )
        if match is None and not self._is_given_up:
            raise UnresolvedSchemaError(self, specimen)
        if match is None or not isinstance(match.id, int) or match.id == specimen.source.id:
            return data, headers
        prefix = bytes([MAGIC]) + match.id.to_bytes(PREFIX - 1)
        if start := specimen.reference.start:
            return prefix + specimen.data[start:], headers
        return data, with_header_id(headers, ID_HEADERS[part], prefix)

    def _specimen(
        self, document: Mapping[str, Any], part: RecordPart, data: bytes, headers: Headers, line: int
    ) -> Specimen | None:
        """Return a line's key or value, or None unless it has a schema ID and was decoded with a schema."""
        decoded = document["decoded"]
        if part not in decoded or (reference := detect_writer_schema(data, part, headers)) is None:
            return None
        if reference.start and decoded.get(f"{part}_has_no_id"):
            return None
        topic = str(document.get("topic") or self.topic)
        fingerprint = str(decoded.get(f"{part}_fingerprint") or "")
        form = decoded.get(f"{part}_format")
        if not fingerprint and (form is not None or may_have_internal_records(topic)):
            return None
        assert isinstance(reference.schema, SchemaId)
        source = SourceSchema(part, reference.schema, fingerprint, str(decoded.get(f"{part}_type", "")))
        window = str(decoded[part]) if form == TextForm.WINDOWED else None
        return Specimen(source, reference, data, digest_of(decoded, part), window, topic, line)

    def resolve(self, specimen: Specimen) -> bool:
        """Look up the target's ID for a schema that has a fingerprint, and return whether it has one.

        This blocks. Raises `RegistryError`, or ConfigError if only a schema that cannot be used may match.
        """
        unusable = None
        for schema_id in self._candidates(specimen):
            found = self._candidate(specimen.source.part, schema_id)
            if isinstance(found, Exception):
                unusable = unusable or found
            elif found is not None and _reads_alike(specimen, found):
                self._matches.setdefault(specimen.source, []).insert(0, found)
                return True
        if unusable is not None:
            raise unusable
        return False

    def keep_id(self, specimen: Specimen) -> bool:
        """Leave the ID of a schema without a fingerprint unchanged, and return whether it may be the same schema.

        This blocks. Raises `RegistryError`.
        """
        source = specimen.source
        schema = fetch_schema(self._subjects.client, self.topic, source.part, source.id)
        self._uncompared.add(source)
        if schema is None or (schema.kind != JSON and _is_json(specimen.data[specimen.reference.start :])):
            return False
        self._warn(
            specimen.line,
            "the schema has no fingerprint, so its ID is kept. If the record comes from another registry, "
            f"check that ID {source.id} is the same schema in both",
        )
        return True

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

    def _candidate(self, part: RecordPart, schema_id: SchemaId) -> _Candidate | Exception | None:
        if (part, schema_id) not in self._fetched:
            self._fetched[part, schema_id] = self._fetch_candidate(part, schema_id)
        return self._fetched[part, schema_id]

    def _fetch_candidate(self, part: RecordPart, schema_id: SchemaId) -> _Candidate | Exception | None:
        """Return the schema that the topic's consumers get for an ID if it is binary, or why it cannot be used."""
        try:
            schema = fetch_schema(self._subjects.client, self.topic, part, schema_id)
            if schema is None or schema.kind == JSON:
                return None
            reader = create_encoder(schema, f"schema {schema_id}").reader
        except (ConfigError, InvalidSchemaError) as error:
            return error
        return None if reader is None else _Candidate(schema_id, schema.kind, reader)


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


def _is_json(payload: bytes) -> bool:
    try:
        parse_json_last_wins(payload.decode())
    except ValueError, RecursionError:
        return False
    return True


def _reads_alike(specimen: Specimen, candidate: _Candidate) -> bool:
    """Return whether a schema gives the bytes the meaning that they had when they were exported."""
    source = specimen.source
    reader = candidate.reader
    if reader.fingerprint != source.fingerprint:
        return False
    data = specimen.data
    window = None if specimen.window is None else split_window(data, is_stated=True)
    path = specimen.reference.message_path if candidate.kind == PROTOBUF else b""
    payload = path + (data if window is None else window.key)[specimen.reference.start :]
    digest = specimen.digest
    try:
        if source.type_name and reader.type_of(payload) != source.type_name:
            return False
        if digest is None or not has_same_bytes(digest, data):
            return True
        readings = (read(payload) for read in (reader.read, reader.read_underlying) if read is not None)
        if specimen.window is not None:
            exported = parse_json_last_wins(specimen.window.rpartition("@")[0])
            return any(parse_json_last_wins(text) == exported for text in readings)
        return any(create_digest(data, text) == digest for text in readings)
    except Exception:  # noqa: BLE001 - each library has errors of its own for bytes that do not fit
        return False
