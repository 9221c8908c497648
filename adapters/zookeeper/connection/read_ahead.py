"""A connected socket that is read in large pieces: answers come in small frames, and each would cost system calls."""

from __future__ import annotations

import socket
import ssl
from collections.abc import Sequence
from select import POLLIN, POLLOUT, poll
from typing import Any, Final

PIECE: Final = 1 << 18
LENGTH: Final = 4
"""Bytes before each frame that say how many follow."""
FRAMES_AT_ONCE: Final = 50
"""Taken from one piece before questions that wait are sent."""


class ReadAhead:
    """As much of a socket as a session's thread uses. `pending` tells what can be had without waiting, as TLS does."""

    def __init__(self, sock: socket.socket) -> None:
        self._sock = sock
        self._tls = sock if isinstance(sock, ssl.SSLSocket) else None
        self._piece = b""
        self._at = 0

    def recv(self, most: int) -> bytes:
        """Up to this many bytes; b"" at the end. Raises what the socket raises when nothing is there."""
        if self._at == len(self._piece):
            self._piece, self._at = b"", 0
            self._piece = self._sock.recv(max(most, PIECE))
        taken = self._piece[self._at : self._at + most]
        self._at += len(taken)
        return taken

    def pending(self) -> int:
        """Bytes that were read already."""
        return len(self._piece) - self._at + (self._tls.pending() if self._tls else 0)

    def has_frame(self) -> bool:
        """Whether the next frame was read whole; to be asked between two frames."""
        start = self._at + LENGTH
        length = int.from_bytes(self._piece[self._at : start], "big")
        return start + length <= len(self._piece)

    def send(self, data: bytes) -> int:
        return self._sock.send(data)

    def setblocking(self, is_blocking: bool) -> None:
        self._sock.setblocking(is_blocking)

    def fileno(self) -> int:
        return self._sock.fileno()

    def close(self) -> None:
        self._sock.close()


class Readiness:
    """Which sockets can be used now, for one thread that reads frames.

    Watches bring thousands of small frames at once: most are taken without a system call, since each of those gives
    other threads the turn and waits to get it back.
    """

    def __init__(self) -> None:
        self._unasked = 0

    def of(
        self, readers: Sequence[Any], writers: Sequence[Any], timeout_s: float | None
    ) -> tuple[list[Any], list[Any]]:
        """Those that can be read, and those that can be written; bytes that were read ahead count."""
        ahead = [reader for reader in readers if isinstance(reader, ReadAhead) and reader.pending()]
        if self._unasked < FRAMES_AT_ONCE and any(reader.has_frame() for reader in ahead):
            self._unasked += 1
            return ahead, []
        self._unasked = 0
        poller = poll()
        for reader in readers:
            poller.register(reader, POLLIN)
        for writer in writers:
            poller.register(writer, POLLOUT)
        numbers = {number for number, _ in poller.poll(0 if ahead else timeout_s and timeout_s * 1000)}
        return (
            [reader for reader in readers if reader in ahead or reader.fileno() in numbers],
            [writer for writer in writers if writer.fileno() in numbers],
        )
