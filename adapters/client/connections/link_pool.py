"""`LinkPool`, the interface between the client and a connection pool."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Protocol

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.common.addresses import Address
from ktui.frozen import frozen
lazy from ktui.adapters.client.connections.endpoint import Endpoint

if TYPE_CHECKING:
    from ktui.adapters.client.connections.any_broker import PreferredEndpoints
    from ktui.adapters.client.connections.gate.gate import RequestGate
    from ktui.adapters.client.connections.identity import ClusterIdentity
    from ktui.adapters.client.connections.network_meter import NetworkMeter


class LinkPool(Protocol):
    """The part of `BrokerPool` that the client uses."""

    gate: RequestGate
    choice: PreferredEndpoints
    network: NetworkMeter
    identity: ClusterIdentity | None
    bootstrap: tuple[Address, ...]

    @property
    def pipelines_reads(self) -> bool:
        """Whether the reads of all lanes share round trips."""

    def known(self) -> Mapping[int, Address]:
        """Return the addresses of the cluster's current brokers."""

    def endpoint(self, address: Address) -> Endpoint:
        """Return the connections to an address."""

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        """Return a link to one node, given its broker ID or address."""

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        """Return a link to any reachable broker."""

    def address_of(self, node: int | Address) -> Address | None:
        """Return a broker's last known address, or None if it is unknown."""

    def learn(self, brokers: Mapping[int, Address]) -> None:
        """Update the addresses of the cluster's current brokers."""


@frozen
class FetchLinks:
    """A view of a pool that sends everything on the FETCH lane, so that reads can share a burst with a fetch."""

    pool: LinkPool

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float) -> Link:
        return self.pool.link(node, Lane.FETCH, timeout_s=timeout_s)
