"""A pool of idle keep-alive sockets. Connecting takes longer than most requests do."""

from __future__ import annotations

import select
import socket
import threading
import time
import weakref
from itertools import chain
from typing import Final

_MAX_IDLE_S: Final = 2.0
"""The longest time that an idle socket is kept. Servers close idle connections after five seconds at the
earliest, and a request must not race with that.
"""

_IdleSockets = dict[str, list[tuple[float, socket.socket]]]
"""The idle sockets of each server, with the time at which each became idle."""


class IdleSocketPool:
    """A thread-safe pool of idle sockets, keyed by server."""

    def __init__(self) -> None:
        self._idle: _IdleSockets = {}
        self._lock = threading.Lock()
        weakref.finalize(self, _close_all, self._idle)

    def put(self, server: str, sock: socket.socket) -> None:
        """Add a socket to the pool. Its response must have been read completely."""
        with self._lock:
            self._idle.setdefault(server, []).append((time.monotonic(), sock))

    def take(self, server: str) -> socket.socket | None:
        """Remove and return the server's most recently used socket, or None if none is usable. Stale sockets
        are closed.
        """
        with self._lock:
            idle = self._idle.get(server, [])
            while idle:
                since, sock = idle.pop()
                if time.monotonic() - since < _MAX_IDLE_S and not _is_closed_by_peer(sock):
                    return sock
                sock.close()
        return None


def _close_all(idle: _IdleSockets) -> None:
    for _, sock in chain.from_iterable(idle.values()):
        sock.close()


def _is_closed_by_peer(sock: socket.socket) -> bool:
    """Return whether an idle socket is readable, which means that the server has closed it."""
    poller = select.poll()
    poller.register(sock, select.POLLIN)
    return bool(poller.poll(0))
