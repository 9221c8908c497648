"""Checks that a port accepts connections, if possible without its server noticing."""

from __future__ import annotations

import socket
import struct
import sys

from ktui.adapters.common.addresses import Address
from ktui.adapters.tunnels.tunnel import Tunnel
from ktui.adapters.zookeeper.connection.attempts import CONNECT_TIMEOUT_S, dial


def check_port(address: Address, via: Tunnel | None) -> None:
    """Connect and disconnect. This blocks. Raises OSError.

    A TLS server logs an error for each connection that ends without a handshake. Like HAProxy's health checks, a
    direct check on Linux therefore delays the last ACK and sends a reset instead, so the server accepts nothing.
    """
    if sys.platform != "linux" or via is not None:
        dial((address.host, address.port), address.host, None, via).close()
        return
    failure = OSError("does not resolve")
    for family, kind, protocol, _, sockaddr in socket.getaddrinfo(
        address.host, address.port, type=socket.SOCK_STREAM
    ):
        try:
            with socket.socket(family, kind, protocol) as sock:
                sock.settimeout(CONNECT_TIMEOUT_S)
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                sock.connect(sockaddr)
                return
        except OSError as error:
            failure = error
    raise failure
