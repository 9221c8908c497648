"""Tunnels through a proxy: SOCKS5 (RFC 1928 and 1929) and HTTP CONNECT (RFC 9110, 9.3.6)."""

import base64
import ipaddress
import socket
from abc import abstractmethod
from functools import partial
from typing import Final

from ktui.adapters.client.tunnels.login_gate import CredentialsRejectedError, LoginGate
from ktui.adapters.client.tunnels.sockets import enable_keepalive, enable_nodelay
from ktui.adapters.client.tunnels.tunnel import Tunnel, TunnelError, tunnel_error
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.secret import Secret
from ktui.frozen import frozen

_SOCKS_NO_AUTH: Final = 0
_SOCKS_PASSWORD_AUTH: Final = 2
_SOCKS_REFUSED: Final = 5
_SOCKS_REASONS: Final = {
    1: "general proxy failure",
    2: "connection not allowed by the proxy's rules",
    3: "network unreachable",
    4: "host unreachable, or its name does not resolve",
    _SOCKS_REFUSED: "connection refused",
    6: "timed out",
    7: "CONNECT is not supported",
    8: "address type not supported",
}
_MAX_RESPONSE_BYTES: Final = 16_384


@frozen
class ProxyLogin:
    """The username and password from a proxy URL."""

    user: str
    password: Secret


class Proxy(Tunnel):
    """The base class for tunnels through a TCP proxy. Subclasses implement the handshake."""

    def __init__(self, label: str, place: Address, login: ProxyLogin | None) -> None:
        super().__init__(label)
        self._address = place
        self._login = login
        self._login_gate = LoginGate()

    @property
    def suggested_value(self) -> str:
        return self.written if self._login is None else "PROXY_URL"

    @property
    def login_wait_s(self) -> float:
        return self._login_gate.tries.wait_s

    def retry_now(self) -> None:
        self._login_gate.tries.retry_now()

    def _open(self, address: Address, timeout_s: float) -> socket.socket:
        """Connect through the proxy, backing off if it has rejected the credentials."""
        if self._login is None:
            return self._connect(address, timeout_s)
        return self._login_gate.run(partial(self._connect, address, timeout_s))

    def _connect(self, address: Address, timeout_s: float) -> socket.socket:
        """Connect to the proxy and complete the handshake for an address. Raises TunnelError or
        CredentialsRejectedError.
        """
        try:
            sock = socket.create_connection((self._address.host, self._address.port), timeout_s)
        except (OSError, UnicodeError) as error:
            raise tunnel_error(
                f"cannot connect to the proxy {self._address}: {_describe_error(error)}",
                FailureKind.TUNNEL_PROXY,
            ) from None
        try:
            enable_keepalive(sock)
            enable_nodelay(sock)
            self._handshake(sock, address)
        except TunnelError, CredentialsRejectedError:
            sock.close()
            raise
        except OSError as error:
            sock.close()
            raise tunnel_error(
                f"the proxy {self._address} did not respond: {_describe_error(error)}",
                FailureKind.TUNNEL_PROXY,
            ) from None
        sock.settimeout(None)
        return sock

    @abstractmethod
    def _handshake(self, sock: socket.socket, address: Address) -> None:
        """Request a connection to the address from the proxy."""

    def _unreachable_error(
        self, address: Address, reason: str, kind: FailureKind = FailureKind.TUNNEL_PROXY
    ) -> TunnelError:
        """Build the error for an address that the proxy cannot reach."""
        return tunnel_error(
            f"the proxy {self._address} cannot reach {address}: {reason}", kind, FailureKind.TUNNEL_PROXY
        )

    def _authentication_error(self) -> TunnelError | CredentialsRejectedError:
        """Build the error for missing or rejected proxy credentials."""
        problem = "rejected the username and password" if self._login else "requires a username and password"
        make_error = partial(
            tunnel_error,
            f"the proxy {self._address} {problem} (--via SCHEME://USER:PASSWORD@HOST:PORT)",
            FailureKind.TUNNEL_PROXY,
        )
        return make_error() if self._login is None else CredentialsRejectedError(make_error)

    def _read_exactly(self, sock: socket.socket, size: int) -> bytes:
        """Read exactly `size` bytes. Raises TunnelError if the proxy closes the connection first."""
        data = b""
        while len(data) < size:
            chunk = sock.recv(size - len(data))
            if not chunk:
                raise tunnel_error(
                    f"the proxy {self._address} closed the connection without responding",
                    FailureKind.TUNNEL_PROXY,
                )
            data += chunk
        return data


class SocksProxy(Proxy):
    """A tunnel through a SOCKS5 proxy, which also resolves the host names."""

    def _handshake(self, sock: socket.socket, address: Address) -> None:
        """Negotiate authentication, and send the SOCKS5 CONNECT request for an address."""
        methods = bytes([_SOCKS_NO_AUTH, _SOCKS_PASSWORD_AUTH] if self._login else [_SOCKS_NO_AUTH])
        sock.sendall(bytes([5, len(methods)]) + methods)
        version, method = self._read_exactly(sock, 2)
        if version != 5:
            raise tunnel_error(
                f"the server at {self._address} is not a SOCKS5 proxy", FailureKind.TUNNEL_PROXY
            )
        if method == _SOCKS_PASSWORD_AUTH and self._login is not None:
            self._authenticate(sock, self._login)
        elif method != _SOCKS_NO_AUTH:
            raise self._authentication_error()
        sock.sendall(b"\x05\x01\x00" + _encode_socks_host(address.host) + address.port.to_bytes(2, "big"))
        _, code, _, address_type = self._read_exactly(sock, 4)
        if code:
            kind = FailureKind.REFUSED if code == _SOCKS_REFUSED else FailureKind.TUNNEL_PROXY
            raise self._unreachable_error(address, _SOCKS_REASONS.get(code, f"error {code}"), kind)
        size = {1: 4, 4: 16}.get(address_type) or self._read_exactly(sock, 1)[0]
        self._read_exactly(sock, size + 2)

    def _authenticate(self, sock: socket.socket, credentials: ProxyLogin) -> None:
        """Send the username and password (RFC 1929), and raise an error if the proxy rejects them."""
        pair = (credentials.user.encode(), credentials.password.reveal().encode())
        sock.sendall(b"\x01" + b"".join(bytes([len(part)]) + part for part in pair))
        if self._read_exactly(sock, 2)[1]:
            raise self._authentication_error()


def _encode_socks_host(host: str) -> bytes:
    """Encode an IP address or host name as a SOCKS5 address, including its type byte."""
    try:
        packed = ipaddress.ip_address(host).packed
    except ValueError:
        name = host.encode()
        return bytes([3, len(name)]) + name
    return bytes([1 if len(packed) == 4 else 4]) + packed


class HttpProxy(Proxy):
    """A tunnel through an HTTP proxy, using CONNECT and optional Basic authentication."""

    def _handshake(self, sock: socket.socket, address: Address) -> None:
        """Send the CONNECT request for an address, and check the response status."""
        lines = [f"CONNECT {address} HTTP/1.1", f"Host: {address}"]
        if self._login is not None:
            pair = f"{self._login.user}:{self._login.password.reveal()}"
            lines.append(f"Proxy-Authorization: Basic {base64.b64encode(pair.encode()).decode()}")
        sock.sendall("\r\n".join((*lines, "", "")).encode())
        response = b""
        # Read byte by byte, because later data belongs to the server.
        while not response.endswith(b"\r\n\r\n"):
            response += self._read_exactly(sock, 1)
            if len(response) > _MAX_RESPONSE_BYTES:
                break
        protocol, _, status = response.split(b"\r\n", 1)[0].decode("latin-1").partition(" ")
        if not protocol.startswith("HTTP/") or not status[:3].isdecimal():
            raise tunnel_error(
                f"the server at {self._address} is not an HTTP proxy", FailureKind.TUNNEL_PROXY
            )
        if status.startswith("407"):
            raise self._authentication_error()
        if not status.startswith("2"):
            raise self._unreachable_error(address, f"HTTP {status.strip()}")


def _describe_error(error: Exception) -> str:
    """Return a short description of a socket error, without its error number."""
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    if isinstance(error, TimeoutError):
        return "timed out"
    if isinstance(error, socket.gaierror | UnicodeError):
        return "its name does not resolve"
    return getattr(error, "strerror", None) or str(error) or type(error).__name__
