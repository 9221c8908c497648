"""Plays a `__cluster_metadata-0` directory as a tape, starting from the oldest available state.

The directory is only read, and may be in use. Records appended during playback are not seen. Nothing in it says
which records are committed, so the last records of a copy may be ones that the cluster discarded.

A segment, `<base offset, 20 digits>.log`, holds consecutive batches of the log. A checkpoint, `<end offset, 20
digits>-<epoch, 10 digits>.checkpoint`, is a snapshot of the state below its end offset.

`00000000000000000000-0000000000.checkpoint` holds the records that the cluster was formatted with, and is not a
state of the cluster. Files that end in `.part` or `.deleted` are incomplete. Source:
`kafka.raft.KafkaMetadataLog` and `org.apache.kafka.snapshot.Snapshots`.

A last batch whose length and checksum are both damaged can look unfinished. Kafka's checksum does not cover the
leader epoch, so a replay can show a damaged controller epoch.
"""

import re
from bisect import bisect_right
from collections.abc import Generator, Iterator
from datetime import UTC, datetime
from pathlib import Path
from stat import S_ISREG
from typing import Final, NamedTuple

from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.cluster.events import ClusterIdentified, Gap, SourceName, SourceState, Stamp
from ktui.adapters.cluster.reducer_checkpoint import ReducerCheckpoint
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import read_broker_properties
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.kraft.decoding.batches import CorruptLogBatchError
from ktui.adapters.kraft.decoding.reader import (
    SnapshotReader,
    TornWriteError,
    iter_segment,
    missing_offsets_error,
    verified_parts,
)
from ktui.adapters.kraft.image import MetadataImage
from ktui.adapters.recordings.documents import ChapterState, DataLossStep, EventsStep, SourceHealth, Step
from ktui.adapters.recordings.rates_state import RatesState
from ktui.frozen import frozen

METADATA_DIR_NAME: Final = "__cluster_metadata-0"
_SEGMENT: Final = re.compile(r"(\d{20})\.log")
_CHECKPOINT: Final = re.compile(r"(\d{20})-(\d{10})\.checkpoint")
PROGRAM: Final = "kafka"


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

    directory: Path
    segments: tuple[Segment, ...]
    checkpoints: tuple[Checkpoint, ...]
    cluster_id: str | None
    """The ID in the `meta.properties` file next to the directory, or None if that file is missing."""


@frozen
class SegmentSpan:
    """The offsets and timestamps that a segment covers, according to its verified batches."""

    last_offset: int
    """The last offset, or -1 if the segment has no batches."""
    first_at: float
    last_at: float
    marks: dict[int, float]
    """The append time of the last batch below each requested end offset."""


def find_files(directory: Path) -> MetadataFiles:
    """List the segments and checkpoints in `directory`, or in its `__cluster_metadata-0` subdirectory.

    Raises ConfigError if the directory is unreadable or contains no metadata log.
    """
    subdirectory = directory / METADATA_DIR_NAME
    log_dir = subdirectory if subdirectory.is_dir() else directory
    try:
        named = (
            path
            for path in log_dir.iterdir()
            if _SEGMENT.fullmatch(path.name) or _CHECKPOINT.fullmatch(path.name)
        )
        # `is_file` would hide a permission error.
        paths = sorted(path for path in named if S_ISREG(path.stat().st_mode))
    except OSError as error:
        raise ConfigError(f"{directory}: {error.strerror or error}") from error
    found = ((path, _SEGMENT.fullmatch(path.name)) for path in paths)
    segments = tuple(Segment(path, int(match[1])) for path, match in found if match)
    found = ((path, _CHECKPOINT.fullmatch(path.name)) for path in paths)
    checkpoints = tuple(
        Checkpoint(path, int(match[1]), int(match[2])) for path, match in found if match and int(match[1])
    )
    if not segments and not checkpoints:
        raise ConfigError(f"{directory} contains no metadata log: no segment or checkpoint was found")
    return MetadataFiles(log_dir, segments, checkpoints, _read_cluster_id(log_dir.parent / "meta.properties"))


def read_file(path: Path) -> bytes:
    """Return the contents of a file. Raises ConfigError if it cannot be read."""
    try:
        return path.read_bytes()
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror or error}") from error


def scan_segment(data: bytes, ends: set[int]) -> SegmentSpan:
    """Return the offsets and timestamps of a segment's verified batches, on both sides of any damage.

    `ends` lists the end offsets whose append times are wanted.
    """
    first_ms = 0
    last_ms = 0
    last_offset = -1
    marks = dict[int, float]()
    for part in verified_parts(data, is_whole=True):
        if isinstance(part, RecordBatch):
            last_offset = part.last_offset
            if (at_ms := part.max_timestamp) > last_ms:
                first_ms = first_ms or at_ms
                last_ms = at_ms
            if last_offset + 1 in ends:
                marks[last_offset + 1] = last_ms / 1000
    return SegmentSpan(last_offset, first_ms / 1000, last_ms / 1000, marks)


def _read_cluster_id(path: Path) -> str | None:
    """Return `cluster.id` from a properties file, or None if it cannot be read."""
    try:
        entry = read_broker_properties(path).get("cluster.id")
    except ConfigError:
        return None
    return None if entry is None else entry.value


class _StartPoint(NamedTuple):
    """A point at which playback can start: a checkpoint, or an empty cluster if `checkpoint` is None."""

    at: float
    offset: int
    checkpoint: Checkpoint | None


class MetadataLogTape:
    """A tape that plays the segments and checkpoints in a KRaft metadata log directory.

    Raises ConfigError if the directory has no metadata log, or if no part of the log can be played.
    """

    def __init__(self, directory: Path) -> None:
        self._files = find_files(directory)
        self._corruption: dict[int, str] = {}
        """The corruption messages, by log offset."""
        self._torn_write: str | None = None
        """The note about an unfinished write at the end of the log."""
        self._first_at = self._ends_at = 0.0
        self._starts = self._find_start_points(self._files)
        if not self._starts:
            raise ConfigError(f"{directory}: {_why_unplayable(self._files)}")
        self._start_times = [start.at for start in self._starts]

    @property
    def name(self) -> str:
        return self._files.cluster_id or "metadata log"

    @property
    def begins_at(self) -> float:
        return self._start_times[0]

    @property
    def ends_at(self) -> float:
        return max(self._ends_at, self.begins_at)

    @property
    def damage(self) -> str | None:
        """Return a description of the corruption found so far, or None if there is none."""
        notes = [self._corruption[offset] for offset in sorted(self._corruption)]
        if self._torn_write is not None:
            notes.append(self._torn_write)
        return f"{self._files.directory}: {'; '.join(notes)}" if notes else None

    @property
    def is_damaged(self) -> bool:
        """Return whether more is lost than a final batch that was still being written."""
        return bool(self._corruption)

    def chapter_at(self, at: float) -> float:
        """Return the time of the last start point at or before `at`, or of the first if there is none."""
        return self._start_times[max(0, bisect_right(self._start_times, at) - 1)]

    def steps(self, chapter_at: float, in_full_at: float = 0.0) -> Iterator[Step]:
        """Yield the steps from the start point at `chapter_at`, resuming at the next checkpoint after corruption."""
        index = max(0, bisect_right(self._start_times, chapter_at) - 1)
        while index is not None and index < len(self._starts):
            lost_offset = yield from self._steps_from(self._starts[index])
            if lost_offset is None:
                return
            later_starts = (n for n, start in enumerate(self._starts) if start.offset > lost_offset)
            index = next(later_starts, len(self._starts))

    # Indexing

    def _find_start_points(self, files: MetadataFiles) -> list[_StartPoint]:
        """Scan all segments, and return the points at which playback can start.

        The scan also records the time range of the log.
        """
        ends = {checkpoint.end_offset for checkpoint in files.checkpoints}
        marks: dict[int, float] = {}
        for segment in files.segments:
            span = scan_segment(read_file(segment.path), ends)
            if span.last_offset < 0:
                continue
            self._first_at = self._first_at or span.first_at
            marks |= {end: max(at, self._ends_at) for end, at in span.marks.items()}
            self._ends_at = max(self._ends_at, span.last_at)
        starts: list[_StartPoint] = []
        if files.segments and files.segments[0].base_offset == 0 and self._first_at:
            starts.append(_StartPoint(self._first_at, 0, None))
        for checkpoint in files.checkpoints:
            at = marks.get(checkpoint.end_offset) or _read_creation_time(checkpoint)
            if at is not None:
                starts.append(
                    _StartPoint(max(at, starts[-1].at) if starts else at, checkpoint.end_offset, checkpoint)
                )
        return starts

    # Playback

    def _steps_from(self, start: _StartPoint) -> Generator[Step, None, int | None]:
        """Yield all steps from a start point. Return the offset at which data is lost, or None if none is."""
        image = MetadataImage()
        try:
            if start.checkpoint is not None:
                _load_checkpoint(image, start.checkpoint)
        except CorruptLogBatchError as damage:
            assert start.checkpoint is not None
            yield self._record_corruption(start.offset, start.at, f"{start.checkpoint.path.name}: {damage}")
            return start.offset
        yield self._build_chapter_state(image, start)
        at = start.at
        offset = start.offset
        known_end = _end_offset_by_names(self._files)
        for segment in self._segments_from(offset):
            try:
                for batch in iter_segment(read_file(segment.path), segment.base_offset, offset):
                    at = max(at, batch.timestamp_ms / 1000)
                    offset = batch.last_offset + 1
                    events = image.apply_batch(batch, seen_at=at)
                    if events:
                        yield EventsStep(at, events)
            except TornWriteError as torn:
                if offset >= known_end:  # Otherwise, the later files show whether anything is missing.
                    self._torn_write = f"{segment.path.name}: {torn}, at offset {offset:,}"
            except CorruptLogBatchError as damage:
                yield from self._loss_steps(offset, at, f"{segment.path.name}: {damage}")
                return offset
        if offset < known_end:
            yield from self._loss_steps(offset, at, str(missing_offsets_error(offset, known_end)))
            return offset
        return None

    def _segments_from(self, offset: int) -> Iterator[Segment]:
        """Yield the segment that contains `offset`, and all later segments."""
        segments = self._files.segments
        first = max(0, bisect_right([segment.base_offset for segment in segments], offset) - 1)
        yield from segments[first:]

    def _build_chapter_state(self, image: MetadataImage, start: _StartPoint) -> ChapterState:
        """Build the initial state for a start point from a metadata image."""
        stamp = Stamp(SourceName.METADATA_LOG, start.at, start.at, start.offset - 1)
        events = run_steps_sync(image.full_state_events(stamp))
        identity = ClusterIdentified(stamp, self._files.cluster_id, None)
        return ChapterState(
            start.at,
            self.name,
            PROGRAM,
            ReducerCheckpoint((*events, identity), taken_at=start.at),
            RatesState(),
            SourceHealth(),
        )

    def _loss_steps(self, offset: int, at: float, reason: str) -> Iterator[Step]:
        """Yield the steps that report a loss, and that mark the state as stale until the next chapter."""
        yield (loss := self._record_corruption(offset, at, reason))
        stamp = Stamp(SourceName.METADATA_LOG, at)
        yield EventsStep(at, [SourceState(stamp, "later changes", "replay", loss.message, blocks=True)])
        if self._starts[-1].offset <= offset:  # Otherwise, the player adds the gap at the next chapter.
            yield EventsStep(at, [Gap(stamp, loss.message)])

    def _record_corruption(self, offset: int, at: float, reason: str) -> DataLossStep:
        """Record corruption at `offset`, and return the step that reports it."""
        timestamp = datetime.fromtimestamp(at, UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
        self._corruption[offset] = f"corrupt at offset {offset:,}, after {timestamp}: {reason}"
        return DataLossStep(
            at, f"the metadata log is corrupt at offset {offset:,}; changes after {timestamp} are lost"
        )


def _end_offset_by_names(files: MetadataFiles) -> int:
    """Return the highest offset in a file name, which the log must once have reached."""
    return max([*(one.base_offset for one in files.segments), *(one.end_offset for one in files.checkpoints)])


def _why_unplayable(files: MetadataFiles) -> str:
    if not files.checkpoints and (first := files.segments[0].base_offset):
        return f"the log starts at offset {first:,}, and there is no checkpoint for the earlier records"
    path = files.checkpoints[-1].path if files.checkpoints else files.segments[0].path
    return (
        f"{path.name} is empty, corrupt or unreadable. Use the metadata log of another controller or broker"
    )


def _load_checkpoint(image: MetadataImage, checkpoint: Checkpoint) -> None:
    """Load a checkpoint into `image`. Raises `CorruptLogBatchError` if the checkpoint is incomplete."""
    reader = SnapshotReader()
    for batch in reader.read(read_file(checkpoint.path)):
        run_steps_sync(image.load_batch(batch))
    if not reader.is_complete:
        raise CorruptLogBatchError(0, "the checkpoint is truncated")


def _read_creation_time(checkpoint: Checkpoint) -> float | None:
    """Return the time at which a checkpoint was created, or None if it cannot be read."""
    try:
        return next(
            (batch.timestamp_ms / 1000 for batch in SnapshotReader().read(read_file(checkpoint.path))), None
        )
    except CorruptLogBatchError, ConfigError:
        return None
