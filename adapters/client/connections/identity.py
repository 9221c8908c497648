"""Verifies that each new connection leads to the same cluster, before anything else is sent over it.

An address proves nothing. A broker that advertises `localhost:9092` sends its clients to whatever listens there on
their own machine, and a port forward or a reused IP address can lead to another cluster after a reconnection.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from weakref import WeakKeyDictionary

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.gate.gate import RequestGate
from ktui.adapters.client.connections.link import Link, VersionRange
from ktui.adapters.client.connections.reasons import first_request_error
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    ClusterMismatchError,
    ConnectError,
    ConnectStep,
    FailureKind,
)

type ReadClusterId = Callable[[Link], Awaitable[str | None]]


class ClusterIdentity:
    """The cluster ID that all connections to one cluster must report. Pools of the same cluster share one instance.

    Unless the user expects an ID, the first broker that reports one decides it.
    """

    def __init__(
        self,
        read_id: ReadClusterId,
        expected: str | None = None,
        *,
        early_request: RawRequest | None = None,
        on_verified: Callable[[str], None] | None = None,
    ) -> None:
        self._read_id = read_id
        self._on_verified = on_verified
        """Called with the ID when the first connection has confirmed it."""
        self._reported_id: str | None = None
        self.early_request = early_request
        """The request of `read_id` in a version that nearly all brokers support, so that it needs no negotiation."""
        self.last_metadata: tuple[int, bytes] | None = None
        """The version and body of the last response that verified a broker. It also lists the other brokers."""
        self.is_expected = expected is not None
        """Whether the user named the id."""
        self.cluster_id = expected
        self.mismatches: dict[Address, ClusterMismatchError] = {}
        """The addresses that led to another cluster. They stay here until `BrokerPool.recheck` removes them."""
        self.verified: set[Address] = set()
        """The addresses that have led to this cluster at least once."""
        self._early_controllers: WeakKeyDictionary[Connection, str] = WeakKeyDictionary()
        """Connections to controllers that were opened before any broker had reported an id."""

    def pin(self, cluster_id: str) -> None:
        """Require this id from now on, unless one is required already."""
        if self.cluster_id is not None:
            return
        self.cluster_id = cluster_id
        for connection, found in self._early_controllers.items():
            if found == cluster_id:
                connection.accepts_changes = True
            else:
                connection.abort()
        self._early_controllers.clear()

    def replaced_by(self, cluster_id: str) -> ClusterIdentity:
        """Return a new identity pinned to `cluster_id`.

        Pools that keep the old identity, as running tails do, stay with the old cluster.
        """
        successor = ClusterIdentity(
            self._read_id, early_request=self.early_request, on_verified=self._on_verified
        )
        successor.pin(cluster_id)
        return successor

    def mismatch(self, address: Address, found: str | None) -> ClusterMismatchError | None:
        """Return the error for an address that reported this id, or None unless the ids are known to differ."""
        if found is None or self.cluster_id is None or found == self.cluster_id:
            return None
        return ClusterMismatchError(str(address), found, self.cluster_id, is_expected=self.is_expected)

    async def verify(self, connection: Connection, deadline: float) -> None:
        """Request the cluster id over a new connection. Raises ClusterMismatchError, or ConnectError without a
        response.
        """
        address = connection.address
        is_broker = ApiKey.METADATA in connection.versions
        link = _DirectLink(connection)
        found = await self._request_cluster_id(link, deadline)
        if found is None:
            # A controller accepts CreateTopics and the like, even where it does not report its cluster.
            connection.accepts_changes = is_broker
            return
        if is_broker:
            self.pin(found)
        if self.cluster_id is None:
            connection.accepts_changes = False
            self._early_controllers[connection] = found
        elif (mismatch := self.mismatch(address, found)) is None:
            self.verified.add(address)
            if is_broker:
                self.last_metadata = link.response
        else:
            self.mismatches[address] = mismatch
            raise mismatch
        if self._on_verified is not None and found != self._reported_id:
            self._reported_id = found
            self._on_verified(found)

    async def _request_cluster_id(self, link: _DirectLink, deadline: float) -> str | None:
        """Return the cluster ID that the node reports, if any. Raises ConnectError if the request fails."""
        address = str(link.address)
        left_s = deadline - asyncio.get_running_loop().time()
        try:
            async with asyncio.timeout_at(deadline):
                return await self._read_id(link)
        except TimeoutError:
            reason = f"no response within {max(left_s, 0):.3g} s"
            raise ConnectError(address, ConnectStep.PROTOCOL, reason, FailureKind.TIMEOUT) from None
        except AdapterError as error:
            # Never ConnectionLostError: callers take that to mean that their own request was sent.
            raise first_request_error(address, error) from None


class _DirectLink:
    """A `Link` over a connection that belongs to no lane yet."""

    controller_address = None

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.address = connection.address
        self.gate = RequestGate()
        """A gate of its own, because the node may belong to another cluster."""
        self.response: tuple[int, bytes] | None = None
        """The version and body of the last response."""

    async def versions(self) -> Mapping[int, VersionRange]:
        """Return the node's versions, but only the version that was used for a request that is already sent."""
        if (early := self._connection.early_request) is None:
            return self._connection.versions
        return {**self._connection.versions, early.api_key: VersionRange(early.version, early.version)}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        request = self._connection.early_request
        if request is None or (request.api_key, request.version, request.body) != (api_key, version, body):
            request = RawRequest(api_key, version, body, is_flexible=is_flexible)
        self.response = version, await self._connection.exchange(request)
        return self.response[1]
