"""A pool of idle keep-alive sockets. Connecting takes longer than most requests do."""

from __future__ import annotations

import select
import socket
import threading
import time
import weakref
from itertools import chain
from typing import Final

_KEPT_S: Final = 2.0
"""The longest time that an idle socket is kept. Servers close idle connections after five seconds at the
earliest, and a request must not race with that.
"""

_Free = dict[str, list[tuple[float, socket.socket]]]
"""The idle sockets of each server, with the time at which each became idle."""


class FreeSockets:
    """A thread-safe pool of idle sockets, keyed by server."""

    def __init__(self) -> None:
        self._free: _Free = {}
        self._lock = threading.Lock()
        weakref.finalize(self, _close, self._free)

    def put(self, server: str, sock: socket.socket) -> None:
        """Add a socket to the pool. Its response must have been read completely."""
        with self._lock:
            self._free.setdefault(server, []).append((time.monotonic(), sock))

    def take(self, server: str) -> socket.socket | None:
        """Remove and return the server's most recently used socket, or None if none is usable. Stale sockets
        are closed.
        """
        with self._lock:
            free = self._free.get(server, [])
            while free:
                since, sock = free.pop()
                if time.monotonic() - since < _KEPT_S and not _is_over(sock):
                    return sock
                sock.close()
        return None


def _close(free: _Free) -> None:
    for _, sock in chain.from_iterable(free.values()):
        sock.close()


def _is_over(sock: socket.socket) -> bool:
    """Return whether an idle socket is readable, which means that the server has closed it."""
    poller = select.poll()
    poller.register(sock, select.POLLIN)
    return bool(poller.poll(0))
