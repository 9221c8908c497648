"""Writes a gzip stream (RFC 1952) whose pieces are compressed in parallel, as pigz does."""

import struct
import zlib
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Final, NamedTuple

_HEADER: Final = b"\x1f\x8b\x08\x00\x00\x00\x00\x00\x04\x03"
"""Deflate, no flags, no modification time, fastest level, Unix."""
_PIECE_BYTES: Final = 2 << 20
_THREADS: Final = 2
"""Enough to keep up with the one thread that can encode records."""
_MAX_PENDING_PIECES: Final = 8


class GzipState(NamedTuple):
    """The checksum and size of a stream's uncompressed bytes."""

    crc32: int = 0
    size: int = 0

    def after(self, data: bytes | bytearray) -> GzipState:
        return GzipState(zlib.crc32(data, self.crc32), self.size + len(data))

    def end_with(self, data: bytes) -> bytes:
        """Return the bytes that append `data` to the stream and end it."""
        crc32, size = self.after(data)
        return _deflate(data, zlib.Z_FINISH) + struct.pack("<II", crc32, size % 2**32)


class GzipWriter:
    """A compressor whose output is a single gzip member, because some tools read only the first."""

    def __init__(self, output: Callable[[bytes], object]) -> None:
        """`output` is called by `write` and `flush`, on their thread. Call `close` in any case."""
        self._output = output
        self._state = GzipState()
        header: Future[bytes] = Future()
        header.set_result(_HEADER)
        self._pending = deque([header])
        self._pool = ThreadPoolExecutor(_THREADS, "ktui-gzip")

    def write(self, data: bytes | bytearray) -> None:
        """Add data to the stream. This blocks while the threads are too far behind."""
        self._state = self._state.after(data)
        for start in range(0, len(data), _PIECE_BYTES):
            piece = data[start : start + _PIECE_BYTES]
            self._pending.append(self._pool.submit(_deflate, piece, zlib.Z_SYNC_FLUSH))
            while self._pending and (self._pending[0].done() or len(self._pending) > _MAX_PENDING_PIECES):
                self._output(self._pending.popleft().result())

    def flush(self) -> GzipState:
        """Output everything that was written, and return the state that can end the stream."""
        while self._pending:
            self._output(self._pending.popleft().result())
        return self._state

    def close(self) -> None:
        """Stop the threads without waiting for them."""
        self._pool.shutdown(wait=False, cancel_futures=True)


def _deflate(data: bytes | bytearray, flush_mode: int) -> bytes:
    """Return deflate blocks that refer to no earlier data and end on a byte boundary, so that they can be joined."""
    compressor = zlib.compressobj(zlib.Z_BEST_SPEED, wbits=-zlib.MAX_WBITS)
    return compressor.compress(data) + compressor.flush(flush_mode)
