"""The folder that a recorder writes for weeks: a new file each hour, and old ones go."""

from __future__ import annotations

import errno
import fcntl
import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.recordings.folders.files import Named, files_in, is_own, name_for
from ktui.adapters.recordings.folders.places import leave_note
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.writer import RecordingFile
from ktui.frozen import frozen

FILE_S: Final = 3_600
LEAST_FILES: Final = 10
"""A file takes at most a tenth of the limit, so that deleting one loses little."""
_LEAST_STATES: Final = 3
"""A file may grow to this many times its first state, however small the limit is."""
_FILE_MODE: Final = 0o640
_FOLDER_MODE: Final = 0o750
"""A watcher runs as its own user, and the members of its group may read."""


@frozen
class Keeping:
    """What is kept of one cluster; the limit that is reached first holds."""

    seconds: float = 14 * 86_400.0
    bytes: int = 5_000_000_000


class RecordingFolder:
    """Appends frames to its newest file. One writer at a time: the folder is locked while it is open."""

    cluster_id: str | None = None
    """Any: when a cluster is made anew under the same name, recording goes on."""

    def __init__(self, path: Path, keeping: Keeping) -> None:
        """It is made where there is none. ConfigError, with a sentence, when it cannot be written."""
        self.path, self.keeping = path, keeping
        self.limit_bytes = keeping.bytes
        self._file: RecordingFile | None = None
        self._name_at = 0
        """Of the newest file."""
        self._hour = 0
        self._others_bytes = 0
        try:
            self._lock: int | None = _locked(path)
            files = files_in(path)
        except BlockingIOError:
            raise ConfigError(f"{path} is being written by another recorder") from None
        except FileExistsError:
            raise ConfigError(f"{path} is not a directory") from None
        except OSError as error:
            raise ConfigError(f"{path}: {error.strerror or error}") from error
        self.earlier_ends_at = _end_of(files)
        self._name_at = files[-1].at if files else 0
        self._others_bytes = sum(_size(each.path) for each in files)

    @property
    def size(self) -> int:
        """Bytes of all its recordings."""
        return self._others_bytes + (0 if self._file is None else self._file.size)

    @property
    def chapter_bytes(self) -> int:
        return 0 if self._file is None else self._file.chapter_bytes

    @property
    def state_bytes(self) -> int:
        return 0 if self._file is None else self._file.state_bytes

    def announce(self, name: str) -> None:
        """Consoles of this user find it by this name from now on."""
        leave_note(name, self.path)

    def needs_chapter(self, at: float) -> bool:
        """Whether another file has to begin: also where somebody has deleted this one."""
        file = self._file
        if file is None or at // FILE_S != self._hour or not file.path.exists():
            return True
        return file.size > max(self.limit_bytes / LEAST_FILES, _LEAST_STATES * file.state_bytes)

    def make_room(self, at: float) -> int:
        """Delete what is too old, and what leaves no room for one more file; returns how many bytes went."""
        if not self.needs_chapter(at) or not self.path.exists():
            return 0
        files = [each for each in files_in(self.path) if is_own(each.path)]
        sizes = [_size(each.path) for each in files]
        room, total = self.limit_bytes * (1 - 1 / LEAST_FILES), sum(sizes)
        for each, size, age_s in zip(files[:-1], sizes, self._ages_s(files, at), strict=False):
            if total <= room and age_s < self.keeping.seconds:
                break
            each.path.unlink(missing_ok=True)
            total -= size
        return sum(sizes) - total

    def _ages_s(self, files: list[Named], at: float) -> list[float]:
        """Since the hour of each ended. A hole counts for a tenth of the limit at most: the clock may have jumped."""
        ages, skipped_s, next_at = [], 0.0, at
        for each in reversed(files):
            ends_at = (each.at // FILE_S + 1) * FILE_S
            skipped_s += max(0.0, next_at - ends_at - self.keeping.seconds / LEAST_FILES)
            ages.append(at - ends_at - skipped_s)
            next_at = each.at
        return ages[::-1]

    def begin_chapter(self, at: float, payload: bytes, *, begins_anew: bool) -> None:
        """Write a state, in a new file where it is time for one. OSError leaves the folder as it was."""
        if self._file is not None and not self.needs_chapter(at):
            self._file.begin_chapter(at, payload, begins_anew=begins_anew)
            return
        self._end_file()
        lock = self._held_lock()
        self._others_bytes = sum(_size(each.path) for each in files_in(self.path))
        name_at = max(int(at), self._name_at + 1)
        path = self.path / name_for(name_at)
        try:
            file = RecordingFile(path, limit_bytes=self.limit_bytes, mode=_FILE_MODE)
        except ConfigError as error:
            raise OSError(errno.EIO, str(error)) from error
        try:
            file.begin_chapter(at, payload, begins_anew=begins_anew)
        except OSError:
            file.close()
            raise
        self._file, self._name_at, self._hour = file, name_at, int(at // FILE_S)
        with suppress(OSError):  # not every file system does this for a folder
            os.fsync(lock)

    def _held_lock(self) -> int:
        """Somebody may have deleted the folder to make room."""
        held = self._lock
        if held is not None and self.path.exists() and os.path.samestat(os.fstat(held), self.path.stat()):
            return held
        self._unlock()
        self._lock = _locked(self.path)
        return self._lock

    def add(self, at: float, payload: bytes, *, is_routine: bool = False) -> None:
        """Write steps; a chapter has begun."""
        assert self._file is not None
        self._file.add(at, payload, is_routine=is_routine)

    def sync(self) -> None:
        if self._file is not None:
            self._file.sync()

    def _end_file(self) -> None:
        file, self._file = self._file, None
        if file is not None:
            self._others_bytes += file.size
            try:
                file.sync()
            finally:
                file.close()

    def _unlock(self) -> None:
        lock, self._lock = self._lock, None
        if lock is not None:
            os.close(lock)

    def close(self) -> None:
        try:
            self._end_file()
        finally:
            self._unlock()


def _locked(folder: Path) -> int:
    """BlockingIOError while another recorder holds the lock."""
    folder.parent.mkdir(mode=_FOLDER_MODE, parents=True, exist_ok=True)
    folder.mkdir(mode=_FOLDER_MODE, exist_ok=True)
    if not os.access(folder, os.W_OK | os.X_OK):
        raise PermissionError(errno.EACCES, "the directory is not writable")
    lock = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        os.close(lock)
        raise
    return lock


def _size(path: Path) -> int:
    try:
        return path.stat().st_size
    except FileNotFoundError:
        return 0


def _end_of(files: list[Named]) -> float | None:
    """When the newest readable file ends."""
    for each in reversed(files):
        with suppress(ConfigError):
            return Recording(each.path).ends_at
    return None
