"""Connects a socket by racing the resolved addresses of a host name."""

import asyncio
import errno
import socket
from collections.abc import Callable
from contextvars import ContextVar
from functools import partial
from typing import Final

from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.connections.resolve import ResolvedAddresses, SockAddr
from ktui.adapters.client.tunnels.sockets import enable_keepalive
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.frozen import mutable

_STAGGER_S: Final = 0.25
"""The delay between connection attempts (RFC 8305, section 5)."""
_FAMILY_UNAVAILABLE_ERRNOS: Final = frozenset({errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT, errno.ENETUNREACH})
"""The errors that mean that this machine has no address of that family."""


@mutable
class DialProgress:
    """The step that a connection attempt has reached, for the error message if it times out."""

    step: ConnectStep = ConnectStep.NAME
    waiting_since: float | None = None
    """The loop time since which the node owes a quick response. None while credentials are loaded or checked."""
    has_started_login: bool = False
    handshake_s: float = 0.0
    """The time that TCP, TLS and ApiVersions took."""
    describe_timeout: Callable[[Address, ConnectStep, float], ConnectError] | None = None
    connect_s: float = 0.0
    """The time that TCP alone took."""

    def timeout_error(self, address: Address, timeout_s: float) -> ConnectError:
        """Return the error for a caller that stops waiting at the current step."""
        if self.describe_timeout is not None:
            return self.describe_timeout(address, self.step, timeout_s)
        return ConnectError(
            str(address), self.step, f"no response within {timeout_s:.3g} s", kind=FailureKind.TIMEOUT
        )


CURRENT_DIAL: Final[ContextVar[DialProgress]] = ContextVar("CURRENT_DIAL")
"""The progress of the attempt that the current task runs, for callers in other tasks that wait for it."""


async def dial(found: ResolvedAddresses, progress: DialProgress) -> socket.socket:
    """Return a non-blocking socket connected to the first address that accepts. Raises OSError, and has no timeout."""
    progress.step = ConnectStep.CONNECT
    attempts = [partial(_connect, family, sockaddr) for family, sockaddr in found]
    loop = asyncio.get_running_loop()
    started_at = loop.time()
    try:
        sock = await first_success(attempts, OSError, stagger_s=_STAGGER_S, discard=socket.socket.close)
    except ExceptionGroup as group:
        raise _most_informative_error(group) from None
    progress.connect_s = loop.time() - started_at
    return sock


async def _connect(family: socket.AddressFamily, sockaddr: SockAddr) -> socket.socket:
    """Return a non-blocking TCP socket, with keepalive, connected to one address."""
    sock = socket.socket(family, socket.SOCK_STREAM)
    try:
        sock.setblocking(False)
        enable_keepalive(sock)
        await asyncio.get_running_loop().sock_connect(sock, sockaddr)
    except BaseException:
        sock.close()
        raise
    return sock


def _most_informative_error(group: ExceptionGroup[Exception]) -> Exception:
    """Return the connection error that says the most about the failure.

    `localhost` is often refused at ::1 only because nothing listens there, and many machines have no IPv6 at
    all.
    """
    return min(group.exceptions, key=_error_rank)


def _error_rank(error: Exception) -> int:
    """Return a sort key for connection errors, which is lower for more informative ones."""
    if isinstance(error, OSError) and error.errno in _FAMILY_UNAVAILABLE_ERRNOS:
        return 2
    return int(isinstance(error, ConnectionRefusedError))
