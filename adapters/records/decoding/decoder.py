"""The single path from record bytes to text: decodes with a command, a schema or a format, and applies masks."""

from __future__ import annotations

import importlib
import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from copy import copy
from dataclasses import replace
from typing import Final, NoReturn

from ktui.adapters.common.data_formats import (
    TEXT_FORMATS,
    DataFormat,
    DecoderCommand,
    RecordFormats,
)
from ktui.adapters.common.decoded_text import NULL, DecodedText, RecordPart, SchemaReader, TextForm
from ktui.adapters.common.formats import format_limit
from ktui.adapters.common.masking import MASK, NO_MASKS, Masks
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.common.schema_ids import PREFIX, schema_id
from ktui.adapters.records.decoding.command import DecoderCommandError, DecoderProcess
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.formats import MAX_WHOLE_BYTES, needs_format, read_format, read_scalar
from ktui.adapters.records.decoding.internal_json import _may_have_internal_records, read_internal_record
from ktui.adapters.records.decoding.plain import decode_prefix, read_plain
from ktui.adapters.records.decoding.registry_client import JSON, PROTOBUF, Schema, SubjectSchemaId
from ktui.adapters.records.decoding.schemas import SchemaId, SchemaRegistry, UnavailableSchema
from ktui.adapters.records.decoding.writer_schema import Headers, WriterSchema, resolve_writer_schema
from ktui.adapters.records.record import Record
from ktui.aliases import method_aliases

MAX_DECODE_BYTES: Final = 1 << 20
"""The maximum size of a key or value that is decoded for a list row. Larger ones are shown as raw bytes."""
_MODULES: Final = {
    "AVRO": (TextForm.AVRO, "ktui.adapters.records.decoding.avro"),
    PROTOBUF: (TextForm.PROTOBUF, "ktui.adapters.records.decoding.protobuf"),
}
_MISSING_EXTRA: Final = "needs kafka-ktui[registry]"


@method_aliases(
    headers_of="masked_headers",
    part_of="read_part",
    schema_of="registry_schema_id",
    written_by="writer_schema",
)
class Decoder:
    """A decoder that converts record keys and values to masked text.

    It never raises for bad data or registry failures. Data that cannot be decoded is returned as plain text
    with a note.
    """

    def __init__(
        self,
        registry: SchemaRegistry | None = None,
        masks: Masks = NO_MASKS,
        on_change: Callable[[], object] = lambda: None,
        formats: RecordFormats = TEXT_FORMATS,
        commands: Sequence[DecoderCommand] = (),
    ) -> None:
        """Create a decoder. `on_change` is called when a pending schema has loaded or failed to load."""
        self.on_change = on_change
        self._registry = registry
        self._masks = masks
        self._readers: dict[Schema, tuple[TextForm, SchemaReader] | str] = {}
        self.formats = formats
        self.command_error: DecoderCommandError | None = None
        """The failure of a decoder command during the last `prepare`, if any."""
        self._commands = CommandReader(commands, has_masks=bool(masks.rules))
        self.max_bytes = MAX_DECODE_BYTES

    def for_whole_records(self) -> Decoder:
        """Return a decoder with the same caches that also decodes records that are too large for a list row."""
        decoder = copy(self)
        decoder.max_bytes = MAX_WHOLE_BYTES
        return decoder

    def read(
        self, data: bytes | None, topic: str, part: RecordPart, most: int | None = None, headers: Headers = ()
    ) -> DecodedText:
        """Decode and mask a key or value for display, copying or export.

        `most` limits how much of plain data is decoded. `headers` are the record's headers, which may identify
        the schema.
        """
        if data is None:
            return NULL
        if not self.is_masked(topic, part, headers):
            reading = self._interpret(data, topic, part, headers, most)
        elif len(data) > self.max_bytes:
            note = "too large to mask individual fields"
            return DecodedText(MASK, TextForm.TEXT, note, is_masked=True, shows_bytes=False)
        else:
            reading = self._masks.apply(self._interpret(data, topic, part, headers), topic, part, headers)
        # Masks apply first, because their paths may include the envelope.
        is_kept = self.formats.of(part) is DataFormat.TEXT or reading.is_by_schema or reading.note
        return reading if is_kept else unwrap_envelope(reading)

    def read_part(self, record: Record, part: RecordPart, most: int | None = None) -> DecodedText:
        """Decode and mask the key or value of a record, including records of Kafka's internal topics."""
        internal = None if self.formats.of(part).is_explicit else read_internal_record(record, part)
        if internal is not None:
            return self._masks.apply(internal, record.topic, part)
        data = record.key if part is RecordPart.KEY else record.value
        if data and record.cut and part is RecordPart.VALUE and self.has_format(record, part):
            reading = _read_with_note(data, "too large for the list; open the record to decode it", most)
            return self._masks.apply(reading, record.topic, part, record.headers)
        return self.read(data, record.topic, part, most, record.headers)

    def read_header(self, value: bytes | None) -> DecodedText | None:
        """Decode a header that is a binary number or UUID, if formats are detected. Otherwise return None."""
        return read_scalar(value) if value and self.formats.detects_headers else None

    def has_format(self, record: Record, part: RecordPart) -> bool:
        """Return whether a format or a decoder command may display the key or value differently from its bytes."""
        data = record.key if part is RecordPart.KEY else record.value
        if not data:
            return False
        return needs_format(data, self.formats.of(part), part) or bool(self._process(record.topic, part))

    def _process(self, topic: str, part: RecordPart) -> DecoderProcess | None:
        """Return the decoder command for a topic's keys or values, unless an explicit format overrides it."""
        process = self._commands.process_for(topic, part)
        return None if process is None or self.formats.of(part).is_explicit else process

    def _interpret(
        self, data: bytes, topic: str, part: RecordPart, headers: Headers, most: int | None = None
    ) -> DecodedText:
        """Decode data without masking it: with its decoder command, or else its schema, or else its format."""
        reference = self._find_schema(data, topic, part, headers)
        by_schema = None if reference is None else self._decode_unmasked(data, reference, most)
        if by_schema is not None and by_schema.is_by_schema:
            return by_schema
        try:
            if data and (process := self._process(topic, part)):
                return self._commands.read(process, data) or _read_with_note(
                    data, self._commands.request(process, data, self.on_change), most
                )
            reading = read_format(data, self.formats.of(part), part, self.max_bytes)
        except ValueError as error:
            return by_schema or _read_with_note(data, str(error), most)
        if reading is None:
            return by_schema or _read_prefix(data, most)
        # A long or a UUID can start like a schema ID.
        return reading if by_schema is None else replace(reading, note=by_schema.note)

    def is_decoded(self, record: Record, part: RecordPart) -> bool:
        """Return whether the key or value has a schema or is in a known internal Kafka format."""
        data = record.key if part is RecordPart.KEY else record.value
        if data is None:
            return False
        return (
            self.has_schema(data, part, record.headers, record.topic)
            or read_internal_record(record, part) is not None
        )

    def writer_schema(self, record: Record, part: RecordPart) -> WriterSchema | None:
        """Return the reference to the schema of the key or value, or None if it has none or no schemas are
        configured.
        """
        data = record.key if part is RecordPart.KEY else record.value
        return None if data is None else self._find_schema(data, record.topic, part, record.headers)

    def registry_schema_id(self, record: Record, part: RecordPart) -> SchemaId | None:
        """Return the registry ID of the schema of the key or value, or None if it uses no registry schema."""
        reference = self.writer_schema(record, part)
        if reference is None or isinstance(reference.schema, SchemaFile):
            return None
        return reference.schema.number if isinstance(reference.schema, SubjectSchemaId) else reference.schema

    def is_plain(self, topic: str, headers: Headers = ()) -> bool:
        """Return whether values of the topic are neither schema-decoded nor masked.

        A prefix of such a value is enough to show a preview.
        """
        if self._registry is not None and self._registry.may_have_schema(topic):
            return False
        return not _may_have_internal_records(topic) and not self.is_masked(topic, RecordPart.VALUE, headers)

    def shows_stored_json(self, topic: str) -> bool:
        """Return whether JSON values without an envelope are displayed as stored, whatever their headers are."""
        has_rules = (
            self._masks.rules or self.formats.value.is_explicit or self._process(topic, RecordPart.VALUE)
        )
        return not has_rules and self.is_plain(topic)

    def is_masked(self, topic: str, part: RecordPart, headers: Headers = ()) -> bool:
        """Return whether a mask applies, in which case the raw bytes must not be shown."""
        return bool(self._masks.rules_for(topic, part, headers))

    def masked_headers(self, record: Record) -> Headers:
        """Return the headers of a record with masks applied, for display, copying or export."""
        return self._masks.mask_headers(record.topic, record.headers)

    def has_schema(
        self, data: bytes, part: RecordPart = RecordPart.VALUE, headers: Headers = (), topic: str = ""
    ) -> bool:
        """Return whether a schema file, a header or an ID prefix identifies a schema for the data."""
        return self._find_schema(data, topic, part, headers) is not None

    async def prepare(self, records: Iterable[Record]) -> None:
        """Wait until every schema that these records use has loaded or failed, and decoder commands have run."""
        if self._commands.commands:
            records = list(records)
            await self._run_commands(records)
        if self._registry is None:
            return
        parts = (
            self._find_schema(data, record.topic, part, record.headers)
            for record in records
            for part, data in ((RecordPart.KEY, record.key), (RecordPart.VALUE, record.value))
            if data is not None
        )
        await self._registry.ready({reference.schema for reference in parts if reference is not None})

    async def _run_commands(self, records: Sequence[Record]) -> None:
        """Pass the records to their decoder commands, and keep any failure in `command_error`."""
        self.command_error = None
        try:
            await self._commands.prepare(
                (process, data)
                for record in records
                for part, data in (
                    (RecordPart.KEY, record.key),
                    (RecordPart.VALUE, None if record.cut else record.value),
                )
                if data and (process := self._process(record.topic, part))
            )
        except DecoderCommandError as error:
            self.command_error = error

    def _find_schema(
        self, data: bytes, topic: str, part: RecordPart, headers: Headers
    ) -> WriterSchema | None:
        """Return the reference to the data's schema, or None if it has none or no schemas are configured."""
        return (
            None
            if self._registry is None or self.formats.of(part).is_explicit or self._process(topic, part)
            else resolve_writer_schema(self._registry, data, topic, part, headers)
        )

    def _decode_unmasked(
        self, data: bytes, reference: WriterSchema | None, most: int | None = None
    ) -> DecodedText:
        """Decode data without masking it, falling back to plain text with a note if the schema cannot be used."""
        if reference is None or self._registry is None:
            return _read_prefix(data, most)
        found = self._registry.get(reference.schema, self.on_change)
        if isinstance(found, UnavailableSchema):
            return _read_with_note(data, found.reason, most)
        if len(data) > self.max_bytes:
            note = f"too large to decode with schema {reference.schema} (over {format_limit(self.max_bytes)})"
            return _read_with_note(data, note, most)
        reader = self._get_reader(found)
        if isinstance(reader, str):
            return _read_with_note(data, f"schema {reference.schema}: {reader}")
        form, read = reader
        errors = []
        for content in _candidate_payloads(data, reference, found.kind):
            try:
                return DecodedText(
                    read(content),
                    form,
                    schema=f"schema {reference.schema}",
                    type_name=read.type_of(content),
                    fingerprint=read.fingerprint,
                )
            except _decode_errors(form) as error:
                errors.append(_summarize_error(error))
        return _read_with_note(data, f"cannot decode with schema {reference.schema}: {errors[0]}")

    def _get_reader(self, schema: Schema) -> tuple[TextForm, SchemaReader] | str:
        """Return the cached format and reader for a schema, or a short error message if it is unusable."""
        reader = self._readers.get(schema)
        if reader is None:
            reader = self._readers[schema] = _make_reader(schema)
        return reader


def _candidate_payloads(data: bytes, reference: WriterSchema, kind: str) -> Iterator[bytes]:
    """Yield the payloads to try decoding.

    With a schema file, the data may or may not start with a schema ID, so both forms are candidates.
    """
    content = data[reference.start :]
    yield reference.message_path + content if kind == PROTOBUF else content
    if isinstance(reference.schema, SchemaFile) and schema_id(data) is not None:
        yield data[PREFIX:]


def _make_reader(schema: Schema) -> tuple[TextForm, SchemaReader] | str:
    """Create the format and reader for a schema, or return a short error message if it is unusable."""
    if schema.kind == JSON:
        return TextForm.JSON_SCHEMA, SchemaReader(_read_json)
    if schema.kind not in _MODULES:
        return f"unsupported schema type {schema.kind}"
    form, name = _MODULES[schema.kind]
    try:
        module = importlib.import_module(name)
    except ImportError:
        return f"{form} {_MISSING_EXTRA}"
    try:
        return form, module.create_reader(schema)
    except module.FAILURES as error:
        return _summarize_error(error)


def _read_json(payload: bytes) -> str:
    """Return a payload as text after validating it as JSON. Raises ValueError if it is invalid."""
    text = payload.decode()
    json.loads(text, parse_constant=_reject_constant)
    return text


def _reject_constant(name: str) -> NoReturn:
    """Raise ValueError for `NaN` and `Infinity`, which Python's JSON parser would accept."""
    raise ValueError(f"{name} is not valid JSON")


def _decode_errors(form: TextForm) -> tuple[type[BaseException], ...]:
    """Return the exception types that the reader for this format raises for bad data."""
    for known, name in _MODULES.values():
        if known is form:
            failures: tuple[type[BaseException], ...] = importlib.import_module(name).FAILURES
            return failures
    return (ValueError, RecursionError)


def _read_prefix(data: bytes, limit: int | None) -> DecodedText:
    """Decode data without a schema, truncated to `most` characters if a limit is given."""
    return (
        read_plain(data)
        if limit is None or len(data) <= limit
        else DecodedText(decode_prefix(data, limit), TextForm.TEXT)
    )


def _read_with_note(data: bytes, note: str, most: int | None = None) -> DecodedText:
    """Decode data without a schema and attach a note that explains why."""
    plain = _read_prefix(data, most)
    return DecodedText(plain.text, plain.form, note)


def _summarize_error(error: BaseException) -> str:
    """Return the first line of an error message, truncated to 80 characters."""
    text = str(error).partition("\n")[0] or type(error).__name__
    return text if len(text) <= 80 else text[:79] + "…"
