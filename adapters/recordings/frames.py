"""The file of a recording, as bytes: a header and frames, each with its own checksums.

    file     magic (8 bytes) | format version u16 | reserved u16 | CRC-32 of the twelve bytes before
    frame    b"KtFr" | kind u8 | flags u8 | reserved u16 | moment f64 | way back u64 | size of the payload u32
             | CRC-32 of the payload | CRC-32 of the 32 bytes before | payload

Numbers are little-endian, moments are seconds since the epoch. The way back is the distance in bytes to the last STATE
before (0: there is none), so that the beginnings of weeks are found without reading them. Flag 1: the recorder has
begun or begun anew here; what it saw before does not go on. Flag 2: the steps are routine, the timeline hears
nothing new from them. Kinds:

    STATE    everything that is known at this moment, one zlib stream. A chapter begins: what follows builds on it
             alone, so that the chapters before it can be cut off, and playing can begin here.
    STEPS    what happened since the frame before. All frames of a chapter are one zlib stream that is flushed after
             each: one that is lost makes the rest of its chapter unreadable, and nothing beyond.

A frame is written with one call about once a second. A writer that is killed leaves a frame cut short at the end;
whatever else is damaged, reading goes on with the next STATE. What is in a payload: see `payload`.
"""

from __future__ import annotations

import mmap
import struct
import zlib
from enum import IntEnum
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.frozen import frozen

Buffer = bytes | mmap.mmap
MAGIC: Final = b"\x89KTUI\r\n\x1a"
VERSION: Final = 1
MARKER: Final = b"KtFr"
_FILE: Final = struct.Struct("<8sHH")
_CRC: Final = struct.Struct("<I")
_FRAME: Final = struct.Struct("<4sBB2xdQII")
FILE_HEADER_BYTES: Final = _FILE.size + _CRC.size
FRAME_HEADER_BYTES: Final = _FRAME.size + _CRC.size
MOST_PAYLOAD_BYTES: Final = 1 << 30
"""The largest valid payload. The state of a million partitions takes about ten megabytes."""


class FrameKind(IntEnum):
    """The type of a frame: the full state, or the steps since the previous frame."""

    STATE = 1
    STEPS = 2


@frozen
class FrameHeader:
    """The decoded header of a frame: its type, timestamp, flags, and payload size and checksum."""

    kind: FrameKind
    begins_anew: bool
    at: float
    back: int
    """The distance in bytes back to the previous STATE frame, or 0 if there is none."""
    size: int
    """The size in bytes of the payload, which follows the header."""
    crc: int
    is_routine: bool = False


def file_header() -> bytes:
    """Return the bytes that every recording starts with."""
    head = _FILE.pack(MAGIC, VERSION, 0)
    return head + _CRC.pack(zlib.crc32(head))


def check_file_header(head: bytes, name: str) -> None:
    """Raise ConfigError unless `head` is the header of a recording in the supported format version."""
    if not head:
        raise ConfigError(f"{name} is empty: nothing was recorded")
    if not head.startswith(MAGIC[: len(head)]):
        raise ConfigError(f"{name} is not a ktui recording")
    if len(head) < FILE_HEADER_BYTES:
        raise ConfigError(f"{name} has an incomplete header: nothing was recorded")
    _, version, _ = _FILE.unpack_from(head)
    if _CRC.unpack_from(head, _FILE.size)[0] != zlib.crc32(head[: _FILE.size]):
        raise ConfigError(f"{name} looks like a ktui recording, but its header is corrupt")
    if version != VERSION:
        raise ConfigError(
            f"{name} uses format {version}, but this version of ktui reads format {VERSION}; replay it with "
            "the version that recorded it"
        )


def frame(
    kind: FrameKind,
    at: float,
    payload: bytes,
    *,
    back: int,
    begins_anew: bool = False,
    is_routine: bool = False,
) -> bytes:
    """Return the bytes of a frame: a header with checksums, followed by `payload`."""
    head = _FRAME.pack(
        MARKER, kind, begins_anew | is_routine << 1, at, back, len(payload), zlib.crc32(payload)
    )
    return head + _CRC.pack(zlib.crc32(head)) + payload


def frame_header(buffer: Buffer, offset: int = 0) -> FrameHeader | None:
    """Parse the frame header at `offset`, or return None if it is missing or corrupt."""
    head = buffer[offset : offset + FRAME_HEADER_BYTES]
    if len(head) < FRAME_HEADER_BYTES:
        return None
    marker, kind, flags, at, back, size, crc = _FRAME.unpack_from(head)
    if marker != MARKER or _CRC.unpack_from(head, _FRAME.size)[0] != zlib.crc32(head[: _FRAME.size]):
        return None
    if kind not in FrameKind.__members__.values() or size > MOST_PAYLOAD_BYTES:
        return None
    return FrameHeader(FrameKind(kind), bool(flags & 1), at, back, size, crc, bool(flags & 2))


def payload_of(buffer: Buffer, offset: int, header: FrameHeader) -> bytes | None:
    """Return the compressed payload of the frame at `offset`, or None if it is truncated or corrupt."""
    start = offset + FRAME_HEADER_BYTES
    payload = buffer[start : start + header.size]
    return payload if len(payload) == header.size and zlib.crc32(payload) == header.crc else None
