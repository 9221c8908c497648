"""The writer for a recording directory. It starts a new file every hour and deletes old files."""

import errno
import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.file_lock import lock_now
from ktui.adapters.recordings.directories.files import (
    TimestampedFile,
    is_recorder_file,
    list_recordings,
    recording_file_name,
)
from ktui.adapters.recordings.directories.locations import register_directory
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.writer import RecordingFile
from ktui.frozen import frozen

FILE_DURATION_S: Final = 3_600
MIN_FILES: Final = 10
"""The minimum number of files that share the size limit, so that deleting one loses little."""
_MIN_STATES_PER_FILE: Final = 3
"""A file may grow to this multiple of its state's size, however small the limit is."""
_FILE_MODE: Final = 0o640
_DIRECTORY_MODE: Final = 0o750
"""The directory is group-readable, because `ktui watch` runs as its own user."""


@frozen
class RecordingRetention:
    """The age and size limits for one cluster's recordings. The limit that is reached first applies."""

    seconds: float = 14 * 86_400.0
    bytes: int = 5_000_000_000


class RecordingDirectory:
    """A store that appends frames to hourly files in a directory, which is locked against other writers while open."""

    cluster_id: str | None = None
    """Always None, so that recording continues when a cluster is recreated under the same name."""

    def __init__(self, path: Path, keeping: RecordingRetention) -> None:
        """Create the directory if necessary, and lock it. Raises ConfigError if it cannot be written."""
        self.path = path
        self.keeping = keeping
        self.limit_bytes = keeping.bytes
        self._file: RecordingFile | None = None
        self._name_at = 0
        """The timestamp in the name of the newest file."""
        self._hour = 0
        self._others_bytes = 0
        try:
            self._lock: int | None = _lock_directory(path)
            files = list_recordings(path)
        except BlockingIOError:
            raise ConfigError(f"{path} is being written by another recorder") from None
        except FileExistsError:
            raise ConfigError(f"{path} is not a directory") from None
        except OSError as error:
            raise ConfigError(f"{path}: {error.strerror or error}") from error
        self.earlier_ends_at = _read_end_time(files)
        self._name_at = files[-1].at if files else 0
        self._others_bytes = sum(_file_size(entry.path) for entry in files)

    @property
    def size(self) -> int:
        """Return the total size of all recordings in bytes."""
        return self._others_bytes + (0 if self._file is None else self._file.size)

    @property
    def chapter_bytes(self) -> int:
        return 0 if self._file is None else self._file.chapter_bytes

    @property
    def state_bytes(self) -> int:
        return 0 if self._file is None else self._file.state_bytes

    def announce(self, name: str) -> None:
        """Register the directory so that this user's consoles can find it by the cluster's name."""
        register_directory(name, self.path)

    def needs_chapter(self, at: float) -> bool:
        """Return whether a new file must start, because the hour has ended or the current file is full or missing."""
        file = self._file
        if file is None or at // FILE_DURATION_S != self._hour or not file.path.exists():
            return True
        return file.size > max(self.limit_bytes / MIN_FILES, _MIN_STATES_PER_FILE * file.state_bytes)

    def free_space(self, at: float) -> int:
        """Delete expired files, and enough old files to fit one more. Return the number of bytes freed."""
        if not self.needs_chapter(at) or not self.path.exists():
            return 0
        files = [entry for entry in list_recordings(self.path) if is_recorder_file(entry.path)]
        sizes = [_file_size(entry.path) for entry in files]
        budget_bytes = self.limit_bytes * (1 - 1 / MIN_FILES)
        total = sum(sizes)
        for entry, size, age_s in zip(files[:-1], sizes, self._file_ages_s(files, at), strict=False):
            if total <= budget_bytes and age_s < self.keeping.seconds:
                break
            entry.path.unlink(missing_ok=True)
            total -= size
        return sum(sizes) - total

    def _file_ages_s(self, files: list[TimestampedFile], at: float) -> list[float]:
        """Return the seconds since the end of each file's hour.

        A gap between files counts for at most a tenth of the retention time, because the clock may have jumped.
        """
        ages = []
        skipped_s = 0.0
        next_at = at
        for entry in reversed(files):
            ends_at = (entry.at // FILE_DURATION_S + 1) * FILE_DURATION_S
            skipped_s += max(0.0, next_at - ends_at - self.keeping.seconds / MIN_FILES)
            ages.append(at - ends_at - skipped_s)
            next_at = entry.at
        return ages[::-1]

    def begin_chapter(self, at: float, payload: bytes, *, follows_gap: bool) -> None:
        """Write a STATE frame, in a new file if one is due. On OSError, the directory is left unchanged."""
        if self._file is not None and not self.needs_chapter(at):
            self._file.begin_chapter(at, payload, follows_gap=follows_gap)
            return
        self._close_file()
        lock = self._ensure_locked()
        self._others_bytes = sum(_file_size(entry.path) for entry in list_recordings(self.path))
        name_at = max(int(at), self._name_at + 1)
        path = self.path / recording_file_name(name_at)
        try:
            file = RecordingFile(path, limit_bytes=self.limit_bytes, mode=_FILE_MODE)
        except ConfigError as error:
            raise OSError(errno.EIO, str(error)) from error
        try:
            file.begin_chapter(at, payload, follows_gap=follows_gap)
        except OSError:
            file.close()
            raise
        self._file = file
        self._name_at = name_at
        self._hour = int(at // FILE_DURATION_S)
        with suppress(OSError):  # not every file system can sync a directory
            os.fsync(lock)

    def _ensure_locked(self) -> int:
        """Return the descriptor of the locked directory, recreating the directory if it was deleted to free space."""
        held = self._lock
        if held is not None and self.path.exists() and os.path.samestat(os.fstat(held), self.path.stat()):
            return held
        self._unlock()
        self._lock = _lock_directory(self.path)
        return self._lock

    def add(self, at: float, payload: bytes, *, is_routine: bool = False) -> None:
        """Append a STEPS frame to the current file. A chapter must have been started."""
        assert self._file is not None
        self._file.add(at, payload, is_routine=is_routine)

    def sync(self) -> None:
        """Flush the current file to disk, if there is one."""
        if self._file is not None:
            self._file.sync()

    def _close_file(self) -> None:
        """Sync and close the current file, if there is one."""
        file = self._file
        self._file = None
        if file is not None:
            self._others_bytes += file.size
            try:
                file.sync()
            finally:
                file.close()

    def _unlock(self) -> None:
        lock = self._lock
        self._lock = None
        if lock is not None:
            os.close(lock)

    def close(self) -> None:
        """Close the current file and release the lock on the directory."""
        try:
            self._close_file()
        finally:
            self._unlock()


def _lock_directory(directory: Path) -> int:
    """Create and lock a directory, and return its descriptor. Raises BlockingIOError if another recorder holds
    the lock.
    """
    directory.parent.mkdir(mode=_DIRECTORY_MODE, parents=True, exist_ok=True)
    directory.mkdir(mode=_DIRECTORY_MODE, exist_ok=True)
    if not os.access(directory, os.W_OK | os.X_OK):
        raise PermissionError(errno.EACCES, "the directory is not writable")
    lock = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        lock_now(lock)
    except OSError:
        os.close(lock)
        raise
    return lock


def _file_size(path: Path) -> int:
    """Return the size of a file, or 0 if it no longer exists."""
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return 0


def _read_end_time(files: list[TimestampedFile]) -> float | None:
    """Return the end time of the newest readable recording, or None if there is none."""
    for entry in reversed(files):
        with suppress(ConfigError):
            return Recording(entry.path).ends_at
    return None
