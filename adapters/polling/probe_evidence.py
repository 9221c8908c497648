"""Decides what a failed probe shows about a node. Only a response from the node shows that it is alive.

Behind a proxy, a dead node closes connections. On Kubernetes, it loses its name. A connection limit, a broken tunnel
and a DNS outage look the same, so those failures count only after a second check.
"""

from enum import Enum, auto
from typing import Final

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.errors import AdapterError, ConnectError, ConnectStep, FailureKind, NoResponseError

_MAX_WITNESSES: Final = 2


class Evidence(Enum):
    """What a failure shows about a node."""

    RESPONSE = auto()
    """The node responded, if only with a rejection."""
    SILENCE = auto()
    """The connection was refused, broke or timed out."""
    CLOSED = auto()
    """Something accepted the connection, but sent no Kafka response."""
    NO_ROUTE = auto()
    """The name did not resolve or the tunnel failed, which may affect this node alone or all of them."""
    NOTHING = auto()
    """The node was not tried, or another cluster has its address."""


def evidence_of(error: AdapterError) -> Evidence:
    """Return what an error shows about the node."""
    if error.kind in (FailureKind.OPEN_FILES, FailureKind.WRONG_CLUSTER, FailureKind.UNKNOWN_ADDRESS):
        return Evidence.NOTHING
    if error.kind.is_tunnel:
        return Evidence.NO_ROUTE
    if not isinstance(error, ConnectError):
        return Evidence.SILENCE if isinstance(error, NoResponseError) else Evidence.RESPONSE
    if error.step is ConnectStep.NAME:
        return Evidence.NO_ROUTE
    if error.step is ConnectStep.CONNECT or error.is_silent:
        return Evidence.SILENCE
    is_handshake = error.step in (ConnectStep.TLS, ConnectStep.PROTOCOL)
    is_unexplained = error.kind in (FailureKind.CLOSED, FailureKind.OTHER)
    return Evidence.CLOSED if is_handshake and is_unexplained else Evidence.RESPONSE


def may_be_rejected_certificate(pool: BrokerPool, error: AdapterError) -> bool:
    """Return whether the connection ended after the TLS handshake, as it does if a server rejects without an alert."""
    is_late = evidence_of(error) is Evidence.CLOSED and error.kind is not FailureKind.CLOSED
    return is_late and pool.security.tls.identity is not None


async def reaches_other_broker(pool: BrokerPool, broker: int, *, timeout_s: float) -> bool:
    """Return whether a new connection to another broker works, which clears ktui's resolver, tunnel and certificate."""
    others = set(pool.known().values()) - {pool.address_of(broker)}
    witnesses = sorted(others, key=lambda address: -pool.network.node(address).heard_at)[:_MAX_WITNESSES]
    for address in witnesses:
        try:
            await pool.probe(address, timeout_s)
        except AdapterError:
            continue
        return True
    return False
