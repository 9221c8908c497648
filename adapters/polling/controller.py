"""Finds the active controller. In KRaft mode, that is the quorum's leader, queried directly if it is reachable.

A broker forwards DescribeQuorum to the controller, and holds it for up to a minute while there is none. The
poller therefore never waits for a single node. If the node that responded last fails, all are queried at once
and the first valid response is used.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from enum import Enum, auto
from math import inf
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.api_versions import api_versions
from ktui.adapters.client.requests.describe_cluster import read_controller_cluster_id
from ktui.adapters.client.requests.describe_quorum import QuorumResponse, describe_quorum
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, run_steps
from ktui.adapters.client.requests.metadata.request import RawMetadata, fetch_metadata
from ktui.adapters.cluster.compatible import NO_MODE_REPORTED
from ktui.adapters.cluster.events import ClusterEvent, ClusterIdentified, ControllerChanged, QuorumObserved
from ktui.adapters.cluster.model import Controller, Mode
from ktui.adapters.cluster.problems.quorum_replicas import has_lost_majority
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ClusterMismatchError,
    ConnectError,
    FailureKind,
    NotSupportedError,
    RequestError,
)
from ktui.adapters.polling.configured_controllers import fetch_configured_controllers
from ktui.adapters.polling.controller_roles import ControllerRolesPoller
from ktui.adapters.polling.mismatches import RECHECK_PERIOD_S
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState
lazy from ktui.adapters.zookeeper.decode import ControllerNode

PERIOD_S: Final = 1.0
SEARCH_PERIOD_S: Final = 0.25
DIRECT_TIMEOUT_S: Final = 1.0
"""The timeout for a direct request, which a controller serves from memory."""
FORWARDED_TIMEOUT_S: Final = 20.0
"""The timeout for a forwarded request. A broker responds to a held request as soon as there is a controller."""
ROUND_S: Final = 0.6
UNKNOWN_AFTER_S: Final = 2.5
"""The time without a response after which the controller counts as unknown."""
_ELECTION_WAIT_FRACTION: Final = 1 / 3
"""The part of a command's timeout that an election may use. The rest is for querying each controller."""
MAX_ELECTION_S: Final = 30.0
"""The time without a leader after which the quorum counts as lost, if ktui cannot reach the voters to count them."""
DIRECT_RETRY_INTERVAL_S: Final = 30.0
"""The time after which an unreachable controller is tried again."""
LOOKUP_INTERVAL_S: Final = 10.0
MAX_BROKERS_QUERIED: Final = 3
"""The number of brokers that are queried at once."""

_PERMANENT_ERRORS: Final = (AuthorizationError, NotSupportedError)
"""The errors that a retry cannot fix."""
_ADDRESS_FAULT: Final = "controller address"
NO_LEADER: Final = "no quorum leader"
NO_NODE_RESPONDING: Final = "no broker or controller is responding"
_NO_CONTROLLER_RESPONDING: Final = "the KRaft controllers are down or unreachable"
_CANNOT_AUTHENTICATE: Final = "ktui cannot authenticate"
_HIDDEN_BY_MIGRATION: Final = "brokers do not report it during a migration"
type QuorumTarget = int | Address
"""A node to send DescribeQuorum to: a broker ID or a controller's address."""


class _UnknownCause(Enum):
    """Why the active controller is unknown."""

    NO_LEADER = auto()
    NO_RESPONSE = auto()
    NO_ACCESS = auto()
    """ktui cannot query the quorum, which says nothing about its state."""


class ControllerPoller(Poller):
    """A poller that reports the active controller, from DescribeQuorum in KRaft mode and Metadata in ZooKeeper mode.

    Controllers that the user named are queried even while all brokers are in ZooKeeper mode, because the
    cluster may be migrating.
    """

    what = "controller"
    is_vital = True

    def __init__(
        self,
        state: PollState,
        on_quorum: Callable[[QuorumResponse | None], None] = lambda response: None,
        *,
        read_znode: Callable[[], Awaitable[ControllerNode | None]] | None = None,
        modes_read: asyncio.Event | None = None,
    ) -> None:
        """Create the poller. `on_quorum` is called with each response from the leader, or None while there is
        no leader.

        During a migration, `read_znode` reads the controller's znode, and `modes_read` is set once the brokers'
        modes have been polled.
        """
        super().__init__(state)
        self._on_quorum = on_quorum
        self.roles = ControllerRolesPoller(state)
        self._endpoints: Mapping[int, Address] = {}
        self._configured: Sequence[Address] = ()
        """The controllers in a broker's configuration, looked up only while no response lists their endpoints."""
        self._looked_up_at = -LOOKUP_INTERVAL_S
        self._check_at: dict[Address, float] = {}
        """When the cluster id of each named controller is due to be checked again."""
        self.foreign: dict[Address, str] = {}
        """An error message for each controller that the user named and that belongs to another cluster."""
        self._last: QuorumResponse | None = None
        self._last_cluster_id: str | None = None
        """The cluster ID that brokers were reporting when the last response arrived."""
        self._last_metadata: RawMetadata | None = None
        self.is_decided = asyncio.Event()
        """Set once the controller, or the reason why it is unknown, has been reported."""
        self._preferred_node: QuorumTarget | None = None
        self._responded_at = self._started_at = time.monotonic()
        self._leaderless_since: float | None = None
        self._is_quorum_lost = False
        self._pending: dict[QuorumTarget, asyncio.Task[QuorumResponse]] = {}
        self._errors: dict[QuorumTarget, AdapterError] = {}
        self._rounds = 0
        self._direct_tried_at: dict[Address, float] = {}
        self.direct_after_s = 0.0
        """How long to rely on forwarding while that works. A controller with other security logs each attempt."""
        self._read_znode = read_znode
        self._modes_read = modes_read

    def period_s(self) -> float:
        is_searching = self.state.mode is Mode.KRAFT and self._preferred_node is None
        return SEARCH_PERIOD_S if is_searching and not self._is_denied() else PERIOD_S

    async def run(self) -> None:
        """Poll until cancelled, then cancel the pending requests."""
        try:
            await super().run()
        finally:
            self._cancel_pending()

    def forget(self) -> None:
        """Discard the cached response, so that the next one is reported even if it is unchanged."""
        self._last_metadata = None

    async def poll(self) -> None:
        """Query and report the active controller in the way that suits the cluster's mode."""
        await self.state.is_oriented.wait()
        if self.state.is_migration_enabled and self._modes_read is not None:
            await self._modes_read.wait()  # The first broker's mode need not be that of the others.
        if not self.first_round.is_set():
            self._responded_at = time.monotonic()
        if self.state.mode is Mode.UNKNOWN:
            self._emit_without_refresh(
                ControllerChanged(self.state.stamp(), None, NO_MODE_REPORTED, kind=FailureKind.UNSUPPORTED)
            )
        elif self.state.mode is Mode.ZOOKEEPER:
            await self._poll_with_zookeeper_brokers()
        else:
            self.state.is_controller_reported.set()
            self.forget()
            await self._poll_quorum()

    async def _poll_with_zookeeper_brokers(self) -> None:
        """Report the controller while no broker runs in KRaft mode, and so none can forward DescribeQuorum."""
        state = self.state
        try:
            claim = await self._read_claim()
            await self._poll_metadata()
        except AdapterError:
            if not state.target.bootstrap_controllers:  # These respond without any broker.
                raise
        if state.target.bootstrap_controllers:
            await self._poll_quorum()
            return
        self._forget_quorum()
        if state.cluster_mode is Mode.MIGRATING:
            # With -z, the ZooKeeper source reports the same controller, along with its epoch.
            if claim is None or state.target.zookeeper is not None:
                options = (
                    "--bootstrap-controller" if state.target.zookeeper else "-z or --bootstrap-controller"
                )
                reason = f"{_HIDDEN_BY_MIGRATION}; pass {options}"
                event = ControllerChanged(state.stamp(), None, reason, kind=FailureKind.UNSUPPORTED)
            else:
                event = ControllerChanged(state.stamp(), Controller(claim.broker_id, None, "zookeeper"))
            self._emit_without_refresh(event)

    async def _read_claim(self) -> ControllerNode | None:
        """Read `/controller` if a KRaft controller may have taken over, and report the resulting mode."""
        state = self.state
        claim = None
        if state.is_migration_enabled and self._read_znode is not None:
            claim = await self._read_znode()
        before = state.cluster_mode
        state.is_claimed_by_kraft = None if claim is None else claim.is_kraft
        if state.cluster_mode is not before:
            state.sink([ClusterIdentified(state.stamp(), None, state.cluster_mode)])
        return claim

    def _forget_quorum(self) -> None:
        """Withdraw the quorum once the last KRaft broker is gone. After a rollback, its epochs start again."""
        if self._last is not None:
            self._cancel_pending()
            self._last = self._preferred_node = None
            self.state.sink([QuorumObserved(self.state.stamp(), None)])

    async def _poll_metadata(self) -> None:
        """Read the controller ID from a Metadata response, and report it if the response changed."""
        raw = await fetch_metadata(self.state.any_broker(), [])
        is_random = self.state.cluster_mode is Mode.MIGRATING  # Brokers never name a KRaft controller.
        if raw == self._last_metadata and not is_random:
            self.state.emit()
            return
        self._last_metadata = None if is_random else raw
        controller_id = (await run_steps(MetadataDecoder().decode_named(raw))).header.controller_id
        self.state.controller_id = controller_id
        self.state.is_controller_reported.set()
        stamp = self.state.stamp()
        if is_random:
            self.state.emit()
        elif controller_id is None:
            self._emit_from_broker(
                ControllerChanged(stamp, None, "no controller: the brokers report none", is_absent=True)
            )
        else:
            self._emit_from_broker(ControllerChanged(stamp, Controller(controller_id, None, "metadata")))

    async def _check_named_controllers(self) -> None:
        """Check that the named controllers belong to the brokers' cluster. Repeat it only for those that do not."""
        expected = self.state.expected_cluster_id
        now = time.monotonic()
        named = [
            address
            for address in self.state.target.bootstrap_controllers
            if self._check_at.get(address, now) <= now
        ]
        if expected is None or not named:
            return
        for address, found in zip(
            named, await asyncio.gather(*map(self._fetch_cluster_id, named)), strict=True
        ):
            if found not in (None, expected):
                message = f"this controller belongs to cluster {found}, not {expected}; check --bootstrap-controller"
                self.foreign[address] = message
                self.state.set_fault("controllers", str(address), message, kind=FailureKind.WRONG_CLUSTER)
            elif found == expected and address in self.foreign:
                del self.foreign[address]
                self.state.clear_fault("controllers", str(address))
            self._check_at[address] = now + RECHECK_PERIOD_S if address in self.foreign else inf

    async def is_migrating(self, endpoint: str) -> bool:
        """Return whether the controller at this host:port says that the migration is not finalized."""
        try:
            (address,) = parse_addresses(endpoint, "the controller's address")
            link = self.state.controllers.link(address, Lane.READ, timeout_s=DIRECT_TIMEOUT_S, is_urgent=True)
            return (await api_versions(link)).is_migrating
        except AdapterError:
            return False

    async def _fetch_cluster_id(self, address: Address) -> str | None:
        """Return the cluster ID of the controller at `address`, or None if the request fails."""
        link = self.state.controllers.link(address, Lane.READ, timeout_s=DIRECT_TIMEOUT_S, is_urgent=True)
        try:
            return await read_controller_cluster_id(link)
        except ClusterMismatchError as mismatch:
            return mismatch.found
        except AdapterError:
            return None

    async def _poll_quorum(self) -> None:
        """Describe the quorum through the preferred node, and search the other nodes if that fails."""
        await self._check_named_controllers()
        if self._preferred_node is not None:
            # At a slow pace no request was sent for a long time, which must not count as a failure to respond.
            self._responded_at = max(self._responded_at, time.monotonic() - PERIOD_S)
            try:
                self._apply_response(await self._describe_quorum(self._preferred_node), self._preferred_node)
            except AdapterError as error:
                self._errors[self._preferred_node] = error
                self._preferred_node = None
            else:
                return
        await self._search_for_leader()

    async def _search_for_leader(self) -> None:
        """Query every candidate node that has no pending request, and apply the first valid response.

        Report the controller as unknown if access is denied or no node has responded for too long.
        """
        for node in self._next_candidates():
            if node not in self._pending:
                self._pending[node] = asyncio.create_task(self._describe_quorum(node))
        if self._pending:
            await self._wait_for_first_response()
        for node, task in list(self._pending.items()):
            if not task.done():
                continue
            del self._pending[node]
            try:
                self._apply_response(task.result(), node)
            except AdapterError as error:
                self._errors[node] = error
            else:
                break
        for broker in self.state.zookeeper_brokers:
            self._errors.pop(broker, None)  # Its refusal says nothing about the other nodes.
        if self._preferred_node is None and self._pending:
            await self._look_up_controllers()
        if self._preferred_node is None and (
            self._is_denied() or self._has_timed_out() or self._starts_without_leader()
        ):
            self._report_unknown_controller()
        if (
            self._preferred_node is None
            and self._last is None
            and self.is_decided.is_set()
            and self._is_cut_off()
        ):
            self._responded_at = time.monotonic()  # Once the network is back, the leader gets the full time.

    async def _look_up_controllers(self) -> None:
        """Look up more controller addresses in a broker's configuration, if no response has listed any.

        Brokers hold the request while the leader that they know is hung. The lookup also helps if the user
        named controllers, since those may be only the hung one and some followers.
        """
        now = time.monotonic()
        if (
            self._endpoints
            or self.state.mode is not Mode.KRAFT
            or now - self._looked_up_at < LOOKUP_INTERVAL_S
        ):
            return
        self._looked_up_at = now
        with suppress(AdapterError):
            found = await fetch_configured_controllers(self.state)
            self._configured = (*found.by_id.values(), *found.others)
            self._responded_at = time.monotonic()  # Give the new controllers time to respond too.

    async def _wait_for_first_response(self) -> None:
        """Wait until one pending request succeeds, all of them fail, or `ROUND_S` passes."""
        deadline = time.monotonic() + ROUND_S
        waiting = set(self._pending.values())
        while waiting and (remaining_s := deadline - time.monotonic()) > 0:
            done, waiting = await asyncio.wait(
                waiting, timeout=remaining_s, return_when=asyncio.FIRST_COMPLETED
            )
            if any(task.exception() is None for task in done):
                return

    def _is_denied(self) -> bool:
        """Return whether all requests have finished and at least one failed with a permanent error."""
        return not self._pending and any(
            isinstance(error, _PERMANENT_ERRORS) for error in self._errors.values()
        )

    def _starts_without_leader(self) -> bool:
        """Return whether every running controller denies being the leader, and a command cannot wait any longer."""
        errors = [self._errors.get(address) for address in self._configured]
        running = (error for error in errors if error is None or error.kind is not FailureKind.REFUSED)
        codes = {error.code if isinstance(error, RequestError) else None for error in running}
        is_due = time.monotonic() - self._started_at > self.state.target.timeout_s * _ELECTION_WAIT_FRACTION
        return is_due and self._last is None and codes == {ErrorCode.NOT_LEADER_OR_FOLLOWER}

    def _has_timed_out(self) -> bool:
        """Return whether no valid response has arrived for longer than `UNKNOWN_AFTER_S`, not counting logins."""
        network = self.state.pool.network
        since_login_s = asyncio.get_running_loop().time() - network.logged_in_at()
        waited_s = time.monotonic() - self._responded_at
        limit_s = UNKNOWN_AFTER_S + network.connect_allowance_s()
        # Reconnecting brokers could otherwise postpone the report forever.
        return min(waited_s, since_login_s) > limit_s or waited_s > limit_s + FORWARDED_TIMEOUT_S

    def _next_candidates(self) -> list[QuorumTarget]:
        """Return the nodes to query: all known controllers, and a few brokers that rotate with each call."""
        named = [
            address for address in self.state.target.bootstrap_controllers if address not in self.foreign
        ]
        controllers = [*named, *self._endpoints.values(), *self._configured]
        up = [broker for broker in self.state.up if broker not in self.state.zookeeper_brokers]
        if not (self._rounds or self.state.scope.follows_changes) and self.state.pool.pipelines_reads:
            # The other brokers are still connecting, and cancelling their requests would close those connections.
            up = self.state.nearest_first(up)[:1]
        shift = self._rounds % len(up) if up else 0
        self._rounds += 1
        return [*dict.fromkeys(controllers), *(up[shift:] + up[:shift])[:MAX_BROKERS_QUERIED]]

    async def _describe_quorum(self, node: QuorumTarget) -> QuorumResponse:
        """Describe the quorum through a node. Raises RequestError if its leader has been replaced.

        Before Kafka 3.7, a leader that is cut off from the other voters never resigns.
        """
        response = await self._send(node)
        if has_lost_majority(response.quorum):
            others = (other for other in self._next_candidates() if other != node)
            if (
                max(await asyncio.gather(*map(self._epoch_at, others)), default=-1)
                > response.quorum.leader_epoch
            ):
                raise _outdated_epoch_error()
        return response

    async def _epoch_at(self, node: QuorumTarget) -> int:
        """Return the leader epoch that a node reports, or -1 if it does not do so promptly."""
        with suppress(AdapterError, TimeoutError):
            async with network_timeout(DIRECT_TIMEOUT_S, self.state.pool.network):
                return (await self._send(node)).quorum.leader_epoch
        return -1

    async def _send(self, node: QuorumTarget) -> QuorumResponse:
        """Send DescribeQuorum directly to a controller's address, or to a broker that forwards it."""
        if isinstance(node, Address):
            return await self._describe_directly(node)
        timeout_s = QUICK_TIMEOUT_S if node == self._preferred_node else FORWARDED_TIMEOUT_S
        return await describe_quorum(self.state.pool.link(node, Lane.FORWARD, timeout_s=timeout_s))

    async def _describe_directly(self, address: Address) -> QuorumResponse:
        """Send DescribeQuorum to a controller, and report a fault if its address leads to another cluster.

        Brokers then forward the request instead.
        """
        link = self.state.controllers.link(address, Lane.READ, timeout_s=DIRECT_TIMEOUT_S, is_urgent=True)
        try:
            response = await describe_quorum(link)
        except ClusterMismatchError as mismatch:
            self.state.set_fault(
                _ADDRESS_FAULT, str(address), mismatch.reason, kind=FailureKind.WRONG_CLUSTER
            )
            raise
        except AdapterError:
            self.state.clear_fault(_ADDRESS_FAULT, str(address))
            raise
        self.state.clear_fault(_ADDRESS_FAULT, str(address))
        return response

    def _apply_response(self, response: QuorumResponse, node: QuorumTarget) -> None:
        """Report the leader and quorum in a response, and prefer `node` for the next poll.

        Raises RequestError if the leader epoch is older than the last one seen.
        """
        last = self._last if self._last_cluster_id == self.state.cluster_id else None
        if last is not None and response.quorum.leader_epoch < last.quorum.leader_epoch:
            raise _outdated_epoch_error()
        self._last_cluster_id = self.state.cluster_id
        self._last = response
        self._preferred_node = node
        self.state.has_no_quorum = self._is_quorum_lost = False
        self.state.has_majority = self._leaderless_since = None
        self.state.quorum_epoch = response.quorum.leader_epoch
        self._on_quorum(response)
        self._responded_at = self.state.leader_seen_at = time.monotonic()
        self._errors.clear()
        self._cancel_pending()
        endpoints = {
            node_id: next(iter(by_name.values()))
            for node_id, by_name in response.listeners.items()
            if by_name
        }
        self._endpoints = endpoints or self._endpoints
        self._prefer_direct(response)
        leader = response.quorum.leader_id
        endpoint = self._endpoints.get(leader)
        # only the leader's address is tried again
        self.state.clear_faults_except(_ADDRESS_FAULT, [str(endpoint)])
        controller = Controller(
            leader, response.quorum.leader_epoch, "quorum", str(endpoint) if endpoint else None
        )
        stamp = self.state.stamp()
        events = (
            ControllerChanged(stamp, controller),
            QuorumObserved(stamp, self.roles.with_roles(response.quorum)),
        )
        if isinstance(node, Address):
            # A controller's response says nothing about brokers and partitions.
            self._emit_without_refresh(*events)
        else:
            self._emit_from_broker(*events)

    def _prefer_direct(self, response: QuorumResponse) -> None:
        """Try to query the leader directly, so that no broker has to forward later requests if it is reachable."""
        endpoint = self._endpoints.get(response.quorum.leader_id)
        if endpoint is None or endpoint == self._preferred_node:
            return
        now = time.monotonic()
        if now - self._started_at < self.direct_after_s:
            return
        if now - self._direct_tried_at.get(endpoint, -DIRECT_RETRY_INTERVAL_S) >= DIRECT_RETRY_INTERVAL_S:
            self._direct_tried_at[endpoint] = now
            task = self._pending[endpoint] = asyncio.create_task(self._describe_quorum(endpoint))
            task.add_done_callback(lambda done: self._finish_direct_attempt(endpoint, done))

    def _finish_direct_attempt(self, endpoint: Address, task: asyncio.Task[QuorumResponse]) -> None:
        """Make `endpoint` the preferred node if the direct request to it succeeded."""
        if self._pending.get(endpoint) is task:
            del self._pending[endpoint]
        if task.cancelled():
            return
        if task.exception() is None and self._preferred_node is not None:
            self._preferred_node = endpoint

    def _report_unknown_controller(self) -> None:
        """Report that the controller and the quorum are unknown, with the reason."""
        stamp = self.state.stamp()
        self.state.quorum_epoch = 0
        cause, kind, reason = self._unknown_reason()
        is_absent = self.state.has_no_quorum = cause is _UnknownCause.NO_LEADER
        if cause is not _UnknownCause.NO_ACCESS:
            self._on_quorum(None)
        if cause is _UnknownCause.NO_RESPONSE:
            self._last = None  # The cluster may come back recreated, with epochs starting at 1.
        event = self._leaderless_event() if is_absent else ControllerChanged(stamp, None, reason, kind=kind)
        is_in_control = self.state.cluster_mode is not Mode.ZOOKEEPER
        self._emit_without_refresh(*([event] if is_in_control else []), QuorumObserved(stamp, None))

    def _leaderless_event(self) -> ControllerChanged:
        """Return the event for a quorum without a leader, which is electing one unless its majority is gone."""
        is_first = self._leaderless_since is None
        self._leaderless_since = self._leaderless_since or self._responded_at
        elapsed_s = time.monotonic() - self._leaderless_since
        has_majority = self.state.has_majority
        self._is_quorum_lost |= elapsed_s > MAX_ELECTION_S if has_majority is None else not has_majority
        return ControllerChanged(
            self.state.stamp(),
            None,
            NO_LEADER,
            is_absent=True,
            is_electing=not self._is_quorum_lost,
            leaderless_s=elapsed_s if is_first else 0.0,
        )

    def _emit_from_broker(self, *events: ClusterEvent) -> None:
        """Emit events from a broker's response, which marks the cluster state as fresh, and set `is_decided`."""
        self.state.emit(*events)
        self.is_decided.set()

    def _emit_without_refresh(self, *events: ClusterEvent) -> None:
        """Emit events that did not come from a broker, and set `is_decided`.

        The state of brokers and partitions is not marked as fresh.
        """
        self.state.sink(events)
        self.is_decided.set()

    def _unknown_reason(self) -> tuple[_UnknownCause, FailureKind, str]:
        """Return why the controller is unknown, the kind of the failure, and a message that explains it."""
        errors = list(self._errors.values())
        denied = next((error for error in errors if isinstance(error, _PERMANENT_ERRORS)), None)
        if denied is not None:
            reason = "needs Describe on Cluster" if isinstance(denied, AuthorizationError) else str(denied)
            return _UnknownCause.NO_ACCESS, denied.kind, reason
        reached = [error for error in errors if not isinstance(error, ConnectError)]
        from_brokers = (error for node, error in self._errors.items() if isinstance(node, int))
        if not reached and any(error.kind.is_authentication for error in from_brokers):
            return _UnknownCause.NO_ACCESS, FailureKind.OTHER, _CANNOT_AUTHENTICATE
        if (reached or self._pending) and not self._is_cut_off():
            return _UnknownCause.NO_LEADER, FailureKind.OTHER, NO_LEADER
        reason = _NO_CONTROLLER_RESPONDING if self.state.zookeeper_brokers else NO_NODE_RESPONDING
        return _UnknownCause.NO_RESPONSE, FailureKind.OTHER, reason

    def _is_cut_off(self) -> bool:
        """Return whether nothing responds at all, so that unanswered requests say nothing about the quorum."""
        heard_at = self.state.heard_at
        pool = self.state.pool
        addresses = filter(None, map(pool.address_of, self.state.up))
        return (
            heard_at is not None
            and time.monotonic() - heard_at > QUICK_TIMEOUT_S * self.state.pace
            and any(pool.network.node(address).silence_s for address in addresses)
            and not any(isinstance(error, RequestError) for error in self._errors.values())
        )

    def _cancel_pending(self) -> None:
        for task in self._pending.values():
            task.cancel()
        self._pending.clear()


def _outdated_epoch_error() -> RequestError:
    return RequestError(74, "FENCED_LEADER_EPOCH", "the response has an outdated leader epoch")
