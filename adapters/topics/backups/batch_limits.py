"""Predicts whether a topic accepts a large record, which ktui and then the broker may compress."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.batches.builder import BATCH_HEADER_BYTES, NO_PRODUCER_ID, BatchBuilder
from ktui.adapters.client.protocol.compression import GZIP, LZ4, SNAPPY, ZSTD, size_on_broker
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import batch_size
from ktui.adapters.topics.backups.file_format import to_bytes, to_headers
from ktui.adapters.topics.backups.retention import config_limit
from ktui.adapters.topics.backups.verification import VerifiedBackup

_LIMIT_KEYS: Final = ("max.message.bytes", "segment.bytes")
_CODECS: Final = {"gzip": GZIP, "snappy": SNAPPY, "lz4": LZ4, "zstd": ZSTD}
_SIZE_TOLERANCE: Final = 1.1
"""The factor by which a size in `RecordStats` can differ from the size in real batches."""
_BATCH_FRAMING_BYTES: Final = 100


def batch_limits(configs: Mapping[str, str]) -> dict[str, int]:
    """Return the known limits on the size of a batch, by config name."""
    return {key: limit for key in _LIMIT_KEYS if (limit := config_limit(configs, key)) is not None}


def sufficient_limit(backup: VerifiedBackup) -> int:
    """Return a batch size limit that accepts every record of the backup with any codec."""
    return round(backup.stats.largest_bytes * _SIZE_TOLERANCE) + _BATCH_FRAMING_BYTES


def find_oversized(backup: VerifiedBackup, limit: int, compression_type: str) -> int | None:
    """Return the size of the first record that a topic would reject, or None. This may read the whole file."""
    if sufficient_limit(backup) <= limit:
        return None
    for block in backup.read_records():
        for stored in block:
            record = NewRecord(to_bytes(stored.value), to_bytes(stored.key), to_headers(stored))
            size = batch_size(record)
            if size * _SIZE_TOLERANCE > limit and not _fits(record, limit, compression_type):
                return size
    return None


def _fits(record: NewRecord, limit: int, compression_type: str) -> bool:
    """Return whether the record is within the limit both as it is sent and as the broker stores it."""
    batch = BatchBuilder()
    batch.append(record.key, record.value, record.headers)
    records = batch.build(NO_PRODUCER_ID, 0, is_transactional=False)[BATCH_HEADER_BYTES:]
    if batch.size > limit and compression_type != "uncompressed":
        batch.compress(limit)
    if batch.size > limit:
        return False
    # A broker recompresses only the batches whose codec differs from the topic's.
    codec = _CODECS.get(compression_type, batch.codec)
    return codec == batch.codec or BATCH_HEADER_BYTES + size_on_broker(codec, records) <= limit
