"""Kafka's compression codecs, and an upper bound on decompressed size.

This is the only module that imports cramjam, which releases the GIL.

A few kilobytes can be crafted to expand to gigabytes, so the bound is computed from the framing alone, without
decompressing. It is never below the true size, and is close to it for the data that producers write. Sources:
RFC 8878 (zstd), LZ4 frame format 1.6.2, RFC 1951 (a match of 258 bytes takes two bits).
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Callable
from functools import partial
from typing import Final

import cramjam

from ktui.adapters.client.protocol.decompressed_size import max_decompressed_size, snappy_blocks
from ktui.adapters.common.errors import NotSupportedError, ProtocolError

MAX_DECOMPRESSED_BYTES: Final = 64 << 20
"""The maximum decompressed size of a batch. Larger batches are skipped, to bound memory use."""
GZIP: Final = 1
ZSTD: Final = 4
_GZIP_BITS: Final = zlib.MAX_WBITS | 16
_UNREADABLE_MESSAGE: Final = "a compressed batch cannot be read"
_BUFFER_FULL_MESSAGE: Final = "whole buffer"
"""Part of cramjam's error message when the output does not fit in the buffer."""


class BatchTooLargeError(ProtocolError):
    """A compressed batch would exceed the size limit when decompressed."""

    def __init__(self, size: int) -> None:
        super().__init__(
            f"a compressed batch of {size:,} bytes would decompress to more than {MAX_DECOMPRESSED_BYTES >> 20} MiB"
        )


def compress(codec: int, data: bytes | bytearray) -> bytes:
    """Compress a batch's records with GZIP or ZSTD, at a higher level than Kafka's clients use by default."""
    return bytes({GZIP: cramjam.gzip, ZSTD: cramjam.zstd}[codec].compress(data, level=7))


def decompress(codec: int, data: memoryview) -> bytes:
    """Decompress a batch's records without ever allocating more than the size limit.

    Raises NotSupportedError for an unknown codec, ProtocolError for corrupt data, and `BatchTooLargeError` if the limit is
    exceeded.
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


_DECOMPRESSORS: Final[dict[int, Callable[[memoryview], bytes]]] = {
    1: _decompress_gzip,
    2: _decompress_snappy,
    3: _decompress_lz4,
    4: _decompress_zstd,
}
_BOUNDED_DECOMPRESSORS: Final[dict[int, Callable[[memoryview], bytes]]] = {
    1: _decompress_gzip_bounded,
    3: partial(_decompress_bounded, cramjam.lz4.decompress_into),
    4: partial(_decompress_bounded, cramjam.zstd.decompress_into),
}
"""The decompressors for data whose size bound exceeds the limit. Snappy needs none, as its bound is exact."""
