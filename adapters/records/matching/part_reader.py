"""Decodes the keys or the values that a filter tests, and remembers what they looked like."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Final

from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.common.schema_ids import ID_HEADERS, has_schema_prefix
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.decoding.connect_json import unwrap_envelope
from ktui.adapters.records.decoding.connect_types import LOGICAL_NAME
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.format_sample import NO_SAMPLE, FormatSample
from ktui.adapters.records.decoding.formats import (
    foreign_framing,
    is_text,
    looks_compressed,
    may_need_format,
    needs_format,
    read_format,
    read_scalar,
)
from ktui.adapters.records.decoding.internal_json import may_have_internal_records, read_internal_record
from ktui.adapters.records.decoding.plain import decode_text
from ktui.adapters.records.decoding.stray_bytes import has_stray_bytes
from ktui.adapters.records.filters.conditions import RecordContents
from ktui.adapters.records.matching.advice import describe_data, suggest_format
from ktui.adapters.records.matching.masked_record import MaskedRecord
from ktui.adapters.records.record import Record, TimestampType

KEYS_AS_BYTES: Final = (
    "Some keys use a schema and were compared as bytes. Use --schema-registry to decode them."
)
_KEYS_MAY_BE_NUMBERS: Final = "For numeric keys, specify the format, e.g. key:int64=5."
_MAX_DIAGNOSED: Final = 100
"""The number of undecodable records that are examined for the reason."""
_HEAD: Final = slice(24)
"""The part of a value within which every detected format differs from plain text."""
_INTEGER_FORMS: Final = {4: {TextForm.INT32}, 8: {TextForm.INT64}}
_KEY = attrgetter("key")
_VALUE = attrgetter("value")


class PartReader:
    """A reader of one topic's keys or values. It decodes each record once, however many conditions ask."""

    def __init__(
        self,
        topic: str,
        part: RecordPart,
        form: DataFormat,
        commands: CommandReader,
        *,
        decoder: Decoder | None = None,
        report: Callable[[str], object] = lambda _: None,
    ) -> None:
        self.part = part
        self.form = form
        self.process = None if form.is_explicit else commands.process_for(topic, part)
        self.is_interpreting = form is not DataFormat.TEXT or self.process is not None
        self.forms: set[TextForm] = set()
        """The forms of the data that was displayed differently from its bytes."""
        self.is_compared_as_bytes = False
        """Whether the filter seeks only bytes, which binary data of an unknown format cannot hide."""
        self.ignores_numbers = False
        """Whether the filter seeks only text and fields, which a number cannot have."""
        self.sought_bytes: list[bytes] = []
        """The stored bytes that the conditions seek, or nothing if any condition seeks something else."""
        self.undecodable = 0
        self.reasons: Counter[str] = Counter()
        self.envelope: str | None = None
        """The JSON of the last record's Connect envelope, if it had one."""
        self._topic = topic
        self.report = report
        self.decoder = (decoder or Decoder()).for_filter(RecordFormats(form, form), commands)
        is_overridden = self.process is not None or (form.is_explicit and form is not DataFormat.WINDOWED)
        registry = None if is_overridden else self.decoder.registry
        self.has_schemas = registry is not None and registry.may_have_schema(topic)
        self.has_file = registry is not None and registry.find_file(topic, part) is not None
        self.may_lack_registry = not (is_overridden or self.has_schemas) and part is RecordPart.KEY
        """True until keys have been reported to need a registry."""
        self.is_default = self.process is None and not form.is_explicit
        self.is_internal = form is DataFormat.AUTO and may_have_internal_records(topic)
        self._last: tuple[RecordContents | None, DecodedText | None] = (None, None)

    @property
    def is_compared_exactly(self) -> bool:
        """Return whether the filter seeks only stored bytes with their schema ID, so that decoding adds no match."""
        return bool(self.sought_bytes) and all(map(is_framed, self.sought_bytes))

    def data(self, record: RecordContents) -> bytes | None:
        return record.key if self.part is RecordPart.KEY else record.value

    def read(self, record: RecordContents) -> DecodedText | None:
        """Return the displayed text, or None if it is just the bytes. Raises `EvaluationPendingError`."""
        if record is self._last[0]:
            return self._last[1]
        data = self.data(record)
        reading = None
        self.envelope = None
        if data and (reading := self._decode(record, data)) is not None:
            if self.form is not DataFormat.TEXT and (payload := unwrap_envelope(reading)) is not reading:
                self.envelope = reading.text
                reading = payload
                if self.part is RecordPart.KEY and LOGICAL_NAME.search(data):
                    reading = replace(payload, underlying=partial(_stored_payload, self.envelope))
            self._add_form(data, reading)
        self._last = record, reading
        return reading

    def learn_form(self, data: bytes) -> bool:
        """Add the form of a sample to `forms`. Return False if only a full `read` can tell what it is."""
        if self.form is DataFormat.AUTO and is_text(data):
            self.forms.add(TextForm.CONNECT if LOGICAL_NAME.search(data) else TextForm.JSON)
            return True
        try:
            reading = None if self.is_internal else read_format(data, self.form, self.part)
        except ValueError:
            return False
        if reading is None or (
            reading.form is TextForm.HEX and not self.undecodable and foreign_framing(data)
        ):
            return False
        self._add_form(data, unwrap_envelope(reading))
        return True

    def _add_form(self, data: bytes, reading: DecodedText) -> None:
        inner = reading.inner or reading
        if inner is not reading:
            self.forms.add(reading.form)
        if inner.compression:
            self.forms.add(TextForm.MSGPACK)  # Both are opaque to a byte search.
        elif inner.form is TextForm.CONNECT and self.part is RecordPart.KEY and not LOGICAL_NAME.search(data):
            self.forms.add(TextForm.JSON)
        else:
            self.forms.add(TextForm.AVRO if inner.reader else inner.form)

    def _decode(self, record: RecordContents, data: bytes) -> DecodedText | None:
        if type(record) is MaskedRecord and (masked := record.reading(self.part)):
            return masked
        if self.is_internal and self.process is None:
            whole = Record(self._topic, 0, 0, -1, TimestampType.NONE, record.key, record.value)
            if (internal := read_internal_record(whole, self.part)) is not None:
                return internal
        has_header = bool(record.headers) and any(name == ID_HEADERS[self.part] for name, _ in record.headers)
        if (
            self.is_default
            and not (has_header or self.has_file or self._may_be_number(data))
            and self.is_plain(data)
        ):
            return None
        try:
            reading = self.decoder.decode(data, self._topic, self.part, record.headers)
        except ValueError as error:
            self._count_failure(record, str(error))
            return None
        if reading is None and self.form is DataFormat.AUTO and self.part is RecordPart.KEY and is_text(data):
            reading = DecodedText(decode_text(data), TextForm.TEXT) if data.startswith(b"Struct{") else None
        if reading is not None and reading.note:
            self._count_failure(record, reading.note)
        elif self.is_default or self.form is DataFormat.WINDOWED:
            self._check(data, reading, has_header=has_header)
        elif reading and not reading.is_json and reading.text.encode() == data:
            return None
        return reading

    def is_another_integer(self, data: bytes) -> bool:
        """Return True if only integers were read so far, and `read` would learn nothing from this one."""
        if self.form is not DataFormat.AUTO or self.forms != _INTEGER_FORMS.get(len(data)) or data[0]:
            return False
        is_noted = bool(self.reasons) and not self.has_schemas
        return is_noted or not has_schema_prefix(data) or self.sample.is_surely_long(data)

    def are_more_integers(self, keys: Sequence[bytes]) -> bool:
        """Return `is_another_integer` for all the keys. Small numbers, which start with zeros, need only one test."""
        largest = max(keys)
        if len(set(map(len, keys))) == 1 and not any(largest[:-3]):
            return self.is_another_integer(largest)
        return all(map(self.is_another_integer, keys))

    def _may_be_number(self, data: bytes) -> bool:
        """Return whether the topic's sample could show printable data to be a number."""
        return len(data) in (4, 8) and bool(self.sample.scalars)

    @property
    def sample(self) -> FormatSample:
        return self.decoder.samples.get((self._topic, self.part), NO_SAMPLE)

    def uses_schema(self, record: RecordContents) -> bool:
        return self.decoder.has_schema(self.data(record) or b"", self.part, record.headers, self._topic)

    def _count_failure(self, record: RecordContents, reason: str) -> None:
        if self.uses_schema(record) and not self.is_compared_exactly:
            self.report(f"Some {self.part}s could not be decoded and are compared as bytes: {reason}.")
            reason = "their schema could not be used"
        self.undecodable += 1
        self.reasons[reason] += 1

    def _check(self, data: bytes, reading: DecodedText | None, *, has_header: bool) -> None:
        """Note data whose reading, or lack of one, may hide what the filter searches for."""
        inner = None if reading is None else reading.inner or reading
        if inner is not None and inner.is_by_schema:
            return
        if not has_header and (inner or self.form is DataFormat.TEXT) and self.sample.is_hash(data):
            return
        if not has_header and inner is None and self._is_ignored_number(data):
            return
        has_schema = has_header or has_schema_prefix(data)
        if inner is not None and inner.form is not TextForm.HEX and not has_header:
            if has_schema and inner.form is TextForm.INT64 and not self.sample.is_among_longs(data):
                self.reasons[f"some may use a schema; {suggest_format(self.part, inner)} if they do not"] += 1
        elif (
            has_schema
            and self.part is RecordPart.KEY
            and not (self.has_schemas or may_have_internal_records(self._topic))
        ):
            self.may_lack_registry = False
            if self._needs_no_registry(data, has_header=has_header):
                return
            self.report(KEYS_AS_BYTES)
            if len(data) in _INTEGER_FORMS and not has_header:
                self.report(_KEYS_MAY_BE_NUMBERS)
        elif has_schema or (foreign_framing(data) if inner else self._is_opaque(data)):
            self._count_undecodable(data, has_schema=has_schema)

    def _needs_no_registry(self, key: bytes, *, has_header: bool) -> bool:
        """Return whether the key's bytes decide the search. A key with its schema ID in a header has no prefix."""
        if not (self.is_compared_exactly or (has_header and self.sought_bytes)):
            return False
        # The typed digits may be a string inside the key, such as a blockchain address.
        return not any(sought.hex().encode() in key.lower() for sought in self.sought_bytes)

    def _is_opaque(self, data: bytes) -> bool:
        """Return whether data that was not decoded may hide what the filter searches for."""
        return not (is_text(data) or has_stray_bytes(data) or self._shows_sought_bytes(data))

    def needs_no_format(self, data: bytes) -> bool:
        """Return whether binary data can be compared with the filter although it is not decoded."""
        return self._shows_sought_bytes(data) or self._is_ignored_number(data)

    def _is_ignored_number(self, data: bytes) -> bool:
        """Return whether the filter seeks no number, and detection would read the data as one without a doubt."""
        if not (self.ignores_numbers and len(data) in _INTEGER_FORMS and read_scalar(data)):
            return False
        return not has_schema_prefix(data) or self.sample.is_among_longs(data)

    def _shows_sought_bytes(self, data: bytes) -> bool:
        """Return whether the filter seeks only bytes, and data like this stores its bytes as they are."""
        return self.is_compared_as_bytes and not (
            looks_compressed(data) or has_schema_prefix(data) or foreign_framing(data)
        )

    def _count_undecodable(self, data: bytes, *, has_schema: bool) -> None:
        self.undecodable += 1
        if self.undecodable > _MAX_DIAGNOSED:
            return
        if self.form is DataFormat.TEXT and may_have_internal_records(self._topic):
            self.reasons[f"they are in an internal format; use --{self.part}-format auto"] += 1
        elif has_schema and self.has_schemas and len(data) != 8:
            self.reasons["their schema could not be used"] += 1
        else:
            self.reasons[
                f"they {describe_data(data, self.part, has_schema=has_schema and not self.has_schemas)}"
            ] += 1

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
            starts = list(filter(None, map(_KEY, records)))
        else:
            starts = [value[_HEAD] for value in map(_VALUE, records) if value]
        if self.form is DataFormat.AUTO and not may_need_format(starts, self.part):
            return True
        return all(map(self.is_plain, filter(None, map(self.data, records))))


def is_framed(data: bytes) -> bool:
    """Return whether data starts with the schema ID of any registry."""
    return has_schema_prefix(data) or bool(foreign_framing(data))


def _stored_payload(envelope: str) -> str:
    """Return the payload of a Connect envelope as other consumers print it, with times as numbers."""
    content = parse_json_last_wins(envelope)
    assert isinstance(content, dict)
    return dump_exact_json(content["payload"])
