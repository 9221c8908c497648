"""TCP socket options for both direct and tunnelled connections."""

import socket
from typing import Final

_KEEP_ALIVE: Final = {"TCP_KEEPIDLE": 15, "TCP_KEEPALIVE": 15, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 3}
"""The keepalive idle time and interval in seconds, and the probe count. A machine that loses power closes no
connections, and some requests have long timeouts. TCP_KEEPALIVE is macOS's name for TCP_KEEPIDLE.
"""


def enable_keepalive(sock: socket.socket) -> None:
    """Enable TCP keepalive, to detect a peer that disappears without closing the connection."""
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in _KEEP_ALIVE.items():
        if hasattr(socket, option):
            sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, option), value)


def enable_nodelay(sock: socket.socket) -> None:
    """Set TCP_NODELAY, so that small requests are sent immediately.

    Unix sockets are skipped, because they never delay and they reject the option.
    """
    if sock.family in (socket.AF_INET, socket.AF_INET6):
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
