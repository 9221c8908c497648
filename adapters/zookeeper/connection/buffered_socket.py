"""Buffered socket reads, so that ZooKeeper's many small frames do not each cost system calls."""

import socket
import ssl
from collections.abc import Sequence
from select import POLLIN, POLLOUT, poll
from typing import Any, Final

READ_BUFFER_BYTES: Final = 1 << 18
LENGTH_PREFIX_BYTES: Final = 4
"""The size of the length prefix before each frame."""
MAX_FRAMES_PER_POLL: Final = 50
"""The number of buffered frames that are consumed before queued requests are sent."""


class BufferedSocket:
    """A socket wrapper that reads ahead in large chunks. It has only the methods that a session's thread uses."""

    def __init__(self, sock: socket.socket) -> None:
        self._sock = sock
        self._tls = sock if isinstance(sock, ssl.SSLSocket) else None
        self._buffer = b""
        self._position = 0

    def recv(self, most: int) -> bytes:
        """Return up to `most` bytes, or b"" at the end of the stream. An empty buffer is refilled from the socket."""
        if self._position == len(self._buffer):
            self._buffer = b""
            self._position = 0
            self._buffer = self._sock.recv(max(most, READ_BUFFER_BYTES))
        data = self._buffer[self._position : self._position + most]
        self._position += len(data)
        return data

    def pending(self) -> int:
        """Return the number of buffered bytes that can be read without blocking, like `SSLSocket.pending`."""
        return len(self._buffer) - self._position + (self._tls.pending() if self._tls else 0)

    def has_frame(self) -> bool:
        """Return whether the next frame is fully buffered. Call this only between frames."""
        start = self._position + LENGTH_PREFIX_BYTES
        length = int.from_bytes(self._buffer[self._position : start], "big")
        return start + length <= len(self._buffer)

    def send(self, data: bytes) -> int:
        return self._sock.send(data)

    def setblocking(self, is_blocking: bool) -> None:
        self._sock.setblocking(is_blocking)

    def fileno(self) -> int:
        return self._sock.fileno()

    def close(self) -> None:
        self._sock.close()


class SocketSelector:
    """A replacement for `select` that accounts for buffered data, for the one thread that reads frames.

    Watches deliver thousands of small frames at once. Most are consumed without a system call, because each
    call releases the GIL and has to wait to get it back.
    """

    def __init__(self) -> None:
        self._skipped_polls = 0

    def select(
        self, readers: Sequence[Any], writers: Sequence[Any], timeout_s: float | None
    ) -> tuple[list[Any], list[Any]]:
        """Return the sockets that are ready to read and those ready to write. Buffered bytes count as readable."""
        buffered = [reader for reader in readers if isinstance(reader, BufferedSocket) and reader.pending()]
        if self._skipped_polls < MAX_FRAMES_PER_POLL and any(reader.has_frame() for reader in buffered):
            self._skipped_polls += 1
            return buffered, []
        self._skipped_polls = 0
        poller = poll()
        for reader in readers:
            poller.register(reader, POLLIN)
        for writer in writers:
            poller.register(writer, POLLOUT)
        ready_fds = {fd for fd, _ in poller.poll(0 if buffered else timeout_s and timeout_s * 1000)}
        return (
            [reader for reader in readers if reader in buffered or reader.fileno() in ready_fds],
            [writer for writer in writers if writer.fileno() in ready_fds],
        )
