"""The pool of connections to a cluster's nodes, with lanes and reconnect backoff for each address."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from types import MappingProxyType
from typing import Final
from weakref import WeakSet

from ktui.adapters.client.authentication.certificate_validity import CertificateValidity
from ktui.adapters.client.authentication.security import PLAINTEXT, Security
from ktui.adapters.client.connections.any_broker import PreferredEndpoints
from ktui.adapters.client.connections.attempt import ConnectAttempt
from ktui.adapters.client.connections.blocking.guard import BlockingGuard, WithheldFromBrokerError
from ktui.adapters.client.connections.connection import EARLY_REQUEST, Connection, ConnectionOpener
from ktui.adapters.client.connections.endpoint import Endpoint
from ktui.adapters.client.connections.gate.gate import RequestGate
from ktui.adapters.client.connections.gate.handshakes import unless_mismatched
from ktui.adapters.client.connections.identity import ClusterIdentity
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.lane_connection import LaneRequest, LaneTraffic
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.pipeline import MIN_ROUND_TRIP_S
from ktui.adapters.client.connections.stale_brokers import StaleBrokers
from ktui.adapters.client.connections.supply import ConnectPolicy
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    AdvertisedAddressError,
    AllAddressesFailedError,
    AuthenticationError,
    ClusterMismatchError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    NotSupportedError,
)

_CLOSE_TIMEOUT_S: Final = 0.2
_MAX_BROKERS_TRIED: Final = 3
"""The number of brokers to try for a request that any broker can serve, if it is withheld from some."""
_ALTERNATIVE_CONNECT_S: Final = 2.0


class BrokerPool:
    """A connection pool that provides links to any node of a cluster.

    It does no I/O until a link is used, and must then stay on one event loop. With an `identity`, every
    connection is verified to lead to that cluster before it is used. Raises ConfigError if the keys or
    certificates of `security` cannot be used.
    """

    def __init__(
        self,
        bootstrap: Sequence[Address],
        security: Security = PLAINTEXT,
        *,
        client_id: str = "ktui",
        idle_s: float = 60.0,
        connector: ConnectionOpener | None = None,
        identity: ClusterIdentity | None = None,
        connect_timeout_s: float = 0.0,
        network: NetworkMeter | None = None,
        gate: RequestGate | None = None,
        config_reader: Callable[[], object] | None = None,
    ) -> None:
        """`connect_timeout_s` is the least time for each stage of connecting, even if the caller gives up sooner."""
        self.network = network or NetworkMeter()
        self._policy = ConnectPolicy(self.network, connect_timeout_s)
        self.identity = identity
        self._tried: set[Address] = set()
        self.bootstrap = tuple(dict.fromkeys(bootstrap))
        self._connector = connector or ConnectionOpener(security, client_id=client_id)
        self._idle_s = idle_s
        self._known: Mapping[int, Address] = frozendict()
        self._last_addresses: dict[int, Address] = {}
        self._endpoints: dict[Address, Endpoint] = {}
        self._traffic = {lane: LaneTraffic() for lane in Lane}
        self._dials: set[asyncio.Task[Connection]] = set()
        self._opened: WeakSet[Connection] = WeakSet()
        """Includes connections that no lane holds yet, because their callers have not resumed."""
        self._is_closed = False
        self.gate = gate or RequestGate()
        """The traffic limit and the remembered refusals, which all pools of a cluster share."""
        self.guard = BlockingGuard()
        self.config_reader = config_reader
        """Returns the `ConfigReader` for ZooKeeper-mode brokers."""
        self.on_close: Callable[[], Awaitable[None]] | None = None
        self.choice = PreferredEndpoints(
            known=lambda: self._endpoints_for(self._known.values()),
            bootstrap=lambda: self._endpoints_for(self.bootstrap),
            network=self.network,
        )

    @property
    def shares_connections(self) -> bool:
        """Whether lanes take over each other's idle connections, and quick reads are pipelined.

        This saves a one-shot command most of its logins. The console's lanes stay isolated.
        """
        return self._policy.shares_connections

    @shares_connections.setter
    def shares_connections(self, value: bool) -> None:
        self._policy.shares_connections = value

    @property
    def pipelines_reads(self) -> bool:
        """Whether the reads of all lanes share round trips, which makes it cheap to send them early."""
        return self.shares_connections and self.network.round_trip_s() >= MIN_ROUND_TRIP_S

    def round_trip_s(self, node: int | Address) -> float | None:
        """Return a node's measured round-trip time, or None if it has never responded."""
        address = self.address_of(node)
        return None if address is None else self.network.node(address).round_trip_s

    def silence_s(self, node: int | Address) -> float:
        """Return how long requests to a node have been timing out with no response on any lane, or 0.

        Distance, logins and pauses of this process do not count.
        """
        address = self.address_of(node)
        return 0.0 if address is None else self.network.node(address).silence_s

    def idle_lane(self, node: int | Address) -> Lane | None:
        """Return a lane that has an open and unused connection to a node, or None if there is none."""
        address = self.address_of(node)
        endpoint = None if address is None else self._endpoints.get(address)
        lanes = () if endpoint is None else endpoint.lanes.items()
        return next((lane for lane, connection in lanes if connection.is_idle), None)

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> NodeLink:
        """Return a link to an address, or to a broker ID whose address is looked up on each use.

        `timeout_s` limits how long the node may be silent. `is_urgent` ignores the reconnect backoff.
        """
        return NodeLink(self, node, lane, timeout_s=timeout_s, is_urgent=is_urgent)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> AnyLink:
        """Return a link to any broker: the last one that responded, or else the first address that connects."""
        return AnyLink(self, lane, timeout_s=timeout_s, is_urgent=is_urgent)

    async def open(self, broker: int, *, timeout_s: float) -> Connection:
        """Open a dedicated connection to a known broker, outside the lanes. Raises ConnectError."""
        address = self.address_of(broker)
        if address is None:
            raise ConnectError(
                f"broker {broker}", ConnectStep.NAME, "its address is unknown", FailureKind.UNKNOWN_ADDRESS
            )
        try:
            connection = await self._open(address, timeout_s)
        except ConnectError as failure:
            raise self.explain(failure, broker) from None
        connection.require_changes()
        return connection

    def sibling(self) -> BrokerPool:
        """Return a new pool for the same cluster and known brokers, with its own connections. The caller closes it."""
        other = BrokerPool(
            self.bootstrap,
            idle_s=self._idle_s,
            connector=self._connector,
            identity=self.identity,
            connect_timeout_s=self._policy.timeout_s,
            network=self.network,
            gate=self.gate,
            config_reader=self.config_reader,
        )
        other.shares_connections = self.shares_connections
        other._policy.borrow = partial(self._hand_over, other)
        other.learn(self._known)
        other.choice.stale = self.choice.stale
        other.guard.join(self.guard)
        return other

    def _hand_over(self, sibling: BrokerPool, address: Address) -> Connection | None:
        """Move an idle connection to a sibling pool, unless the two now accept different clusters."""
        if address not in self._endpoints or sibling.identity is not self.identity or sibling._is_closed:
            return None
        if (connection := self._endpoints[address].supply.take_idle()) is not None:
            self._opened.discard(connection)
            sibling._opened.add(connection)
        return connection

    async def verify_addresses(self, *, with_brokers: Iterable[int] = (), timeout_s: float) -> None:
        """Connect to each of these brokers and each other bootstrap address, unless that was tried before.

        The result is in `mismatches`. A silent address does not block the quick lanes.
        """

        async def connect(address: Address) -> None:
            """Verify the cluster ID at an address, ignoring failures. A shared connection is kept for later use."""
            with suppress(AdapterError):
                if self.shares_connections:
                    await self.link(address, Lane.FORWARD, timeout_s=timeout_s, is_urgent=True).versions()
                else:
                    await self.probe(address, timeout_s)
            self._tried.add(address)

        addresses = {*self.bootstrap} - {*self._known.values()}
        addresses.update(filter(None, map(self.address_of, with_brokers)))
        await asyncio.gather(*map(connect, addresses - self._tried))

    def connect_ahead(self, brokers: Mapping[int, Address], *, timeout_s: float) -> None:
        """Start connecting to the brokers that the first connection has named, before any request needs them."""
        if brokers and not self._known:
            self.learn(brokers)
            for endpoint in self._endpoints_for(brokers.values()):
                if not endpoint.was_reached:
                    endpoint.supply.prepare(Lane.READ, timeout_s)

    @contextmanager
    def starting(self) -> Iterator[None]:
        """Let Metadata for all topics use the first connection during the block, and not wait for a second login."""
        self._policy.is_starting = True
        try:
            yield
        finally:
            self._policy.is_starting = False

    def mismatches(self, brokers: Iterable[int]) -> Mapping[Address, ClusterMismatchError]:
        """Return the bootstrap addresses, and the addresses of these brokers, that led to another cluster."""
        if self.identity is None or not (found := self.identity.mismatches):
            return {}
        mismatches = {address: found[address] for address in self.bootstrap if address in found}
        for broker in brokers:
            if (address := self.address_of(broker)) is not None and address in found:
                mismatches.setdefault(address, found[address].advertised_by(broker))
        return mismatches

    async def recheck(self, address: Address, *, timeout_s: float) -> None:
        """Open a new connection to an address with a mismatch, and clear the mismatch unless it is confirmed."""
        identity = self.identity
        try:
            await self.probe(address, timeout_s)
        except ClusterMismatchError:
            return
        except AdapterError:
            pass  # Whatever listened there is gone. If it comes back, the next connection detects it.
        if identity is not None:
            identity.mismatches.pop(address, None)

    async def probe(self, address: Address, timeout_s: float) -> None:
        """Open and close a connection outside the lanes. `timeout_s` limits the node's silence, but not the login."""

        async def connect() -> Connection:
            connection = await self._open(address, max(timeout_s, self._policy.timeout_s))
            connection.abort()
            return connection

        attempt = ConnectAttempt(address, self.network, connect)
        try:
            await attempt.wait(_deadline(timeout_s))
        finally:
            attempt.cancel_if_unused()

    def switch_cluster(self, identity: ClusterIdentity) -> None:
        """Close all connections, forget the brokers, and accept only this cluster from now on."""
        self.identity = identity
        for address in list(self._endpoints):
            self._remove_endpoint(address)
        self._known = frozendict()
        self._last_addresses.clear()
        self._tried.clear()
        self.gate.forget_refusals()
        self.choice.stale = StaleBrokers()

    def opener_for(self, security: Security) -> ConnectionOpener:
        """Return an opener for other listeners of the cluster.

        If the credentials are the same, it shares this pool's authentication state, because a lockout affects
        both.
        """
        is_same = security.login == self.security.login
        return ConnectionOpener(security, logins=self._connector.logins if is_same else None)

    @property
    def security(self) -> Security:
        return self._connector.security

    @property
    def own_certificate(self) -> CertificateValidity | None:
        """The validity period of the client certificate, if there is one."""
        return self._connector.own_certificate

    def renew_certificate(self) -> None:
        """Reload the client's certificate from its file if it is about to expire."""
        self._connector.renew_certificate()

    def certificates(self) -> Mapping[Address, CertificateValidity]:
        """Return the validity period of the certificate that each node presented on its last connection."""
        return MappingProxyType(self._connector.certificates)

    def set_bootstrap(self, addresses: Sequence[Address]) -> None:
        """Replace the bootstrap addresses, which are used at the start and when no known broker responds."""
        self.bootstrap = tuple(dict.fromkeys(addresses))

    def learn(self, brokers: Mapping[int, Address]) -> None:
        """Update the addresses of the cluster's current brokers.

        A broker that is new, has returned or has moved is tried without backoff.
        """
        current = set(brokers.values())
        for broker, address in brokers.items():
            if self._known.get(broker) != address:
                self.retry_now(address)
            previous = self._last_addresses.get(broker, address)
            if previous != address and previous not in current and previous not in self.bootstrap:
                self._remove_endpoint(previous)
        for gone in {*self._known.values()} - current - {*self.bootstrap}:
            self._connector.certificates.pop(gone, None)
        self._known = frozendict(brokers)
        self._last_addresses.update(brokers)

    def known(self) -> Mapping[int, Address]:
        """Return the addresses of the cluster's current brokers, by ID."""
        return self._known

    def retry_now(self, node: int | Address | None = None) -> None:
        """End the reconnect backoff of one node. Without a node, end it for all, even after a refusal."""
        if node is None:
            self._connector.retry_now()
            self.gate.forget_refusals()
            for endpoint in self._endpoints.values():
                endpoint.back_off.reset()
        elif (address := self.address_of(node)) is not None and address in self._endpoints:
            self._endpoints[address].back_off.reset()

    def restart_overdue_attempts(self) -> None:
        """Restart the connection attempts of this pool and its siblings that a network outage may have stranded."""
        for attempt in self.network.attempts:
            attempt.restart_if_overdue()

    def renew_connections(self, broker: int, *, opened_before: float) -> None:
        """Have every lane of this pool and its siblings replace an older connection to a broker at its next use.

        A host that vanishes closes nothing, and its unanswered request would keep a bulk lane busy. Requests that
        callers still wait for, and those that the guard follows, keep their connections.
        """
        if (address := self.address_of(broker)) is not None:
            self.network.node(address).outdated_before = opened_before
            self.retry_now(address)

    @property
    def login_wait_s(self) -> float:
        """The seconds until rejected credentials are tried again.

        This is 0 if none were rejected, and infinite if only `retry_now` allows another attempt.
        """
        return self._connector.login_wait_s

    @property
    def login_rejection(self) -> AuthenticationError | None:
        """The rejection by a broker that `login_wait_s` follows, which no poll may have reported yet."""
        return self._connector.logins.last_rejection

    def traffic(self) -> Mapping[Lane, LaneTraffic]:
        """Return a live view of each lane's traffic counters since the pool was created."""
        return MappingProxyType(self._traffic)

    async def close(self) -> None:
        """Close everything within half a second, whatever the peers do; open calls fail with NoResponseError.

        Before that, the guard waits briefly for any response that a ZooKeeper-mode broker still owes.
        """
        self._is_closed = True
        for dial in self._dials:
            dial.cancel()
        await self.guard.close()
        if self.on_close is not None:
            await self.on_close()
        open_ = [connection for endpoint in self._endpoints.values() for connection in endpoint.close()]
        for connection in list(self._opened):
            connection.abort()
        waiting = [*self._dials, *(asyncio.ensure_future(connection.wait_closed()) for connection in open_)]
        if waiting:
            _, late = await asyncio.wait(waiting, timeout=_CLOSE_TIMEOUT_S)
            for task in late:
                task.cancel()

    def address_of(self, node: int | Address) -> Address | None:
        """Return a broker's last known address, or None if it is unknown. An address is returned unchanged."""
        return node if isinstance(node, Address) else self._last_addresses.get(node)

    def endpoint(self, address: Address) -> Endpoint:
        """Return the endpoint for an address, creating it if necessary. Meant for the links in this module."""
        if address not in self._endpoints:
            self._endpoints[address] = Endpoint(
                address,
                self._open,
                traffic=self._traffic,
                idle_s=self._idle_s,
                guard=self.guard,
                policy=self._policy,
            )
        return self._endpoints[address]

    def explain(self, failure: ConnectError, node: int | Address) -> ConnectError:
        """Return a more specific error if the broker's advertised address is at fault, and otherwise `failure`."""
        address = self.address_of(node)
        if (
            isinstance(failure, ClusterMismatchError)
            and isinstance(node, int)
            and address not in self.bootstrap
        ):
            return failure.advertised_by(node)
        if (
            isinstance(node, Address)
            or address is None
            or failure.step not in (ConnectStep.NAME, ConnectStep.CONNECT)
        ):
            return failure
        reached = [endpoint for endpoint in self._endpoints_for(self.bootstrap) if endpoint.was_reached]
        if self.endpoint(address).was_reached or not reached:
            return failure
        return AdvertisedAddressError(
            failure, broker=node, bootstrap=str(reached[0].address), is_only_broker=len(self._known) == 1
        )

    def _endpoints_for(self, addresses: Iterable[Address]) -> list[Endpoint]:
        """Return the endpoints of these addresses, without duplicates."""
        return [self.endpoint(address) for address in dict.fromkeys(addresses)]

    def _remove_endpoint(self, address: Address) -> None:
        """Close an address's connections and remove its endpoint from the pool."""
        endpoint = self._endpoints.pop(address, None)
        if endpoint is not None:
            for lane in Lane:
                self.choice.mark_failed(lane, endpoint)
            endpoint.close()

    async def _open(self, address: Address, timeout_s: float) -> Connection:
        """Open a verified connection in a task that `close` can cancel. Raises NoResponseError if the pool closes."""
        if self._is_closed:
            raise NoResponseError(f"{address}: the connections were closed")
        dial = asyncio.create_task(self._dial(address, timeout_s))
        self._dials.add(dial)
        dial.add_done_callback(self._dials.discard)
        try:
            return await dial
        except asyncio.CancelledError:
            if dial.done() and not dial.cancelled() and dial.exception() is None:
                dial.result().abort()
            caller = asyncio.current_task()
            if self._is_closed and (caller is None or not caller.cancelling()):
                raise NoResponseError(f"{address}: the connections were closed") from None
            raise

    def is_broker(self, address: Address) -> bool:
        return address in self.bootstrap or address in self._last_addresses.values()

    async def _dial(self, address: Address, timeout_s: float) -> Connection:
        """Open a verified connection, unless it leads to a discovered controller that speaks another protocol."""
        connect = partial(self._connect_and_verify, address, timeout_s)
        was_reached = address in self._endpoints and self._endpoints[address].was_reached
        if was_reached or self.is_broker(address) or address in self.gate.named_controllers:
            return await connect()
        return await unless_mismatched(
            self.gate.mismatches, address, connect, lambda: self._connector.check_port(address, timeout_s)
        )

    async def _connect_and_verify(self, address: Address, timeout_s: float) -> Connection:
        """Open a connection and verify its cluster ID."""
        is_broker = self.is_broker(address)
        connection: Connection | None = None
        EARLY_REQUEST.set(self.identity.early_request if self.identity and is_broker else None)
        try:
            connection = await self._connector.open(address, timeout_s=timeout_s, is_broker=is_broker)
            verified = None
            while verified is not (identity := self.identity):  # `switch_cluster` may be called meanwhile
                assert identity is not None
                await identity.verify(connection, _deadline(timeout_s))
                verified = identity
        except BaseException as error:
            if connection is not None:
                connection.abort()
            if isinstance(error, ConnectError):
                self._tried.add(address)
                if not (error.is_silent or error.kind.is_authentication):
                    self.network.report_failure(address)
            raise
        connection.call_when_lost(partial(self.network.report_failure, address))
        self._tried.add(address)
        self._opened.add(connection)
        return connection


class NodeLink:
    """A `Link` to one node of the pool."""

    def __init__(
        self, pool: BrokerPool, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool
    ) -> None:
        self.pool = pool
        self.gate = pool.gate
        self._node = node
        self.lane = lane
        self.timeout_s = timeout_s
        self.is_urgent = is_urgent

    @property
    def address(self) -> Address | None:
        """The node's address, or None if the broker is unknown."""
        return self.pool.address_of(self._node)

    @property
    def controller_address(self) -> Address | None:
        """The node's address, or None if it is a broker."""
        node = self._node
        return node if isinstance(node, Address) and not self.pool.is_broker(node) else None

    @property
    def round_trip_s(self) -> float:
        """The node's round-trip time, or else the cluster's typical one."""
        return self.pool.network.round_trip_s(self.address)

    @property
    def is_progressing(self) -> bool:
        """Whether a response from the node is arriving, or the lane is logging in or connecting as usual."""
        if (address := self.address) is None:
            return False
        if (attempt := self._endpoint().supply.attempt(self.lane)) is not None:
            return attempt.is_logging_in or attempt.is_on_schedule
        return self.pool.network.node(address).is_receiving

    async def versions(self) -> Mapping[int, VersionRange]:
        try:
            deadline = _deadline(self.timeout_s)
            return await self._endpoint().connect(self.lane, deadline, is_urgent=self.is_urgent)
        except ConnectError as failure:
            raise self.pool.explain(failure, self._node) from None

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        send = partial(self._send, api_key, version, body, is_flexible=is_flexible)
        return await self.gate.send(self.lane, len(body), send)

    async def _send(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        call = LaneRequest(
            api_key,
            version,
            body,
            is_flexible,
            _deadline(self.timeout_s),
            self.is_urgent,
            timeout_s=self.timeout_s,
        )
        try:
            return await self._endpoint().request(self.lane, call)
        except ConnectError as failure:
            raise self.pool.explain(failure, self._node) from None

    def _endpoint(self) -> Endpoint:
        """Return the endpoint at the node's current address. Raises ConnectError if the address is unknown."""
        address = self.address
        if address is None:
            raise ConnectError(
                f"broker {self._node}",
                ConnectStep.NAME,
                "its address is unknown",
                FailureKind.UNKNOWN_ADDRESS,
            )
        return self.pool.endpoint(address)


class AnyLink:
    """A `Link` to whichever broker responds. It stays with that broker until a request fails."""

    controller_address = None

    def __init__(self, pool: BrokerPool, lane: Lane, *, timeout_s: float, is_urgent: bool) -> None:
        self.pool = pool
        self.gate = pool.gate
        self._choice = pool.choice
        self.lane = lane
        self.timeout_s = timeout_s
        self.is_urgent = is_urgent

    @property
    def address(self) -> Address | None:
        """The address that currently serves this lane, or None before the first response and after a failure."""
        chosen = self._choice.current(self.lane)
        return chosen.address if chosen is not None else None

    async def versions(self) -> Mapping[int, VersionRange]:
        return await self._send_with_failover(
            _deadline(self.timeout_s),
            lambda endpoint, deadline: endpoint.connect(self.lane, deadline, is_urgent=self.is_urgent),
        )

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        send = partial(self._send, api_key, version, body, is_flexible=is_flexible)
        return await self.gate.send(self.lane, len(body), send)

    async def _send(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        deadline = _deadline(self.timeout_s)
        call = LaneRequest(
            api_key=api_key,
            version=version,
            body=body,
            is_flexible=is_flexible,
            deadline=deadline,
            is_urgent=self.is_urgent,
            has_alternatives=True,
            timeout_s=self.timeout_s,
        )
        try:
            return await self._send_with_failover(
                deadline, lambda endpoint, due: endpoint.request(self.lane, replace(call, deadline=due))
            )
        except WithheldFromBrokerError as error:
            withheld = error
        return await self._try_other_brokers(call, withheld)

    async def _try_other_brokers(self, call: LaneRequest, first: WithheldFromBrokerError) -> bytes:
        """Send a withheld request to other brokers. If none is free, queue at one that is only busy."""
        withheld = {first.address: first}
        while len(withheld) < _MAX_BROKERS_TRIED:
            connect_by = min(_deadline(_ALTERNATIVE_CONNECT_S), (_deadline(0) + call.deadline) / 2)
            try:
                endpoint = await self._choice.another(self.lane, connect_by, excluded=withheld)
            except ConnectError, NoResponseError:
                break
            try:
                return await self._request_at(endpoint, call)
            except WithheldFromBrokerError as error:
                withheld[endpoint.address] = error
        # Advertised addresses come first: a request to any other address occupies every broker.
        for address in sorted(withheld, key=lambda candidate: candidate not in self.pool.known().values()):
            if withheld[address].is_temporary:
                return await self._request_at(
                    self.pool.endpoint(address), replace(call, has_alternatives=False)
                )
        raise first

    async def _request_at(self, endpoint: Endpoint, call: LaneRequest) -> bytes:
        """Send the request to a specific endpoint, and mark the endpoint as failed if it cannot be reached."""
        try:
            return await endpoint.request(self.lane, call)
        except NotSupportedError as error:
            raise NoResponseError(str(error)) from None  # the version was negotiated with another broker
        except ConnectError, NoResponseError:
            self._choice.mark_failed(self.lane, endpoint)
            raise

    async def _send_with_failover[T](
        self, deadline: float, send: Callable[[Endpoint, float], Awaitable[T]]
    ) -> T:
        """Call `send` with the preferred endpoint, and once more with a newly chosen one if connecting fails."""
        endpoint = await self._choice.choose(self.lane, deadline, is_urgent=self.is_urgent)
        try:
            return await send(endpoint, deadline)
        except NoResponseError:
            self._choice.mark_failed(self.lane, endpoint)
            raise
        except ConnectError as failure:
            self._choice.mark_failed(self.lane, endpoint)
            if failure.step is ConnectStep.SASL:  # A login does not count against the timeout.
                deadline = _deadline(self.timeout_s)
            first_failure = failure
        endpoint = await self._choose_after(first_failure, deadline)
        try:
            return await send(endpoint, deadline)
        except NotSupportedError as error:
            # The version was negotiated with the previous broker. During an upgrade, this one may not support it.
            raise NoResponseError(str(error)) from None
        except ConnectError, NoResponseError:
            self._choice.mark_failed(self.lane, endpoint)
            raise

    async def _choose_after(self, failure: ConnectError, deadline: float) -> Endpoint:
        """Choose another endpoint. Raises `failure` if it has left the others no time to connect."""
        is_spent = deadline <= _deadline(0)
        try:
            return await self._choice.choose(self.lane, deadline, is_urgent=self.is_urgent)
        except AllAddressesFailedError as error:
            if is_spent and all(each.kind is FailureKind.TIMEOUT for each in error.failures):
                raise failure from None
            raise


def _deadline(timeout_s: float) -> float:
    """Return the event loop time `timeout_s` from now."""
    return asyncio.get_running_loop().time() + timeout_s
