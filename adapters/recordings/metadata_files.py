"""Read-only access to the segments and checkpoints in a `__cluster_metadata-0` directory.

    <base offset, 20 digits>.log                           a segment: consecutive record batches
    <end offset, 20 digits>-<epoch, 10 digits>.checkpoint  a snapshot of the state below its end offset

`00000000000000000000-0000000000.checkpoint` holds the records with which the cluster was formatted, not a cluster
state. Files that end in `.part` or `.deleted` are incomplete. The layout follows `kafka.raft.KafkaMetadataLog` and
`org.apache.kafka.snapshot.Snapshots`.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import read_properties
from ktui.adapters.metadata_log.decoding.batches import CorruptLogBatchError, LogBatch, read_batch_at
from ktui.frozen import frozen

METADATA_DIR_NAME: Final = "__cluster_metadata-0"
_SEGMENT: Final = re.compile(r"(\d{20})\.log")
_CHECKPOINT: Final = re.compile(r"(\d{20})-(\d{10})\.checkpoint")
_BATCH_PREFIX: Final = struct.Struct(">qi")
_DELTA_AND_TIMESTAMPS: Final = struct.Struct(">iqq")
_DELTA_POSITION: Final = 23
_MIN_BATCH_BYTES: Final = 61
"""The size of a record batch without records."""


@frozen
class Segment:
    """A segment file of the metadata log."""

    path: Path
    base_offset: int


@frozen
class Checkpoint:
    """A checkpoint file: a snapshot of all metadata below its end offset."""

    path: Path
    end_offset: int
    epoch: int


@frozen
class MetadataFiles:
    """The segments and checkpoints of a metadata log directory, each in offset order."""

    folder: Path
    segments: tuple[Segment, ...]
    checkpoints: tuple[Checkpoint, ...]
    cluster_id: str | None
    """The ID in the `meta.properties` file next to the directory, or None if that file is missing."""


@frozen
class SegmentSpan:
    """The offsets and timestamps that a segment covers, according to its batch headers."""

    last_offset: int
    """The last offset, or -1 if the segment has no batches."""
    first_at: float
    last_at: float
    marks: dict[int, float]
    """The append time of the last batch below each requested end offset."""


def find_files(folder: Path) -> MetadataFiles:
    """List the segments and checkpoints in `folder`, or in its `__cluster_metadata-0` subdirectory.

    Raises ConfigError if the directory is unreadable or contains no metadata log.
    """
    subdirectory = folder / METADATA_DIR_NAME
    log_dir = subdirectory if subdirectory.is_dir() else folder
    try:
        paths = sorted(path for path in log_dir.iterdir() if path.is_file())
    except OSError as error:
        raise ConfigError(f"{folder}: {error.strerror or error}") from error
    found = ((path, _SEGMENT.fullmatch(path.name)) for path in paths)
    segments = tuple(Segment(path, int(match[1])) for path, match in found if match)
    found = ((path, _CHECKPOINT.fullmatch(path.name)) for path in paths)
    checkpoints = tuple(
        Checkpoint(path, int(match[1]), int(match[2])) for path, match in found if match and int(match[1])
    )
    if not segments and not checkpoints:
        raise ConfigError(f"{folder} contains no metadata log: no segment or checkpoint was found")
    return MetadataFiles(log_dir, segments, checkpoints, _read_cluster_id(log_dir.parent / "meta.properties"))


def read_file(path: Path) -> bytes:
    """Return the contents of a file. Raises ConfigError if it cannot be read."""
    try:
        return path.read_bytes()
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror or error}") from error


def scan_segment(data: bytes, ends: set[int]) -> SegmentSpan:
    """Scan a segment's batch headers for its offsets and timestamps, stopping at the first invalid header.

    Nothing but the headers is validated. `ends` lists the end offsets whose append times are wanted.
    """
    position, first_at, last_at, last_offset, marks = 0, 0.0, 0.0, -1, dict[int, float]()
    while position + _MIN_BATCH_BYTES <= len(data):
        base, length = _BATCH_PREFIX.unpack_from(data, position)
        next_position = position + _BATCH_PREFIX.size + length
        if base < 0 or length < _MIN_BATCH_BYTES - _BATCH_PREFIX.size or next_position > len(data):
            break
        delta, _, max_timestamp = _DELTA_AND_TIMESTAMPS.unpack_from(data, position + _DELTA_POSITION)
        if last_offset < 0:
            first_at = max_timestamp / 1000
        last_offset, last_at = base + delta, max(last_at, max_timestamp / 1000)
        if last_offset + 1 in ends:
            marks[last_offset + 1] = last_at
        position = next_position
    return SegmentSpan(last_offset, first_at, last_at, marks)


def iter_batches(data: bytes, offset: int) -> Iterator[LogBatch]:
    """Yield the complete batches that end at or after `offset`. Raises `CorruptLogBatchError` on invalid or truncated data."""
    position = 0
    while True:
        batch, position = read_batch_at(data, position)
        if batch is None:
            if position < len(data):
                raise CorruptLogBatchError(position, "the last batch is truncated")
            return
        if batch.last_offset >= offset:
            yield batch


def _read_cluster_id(path: Path) -> str | None:
    """Return `cluster.id` from a properties file, or None if it cannot be read."""
    try:
        entry = read_properties(path).get("cluster.id")
    except ConfigError:
        return None
    return None if entry is None else entry.value
