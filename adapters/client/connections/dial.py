"""From the addresses of a name to a connected socket: they are tried side by side."""

from __future__ import annotations

import asyncio
import errno
import socket
from dataclasses import dataclass
from functools import partial
from typing import Final

from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.connections.resolve import Found, SockAddr
from ktui.adapters.common.errors import ConnectStep
from ktui.adapters.routes.sockets import keep_alive

_STAGGER_S: Final = 0.25
"""RFC 8305, section 5."""
_NOT_OF_THIS_MACHINE: Final = frozenset({errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT, errno.ENETUNREACH})
"""This machine has no address of that family."""


@dataclass(slots=True)
class DialProgress:
    """How far an attempt came; read when its time is up."""

    step: ConnectStep = ConnectStep.NAME


async def dial(found: Found, progress: DialProgress) -> socket.socket:
    """A connected, non-blocking socket. Raises OSError; no time-out of its own."""
    progress.step = ConnectStep.CONNECT
    attempts = [partial(_connect, family, sockaddr) for family, sockaddr in found]
    try:
        return await first_success(attempts, OSError, stagger_s=_STAGGER_S, discard=socket.socket.close)
    except ExceptionGroup as group:
        raise _most_informative(group) from None


async def _connect(family: socket.AddressFamily, sockaddr: SockAddr) -> socket.socket:
    sock = socket.socket(family, socket.SOCK_STREAM)
    try:
        sock.setblocking(False)
        keep_alive(sock)
        await asyncio.get_running_loop().sock_connect(sock, sockaddr)
    except BaseException:
        sock.close()
        raise
    return sock


def _most_informative(group: ExceptionGroup[Exception]) -> Exception:
    """`localhost` is often refused at ::1 only because nobody listens there, and many machines have no IPv6 at all."""
    return min(group.exceptions, key=_says_little)


def _says_little(error: Exception) -> int:
    if isinstance(error, OSError) and error.errno in _NOT_OF_THIS_MACHINE:
        return 2
    return int(isinstance(error, ConnectionRefusedError))
