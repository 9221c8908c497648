"""Polls the broker list with DescribeCluster every second, and checks whether fenced brokers still respond."""

import asyncio
import random
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Mapping
from functools import partial
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.requests.api_versions import api_versions
from ktui.adapters.client.requests.describe_cluster import (
    ClusterDescription,
    DescribedBroker,
    describe_cluster,
)
from ktui.adapters.client.requests.metadata.header import MetadataHeader
from ktui.adapters.cluster.events import BrokersChanged, ClusterIdentified
from ktui.adapters.cluster.misreported_brokers import possibly_fenced_brokers
from ktui.adapters.cluster.model import (
    DISCOVERED_ZOOKEEPER,
    MIN_ISR,
    OTHER_CLUSTER,
    Broker,
    BrokerState,
    ClusterSnapshot,
    Mode,
)
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import ReconnectBackoff
from ktui.adapters.common.errors import (
    AdapterError,
    ClusterMismatchError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    WrongClusterError,
)
from ktui.adapters.polling.each_controller import is_node_responding
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState
from ktui.adapters.polling.probe_evidence import Evidence, evidence_of
from ktui.adapters.polling.rest import SHARED_RESPONSE_S

PERIOD_S: Final = 1.0
_MAX_REUSE_S: Final = 10.0
"""How long Metadata may stand in for DescribeCluster. It omits a new broker that is still fenced."""
FOREIGN: Final = OTHER_CLUSTER[1]
"""The location of the fault when the responding brokers belong to an unexpected cluster."""
MAX_FALLBACK_BROKERS: Final = 8
"""The number of brokers that are queried in parallel after the usual one failed to respond."""
PROBE_TIMEOUT_S: Final = 0.8
"""The time within which a fenced broker must respond, or else it counts as missing."""
_FAILOVER_S: Final = 10.0
"""How long a quorum that may have its majority gets to elect a leader, which then fences dead brokers itself."""
FENCED_WITHIN_S: Final = 30.0
"""A restored quorum fences a dead broker within this time (`broker.session.timeout.ms` is 9 s by default)."""


class BrokersPoller(Poller):
    """A poller for the broker list. Its result also determines whether the cluster is reachable."""

    what = "brokers"
    is_vital = True

    def __init__(
        self,
        state: PollState,
        on_change: Callable[[bool], None],
        snapshot: Callable[[], ClusterSnapshot] = ClusterSnapshot,
        *,
        before_report: Callable[[Collection[int]], Awaitable[None]] | None = None,
        next_header: Callable[[], Awaitable[MetadataHeader | None]] | None = None,
    ) -> None:
        """Create the poller. `on_change` is called when the brokers change or become reachable again.

        Its argument is whether any brokers were known before. `before_report` is awaited with the unfenced brokers
        of each response. `next_header` waits for a Metadata response that may save the poller its own request.
        """
        super().__init__(state)
        self._on_change = on_change
        self._responding: dict[int, bool] = {}
        self._snapshot = snapshot
        self._dead: Mapping[int, float] = {}
        """When each broker began to refuse connections while no controller could fence it."""
        self._no_quorum_at = self._polled_at = 0.0
        self._last_request_failed = False
        """Whether the last broker that was queried failed to respond."""
        self._racing: set[asyncio.Task[ClusterDescription]] = set()
        self.last_error: AdapterError | None = None
        self._before_report = before_report
        self._next_header = next_header
        self._last_response: ClusterDescription | None = None
        self._described_at = 0.0
        self._fenced_backoffs: defaultdict[int, ReconnectBackoff] = defaultdict(
            partial(ReconnectBackoff, time.monotonic)
        )
        self._absent_at: dict[int, float] = {}
        """The start of the last poll that found each broker out of the cluster."""

    def period_s(self) -> float:
        return PERIOD_S

    def on_failure(self, error: AdapterError) -> None:
        """Report a failed poll. The fault is blocking if the cluster is unreachable or is the wrong one."""
        if self._responds_on_another_lane(error):
            self.state.set_fault(self.what, self.where, str(error), kind=error.kind)
            return
        self.last_error = error
        is_foreign = isinstance(error, WrongClusterError)
        blocks = is_foreign or isinstance(error, ConnectError | NoResponseError)
        where = FOREIGN if is_foreign else self.where
        self.state.set_fault(self.what, where, str(error), blocks=blocks, kind=error.kind)
        self.state.clear_faults_except(self.what, (where,))

    def _responds_on_another_lane(self, error: AdapterError) -> bool:
        """Return whether the poll timed out, although a broker responded to something else well after it began."""
        is_timeout = isinstance(error, NoResponseError) or (
            isinstance(error, ConnectError) and error.is_silent
        )
        addresses = filter(None, map(self.state.pool.address_of, self.state.brokers))
        heard_at = (self.state.pool.network.node(address).heard_at for address in addresses)
        return (
            is_timeout and self.last_error is None and any(at > self._polled_at + PERIOD_S for at in heard_at)
        )

    async def poll(self) -> None:
        """Fetch and report the broker list, then probe the fenced brokers and those that may be dead."""
        self._polled_at = time.monotonic()
        # An outage goes unreported if another lane recovers first. A single read skips the recheck, which can
        # extend the timeout of a request to a hung broker.
        may_follow_outage = self._last_request_failed and self.state.scope.follows_changes
        try:
            response = await self._describe_cluster()
        except ClusterMismatchError:
            if not (self.state.follows_replacement and self.switch_to_replacement()):
                raise
            response = await self._describe_cluster()
        self._check_cluster_id(response.cluster_id)
        self.state.cluster_id = response.cluster_id
        was_unreachable = self.last_error is not None
        known = self.state.brokers
        if was_unreachable:
            self.state.recovered_at = time.monotonic()
        if was_unreachable or may_follow_outage:
            await self._recheck_silent()
        self.last_error = None
        self.state.clear_faults_except(self.what, ())
        self.state.pool.learn({broker.id: Address(broker.host, broker.port) for broker in response.brokers})
        if self._before_report is not None:
            await self._before_report([broker.id for broker in response.brokers if not broker.is_fenced])
        self._report_brokers(response)
        if was_unreachable and self.state.brokers == known:
            # Otherwise the slower pollers would keep their errors for up to two minutes.
            self._on_change(True)
        fenced = [broker.id for broker in response.brokers if broker.is_fenced]
        before = (self._responding, self._dead)
        errors = await asyncio.gather(*map(self._probe_fenced, fenced))
        self._responding = {broker: error is None for broker, error in zip(fenced, errors, strict=True)}
        self._dead = await self._find_dead([broker.id for broker in response.brokers if not broker.is_fenced])
        self._dead = {broker: at for broker, at in self._dead.items() if not self._responding.get(broker)}
        if before != (self._responding, self._dead):
            self._report_brokers(response)

    async def _recheck_silent(self) -> None:
        """Clear the brokers that respond again, so that they do not seem to outlast a failure of ktui's network."""
        # The probes would otherwise wait for connection attempts that the outage has stranded.
        self.state.pool.restart_overdue_attempts()
        silent = list(self.state.silent)
        responds = dict(zip(silent, await asyncio.gather(*map(self._is_responding, silent)), strict=True))
        self.state.silent = {each: at for each, at in self.state.silent.items() if not responds.get(each)}

    async def _find_dead(self, active: Collection[int]) -> Mapping[int, float]:
        """Return the brokers that refused a connection without a quorum or ZooKeeper, and have not responded since.

        With combined nodes, a dead broker is the usual cause of a lost quorum. After the quorum is back, a dead
        broker stays listed until its session expires, so probing continues. A broker that is still listed after
        that is alive, and only unreachable from this machine. During a migration, fenced brokers stay listed too.
        """
        has_no_quorum = self._may_be_frozen()
        fenced = possibly_fenced_brokers(self._snapshot())
        if has_no_quorum:
            self._no_quorum_at = time.monotonic()
        elif time.monotonic() - self._no_quorum_at > FENCED_WITHIN_S:
            alive = {each: at for each, at in self._dead.items() if each in active and each not in fenced}
            self.state.silent = {**alive, **self.state.silent}
            self._dead = {each: at for each, at in self._dead.items() if each in fenced}
        suspects = [broker for broker in active if has_no_quorum or broker in self._dead or broker in fenced]
        errors = await asyncio.gather(*map(self._probe, suspects))
        if has_no_quorum and None not in errors:
            return self._dead  # the advertised addresses may be unreachable from here
        dead = dict(self._dead)
        for broker, error in zip(suspects, errors, strict=True):
            if error is None or is_node_responding(error):
                dead.pop(broker, None)
            elif isinstance(error, ConnectError) and error.is_refused:
                dead.setdefault(broker, time.time())
            elif broker in fenced and broker in self.state.silent:
                dead.setdefault(broker, self.state.silent[broker])
        return dead

    def _may_be_frozen(self) -> bool:
        """Return whether the cluster may be unable to notice a dead broker.

        Without `-z`, the evidence is a lost session with a discovered ensemble, or a broker that returns no configs.
        """
        state = self.state
        if state.mode is Mode.KRAFT:
            is_recent = time.monotonic() - state.leader_seen_at < _FAILOVER_S
            return state.has_no_quorum and (state.has_majority is False or not is_recent)
        is_unverified = state.target.zookeeper is None and self.where in state.fault_locations(MIN_ISR)
        snapshot = self._snapshot()
        is_unverified |= bool(state.fault_locations(DISCOVERED_ZOOKEEPER))
        is_frozen = snapshot.has_no_controller or (
            snapshot.is_metadata_frozen and not state.may_zookeeper_work
        )
        return is_frozen or (is_unverified and bool(state.silent or self._dead))

    def _replacement_cluster_id(self) -> str | None:
        """Return the id of the cluster that has taken over a bootstrap address, unless the user expects an id.

        An address that never led to this cluster is misconfigured, and its cluster is no replacement.
        """
        identity = self.state.pool.identity
        if identity is None or identity.is_expected:
            return None
        mismatches = self.state.pool.mismatches(()).items()
        return next(
            (mismatch.found for address, mismatch in mismatches if address in identity.verified), None
        )

    def switch_to_replacement(self) -> bool:
        """Connect to the replacement cluster from now on. Return False if there is none."""
        identity = self.state.pool.identity
        cluster_id = self._replacement_cluster_id()
        if identity is None or cluster_id is None:
            return False
        successor = identity.replaced_by(cluster_id)
        for pool in {self.state.pool, self.state.controllers}:
            pool.switch_cluster(successor)
        # Another poller may report first, and its differences would be taken for events.
        self.state.emit(ClusterIdentified(self.state.stamp(), cluster_id, None))
        return True

    async def _describe_cluster(self) -> ClusterDescription:
        """Describe the cluster through the broker that responded last.

        After a failure, query several brokers at once and use the first response, since only one broker may be
        hung.
        """
        if (confirmed := await self._confirmed_by_metadata()) is not None:
            return confirmed
        waited_s = min(round(time.monotonic() - self._polled_at, 1), SHARED_RESPONSE_S)
        links: list[Link] = [self.state.any_broker(timeout_s=QUICK_TIMEOUT_S - waited_s)]
        if self._last_request_failed:
            known = random.sample(
                list(self.state.brokers), min(MAX_FALLBACK_BROKERS, len(self.state.brokers))
            )
            links += [self.state.pool.link(broker, Lane.READ, timeout_s=QUICK_TIMEOUT_S) for broker in known]
        self._last_request_failed = True
        describe = self._describe_in_race if len(links) > 1 else self._describe_on_link
        attempts = [partial(describe, link) for link in links]
        try:
            response = await first_success(attempts, AdapterError, stagger_s=0, discard=lambda _: None)
        except ExceptionGroup as group:
            raise group.exceptions[0] from None
        self._last_request_failed = False
        self._last_response = response
        self._described_at = self._polled_at
        return response

    async def _confirmed_by_metadata(self) -> ClusterDescription | None:
        """Return the last description if this second's poll of the topics lists the same brokers."""
        last = self._last_response
        is_old = self._polled_at - self._described_at >= _MAX_REUSE_S
        if last is None or is_old or self._last_request_failed or self._next_header is None:
            return None
        if (header := await self._next_header()) is None or header.cluster_id != last.cluster_id:
            return None
        listed = {DescribedBroker(each.id, each.host, each.port, each.rack) for each in header.brokers}
        return last if listed == set(last.brokers) else None

    async def _describe_in_race(self, link: Link) -> ClusterDescription:
        """Describe the cluster, and let the request finish if another one wins.

        Cancelling it would close its connection, which may be the winner's. The next poll would then need a login.
        """
        task = asyncio.create_task(self._describe_on_link(link))
        self._racing.add(task)
        task.add_done_callback(self._leave_race)
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            if link.address is None:
                task.cancel()  # It is still choosing a broker, and the next poll would wait for that.
            raise
        return task.result()

    def _leave_race(self, task: asyncio.Task[ClusterDescription]) -> None:
        """Release a finished request, and retrieve the error that nobody may be waiting for."""
        self._racing.discard(task)
        if not task.cancelled():
            task.exception()

    async def _describe_on_link(self, link: Link) -> ClusterDescription:
        """Describe the cluster on one link. Raises NoResponseError if the broker is still starting and lists no
        brokers.
        """
        response = await describe_cluster(link)
        if not response.brokers and self.state.mode is not Mode.KRAFT:
            raise NoResponseError("the broker is still starting")  # KAFKA-7924
        return response

    def _check_cluster_id(self, cluster_id: str | None) -> None:
        """Raise WrongClusterError if the user expects a different cluster ID."""
        expected = self.state.target.expect_cluster_id
        if expected is not None and cluster_id != expected:
            raise WrongClusterError(
                f"this is cluster {cluster_id}, but --expect-cluster-id requires {expected}"
            )

    def _report_brokers(self, response: ClusterDescription) -> None:
        """Store the described brokers and emit events for them and for the cluster ID."""
        brokers = {broker.id: self._to_broker(broker) for broker in response.brokers}
        before = self.state.brokers
        self.state.brokers = brokers
        self._follow_rejoins(before)
        self.state.orient()
        stamp = self.state.stamp()
        self.state.emit(
            ClusterIdentified(stamp, response.cluster_id, None),
            BrokersChanged(stamp, list(brokers.values()), is_complete=response.reports_fenced),
        )
        if brokers != before:
            self._on_change(bool(before))

    def _follow_rejoins(self, before: Collection[int]) -> None:
        """Renew the connections to brokers that have returned, since they may now run on another host.

        A broker that was only silent keeps its connections, unless no controller could have dropped it.
        """
        up = set(self.state.up)
        if self.state.silent and self._may_be_frozen():
            up.difference_update(self.state.silent)
        for broker in {*before, *self.state.brokers, *self._absent_at}:
            if broker not in up:
                self._absent_at[broker] = self._polled_at
            elif broker in self._absent_at:
                self._fenced_backoffs.pop(broker, None)
                self.state.pool.renew_connections(broker, opened_before=self._absent_at.pop(broker))

    def _to_broker(self, described: DescribedBroker) -> Broker:
        """Convert a described broker to a `Broker` that is up, fenced or missing according to the probes."""
        state = BrokerState.MISSING if described.id in self._dead else BrokerState.UP
        silent_since = self._dead.get(described.id) or self.state.silent.get(described.id)
        if described.is_fenced:
            is_responding = self._responding.get(described.id, False)
            state = BrokerState.FENCED if is_responding else BrokerState.MISSING
            silent_since = None
        was_refused = self.state.probe_failures.get(described.id) is FailureKind.REFUSED
        return Broker(
            described.id,
            described.host,
            described.port,
            described.rack,
            state,
            silent_since=silent_since,
            is_refusing=silent_since is not None and was_refused,
        )

    async def _is_responding(self, broker_id: int) -> bool:
        """Return whether a broker responds. Retry once after a timeout, unless authentication timed out."""
        error = await self._probe(broker_id)
        is_handshake_lost = (
            isinstance(error, ConnectError) and error.is_silent and error.step is not ConnectStep.SASL
        )
        if is_handshake_lost or isinstance(error, NoResponseError):
            error = await self._probe(broker_id)
        return error is None

    async def _probe_fenced(self, broker_id: int) -> AdapterError | None:
        """Probe a fenced broker. Back off while a proxy closes the connections, since it logs each one."""
        backoff = self._fenced_backoffs[broker_id]
        if (error := backoff.active_error()) is not None:
            return error
        failure = await self._probe(broker_id)
        if isinstance(failure, ConnectError) and evidence_of(failure) in (Evidence.CLOSED, Evidence.NO_ROUTE):
            backoff.record_failure(failure)
        else:
            backoff.reset()
        return failure

    async def _probe(self, broker_id: int) -> AdapterError | None:
        """Send ApiVersions to a broker, and return the error, or None if it responds."""
        link = self.state.pool.link(broker_id, Lane.READ, timeout_s=PROBE_TIMEOUT_S, is_urgent=True)
        try:
            await api_versions(link)
        except AdapterError as error:
            return error
        return None
