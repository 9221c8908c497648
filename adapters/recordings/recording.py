"""The reader for a recording file. It plays the intact parts and reports any corruption."""

import zlib
from bisect import bisect_right
from collections.abc import Generator, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from ktui.adapters.cluster.events import ClusterIdentified
from ktui.adapters.common.errors import ConfigError, ProtocolError
from ktui.adapters.recordings.documents import (
    CatchUpStep,
    ChapterState,
    DataLossStep,
    Step,
    decode_chapter_state,
    decode_steps,
)
from ktui.adapters.recordings.frames import FRAME_HEADER_BYTES, FrameKind, parse_frame_header, read_payload
from ktui.adapters.recordings.index import Chapter, build_index, map_file
from ktui.adapters.recordings.skimming.skimmer import Skimmer

MAX_DECOMPRESSED_BYTES: Final = 1 << 31


class Recording:
    """A recording file that is open for playback.

    Raises ConfigError if the file is not a recording or has no readable data.
    """

    def __init__(self, path: Path) -> None:
        self._buffer = map_file(path)
        self._path = path
        self.index = build_index(self._buffer, str(path))
        self._chapter_times = [chapter.at for chapter in self.index.chapters]
        self._corruption: dict[int, str] = {}
        """The corruption messages, by byte offset in the file."""
        if self.index.end < self.index.size:
            cut = self.index.size - self.index.end
            self._corruption[self.index.end] = f"the last {cut} bytes are truncated or invalid"
        self._name: str | None = None

    @property
    def name(self) -> str:
        """Return the name of the recorded cluster. Raises ConfigError if no state can be read."""
        if self._name is None:
            opening = next((s for s in self.steps(self.begins_at) if isinstance(s, ChapterState)), None)
            if opening is None:
                raise ConfigError(f"{self._path} contains no readable cluster state")
            self._name = opening.name
        return self._name

    def cluster_id(self) -> str | None:
        """Return the cluster ID in the last chapter whose state can be read, or None if it is unknown."""
        for chapter in reversed(self.index.chapters):
            try:
                events = self._read_chapter_state(chapter, MAX_DECOMPRESSED_BYTES).memory.events
            except ProtocolError, zlib.error:
                continue
            cluster_ids = (event.cluster_id for event in events if isinstance(event, ClusterIdentified))
            return next(cluster_ids, None)
        return None

    @property
    def begins_at(self) -> float:
        return self.index.begins_at

    @property
    def ends_at(self) -> float:
        return self.index.ends_at

    @property
    def is_truncated(self) -> bool:
        """Return whether the last frame is incomplete, as happens when the recorder is killed."""
        return self.index.end < self.index.size

    @property
    def damage(self) -> str | None:
        """Return a description of the corruption found so far, or None if there is none."""
        if not self._corruption:
            return None
        return f"{self._path}: " + "; ".join(
            self._corruption[position] for position in sorted(self._corruption)
        )

    @property
    def is_damaged(self) -> bool:
        """Return whether corruption other than a truncated end has been found so far."""
        return any(position != self.index.end for position in self._corruption)

    def chapter_at(self, at: float) -> float:
        """Return the start time of the chapter that contains `at`, or of the first chapter if `at` is earlier."""
        return self._chapter_times[max(0, bisect_right(self._chapter_times, at) - 1)]

    def steps(self, chapter_at: float, in_full_at: float = 0.0) -> Iterator[Step]:
        """Yield the state of the chapter at `chapter_at` and all later steps, skimming until `in_full_at`."""
        yield from self.continue_steps(chapter_at, in_full_at, needs_opening=True)

    def continue_steps(
        self, chapter_at: float, in_full_at: float, *, needs_opening: bool
    ) -> Generator[Step, None, bool]:
        """Yield steps like `steps`, but omit the initial state unless it is needed.

        This lets playback continue from the previous file. Return whether data is lost at the end.
        """
        first = max(0, bisect_right(self._chapter_times, chapter_at) - 1)
        chapters = self.index.chapters
        for index in range(first, len(chapters)):
            end = chapters[index + 1].offset if index + 1 < len(chapters) else self.index.end
            needs_opening = needs_opening or chapters[index].follows_gap
            needs_opening = yield from self._chapter_steps(
                chapters[index], end, in_full_at, needs_opening=needs_opening
            )
        return needs_opening

    def _chapter_steps(
        self, chapter: Chapter, end: int, in_full_at: float, *, needs_opening: bool
    ) -> Generator[Step, None, bool]:
        """Yield the steps of one chapter. Return True if data was lost, so that the next chapter must load its
        full state.
        """
        header = parse_frame_header(self._buffer, chapter.offset)
        if header is None:
            return True
        if needs_opening or chapter.at == in_full_at:
            try:
                opening = self._read_chapter_state(chapter, MAX_DECOMPRESSED_BYTES)
            except (ProtocolError, zlib.error) as error:
                yield self._record_corruption(
                    chapter.offset, chapter.at, f"the chapter's state cannot be read ({error})"
                )
                return True
            yield opening if needs_opening else CatchUpStep(chapter.at, opening)
        skimmer = Skimmer() if chapter.at < in_full_at else None
        return (
            yield from self._frame_steps(
                chapter.offset + FRAME_HEADER_BYTES + header.size, end, chapter.at, skimmer
            )
        )

    def _frame_steps(
        self, position: int, end: int, at: float, skimmer: Skimmer | None
    ) -> Generator[Step, None, bool]:
        """Yield the steps in the frames between two byte offsets, and return whether data was lost."""
        stream = zlib.decompressobj()
        while position < end:
            header = parse_frame_header(self._buffer, position)
            payload = read_payload(self._buffer, position, header) if header is not None else None
            if header is None or payload is None or header.kind is not FrameKind.STEPS:
                yield self._record_corruption(position, at, "a frame is corrupt")
                return True
            try:
                raw = stream.decompress(payload, MAX_DECOMPRESSED_BYTES)
                yield from decode_steps(raw) if skimmer is None else skimmer.skim_frame(header, raw)
            except (ProtocolError, zlib.error) as error:
                yield self._record_corruption(position, at, str(error))
                return True
            at = header.at
            position = position + FRAME_HEADER_BYTES + header.size
        yield from () if skimmer is None else skimmer.flush()
        return False

    def _read_chapter_state(self, chapter: Chapter, max_bytes: int) -> ChapterState:
        """Decompress and decode a chapter's state. Raises ProtocolError or zlib.error if it is corrupt."""
        header = parse_frame_header(self._buffer, chapter.offset)
        payload = None if header is None else read_payload(self._buffer, chapter.offset, header)
        if payload is None:
            raise ProtocolError("the frame is corrupt")
        return decode_chapter_state(chapter.at, zlib.decompressobj().decompress(payload, max_bytes))

    def _record_corruption(self, position: int, at: float, reason: str) -> DataLossStep:
        """Record corruption at a byte offset, and return the step that reports it."""
        timestamp = datetime.fromtimestamp(at, UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
        self._corruption[position] = f"corrupt at byte {position}, after {timestamp}: {reason}"
        return DataLossStep(
            at, f"the recording is corrupt at byte {position}; changes after {timestamp} are lost"
        )
