"""The ways to a socket at an address: one for each address of its name, or one through a route."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Final

from ktui.adapters.authentication.security import Security
from ktui.adapters.client.connections.dial import DialProgress, dial
from ktui.adapters.client.connections.resolve import Resolver
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectFailed, ConnectStep, WayFailed
from ktui.adapters.routes.route import HopFailed, Route

_OWN_PART: Final = 0.9
"""The route's share of the connect time-out, so that a silent route is named before the time is up."""

Opening = Callable[[DialProgress], Awaitable[socket.socket]]
"""To a connected socket. Raises OSError or WayFailed."""


class Openings:
    """Opens the sockets to one cluster."""

    def __init__(self, security: Security) -> None:
        self._via = security.via
        self._places = security.places
        self._resolver = Resolver()

    async def to(self, address: Address, timeout_s: float) -> list[Opening]:
        """At least one. Raises OSError or UnicodeError for a name that this machine resolves, and does not know."""
        place = place_of(address, self._places)
        if self._via is not None:
            return [partial(_through, self._via, place, timeout_s)]
        found = await self._resolver.resolve(place)
        return [partial(dial, found[first:] + found[:first]) for first in range(len(found))]

    def silence(self, address: Address, step: ConnectStep, timeout_s: float) -> ConnectFailed:
        """What it means that the time is up at this step."""
        reason = f"no response within {timeout_s:.3g} s"
        if step is ConnectStep.NAME:
            return ConnectFailed(str(address), step, f"does not resolve ({reason} from the DNS server)")
        if step is ConnectStep.CONNECT and self._via is not None:
            return WayFailed(str(address), f"no response through {self._via.label} within {timeout_s:.3g} s")
        return ConnectFailed(str(address), step, reason)

    async def explained(self, address: Address, error: Exception) -> Exception:
        """What ended a connection: HopFailed where the route knows more than the error says."""
        if self._via is None:
            return error
        explain = partial(self._via.explained, place_of(address, self._places), error)
        return await daemon_thread.start(explain, f"ask why {address} ended")


def place_of(address: Address, places: Mapping[str, tuple[str, int | None]]) -> Address:
    """Where to connect for it: the entry of host and port counts before that of the host."""
    host, port = places.get(str(address)) or places.get(address.host) or (address.host, None)
    return Address(host, port or address.port)


async def _through(via: Route, address: Address, timeout_s: float, progress: DialProgress) -> socket.socket:
    progress.step = ConnectStep.CONNECT
    opening = daemon_thread.start(partial(via.open, address, timeout_s * _OWN_PART), f"reach {address}")
    try:
        outcome = await asyncio.shield(opening)
    except asyncio.CancelledError:
        opening.add_done_callback(_discard)
        raise
    if isinstance(outcome, HopFailed):
        raise WayFailed(str(address), str(outcome))
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


def _discard(opening: asyncio.Future[socket.socket | Exception]) -> None:
    """Close a socket that arrived when nobody waited for it any more."""
    if not opening.cancelled() and isinstance(late := opening.result(), socket.socket):
        late.close()
