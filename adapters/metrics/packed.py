"""Pieces that are compressed once, and joined to one gzip stream without being read again.

Prometheus would take several gzip streams in a row, but some clients stop after the first.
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
"""Less is stored as it is: after each call of zlib a request waits for the thread that writes a page."""
_POLYNOMIAL: Final = 0xEDB88320
_ONE: Final = 1 << 31
"""CRC-32 keeps the lowest power of a polynomial in the highest bit."""


class Packed(NamedTuple):
    blocks: bytes
    """Of deflate; they end at a whole byte, and refer to nothing before them."""
    size: int
    """Of the text."""
    checksum: int
    shift: int
    """What `size` more bytes multiply the checksum of the text before them by."""

    def text(self) -> bytes:
        return zlib.decompressobj(_RAW).decompress(self.blocks)


def pack(text: bytes) -> Packed:
    if len(text) <= _SMALL:
        blocks = struct.pack("<BHH", 0, len(text), len(text) ^ 0xFFFF) + text
    else:
        packer = zlib.compressobj(1, wbits=_RAW)
        blocks = packer.compress(text) + packer.flush(zlib.Z_SYNC_FLUSH)
    return Packed(blocks, len(text), zlib.crc32(text), _shift(len(text)))


def as_gzip(pieces: Sequence[Packed]) -> bytes:
    checksum = 0
    for piece in pieces:
        checksum = _product(checksum, piece.shift) ^ piece.checksum
    trailer = struct.pack("<II", checksum, sum(piece.size for piece in pieces) % 2**32)
    return b"".join((_HEADER, *(piece.blocks for piece in pieces), _LAST_BLOCK, trailer))


def _shift(size: int) -> int:
    """x to the power of the number of bits."""
    result = _ONE
    for place in range(size.bit_length()):
        if size >> place & 1:
            result = _product(result, _power(place))
    return result


@cache
def _power(place: int) -> int:
    """The same for 2 ** place bytes."""
    return _product(_power(place - 1), _power(place - 1)) if place else _ONE >> 8


def _product(one: int, other: int) -> int:
    """Of two polynomials, modulo that of CRC-32."""
    result = 0
    for degree in range(32):
        if one & _ONE >> degree:
            result ^= other
        other = other >> 1 ^ (_POLYNOMIAL if other & 1 else 0)
    return result
