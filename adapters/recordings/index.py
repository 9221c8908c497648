"""The chapter index of a recording, built backwards from the end of the file without reading the steps."""

import mmap
import os
import shlex
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.suggestions import unbroken
from ktui.adapters.recordings.frames import (
    FILE_HEADER_BYTES,
    FRAME_HEADER_BYTES,
    MARKER,
    Buffer,
    FrameHeader,
    FrameKind,
    check_file_header,
    parse_frame_header,
    read_payload,
)
from ktui.frozen import frozen

EMPTY: Final = b""


@frozen
class Chapter:
    """The location of a part of a recording that can be played without the preceding parts."""

    offset: int
    at: float
    follows_gap: bool


@frozen
class ChapterIndex:
    """The chapters that could be found in a recording file, and the extent of its valid data."""

    chapters: tuple[Chapter, ...]
    """The chapters, oldest first. There is at least one."""
    end: int
    """The byte offset at which the last complete frame ends."""
    ends_at: float
    size: int
    """The file size. It exceeds `end` if the file ends in a truncated frame or in other data."""

    @property
    def begins_at(self) -> float:
        return self.chapters[0].at


def map_file(path: Path) -> Buffer:
    """Memory-map a file read-only. Raises ConfigError if it cannot be read."""
    try:
        if path.is_dir():
            command = unbroken(f"ktui replay --metadata-log {shlex.quote(str(path))}")
            raise ConfigError(f"{path} is a directory; to replay a metadata log, run {command}")
        with path.open("rb") as file:
            if not path.is_file():
                raise ConfigError(f"{path} is not a file")
            size = os.fstat(file.fileno()).st_size
            return mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) if size else EMPTY
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror or error}") from error


def build_index(buffer: Buffer, name: str) -> ChapterIndex:
    """Index the chapters by finding the last complete frame and walking back from chapter to chapter.

    Raises ConfigError if the buffer is not a recording or has no readable chapter.
    """
    check_file_header(buffer[:FILE_HEADER_BYTES], name)
    last = _find_last_valid_frame(buffer, len(buffer))
    if last is None:
        raise ConfigError(f"{name} is a ktui recording, but contains no readable data")
    offset, header = last
    end = offset + FRAME_HEADER_BYTES + header.size
    ends_at = header.at
    chapters: list[Chapter] = []
    found: tuple[int, FrameHeader] | None = last
    while found is not None:
        offset, header = found
        if header.kind is FrameKind.STATE:
            chapters.append(Chapter(offset, header.at, header.follows_gap))
        found = _find_previous_frame(buffer, offset, header)
    if not chapters:
        raise ConfigError(f"{name} is a ktui recording, but contains no readable snapshot to start from")
    return ChapterIndex(tuple(reversed(chapters)), end, ends_at, len(buffer))


def _find_previous_frame(buffer: Buffer, offset: int, header: FrameHeader) -> tuple[int, FrameHeader] | None:
    """Return the offset and header of the previous STATE frame, or None if there is none.

    If the frame's back pointer does not lead to a STATE frame, return the previous valid frame of any type
    instead.
    """
    position = offset - header.back
    if header.back and position >= FILE_HEADER_BYTES:
        previous = parse_frame_header(buffer, position)
        if previous is not None and previous.kind is FrameKind.STATE:
            return position, previous
    if not header.back or position < FILE_HEADER_BYTES:
        return None
    return _find_last_valid_frame(buffer, offset)


def _find_last_valid_frame(buffer: Buffer, end: int) -> tuple[int, FrameHeader] | None:
    """Return the offset and header of the last valid frame that starts before `end`, or None.

    Both checksums are verified, because a payload can contain bytes that look like a frame.
    """
    position = end
    while (position := buffer.rfind(MARKER, FILE_HEADER_BYTES, position)) >= 0:
        header = parse_frame_header(buffer, position)
        if header is not None and read_payload(buffer, position, header) is not None:
            return position, header
    return None
