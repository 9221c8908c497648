"""Kafka's compression codecs. This is the only module that imports cramjam, which releases the GIL."""

from __future__ import annotations

import struct
import zlib
from collections.abc import Callable
from functools import partial
from typing import Final

import cramjam

from ktui.adapters.client.protocol.decompressed_size import most_inflated, snappy_blocks
from ktui.adapters.common.errors import NotSupported, ProtocolError

MOST_INFLATED: Final = 64 << 20
"""The maximum decompressed size of a batch. Larger batches are skipped, to bound memory use."""
GZIP: Final = 1
ZSTD: Final = 4
_GZIP_BITS: Final = zlib.MAX_WBITS | 16
_CANNOT: Final = "a compressed batch cannot be read"
_NO_ROOM: Final = "whole buffer"
"""Part of cramjam's error message when the output does not fit in the buffer."""


class TooLarge(ProtocolError):
    """A compressed batch would exceed the size limit when decompressed."""

    def __init__(self, size: int) -> None:
        super().__init__(
            f"a compressed batch of {size:,} bytes would decompress to more than {MOST_INFLATED >> 20} MiB"
        )


def compress(codec: int, data: bytes | bytearray) -> bytes:
    """Compress a batch's records with GZIP or ZSTD, at a higher level than Kafka's clients use by default."""
    return bytes({GZIP: cramjam.gzip, ZSTD: cramjam.zstd}[codec].compress(data, level=7))


def decompress(codec: int, data: memoryview) -> bytes:
    """Decompress a batch's records without ever allocating more than the size limit.

    Raises NotSupported for an unknown codec, ProtocolError for corrupt data, and `TooLarge` if the limit is
    exceeded.
    """
    found = _CODECS.get(codec)
    if found is None:
        raise NotSupported(f"a batch uses the unsupported compression codec {codec}")
    try:
        if most_inflated(codec, data) <= MOST_INFLATED:
            return found(data)
        bounded = _BOUNDED.get(codec)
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
        raise ProtocolError(f"{_CANNOT}: {error}") from error
    raise TooLarge(len(data))


def _gzip_bounded(data: memoryview) -> bytes:
    """Decompress gzip data, raising `TooLarge` at the size limit.

    gzip's framing gives only a loose bound. zlib is slower than cramjam, but can stop at a given size.
    """
    unpacking = zlib.decompressobj(wbits=_GZIP_BITS)
    found = unpacking.decompress(data, MOST_INFLATED)
    if not unpacking.eof:
        # One more byte shows whether the data is too large or truncated.
        if unpacking.decompress(unpacking.unconsumed_tail, 1):
            raise TooLarge(len(data))
        if not unpacking.eof:
            raise ProtocolError(f"{_CANNOT}: it is truncated")
    return found


def _bounded(into: Callable[[memoryview, bytearray], int], data: memoryview) -> bytes:
    """Decompress into a buffer of the maximum size, raising `TooLarge` if the output does not fit."""
    room = bytearray(MOST_INFLATED)
    try:
        return bytes(memoryview(room)[: into(data, room)])
    except cramjam.DecompressionError as error:
        if _NO_ROOM in str(error):
            raise TooLarge(len(data)) from None
        raise


def _gzip(data: memoryview) -> bytes:
    return bytes(cramjam.gzip.decompress(data))


def _snappy(data: memoryview) -> bytes:
    return b"".join(bytes(cramjam.snappy.decompress_raw(block)) for block in snappy_blocks(data))


def _lz4(data: memoryview) -> bytes:
    return bytes(cramjam.lz4.decompress(data))


def _zstd(data: memoryview) -> bytes:
    return bytes(cramjam.zstd.decompress(data))


_CODECS: Final[dict[int, Callable[[memoryview], bytes]]] = {1: _gzip, 2: _snappy, 3: _lz4, 4: _zstd}
_BOUNDED: Final[dict[int, Callable[[memoryview], bytes]]] = {
    1: _gzip_bounded,
    3: partial(_bounded, cramjam.lz4.decompress_into),
    4: partial(_bounded, cramjam.zstd.decompress_into),
}
"""The decompressors for data whose size bound exceeds the limit. Snappy needs none, as its bound is exact."""
