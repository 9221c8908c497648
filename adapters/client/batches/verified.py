"""The one reader that turns the bytes of a log into verified batches and damaged ranges.

A batch's checksum covers everything from its attributes on. A wrong length or magic makes the checksum fail too. The
base offset can only be compared with those of the neighbouring batches, and nothing verifies the leader epoch.
"""

import re
import struct
import zlib
from collections.abc import Iterator, Sequence
from enum import StrEnum
from itertools import islice
from typing import Final, NamedTuple

from crc32c import crc32c

from ktui.adapters.client.batches.record_batch import HEADER_BYTES, LEGACY, RecordBatch, parse_batches
from ktui.adapters.common.errors import AdapterError
lazy from ktui.adapters.client.batches.compiled_reader import iter_record_chunks

_HEADER: Final = struct.Struct(">qiibIhi8xqq6xi")
"""Offset, length, leader epoch, magic, CRC, attributes, last offset delta, maximum timestamp, producer ID and count."""
_LEGACY_HEADER: Final = struct.Struct(">qiIBB")
"""Offset, length, CRC, magic and attributes."""
_PREFIX: Final = struct.Struct(">qi")
"""Offset and length. The length counts the bytes that follow it."""
_MAGIC: Final = 2
_MAGIC_AT: Final = 16
_CHECKED_FROM: Final = 21
_MIN_LEGACY_BYTES: Final = 26
_POSSIBLE_MAGIC: Final = re.compile(
    rb"\x02(?<=\x00.{7}[\x00-\x07].{8})(?=.{4}\x00[\x00-\x7f]\x00)", re.DOTALL
)
"""The magic byte, between a plausible offset and length and plausible attributes."""
_MAX_CANDIDATES: Final = 1_000
"""The number of checksums tried after one damaged batch, since records can be made to look like headers."""
_NO_END: Final = 1 << 63
_new_tuple: Final = tuple.__new__
"""A constructor that takes half as long as NamedTuple's, which matters at thousands of batches per second."""


class DamageKind(StrEnum):
    """The evidence that a part of a log is damaged. The values appear in messages."""

    CHECKSUM = "checksum mismatch"
    HEADER = "invalid batch header"
    LENGTH = "wrong batch length"
    OFFSET = "batch offset out of order"


class DamagedRange(NamedTuple):
    """The bytes between two verified batches, and the offsets that they may have held."""

    start: int
    end: int
    first_offset: int
    stop_offset: int | None
    """The base offset of the next verified batch, or None if the bytes end before one."""
    kind: DamageKind


class VerifiedBatches(NamedTuple):
    """The contents of a stretch of a log. Each byte is in a batch, in a damaged range or in the unfinished rest."""

    batches: list[RecordBatch]
    """The batches with a valid checksum. Their offsets rise."""
    damage: list[DamagedRange]
    rest: int
    """The position of an unfinished last batch, or the end of the bytes."""
    rest_offset: int | None
    """The offset that the unfinished batch claims. It may confirm or contradict other evidence, but proves nothing."""


def read_batches(
    data: bytes, start: int, end: int, *, offset: int = 0, log_end: int | None = None, is_whole: bool = False
) -> VerifiedBatches:
    """Split `data[start:end]` into verified batches and damaged ranges.

    `offset` is the first offset that the caller expects, although a batch may begin before it. An unfinished last
    batch is normal in a Fetch response or an active segment. With `is_whole`, it is damage.
    """
    limit = _NO_END if log_end is None else log_end
    batches: list[RecordBatch] = []
    kinds: dict[int, DamageKind] = {}
    position = start
    while True:
        batches += _intact_run(data, position, end)
        position = max(position, batches[-1].end) if batches else position
        if position >= end:
            break
        if (real_end := _end_by_checksum(data, position, end)) is not None:
            is_magic_wrong = real_end == _claimed_end(data, position, end)
            kinds[position] = DamageKind.HEADER if is_magic_wrong else DamageKind.LENGTH
            position = real_end
            continue
        kind = _diagnose(data, position, end)
        if kind is DamageKind.LENGTH and not is_whole:
            break
        resumed = _resume_position(data, position, end, batches[-1].last_offset if batches else 0, limit)
        if kind is DamageKind.CHECKSUM and _has_invalid_header(data, position, resumed):
            kind = DamageKind.HEADER
        kinds[position] = kind
        position = resumed
    ordered = _in_order(batches, offset, limit)
    is_damaged = kinds or len(ordered) < len(batches)
    damage = list(ranges_between(ordered, start, position, offset, kinds)) if is_damaged else []
    return VerifiedBatches(ordered, damage, position, _claimed_offset(data, position, end))


def _intact_run(data: bytes, position: int, end: int) -> Iterator[RecordBatch]:
    """Yield consecutive batches, up to the first that is unfinished or fails its checksum."""
    view = memoryview(data)
    unpack = _HEADER.unpack_from
    prefix_bytes = _PREFIX.size
    while end - position >= _MIN_LEGACY_BYTES:
        if data[position + _MAGIC_AT] != _MAGIC or end - position < HEADER_BYTES:
            if (message := _legacy_message(data, position, end)) is None:
                return
            yield message
            position = message.end
            continue
        base, length, epoch, magic, crc, attributes, delta, newest, producer, count = unpack(data, position)
        after = position + prefix_bytes + length
        if not position + HEADER_BYTES <= after <= end or count < 0 or delta < 0:
            return
        if crc32c(view[position + _CHECKED_FROM : after]) != crc:
            return
        fields = position, after, base, base + delta, count, magic, attributes, epoch, newest, producer, crc
        yield _new_tuple(RecordBatch, fields)
        position = after


def _legacy_message(data: bytes, position: int, end: int) -> RecordBatch | None:
    """Return the message with magic 0 or 1 at this position, if it is intact."""
    offset, length, crc, magic, attributes = _LEGACY_HEADER.unpack_from(data, position)
    after = position + _PREFIX.size + length
    if magic >= _MAGIC or not position + _MIN_LEGACY_BYTES <= after <= end:
        return None
    if zlib.crc32(memoryview(data)[position + _MAGIC_AT : after]) != crc:
        return None
    message = RecordBatch(
        start=position,
        end=after,
        base_offset=offset,
        last_offset=offset,
        records=LEGACY,
        magic=magic,
        attributes=attributes,
        epoch=-1,
        max_timestamp=-1,
        producer_id=-1,
        crc=crc,
    )
    return _with_inner_offsets(data, message) if message.codec else message


def _with_inner_offsets(data: bytes, wrapper: RecordBatch) -> RecordBatch | None:
    """Add the base offset to a compressed legacy message, whose header has only the last offset."""
    try:
        spans = [(chunk[0].offset, chunk[-1].offset) for chunk in iter_record_chunks(data, wrapper)]
    except AdapterError:
        return wrapper  # The bytes are as the producer wrote them. Whoever decodes them reports the error.
    if not spans or spans[-1][1] != wrapper.last_offset:
        return None
    return wrapper._replace(base_offset=spans[0][0])


def _claimed_offset(data: bytes, position: int, end: int) -> int | None:
    return _PREFIX.unpack_from(data, position)[0] if end - position >= _PREFIX.size else None


def _claimed_end(data: bytes, position: int, end: int) -> int:
    if end - position < _PREFIX.size:
        return _NO_END
    return position + _PREFIX.size + int(_PREFIX.unpack_from(data, position)[1])


def _diagnose(data: bytes, position: int, end: int) -> DamageKind:
    """Return why the bytes at this position are not an intact batch."""
    after = _claimed_end(data, position, end)
    has_unknown_magic = end - position > _MAGIC_AT and data[position + _MAGIC_AT] > _MAGIC
    if has_unknown_magic or after < position + _MIN_LEGACY_BYTES:
        return DamageKind.HEADER
    return DamageKind.LENGTH if after > end else DamageKind.CHECKSUM


def _has_invalid_header(data: bytes, start: int, end: int) -> bool:
    """Return whether damage includes a header, as a zeroed block does that begins in the batch before it."""
    try:
        parse_batches(data, start, end)
    except AdapterError:
        return True
    return False


def _end_by_checksum(data: bytes, position: int, end: int) -> int | None:
    """Return the position at which a batch's checksum matches, whatever its length field says.

    This tells a length that is too large from a batch that is merely unfinished.
    """
    if end - position < HEADER_BYTES:
        return None
    base, _, _, _, crc, _, delta, *_ = _HEADER.unpack_from(data, position)
    next_base = ((base + delta + 1) % _NO_END).to_bytes(8, "big")
    checked = position + _CHECKED_FROM
    running = 0
    after = position + HEADER_BYTES - 1
    # Most responses end in an unfinished batch without any candidate, and Python searches backwards faster.
    search_end = data.rfind(next_base, after + 1, end) + len(next_base)
    for _ in range(_MAX_CANDIDATES):
        found = data.find(next_base, after + 1, search_end)
        after = end if found < 0 else found
        running = crc32c(memoryview(data)[checked:after], running)
        checked = after
        if running == crc:
            return after
        if found < 0:
            break
    return None


def _resume_position(data: bytes, position: int, end: int, last_offset: int, log_end: int) -> int:
    """Return the position of the next batch after the damaged one at `position`, or `end` if there is none."""

    def continues(at: int, previous: int) -> bool:
        claimed = _claimed_offset(data, at, end)
        return at == end or (claimed is not None and previous < claimed <= log_end)

    after = _claimed_end(data, position, end)
    if after >= position + _MIN_LEGACY_BYTES and (after == end or any(_intact_run(data, after, end))):
        return after
    starts = (
        found.start() - _MAGIC_AT for found in _POSSIBLE_MAGIC.finditer(data, position + _MAGIC_AT + 1, end)
    )
    for start in islice((at for at in starts if continues(at, last_offset)), _MAX_CANDIDATES):
        batch = next(_intact_run(data, start, end), None)
        # A record's value can itself be a batch, but then the log does not continue after it.
        if batch is not None and continues(batch.end, batch.last_offset):
            return start
    return end


def _in_order(batches: Sequence[RecordBatch], offset: int, log_end: int) -> list[RecordBatch]:
    """Return the batches without those whose base offset contradicts their neighbours or the end of the log."""
    kept: list[RecordBatch] = []
    expected = offset
    for index, batch in enumerate(batches):
        # A broker reads its high watermark before the records, so consecutive batches may run past it.
        if batch.base_offset == expected:
            kept.append(batch)
        elif batch.base_offset == log_end or (batch.base_offset >= 0 and batch.last_offset < log_end):
            following = batches[index + 1].base_offset if index + 1 < len(batches) else log_end
            _place(kept, batch, offset, following)
        expected = kept[-1].last_offset + 1 if kept else offset
    return kept


def _place(kept: list[RecordBatch], batch: RecordBatch, offset: int, following: int) -> None:
    """Append a batch. If it overlaps the previous one, keep the one that its other neighbour confirms, if any."""
    if not kept or kept[-1].last_offset < batch.base_offset:
        kept.append(batch)
        return
    previous = kept[-1]
    floor = kept[-2].last_offset + 1 if len(kept) > 1 else offset
    spare = batch.base_offset - floor - (previous.last_offset + 1 - previous.base_offset)
    if spare < 0 and len(kept) > 1:
        return  # The previous batch cannot belong before this one.
    if spare == 0 or batch.last_offset + 1 == following:
        kept[-1] = batch
    elif previous.base_offset > floor:
        kept.pop()


def ranges_between(
    batches: Sequence[RecordBatch], position: int, end: int, offset: int, kinds: dict[int, DamageKind]
) -> Iterator[DamagedRange]:
    """Yield the stretches up to `end` that the batches do not cover."""
    for batch in batches:
        if batch.start > position:
            kind = kinds.get(position, DamageKind.OFFSET)
            yield DamagedRange(position, batch.start, min(offset, batch.base_offset), batch.base_offset, kind)
        position = batch.end
        offset = batch.last_offset + 1
    if position < end:
        yield DamagedRange(position, end, offset, None, kinds.get(position, DamageKind.OFFSET))
