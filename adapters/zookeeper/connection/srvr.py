"""Sends `srvr` to one ZooKeeper server."""

import re
import socket
import time
from typing import Final

from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectStep, FailureKind
from ktui.adapters.zookeeper.connection.attempts import CONNECT_TIMEOUT_S, describe_dial_error, dial
from ktui.adapters.zookeeper.connection.port_check import check_port
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig

_MODE: Final = re.compile(rb"^Mode: ([a-z-]+)$", re.MULTILINE)
_MAX_RESPONSE_BYTES: Final = 1 << 14
_TLS_ALERT: Final = b"\x15\x03"
_TLS_REACTION_S: Final = 0.5


class SrvrQuery:
    """One query, whose progress another thread can follow."""

    def __init__(
        self, address: Address, config: ZkConfig, *, detects_tls: bool = False, only_connects: bool = False
    ) -> None:
        self.address = address
        self._config = config
        self._only_connects = only_connects
        self._detects_tls = detects_tls and config.tls is None and config.via is None
        self._has_rejected_header = False
        self.has_socket = False
        """Whether the server or a tunnel has accepted the connection, so that the result is worth waiting for."""
        self.is_connected = False
        self.is_refused = False
        self.has_timed_out = False
        self.response = b""
        self.failure: str | None = None
        """The reason why there is no response."""

    def run(self) -> None:
        """Query the server. This blocks."""
        steps = [ConnectStep.CONNECT]
        host = self.address.host
        tls = self._config.tls.context() if self._config.tls else None
        try:
            if self._only_connects:
                check_port(self.address, self._config.via, on_open=self._on_open)
                self.is_connected = True
                return
            with dial((host, self.address.port), host, tls, self._config.via, at_step=steps.append) as sock:
                self.has_socket = self.is_connected = True
                steps.append(ConnectStep.PROTOCOL)
                sock.sendall(b"srvr")
                deadline = time.monotonic() + CONNECT_TIMEOUT_S
                if self._detects_tls:
                    self._await_first_bytes(sock)
                while (
                    len(self.response) < _MAX_RESPONSE_BYTES
                    and time.monotonic() < deadline
                    and (chunk := sock.recv(4096))
                ):
                    self.response += chunk
        except OSError as error:
            self.has_timed_out = isinstance(error, TimeoutError)
            self.is_refused = isinstance(error, ConnectionRefusedError) or (
                isinstance(error, TunnelError) and error.kind is FailureKind.REFUSED
            )
            if not self.response:  # ZooKeeper may reset the connection after responding.
                self.failure = describe_dial_error(error, steps[-1], is_tls=tls is not None).reason

    def _on_open(self) -> None:
        self.has_socket = True

    def _await_first_bytes(self, sock: socket.socket) -> None:
        """Tell a TLS port from a hung server: it waits for the fifth byte of a header, and then disconnects."""
        try:
            self.response = sock.recv(4096)
        except TimeoutError:
            sock.settimeout(_TLS_REACTION_S)
            sock.sendall(b"\n")
            self.response = sock.recv(4096)
            self._has_rejected_header = not self.response

    @property
    def requires_tls(self) -> bool:
        return self._has_rejected_header or self.response.startswith(_TLS_ALERT)

    @property
    def role(self) -> str | None:
        """The server's role, such as `leader`, if it has named one."""
        mode = _MODE.search(self.response)
        return mode[1].decode() if mode else None

    @property
    def has_no_quorum(self) -> bool:
        return b"not currently serving" in self.response

    @property
    def is_serving(self) -> bool | None:
        """Whether the server accepts sessions, or None if it responds but does not say."""
        if self.failure is not None or self.has_no_quorum:
            return False
        return None if self.role is None else self.role != "read-only"
