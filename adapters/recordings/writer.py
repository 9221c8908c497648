"""The file that a recorder writes: chapters of frames, bounded in size, whole whenever the writer is killed."""

from __future__ import annotations

import errno
import fcntl
import os
import shutil
import zlib
from pathlib import Path
from typing import BinaryIO, Final, Protocol

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.recordings.frames import FILE_HEADER_BYTES, FrameKind, file_header, frame
from ktui.adapters.recordings.index import ChapterIndex
from ktui.adapters.recordings.recording import Recording

LEVEL: Final = 6
KEPT_PART: Final = 0.75
"""Of the limit, when the oldest chapters are dropped."""


class Store(Protocol):
    """What a recorder writes to: a file, or a folder of them. What cannot be written is an OSError."""

    path: Path
    limit_bytes: int
    cluster_id: str | None
    """The only cluster that may be recorded there; None: any."""

    @property
    def earlier_ends_at(self) -> float | None:
        """Of what was there before; None: nothing was."""

    @property
    def size(self) -> int: ...

    @property
    def chapter_bytes(self) -> int: ...

    @property
    def state_bytes(self) -> int: ...

    def announce(self, name: str) -> None:
        """Let consoles find the recording by the name of its cluster."""

    def needs_chapter(self, at: float) -> bool:
        """Whether one has to begin now, however short the last one is."""

    def make_room(self, at: float) -> int:
        """Before a chapter begins; returns how many bytes went."""

    def begin_chapter(self, at: float, payload: bytes, *, begins_anew: bool) -> None: ...

    def add(self, at: float, payload: bytes, *, is_routine: bool = False) -> None: ...

    def sync(self) -> None: ...

    def close(self) -> None: ...


class RecordingFile:
    """Appends frames. One writer at a time: the file is locked while it is open."""

    def __init__(self, path: Path, *, limit_bytes: int, mode: int = 0o600) -> None:
        """A new file, or one to go on with. ConfigError, with a sentence, for any other; nothing of it is lost."""
        self.path = path
        self.limit_bytes = limit_bytes
        self._mode = mode
        self.earlier: ChapterIndex | None = None
        """What was there before."""
        self.cluster_id: str | None = None
        """Which cluster that was about; None: not known."""
        self._file = self._opened()
        self._chapters: list[int] = []
        """Where they begin."""
        self._stream = zlib.compressobj(LEVEL)
        self.chapter_bytes = 0
        self.state_bytes = 0
        """Of the last chapter, and of its state."""
        self._closed_size = 0
        self._begin_or_go_on()

    def _opened(self) -> BinaryIO:
        is_there = self.path.exists()
        if is_there and not self.path.is_file():
            raise ConfigError(f"{self.path} is not a file")
        try:
            file = self.path.open("r+b" if is_there else "x+b", buffering=0)
        except OSError as error:
            raise ConfigError(f"{self.path}: {error.strerror or error}") from error
        return _locked(file, self.path)

    def _begin_or_go_on(self) -> None:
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
            raise ConfigError(f"{error}; the file was not modified, so use another one") from error
        # Of the recording no more is kept: it would hold the bytes of the file when they have been dropped.
        self.earlier = recording.index
        self._chapters = [chapter.offset for chapter in self.earlier.chapters]
        # A frame that was cut short by a kill is taken off, so that what is appended follows what is whole.
        self._file.truncate(self.earlier.end)
        self._file.seek(0, os.SEEK_END)

    @property
    def size(self) -> int:
        """Bytes; when it is closed, those that stay."""
        return self._closed_size if self._file.closed else self._file.tell()

    @property
    def earlier_ends_at(self) -> float | None:
        return None if self.earlier is None else self.earlier.ends_at

    def announce(self, name: str) -> None:
        """A single file is played by its path, so no note is needed."""

    def needs_chapter(self, at: float) -> bool:
        return False

    def make_room(self, at: float) -> int:
        """It fails where the disk has no room for that."""
        return self.drop_oldest() if self.is_full else 0

    def begin_chapter(self, at: float, payload: bytes, *, begins_anew: bool) -> None:
        """Write a state; the steps that follow build on it. OSError leaves the file as it was."""
        self._stream = zlib.compressobj(LEVEL)
        start = self.size
        back = start - self._chapters[-1] if self._chapters else 0
        data = zlib.compress(payload, LEVEL if len(payload) < 1 << 20 else 1)
        self._append(frame(FrameKind.STATE, at, data, back=back, begins_anew=begins_anew))
        self._chapters.append(start)
        self.chapter_bytes = self.state_bytes = self.size - start
        os.fsync(self._file.fileno())

    def add(self, at: float, payload: bytes, *, is_routine: bool = False) -> None:
        """Write steps. OSError leaves the file as it was, but needs a new chapter next."""
        data = self._stream.compress(payload) + self._stream.flush(zlib.Z_SYNC_FLUSH)
        written = frame(FrameKind.STEPS, at, data, back=self.size - self._chapters[-1], is_routine=is_routine)
        self._append(written)
        self.chapter_bytes += len(written)

    def _append(self, data: bytes) -> None:
        start = self.size
        try:
            _write_all(self._file, data)
        except OSError:
            self._file.seek(start)
            self._file.truncate(start)
            raise

    @property
    def is_full(self) -> bool:
        """Whether there are chapters to drop."""
        return self.size > self.limit_bytes and len(self._chapters) > 1

    def drop_oldest(self) -> int:
        """Leave out the oldest chapters; returns how many bytes went. The file is whole at every moment.

        Needs as much room again for a moment, as the rest is copied and takes the place of the whole. OSError, and the
        file as it was, where there is less: others may need what is left of the disk.
        """
        keep_from = self._first_to_keep()
        before = self.size
        if shutil.disk_usage(self.path.parent).free < before - keep_from:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        part = self.path.with_name(self.path.name + ".part")
        target = _locked(part.open("w+b", buffering=0), part)
        try:
            _write_all(target, file_header())
            self._file.seek(keep_from)
            while piece := self._file.read(1 << 20):
                _write_all(target, piece)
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

    def _first_to_keep(self) -> int:
        room = self.limit_bytes * KEPT_PART
        fits = (offset for offset in self._chapters[1:] if self.size - offset <= room)
        return next(fits, self._chapters[-1])

    def sync(self) -> None:
        """What was written survives a crash of the machine."""
        os.fsync(self._file.fileno())

    def close(self) -> None:
        """A file in which nothing was recorded is taken away again."""
        if self._file.closed:
            return
        if self._chapters:
            self._closed_size = self.size
        else:
            self.path.unlink(missing_ok=True)
        self._file.close()


def _write_all(file: BinaryIO, data: bytes) -> None:
    """Without a buffer: one would keep what a full disk refused, and write it when that has been given up."""
    rest = memoryview(data)
    while rest:
        rest = rest[file.write(rest) :]


def _locked(file: BinaryIO, path: Path) -> BinaryIO:
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        file.close()
        raise ConfigError(f"{path} is being written by another recorder") from error
    return file
