"""Checks that a port accepts connections, if possible without its server noticing."""

import socket
import struct
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from ktui.adapters.client.tunnels.tunnel import Tunnel, TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.zookeeper.connection.attempts import CONNECT_TIMEOUT_S, dial

_RELAY_WAIT_S: Final = 1.0
"""The time that a relay gets to fail. A TLS server sends nothing first, so each successful check takes this long."""


def check_port(address: Address, via: Tunnel | None, *, on_open: Callable[[], None] = lambda: None) -> None:
    """Connect and disconnect. This blocks. Raises OSError.

    A TLS server logs an error for each connection that ends without a handshake. Like HAProxy's health checks, a
    direct check on Linux therefore delays the last ACK and sends a reset instead, so the server accepts nothing.
    """
    if sys.platform != "linux" or via is not None:
        with dial((address.host, address.port), address.host, None, via) as sock:
            on_open()
            if via is not None and via.opens_before_connecting:
                _check_relay(sock, address, via)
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


def _check_relay(sock: socket.socket, address: Address, via: Tunnel) -> None:
    """Raise OSError if a relay soon ends the connection because it cannot reach the address."""
    sock.settimeout(_RELAY_WAIT_S)
    try:
        with suppress(ConnectionError):
            if sock.recv(1):
                return
    except TimeoutError:
        return
    if isinstance(error := via.explain_error(address, EOFError()), TunnelError):
        # Commands such as `nc` do not say why they failed. The dial of a plain port also takes that for a refusal.
        raise ConnectionRefusedError if error.kind is FailureKind.TUNNEL_COMMAND else error
