"""Decodes the keys and values of a batch, by splitting them into groups that are displayed in the same way.

The `Decoder` reads the first of the records that share a topic and a schema, and the schema's reader converts the
others in one pass. Masks then apply to the whole group. Data whose reading depends on its content is decoded record by
record. Either way, a formatter decides once for each group.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import compress, repeat
from typing import Any, Final, NamedTuple

from ktui.adapters.common.columns import group_indexes, pick, scatter
from ktui.adapters.common.decoded_text import DecodedText, RecordPart
from ktui.adapters.common.masking import mask_texts
from ktui.adapters.records.decoding.decoder import Decoder, MaskedFields
from ktui.adapters.records.decoding.json_text import MAX_JSON_LENGTH
from ktui.adapters.records.decoding.read_plan import Route
from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.record import Headers, Record

BOTH_PARTS: Final = tuple(RecordPart)
_AS_STORED: Final = None, (False, False, False)
_MAX_DECODED_CHARACTERS: Final = 1 << 20
"""The size at which a batch ends early. Its stored size is no guide, because a small value can decompress to MiB."""


class ReadingGroup(NamedTuple):
    """Keys or values of one batch whose readings differ only in their text."""

    indexes: Sequence[int]
    data: Sequence[Any]
    """The stored bytes. They can be None only if there is no reading."""
    reading: DecodedText | None = None
    """The reading of the first record, or None if the data is displayed as it is stored."""
    texts: Sequence[str] = ()
    """The decoded and masked text of each record."""
    is_masked: bool = False
    """Whether a mask applies, even if it found nothing to hide."""
    is_decoded: bool = False
    """Whether the data has a schema or is in one of Kafka's internal formats."""
    has_format: bool = False
    """Whether a format or a decoder command may display the data differently from its bytes."""
    masked_fields: Sequence[MaskedFields] = ()
    """What masks have removed from each record, if they were applied to the whole group."""


class DecodedBatch(NamedTuple):
    """Records with the readings of their keys, their values or both."""

    records: MixedRecords
    groups: Mapping[RecordPart, Sequence[ReadingGroup]]

    def column[T](self, part: RecordPart, convert: Callable[[ReadingGroup], Sequence[T]]) -> Sequence[T]:
        """Convert each group to one cell for each of its records, and return the cells in the order of the records."""
        return scatter([(group.indexes, convert(group)) for group in self.groups[part]])

    def headers(self, decoder: Decoder | None) -> Sequence[Headers]:
        """Return the headers of each record, with masks applied. Without masks, this is the stored column itself."""
        if decoder is None:
            return self.records.raws.headers
        if not any(group.masked_fields for group in self.groups.get(RecordPart.VALUE, ())):
            return decoder.masked_header_column(self.records, repeat(None))
        known = self.column(RecordPart.VALUE, lambda group: group.masked_fields or [None] * len(group.data))
        return decoder.masked_header_column(self.records, known)


def decode_batches(
    records: Sequence[Record], decoder: Decoder | None, parts: Sequence[RecordPart] = BOTH_PARTS
) -> Iterator[DecodedBatch]:
    """Decode these parts of records that the decoder has prepared. Without a decoder, they stay as they are stored."""
    rest = MixedRecords.of(records)
    while rest:
        batch = _decode_start(rest, decoder, parts)
        yield batch
        if len(batch.records) == len(rest):
            return
        rest = rest[len(batch.records) :]


def _decode_start(
    records: MixedRecords, decoder: Decoder | None, parts: Sequence[RecordPart]
) -> DecodedBatch:
    """Decode as many of the records as fit into one batch."""
    if decoder is None:
        everything = range(len(records))
        return DecodedBatch(records, {part: [ReadingGroup(everything, records.data(part))] for part in parts})
    groups: dict[RecordPart, list[ReadingGroup]] = {}
    count = len(records)
    for part in parts:
        groups[part], rest = read_together(decoder, records, part)
        singles, stop = _read_singly(decoder, records, part, rest)
        groups[part] += singles
        count = min(count, stop)
    if count < len(records):
        records = records[:count]
        groups = {part: list(_before(count, each)) for part, each in groups.items()}
    return DecodedBatch(records, groups)


def read_together(
    decoder: Decoder, records: MixedRecords, part: RecordPart
) -> tuple[list[ReadingGroup], list[int]]:
    """Return the groups that need no decision for each record, and the indexes of the other records."""
    groups: list[ReadingGroup] = []
    rest: list[int] = []
    for route, indexes in decoder.routes(records, part):
        found = []
        if route is Route.STORED:
            found = [ReadingGroup(indexes, pick(records.data(part), indexes))]
        elif route is Route.SCHEMA:
            found = _read_by_schema(decoder, records, part, indexes)
        if found and _is_masked(decoder, records[indexes[0]], part):
            found = [masked for group in found for masked in _mask_group(decoder, records, part, group)]
        groups += found
        if sum(len(group.indexes) for group in found) < len(indexes):
            rest += set(indexes).difference(*(group.indexes for group in found))
    return groups, sorted(rest)


def _is_masked(decoder: Decoder, record: Record, part: RecordPart) -> bool:
    return decoder.is_masked(record.topic, part, record.headers)


def _mask_group(
    decoder: Decoder, records: MixedRecords, part: RecordPart, group: ReadingGroup
) -> Iterator[ReadingGroup]:
    """Mask a group, and split it by whether that changes the text. Records that need a closer look are left out."""
    usual = [at for at, data in enumerate(group.data) if data and len(data) <= MAX_JSON_LENGTH]
    if not usual:
        return
    first = records[group.indexes[usual[0]]]
    rules = decoder.masks.rules_for(first.topic, part, first.headers)
    texts = pick(group.texts or group.data, usual)
    results = mask_texts(rules, group.reading or decoder.read_part(first, part), texts)
    labels = [each and bool(each.removed) for each in results]
    for label, positions in group_indexes(labels, range(len(usual))).items():
        if label is None:
            continue
        chosen = pick(usual, positions)
        masked, removed = zip(*pick(results, positions), strict=True)
        reading, reasons = _read_one(decoder, records[group.indexes[chosen[0]]], part)
        # The first record stands for the others, so it must read the same way on its own.
        if reading is not None and reading.text == masked[0] and not reading.note:
            columns = pick(group.indexes, chosen), pick(group.data, chosen)
            yield ReadingGroup(*columns, reading, masked, *reasons, masked_fields=removed)


def _read_by_schema(
    decoder: Decoder, records: MixedRecords, part: RecordPart, indexes: Sequence[int]
) -> list[ReadingGroup]:
    """Return one group for each type among data with the same schema, or nothing if any record does not fit.

    Their texts are not masked yet.
    """
    first = records[indexes[0]]
    data = pick(records.data(part), indexes)
    if (payloads := decoder.read_all(data, first.topic, part, first.headers)) is None:
        return []
    groups = []
    for positions in group_indexes(payloads.kinds, range(len(data))).values():
        reading = decoder.read_part(records[indexes[positions[0]]], part)
        if reading.note or reading.reader is None or reading.inner is not None:
            return []
        chosen = pick(indexes, positions), pick(data, positions)
        groups.append(ReadingGroup(*chosen, reading, pick(payloads.texts, positions), is_decoded=True))
    return groups


def _read_singly(
    decoder: Decoder, records: MixedRecords, part: RecordPart, indexes: Sequence[int]
) -> tuple[Iterable[ReadingGroup], int]:
    """Decode records one by one. Return their groups, and the index at which the batch ends."""
    groups: dict[Hashable, Any] = {}
    size = 0
    data = records.data(part)
    for index, record in zip(indexes, records.picked(indexes), strict=True):
        if size >= _MAX_DECODED_CHARACTERS:
            return groups.values(), index
        reading, reasons = _read_one(decoder, record, part) if data[index] is not None else _AS_STORED
        label = reading and (reasons, _shape(reading))
        if label not in groups:
            groups[label] = ReadingGroup([], [], reading, [], *reasons)
        group = groups[label]
        group.indexes.append(index)
        group.data.append(data[index])
        if reading is not None:
            group.texts.append(reading.text)
            size += len(reading.text)
    return groups.values(), len(records)


def _read_one(
    decoder: Decoder, record: Record, part: RecordPart
) -> tuple[DecodedText | None, tuple[bool, bool, bool]]:
    """Return the reading of a key or value, if it has one, and the three flags of its group."""
    is_masked = _is_masked(decoder, record, part)
    reading = decoder.read_part(record, part) if is_masked else None
    if reading is not None and not reading.shows_bytes:
        return reading, (True, False, False)  # Only the masked text may be shown, however it was decoded.
    reasons = is_masked, decoder.is_decoded(record, part), decoder.has_format(record, part)
    return (reading or decoder.read_part(record, part), reasons) if any(reasons) else _AS_STORED


def _shape(reading: DecodedText) -> Hashable:
    """Return everything but the text that can change how a reading is formatted."""
    return (
        reading.form,
        reading.note,
        reading.is_masked,
        reading.type_name,
        reading.fingerprint,
        reading.shows_bytes,
        reading.compression,
        reading.has_unknown_fields,
        reading.is_escaped,
        reading.underlying is None,
        reading.is_whole_payload,
        reading.inner
        and (reading.inner.is_escaped, reading.inner.fingerprint, reading.inner.is_whole_payload),
    )


def _before(count: int, groups: Iterable[ReadingGroup]) -> Iterator[ReadingGroup]:
    """Yield the groups without the records from this index on."""
    for group in groups:
        if indexes := list(compress(group.indexes, map(count.__gt__, group.indexes))):
            kept = slice(len(indexes))
            yield group._replace(
                indexes=indexes,
                data=group.data[kept],
                texts=group.texts[kept],
                masked_fields=group.masked_fields[kept],
            )
