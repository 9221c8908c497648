"""`LinkPool`, the interface between the client and a connection pool."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Protocol

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.common.addresses import Address
from ktui.frozen import frozen


class LinkPool(Protocol):
    """The part of `BrokerPool` that the client uses."""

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
