"""Opens sockets to ZooKeeper servers and tracks the progress and failures of connection attempts.

The session's thread writes this state, and the event loop's thread reads it.
"""

import contextlib
import re
import socket
import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from ktui.adapters.client.tunnels.sockets import enable_nodelay
from ktui.adapters.client.tunnels.tunnel import Tunnel, TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    ConnectError,
    ConnectStep,
    Explanation,
    FailureKind,
    ZooKeeperConnectError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.open_files import is_out_of_files
from ktui.adapters.zookeeper.connection.buffered_socket import BufferedSocket

_STEP_ORDER: Final = list(ConnectStep)
CONNECT_TIMEOUT_S: Final = 3.0
_VERSION: Final = re.compile(rb"Zookeeper version: (\d+)\.(\d+)")


class ConnectAttempts:
    """The progress and failures of one session's connection attempts.

    Each attribute is replaced as a whole, so no lock is needed.
    """

    def __init__(self, tls: ssl.SSLContext | None, via: Tunnel | None = None) -> None:
        self.tls = tls
        self.via = via
        self.rounds = 0
        """The number of passes over all addresses, including the current one. It is reset to 0 on connecting."""
        self.progress: DialStep | None = None
        self.peer: tuple[tuple[str, int], str] | None = None
        """The socket address and host name of the last server that was reached."""
        self._failures: dict[Address, ConnectError] = {}
        self._trying_since: float | None = None

    @property
    def failure(self) -> ConnectError | None:
        """Return the failure that got furthest, with a count of the other failed addresses, or None if none failed."""
        failures = list(self._failures.values())
        if not failures:
            return None
        furthest = max(failures, key=lambda failure: _STEP_ORDER.index(failure.step))
        other_count = len(failures) - 1
        suffix = (
            f" (and {counted(other_count, 'more address', 'more addresses')} failed)" if other_count else ""
        )
        error = ZooKeeperConnectError(
            furthest.address, furthest.step, furthest.reason + suffix, furthest.kind
        )
        return error.with_cause(furthest.cause)

    def timeout_error(self) -> ConnectError | None:
        """Return the error to report if the current attempt timed out now, or None if no attempt is in progress."""
        progress = self.progress
        if progress is None:
            return None
        reason, cause = describe_dial_timeout(progress.step)
        error = ZooKeeperConnectError(str(progress.address), progress.step, reason, FailureKind.OTHER)
        return error.with_cause(cause)

    def begin(self, address: Address, step: ConnectStep) -> None:
        """Record that a connection step has started for an address."""
        self.progress = DialStep(address, step, time.monotonic())
        if self._trying_since is None:
            self._trying_since = self.progress.since

    def at_step(self, step: ConnectStep) -> None:
        """Advance the current attempt to `step`."""
        if self.progress is not None:
            self.begin(self.progress.address, step)

    def failed(self, error: Exception) -> None:
        """Record that the current attempt failed with `error`."""
        progress = self.progress
        if progress is not None:
            if self.via is not None:
                error = self.via.explain_error(progress.address, error)
            step = ConnectStep.CONNECT if isinstance(error, TunnelError) else progress.step
            reason, cause = describe_dial_error(error, step, is_tls=self.tls is not None)
            failure = ZooKeeperConnectError(str(progress.address), step, reason, _dial_error_kind(error))
            self._failures = {**self._failures, progress.address: failure.with_cause(cause)}

    def rejected_without_sasl(self) -> None:
        """Record that the connected server has ended the session, because it was not authenticated."""
        if self.peer is not None:
            (_, port), host = self.peer
            address = Address(host, port)
            reason = "the ensemble requires SASL authentication"
            error = ZooKeeperConnectError(str(address), ConnectStep.SASL, reason, FailureKind.SASL_REQUIRED)
            self._failures = {address: error}

    def succeeded(self, sockaddr: tuple[str, int], name: str) -> None:
        """Record the server that was reached, and clear the progress and failures."""
        self.peer = (sockaddr, name)
        self.progress = None
        self.rounds = 0
        self._failures = {}
        self._trying_since = None

    def are_refused(self, most_s: float) -> bool:
        """Return whether a server is closing connections without a response after more than `most_s` seconds of
        attempts.

        A server whose data was recreated does this forever to a session that has seen a later transaction than
        the server has.
        """
        progress = self.progress
        since = self._trying_since
        is_refusal = progress is not None and progress.step is ConnectStep.PROTOCOL
        return is_refusal and since is not None and time.monotonic() > since + most_s

    def fetch_peer_version(self) -> tuple[int, int] | None:
        """Query the last server reached for its major and minor version, or return None if unknown. This blocks."""
        return None if self.peer is None else server_version(*self.peer, self.tls, self.via)

    def connect(self, sockaddr: tuple[str, int], name: str) -> BufferedSocket:
        """Open and return a buffered socket, on the session's thread. Raises OSError."""
        sock = dial(sockaddr, name, self.tls, self.via, at_step=self.at_step)
        self.at_step(ConnectStep.PROTOCOL)
        return BufferedSocket(sock)


# Blocking helpers that connect to a ZooKeeper server, for use on a session's own threads.
@dataclass(slots=True)
class DialStep:
    """The current step of a connection attempt, and the `time.monotonic()` at which it began."""

    address: Address
    step: ConnectStep
    since: float


def dial(
    sockaddr: tuple[str, int],
    name: str,
    tls: ssl.SSLContext | None,
    via: Tunnel | None,
    *,
    at_step: Callable[[ConnectStep], None] = lambda step: None,
) -> socket.socket:
    """Open a socket to a server, with a TLS handshake if `tls` is given. Raises OSError, including ssl.SSLError."""
    at_step(ConnectStep.CONNECT)
    if via is None:
        sock = socket.create_connection(sockaddr, CONNECT_TIMEOUT_S)
    else:
        sock = via.open(Address(name, sockaddr[1]), CONNECT_TIMEOUT_S)
        sock.settimeout(CONNECT_TIMEOUT_S)
    try:
        enable_nodelay(sock)
        if tls is not None:
            at_step(ConnectStep.TLS)
            sock = tls.wrap_socket(sock, server_hostname=name)
    except BaseException:
        sock.close()
        raise
    return sock


def server_version(
    sockaddr: tuple[str, int], name: str, tls: ssl.SSLContext | None, via: Tunnel | None
) -> tuple[int, int] | None:
    """Return a server's major and minor version from the `srvr` command, or None if the command is unavailable."""
    response = b""
    deadline = time.monotonic() + CONNECT_TIMEOUT_S
    with contextlib.suppress(OSError), dial(sockaddr, name, tls, via) as sock:
        sock.sendall(b"srvr")
        while (version := parse_version(response)) is None and time.monotonic() < deadline:
            chunk = sock.recv(4096)
            if not chunk:
                return None
            response += chunk
        return version
    return None


def parse_version(srvr_response: bytes) -> tuple[int, int] | None:
    """Return the major and minor version in a response to `srvr`, or None if it has none."""
    match = _VERSION.search(srvr_response)
    return (int(match[1]), int(match[2])) if match else None


def _dial_error_kind(error: Exception) -> FailureKind:
    if isinstance(error, TunnelError):
        return error.kind
    if is_out_of_files(error):
        return FailureKind.OPEN_FILES
    return FailureKind.REFUSED if isinstance(error, ConnectionRefusedError) else FailureKind.OTHER


def describe_dial_error(error: BaseException, step: ConnectStep, *, is_tls: bool) -> Explanation:
    """Return a short explanation of why a connection attempt failed at `step`."""
    if isinstance(error, ssl.SSLCertVerificationError):
        reason = f"the server's certificate was rejected: {error.verify_message or error}"
        return Explanation(reason, FailureKind.SERVER_CERTIFICATE)
    if step is ConnectStep.NAME:
        return Explanation("does not resolve")
    if isinstance(error, ConnectionRefusedError):
        return Explanation("connection refused")
    if isinstance(error, TimeoutError):
        return describe_dial_timeout(step)
    if step is ConnectStep.TLS and "ALERT" in (getattr(error, "reason", None) or ""):
        reason = "the server aborted the handshake; the client certificate may be missing or untrusted"
        return Explanation(reason, FailureKind.CLIENT_CERTIFICATE)
    if step is ConnectStep.TLS:
        return Explanation("the handshake failed; perhaps the port does not use TLS", FailureKind.NOT_TLS)
    if step is ConnectStep.SASL:
        return Explanation(
            "authentication failed: the username or password is wrong, or SASL is not configured on the server"
        )
    if step is ConnectStep.PROTOCOL:
        closed = "the connection was closed without a response: the server is not ZooKeeper, has no quorum"
        if is_tls:
            return Explanation(f"{closed}, or requires a client certificate", FailureKind.CLIENT_CERTIFICATE)
        return Explanation(f"{closed}, or requires TLS", FailureKind.TLS_REQUIRED)
    if isinstance(error, OSError) and error.strerror:
        return Explanation(error.strerror[:1].lower() + error.strerror[1:])
    return Explanation(
        str(error) or type(error).__name__, error.cause if isinstance(error, TunnelError) else None
    )


def describe_dial_timeout(step: ConnectStep) -> Explanation:
    """Return a short explanation of a timeout at the given connection step."""
    if step is ConnectStep.NAME:
        return Explanation("the DNS server is not responding")
    if step is ConnectStep.TLS:
        return Explanation(
            "no response to the handshake; perhaps the port does not use TLS", FailureKind.NOT_TLS
        )
    if step is ConnectStep.PROTOCOL:
        return Explanation("connected, but got no response: the server is hung or is not ZooKeeper")
    return Explanation("no response")
