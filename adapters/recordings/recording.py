"""The reader for a recording file. It plays the intact parts and reports any corruption."""

from __future__ import annotations

import zlib
from bisect import bisect_right
from collections.abc import Generator, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from ktui.adapters.cluster.events import ClusterIdentified
from ktui.adapters.common.errors import ConfigError, ProtocolError
from ktui.adapters.recordings.documents import Broken, CaughtUp, Opening, Step, read_opening, read_steps
from ktui.adapters.recordings.frames import FRAME_HEADER_BYTES, FrameKind, frame_header, payload_of
from ktui.adapters.recordings.index import Chapter, find, map_file
from ktui.adapters.recordings.skimming.skimmer import Skimmer

MOST_RAW_BYTES: Final = 1 << 31


class Recording:
    """A recording file that is open for playback.

    Raises ConfigError if the file is not a recording or has no readable data.
    """

    def __init__(self, path: Path) -> None:
        self._buffer = map_file(path)
        self._path = path
        self.index = find(self._buffer, str(path))
        self._moments = [chapter.at for chapter in self.index.chapters]
        self._lost: dict[int, str] = {}
        """The corruption messages, by byte offset in the file."""
        if self.index.end < self.index.size:
            cut = self.index.size - self.index.end
            self._lost[self.index.end] = f"the last {cut} bytes are truncated or invalid"
        self._name: str | None = None

    @property
    def name(self) -> str:
        """Return the name of the recorded cluster. Raises ConfigError if no state can be read."""
        if self._name is None:
            opening = next((s for s in self.steps(self.begins_at) if isinstance(s, Opening)), None)
            if opening is None:
                raise ConfigError(f"{self._path} contains no readable cluster state")
            self._name = opening.name
        return self._name

    def cluster_id(self) -> str | None:
        """Return the cluster ID in the last chapter whose state can be read, or None if it is unknown."""
        for chapter in reversed(self.index.chapters):
            try:
                events = self._opening(chapter, MOST_RAW_BYTES).memory.events
            except (ProtocolError, zlib.error):
                continue
            told = (event.cluster_id for event in events if isinstance(event, ClusterIdentified))
            return next(told, None)
        return None

    @property
    def begins_at(self) -> float:
        return self.index.begins_at

    @property
    def ends_at(self) -> float:
        return self.index.ends_at

    @property
    def is_cut_short(self) -> bool:
        """Return whether the last frame is incomplete, as happens when the recorder is killed."""
        return self.index.end < self.index.size

    @property
    def damage(self) -> str | None:
        """Return a description of the corruption found so far, or None if there is none."""
        if not self._lost:
            return None
        return f"{self._path}: " + "; ".join(self._lost[place] for place in sorted(self._lost))

    @property
    def is_damaged(self) -> bool:
        """Return whether corruption other than a truncated end has been found so far."""
        return any(place != self.index.end for place in self._lost)

    def chapter_at(self, at: float) -> float:
        """Return the start time of the chapter that contains `at`, or of the first chapter if `at` is earlier."""
        return self._moments[max(0, bisect_right(self._moments, at) - 1)]

    def steps(self, chapter_at: float, in_full_at: float = 0.0) -> Iterator[Step]:
        """Yield the state of the chapter at `chapter_at` and all later steps, skimming until `in_full_at`."""
        yield from self.going_on(chapter_at, in_full_at, needs_opening=True)

    def going_on(
        self, chapter_at: float, in_full_at: float, *, needs_opening: bool
    ) -> Generator[Step, None, bool]:
        """Yield steps like `steps`, but omit the initial state unless it is needed.

        This lets playback continue from the previous file. Return whether data is lost at the end.
        """
        first = max(0, bisect_right(self._moments, chapter_at) - 1)
        chapters = self.index.chapters
        for number in range(first, len(chapters)):
            end = chapters[number + 1].offset if number + 1 < len(chapters) else self.index.end
            needs_opening = needs_opening or chapters[number].begins_anew
            needs_opening = yield from self._chapter(
                chapters[number], end, in_full_at, needs_opening=needs_opening
            )
        return needs_opening

    def _chapter(
        self, chapter: Chapter, end: int, in_full_at: float, *, needs_opening: bool
    ) -> Generator[Step, None, bool]:
        """Yield the steps of one chapter. Return True if data was lost, so that the next chapter must load its
        full state.
        """
        header = frame_header(self._buffer, chapter.offset)
        if header is None:
            return True
        if needs_opening or chapter.at == in_full_at:
            try:
                opening = self._opening(chapter, MOST_RAW_BYTES)
            except (ProtocolError, zlib.error) as error:
                yield self._broken(chapter.offset, chapter.at, f"its state cannot be read ({error})")
                return True
            yield opening if needs_opening else CaughtUp(chapter.at, opening)
        skimmer = Skimmer() if chapter.at < in_full_at else None
        return (
            yield from self._frames(
                chapter.offset + FRAME_HEADER_BYTES + header.size, end, chapter.at, skimmer
            )
        )

    def _frames(
        self, place: int, end: int, at: float, skimmer: Skimmer | None
    ) -> Generator[Step, None, bool]:
        """Yield the steps in the frames between two byte offsets, and return whether data was lost."""
        stream = zlib.decompressobj()
        while place < end:
            header = frame_header(self._buffer, place)
            payload = payload_of(self._buffer, place, header) if header is not None else None
            if header is None or payload is None or header.kind is not FrameKind.STEPS:
                yield self._broken(place, at, "a frame is corrupt")
                return True
            try:
                raw = stream.decompress(payload, MOST_RAW_BYTES)
                yield from read_steps(raw) if skimmer is None else skimmer.frame(header, raw)
            except (ProtocolError, zlib.error) as error:
                yield self._broken(place, at, str(error))
                return True
            at, place = header.at, place + FRAME_HEADER_BYTES + header.size
        yield from () if skimmer is None else skimmer.end()
        return False

    def _opening(self, chapter: Chapter, most: int) -> Opening:
        """Decompress and decode a chapter's state. Raises ProtocolError or zlib.error if it is corrupt."""
        header = frame_header(self._buffer, chapter.offset)
        payload = None if header is None else payload_of(self._buffer, chapter.offset, header)
        if payload is None:
            raise ProtocolError("its data is corrupt")
        return read_opening(chapter.at, zlib.decompressobj().decompress(payload, most))

    def _broken(self, place: int, at: float, why: str) -> Broken:
        """Record corruption at a byte offset, and return the step that reports it."""
        when = datetime.fromtimestamp(at, UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
        self._lost[place] = f"corrupt at byte {place}, after {when}: {why}"
        return Broken(at, f"the recording is corrupt at byte {place}; changes after {when} are lost")
