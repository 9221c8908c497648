"""Computes an upper bound on decompressed size from the framing alone, without decompressing.

A few kilobytes can be crafted to expand to gigabytes. The bound is never below the true size, and is close to
it for the data that producers write. Sources: RFC 8878 (zstd), LZ4 frame format 1.6.2, RFC 1951 (a match of 258
bytes takes two bits).
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from typing import Final

from ktui.adapters.client.protocol.primitive_types import uvarint

_MAX_DEFLATE_RATIO: Final = 1_032
"""The highest compression ratio that deflate can reach."""
_XERIAL: Final = b"\x82SNAPPY\0"
_XERIAL_HEADER_BYTES: Final = 16
"""The size of the magic, version and minimum version that xerial's snappy-java writes."""
_LZ4: Final = 0x184D2204
_ZSTD: Final = 0xFD2FB528
_SKIPPABLE: Final = 0x184D2A50
_ZSTD_BLOCK: Final = 1 << 17
_UINT32: Final = struct.Struct("<I")


def max_decompressed_size(codec: int, data: memoryview) -> int:
    """Return an upper bound on the decompressed size. Raises ValueError or struct.error for malformed data."""
    bound = _SIZE_BOUNDS.get(codec)
    return len(data) if bound is None else bound(data)


def snappy_blocks(data: memoryview) -> Iterator[memoryview]:
    """Yield the raw Snappy blocks of plain or xerial-framed data. Raises ValueError if a block is truncated."""
    if bytes(data[: len(_XERIAL)]) != _XERIAL:
        yield data
        return
    position = _XERIAL_HEADER_BYTES
    while position < len(data):
        length = int.from_bytes(data[position : position + 4], "big", signed=True)
        position += 4
        if not 0 <= length <= len(data) - position:
            raise ValueError("a Snappy block is truncated")
        yield data[position : position + length]
        position += length


def _gzip_size_bound(data: memoryview) -> int:
    """Return an upper bound on the decompressed size of gzip data."""
    return len(data) * _MAX_DEFLATE_RATIO


def _snappy_size_bound(data: memoryview) -> int:
    """Return the decompressed size of Snappy data, which each block declares at its start."""
    return sum(uvarint(bytes(block[:5]), 0)[0] for block in snappy_blocks(data) if len(block))


def _lz4_size_bound(data: memoryview) -> int:
    """Return an upper bound on the decompressed size of LZ4 frames, from their block lengths and maximum block size."""
    total = position = 0
    while position < len(data):
        after = _skippable_frame_end(data, position)
        if after is not None:
            position = after
            continue
        if _UINT32.unpack_from(data, position)[0] != _LZ4:
            return total
        flags, size = data[position + 4], 1 << (8 + 2 * (data[position + 5] >> 4 & 7))
        position += 7 + 8 * (flags >> 3 & 1) + 4 * (flags & 1)
        while length := int(_UINT32.unpack_from(data, position)[0]) & 0x7FFFFFFF:
            total += min(size, 255 * length)
            position += 4 + length + 4 * (flags >> 4 & 1)
            if position >= len(data):
                return total
        position += 4 + 4 * (flags >> 2 & 1)
    return total


def _zstd_size_bound(data: memoryview) -> int:
    """Return an upper bound on the decompressed size of zstd frames, from the type and length of each block."""
    total = position = 0
    while position < len(data):
        after = _skippable_frame_end(data, position)
        if after is not None:
            position = after
            continue
        if _UINT32.unpack_from(data, position)[0] != _ZSTD:
            return total
        flags = data[position + 4]
        is_single, size_bytes = flags >> 5 & 1, (0, 2, 4, 8)[flags >> 6]
        position += 5 + (1 - is_single) + (0, 1, 2, 4)[flags & 3] + (size_bytes or is_single)
        is_last = False
        while not is_last:
            if position + 3 > len(data):
                return total
            header = int.from_bytes(data[position : position + 3], "little")
            is_last, kind, length = bool(header & 1), header >> 1 & 3, header >> 3
            total += _ZSTD_BLOCK if kind > 1 else length
            position += 3 + (1 if kind == 1 else length)
        position += 4 * (flags >> 2 & 1)
    return total


def _skippable_frame_end(data: memoryview, position: int) -> int | None:
    """Return the end of the skippable frame at this position, or None if the frame is of another kind."""
    if _UINT32.unpack_from(data, position)[0] & 0xFFFFFFF0 != _SKIPPABLE:
        return None
    return position + 8 + int(_UINT32.unpack_from(data, position + 4)[0])


_SIZE_BOUNDS: Final[dict[int, Callable[[memoryview], int]]] = {
    1: _gzip_size_bound,
    2: _snappy_size_bound,
    3: _lz4_size_bound,
    4: _zstd_size_bound,
}
