"""Decompresses a gzip file on another thread, ahead of its reader.

`gzip.GzipFile` would gain nothing from a thread, because it needs the GIL again after every few kilobytes.
"""

import io
import zlib
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, BinaryIO, Final

_GZIP_BITS: Final = zlib.MAX_WBITS | 16
_INPUT_BYTES: Final = 1 << 20
_PIECE_BYTES: Final = 4 << 20
_PIECES_AHEAD: Final = 2


def open_gzip(file: BinaryIO) -> io.BufferedIOBase:
    """Return the decompressed content, which must be closed. Reading raises EOFError, zlib.error or OSError."""
    return io.BufferedReader(_ReadAhead(_decompress(file)))


class _ReadAhead(io.RawIOBase):
    """A stream of the non-empty pieces that an iterator yields on another thread."""

    def __init__(self, pieces: Iterator[bytes]) -> None:
        self._pieces = pieces
        self._unread = io.BytesIO()
        self._pool = ThreadPoolExecutor(1, "ktui-gunzip")
        self._pending = deque(self._request_piece() for _ in range(_PIECES_AHEAD))

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if size := self._unread.readinto(buffer):
            return size
        self._unread = io.BytesIO(self._pending.popleft().result())
        self._pending.append(self._request_piece())
        return self._unread.readinto(buffer)

    def close(self) -> None:
        self._pool.shutdown(wait=False, cancel_futures=True)
        super().close()

    def _request_piece(self) -> Future[bytes]:
        return self._pool.submit(lambda: next(self._pieces, b""))


def _decompress(file: BinaryIO) -> Iterator[bytes]:
    """Yield the content of all gzip members. zlib checks the CRC and size of each."""
    member = zlib.decompressobj(_GZIP_BITS)
    data = b""
    while data := data or file.read(_INPUT_BYTES):
        if member.eof:
            if not (data := data.lstrip(b"\0")):  # gzip accepts padding after a member.
                continue
            member = zlib.decompressobj(_GZIP_BITS)
        if piece := member.decompress(data, _PIECE_BYTES):
            yield piece
        data = member.unused_data if member.eof else member.unconsumed_tail
    if not member.eof:
        raise EOFError
