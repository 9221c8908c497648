"""Formats the output of `ktui tail` as text: one line per record, and a summary at the end."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from typing import Any, Final

from ktui.adapters.common.columns import join_rows, join_runs, map_distinct
from ktui.adapters.common.data_formats import (
    DataFormat,
)
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.formats import counted, format_size
from ktui.adapters.common.parsing.timestamps import iso_columns, iso_utc
from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.records.decoding.batch_reader import DecodedBatch, ReadingGroup, decode_batches
from ktui.adapters.records.decoding.formats import foreign_framing, is_text
from ktui.adapters.records.decoding.stray_bytes import texts_or_hex
from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.matching.advice import describe_data, detect
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot
from ktui.adapters.records.tail_spec import AUTO_PARTITIONER
from ktui.tui.exports.record_lines import Lines
from ktui.tui.lists.search_messages import SINCE_WIDTH, describe_search_scope, format_time_delta
from ktui.tui.text.labels import ABSENT, EMPTY
from ktui.tui.text.sanitise import safe, safe_all
lazy from ktui.adapters.records.decoding.decoder import Decoder
lazy from ktui.widgets.text.fitting import cut, text_width

MARK: Final = "▲"
_MAX_DISPLAY_CHARS: Final = 4_000
"""The maximum number of characters of a value to process when lines are cut to the terminal width."""


class MultiTopicColumns:
    """The extra columns for output from several topics: the time since the previous record, and the topic."""

    def __init__(self) -> None:
        self.topic_width = 0
        self._previous_timestamp = -1

    def cells_for(self, records: MixedRecords) -> list[str]:
        """Return the two cells of each record, and remember the last timestamp for the next batch."""
        times = records.raws.timestamps
        deltas = map(format_time_delta, [self._previous_timestamp, *times], times, strict=False)
        self._previous_timestamp = times[-1]
        topics = map_distinct(lambda topic: safe(topic).ljust(self.topic_width), records.topics())
        return [f"  {delta:>{SINCE_WIDTH}}  {topic}" for delta, topic in zip(deltas, topics, strict=True)]


def text_lines(
    records: Sequence[Record],
    width: int | None,
    decoder: Decoder | None = None,
    between: MultiTopicColumns | None = None,
) -> Iterator[Lines]:
    """Format each record as `time  p4  182711  key  {headers}  value`, cut to `width` unless that is None."""
    limit = None if width is None else _MAX_DISPLAY_CHARS
    for batch in decode_batches(records, decoder):
        raws = batch.records.raws
        count = len(batch.records)
        start = [
            *_time_columns(raws.timestamps),
            between.cells_for(batch.records) if between else "",
            map_distinct(lambda origin: f"  p{origin.partition}  ", batch.records.origins),
            list(map(repr, raws.offsets)),
            "  ",
            _format_part(batch, RecordPart.KEY, limit, decoder),
        ]
        headers = _format_headers(batch, limit, decoder)
        values = _format_part(batch, RecordPart.VALUE, limit, decoder)
        if width is None:
            yield Lines(join_rows([*start, headers or "", "  ", values, "\n"], count), count)
        else:
            starts = join_rows([*start, "\n"], count).split("\n")
            lines = map(partial(_fit_line, width), starts, headers or [""] * count, values, strict=False)
            yield Lines("".join(lines), count)


def _fit_line(width: int, start: str, headers: str, value: str) -> str:
    """Cut a line to the width. Headers are cut before the value."""
    if headers and (excess := text_width(f"{start}{headers}  {value}") - width) > 0:
        headers = cut(headers[:-1], max(len("  {…"), text_width(headers) - excess - 1)) + "}"
    return cut(f"{start}{headers}  {value}", width) + "\n"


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
    ending = view.message if stopped is view.stopped else None
    parts.append(format_size(counts.bytes, is_short=True))
    return f"{', '.join(parts)}. {ending or 'Interrupted.'}"


def _describe_partitions_read(view: TailSnapshot) -> str:
    """Describe which partitions were read, and why those were chosen."""
    if view.topics:
        by_key = any(topic.only_partition is not None for topic in view.topics)
        return describe_search_scope(view) + f" (--partitioner {view.spec.partitioner})" * by_key
    read = view.account.partitions_read
    evidence = view.evidence
    text = f"{len(read):,} of {counted(len(view.places), 'partition')}"
    if view.only_partition is not None:
        is_inferred = view.spec.partitioner == AUTO_PARTITIONER
        basis = f" inferred from {evidence.keys:,} sampled keys" * is_inferred
        return f"{text}: {view.only_partition} ({evidence.partitioner}{basis})"
    return f"{text} ({evidence.why_all})" if evidence.why_all else text


def _time_columns(times: Sequence[int]) -> Sequence[Sequence[str]]:
    """Format timestamps. In a burst, many are equal."""
    if abs(times[-1] - times[0]) > len(times) // 4 and min(times) >= 0:
        with suppress(OverflowError):
            return iso_columns(times)
    return [map_distinct(_format_timestamp, times)]


def _format_timestamp(timestamp_ms: int) -> str:
    """Format a record timestamp as ISO 8601 in UTC, or as "-" if the record has none."""
    if timestamp_ms < 0:
        return "-"
    try:
        return iso_utc(timestamp_ms)
    except OverflowError:
        return str(timestamp_ms)


def _format_part(
    batch: DecodedBatch, part: RecordPart, limit: int | None, decoder: Decoder | None
) -> Sequence[str]:
    chosen = DataFormat.TEXT if decoder is None else decoder.formats.of(part)
    return batch.column(part, partial(_format_group, part, chosen, limit))


def _format_group(
    part: RecordPart, chosen: DataFormat, limit: int | None, group: ReadingGroup
) -> Sequence[str]:
    """Format keys or values, decoded with their schema and masked where a rule requires it.

    If the schema could not be used, the raw data is shown with a warning mark.
    """
    as_stored = partial(_format_bytes, group.data, limit, is_value=part is RecordPart.VALUE)
    if (decoded := group.reading) is None:
        return as_stored()
    is_raw = decoded.form is TextForm.TEXT and not decoded.compression
    texts = group.texts if limit is None else [text[:limit] for text in group.texts]
    if decoded.note and not decoded.is_masked:
        if part is RecordPart.KEY and chosen.is_explicit:
            return as_stored()
        is_detected = chosen is DataFormat.AUTO and not is_raw
        note = safe(decoded.note)
        return [f"{MARK} {shown} ({note})" for shown in (safe_all(texts) if is_detected else as_stored())]
    if is_raw and decoded.shows_bytes:
        return as_stored()
    name = decoded.short_type
    return safe_all([f"{name} {text}".lstrip() for text in texts])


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


def _format_bytes(column: Sequence[Any], limit: int | None, *, is_value: bool = False) -> Sequence[str]:
    """Format undecoded data.

    Null and empty data get placeholders that real text is unlikely to match.
    """
    if not all(column):
        texts = iter(_format_bytes(list(filter(None, column)), limit, is_value=is_value))
        return [next(texts) if data else ABSENT if data is None else EMPTY for data in column]
    if limit is not None:
        column = [_truncate_utf8(data, limit) for data in column]
    return safe_all(texts_or_hex(column, is_value=is_value))


def _truncate_utf8(data: bytes, limit: int) -> bytes:
    """Return at most the first `limit` bytes, without splitting a UTF-8 character."""
    if len(data) <= limit:
        return data
    end = limit
    while end > limit - 4 and data[end] & 0xC0 == 0x80:
        end -= 1
    return data[:end]


def _format_headers(batch: DecodedBatch, limit: int | None, decoder: Decoder | None) -> list[str]:
    """Format the headers of each record after two spaces, or return nothing if no record has any."""
    if not any(headers := batch.headers(decoder)):
        return []
    names, values = zip(*chain.from_iterable(headers), strict=True)
    texts = _format_bytes(values, limit)
    if decoder is not None and decoder.formats.detects_headers:
        pairs = zip(map_distinct(decoder.read_header, values), texts, strict=True)
        texts = [text if reading is None else reading.text for reading, text in pairs]
    cells = map("=".join, zip(safe_all(names), texts, strict=True))
    return [text and f"  {{{text}}}" for text in join_runs(", ", cells, list(map(len, headers)))]
