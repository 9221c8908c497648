"""Opens sockets to an address, either directly to each IP address of its host name or through a tunnel."""

import asyncio
import socket
import time
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Final

from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections.dial import DialProgress, dial
from ktui.adapters.client.connections.resolve import Resolver
from ktui.adapters.client.tunnels.tunnel import Tunnel, TunnelError
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind, TunnelConnectError

_MAX_TUNNEL_DISTANCE_S: Final = 1.0
"""A tunnel that takes longer to open a socket was logging in, which says nothing about the distance."""
_TUNNEL_TIMEOUT_SHARE: Final = 0.9
"""The tunnel's share of the connect timeout, so that a silent tunnel is reported before the time is up."""

type SocketAttempt = Callable[[DialProgress], Awaitable[socket.socket]]
"""A function that returns a connected socket. Raises OSError or `TunnelConnectError`."""


class SocketOpener:
    """A factory for sockets to one cluster, which applies its tunnel and address overrides."""

    def __init__(self, security: Security) -> None:
        self._via = security.via
        self._places = security.places
        self._resolver = Resolver()

    async def attempts_for(self, address: Address, timeout_s: float) -> list[SocketAttempt]:
        """Return one or more alternative attempts to connect to the address.

        Raises OSError or UnicodeError if the host name is resolved locally and is unknown.
        """
        destination = apply_address_overrides(address, self._places)
        if self._via is not None:
            return [partial(_open_through_tunnel, self._via, destination, timeout_s)]
        resolved = await self._resolver.resolve(destination)
        return [partial(dial, resolved[first:] + resolved[:first]) for first in range(len(resolved))]

    def timeout_error(self, address: Address, step: ConnectStep, timeout_s: float) -> ConnectError:
        """Return the error for a connection attempt that timed out at this step."""
        reason = f"no response within {timeout_s:.3g} s"
        if step is ConnectStep.NAME:
            return ConnectError(
                str(address), step, f"does not resolve ({reason} from the DNS server)", FailureKind.OTHER
            )
        if step is ConnectStep.CONNECT and self._via is not None:
            return TunnelConnectError(
                str(address),
                f"no response through {self._via.label} within {timeout_s:.3g} s",
                FailureKind.TUNNEL_TIMEOUT,
            )
        kind = FailureKind.LOGIN_TIMEOUT if step is ConnectStep.SASL else FailureKind.TIMEOUT
        return ConnectError(str(address), step, reason, kind)

    async def explain_error(self, address: Address, error: Exception) -> Exception:
        """Return the error that ended a connection, or `TunnelError` if the tunnel knows more about the cause."""
        if self._via is None:
            return error
        explain = partial(self._via.explain_error, apply_address_overrides(address, self._places), error)
        return await daemon_thread.start(explain, f"diagnose disconnect from {address}")


def apply_address_overrides(address: Address, places: Mapping[str, tuple[str, int | None]]) -> Address:
    """Return the address to connect to. An override for host and port takes precedence over one for the host."""
    host, port = places.get(str(address)) or places.get(address.host) or (address.host, None)
    return Address(host, port or address.port)


async def _open_through_tunnel(
    via: Tunnel, address: Address, timeout_s: float, progress: DialProgress
) -> socket.socket:
    """Open a socket through the tunnel in a background thread. Raises `TunnelConnectError` if a hop fails."""
    progress.step = ConnectStep.CONNECT
    started_at = time.monotonic()
    opening = daemon_thread.start(
        partial(via.open, address, timeout_s * _TUNNEL_TIMEOUT_SHARE), f"reach {address}"
    )
    try:
        outcome = await shielded(opening)
    except asyncio.CancelledError:
        opening.add_done_callback(_close_late_socket)
        raise
    if isinstance(outcome, TunnelError):
        raise TunnelConnectError(str(address), str(outcome), outcome.kind).with_cause(outcome.cause)
    if isinstance(outcome, Exception):
        raise outcome
    progress.connect_s = min(time.monotonic() - started_at, _MAX_TUNNEL_DISTANCE_S)
    return outcome


def _close_late_socket(opening: asyncio.Future[socket.socket | Exception]) -> None:
    """Close a socket that was opened after its caller was cancelled."""
    if not opening.cancelled() and isinstance(late := opening.result(), socket.socket):
        late.close()
