"""Formats the output of `ktui tail` as text: one line per record, and a summary at the end."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Final

from ktui.adapters.common.data_formats import (
    DataFormat,
)
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.records.decoding.formats import foreign_framing, is_text
from ktui.adapters.records.decoding.plain import read_as
from ktui.adapters.records.decoding.stray_bytes import text_or_hex
from ktui.adapters.records.matching.advice import describe_data, detect
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot
from ktui.adapters.records.tail_spec import AUTO_PARTITIONER
from ktui.tui.lists.search_messages import SINCE_WIDTH, describe_search_scope, format_time_delta
from ktui.tui.text.labels import ABSENT, EMPTY
from ktui.tui.text.sanitise import safe

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.decoder import Decoder

MARK: Final = "▲"
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MAX_DISPLAY_CHARS: Final = 4_000
"""The maximum number of characters of a value to process when lines are cut to the terminal width."""


class MultiTopicColumns:
    """The extra columns for output from several topics: the time since the previous record, and the topic."""

    def __init__(self) -> None:
        self.topic_width = 0
        self._previous_timestamp = -1

    def cells_for(self, record: Record) -> list[str]:
        """Return the two cells for a record, and remember its timestamp for the next one."""
        since, self._previous_timestamp = (
            format_time_delta(self._previous_timestamp, record.timestamp),
            record.timestamp,
        )
        return [f"{since:>{SINCE_WIDTH}}", f"{safe(record.topic):<{self.topic_width}}"]


def record_line(
    record: Record,
    width: int | None,
    decoder: Decoder | None = None,
    key_form: TextForm = TextForm.TEXT,
    between: MultiTopicColumns | None = None,
) -> str:
    """Format a record as `time  p4  182711  key  {headers}  value`, cut to `width` unless that is None.

    The key is shown in `key_form` if it is valid in that format. Headers are cut before the value.
    """
    limit = None if width is None else _MAX_DISPLAY_CHARS
    key = _format_part(record, RecordPart.KEY, limit, decoder, key_form)
    value = _format_part(record, RecordPart.VALUE, limit, decoder)
    parts = [_format_timestamp(record.timestamp), f"p{record.partition}", str(record.offset), key]
    if between is not None:
        parts[1:1] = between.cells_for(record)
    text = ""
    if headers := record.headers if decoder is None else decoder.masked_headers(record):
        text = "{" + ", ".join(_format_header(name, value, limit, decoder) for name, value in headers) + "}"
    return _join_record("  ".join(parts), text, value, width) + "\n"


def _join_record(start: str, headers: str, value: str, width: int | None) -> str:
    line = f"{start}  {headers}  {value}" if headers else f"{start}  {value}"
    if width is None:
        return line
    from ktui.widgets.text.fitting import cut, text_width  # A pipe does not need Rich.

    if headers and (excess := text_width(line) - width) > 0:
        headers = cut(headers[:-1], max(len("{…"), text_width(headers) - excess - 1)) + "}"
        line = f"{start}  {headers}  {value}"
    return cut(line, width)


def tail_summary(view: TailSnapshot, stopped: StopReason) -> str:
    """Return a summary of how much was read, whether the result is complete and why reading stopped."""
    counts = view.counts
    parts = [f"scanned {counts.seen:,}, matched {counts.matched:,}"]
    parts += [
        f"{label} {number:,}"
        for label, number in (
            ("dropped", counts.dropped),
            ("lost", counts.lost),
            ("unreadable ranges", counts.damaged),
            ("behind open transactions", counts.held_back),
        )
        if number
    ]
    parts.append(_describe_partitions_read(view))
    ending = view.sentence if stopped is view.stopped else None
    parts.append(format_size(counts.bytes, is_short=True))
    return f"{', '.join(parts)}. {ending or 'Interrupted.'}"


def _describe_partitions_read(view: TailSnapshot) -> str:
    """Describe which partitions were read, and why those were chosen."""
    if view.topics:
        by_key = any(topic.only_partition is not None for topic in view.topics)
        return describe_search_scope(view) + f" (--partitioner {view.spec.partitioner})" * by_key
    read, evidence = view.account.partitions_read, view.evidence
    text = f"{len(read):,} of {counted(len(view.places), 'partition')}"
    if view.only_partition is not None:
        is_inferred = view.spec.partitioner == AUTO_PARTITIONER
        basis = f" inferred from {evidence.keys:,} sampled keys" * is_inferred
        return f"{text}: {view.only_partition} ({evidence.partitioner}{basis})"
    return f"{text} ({evidence.why_all})" if evidence.why_all else text


def _format_timestamp(timestamp_ms: int) -> str:
    """Format a record timestamp as ISO 8601 in UTC, or as "-" if the record has none."""
    if timestamp_ms < 0:
        return "-"
    try:
        # A float would lose the last digit of distant times.
        instant = _EPOCH + timedelta(milliseconds=timestamp_ms)
    except OverflowError:
        return str(timestamp_ms)
    return instant.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def _format_part(
    record: Record,
    part: RecordPart,
    limit: int | None,
    decoder: Decoder | None,
    form: TextForm = TextForm.TEXT,
) -> str:
    """Format a record's key or value, decoded with its schema and masked where a rule requires it.

    If the schema could not be used, the raw data is shown with a warning mark.
    """
    data = record.key if part is RecordPart.KEY else record.value
    as_stored = partial(_format_bytes, data, limit, is_value=part is RecordPart.VALUE)
    if data is None:
        return as_stored()
    if decoder is None or not _is_interpreted(record, part, decoder):
        return as_stored() if form is TextForm.TEXT else _format_as(data, limit, form)
    decoded = decoder.read_part(record, part)
    is_raw = decoded.form is TextForm.TEXT and not decoded.compression
    if decoded.note and not decoded.is_masked:
        chosen = decoder.formats.of(part)
        if part is RecordPart.KEY and chosen.is_explicit:
            return as_stored()
        is_detected = chosen is DataFormat.AUTO and not is_raw
        shown = safe(decoded.text[:limit]) if is_detected else as_stored()
        return f"{MARK} {shown} ({safe(decoded.note)})"
    if is_raw and decoded.shows_bytes:
        return as_stored()
    return safe(f"{decoded.short_type} {decoded.text[:limit]}".lstrip())


def _is_interpreted(record: Record, part: RecordPart, decoder: Decoder) -> bool:
    """Return whether a mask, a schema, a format or a decoder command applies to the key or value."""
    return (
        decoder.is_masked(record.topic, part, record.headers)
        or decoder.is_decoded(record, part)
        or decoder.has_format(record, part)
    )


def format_hints(record: Record, decoder: Decoder | None) -> Iterator[str]:
    """Yield advice for a key or value that was printed as bytes although its format is recognizable."""
    for part, data in ((RecordPart.KEY, record.key), (RecordPart.VALUE, record.value)):
        if not data or is_text(data) or (decoder is not None and _is_interpreted(record, part, decoder)):
            continue
        if detect(data, part) or foreign_framing(data):
            yield f"The {part}s {describe_data(data, part, has_schema=has_schema_prefix(data))}."


def schema_hints(decoder: Decoder | None) -> Iterator[str]:
    """Yield advice for each Protobuf message that lacked fields of the records that it decoded."""
    for part, name in sorted(decoder.incomplete_types) if decoder else ():
        yield (
            f"Some {part}s have fields that {safe(name)} lacks, which are not shown. The schema is older than the "
            "producer's, or describes another message."
        )


def _format_as(data: bytes, limit: int | None, form: TextForm) -> str:
    """Format the data in the given text form, or as raw data if it is not valid in that form."""
    try:
        return safe(read_as(data, form).text)
    except ValueError:
        return _format_bytes(data, limit)


def _format_bytes(data: bytes | None, limit: int | None, *, is_value: bool = False) -> str:
    """Format undecoded data.

    Null and empty data get placeholders that real text is unlikely to match.
    """
    if data is None:
        return ABSENT
    if not data:
        return EMPTY
    return safe(text_or_hex(_truncate_utf8(data, limit), is_value=is_value))


def _truncate_utf8(data: bytes, limit: int | None) -> bytes:
    """Return at most the first `limit` bytes, without splitting a UTF-8 character."""
    if limit is None or len(data) <= limit:
        return data
    end = limit
    while end > limit - 4 and data[end] & 0xC0 == 0x80:
        end -= 1
    return data[:end]


def _format_header(name: str, value: bytes | None, limit: int | None, decoder: Decoder | None) -> str:
    reading = None if decoder is None else decoder.read_header(value)
    return f"{safe(name)}={_format_bytes(value, limit) if reading is None else reading.text}"
