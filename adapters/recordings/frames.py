"""The binary format of a recording: a file header followed by frames, each with its own checksums.

    file     magic (8 bytes) | format version u16 | reserved u16 | CRC-32 of the preceding 12 bytes
    frame    b"KtFr" | kind u8 | flags u8 | reserved u16 | timestamp f64 | back pointer u64 | payload size u32
             | CRC-32 of the payload | CRC-32 of the preceding 32 bytes | payload

Numbers are little-endian, and timestamps are seconds since the epoch. The back pointer is the distance in bytes to the
previous STATE frame, or 0 if there is none. It lets a reader index weeks of chapters without reading them.

Flag 1 means that the recorder started or restarted at this frame, so the frame does not continue the earlier data.
Flag 2 means that the steps are routine and add nothing to the timeline. There are two kinds of frame:

    STATE    The full cluster state, as one zlib stream. It starts a chapter. The frames that follow depend on no
             earlier chapter, so playback can start here and earlier chapters can be dropped.
    STEPS    The updates since the previous frame. All STEPS frames of a chapter share one zlib stream, which is flushed
             after each frame. A lost frame makes the rest of its chapter unreadable, but no later chapter.

A frame is written with one call, about once per second. A writer that is killed leaves a truncated frame at the end.
After any other corruption, reading resumes at the next STATE frame. `payload.py` describes the contents of a payload.
"""

import mmap
import struct
import zlib
from enum import IntEnum
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.frozen import frozen

type Buffer = bytes | mmap.mmap
MAGIC: Final = b"\x89KTUI\r\n\x1a"
VERSION: Final = 1
MARKER: Final = b"KtFr"
_FILE: Final = struct.Struct("<8sHH")
_CRC: Final = struct.Struct("<I")
_FRAME: Final = struct.Struct("<4sBB2xdQII")
FILE_HEADER_BYTES: Final = _FILE.size + _CRC.size
FRAME_HEADER_BYTES: Final = _FRAME.size + _CRC.size
MAX_PAYLOAD_BYTES: Final = 1 << 30
"""The largest valid payload. The state of a million partitions takes about ten megabytes."""


class FrameKind(IntEnum):
    """The type of a frame: the full state, or the steps since the previous frame."""

    STATE = 1
    STEPS = 2


@frozen
class FrameHeader:
    """The decoded header of a frame: its type, timestamp, flags, and payload size and checksum."""

    kind: FrameKind
    follows_gap: bool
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


def encode_frame(
    kind: FrameKind,
    at: float,
    payload: bytes,
    *,
    back: int,
    follows_gap: bool = False,
    is_routine: bool = False,
) -> bytes:
    """Return the bytes of a frame: a header with checksums, followed by `payload`."""
    head = _FRAME.pack(
        MARKER, kind, follows_gap | is_routine << 1, at, back, len(payload), zlib.crc32(payload)
    )
    return head + _CRC.pack(zlib.crc32(head)) + payload


def parse_frame_header(buffer: Buffer, offset: int = 0) -> FrameHeader | None:
    """Parse the frame header at `offset`, or return None if it is missing or corrupt."""
    head = buffer[offset : offset + FRAME_HEADER_BYTES]
    if len(head) < FRAME_HEADER_BYTES:
        return None
    marker, kind, flags, at, back, size, crc = _FRAME.unpack_from(head)
    if marker != MARKER or _CRC.unpack_from(head, _FRAME.size)[0] != zlib.crc32(head[: _FRAME.size]):
        return None
    if kind not in FrameKind.__members__.values() or size > MAX_PAYLOAD_BYTES:
        return None
    return FrameHeader(FrameKind(kind), bool(flags & 1), at, back, size, crc, bool(flags & 2))


def read_payload(buffer: Buffer, offset: int, header: FrameHeader) -> bytes | None:
    """Return the compressed payload of the frame at `offset`, or None if it is truncated or corrupt."""
    start = offset + FRAME_HEADER_BYTES
    payload = buffer[start : start + header.size]
    return payload if len(payload) == header.size and zlib.crc32(payload) == header.crc else None
