"""Provides the polling source, which runs all pollers of one cluster concurrently."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping
from functools import cached_property
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.config_readers import ConfigReaders
from ktui.adapters.live.config_source_poller import ConfigSourcePoller
from ktui.adapters.polling.advertised import AdvertisedPoller
from ktui.adapters.polling.brokers import BrokersPoller
from ktui.adapters.polling.certificates import CertificatesPoller
from ktui.adapters.polling.controller import ControllerPoller
from ktui.adapters.polling.cut_off import CutOffPoller
from ktui.adapters.polling.defaults import DefaultsPoller
from ktui.adapters.polling.disks import DisksPoller
from ktui.adapters.polling.each_controller import EachControllerPoller
from ktui.adapters.polling.eligible_leaders import EligibleLeadersPoller
from ktui.adapters.polling.head_start import HeadStart
from ktui.adapters.polling.internal_topics import InternalTopicsPoller
from ktui.adapters.polling.liveness import LivenessPoller
from ktui.adapters.polling.log_coverage import LogCoverage
from ktui.adapters.polling.mismatches import MismatchPoller
from ktui.adapters.polling.missing_listeners import MissingListenerPoller
from ktui.adapters.polling.mode_and_log_dirs import LogDirsPoller, ModePoller, ReassignmentsPoller
from ktui.adapters.polling.named_topics import NamedTopicsPoller
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.polling.scope import LIVE, Scope
from ktui.adapters.polling.settings import SettingsPoller
from ktui.adapters.polling.shared_addresses import SharedAddressPoller
from ktui.adapters.polling.stale_views import StaleViewPoller
from ktui.adapters.polling.throttles import ThrottlesPoller
from ktui.adapters.polling.topics import TopicsPoller, VisibleTopicsPoller
from ktui.adapters.polling.topics_first import TopicsFirst
from ktui.adapters.polling.wrong_addresses import WrongAddressPoller
from ktui.adapters.polling.zookeeper_witness import ZooKeeperWitnessPoller
lazy from ktui.adapters.live.ensemble_poller import EnsemblePoller
lazy from ktui.adapters.rates.sampling.broker_counters import MetricsPoller
lazy from ktui.adapters.rates.sampling.idle_poller import IdleTopicsPoller
lazy from ktui.adapters.rates.sampling.poller import RatesPoller
lazy from ktui.adapters.rates.snapshot import RatesSnapshot
lazy from ktui.adapters.zookeeper.source import ZooKeeperSource

type FindBrokers = Callable[[], Awaitable[tuple[Address, ...]]]
"""A function that finds bootstrap addresses when none were given."""
BROKER_STARTUP_GRACE_S: Final = 3.0
"""The delay before a new broker is polled again, because it is reported as up just before it accepts connections."""
_STALL_FRACTION: Final = 0.25
"""The part of the timeout after which a change may be waiting for a controller."""
MIN_PACE: Final = 0.25
MAX_PACE: Final = 60.0


class PollSource:
    """A metadata source that polls brokers and controllers.

    `run` ends only when it is cancelled. An unreachable cluster is reported as a read failure.
    """

    name = SourceName.POLL
    _metrics: MetricsPoller | None = None
    config_source: ConfigSourcePoller | None = None

    def __init__(
        self,
        target: ConnectionConfig,
        pool: BrokerPool,
        controllers: BrokerPool,
        snapshot: Callable[[], ClusterSnapshot] = ClusterSnapshot,
        *,
        on_rates: Callable[[RatesSnapshot], None] = lambda view: None,
        find_brokers: FindBrokers | None = None,
        with_log_dirs: bool = True,
        with_rates: bool = True,
        with_settings: bool = True,
        counts_hidden: bool = False,
        ahead: HeadStart | None = None,
        scope: Scope = LIVE,
        config_readers: ConfigReaders | None = None,
    ) -> None:
        """Without `with_settings`, read only the configs needed for severity. `TopicsPoller` takes `counts_hidden`.

        `config_readers` is the pool's source of ZooKeeper-mode topic configs.
        """
        self._find_brokers = find_brokers
        self._find_error: AdapterError | None = None
        log = LogCoverage(is_wanted=target.live_log, on_change=self._on_log_change)
        self.state = PollState(target, pool, controllers, sink=lambda events: None, log=log, scope=scope)
        self.settings = SettingsPoller(self.state, is_thorough=with_settings)
        self._under_replicated: frozenset[str] = frozenset()
        self.topics = self._create_topics_poller(
            ahead, with_settings=with_settings, counts_hidden=counts_hidden
        )
        self.each_controller = EachControllerPoller(self.state)
        self.cut_off = CutOffPoller(self.state)
        self.kind = ModePoller(self.state, self.settings.on_releases, snapshot=snapshot)
        self.controller = self._create_controller_poller(config_readers)
        self.brokers = self._create_brokers_poller(snapshot)
        self.liveness = LivenessPoller(self.state, self.brokers.hurry)
        self.advertised = AdvertisedPoller(self.state, self.kind, self.last_error)
        self.mismatches = MismatchPoller(self.state)
        self.moving = ReassignmentsPoller(
            self.state, snapshot, is_resting=lambda: scope.follows_changes and self.topics.is_resting
        )
        self.state.on_rest_end = self._on_rest_end
        self._snapshot = snapshot
        self._on_rates = on_rates
        self._select_pollers(
            with_settings=with_settings,
            with_log_dirs=with_log_dirs,
            with_rates=with_rates,
            counts_hidden=counts_hidden,
        )
        if config_readers is not None:
            self._add_config_source(config_readers)

    def _select_pollers(
        self, *, with_settings: bool, with_log_dirs: bool, with_rates: bool, counts_hidden: bool
    ) -> None:
        """Create the remaining pollers, and list those that the options need."""
        self.log_dirs = LogDirsPoller(self.state, self.rates.record_log_sizes if with_rates else None)
        self.visible = VisibleTopicsPoller(self.state, self.topics)
        self._pollers: list[Poller] = [
            self.brokers, self.kind, self.controller, self.each_controller, self.topics, self.visible, self.settings,
            self.moving, self.advertised, self.mismatches, self.liveness,
        ]  # fmt: skip
        if with_settings:
            self._pollers.append(EligibleLeadersPoller(self.state, self._snapshot))
        self._add_slow_pollers(with_log_dirs=with_log_dirs, counts_hidden=counts_hidden)
        if with_rates:
            self._add_rate_pollers()
        if not self.state.scope.has_health:
            self._drop_health_pollers()

    def _create_controller_poller(self, readers: ConfigReaders | None) -> ControllerPoller:
        if readers is None:
            return ControllerPoller(self.state, self._on_quorum)
        return ControllerPoller(
            self.state,
            self._on_quorum,
            read_znode=lambda: readers.get().controller_znode(self.state.any_broker()),
            modes_read=self.kind.first_round,
        )

    def _create_brokers_poller(self, snapshot: Callable[[], ClusterSnapshot]) -> BrokersPoller:
        if not self.state.scope.follows_changes:
            return BrokersPoller(self.state, self._on_brokers, snapshot)
        return BrokersPoller(
            self.state,
            self._on_brokers,
            snapshot,
            before_report=TopicsFirst(self.state, self.topics).wait,
            next_header=self.topics.next_header,
        )

    def _create_topics_poller(
        self, ahead: HeadStart | None, *, with_settings: bool, counts_hidden: bool
    ) -> TopicsPoller:
        if self.state.scope.topics is None:
            first = ahead.topics if ahead else None
            poller = TopicsPoller(
                self.state,
                self.on_names,
                first,
                names_come_first=not with_settings,
                counts_hidden=counts_hidden,
            )
        else:
            poller = NamedTopicsPoller(self.state, self.on_names)
        poller.repeats = self.state.scope.follows_changes
        return poller

    def _drop_health_pollers(self) -> None:
        """Keep only the pollers that find the brokers and topics, and verify that they belong to one cluster."""
        self._pollers = [self.brokers, self.kind, self.topics, self.mismatches]
        self.brokers.repeats = self.kind.repeats = False
        if self.state.target.bootstrap_controllers:
            self._pollers.append(self.controller)

    def _add_slow_pollers(self, *, with_log_dirs: bool, counts_hidden: bool) -> None:
        """Create the pollers for slowly changing data, such as certificates and disks, and enable those that
        are needed.
        """
        self.certificates = CertificatesPoller(self.state)
        pool = self.state.pool
        controllers = self.state.controllers
        if any(broker_pool.security.protocol.has_tls for broker_pool in (pool, controllers)):
            self._pollers.append(self.certificates)
        self.throttles = ThrottlesPoller(self.state, (self.moving, self.topics), self._topic_names)
        self.disks = DisksPoller(self.state)
        self.internal_topics = InternalTopicsPoller(self.state, self._snapshot)
        self._pollers.append(self.internal_topics)
        if with_log_dirs or counts_hidden:
            self._pollers += [self.throttles, self.log_dirs if with_log_dirs else self.disks]
        if with_log_dirs and counts_hidden:
            self.topics.hidden.listings_read = self.log_dirs.first_round
        self.stale_views = StaleViewPoller(
            self.state, self._snapshot, self.cut_off, self._hurry_after_stale_view
        )
        if self.state.scope.follows_changes:
            self._pollers += [self.cut_off, self.stale_views, self.controller.roles]
        self._pollers += [DefaultsPoller(self.state)] if self.state.target.live_log else []
        self.cross_checks: list[Poller] = []
        self.zookeeper_witness = ZooKeeperWitnessPoller(self.state, self._snapshot)
        self._add_cross_check(SharedAddressPoller(self.state))
        self.missing_listeners = MissingListenerPoller(self.state, self._snapshot)
        self._add_cross_check(self.missing_listeners)

    def _hurry_after_stale_view(self) -> None:
        for poller in (self.brokers, self.controller, self.topics):
            poller.hurry()

    async def read_again(self) -> bool:
        """Repeat the reads that a stale broker may have served. The reassignments need the controller first.

        Return whether the brokers and topics were replaced.
        """
        for pollers in ((self.brokers, self.controller, self.topics), (self.moving,)):
            await asyncio.gather(*(poller.poll_again() for poller in pollers if poller in self._pollers))
        return not (self.brokers.last_poll_failed or self.topics.last_poll_failed)

    def _add_cross_check(self, poller: Poller) -> None:
        """Add a poller that compares nodes. A command that reads once runs it only through `cross_check`."""
        self.cross_checks.append(poller)
        if self.state.scope.follows_changes and self.state.scope.has_health:
            self._pollers.append(poller)

    def _add_config_source(self, readers: ConfigReaders) -> None:
        """Follow the pool's source of ZooKeeper-mode topic configs."""
        self.zookeeper_witness.policy = readers.policy
        self.zookeeper_witness.is_route_lost = readers.is_given_route_lost
        self.config_source = ConfigSourcePoller(self.state, readers, self.settings, self.topics)
        if self.state.scope.follows_changes and self.state.scope.has_health:
            self._pollers.append(self.config_source)

    def add_zookeeper_checks(self, zookeeper: ZooKeeperSource) -> None:
        """Add the checks that need ZooKeeper's address. Call this before `run`."""
        self.zookeeper_witness.reports_no_quorum = zookeeper.reports_no_quorum
        self.zookeeper_witness.has_stopped = zookeeper.has_stopped
        if isinstance(self.topics, NamedTopicsPoller):
            self.zookeeper_witness.list_topics = self.topics.fetch_all_names
        self.state.pool.guard.read_registrations = lambda: self.zookeeper_witness.registrations(
            zookeeper.registrations
        )
        self._add_cross_check(self.zookeeper_witness)
        if len(zookeeper.ensemble.addresses) > 1:
            self._add_cross_check(EnsemblePoller(self.state, zookeeper))

    async def cross_check(self) -> None:
        """Run the pollers that compare nodes once. They report their results as faults."""
        await asyncio.gather(*(poller.poll() for poller in self.cross_checks))

    def on_names(self, fresh: Collection[str], removed: Collection[str], short: Collection[str]) -> None:
        """Pass changed topic names to the settings poller, and poll the brokers at once if more topics are
        under-replicated.

        Newly under-replicated topics usually mean that a broker is down, or that a reassignment has begun.
        """
        if not self.state.scope.has_health:
            return
        before = self._under_replicated
        self._under_replicated = frozenset(short)
        if self._under_replicated - before:
            self.brokers.hurry()
            if self.state.scope.follows_changes:
                self.moving.hurry()
        if self.config_source is not None:
            self.config_source.on_deleted(removed)
        self.settings.on_names(fresh, removed, short)

    def _topic_names(self) -> Collection[str]:
        """Return the polled topic names, or those in the snapshot if a better source supplies the topics."""
        return self.topics.names or [topic.name for topic in self._snapshot().topics]

    @cached_property
    def rates(self) -> RatesPoller:
        """Return the rates poller. It is created on first use, so that commands without rates avoid its imports."""
        return RatesPoller(
            self.state,
            self._snapshot,
            on_view=self._on_rates,
            on_stale_leaders=self.topics.hurry,
            refresh_sizes=lambda: self.log_dirs.hurry(),
            are_sizes_due=lambda: self.log_dirs.is_due,
        )

    def _add_rate_pollers(self) -> None:
        """Enable the pollers for throughput, idle topics and, if configured, broker metrics."""
        self._pollers += [self.rates, IdleTopicsPoller(self.rates), WrongAddressPoller(self.state)]
        self.enable_metrics()

    def enable_metrics(self) -> MetricsPoller | None:
        """Return the poller of the brokers' metrics, or None without any URLs. Call this before `run`."""
        if self._metrics is None and self.state.target.has_metrics:
            self._metrics = MetricsPoller(self.state, self.rates.store.exact, self._snapshot)
            self._pollers.append(self._metrics)
        return self._metrics

    async def run(self, sink: EventSink) -> None:
        """Find the bootstrap addresses if necessary, then run every poller until cancelled."""
        self.state.sink = sink
        if self.state.target.bootstrap_controllers:
            self.state.mode = Mode.KRAFT
        if self._find_brokers is not None and self.state.heard_at is None:
            self.state.pool.set_bootstrap(await self._find_bootstrap_addresses(self._find_brokers))
        async with asyncio.TaskGroup() as group:
            with self.state.pool.starting():
                for poller in self._pollers:
                    group.create_task(poller.run(), name=f"ask for {poller.what}")
                if not self.state.target.live_log:
                    await self.topics.first_round.wait()
            if self.state.scope.explains_stalls and self.controller not in self._pollers:
                await self.kind.first_round.wait()
                await asyncio.sleep(self.state.target.timeout_s * _STALL_FRACTION)
                group.create_task(self.controller.run(), name=f"ask for {self.controller.what}")

    async def first_round(self) -> None:
        """Wait until every poller has succeeded or failed once, and every topic's settings have been requested."""
        first = [self.brokers, self.kind, self.topics, self.controller, self.mismatches]
        await asyncio.gather(*(poller.first_round.wait() for poller in first if poller in self._pollers))
        if self.state.scope.has_health:
            await self._first_health_round()
        self.mismatches.report()

    async def _first_health_round(self) -> None:
        await asyncio.gather(
            self.settings.all_requested.wait(),
            self.moving.first_round.wait(),
            self.controller.is_decided.wait(),
        )
        if self.each_controller.is_quorum_unhealthy:
            await self.each_controller.first_round.wait()
        await self.controller.roles.poll()
        if self.certificates in self._pollers:
            await self.certificates.poll()
        if self.throttles in self._pollers:
            await self.throttles.first_round.wait()
        for poller in (self.log_dirs, self.disks):
            if poller in self._pollers:
                await poller.first_round.wait()
        if self.log_dirs in self._pollers and not self.topics.is_covered:
            await self.topics.hidden.recheck(self.topics.names, self.topics.bytes)

    def pending_reads(self) -> Mapping[tuple[str, str], str]:
        """Return the reads that the first poll cycle has not finished.

        Each key is the `what` and `where` of a read failure, and each value is text that says how much is left.
        """
        pending: dict[tuple[str, str], str] = {}
        for poller in (self.brokers, self.kind, self.topics, self.moving, self.log_dirs):
            if poller in self._pollers and not poller.first_round.is_set():
                pending[poller.what, poller.where] = ""
        if not self.state.scope.has_health:
            return pending
        if not self.controller.is_decided.is_set():
            pending[self.controller.what, self.controller.where] = ""
        if self.topics.first_round.is_set() and not self.settings.all_requested.is_set():
            pending[self.settings.what, "topics"] = f" with {self.settings.left:,} topics left"
        return pending

    async def _find_bootstrap_addresses(self, find: FindBrokers) -> tuple[Address, ...]:
        """Look up the bootstrap addresses, and remember any error for `last_error`."""
        try:
            addresses = await find()
        except AdapterError as error:
            self._find_error = error
            raise
        self._find_error = None
        return addresses

    def set_visible_topics(self, topics: Collection[str]) -> None:
        """Set the topics that are on screen, and poll them immediately unless they changed without the user."""
        self.state.watched = frozenset(topics)
        if not self.state.is_resting:  # The Overview's busiest topics can change every second.
            self.visible.hurry()

    def refresh(self) -> None:
        """Run every poller immediately."""
        self.settings.refresh_all()
        for poller in self._pollers:
            poller.hurry()

    def report_all(self) -> None:
        """Discard the cached responses and poll again, so that the full state is reported."""
        self.topics.forget()
        self.visible.forget()
        self.controller.forget()
        self.refresh()

    def set_pace(self, pace: float) -> None:
        """Multiply every polling period by `pace`."""
        self.state.pace = min(max(pace, MIN_PACE), MAX_PACE)
        self.refresh()

    def heard_at(self) -> float | None:
        """Return the `time.monotonic()` of the last response, or None if there has been none."""
        return self.state.heard_at

    def last_error(self) -> AdapterError | None:
        """Return the error that makes the cluster unreachable, or None if it is reachable."""
        return self._find_error or self.brokers.last_error

    def period_s(self) -> float:
        """Return the interval between broker polls, in seconds."""
        return self.brokers.period_s() * self.state.pace

    def _on_quorum(self, response: QuorumResponse | None) -> None:
        self.each_controller.learn(response)
        self.cut_off.learn(response)
        self.controller.roles.on_quorum(None if response is None else response.quorum)

    def _on_rest_end(self) -> None:
        """Cut short the longer pauses of the rest."""
        self.topics.hurry()
        self.moving.hurry()

    def _on_log_change(self) -> None:
        """Poll topics, settings and reassignments at once when the metadata log starts or stops covering them."""
        if self.state.log.covers:
            self.topics.forget()
        for poller in (self.topics, self.settings, self.visible, self.moving):
            poller.hurry()

    def _on_brokers(self, were_known: bool) -> None:
        """Poll everything that may have changed along with the set of brokers.

        The first list of brokers repeats neither the topics nor a first poll that is still running.
        """
        for poller in (self.controller, self.kind, self.log_dirs):
            if were_known or poller.first_round.is_set():
                poller.hurry()
        if were_known:
            self.topics.hurry()
        if self.state.fault_locations(self.advertised.what):
            self.advertised.hurry()
        asyncio.get_running_loop().call_later(BROKER_STARTUP_GRACE_S, self._retry_failed_pollers)

    def _retry_failed_pollers(self) -> None:
        """Poll versions and log directories again if they failed.

        Otherwise a restarted broker that was queried too early would count as unresponsive until the next
        cycle.
        """
        for poller in (self.kind, self.log_dirs):
            if self.state.fault_locations(poller.what):
                poller.hurry()
