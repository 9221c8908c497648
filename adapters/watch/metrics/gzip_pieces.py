"""Compresses pieces of text once, and joins them into one gzip stream without decompressing them.

Prometheus would accept several concatenated gzip streams, but some clients stop after the first.
"""

import struct
import zlib
from collections.abc import Sequence
from functools import cache
from typing import Final, NamedTuple

_RAW: Final = -zlib.MAX_WBITS
_HEADER: Final = b"\x1f\x8b\x08\0\0\0\0\0\0\xff"
_LAST_BLOCK: Final = b"\x03\0"
_MAX_UNCOMPRESSED_BYTES: Final = 4_096
"""The size up to which text is stored uncompressed. After each zlib call, a request waits for the rendering thread."""
_POLYNOMIAL: Final = 0xEDB88320
_ONE: Final = 1 << 31
"""The polynomial 1. CRC-32 stores the lowest power in the highest bit."""


class CompressedPiece(NamedTuple):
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


def compress_piece(text: bytes) -> CompressedPiece:
    """Compress text into a piece that can be joined with others. Short text is stored uncompressed."""
    if len(text) <= _MAX_UNCOMPRESSED_BYTES:
        blocks = struct.pack("<BHH", 0, len(text), len(text) ^ 0xFFFF) + text
    else:
        compressor = zlib.compressobj(1, wbits=_RAW)
        blocks = compressor.compress(text) + compressor.flush(zlib.Z_SYNC_FLUSH)
    return CompressedPiece(blocks, len(text), zlib.crc32(text), _crc_shift(len(text)))


def join_as_gzip(pieces: Sequence[CompressedPiece]) -> bytes:
    """Join compressed pieces into one gzip stream, combining their checksums."""
    checksum = 0
    for piece in pieces:
        checksum = _crc_multiply(checksum, piece.shift) ^ piece.checksum
    trailer = struct.pack("<II", checksum, sum(piece.size for piece in pieces) % 2**32)
    return b"".join((_HEADER, *(piece.blocks for piece in pieces), _LAST_BLOCK, trailer))


def _crc_shift(size: int) -> int:
    """Return the CRC-32 multiplier for appending `size` bytes, which is x to the power of their number of bits."""
    result = _ONE
    for bit in range(size.bit_length()):
        if size >> bit & 1:
            result = _crc_multiply(result, _crc_shift_power_of_two(bit))
    return result


@cache
def _crc_shift_power_of_two(bit: int) -> int:
    """Return the CRC-32 multiplier for appending `2 ** bit` bytes."""
    return (
        _crc_multiply(_crc_shift_power_of_two(bit - 1), _crc_shift_power_of_two(bit - 1))
        if bit
        else _ONE >> 8
    )


def _crc_multiply(left: int, right: int) -> int:
    """Multiply two polynomials modulo the CRC-32 polynomial."""
    result = 0
    for degree in range(32):
        if left & _ONE >> degree:
            result ^= right
        right = right >> 1 ^ (_POLYNOMIAL if right & 1 else 0)
    return result
