"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.client.batches.record_batch import HEADER_BYTES
from ktui.adapters.metadata_log.decoding.batches import MAX_BATCH_BYTES, CorruptLogBatchError, LogBatch
from ktui.adapters.metadata_log.decoding.reader import to_log_batch, verified_parts

BATCH_PREFIX_BYTES: Final = 12


def batch_size(start: bytes) -> int:
    """Return the size that a batch with these first bytes claims, or the prefix size if they are too few."""
    if len(start) < BATCH_PREFIX_BYTES:
        return BATCH_PREFIX_BYTES
    return BATCH_PREFIX_BYTES + max(0, int.from_bytes(start[8:BATCH_PREFIX_BYTES], signed=True))


def read_batch_at(data: bytes | memoryview, position: int) -> tuple[LogBatch | None, int]:
    """Return the batch at a position and the position after it, or None and the same position if it is incomplete.

    Raises `CorruptLogBatchError` if the batch is invalid, has a wrong checksum or cannot be decompressed.
    """
    prefix = bytes(data[position : position + BATCH_PREFIX_BYTES])
    if len(prefix) < BATCH_PREFIX_BYTES:
        return None, position
    offset, size = int.from_bytes(prefix[:8], signed=True), batch_size(prefix)
    if offset < 0 or not HEADER_BYTES <= size <= MAX_BATCH_BYTES:
        raise CorruptLogBatchError(position, f"invalid batch (offset {offset}, size {size})")
    if (end := position + size) > len(data):
        return None, position
    piece = bytes(data[position:end])
    try:
        return to_log_batch(piece, next(verified_parts(piece, offset, is_whole=True))), end
    except CorruptLogBatchError as error:
        raise CorruptLogBatchError(position, str(error), end) from None


def iter_log_batches(data: bytes | memoryview, position: int = 0) -> Iterator[LogBatch]:
    """Yield the batches from a position, except an incomplete last one. Raises `CorruptLogBatchError`."""
    while True:
        batch, position = read_batch_at(data, position)
        if batch is None:
            return
        yield batch


def iter_batches(data: bytes, offset: int) -> Iterator[LogBatch]:
    """Yield the batches that end at or after `offset`. Raises `CorruptLogBatchError`, also for truncated data."""
    position = 0
    while position < len(data):
        batch, position = read_batch_at(data, position)
        if batch is None:
            raise CorruptLogBatchError(position, "the last batch is truncated")
        if batch.last_offset >= offset:
            yield batch
