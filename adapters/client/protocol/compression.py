"""Kafka's codecs, through cramjam, which lets other threads run meanwhile; its one import."""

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
"""Bytes that a batch may become: what is larger is passed over, as memory has an end."""
GZIP: Final = 1
ZSTD: Final = 4
_GZIP_BITS: Final = zlib.MAX_WBITS | 16
_CANNOT: Final = "a compressed batch cannot be read"
_NO_ROOM: Final = "whole buffer"
"""What cramjam says when there is more than there is room for."""


class TooLarge(ProtocolError):
    """A batch that would become larger than there is room for."""

    def __init__(self, size: int) -> None:
        super().__init__(
            f"a compressed batch of {size:,} bytes would decompress to more than {MOST_INFLATED >> 20} MiB"
        )


def compress(codec: int, data: bytes | bytearray) -> bytes:
    """Compress a batch's records with GZIP or ZSTD, at a higher level than Kafka's clients use by default."""
    return bytes({GZIP: cramjam.gzip, ZSTD: cramjam.zstd}[codec].compress(data, level=7))


def decompress(codec: int, data: memoryview) -> bytes:
    """The records of a batch. NotSupported for a codec that is not known, ProtocolError for bytes that are not of it,
    TooLarge for what would unpack to too much: that much memory is never taken."""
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
    """The outline of gzip says too little: zlib stops where it is told to, and is slower."""
    unpacking = zlib.decompressobj(wbits=_GZIP_BITS)
    found = unpacking.decompress(data, MOST_INFLATED)
    if not unpacking.eof:
        # Whether there is more, or the end is missing, is seen by one byte more.
        if unpacking.decompress(unpacking.unconsumed_tail, 1):
            raise TooLarge(len(data))
        if not unpacking.eof:
            raise ProtocolError(f"{_CANNOT}: it is truncated")
    return found


def _bounded(into: Callable[[memoryview, bytearray], int], data: memoryview) -> bytes:
    """Their outlines say at most this much: whether it is, is seen by unpacking into that much room."""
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
"""Where the outline leaves it open. That of snappy is exact."""
