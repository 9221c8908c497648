"""Compresses pieces of text once, and joins them into one gzip stream without decompressing them.

Prometheus would accept several concatenated gzip streams, but some clients stop after the first.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Sequence
from functools import cache
from typing import Final, NamedTuple

_RAW: Final = -zlib.MAX_WBITS
_HEADER: Final = b"\x1f\x8b\x08\0\0\0\0\0\0\xff"
_LAST_BLOCK: Final = b"\x03\0"
_SMALL: Final = 4_096
"""The size up to which text is stored uncompressed. After each zlib call, a request waits for the rendering thread."""
_POLYNOMIAL: Final = 0xEDB88320
_ONE: Final = 1 << 31
"""The polynomial 1. CRC-32 stores the lowest power in the highest bit."""


class Packed(NamedTuple):
    """A deflate-compressed piece of text, with the checksum data needed to join it into a gzip stream."""

    blocks: bytes
    """The deflate blocks, which end on a byte boundary and refer to no earlier data."""
    size: int
    """The size of the uncompressed text."""
    checksum: int
    shift: int
    """The factor by which appending `size` bytes multiplies the checksum of the preceding text."""

    def text(self) -> bytes:
        """Return the decompressed text."""
        return zlib.decompressobj(_RAW).decompress(self.blocks)


def pack(text: bytes) -> Packed:
    """Compress text into a piece that can be joined with others. Short text is stored uncompressed."""
    if len(text) <= _SMALL:
        blocks = struct.pack("<BHH", 0, len(text), len(text) ^ 0xFFFF) + text
    else:
        packer = zlib.compressobj(1, wbits=_RAW)
        blocks = packer.compress(text) + packer.flush(zlib.Z_SYNC_FLUSH)
    return Packed(blocks, len(text), zlib.crc32(text), _shift(len(text)))


def as_gzip(pieces: Sequence[Packed]) -> bytes:
    """Join compressed pieces into one gzip stream, combining their checksums."""
    checksum = 0
    for piece in pieces:
        checksum = _product(checksum, piece.shift) ^ piece.checksum
    trailer = struct.pack("<II", checksum, sum(piece.size for piece in pieces) % 2**32)
    return b"".join((_HEADER, *(piece.blocks for piece in pieces), _LAST_BLOCK, trailer))


def _shift(size: int) -> int:
    """Return the CRC-32 multiplier for appending `size` bytes, which is x to the power of their number of bits."""
    result = _ONE
    for place in range(size.bit_length()):
        if size >> place & 1:
            result = _product(result, _power(place))
    return result


@cache
def _power(place: int) -> int:
    """Return the CRC-32 multiplier for appending `2 ** bit` bytes."""
    return _product(_power(place - 1), _power(place - 1)) if place else _ONE >> 8


def _product(one: int, other: int) -> int:
    """Multiply two polynomials modulo the CRC-32 polynomial."""
    result = 0
    for degree in range(32):
        if one & _ONE >> degree:
            result ^= other
        other = other >> 1 ^ (_POLYNOMIAL if other & 1 else 0)
    return result
