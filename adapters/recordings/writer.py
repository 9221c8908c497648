"""The writer for a recording file. The file is bounded in size, and stays valid if the process is killed."""

import errno
import os
import shutil
import zlib
from pathlib import Path
from typing import BinaryIO, Final, Protocol

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.file_lock import lock_now
from ktui.adapters.recordings.frames import FILE_HEADER_BYTES, FrameKind, encode_frame, file_header
from ktui.adapters.recordings.index import ChapterIndex
from ktui.adapters.recordings.recording import Recording

COMPRESSION_LEVEL: Final = 6
RETAINED_FRACTION: Final = 0.75
"""The fraction of the size limit that is retained when the oldest chapters are dropped."""


class RecordingStore(Protocol):
    """The destination of a recorder: a file or a directory of files. Failed writes raise OSError."""

    path: Path
    limit_bytes: int
    cluster_id: str | None
    """The ID of the only cluster that may be recorded in this store, or None to allow any."""

    @property
    def earlier_ends_at(self) -> float | None:
        """Return the end time of the data that the store held when it was opened, or None if it was empty."""

    @property
    def size(self) -> int:
        """Return the total size in bytes."""

    @property
    def chapter_bytes(self) -> int:
        """Return the size of the current chapter, including its state."""

    @property
    def state_bytes(self) -> int:
        """Return the size of the current chapter's STATE frame."""

    def announce(self, name: str) -> None:
        """Register the recording so that consoles can find it by the cluster's name."""

    def needs_chapter(self, at: float) -> bool:
        """Return whether a new chapter must start now, however short the current one is."""

    def free_space(self, at: float) -> int:
        """Delete old data before a new chapter starts, and return the number of bytes freed."""

    def begin_chapter(self, at: float, payload: bytes, *, follows_gap: bool) -> None:
        """Start a chapter by writing a STATE frame. `follows_gap` means that it does not continue the previous one."""

    def add(self, at: float, payload: bytes, *, is_routine: bool = False) -> None:
        """Append a STEPS frame to the current chapter."""

    def sync(self) -> None:
        """Flush the written frames to disk."""

    def close(self) -> None: ...


class RecordingFile:
    """A store that appends frames to a single file. The file is locked against other writers while it is open."""

    def __init__(self, path: Path, *, limit_bytes: int, mode: int = 0o600) -> None:
        """Create the file, or open an existing recording to append to it.

        Raises ConfigError for any other file, and leaves that file unchanged.
        """
        self.path = path
        self.limit_bytes = limit_bytes
        self._mode = mode
        self.earlier: ChapterIndex | None = None
        """The index of the data that the file held when it was opened."""
        self.cluster_id: str | None = None
        """The ID of the cluster in the existing data, or None if it is unknown."""
        self._file = self._open_and_lock()
        self._chapters: list[int] = []
        """The byte offsets at which the chapters start."""
        self._stream = zlib.compressobj(COMPRESSION_LEVEL)
        self.chapter_bytes = 0
        self.state_bytes = 0
        """The size of the last chapter's state. `chapter_bytes` is the size of that whole chapter."""
        self._closed_size = 0
        self._prepare_for_append()

    def _open_and_lock(self) -> BinaryIO:
        """Open or create the file and lock it. Raises ConfigError if that fails."""
        exists = self.path.exists()
        if exists and not self.path.is_file():
            raise ConfigError(f"{self.path} is not a file")
        try:
            file = self.path.open("r+b" if exists else "x+b", buffering=0)
        except OSError as error:
            raise ConfigError(f"{self.path}: {error.strerror or error}") from error
        return _lock_file(file, self.path)

    def _prepare_for_append(self) -> None:
        """Write the header to an empty file, or index an existing recording and seek to the end of its valid data."""
        size = self._file.seek(0, os.SEEK_END)
        if not size:
            try:
                self.path.chmod(self._mode)
                self._append(file_header())
            except OSError as error:
                self.close()
                raise ConfigError(f"{self.path}: {error.strerror or error}") from error
            return
        try:
            recording = Recording(self.path)
            self.cluster_id = recording.cluster_id()
        except ConfigError as error:
            self._file.close()
            raise ConfigError(f"{error}. The file was not modified; choose another file") from error
        # Keep only the index. The recording's memory map would hold on to the file's data after it is dropped.
        self.earlier = recording.index
        self._chapters = [chapter.offset for chapter in self.earlier.chapters]
        # Remove a frame that a kill left incomplete, so that new frames directly follow valid data.
        self._file.truncate(self.earlier.end)
        self._file.seek(0, os.SEEK_END)

    @property
    def size(self) -> int:
        """Return the file size in bytes, or its final size once the file is closed."""
        return self._closed_size if self._file.closed else self._file.tell()

    @property
    def earlier_ends_at(self) -> float | None:
        """Return the end time of the data that the file held when it was opened, or None if it was empty."""
        return None if self.earlier is None else self.earlier.ends_at

    def announce(self, name: str) -> None:
        """Do nothing, because a single file is replayed by its path."""

    def needs_chapter(self, at: float) -> bool:
        """Return False, because a single file never forces a new chapter."""
        return False

    def free_space(self, at: float) -> int:
        """Drop the oldest chapters if the file is over its limit, and return the number of bytes freed.

        Raises OSError if the disk has too little space for the rewrite.
        """
        return self.drop_oldest() if self.is_full else 0

    def begin_chapter(self, at: float, payload: bytes, *, follows_gap: bool) -> None:
        """Write the STATE frame on which the following steps build. On OSError, the file is left unchanged."""
        self._stream = zlib.compressobj(COMPRESSION_LEVEL)
        start = self.size
        back = start - self._chapters[-1] if self._chapters else 0
        data = zlib.compress(payload, COMPRESSION_LEVEL if len(payload) < 1 << 20 else 1)
        self._append(encode_frame(FrameKind.STATE, at, data, back=back, follows_gap=follows_gap))
        self._chapters.append(start)
        self.chapter_bytes = self.state_bytes = self.size - start
        os.fsync(self._file.fileno())

    def add(self, at: float, payload: bytes, *, is_routine: bool = False) -> None:
        """Append a STEPS frame. On OSError, the file is left unchanged, but a new chapter must start next."""
        data = self._stream.compress(payload) + self._stream.flush(zlib.Z_SYNC_FLUSH)
        frame_bytes = encode_frame(
            FrameKind.STEPS, at, data, back=self.size - self._chapters[-1], is_routine=is_routine
        )
        self._append(frame_bytes)
        self.chapter_bytes += len(frame_bytes)

    def _append(self, data: bytes) -> None:
        """Append bytes to the file, and roll back a partial write on OSError."""
        start = self.size
        try:
            _write_all(self._file, data)
        except OSError:
            self._file.seek(start)
            self._file.truncate(start)
            raise

    @property
    def is_full(self) -> bool:
        """Return whether the file is over its size limit and has an older chapter to drop."""
        return self.size > self.limit_bytes and len(self._chapters) > 1

    def drop_oldest(self) -> int:
        """Drop the oldest chapters and return the number of bytes freed. The file stays valid throughout.

        The retained chapters are copied to a new file that replaces the old one, which briefly needs extra disk
        space. If there is too little, raise OSError and leave the file unchanged, because other programs may
        need the remaining space.
        """
        keep_from = self._first_retained_offset()
        before = self.size
        if shutil.disk_usage(self.path.parent).free < before - keep_from:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        part = self.path.with_name(self.path.name + ".part")
        target = _lock_file(part.open("w+b", buffering=0), part)
        try:
            _write_all(target, file_header())
            self._file.seek(keep_from)
            while chunk := self._file.read(1 << 20):
                _write_all(target, chunk)
            os.fsync(target.fileno())
            part.chmod(self._mode)
            part.replace(self.path)
        except OSError:
            target.close()
            part.unlink(missing_ok=True)
            self._file.seek(0, os.SEEK_END)
            raise
        self._file.close()
        self._file = target
        moved = keep_from - FILE_HEADER_BYTES
        self._chapters = [offset - moved for offset in self._chapters if offset >= keep_from]
        return before - self.size

    def _first_retained_offset(self) -> int:
        """Return the offset of the oldest chapter to retain when the file is trimmed. The last chapter is
        always retained.
        """
        budget_bytes = self.limit_bytes * RETAINED_FRACTION
        candidates = (offset for offset in self._chapters[1:] if self.size - offset <= budget_bytes)
        return next(candidates, self._chapters[-1])

    def sync(self) -> None:
        """Flush the file to disk, so that it survives a machine crash."""
        os.fsync(self._file.fileno())

    def close(self) -> None:
        """Close the file, and delete it if nothing was recorded."""
        if self._file.closed:
            return
        if self._chapters:
            self._closed_size = self.size
        else:
            self.path.unlink(missing_ok=True)
        self._file.close()


def _write_all(file: BinaryIO, data: bytes) -> None:
    """Write all of `data` to an unbuffered file.

    A buffer would retain the bytes that a full disk rejected, and write them after the frame has been
    abandoned.
    """
    remaining = memoryview(data)
    while remaining:
        remaining = remaining[file.write(remaining) :]


def _lock_file(file: BinaryIO, path: Path) -> BinaryIO:
    """Lock `file` exclusively and return it. If it is already locked, close it and raise ConfigError."""
    try:
        lock_now(file.fileno())
    except OSError as error:
        file.close()
        raise ConfigError(f"{path} is being written by another recorder") from error
    return file
