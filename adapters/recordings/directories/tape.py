"""Playback of all recordings in a directory as one tape. Each file is opened only when it is played."""

import shlex
from bisect import bisect_right
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.suggestions import unbroken
from ktui.adapters.recordings.directories.files import list_recordings
from ktui.adapters.recordings.documents import DataLossStep, Step
from ktui.adapters.recordings.frames import FILE_HEADER_BYTES, FRAME_HEADER_BYTES, parse_frame_header
from ktui.adapters.recordings.recording import Recording

MAX_OPEN_FILES: Final = 4
_MAX_LISTED_FILES: Final = 5


class DirectoryTape:
    """A tape that plays the recordings in a directory, as far as they were written when it was created.

    Raises ConfigError if none of them can be played.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._open_recordings: dict[Path, Recording] = {}
        self._corruption: dict[Path, str] = {}
        try:
            files = list_recordings(directory)
        except OSError as error:
            raise ConfigError(f"{directory}: {error.strerror or error}") from error
        started = [
            (at, file.path) for file in files if (at := _read_start_time(file.path, file.at)) is not None
        ]
        self._start_times = [at for at, _ in started]
        self._paths = [path for _, path in started]
        self._last = self._open_newest()

    def _open_newest(self) -> Recording:
        """Open the newest readable recording, and discard the unreadable files after it.

        A recorder may have been killed before it finished a file's first state. Raises ConfigError if no file
        is readable.
        """
        while self._paths:
            recording = self._open_recording(len(self._paths) - 1)
            if recording is not None:
                return recording
            del self._paths[-1], self._start_times[-1]
        reason = next(iter(self._corruption.values()), None)
        raise ConfigError(reason or f"{self._directory} contains no recording")

    @property
    def name(self) -> str:
        return self._last.name

    @property
    def begins_at(self) -> float:
        return self._start_times[0]

    @property
    def ends_at(self) -> float:
        return self._last.ends_at

    @property
    def damage(self) -> str | None:
        """Return a description of the corrupt files found so far, or None if there are none.

        A truncated end does not count, because a file that is still being written ends that way.
        """
        for path, recording in self._open_recordings.items():
            self._record_damage(path, recording)
        messages = [self._corruption[path] for path in sorted(self._corruption)]
        omitted = len(messages) - _MAX_LISTED_FILES
        more = [counted(omitted, "more file")] if omitted > 0 else []
        return "; ".join(messages[:_MAX_LISTED_FILES] + more) or None

    @property
    def is_damaged(self) -> bool:
        return self.damage is not None

    def chapter_at(self, at: float) -> float:
        """Return the start time of the chapter at `at`, falling back to earlier files if its file is unreadable."""
        for index in range(self._file_index_at(at), -1, -1):
            if (recording := self._open_recording(index)) is not None:
                return recording.chapter_at(at)
        return self.begins_at

    def steps(self, chapter_at: float, in_full_at: float = 0.0) -> Iterator[Step]:
        """Yield the steps of all files from the chapter at `chapter_at`, skimming until `in_full_at`."""
        previous_ends_at: float | None = None
        """The end time of the previous file, if it was intact. The next file starts then, unless data is missing."""
        for index in range(self._file_index_at(chapter_at), len(self._paths)):
            recording = self._open_recording(index)
            if recording is None:
                previous_ends_at = None
                yield DataLossStep(self._start_times[index], f"{self._paths[index].name} cannot be read")
                continue
            is_lost = yield from recording.continue_steps(
                chapter_at, in_full_at, needs_opening=previous_ends_at != recording.begins_at
            )
            previous_ends_at = None if is_lost else recording.ends_at

    def _file_index_at(self, at: float) -> int:
        """Return the index of the last file that starts at or before `at`, or 0 if there is none."""
        return max(0, bisect_right(self._start_times, at) - 1)

    def _open_recording(self, index: int) -> Recording | None:
        """Open the file at `index` through an LRU cache, or return None if it is unreadable or has been deleted."""
        path = self._paths[index]
        try:
            recording = self._open_recordings.pop(path, None) or Recording(path)
        except ConfigError as error:
            self._corruption[path] = str(error)
            return None
        self._open_recordings[path] = recording
        if len(self._open_recordings) > MAX_OPEN_FILES:
            oldest = next(iter(self._open_recordings))
            self._record_damage(oldest, self._open_recordings.pop(oldest))
        return recording

    def _record_damage(self, path: Path, recording: Recording) -> None:
        """Save a recording's corruption message, if it has one."""
        if recording.is_damaged and recording.damage is not None:
            self._corruption[path] = recording.damage


def _read_start_time(path: Path, named_at: float) -> float | None:
    """Return the start time of a recording, or None if its first frame is not complete yet.

    Fall back to `named_at`, the time in the file name, if the first frame's header is unreadable.
    """
    try:
        with path.open("rb") as file:
            head = file.read(FILE_HEADER_BYTES + FRAME_HEADER_BYTES)
            size = file.seek(0, 2)
    except OSError:
        return named_at
    header = parse_frame_header(head, FILE_HEADER_BYTES)
    if size < FILE_HEADER_BYTES + FRAME_HEADER_BYTES + (0 if header is None else header.size):
        return None
    return named_at if header is None else header.at


def open_directory_tape(directory: Path) -> DirectoryTape:
    """Open the recordings in `directory`, or in its only subdirectory that has any.

    Raises ConfigError if there are no recordings, or if several clusters are recorded there.
    """
    try:
        subdirectories = (
            [] if list_recordings(directory) else sorted(filter(_has_recordings, directory.iterdir()))
        )
        is_empty = not subdirectories and not list_recordings(directory)
    except OSError as error:
        raise ConfigError(f"{directory}: {error.strerror or error}") from error
    if is_empty:
        command = unbroken(f"ktui replay --metadata-log {shlex.quote(str(directory))}")
        raise ConfigError(
            f"{directory} is a directory with no recording; to replay a metadata log, run {command}"
        )
    if len(subdirectories) > 1:
        names = ", ".join(path.name for path in subdirectories)
        command = unbroken(f"ktui replay {shlex.quote(str(subdirectories[0]))}")
        raise ConfigError(
            f"{directory} contains recordings of several clusters ({names}); choose one, for example with {command}"
        )
    return DirectoryTape(subdirectories[0] if subdirectories else directory)


def _has_recordings(path: Path) -> bool:
    """Return whether `path` is a readable directory that contains a recording."""
    try:
        return bool(list_recordings(path))
    except OSError:
        return False
