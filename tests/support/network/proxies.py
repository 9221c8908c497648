"""Proxies on 127.0.0.1 that resolve `.invalid` names to 127.0.0.1, which imitates a private network."""

import base64
import socket
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from tests.support.network.non_kafka_servers import LocalServer

RELAY: Final = f"{sys.executable} {Path(__file__).with_name('relay.py')} {{host}} {{port}}"
"""A proxy command that relays one connection."""
USER: Final = "ann"
PASSWORD: Final = "hunter 2"
_SOCKS_OF: Final[dict[type[OSError], int]] = {ConnectionRefusedError: 5, socket.gaierror: 4}


def resolve_proxied_host(host: str) -> str:
    """Return the local address that a host behind the proxy resolves to."""
    return "127.0.0.1" if host.endswith(".invalid") else host


def _receive(client: socket.socket, size: int) -> bytes:
    """Return exactly this many bytes. Raises ConnectionError if the connection ends first."""
    data = client.recv(size, socket.MSG_WAITALL) if size else b""
    if len(data) < size:
        raise ConnectionError("the client has left")
    return data


class _Proxy(LocalServer):
    def __init__(
        self,
        treat: Callable[[socket.socket], socket.socket | None],
        *,
        port: int | socket.socket,
        wants_login: bool,
    ) -> None:
        self.wants_login = wants_login
        self.refused = 0
        """The number of rejected authentication attempts."""
        self.received: list[tuple[str, int]] = []
        """The requested hosts and ports, as the client sent them."""
        super().__init__(lambda client: self.join(client, treat(client)), port)

    def join(self, client: socket.socket, server: socket.socket | None) -> None:
        if server is None:
            client.close()
            return
        self.relay(client, server)

    def _reach(self, host: str, port: int) -> socket.socket:
        self.received.append((host, port))
        return self.connect_to(resolve_proxied_host(host), port)


class Socks(_Proxy):
    """A SOCKS5 proxy that accepts only host names."""

    def __init__(self, *, port: int | socket.socket = 0, wants_login: bool = False) -> None:
        super().__init__(self._greet, port=port, wants_login=wants_login)

    def _greet(self, client: socket.socket) -> socket.socket | None:
        read = partial(_receive, client)
        methods = read(read(2)[1])
        method = 2 if self.wants_login else 0
        client.sendall(bytes([5, method if method in methods else 255]))
        if self.wants_login and method in methods:
            user = read(read(2)[1]).decode()
            is_right = (user, read(read(1)[0]).decode()) == (USER, PASSWORD)
            self.refused += not is_right
            client.sendall(bytes([1, not is_right]))
            if not is_right:
                return None
        if method not in methods:
            return None
        kind = read(4)[3]
        if kind == 3:
            host = read(read(1)[0]).decode()
        else:
            family, size = (socket.AF_INET, 4) if kind == 1 else (socket.AF_INET6, 16)
            host = socket.inet_ntop(family, read(size))
        port = int.from_bytes(read(2), "big")
        try:
            server = self._reach(host, port)
        except OSError as error:
            client.sendall(bytes([5, _SOCKS_OF.get(type(error), 1), 0, 1, *bytes(6)]))
            return None
        client.sendall(bytes([5, 0, 0, 1, *bytes(6)]))
        return server


class HttpConnect(_Proxy):
    """An HTTP proxy that supports only CONNECT."""

    def __init__(self, *, port: int = 0, wants_login: bool = False) -> None:
        super().__init__(self._greet, port=port, wants_login=wants_login)

    def _greet(self, client: socket.socket) -> socket.socket | None:
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += _receive(client, 1)
        request, *lines = head.decode().splitlines()
        pair = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
        if self.wants_login and f"Proxy-Authorization: Basic {pair}" not in lines:
            self.refused += 1
            client.sendall(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
            return None
        host, _, port = request.split()[1].rpartition(":")
        try:
            server = self._reach(host, int(port))
        except OSError:
            client.sendall(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n")
            return None
        client.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
        return server
