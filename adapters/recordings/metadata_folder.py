"""Plays a `__cluster_metadata-0` directory as a tape, starting from the oldest available state.

The directory is only read, and may be in use. Records appended during playback are not seen. Nothing in it says
which records are committed, so the last records of a copy may be ones that the cluster discarded.

A segment, `<base offset, 20 digits>.log`, holds consecutive batches of the log. A checkpoint, `<end offset, 20
digits>-<epoch, 10 digits>.checkpoint`, is a snapshot of the state below its end offset.

`00000000000000000000-0000000000.checkpoint` holds the records that the cluster was formatted with, and is not a
state of the cluster. Files that end in `.part` or `.deleted` are incomplete. Source:
`kafka.raft.KafkaMetadataLog` and `org.apache.kafka.snapshot.Snapshots`.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Generator, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

from ktui.adapters.cluster.events import ClusterIdentified, SourceName, Stamp
from ktui.adapters.cluster.reducer_memory import ReducerCheckpoint
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.metadata_log.decoding.batches import CorruptLogBatchError, LogBatch
from ktui.adapters.metadata_log.image import MetadataImage
from ktui.adapters.recordings.documents import ChapterState, DataLossStep, EventsStep, SourceHealth, Step
from ktui.adapters.recordings.metadata_files import (
    Checkpoint,
    MetadataFiles,
    Segment,
    find_files,
    iter_batches,
    read_file,
    scan_segment,
)
from ktui.adapters.recordings.rates_state import RatesState

PROGRAM: Final = "kafka"


class _StartPoint(NamedTuple):
    """A point at which playback can start: a checkpoint, or an empty cluster if `checkpoint` is None."""

    at: float
    offset: int
    checkpoint: Checkpoint | None


class MetadataLogTape:
    """A tape that plays the segments and checkpoints in a KRaft metadata log directory.

    Raises ConfigError if the directory has no metadata log, or if no part of the log can be played.
    """

    def __init__(self, folder: Path) -> None:
        self._files = find_files(folder)
        self._corruption: dict[int, str] = {}
        """The corruption messages, by log offset."""
        self._is_cut_short = False
        self._last_offset = -1
        self._first_at = self._ends_at = 0.0
        self._starts = self._find_start_points(self._files)
        if not self._starts:
            raise ConfigError(
                f"{folder}: the log starts at offset {self._files.segments[0].base_offset:,}, and there is no "
                "checkpoint for the earlier records"
            )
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
        if not self._corruption:
            return None
        return f"{self._files.folder}: " + "; ".join(
            self._corruption[offset] for offset in sorted(self._corruption)
        )

    @property
    def is_damaged(self) -> bool:
        """Return whether more is lost than a final batch that was still being written."""
        return any(offset <= self._last_offset for offset in self._corruption)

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
        """Scan the batch headers of all segments, and return the points at which playback can start.

        The scan also records the time range and the last offset of the log.
        """
        ends = {checkpoint.end_offset for checkpoint in files.checkpoints}
        marks: dict[int, float] = {}
        for segment in files.segments:
            span = scan_segment(read_file(segment.path), ends)
            if span.last_offset < 0:
                continue
            self._first_at = self._first_at or span.first_at
            marks |= {end: max(at, self._ends_at) for end, at in span.marks.items()}
            self._last_offset, self._ends_at = span.last_offset, max(self._ends_at, span.last_at)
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
        at, offset = start.at, start.offset
        for segment in self._segments_from(offset):
            try:
                for batch in iter_batches(read_file(segment.path), offset):
                    if batch.base_offset > offset:
                        raise CorruptLogBatchError(
                            0, f"offsets {offset:,} to {batch.base_offset - 1:,} are missing"
                        )
                    at, offset = max(at, batch.timestamp_ms / 1000), batch.last_offset + 1
                    events = image.apply_batch(batch, seen_at=at)
                    if events:
                        yield EventsStep(at, events)
            except CorruptLogBatchError as damage:
                yield self._record_corruption(offset, at, f"{segment.path.name}: {damage}")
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

    def _record_corruption(self, offset: int, at: float, reason: str) -> DataLossStep:
        """Record corruption at `offset`, and return the step that reports it."""
        timestamp = datetime.fromtimestamp(at, UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
        self._corruption[offset] = f"corrupt at offset {offset:,}, after {timestamp}: {reason}"
        return DataLossStep(
            at, f"the metadata log is corrupt at offset {offset:,}; changes after {timestamp} are lost"
        )


def _load_checkpoint(image: MetadataImage, checkpoint: Checkpoint) -> None:
    """Load a checkpoint into `image`. Raises `CorruptLogBatchError` if the checkpoint is incomplete."""
    last: LogBatch | None = None
    for last in iter_batches(read_file(checkpoint.path), 0):
        run_steps_sync(image.load_batch(last))
    if last is None or not last.is_control:
        raise CorruptLogBatchError(0, "the checkpoint is truncated")


def _read_creation_time(checkpoint: Checkpoint) -> float | None:
    """Return the time at which a checkpoint was created, or None if it cannot be read."""
    try:
        return next(
            (batch.timestamp_ms / 1000 for batch in iter_batches(read_file(checkpoint.path), 0)), None
        )
    except (CorruptLogBatchError, ConfigError):
        return None
