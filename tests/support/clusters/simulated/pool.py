"""A pool whose links pass requests to the simulation in process, without connections."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pool import BrokerPool, NodeLink
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from tests.adapters.client.connections.scripted_link import Sent
from tests.support.clusters.simulated.encoding import decode_request, encode_response
from tests.support.clusters.simulated.state import CONTROLLER_PORTS, address_of

if TYPE_CHECKING:
    from tests.support.clusters.simulated.cluster import SimulatedCluster


class SimulatedPool(BrokerPool):
    def __init__(self, cluster: SimulatedCluster) -> None:
        super().__init__([address_of(1)])
        self.cluster = cluster
        self.learn({broker: address_of(broker) for broker in sorted(cluster.brokers)})

    def link(
        self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False
    ) -> SimulatedLink:
        return SimulatedLink(self, node, lane, timeout_s=timeout_s, is_urgent=is_urgent)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> SimulatedLink:
        """Return a link to the cluster's `bootstrap` broker, or to another one if that is gone."""
        cluster = self.cluster
        live = cluster.brokers - cluster.dead or cluster.brokers
        is_usable = cluster.bootstrap in live or cluster.bootstrap in cluster.frozen
        return self.link(cluster.bootstrap if is_usable else min(live), lane, timeout_s=timeout_s)

    def sibling(self) -> SimulatedPool:
        return SimulatedPool(self.cluster)


class SimulatedLink(NodeLink):
    pool: SimulatedPool
    is_progressing = False

    @property
    def address(self) -> Address:
        return address_of(self._node) if isinstance(self._node, int) else self._node

    async def versions(self) -> Mapping[int, VersionRange]:
        self._connect()
        return self.pool.cluster.versions

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        node = self._connect()
        cluster = self.pool.cluster
        assert version <= cluster.versions[api_key].highest
        request = decode_request(Sent(api_key, version, body, is_flexible))
        return encode_response(
            api_key, version, await cluster.respond(node, api_key, request, self.timeout_s)
        )

    def _connect(self) -> int:
        """Return the node's ID. Raises ConnectError if it is dead, or if a controller is taken for a broker."""
        node = self._node if isinstance(self._node, int) else self._node.port % CONTROLLER_PORTS
        is_controller = (
            isinstance(self._node, int) and node in self.pool.cluster.controllers - self.pool.cluster.brokers
        )
        if node in self.pool.cluster.dead or is_controller:
            raise ConnectError(
                f"broker {node}", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED
            )
        return node
