"""Resolves host names outside the default executor, so that an unresponsive DNS server delays nothing else."""

import asyncio
import socket
from functools import partial
from typing import Any

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import shielded

type SockAddr = tuple[Any, ...]
"""An address for `socket.connect`. Its shape depends on the address family."""
type ResolvedAddresses = list[tuple[socket.AddressFamily, SockAddr]]


class Resolver:
    """A DNS resolver that uses at most one thread per name. Concurrent callers share a pending lookup."""

    def __init__(self) -> None:
        self._pending: dict[Address, asyncio.Future[ResolvedAddresses | Exception]] = {}

    async def resolve(self, address: Address) -> ResolvedAddresses:
        """Return all socket addresses in the system's order. Raises OSError or UnicodeError if there are none."""
        try:
            return _getaddrinfo(address, socket.AI_NUMERICHOST)
        except OSError, UnicodeError:
            pass
        lookup = self._pending.get(address)
        if lookup is None:
            lookup = daemon_thread.start(partial(_getaddrinfo, address, 0), f"resolve {address.host}")
            self._pending[address] = lookup
            lookup.add_done_callback(lambda _: self._pending.pop(address, None))
        outcome = await shielded(lookup)
        if isinstance(outcome, Exception):
            raise outcome
        return outcome


def _getaddrinfo(address: Address, flags: int) -> ResolvedAddresses:
    """Return the TCP socket addresses for a host and port. This call may block."""
    found = socket.getaddrinfo(address.host, address.port, type=socket.SOCK_STREAM, flags=flags)
    return [(family, sockaddr) for family, _, _, _, sockaddr in found]
