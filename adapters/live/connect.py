"""Builds a live cluster, with its connections and metadata sources, from a connection config."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import TYPE_CHECKING, cast

from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.tunnels import login_gate
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.source import ClusterSource
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes, has_stale_size
from ktui.adapters.common.errors import ConnectStep, FailureKind, WrongClusterError, ZooKeeperConnectError
from ktui.adapters.common.poll_loop import PollLoop, listing_loops
from ktui.adapters.common.web_address import parse_web_addresses
from ktui.adapters.live.advice import with_advice
from ktui.adapters.live.broker_lookup import BrokerLookup, create_broker_lookup
from ktui.adapters.live.poll_source import PollSource
from ktui.adapters.live.supervision import supervise, supervise_watch
from ktui.adapters.polling.head_start import HeadStart
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S
from ktui.adapters.polling.scope import LIVE, Scope
lazy from ktui.adapters.brokers.latency.poller import LatencyPoller
lazy from ktui.adapters.changes.executor import ChangeExecutor
lazy from ktui.adapters.changes.kafka_admin import BrokerAdmin
lazy from ktui.adapters.changes.log_level_timers import LogLevelTimers
lazy from ktui.adapters.client.client import KafkaClient
lazy from ktui.adapters.connectors.clusters import create_workers
lazy from ktui.adapters.connectors.members import ConnectMembers
lazy from ktui.adapters.connectors.model import Connector
lazy from ktui.adapters.connectors.poller import ConnectorPollerGroup
lazy from ktui.adapters.connectors.state_times import InstanceId
lazy from ktui.adapters.connectors.status_log import read_state_times
lazy from ktui.adapters.groups.history.commit_patterns import CommitPatternReader
lazy from ktui.adapters.groups.poller import GroupPoller
lazy from ktui.adapters.groups.snapshot import GroupsSnapshot
lazy from ktui.adapters.kraft.source import MetadataLogSource
lazy from ktui.adapters.live.snapshot_publisher import SnapshotPublisher
lazy from ktui.adapters.live.state_publisher import StatePublisher
lazy from ktui.adapters.mirror.poller import FlowPoller
lazy from ktui.adapters.transactions.poller import TransactionPoller
lazy from ktui.adapters.zookeeper.connection.protocol import ZkSession

if TYPE_CHECKING:
    from ktui.adapters.zookeeper.source import ZooKeeperSource


@dataclass
class LiveCluster[Maker: SnapshotPublisher = StatePublisher]:
    """The connections and metadata sources of one cluster, and the publisher of its state.

    Use it from one event loop only.
    """

    target: ConnectionConfig
    pool: BrokerPool
    controllers: BrokerPool
    poll: PollSource
    publisher: Maker
    zookeeper: ZooKeeperSource | None = None
    sources: list[ClusterSource] = field(default_factory=list)
    knows_sizes: bool = False
    """Whether sizes on disk are already being polled."""

    def __post_init__(self) -> None:
        self.lock = WriteLock.from_config(self.target)
        self.publisher.on_lost = self._report_all
        self._loops: list[PollLoop] = []
        self.checks_may_start = asyncio.Event()
        """Cleared to postpone the checks that `with_groups` adds."""
        self.checks_may_start.set()

    def _report_all(self) -> None:
        """Make all sources report their full state again after an event was lost, since they report only changes."""
        for source in self.sources:
            source.report_all()

    @cached_property
    def operator(self) -> ChangeExecutor:
        """Return the executor through which all changes to this cluster are made."""
        admin = BrokerAdmin(
            self.pool,
            timeout_s=self.target.timeout_s,
            known_size=self._known_size if self.knows_sizes else None,
            pending_deletions=None if self.zookeeper is None else self.zookeeper.pending_deletions,
            guard=self.pool.guard,
            controllers=self.controllers,
            has_no_controller=lambda: self.publisher.snapshot().has_no_controller,
        )
        if self.target.is_timeout_typed:
            admin.client.limit_failover(self.target.timeout_s)
        return ChangeExecutor(
            admin,
            self.target,
            principal=self.pool.security.principal,
            lock=self.lock,
            snapshot=self.publisher.snapshot,
            follower=self,
            verify_cluster=self._verify_addresses,
            can_read_zookeeper=self._can_read_zookeeper,
        )

    async def zookeeper_session(self) -> ZkSession:
        """Return a session with the given or discovered ensemble. Raises AdapterError if there is none."""
        if self.zookeeper is not None:
            await self.zookeeper.registrations()
            assert self.zookeeper.session is not None
            return self.zookeeper.session
        assert self.poll.config_source is not None
        return await self.poll.config_source.require_session()

    async def _can_read_zookeeper(self) -> bool:
        source = self.poll.config_source
        return source is not None and await source.is_zookeeper_working() is True

    @cached_property
    def log_level_timers(self) -> LogLevelTimers:
        """Return the timers that restore temporary log levels."""
        return LogLevelTimers(self.operator)

    async def _verify_addresses(self) -> None:
        """Raise WrongClusterError if any address leads to another cluster, where a change could be partly planned or
        applied.
        """
        await self.pool.verify_addresses(with_brokers=self.poll.state.up, timeout_s=QUICK_TIMEOUT_S)
        require_one_cluster(self.poll, self.zookeeper)
        for mismatch in self.pool.mismatches(self.poll.state.up).values():
            raise mismatch

    def on_configs_changed(self, *, affects_all_topics: bool) -> None:
        """Read the topic configs that a console does not poll."""
        if self.poll.config_source is not None:
            self.poll.config_source.after_change(affects_all_topics=affects_all_topics)

    def on_broker_unregistered(self, broker: int) -> None:
        """Stop reporting the broker as missing. Brokers before Kafka 4.0 do not report the registrations."""
        self.publisher.run_with_reducer(partial(self.publisher.reducer.forget_broker, broker))

    async def read_configs(self) -> str | None:
        """Read the topic configs again at the user's request, and return a message that says what happens."""
        return None if self.poll.config_source is None else self.poll.config_source.read_from_broker()

    async def retry_zookeeper(self) -> bool:
        """End the evidence of a ZooKeeper outage at the user's request, and return whether there was any to end."""
        return self.poll.config_source is not None and await self.poll.config_source.retry()

    def _known_size(self, topic: str) -> int | None:
        """Return the topic's size in bytes from the latest snapshot, or None if it is unknown or stale."""
        snapshot = self.publisher.snapshot()
        is_stale = has_stale_size(snapshot.topics.get(topic), brokers_with_stale_sizes(snapshot))
        return None if is_stale else snapshot.sizes.by_topic.get(topic)

    @cached_property
    def groups(self) -> GroupPoller:
        """Return the group watcher, which polls consumer groups while they are being viewed."""
        snapshot = self.publisher.snapshot
        poll = self.poll
        return GroupPoller(
            self.pool,
            snapshot,
            self.publisher.take_groups,
            CommitPatternReader(self.pool, snapshot),
            is_topic_idle=lambda topic: poll.state.is_resting and poll.rates.is_topic_idle(topic),
        )

    @cached_property
    def transactions(self) -> TransactionPoller:
        """Return the poller that scans the cluster for hanging transactions."""
        return TransactionPoller(
            self.pool,
            self.publisher.snapshot,
            self.publisher.take_transactions,
            timeout_s=self.target.timeout_s,
        )

    @cached_property
    def connectors(self) -> ConnectorPollerGroup | None:
        """Return the connector watcher, or None if no Connect worker is configured."""
        if not self.target.connect:
            return None

        members = ConnectMembers(self.pool, self.publisher.snapshot)
        return ConnectorPollerGroup(
            create_workers(self.target),
            self.publisher.take_connectors,
            self._state_times,
            members.mark_departed_workers,
        )

    def _create_latency_poller(self) -> LatencyPoller:
        return LatencyPoller(
            self.poll.state,
            self.publisher.snapshot,
            self.poll.enable_metrics(),
            publish=self.publisher.take_latency,
        )

    async def _watch_flows(self) -> None:
        client = KafkaClient(self.pool, timeout_s=self.target.timeout_s)
        poller = FlowPoller(
            client,
            self.publisher.snapshot,
            lambda: self.groups.view,
            lambda: bool(self.target.mask_rules),
            self.publisher.take_flows,
        )
        await poller.run()

    async def _state_times(self, connectors: Sequence[Connector]) -> Mapping[InstanceId, float] | None:
        """Read when each connector and task entered its current state, or return None until the topics are loaded."""
        snapshot = self.publisher.snapshot()
        return await read_state_times(self.pool, snapshot.topics, connectors) if snapshot.is_loaded else None

    async def run(self, *, with_groups: bool = False, with_connectors: bool = False) -> None:
        """Run all sources until cancelled, and restart those that fail. `with_groups` adds the other checks."""
        with listing_loops(self._loops):
            async with asyncio.TaskGroup() as tasks:
                for source in self.sources:
                    tasks.create_task(_run_source(self, source), name=f"source {source.name}")
                if with_connectors and self.connectors is not None:
                    watch = supervise_watch("connectors", self.connectors.run, self.publisher)
                    tasks.create_task(watch, name="connectors")
                if with_groups:
                    await self._start_checks(tasks)

    async def _start_checks(self, tasks: asyncio.TaskGroup) -> None:
        if not self.checks_may_start.is_set():
            # Unchecked groups must not count as healthy.
            self.publisher.take_groups(GroupsSnapshot())
            await self.checks_may_start.wait()
        checks = {
            "groups": self.groups.run,
            "transactions": self.transactions.run,
            "latency": self._create_latency_poller().run,
            "mirror": self._watch_flows,
        }
        for name, run in checks.items():
            tasks.create_task(supervise_watch(name, run, self.publisher), name=name)

    def refresh(self) -> None:
        """Poll everything immediately, including what was denied."""
        self.pool.gate.forget_refusals()
        for source in self.sources:
            source.refresh()
        for loop in self._loops:
            loop.refresh()

    def set_pace(self, pace: float) -> None:
        """Multiply every polling period by `pace`. A value of 1 restores the defaults."""
        self.poll.set_pace(pace)
        self.groups.pace = self.transactions.pace = pace
        if self.connectors is not None:
            self.connectors.set_pace(pace)
        if self.zookeeper is not None:
            self.zookeeper.pace(pace)

    def heard_at(self) -> float | None:
        """Return the `time.monotonic()` of the last response from a source of broker and partition metadata.

        The result is None if there has been no response yet.
        """
        authoritative = [
            source
            for source in self.sources
            if source is not self.zookeeper or self._is_zookeeper_authoritative
        ]
        return max(
            (timestamp for source in authoritative if (timestamp := source.heard_at()) is not None),
            default=None,
        )

    @property
    def _is_zookeeper_authoritative(self) -> bool:
        """Return whether ZooKeeper holds the metadata, as far as is known. Once a migration starts, it has at
        most a copy.
        """
        return self.zookeeper_in_use is not None and self.poll.state.mode in (Mode.ZOOKEEPER, Mode.UNKNOWN)

    @property
    def zookeeper_in_use(self) -> ZooKeeperSource | None:
        """Return the ZooKeeper source, unless the brokers have left ZooKeeper."""
        return None if self.zookeeper is None or self.zookeeper.is_deserted else self.zookeeper

    def last_error(self) -> str | None:
        """Return a message that explains why the cluster cannot be read, or None while any source works."""
        error = self.poll.last_error()
        if isinstance(error, WrongClusterError):
            return with_advice(error)
        if (zookeeper := self.zookeeper_in_use) is None:
            return None if error is None else with_advice(error)
        zookeeper_error = zookeeper.last_error()
        if isinstance(error, ZooKeeperConnectError) and (
            zookeeper_error or error.step is ConnectStep.PERMISSION
        ):
            return with_advice(error)  # the brokers are looked up in ZooKeeper, so this is one failure
        if zookeeper_error is None:
            return None
        return zookeeper_error if error is None else f"{with_advice(error)}; {zookeeper_error}"

    def login_wait_s(self) -> float:
        """Return the seconds until failed authentication is retried.

        The result is 0 if authentication has not failed, and infinite if only `retry_now` triggers a retry.
        """
        return self.pool.login_wait_s

    def retry_now(self) -> None:
        """Retry all of this cluster's connections immediately, even after failed authentication."""
        # Only this cluster's addresses: a process may serve many clusters, whose rejected credentials stay on hold.
        metrics = {
            **self.target.metrics_urls_for(self.publisher.snapshot().hosts),
            **self.target.metrics_urls,
        }
        urls = filter(None, (self.target.schema_registry, *metrics.values()))
        addresses = parse_web_addresses(urls, "must be an http or https URL")
        login_gate.retry_logins_now((*self.target.connect, *addresses))
        for pool in {self.pool, self.controllers}:
            pool.retry_now()

    async def switch_to_replacement(self) -> bool:
        """Switch to the cluster that has taken over the bootstrap address. Return False if there is none.

        Changes are locked, because the profile and the user's intentions were about the previous cluster.
        """
        if (
            not isinstance(self.poll.last_error(), WrongClusterError)
            or not self.poll.brokers.switch_to_replacement()
        ):
            return False
        self.lock.lock()
        self.poll.refresh()
        return True

    def period_s(self) -> float:
        """Return the interval between broker polls or, while only ZooKeeper responds, between its reads."""
        zookeeper = self.zookeeper_in_use
        if zookeeper is not None and zookeeper.last_error() is None and self.poll.last_error() is not None:
            return max(self.poll.period_s(), zookeeper.READ_INTERVAL_S)
        return self.poll.period_s()

    async def close(self) -> None:
        """Restore temporary log levels and close every connection. Closing takes well under a second."""
        if "log_level_timers" in vars(self):
            await self.log_level_timers.finish()
        await asyncio.gather(self.pool.close(), self.poll.zookeeper_witness.close())
        if self.controllers is not self.pool:
            await self.controllers.close()


async def _run_source[Maker: SnapshotPublisher](cluster: LiveCluster[Maker], source: ClusterSource) -> None:
    """Run a source under supervision, first waiting briefly for the brokers' cluster ID so that it can be verified."""
    target = cluster.target
    if source is not cluster.poll and target.bootstrap_servers and not target.expect_cluster_id:
        with suppress(TimeoutError):
            async with network_timeout(QUICK_TIMEOUT_S, cluster.pool.network):
                await cluster.poll.brokers.first_round.wait()
    await supervise(source, cluster.publisher)


def require_one_cluster(poll: PollSource, zookeeper: ZooKeeperSource | None) -> None:
    """Raise WrongClusterError if the brokers, a configured controller or ZooKeeper belong to another cluster."""
    if isinstance(error := poll.last_error(), WrongClusterError):
        raise error
    for address, message in poll.controller.foreign.items():
        raise WrongClusterError(f"{address}: {message}").with_cause(FailureKind.WRONG_CLUSTER)
    if zookeeper is not None and (mismatch := zookeeper.wrong_cluster()):
        raise WrongClusterError(mismatch).with_cause(FailureKind.WRONG_CLUSTER)


def make_cluster[Maker: SnapshotPublisher = StatePublisher](
    target: ConnectionConfig,
    publisher: Maker | None = None,
    *,
    with_log_dirs: bool = True,
    with_rates: bool = True,
    with_settings: bool = True,
    counts_hidden: bool = False,
    ahead: HeadStart | None = None,
    follows_replacement: bool = False,
    scope: Scope = LIVE,
    role: Role = Role.COMMAND,
) -> LiveCluster[Maker]:
    """Create a cluster's connection pools and metadata sources, without connecting.

    With `follows_replacement`, it switches to another cluster that takes over the bootstrap address. That is
    only for unattended callers that change nothing. `role` selects the rules for requests that can block on ZooKeeper.
    See `PollSource` for the other options. Raises ConfigError if a file or value is invalid.
    """
    publisher = publisher or cast("Maker", _create_state_publisher())
    publisher.set_limits(target.limits)
    brokers = create_broker_lookup(target, ahead.pool if ahead else None)
    pool = brokers.pool
    pool.guard.policy.role = role  # The pool of a head start is older than the cluster.
    controllers = _controller_pool(target, pool)
    poll = PollSource(
        target,
        pool,
        controllers,
        publisher.snapshot,
        on_rates=publisher.take_rates,
        find_brokers=brokers.find,
        with_log_dirs=with_log_dirs,
        with_rates=with_rates,
        with_settings=with_settings,
        counts_hidden=counts_hidden,
        ahead=ahead,
        scope=scope,
        config_readers=brokers.config_readers,
    )
    poll.state.follows_replacement = follows_replacement
    return _with_other_sources(poll, brokers, publisher, knows_sizes=with_log_dirs)


def _with_other_sources[Maker: SnapshotPublisher](
    poll: PollSource, brokers: BrokerLookup, publisher: Maker, *, knows_sizes: bool
) -> LiveCluster[Maker]:
    """Return the cluster with the polling source, and with ZooKeeper and the metadata log if they are configured."""
    target = poll.state.target
    access = brokers.zookeeper
    zookeeper = None if access is None else access.source(lambda: poll.state.expected_cluster_id)
    brokers.config_readers.source = zookeeper
    if zookeeper is not None:
        poll.add_zookeeper_checks(zookeeper)
    log = _create_metadata_log_source(poll) if target.live_log else None
    sources: list[ClusterSource] = [source for source in (log, zookeeper, poll) if source is not None]
    return LiveCluster(
        target=target,
        pool=brokers.pool,
        controllers=poll.state.controllers,
        poll=poll,
        publisher=publisher,
        zookeeper=zookeeper,
        sources=sources,
        knows_sizes=knows_sizes,
    )


def _controller_pool(target: ConnectionConfig, brokers: BrokerPool) -> BrokerPool:
    """Return the brokers' pool, or a separate one if the controllers have their own security settings."""
    security = target.security_for_controllers()
    if security is None:
        return brokers
    return BrokerPool(
        (),
        connector=brokers.opener_for(security),
        identity=brokers.identity,
        connect_timeout_s=target.timeout_s,
        network=brokers.network,
        gate=brokers.gate,
    )


def _create_state_publisher() -> StatePublisher:
    return StatePublisher()


def _create_metadata_log_source(poll: PollSource) -> MetadataLogSource:
    return MetadataLogSource(poll.state)
