"""Kafka's compression codecs, and an upper bound on decompressed size.

This is the only module that imports cramjam, which releases the GIL.

A few kilobytes can be crafted to expand to gigabytes, so the bound is computed from the framing alone, without
decompressing. It is never below the true size, and is close to it for the data that producers write. Sources:
RFC 8878 (zstd), LZ4 frame format 1.6.2, RFC 1951 (a match of 258 bytes takes two bits).
"""

import struct
import zlib
from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

import cramjam

from ktui.adapters.client.protocol.primitive_types import uvarint
from ktui.adapters.common.errors import NotSupportedError, ProtocolError
from ktui.adapters.common.formats import format_limit

MAX_DECOMPRESSED_BYTES: Final = 64 << 20
"""The maximum decompressed size of a batch. Larger batches are skipped, to bound memory use."""
GZIP: Final = 1
SNAPPY: Final = 2
LZ4: Final = 3
ZSTD: Final = 4
_MAX_DEFLATE_RATIO: Final = 1_032
"""The highest compression ratio that deflate can reach."""
_TYPICAL_RATIO: Final = 32
_XERIAL: Final = b"\x82SNAPPY\0"
_XERIAL_HEADER_BYTES: Final = 16
"""The size of the magic, version and minimum version that xerial's snappy-java writes."""
_LZ4_MAGIC: Final = 0x184D2204
_ZSTD_MAGIC: Final = 0xFD2FB528
_SKIPPABLE_MAGIC: Final = 0x184D2A50
_ZSTD_BLOCK: Final = 1 << 17
_BROKER_BLOCK_BYTES: Final = {SNAPPY: 32 << 10, LZ4: 64 << 10}
_MAX_FRAME_BYTES: Final = 32
_UINT32: Final = struct.Struct("<I")
_GZIP_BITS: Final = zlib.MAX_WBITS | 16
_UNREADABLE_MESSAGE: Final = "a compressed batch cannot be read"
_BUFFER_FULL_MESSAGE: Final = "whole buffer"
"""Part of cramjam's error message when the output does not fit in the buffer."""


class BatchTooLargeError(ProtocolError):
    """A compressed batch would exceed the size limit when decompressed."""

    def __init__(self, size: int) -> None:
        super().__init__(
            f"a compressed batch of {size:,} bytes would decompress to more than {format_limit(MAX_DECOMPRESSED_BYTES)}"
        )


def compress(codec: int, data: bytes | bytearray) -> bytes:
    """Compress a batch's records with GZIP or ZSTD, at a higher level than Kafka's clients use by default."""
    return bytes({GZIP: cramjam.gzip, ZSTD: cramjam.zstd}[codec].compress(data, level=7))


def size_on_broker(codec: int, data: bytes) -> int:
    """Estimate the size of a batch's records once a broker has compressed them at its default level.

    The estimate errs on the high side, because the broker's libraries differ from these.
    """
    if codec == GZIP:
        size = len(zlib.compress(data))
    elif codec == ZSTD:
        size = len(cramjam.zstd.compress(data, level=3))
    else:
        pack = cramjam.snappy.compress_raw if codec == SNAPPY else cramjam.lz4.compress_block
        step = _BROKER_BLOCK_BYTES[codec]
        size = sum(len(pack(data[at : at + step])) + _UINT32.size for at in range(0, len(data), step))
    # Every codec stores incompressible data almost as it is.
    return round(min(size * 1.05, len(data) * 1.001)) + _MAX_FRAME_BYTES


def decompress(codec: int, data: memoryview) -> bytes:
    """Decompress a batch's records without ever allocating more than the size limit.

    Raises NotSupportedError for an unknown codec, ProtocolError for corrupt data, and `BatchTooLargeError` if the
    limit is exceeded.
    """
    decompressor = _DECOMPRESSORS.get(codec)
    if decompressor is None:
        raise NotSupportedError(f"a batch uses the unsupported compression codec {codec}")
    try:
        if max_decompressed_size(codec, data) <= MAX_DECOMPRESSED_BYTES:
            return decompressor(data)
        bounded = _BOUNDED_DECOMPRESSORS.get(codec)
        if bounded is not None:
            return bounded(data)
    except (
        cramjam.DecompressionError,
        zlib.error,
        struct.error,
        ValueError,
        LookupError,
        OverflowError,
    ) as error:
        raise ProtocolError(f"{_UNREADABLE_MESSAGE}: {error}") from error
    raise BatchTooLargeError(len(data))


def decompress_up_to(codec: int, data: bytes, limit: int) -> bytes | None:
    """Decompress GZIP or ZSTD data, or return None if it exceeds `limit` bytes. Raises ValueError if it is corrupt."""
    module = {GZIP: cramjam.gzip, ZSTD: cramjam.zstd}[codec]
    view = memoryview(data)
    try:
        if max_decompressed_size(codec, view) <= limit:
            return bytes(module.decompress(view))
        # Clearing a buffer of the full size takes far longer than decompressing a typical value.
        if (typical := _TYPICAL_RATIO * len(data)) < limit and (
            content := decompress_up_to(codec, data, typical)
        ):
            return content
        buffer = bytearray(limit)
        return bytes(memoryview(buffer)[: module.decompress_into(view, buffer)])
    except (cramjam.DecompressionError, struct.error, LookupError) as error:
        if _BUFFER_FULL_MESSAGE in str(error):
            return None
        raise ValueError(str(error)) from error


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
        if _UINT32.unpack_from(data, position)[0] != _LZ4_MAGIC:
            return total
        flags = data[position + 4]
        size = 1 << (8 + 2 * (data[position + 5] >> 4 & 7))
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
        if _UINT32.unpack_from(data, position)[0] != _ZSTD_MAGIC:
            return total
        flags = data[position + 4]
        is_single = flags >> 5 & 1
        size_bytes = (0, 2, 4, 8)[flags >> 6]
        position += 5 + (1 - is_single) + (0, 1, 2, 4)[flags & 3] + (size_bytes or is_single)
        is_last = False
        while not is_last:
            if position + 3 > len(data):
                return total
            header = int.from_bytes(data[position : position + 3], "little")
            is_last = bool(header & 1)
            kind = header >> 1 & 3
            length = header >> 3
            total += _ZSTD_BLOCK if kind > 1 else length
            position += 3 + (1 if kind == 1 else length)
        position += 4 * (flags >> 2 & 1)
    return total


def _skippable_frame_end(data: memoryview, position: int) -> int | None:
    """Return the end of the skippable frame at this position, or None if the frame is of another kind."""
    if _UINT32.unpack_from(data, position)[0] & 0xFFFFFFF0 != _SKIPPABLE_MAGIC:
        return None
    return position + 8 + int(_UINT32.unpack_from(data, position + 4)[0])


def _decompress_gzip_bounded(data: memoryview) -> bytes:
    """Decompress gzip data, raising `BatchTooLargeError` at the size limit.

    gzip's framing gives only a loose bound. zlib is slower than cramjam, but can stop at a given size.
    """
    decompressor = zlib.decompressobj(wbits=_GZIP_BITS)
    output = decompressor.decompress(data, MAX_DECOMPRESSED_BYTES)
    if not decompressor.eof:
        # One more byte shows whether the data is too large or truncated.
        if decompressor.decompress(decompressor.unconsumed_tail, 1):
            raise BatchTooLargeError(len(data))
        if not decompressor.eof:
            raise ProtocolError(f"{_UNREADABLE_MESSAGE}: it is truncated")
    return output


def _decompress_bounded(decompress_into: Callable[[memoryview, bytearray], int], data: memoryview) -> bytes:
    """Decompress into a buffer of the maximum size, raising `BatchTooLargeError` if the output does not fit."""
    buffer = bytearray(MAX_DECOMPRESSED_BYTES)
    try:
        return bytes(memoryview(buffer)[: decompress_into(data, buffer)])
    except cramjam.DecompressionError as error:
        if _BUFFER_FULL_MESSAGE in str(error):
            raise BatchTooLargeError(len(data)) from None
        raise


def _decompress_gzip(data: memoryview) -> bytes:
    return bytes(cramjam.gzip.decompress(data))


def _decompress_snappy(data: memoryview) -> bytes:
    return b"".join(bytes(cramjam.snappy.decompress_raw(block)) for block in snappy_blocks(data))


def _decompress_lz4(data: memoryview) -> bytes:
    return bytes(cramjam.lz4.decompress(data))


def _decompress_zstd(data: memoryview) -> bytes:
    return bytes(cramjam.zstd.decompress(data))


_SIZE_BOUNDS: Final[dict[int, Callable[[memoryview], int]]] = {
    GZIP: _gzip_size_bound,
    SNAPPY: _snappy_size_bound,
    LZ4: _lz4_size_bound,
    ZSTD: _zstd_size_bound,
}


_DECOMPRESSORS: Final[dict[int, Callable[[memoryview], bytes]]] = {
    GZIP: _decompress_gzip,
    SNAPPY: _decompress_snappy,
    LZ4: _decompress_lz4,
    ZSTD: _decompress_zstd,
}
_BOUNDED_DECOMPRESSORS: Final[dict[int, Callable[[memoryview], bytes]]] = {
    GZIP: _decompress_gzip_bounded,
    LZ4: partial(_decompress_bounded, cramjam.lz4.decompress_into),
    ZSTD: partial(_decompress_bounded, cramjam.zstd.decompress_into),
}
"""The decompressors for data whose size bound exceeds the limit. Snappy needs none, as its bound is exact."""
