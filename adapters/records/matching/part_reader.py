"""Decodes the keys or the values that a filter tests, and remembers what they looked like."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial
from operator import attrgetter
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.schema_ids import ID_HEADERS, has_schema_prefix
from ktui.adapters.parsing.json_fields import EvaluationPendingError
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.formats import is_text, needs_format, read_format
from ktui.adapters.records.decoding.internal_json import _may_have_internal_records, read_internal_record
from ktui.adapters.records.filters.conditions import ReadText, RecordContents
from ktui.adapters.records.matching.advice import describe_data, suggest_format
from ktui.adapters.records.record import Record, TimestampType

_MAX_DIAGNOSED: Final = 100
"""The number of undecodable records that are examined for the reason."""
_HEAD: Final = slice(24)
"""The part of a value within which every detected format differs from plain text."""
_KEY, _VALUE = attrgetter("key"), attrgetter("value")
_PLAIN_BYTES: Final = b"\t\n\r" + bytes(range(0x20, 0x7F))


class PartReader:
    """A reader of one topic's keys or values. It decodes each record once, however many conditions ask."""

    def __init__(
        self, topic: str, part: RecordPart, form: DataFormat, commands: CommandReader, schema: ReadText | None
    ) -> None:
        """Create the reader. `schema` decodes data that has a schema, and is None if no schemas are configured."""
        self.part, self.form = part, form
        self.process = None if form.is_explicit else commands.process_for(topic, part)
        self.is_interpreting = form is not DataFormat.TEXT or self.process is not None
        self.forms: set[TextForm] = set()
        """The forms of the data that was displayed differently from its bytes."""
        self.undecodable = 0
        self.reasons: Counter[str] = Counter()
        self.envelope: str | None = None
        """The JSON of the last record's Connect envelope, if it had one."""
        self._topic, self._commands, self._schema = topic, commands, schema
        self._is_internal = form is DataFormat.AUTO and _may_have_internal_records(topic)
        self._last: tuple[RecordContents | None, DecodedText | None] = (None, None)

    def data(self, record: RecordContents) -> bytes | None:
        return record.key if self.part is RecordPart.KEY else record.value

    def read(self, record: RecordContents) -> DecodedText | None:
        """Return the displayed text, or None if it is just the bytes. Raises `EvaluationPendingError`."""
        if record is self._last[0]:
            return self._last[1]
        data, reading, self.envelope = self.data(record), None, None
        try:
            reading = self._decode(record, data) if data else None
        except ValueError as error:
            self.undecodable += 1
            self.reasons[str(error)] += 1
        if reading is not None:
            if self.form is not DataFormat.TEXT and (payload := unwrap_envelope(reading)) is not reading:
                self.envelope, reading = reading.text, payload
            self._add_form(reading)
        self._last = record, reading
        return reading

    def learn_form(self, data: bytes) -> bool:
        """Add the form of a sample to `forms`. Return False if only a full `read` can tell what it is."""
        try:
            reading = None if self._is_internal else read_format(data, self.form, self.part)
        except ValueError:
            return False
        if reading is not None:
            self._add_form(unwrap_envelope(reading))
        return reading is not None

    def _add_form(self, reading: DecodedText) -> None:
        # To a byte search, compressed text is as opaque as any other binary data.
        self.forms.add(TextForm.HEX if reading.compression else reading.form)

    def _decode(self, record: RecordContents, data: bytes) -> DecodedText | None:
        if self.process is not None:
            reading = self._commands.read(self.process, data)
            if reading is None:
                raise EvaluationPendingError(partial(self._commands.prepare, [(self.process, data)]))
            return reading
        if self.form.is_explicit:
            reading = read_format(data, self.form, self.part)
            return None if reading and not reading.is_json and reading.text.encode() == data else reading
        if self._is_internal:
            whole = Record(self._topic, 0, 0, -1, TimestampType.NONE, record.key, record.value)
            if (internal := read_internal_record(whole, self.part)) is not None:
                return internal
        if self._schema is not None and (text := self._schema(data, record.headers)) is not None:
            return DecodedText(text, TextForm.AVRO)
        reading = read_format(data, self.form, self.part)
        if reading is None:
            has_id_header = any(name == ID_HEADERS[self.part] for name, _ in record.headers)
            if has_id_header or not is_text(data):
                self._count_undecodable(data, has_schema=has_id_header or has_schema_prefix(data))
        elif reading.form is TextForm.INT64 and has_schema_prefix(data):
            self.reasons[f"some may use a schema; {suggest_format(self.part, reading)} if they do not"] += 1
        return reading

    def _count_undecodable(self, data: bytes, *, has_schema: bool) -> None:
        self.undecodable += 1
        if self.undecodable > _MAX_DIAGNOSED:
            return
        if self.form is DataFormat.TEXT and _may_have_internal_records(self._topic):
            self.reasons[f"they are in an internal format; use --{self.part}-format auto"] += 1
        elif has_schema and self._schema is not None:
            self.reasons["their schema could not be used"] += 1
        else:
            self.reasons[f"they {describe_data(data, self.part, has_schema=has_schema)}"] += 1

    def is_plain(self, data: bytes) -> bool:
        """Return whether a byte search is reliable for data like this."""
        if self.form in (DataFormat.TEXT, DataFormat.UUID):
            return is_text(data)
        return not needs_format(data, self.form, self.part)

    def are_plain(self, records: Sequence[RecordContents]) -> bool:
        """Return whether a byte search is reliable for all the records. One test settles most batches."""
        if not self.is_interpreting:
            return True
        if self.part is RecordPart.KEY:
            joined = b"".join(filter(None, map(_KEY, records)))
            has_json = b'"' in joined or b"[" in joined
        else:
            joined = b"".join([value[_HEAD] for value in map(_VALUE, records) if value])
            # Python searches backwards in half the time.
            has_json = joined.rfind(b'"schema"') >= 0 or joined.rfind(b'"payload"') >= 0
        if self.form is DataFormat.AUTO and not has_json and not joined.translate(None, _PLAIN_BYTES):
            return True
        return all(map(self.is_plain, filter(None, map(self.data, records))))
