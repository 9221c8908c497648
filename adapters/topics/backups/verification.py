"""Verifies a whole backup file, and measures what a restore must know about its records."""

import asyncio
import hashlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import zip_longest
from pathlib import Path
from typing import Final

from crc32c import crc32c
from msgspec import DecodeError, json, structs

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.schema_ids import ID_HEADERS, MAGIC
from ktui.adapters.records.decoding.formats import read_scalar
from ktui.adapters.records.decoding.registry_client import SchemaId
from ktui.adapters.records.decoding.writer_schema import Headers, detect_writer_schema
from ktui.adapters.topics.backups.file_format import (
    EXTENSIBLE_FORMAT,
    FIXED_FORMAT,
    TRAILER_END,
    Header,
    LastLine,
    StoredRecord,
    Trailer,
    Version,
    to_bytes,
    to_headers,
)
from ktui.adapters.topics.backups.file_reader import (
    Block,
    DamagedBackupError,
    FileStamp,
    file_stamp,
    read_blocks,
)
from ktui.adapters.topics.backups.resaved_files import repair_advice
from ktui.adapters.topics.backups.retention import retention_limit
from ktui.frozen import frozen

type Progress = Callable[[int, int], None]
"""A callback that receives the amount of work that is done, and the total."""
_INVALID_JSON: Final = (DecodeError, UnicodeDecodeError, RecursionError)
_RECORD_FRAMING_BYTES: Final = 10
"""The usual size of a record's lengths, attributes and deltas in a batch."""
_HEADER_FRAMING_BYTES: Final = 2
_MAX_NAME_BYTES: Final = 2**15 - 1
_MAX_SCHEMA_IDS: Final = 1_000
"""The most IDs to collect. Binary data without a schema can look like any number of them."""


@dataclass(slots=True)
class RecordStats:
    """Measurements of a backup's records. Sizes are close to those of uncompressed batches."""

    partition_bytes: list[int]
    largest_bytes: int = 0
    null_keys: int = 0
    schema_ids: dict[tuple[RecordPart, SchemaId], None] = field(default_factory=dict)
    """The distinct schema IDs of the keys and values, in the order in which they first appear."""
    has_more_schema_ids: bool = False
    oldest_ms: int | None = None
    newest_ms: int | None = None
    expired: int = 0
    """The number of records older than the source's `retention.ms`. They were readable, so they count as live."""
    oldest_unexpired_ms: int | None = None


@frozen(eq=False)
class VerifiedBackup:
    """A backup file that has been read to its end and found intact."""

    path: Path
    stamp: FileStamp
    header: Header
    """The header, with the final end offsets and group offsets if the trailer has them."""
    trailer: Trailer
    sha256: str
    stats: RecordStats
    block_checksums: Sequence[int]

    @property
    def record_count(self) -> int:
        return sum(self.trailer.records)

    def read_records(self) -> Iterator[list[StoredRecord]]:
        """Read the records again. Raises ConfigError instead of yielding any that differ from the verified ones."""
        pairs = zip_longest(read_blocks(self.path), self.block_checksums)
        for number, (block, checksum) in enumerate(pairs):
            if block is None or crc32c(block.lines) != checksum:
                raise DamagedBackupError(self.path, "it has changed since it was verified")
            if number:
                yield block.split()[0]


async def verify_backup(path: Path, progress: Progress = lambda done, total: None) -> VerifiedBackup:
    """Read a whole backup on a worker thread. Raises ConfigError if it is unreadable, damaged or not a backup."""
    verifier = await asyncio.to_thread(_Verifier, path)
    while (position := await asyncio.to_thread(verifier.check_next_block)) is not None:
        progress(position, verifier.stamp.size)
    return verifier.result()


class _Verifier:
    """The state of one pass over a backup file. It works block by block, so that it can be cancelled."""

    def __init__(self, path: Path) -> None:
        self.stamp = file_stamp(path)
        self._path = path
        self._blocks = read_blocks(path)
        first_line = next(self._blocks).lines
        self._header = header = _parse_header(path, first_line)
        self._sha256 = hashlib.sha256(first_line)
        self._block_checksums = [crc32c(first_line)]
        self._next_offsets = [partition.start for partition in header.partitions]
        self._counts = [0] * len(header.partitions)
        self._stats = RecordStats([0] * len(header.partitions))
        self._last_line: LastLine | None = None
        retention_ms = retention_limit(header.effective_configs, "retention.ms")
        self._expired_before_ms = 0 if retention_ms is None else header.created_ms - retention_ms

    def check_next_block(self) -> int | None:
        """Check one block and return the position in the file, or None at its end."""
        block = next(self._blocks, None)
        if block is None:
            return None
        if self._last_line is not None:
            raise DamagedBackupError(self._path, "there is data after its trailer")
        records = self._parse(block)
        self._check_offsets(records)
        self._measure_sizes(records)
        self._measure_timestamps(records)
        return block.position

    def result(self) -> VerifiedBackup:
        """Compare what was read with the header and the trailer."""
        last = self._last_line
        path = self._path
        header = self._header
        if last is None:
            raise DamagedBackupError(path, "it is truncated")
        if last.sha256 != self._sha256.hexdigest():
            raise DamagedBackupError(path, "its checksum does not match")
        if last.trailer.records != self._counts or len(last.trailer.source_bytes) != len(self._counts):
            raise DamagedBackupError(path, "its record counts do not match")
        if (ends := last.trailer.final_ends) is not None:
            if len(ends) != len(self._counts):
                raise DamagedBackupError(path, "its end offsets do not match its partitions")
            header = header.ending_at(ends)
        if any(offset > one.end for offset, one in zip(self._next_offsets, header.partitions, strict=True)):
            raise DamagedBackupError(path, "a record lies beyond the end of its partition")
        if last.trailer.final_groups is not None:
            header = structs.replace(header, groups=last.trailer.final_groups)
            _check_groups(path, header)
        return VerifiedBackup(
            path, self.stamp, header, last.trailer, last.sha256, self._stats, self._block_checksums
        )

    def _parse(self, block: Block) -> list[StoredRecord]:
        """Add a block to the checksums, keep its trailer and return its records."""
        if not block.lines.endswith(b"\n"):
            raise DamagedBackupError(self._path, "it is truncated")
        try:
            records, trailer = block.split()
            self._last_line = json.decode(trailer, type=LastLine) if trailer else None
        except _INVALID_JSON as error:
            reason = f"a line after line {sum(self._counts) + 1:,} is invalid ({error})"
            raise DamagedBackupError(self._path, reason) from None
        unchecked = b"" if self._last_line is None else self._last_line.sha256.encode() + TRAILER_END
        self._sha256.update(block.lines.removesuffix(unchecked))
        self._block_checksums.append(crc32c(block.lines))
        return records

    def _check_offsets(self, records: Sequence[StoredRecord]) -> None:
        next_offsets = self._next_offsets
        counts = self._counts
        for record in records:
            partition = record.partition
            if partition >= len(counts) or record.offset < next_offsets[partition]:
                reason = f"line {sum(counts) + 2:,} has an unexpected partition or offset"
                raise DamagedBackupError(self._path, reason)
            next_offsets[partition] = record.offset + 1
            counts[partition] += 1

    def _measure_sizes(self, records: Sequence[StoredRecord]) -> None:
        stats = self._stats
        for record in records:
            key = to_bytes(record.key) or b""
            value = to_bytes(record.value) or b""
            size = _RECORD_FRAMING_BYTES + len(key) + len(value)
            has_id_header = False
            for name, data in record.headers:
                size += _HEADER_FRAMING_BYTES + len(to_bytes(name) or b"") + len(to_bytes(data) or b"")
                has_id_header |= name in ID_HEADERS.values()
            stats.partition_bytes[record.partition] += size
            if size > stats.largest_bytes:
                stats.largest_bytes = size
            if record.key is None:
                stats.null_keys += 1
            if has_id_header or (value and value[0] == MAGIC) or (key and key[0] == MAGIC):
                headers = to_headers(record) if has_id_header else ()
                self._collect_schema_id(RecordPart.KEY, key, headers)
                self._collect_schema_id(RecordPart.VALUE, value, headers)

    def _collect_schema_id(self, part: RecordPart, data: bytes, headers: Headers) -> None:
        stats = self._stats
        reference = detect_writer_schema(data, part, headers) if data else None
        if reference is None or (part, reference.schema) in stats.schema_ids:
            return
        if (
            reference.start and read_scalar(data) is not None
        ):  # A Long or a UUID can start with the same bytes.
            return
        assert isinstance(reference.schema, SchemaId)
        if len(stats.schema_ids) < _MAX_SCHEMA_IDS:
            stats.schema_ids[part, reference.schema] = None
        else:
            stats.has_more_schema_ids = True

    def _measure_timestamps(self, records: Sequence[StoredRecord]) -> None:
        stats = self._stats
        times = [at for record in records if (at := record.timestamp) is not None and at >= 0]
        unexpired = [at for at in times if at >= self._expired_before_ms]
        stats.expired += len(times) - len(unexpired)
        times += (at for at in (stats.oldest_ms, stats.newest_ms) if at is not None)
        stats.oldest_ms = min(times, default=None)
        stats.newest_ms = max(times, default=None)
        if stats.oldest_unexpired_ms is not None:
            unexpired.append(stats.oldest_unexpired_ms)
        stats.oldest_unexpired_ms = min(unexpired, default=None)


def _parse_header(path: Path, line: bytes) -> Header:
    """Parse the first line. Raises ConfigError if it is not the header of a known format."""
    try:
        version = json.decode(line, type=Version).ktui_backup
    except _INVALID_JSON:
        raise ConfigError(
            repair_advice(path, line)
            or f"{path} is not a ktui topic backup, or its first line is damaged. To load the output of "
            "`ktui tail --json`, use `ktui produce --json`."
        ) from None
    if version not in (FIXED_FORMAT, EXTENSIBLE_FORMAT):
        raise ConfigError(
            f"{path} has backup format {version}, but this ktui reads up to format {EXTENSIBLE_FORMAT}. Upgrade ktui."
        )
    try:
        header = json.decode(line, type=Header)
    except _INVALID_JSON as error:
        raise DamagedBackupError(path, f"its first line is invalid ({error})") from None
    _check_groups(path, header)
    return header


def _check_groups(path: Path, header: Header) -> None:
    partitions = range(len(header.partitions))
    for group, offsets in header.groups.items():
        if (
            len(group.encode()) > _MAX_NAME_BYTES
            or not offsets
            or any(one not in partitions for one in offsets)
        ):
            raise DamagedBackupError(path, "a group has an invalid name or partition")
