"""Remembers the addresses that each cluster has advertised, by which a profile's cluster is recognized."""

from collections.abc import Iterable
from typing import NamedTuple

from ktui.adapters.common.addresses import Address, canonical_address


class Advertisement(NamedTuple):
    """The canonical addresses of one cluster's brokers."""

    addresses: frozenset[Address] = frozenset()
    is_reached: bool = False
    """Whether the cluster has responded at one of them, which shows that they mean the same to ktui as to it."""


class AdvertisedBrokers:
    """The advertisements by cluster ID. The feed's thread replaces them whole, so any thread may read them."""

    def __init__(self) -> None:
        self._by_cluster: dict[str | None, Advertisement] = {}

    def of(self, cluster_id: str | None) -> Advertisement | None:
        """Return a cluster's advertisement, or None until one of its brokers has responded."""
        return self._by_cluster.get(cluster_id)

    def add(self, cluster_id: str, sender: Address | None, brokers: Iterable[Address]) -> None:
        """Record a Metadata response. Earlier addresses stay, because it omits the brokers that are down."""
        known = self._by_cluster.get(cluster_id, Advertisement())
        addresses = known.addresses.union(map(canonical_address, brokers))
        is_reached = known.is_reached or (sender is not None and canonical_address(sender) in addresses)
        self._by_cluster[cluster_id] = Advertisement(addresses, is_reached)
