"""The single path from record bytes to text: decodes with a command, a schema or a format, and applies masks."""

import importlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from functools import partial
from itertools import repeat
from typing import Any, Final

from ktui.adapters.common.data_formats import (
    TEXT_FORMATS,
    DataFormat,
    DecoderCommand,
    RecordFormats,
)
from ktui.adapters.common.decoded_text import (
    NULL,
    DecodedPayloads,
    DecodedText,
    RecordPart,
    SchemaReader,
    TextForm,
)
from ktui.adapters.common.formats import format_limit
from ktui.adapters.common.masking import MASK, NO_MASKS, Masks, find_hidden_values, quotable_texts
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, schema_id
from ktui.adapters.records.decoding.binary_keys import read_binary
from ktui.adapters.records.decoding.command import DecoderCommandError, DecoderProcess
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.format_sample import NO_SAMPLE, Samples
from ktui.adapters.records.decoding.formats import MAX_WHOLE_BYTES, needs_format, read_format, read_scalar
from ktui.adapters.records.decoding.internal_json import may_have_internal_records, read_internal_record
from ktui.adapters.records.decoding.json_schema import create_json_reader
from ktui.adapters.records.decoding.plain import decode_prefix, read_as, read_plain
from ktui.adapters.records.decoding.read_plan import ReadPlan, Route, split_by_plan
from ktui.adapters.records.decoding.registry_client import JSON, PROTOBUF, Schema, SubjectSchemaId
from ktui.adapters.records.decoding.schemas import SchemaId, SchemaKey, SchemaRegistry, UnavailableSchema
from ktui.adapters.records.decoding.windows import Window, split_window
from ktui.adapters.records.decoding.writer_schema import Headers, WriterSchema, resolve_writer_schema
from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.record import Headers as RecordHeaders
from ktui.adapters.records.record import Record

MAX_DECODE_BYTES: Final = 1 << 20
"""The maximum size of a key or value that is decoded for a list row. Larger ones are shown as raw bytes."""
_MODULES: Final = {
    "AVRO": (TextForm.AVRO, "ktui.adapters.records.decoding.avro"),
    PROTOBUF: (TextForm.PROTOBUF, "ktui.adapters.records.decoding.protobuf"),
}
_MAX_CACHED_SAMPLES: Final = 1_000
_MISSING_EXTRA: Final = "needs the registry extra"
type MaskedFields = Sequence[object] | None
"""What masks have removed from a record's value, if that is known already."""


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
        *,
        samples: Samples | None = None,
    ) -> None:
        """Create a decoder. `on_change` is called when a pending schema has loaded or failed to load."""
        self.on_change = on_change
        self.registry = registry
        self.masks = masks
        self._readers: dict[Schema, tuple[TextForm, SchemaReader] | str] = {}
        self.formats = formats
        self.command_error: DecoderCommandError | None = None
        """The failure of a decoder command during the last `prepare`, if any."""
        self.commands = CommandReader(commands, has_masks=bool(masks.rules))
        self.max_bytes = MAX_DECODE_BYTES
        self.samples: Samples = {} if samples is None else samples
        """The samples of the read whose records are decoded."""
        self._failures: dict[tuple[str, RecordPart, tuple[bytes, ...]], int] = {}
        self.is_for_filter = False
        self.incomplete_types: set[tuple[RecordPart, str]] = set()
        """The types that lacked a field of some decoded key or value."""

    def for_filter(self, formats: RecordFormats, commands: CommandReader) -> Decoder:
        """Return a decoder that raises `EvaluationPendingError` where this one would show a placeholder."""
        decoder = self.for_whole_records()
        decoder.formats = formats
        decoder.commands = commands
        decoder.is_for_filter = True
        return decoder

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
        if self.is_masked(topic, part, headers):
            reading = self.read_masked(data, topic, part, headers)
        else:
            reading = self._interpret(data, topic, part, headers, most)
        # Masks apply first, because their paths may include the envelope.
        is_kept = self.formats.of(part) is DataFormat.TEXT or reading.is_by_schema or reading.note
        return reading if is_kept else unwrap_envelope(reading)

    def read_masked(self, data: bytes, topic: str, part: RecordPart, headers: Headers) -> DecodedText:
        """Decode data to which a mask applies, keeping Connect's envelope."""
        if len(data) > self.max_bytes:
            note = "too large to mask individual fields"
            return DecodedText(MASK, TextForm.TEXT, note, is_masked=True, shows_bytes=False)
        return self.masks.apply(self._interpret(data, topic, part, headers), topic, part, headers)

    def read_part(self, record: Record, part: RecordPart, most: int | None = None) -> DecodedText:
        """Decode and mask the key or value of a record, including records of Kafka's internal topics."""
        internal = None if self.formats.of(part).is_explicit else read_internal_record(record, part)
        if internal is not None:
            return self.masks.apply(internal, record.topic, part)
        data = record.key if part is RecordPart.KEY else record.value
        if data and record.cut and part is RecordPart.VALUE and self.has_format(record, part):
            reading = _read_with_note(data, "too large for the list; open the record to decode it", most)
            return self.masks.apply(reading, record.topic, part, record.headers)
        return self.read(data, record.topic, part, most, record.headers)

    def read_header(self, value: bytes | None) -> DecodedText | None:
        """Decode a header that is a binary number or UUID, if formats are detected. Otherwise return None."""
        return read_scalar(value) if value and self.formats.detects_headers else None

    def has_format(self, record: Record, part: RecordPart) -> bool:
        """Return whether a format or a decoder command may display the key or value differently from its bytes."""
        data = record.key if part is RecordPart.KEY else record.value
        if not data:
            return False
        form = self.formats.of(part)
        if needs_format(data, form, part) or self._process(record.topic, part):
            return True
        return (
            form is DataFormat.AUTO
            and self.sampled_form(data, record.topic, part, record.headers) is not None
        )

    def _process(self, topic: str, part: RecordPart) -> DecoderProcess | None:
        """Return the decoder command for a topic's keys or values, unless an explicit format overrides it."""
        process = self.commands.process_for(topic, part)
        return None if process is None or self.formats.of(part).is_explicit else process

    def _interpret(
        self, data: bytes, topic: str, part: RecordPart, headers: Headers, most: int | None = None
    ) -> DecodedText:
        """Decode data without masking it, falling back to plain text with a note."""
        try:
            return self.decode(data, topic, part, headers) or _read_prefix(data, most)
        except ValueError as error:
            return _read_with_note(data, str(error), most)

    def decode(self, data: bytes, topic: str, part: RecordPart, headers: Headers) -> DecodedText | None:
        """Decode data for display or for a filter: with its decoder command, or else its schema, or else its format.

        Returns None if the data is displayed as it is stored. Raises ValueError if it cannot be decoded.
        """
        reading = self._decode_alone(data, topic, part, headers)
        if reading is None or part is not RecordPart.KEY or self.formats.key is not DataFormat.AUTO:
            return reading
        sample = self.samples.get((topic, part), NO_SAMPLE)
        return sample.notation.apply(reading, data, sample.is_hash) if sample.notation.is_decided else reading

    def _decode_alone(
        self, data: bytes, topic: str, part: RecordPart, headers: Headers
    ) -> DecodedText | None:
        """Decode data, and let an undecoded key choose its own notation."""
        form = self.formats.of(part)
        if process := self._process(topic, part):
            return self._read_by_command(process, data) if data else None
        if form.is_explicit:
            return self._read_window(data, topic, part, headers) or read_format(
                data, form, part, self.max_bytes
            )
        if sampled := self.sampled_form(data, topic, part, headers):
            return _read_sampled(data, sampled) if form is DataFormat.AUTO else None
        try:
            reading = self._read_by_schema(data, topic, part, headers)
        except ValueError as error:
            if window := self._read_window(data, topic, part, headers):
                return window
            # A long or a UUID can start like a schema ID.
            with suppress(ValueError):
                if detected := read_format(data, form, part, self.max_bytes):
                    return replace(detected, note=str(error))
            raise
        if reading is not None and reading.type_name:
            return reading
        # The schema `bytes` accepts anything, even a window after the key.
        return (
            self._read_window(data, topic, part, headers)
            or reading
            or read_format(data, form, part, self.max_bytes)
        )

    def _read_by_command(self, process: DecoderProcess, data: bytes) -> DecodedText:
        if reading := self.commands.read(process, data):
            return reading
        if self.is_for_filter:
            raise EvaluationPendingError(partial(self.commands.prepare, [(process, data)]))
        raise ValueError(self.commands.request(process, data, self.on_change))

    def _window(self, data: bytes, part: RecordPart) -> Window | None:
        """Return the parts of data that the format allows to be a windowed key, or None."""
        form = self.formats.of(part)
        is_stated = form is DataFormat.WINDOWED
        is_possible = is_stated or (part is RecordPart.KEY and not form.is_explicit)
        return split_window(data, is_stated=is_stated) if is_possible else None

    def _read_window(self, data: bytes, topic: str, part: RecordPart, headers: Headers) -> DecodedText | None:
        """Decode a windowed key that needs the sample or a schema. Return None for other data."""
        if (window := self._window(data, part)) is None:
            return None
        if sampled := self.sampled_form(window.key, topic, part, headers):
            is_wanted = self.formats.of(part) is not DataFormat.TEXT or self._reference(
                data, topic, part, headers
            )
            return window.around(_read_sampled(window.key, sampled)) if is_wanted else None
        with suppress(ValueError):
            if inner := self._read_by_schema(window.key, topic, part, headers):
                return window.around(inner)
        return None

    def sampled_form(self, data: bytes, topic: str, part: RecordPart, headers: Headers) -> TextForm | None:
        """Return the form that the topic's sample chooses for ambiguous data, or None."""
        sample = self.samples.get((topic, part))
        if sample is None or not (sample.prefixed or sample.scalars or sample.hashes):
            return None
        reference = self._reference(data, topic, part, headers)
        if reference is not None and not reference.start:
            return None  # A schema file or a header is not a guess.
        return sample.choose(data, part, partial(self._count_failures, topic, part))

    def _count_failures(self, topic: str, part: RecordPart, examples: tuple[bytes, ...]) -> int:
        """Count the examples whose schema does not exist or does not fit. An unreachable registry proves nothing."""
        if (count := self._failures.get((topic, part, examples))) is not None:
            return count
        count = 0
        for data in examples:
            if (reference := self._reference(data, topic, part, ())) is None:
                return 0
            found = self._schema(reference)
            if isinstance(self._get_reader(found), str) if isinstance(found, Schema) else not found.is_absent:
                return 0
            try:
                self._read_by_schema(data, topic, part, ())
            except ValueError:
                count += 1
        if len(self._failures) >= _MAX_CACHED_SAMPLES:
            self._failures.clear()
        self._failures[topic, part, examples] = count
        return count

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
        # What looks like an ID can be four bytes of a masked number.
        is_withheld = self.masks.is_for_visitor and self.is_masked(record.topic, part, record.headers)
        if is_withheld and self.read_part(record, part).text == MASK:
            return None
        return reference.schema.number if isinstance(reference.schema, SubjectSchemaId) else reference.schema

    def is_plain(self, topic: str, headers: Headers = ()) -> bool:
        """Return whether values of the topic are neither schema-decoded nor masked.

        A prefix of such a value is enough to show a preview.
        """
        if self.registry is not None and self.registry.may_have_schema(topic):
            return False
        return not may_have_internal_records(topic) and not self.is_masked(topic, RecordPart.VALUE, headers)

    def routes(self, records: MixedRecords, part: RecordPart) -> Iterator[tuple[Route, Sequence[int]]]:
        """Split a batch by how its keys or values are read before masks apply, and yield the indexes of each group."""
        names = self.masks.source_headers if self.masks.rules else frozenset()
        if self.registry is not None:
            names |= {ID_HEADERS[part]}
        for topic, headers, indexes in split_by_plan(records, names):
            form = self.formats.of(part)
            is_custom = form.is_explicit or self._process(topic, part) or may_have_internal_records(topic)
            plan = ReadPlan(
                part,
                form,
                is_custom=bool(is_custom or records.cuts),
                names_schema=self._reference(b"", topic, part, headers) is not None,
                knows_ids=self.registry is not None and self.registry.knows_ids,
                sample=self.samples.get((topic, part), NO_SAMPLE),
            )
            yield from plan.routes(records.data(part), indexes)

    def read_all(
        self, data: Sequence[Any], topic: str, part: RecordPart, headers: Headers
    ) -> DecodedPayloads | None:
        """Decode keys or values that name the same schema. Return None if any needs a reading of its own."""
        reference = self._reference(data[0], topic, part, headers)
        if reference is None or not isinstance(found := self._schema(reference), Schema):
            return None
        if isinstance(reader := self._get_reader(found), str) or max(map(len, data)) > self.max_bytes:
            return None
        form, read = reader
        payloads = _payloads(data, reference, found.kind)
        try:
            decoded = read.read_all(payloads)
        except _decode_errors(form):
            return None
        is_named = len(set(decoded.kinds)) == 1 and read.type_of(payloads[0])
        return decoded if is_named or part is RecordPart.VALUE or not any(map(split_window, data)) else None

    def is_masked(self, topic: str, part: RecordPart, headers: Headers = ()) -> bool:
        """Return whether a mask applies, in which case the raw bytes must not be shown."""
        return bool(self.masks.rules_for(topic, part, headers))

    def masked_headers(self, record: Record, masked_fields: MaskedFields = None) -> RecordHeaders:
        """Return the headers of a record with masks applied, for display, copying or export."""
        if not (record.headers and self.masks.rules):
            return record.headers
        return self.masks.mask_headers(
            record.topic,
            record.headers,
            partial(self._hidden_values, record, masked_fields),
            is_tombstone=record.value is None,
        )

    def masked_header_column(
        self, records: MixedRecords, masked_fields: Iterable[MaskedFields]
    ) -> Sequence[RecordHeaders]:
        """Return the `masked_headers` of each record. Without masks, this is the stored column itself."""
        stored = records.raws.headers
        if not (self.masks.rules and any(stored)):
            return stored
        groups = split_by_plan(records, self.masks.source_headers)
        is_masked = any(
            self.is_masked(topic, part, headers) for topic, headers, _ in groups for part in RecordPart
        )
        return list(map(self.masked_headers, records, masked_fields, strict=False)) if is_masked else stored

    def _hidden_values(self, record: Record, masked_fields: MaskedFields) -> list[str] | None:
        """Return what masks hide in the key and value, or None if they cannot locate it."""
        removed = list(masked_fields or ())
        copies = []
        value = record.value if masked_fields is None else None
        for part, data in ((RecordPart.KEY, record.key), (RecordPart.VALUE, value)):
            if not data or not (rules := self.masks.rules_for(record.topic, part, record.headers)):
                continue
            if len(data) > self.max_bytes or (record.cut and part is RecordPart.VALUE):
                return None
            masked = find_hidden_values(rules, self._interpret(data, record.topic, part, record.headers))
            if masked is None:
                return None
            removed += masked.removed or ()
            if masked.text == MASK:  # A header can hold the same bytes, such as those of a binary key.
                copies.append(data.decode(errors="replace").casefold())
        texts = quotable_texts(removed)
        return None if texts is None else texts + copies

    def has_schema(
        self, data: bytes, part: RecordPart = RecordPart.VALUE, headers: Headers = (), topic: str = ""
    ) -> bool:
        """Return whether a schema file, a header or an ID prefix identifies a schema for the data."""
        return self._find_schema(data, topic, part, headers) is not None

    async def prepare(self, records: Sequence[Record]) -> None:
        """Wait until every schema that these records use has loaded or failed, and decoder commands have run."""
        if self.commands.commands:
            await self._run_commands(records)
        if self.registry is None:
            return
        schemas: set[SchemaKey] = set()
        witnesses: set[tuple[str, RecordPart, tuple[bytes, ...]]] = set()
        for record, part in self._examples(MixedRecords.of(records)):
            data = record.key if part is RecordPart.KEY else record.value
            if data is None or self._process(record.topic, part):
                continue
            window = self._window(data, part)
            if window is None and self.formats.of(part).is_explicit:
                continue
            inner = data if window is None else window.key
            reference = self._reference(data, record.topic, part, record.headers)
            if reference and not self.sampled_form(inner, record.topic, part, record.headers):
                schemas.add(reference.schema)
                sample = self.samples.get((record.topic, part), NO_SAMPLE)
                witnesses.add((record.topic, part, sample.witnesses(inner)))
        references = (
            self._reference(data, topic, part, ()) for topic, part, each in witnesses for data in each
        )
        await self.registry.ready(schemas | {reference.schema for reference in references if reference})

    async def prepare_or_raise(self, records: Sequence[Record]) -> None:
        """Prepare the records. Raises DecoderCommandError if a decoder command fails."""
        await self.prepare(records)
        if self.command_error is not None:
            raise self.command_error

    def _examples(self, records: MixedRecords) -> Iterator[tuple[Record, RecordPart]]:
        """Yield enough of the keys and values to name every schema that the batch uses."""
        for part in RecordPart:
            for route, indexes in self.routes(records, part):
                if route is Route.STORED:
                    continue
                # The sample may decide about the key inside a window, whatever the size of the whole key is.
                is_sampled = part is RecordPart.KEY and self._is_sampled(records[indexes[0]].topic, part)
                examples = indexes[:1] if route is Route.SCHEMA and not is_sampled else indexes
                yield from zip(records.picked(examples), repeat(part))

    def _is_sampled(self, topic: str, part: RecordPart) -> bool:
        return bool(self.samples.get((topic, part), NO_SAMPLE).ambiguous_sizes)

    async def _run_commands(self, records: Sequence[Record]) -> None:
        """Pass the records to their decoder commands, and keep any failure in `command_error`."""
        self.command_error = None
        try:
            await self.commands.prepare(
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
        if self.registry is None or self.formats.of(part).is_explicit or self._process(topic, part):
            return None
        reference = self._reference(data, topic, part, headers)
        return None if reference is None or self.sampled_form(data, topic, part, headers) else reference

    def _reference(self, data: bytes, topic: str, part: RecordPart, headers: Headers) -> WriterSchema | None:
        """Return the schema that the data appears to have, whatever the format and the sample say."""
        return (
            None
            if self.registry is None
            else resolve_writer_schema(self.registry, data, topic, part, headers)
        )

    def _schema(self, reference: WriterSchema) -> Schema | UnavailableSchema:
        assert self.registry is not None
        found = self.registry.get(reference.schema, self.on_change)
        if self.is_for_filter and isinstance(found, UnavailableSchema) and found.again_at is None:
            raise EvaluationPendingError(partial(self.registry.ready, (reference.schema,)))
        return found

    def _read_by_schema(
        self, data: bytes, topic: str, part: RecordPart, headers: Headers
    ) -> DecodedText | None:
        """Decode data with its schema, or return None if it has none. Raises ValueError if that fails."""
        if (reference := self._reference(data, topic, part, headers)) is None:
            return None
        found = self._schema(reference)
        if isinstance(found, UnavailableSchema):
            raise ValueError(found.reason)
        if len(data) > self.max_bytes:
            raise ValueError(
                f"too large to decode with schema {reference.schema} (over {format_limit(self.max_bytes)})"
            )
        reader = self._get_reader(found)
        if isinstance(reader, str):
            raise ValueError(f"schema {reference.schema}: {reader}")
        form, read = reader
        errors = []
        for content in _candidate_payloads(data, reference, found.kind):
            try:
                reading = DecodedText(
                    read(content),
                    form,
                    schema=f"schema {reference.schema}",
                    type_name=read.type_of(content),
                    fingerprint=read.fingerprint,
                    reader=read,
                    is_whole_payload=isinstance(reference.schema, SchemaFile) and len(content) >= len(data),
                    has_unknown_fields=read.has_unknown_fields(content),
                    underlying=partial(read.read_underlying, content) if read.read_underlying else None,
                )
            except _decode_errors(form) as error:
                errors.append(_summarize_error(error))
                continue
            if reading.has_unknown_fields:
                self.incomplete_types.add((part, reading.type_name))
            return reading
        raise ValueError(f"cannot decode with schema {reference.schema}: {errors[0]}")

    def _get_reader(self, schema: Schema) -> tuple[TextForm, SchemaReader] | str:
        """Return the cached format and reader for a schema, or a short error message if it is unusable."""
        reader = self._readers.get(schema)
        if reader is None:
            reader = self._readers[schema] = _make_reader(schema)
        return reader


def _read_sampled(data: bytes, form: TextForm) -> DecodedText:
    return read_binary(data) if form is TextForm.HEX else read_as(data, form)


def _payloads(column: Sequence[bytes], reference: WriterSchema, kind: str) -> Sequence[bytes]:
    """Return what the schema's reader expects: the data without its schema ID, and with its message indexes."""
    start = reference.start
    path = reference.message_path if kind == PROTOBUF else b""
    return [path + data[start:] for data in column] if start or path else column


def _candidate_payloads(data: bytes, reference: WriterSchema, kind: str) -> Iterator[bytes]:
    """Yield the payloads to try decoding.

    With a schema file, the data may or may not start with a schema ID, so both forms are candidates.
    """
    yield from _payloads((data,), reference, kind)
    if isinstance(reference.schema, SchemaFile) and schema_id(data) is not None:
        yield data[PREFIX:]


def _make_reader(schema: Schema) -> tuple[TextForm, SchemaReader] | str:
    """Create the format and reader for a schema, or return a short error message if it is unusable."""
    if schema.kind == JSON:
        return TextForm.JSON_SCHEMA, create_json_reader(schema)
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
