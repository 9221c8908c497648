"""Reads segments, snapshots and Fetch responses of the metadata log through the client's verifying reader.

Each record builds on all earlier ones, so reading ends at the first damage that affects the state.
"""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.client.batches.record_batch import HEADER_BYTES, RecordBatch
from ktui.adapters.client.batches.verified import DamagedRange, DamageKind, read_batches
from ktui.adapters.client.protocol.compression import decompress
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.kraft.decoding.batches import MAX_BATCH_BYTES, CorruptLogBatchError, LogBatch

WINDOW_BYTES: Final = 32 << 10
"""The amount that is verified at a time, because the segment of an idle week has a million batches."""
_SECTOR_BYTES: Final = 512
_MAGIC: Final = 2
_MIN_RECORD_BYTES: Final = 7
"""The size of a record without a key and value."""
_FOOTER_KEY: Final = b"\0\0\0\4"
"""The version and type of the control record that ends a snapshot."""
_FOOTER_KEY_AT: Final = 5


class TornWriteError(CorruptLogBatchError):
    """Raised if a segment ends in an unfinished batch or in zeros, as the active segment may."""


def verified_parts(data: bytes, offset: int = 0, *, is_whole: bool) -> Iterator[RecordBatch | DamagedRange]:
    """Yield the batches and damaged ranges in order. With `is_whole`, an unfinished last batch is damage."""
    position = 0
    size = WINDOW_BYTES
    while position < len(data):
        end = min(position + size, len(data))
        is_last = end == len(data)
        found = read_batches(data, position, end, offset=offset, is_whole=is_whole and is_last)
        # Damage that reaches the end of a window is read again, with the bytes that follow it.
        damage = [one for one in found.damage if is_last or one.stop_offset is not None]
        parts: list[RecordBatch | DamagedRange] = [*found.batches, *damage]
        yield from sorted(parts, key=lambda part: part.start) if damage else parts
        if is_last:
            return
        if found.batches:
            position = found.batches[-1].end
            offset = found.batches[-1].last_offset + 1
            size = WINDOW_BYTES
        else:
            size *= 4


def to_log_batch(data: bytes, part: RecordBatch | DamagedRange) -> LogBatch:
    """Decompress a verified batch. Raises `CorruptLogBatchError` for a damaged range or an unusable batch."""
    if isinstance(part, DamagedRange):
        resumes_at = None if part.stop_offset is None else part.end
        raise CorruptLogBatchError(part.start, f"batch {part.first_offset}: {part.kind}", resumes_at)
    if part.magic != _MAGIC:
        raise _unusable(part, f"unknown format {part.magic}")
    packed = memoryview(data)[part.start + HEADER_BYTES : part.end]
    try:
        records = decompress(part.codec, packed) if part.codec else bytes(packed)
    except AdapterError as error:
        raise _unusable(part, str(error)) from error
    if part.records * _MIN_RECORD_BYTES > len(records):
        raise _unusable(part, "invalid record count")
    return LogBatch(
        part.base_offset,
        part.last_offset,
        part.epoch,
        part.max_timestamp,
        part.is_control,
        part.records,
        records,
    )


def _unusable(batch: RecordBatch, reason: str) -> CorruptLogBatchError:
    return CorruptLogBatchError(batch.start, f"batch {batch.base_offset}: {reason}", batch.end)


def iter_log_batches(data: bytes, *, offset: int = 0) -> Iterator[LogBatch]:
    """Yield the batches of a response from `offset`, except an unfinished last one. Raises `CorruptLogBatchError`."""
    return (to_log_batch(data, part) for part in verified_parts(data, offset, is_whole=False))


def iter_segment(data: bytes, base_offset: int, offset: int) -> Iterator[LogBatch]:
    """Yield a segment's consecutive batches from `offset`, ignoring damage that lies entirely before it.

    Raises `CorruptLogBatchError`, or its subclass `TornWriteError`.
    """
    expected = base_offset
    for part in verified_parts(data, base_offset, is_whole=True):
        if isinstance(part, DamagedRange):
            if part.stop_offset is None and _is_torn_write(data, part):
                raise TornWriteError(part.start, "the segment ends in an unfinished batch or in zeros")
            if part.stop_offset is not None and part.stop_offset <= offset:
                continue
        else:
            # The checksum does not cover the base offset, but this log is never compacted and so has no holes.
            if part.base_offset < expected:
                raise _unusable(part, f"expected offset {expected:,}")
            if part.base_offset > offset:
                raise missing_offsets_error(offset, part.base_offset)
            expected = part.last_offset + 1
            if expected <= offset:
                continue
            offset = expected
        yield to_log_batch(data, part)


def missing_offsets_error(first: int, stop: int) -> CorruptLogBatchError:
    return CorruptLogBatchError(0, f"offsets {first:,} to {stop - 1:,} are missing")


def _is_torn_write(data: bytes, tail: DamagedRange) -> bool:
    """Return whether a file's tail is at most the start of the next batch, followed by unwritten sectors."""
    written = tail.start + len(data[tail.start :].rstrip(b"\0"))
    if written == tail.start:
        return True
    # Records end in zeros too, so a finished but damaged batch can end anywhere in the last written sector.
    sector_end = min(written + -written % _SECTOR_BYTES, len(data))
    readings = (read_batches(data, tail.start, end) for end in range(written, sector_end + 1))
    return all(one.rest == tail.start and one.rest_offset in (None, tail.first_offset) for one in readings)


class SnapshotReader:
    """A reader of a snapshot that arrives in slices, which need not end where a batch does."""

    def __init__(self) -> None:
        self._pending = b""
        self._offset = 0
        self._has_footer = False

    @property
    def is_complete(self) -> bool:
        """Whether the bytes so far end with the footer. Not any control batch will do, as the header is one too."""
        return self._has_footer and not self._pending

    def read(self, piece: bytes | memoryview) -> Iterator[LogBatch]:
        """Yield the batches that this slice completes. Raises `CorruptLogBatchError`."""
        data = self._pending + piece
        position = 0
        for part in _snapshot_parts(data, self._offset):
            batch = to_log_batch(data, part)
            position = part.end
            self._offset = batch.last_offset + 1
            self._has_footer = batch.is_control and batch.records.startswith(_FOOTER_KEY, _FOOTER_KEY_AT)
            yield batch
        self._pending = data[position:]
        if len(self._pending) > MAX_BATCH_BYTES:
            raise CorruptLogBatchError(position, f"batch {self._offset} is too large")


def _snapshot_parts(data: bytes, offset: int) -> Iterator[RecordBatch | DamagedRange]:
    """Yield a snapshot's parts. Its offsets do not affect the state, so batches out of order are read on their own."""
    for outer in verified_parts(data, offset, is_whole=False):
        stack = [outer]
        while stack:
            part = stack.pop()
            is_out_of_order = isinstance(part, DamagedRange) and part.kind is DamageKind.OFFSET
            if is_out_of_order and (found := read_batches(data, part.start, part.end, is_whole=True)).batches:
                stack += (*found.batches, *found.damage)
                stack.sort(key=lambda part: -part.start)
            else:
                yield part
