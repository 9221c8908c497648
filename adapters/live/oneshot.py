"""Reads a complete cluster snapshot for one-shot commands, using the same sources as the console."""

import asyncio
import time
from collections.abc import AsyncIterator, Collection, Container, Iterable, Mapping
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from enum import Flag, auto
from typing import Any, Final

from ktui.adapters.client.confirmation.confirm import read_confirmed
from ktui.adapters.client.confirmation.model import Confirmation
from ktui.adapters.client.connections.blocking.persistence import has_persistent_state
from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.cluster_options import cluster_options
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.cluster.misreported_brokers import (
    absent_brokers,
    brokers_without_listener,
    possibly_fenced_brokers,
)
from ktui.adapters.cluster.model import (
    CUT_OFF_FAULT,
    HUNG,
    INTERNAL_TOPIC,
    MIN_ISR,
    NEVER_REACHED,
    VERSIONS,
    BrokerState,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)
from ktui.adapters.cluster.problems.brokers import check_cluster_mismatch
from ktui.adapters.cluster.problems.node_states import without_down_controller
from ktui.adapters.cluster.served_topics import ServedTopics
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    FailureKind,
    NoResponseError,
    WrongClusterError,
)
from ktui.adapters.common.suggestions import naming_cluster
from ktui.adapters.live.connect import LiveCluster, make_cluster, require_one_cluster
from ktui.adapters.live.metadata_notes import METADATA_NOTES
from ktui.adapters.live.snapshot_publisher import SnapshotPublisher
from ktui.adapters.polling.eligible_leaders import EligibleLeadersPoller
from ktui.adapters.polling.head_start import HeadStart
from ktui.adapters.polling.named_topics import NamedTopicsPoller
from ktui.adapters.polling.scope import LIVE, WHOLE_CLUSTER, Scope
lazy from ktui.adapters.changes.executor import ChangeExecutor
lazy from ktui.adapters.changes.log_level_timers import LogLevelTimers
lazy from ktui.adapters.client.client import KafkaClient
lazy from ktui.adapters.cluster.problems.notes import check_single_replica_topics
lazy from ktui.adapters.events.timeline import Timeline
lazy from ktui.adapters.live.state_publisher import StatePublisher
lazy from ktui.adapters.polling.poller import PollState
lazy from ktui.adapters.zookeeper.source import ZooKeeperSource

GRACE_S: Final = 0.5
"""The extra time that lets a request hit its own timeout first, so that its error names the address and step."""
CHECK_INTERVAL_S: Final = 0.05
_STUCK_READ_S: Final = 3.0
"""A ZooKeeper-mode broker that takes longer to return topic configs is probably waiting for ZooKeeper."""
_MIN_ISR_TIMEOUT_S: Final = 3.0
_RESIGNATION_S: Final = 8.0
"""A leader without a majority resigns after three seconds by default, and ktui needs a few more to confirm that."""
_SHORT_COMMAND_S: Final = 60.0
"""A command that ends within this time gains nothing from a connection of its own to the controller."""
TOPICS: Final = "topics"
"""The `what` of the failure reported when the topics could not be read."""


class Need(Flag):
    """What a command needs in a snapshot, beyond the first round of polling. Each need can cost requests."""

    NOTHING = 0
    TOPICS = auto()
    """An error instead of a snapshot whose topics were not read, before any other need costs a request."""
    PARTITION_STATES = auto()
    """The topics, with the evidence of `REACHABILITY` if a broker may be dead."""
    REACHABILITY = auto()
    """The results of connecting to each broker, and of comparing the nodes."""
    INTERNAL_TOPICS = auto()
    """A fault for each internal topic that is missing and cannot be created."""
    ADVICE = auto()
    """The facts that only the next steps of problems depend on."""
    MIGRATION = auto()
    """The correct mode, even if the last broker in ZooKeeper mode is down."""
    LEADERS = auto()
    """The leaders of offline partitions, if they are elected within the timeout."""
    HEALTH = REACHABILITY | INTERNAL_TOPICS | ADVICE | MIGRATION
    """All evidence for a health check. This also dials a discovered ZooKeeper ensemble."""


class OpenCluster:
    """A cluster opened for a command. Its sources run until it is closed."""

    def __init__(
        self,
        cluster: LiveCluster[Any],
        changed: asyncio.Event,
        *,
        with_connectors: bool = False,
        for_change: bool = False,
    ) -> None:
        """Start the cluster's sources. `changed` must be set whenever there is a new cluster state."""
        self._for_change = for_change
        self._cluster = cluster
        self._publisher: SnapshotPublisher = cluster.publisher
        self._changed = changed
        self.confirmation: Confirmation | None = None
        """What other brokers made of the metadata in the first snapshot."""
        is_report = METADATA_NOTES.get() is not None and not for_change
        self._needs_confirmation = not cluster.poll.state.scope.follows_changes or (
            is_report and cluster.pool.guard.policy.role is Role.COMMAND
        )
        self._is_cross_checked = False
        if cluster.pool.guard.policy.role is not Role.STATUS:  # `status` checks the controller's address.
            cluster.poll.controller.direct_after_s = _SHORT_COMMAND_S
        self._running = asyncio.create_task(cluster.run(with_connectors=with_connectors))

    @property
    def live(self) -> LiveCluster[Any]:
        """Return the cluster with its sources, for code that the console shares."""
        return self._cluster

    @property
    def target(self) -> ConnectionConfig:
        return self._cluster.target

    @property
    def pool(self) -> BrokerPool:
        return self._cluster.pool

    @property
    def controllers(self) -> BrokerPool:
        return self._cluster.controllers

    @property
    def poll_state(self) -> PollState:
        return self._cluster.poll.state

    @property
    def zookeeper(self) -> ZooKeeperSource | None:
        return self._cluster.zookeeper

    @property
    def operator(self) -> ChangeExecutor:
        return self._cluster.operator

    @property
    def log_level_timers(self) -> LogLevelTimers:
        return self._cluster.log_level_timers

    async def snapshot(self, needs: Need = Need.NOTHING) -> ClusterSnapshot:
        """Return the latest snapshot with the needed evidence, once every poller has succeeded or failed.

        After a timeout, the snapshot is partial and its faults name the missing parts. Raises ConnectError if
        neither a broker nor ZooKeeper is reachable, WrongClusterError if an address leads to another cluster, and
        NoResponseError if not even the brokers are known by the timeout.
        """
        if Need.HEALTH in needs:
            return await self._health_snapshot(needs)
        return await self.extend(await self._polled_snapshot(), needs)

    async def extend(
        self, snapshot: ClusterSnapshot, needs: Need, topics: Collection[str] = ()
    ) -> ClusterSnapshot:
        """Add evidence whose need has arisen after the snapshot was read. `topics` limits `Need.LEADERS`.

        Raises NoResponseError if the topics are needed and were not read.
        """
        if needs & (Need.TOPICS | Need.PARTITION_STATES):
            require_topics(snapshot)
        if Need.PARTITION_STATES in needs and _may_hide_dead_broker(snapshot):
            needs |= Need.REACHABILITY
        if Need.REACHABILITY in needs:
            snapshot = await self._with_reachability(snapshot)
        if Need.LEADERS in needs:
            snapshot = await self._with_elected_leaders(snapshot, topics)
        if Need.INTERNAL_TOPICS in needs:
            snapshot = await self._with_internal_topics(snapshot)
        if Need.ADVICE in needs:
            snapshot = await self._with_facts_for_advice(snapshot)
        return await self._with_migration(snapshot) if Need.MIGRATION in needs else snapshot

    async def _health_snapshot(self, needs: Need) -> ClusterSnapshot:
        """Overlap the checks with the first round of polling. Skip the later ones if no broker can be reached."""

        async def check_internal_topics_early() -> None:
            if (first := await self.preliminary_snapshot(reading)) is not None:
                await self._with_internal_topics(first)

        with (
            in_background(self._polled_snapshot()) as reading,
            in_background(check_internal_topics_early()) as early,
            in_background(self._check_ensemble(reading)) as dialling,
        ):
            snapshot = await reading
            await dialling
            snapshot = await self._with_reachability(snapshot)
            if snapshot.listener_fault is not None:
                return snapshot
            await early
        # The early check is repeated only if the confirmed topics or brokers differ.
        return await self.extend(snapshot, needs & ~(Need.REACHABILITY | Need.PARTITION_STATES))

    async def _with_facts_for_advice(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Read what decides a safe replication factor and a safe start order."""
        topics = (
            snapshot.topics.get(note.subject.topic or "") for note in check_single_replica_topics(snapshot)
        )
        names = [topic.name for topic in topics if topic is not None and topic.settings.min_isr is None]
        if names and await self.reads_configs_safely():  # A note is not worth a broker's thread.
            snapshot = await self._with_min_isr(snapshot, names)
        if snapshot.topics.health.offline and not snapshot.is_unanswered:
            snapshot = await self._with_leader_candidates(snapshot)
        return snapshot

    async def _polled_snapshot(self) -> ClusterSnapshot:
        if not self._needs_confirmation or not self.target.bootstrap_servers:
            return await self._complete_snapshot()
        self._needs_confirmation = False
        snapshot, self.confirmation = await read_confirmed(
            self.pool,
            sorted(self.poll_state.scope.topics or ()),
            self._complete_snapshot,
            reread=self._poll_again,
            timeout_s=self.target.timeout_s,
        )
        if self.confirmation is None or not self.poll_state.scope.has_health:
            return snapshot
        await self._cluster.poll.stale_views.follow(self.confirmation)
        if self._cluster.poll.stale_views.uninformed:
            return await self._poll_again()
        return self._with_newest_faults(snapshot, {CUT_OFF_FAULT, HUNG})

    def _note_doubts(self) -> None:
        """Hand the running command the doubts about its report. A plan has them among its warnings."""
        if (notes := METADATA_NOTES.get()) is None or self.confirmation is None or self._for_change:
            return
        snapshot = self._publisher.snapshot()
        view = self.confirmation.view
        topics = sorted(view.topics.keys() & (self.poll_state.scope.topics or ()))
        has_fault = any(fault.what == CUT_OFF_FAULT for fault in snapshot.faults)
        with naming_cluster(cluster_options(self.target)):
            notes.take(self.target, self.confirmation, topics, names_stale=not has_fault)

    async def confirmed_snapshot(self) -> ClusterSnapshot:
        """Return `snapshot`, compared among brokers now. When following changes, a poller would do that only later."""
        self._needs_confirmation = True
        snapshot = await self.snapshot()
        listeners = self._cluster.poll.missing_listeners
        await listeners.poll()  # Until then, a broker that lacks ktui's listener looks stopped.
        return self._with_newest_faults(snapshot, {listeners.what})

    async def _poll_again(self) -> ClusterSnapshot:
        """Replace the topics and brokers that a stale broker has reported, once the pool avoids that broker."""
        try:
            async with network_timeout(self.target.timeout_s + GRACE_S, self.pool.network):
                is_replaced = await self._cluster.poll.read_again()
        except TimeoutError:
            is_replaced = False
        if not is_replaced:
            return self._mark_partial(self.newest())
        snapshot = await self._complete_snapshot()
        # The differences from the stale view were found just now, but may be much older.
        brokers = tuple(replace(broker, since=None) for broker in snapshot.brokers)
        return replace(snapshot, brokers=brokers, problem_since={})

    async def _complete_snapshot(self) -> ClusterSnapshot:
        has_timed_out = False
        first_round = asyncio.create_task(self._cluster.poll.first_round())
        try:
            async with network_timeout(self.target.timeout_s + GRACE_S, self.pool.network):
                while not ((first_round.done() or self._has_only_zookeeper()) and self._is_complete()):
                    self._raise_if_failed()
                    await self._wait_for_change(first_round)
        except TimeoutError:
            self._publisher.flush()  # a hanging request holds back the events of the others
            self._raise_if_failed()
            if not self._publisher.snapshot().brokers_loaded:
                error = NoResponseError(f"no complete response within {self.target.timeout_s:g} s")
                raise self._cluster.poll.last_error() or error from None
            has_timed_out = True
        finally:
            first_round.cancel()
        self._publisher.flush()
        self._raise_if_wrong_cluster()
        snapshot = self._publisher.snapshot()
        settings = self._cluster.poll.settings
        lacks_settings = snapshot.topics.health.unjudged > 0 and (
            settings.has_failed or settings.has_withheld_topics
        )
        return self._mark_partial(snapshot) if has_timed_out or lacks_settings else snapshot

    async def preliminary_snapshot(self, complete: asyncio.Future[ClusterSnapshot]) -> ClusterSnapshot | None:
        """Return a snapshot with the brokers and the scope's topics, to start reads that overlap the health checks.

        Return None near the cluster, where that saves nothing. In ZooKeeper mode, a read that has to be repeated
        could block one more broker, so the result is None too.
        """
        with in_background(self.poll_state.is_oriented.wait()) as oriented:
            await asyncio.wait((complete, oriented), return_when=asyncio.FIRST_COMPLETED)
        snapshot = self.newest()
        return snapshot if snapshot.mode is Mode.KRAFT and self.pool.pipelines_reads else None

    async def _with_reachability(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Return the snapshot corrected by direct connection attempts to the brokers.

        A fault is added if no advertised address is reachable. Brokers that fail two requests are marked as silent.
        One that refuses connections may refuse only ktui, so it counts as missing only if the metadata is frozen.
        """
        if (fault := await self._listener_fault()) is not None:
            return (
                snapshot if snapshot.listener_fault else replace(snapshot, faults=(fault, *snapshot.faults))
            )
        if not self._is_cross_checked:
            snapshot = await self._with_cross_checks(await self._with_cut_off_brokers(snapshot))
            self._is_cross_checked = self.poll_state.scope.follows_changes  # The pollers then keep checking.
        refusing = await self._cluster.poll.kind.find_refusing_brokers()
        snapshot = await self._with_lost_quorum(snapshot, refusing)
        dead = refusing if refusing and await self._is_metadata_frozen(snapshot) else frozenset()
        if not dead and not snapshot.is_metadata_frozen and await self._has_broker_left(snapshot, refusing):
            snapshot = await self._poll_again()  # Its partitions have new leaders by now.
        # Without a quorum, the broker poller marks dead brokers too, and they are then no longer probed above.
        dead |= _missing_brokers(self.newest()) - _missing_brokers(snapshot)
        failed = {fault.broker for fault in snapshot.faults if fault.what == VERSIONS} - dead
        suspects = [broker.id for broker in snapshot.brokers if broker.id in failed]
        silent = await self._cluster.poll.liveness.confirm(suspects) if suspects else {}
        dead |= possibly_fenced_brokers(snapshot).intersection(silent)
        if (source := self._cluster.poll.config_source) is not None:
            snapshot = source.with_outage(snapshot)
        corrected = _with_probe_results(self._with_newest_faults(snapshot, {NEVER_REACHED}), dead, silent)
        if not corrected.topics.health.unjudged:
            return corrected
        # Kafka still reports these topics as in sync, although a broker is dead.
        return await self._with_min_isr(
            corrected, [topic.name for topic in corrected.topics if topic.health.unjudged]
        )

    async def _with_lost_quorum(
        self, snapshot: ClusterSnapshot, refusing: Collection[int]
    ) -> ClusterSnapshot:
        """If the combined nodes that refuse connections leave no majority, wait for the quorum's leader to resign."""
        voters = () if snapshot.quorum is None or snapshot.has_no_controller else snapshot.quorum.voters
        is_doomed = bool(voters) and 2 * sum(voter.id in refusing for voter in voters) >= len(voters)
        if is_doomed and not self.poll_state.scope.follows_changes:
            with suppress(TimeoutError):
                async with network_timeout(min(_RESIGNATION_S, self.target.timeout_s), self.pool.network):
                    while not self.newest().has_no_controller:
                        await asyncio.sleep(GRACE_S)
                        await self._cluster.poll.controller.poll_again()
                return await self._poll_again()
        return snapshot

    async def _with_migration(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Correct the mode if the last broker in ZooKeeper mode may be down. Only the controller then knows."""
        endpoint = None if snapshot.controller is None else snapshot.controller.endpoint
        may_migrate = snapshot.mode is Mode.KRAFT and (snapshot.metadata_version or "").startswith("3.")
        lacks_broker = any(broker.state is not BrokerState.UP for broker in snapshot.brokers)
        if (
            endpoint
            and may_migrate
            and lacks_broker
            and await self._cluster.poll.controller.is_migrating(endpoint)
        ):
            return replace(snapshot, mode=Mode.MIGRATING)
        return snapshot

    async def _check_ensemble(self, complete: asyncio.Future[ClusterSnapshot]) -> None:
        """Dial the discovered ZooKeeper ensemble while the snapshot is read. `_with_reachability` adds the result."""
        await self.preliminary_snapshot(complete)
        if self.newest().mode is Mode.UNKNOWN:
            await asyncio.wait([complete])
        if (source := self._cluster.poll.config_source) is not None:
            await source.check_ensemble(self.newest())

    @property
    def has_checked_ensemble(self) -> bool:
        source = self._cluster.poll.config_source
        return source is not None and source.has_checked_ensemble

    async def _has_broker_left(self, snapshot: ClusterSnapshot, refusing: Collection[int]) -> bool:
        """Return whether a broker has left since the snapshot, as one that refuses connections may just have."""
        if refusing:
            with suppress(TimeoutError):
                async with network_timeout(GRACE_S, self.pool.network):
                    await self._cluster.poll.brokers.poll_again()
        newest = self.newest()
        return not newest.is_unanswered and not _missing_brokers(newest) <= _missing_brokers(snapshot)

    async def _with_elected_leaders(
        self, snapshot: ClusterSnapshot, names: Collection[str]
    ) -> ClusterSnapshot:
        """Wait up to the timeout for the offline partitions of these topics, or of all topics, to get leaders."""
        offline = [
            topic.name
            for topic in snapshot.topics
            if topic.health.offline and (not names or topic.name in names)
        ]
        if not offline or snapshot.is_unanswered:
            return snapshot

        try:
            await KafkaClient(self.pool, timeout_s=self.target.timeout_s).describe_with_leaders(offline)
        except AdapterError:
            return snapshot
        return await self._poll_again()

    async def _with_leader_candidates(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Add the eligible leader replicas of offline partitions, which decide the order in which to start brokers."""
        with suppress(AdapterError):
            await EligibleLeadersPoller(self._cluster.poll.state, lambda: snapshot).poll()
        return replace(snapshot, leader_candidates=self.newest().leader_candidates)

    async def _with_cross_checks(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Add the faults that only a comparison of nodes reveals."""
        poll = self._cluster.poll
        await poll.cross_check()
        snapshot = self._with_newest_faults(snapshot, {poller.what for poller in poll.cross_checks})
        if snapshot.reported_topics is None or not brokers_without_listener(snapshot.faults):
            return snapshot
        topics = ServedTopics().follow(snapshot.reported_topics, _missing_brokers(snapshot))
        controller = self.newest().controller
        if controller is not None and snapshot.controller is None and not snapshot.has_no_controller:
            # A controller without the listener counted as down until now.
            snapshot = replace(snapshot, controller=controller, controller_reason=None)
        return replace(snapshot, topics=topics)

    def _with_newest_faults(self, snapshot: ClusterSnapshot, subjects: Container[str]) -> ClusterSnapshot:
        """Return the snapshot with its faults about these subjects brought up to date."""
        others = (fault for fault in snapshot.faults if fault.what not in subjects)
        found = (fault for fault in self.newest().faults if fault.what in subjects)
        return replace(snapshot, faults=(*others, *found))

    async def _is_metadata_frozen(self, snapshot: ClusterSnapshot) -> bool:
        """Return whether the cluster cannot notice a dead broker. If ZooKeeper is out of reach, ask a broker."""
        if snapshot.is_metadata_frozen or self.zookeeper is not None:
            return snapshot.is_metadata_frozen
        poll = self._cluster.poll
        is_working = None
        if snapshot.mode is not Mode.KRAFT and poll.config_source is not None:
            is_working = await poll.config_source.is_zookeeper_working()
        if is_working is None:
            is_working = await poll.zookeeper_witness.is_zookeeper_working()
        return is_working is False

    async def reads_configs_safely(self) -> bool:
        """Return whether a read of topic configs cannot block a broker, or the user has accepted that risk."""
        if self.poll_state.mode is Mode.KRAFT or self.target.configs_from_brokers:
            return True
        source = self._cluster.poll.config_source
        return source is None or await source.is_zookeeper_working() is True

    async def _with_min_isr(self, snapshot: ClusterSnapshot, names: Collection[str]) -> ClusterSnapshot:
        """Add the min.insync.replicas of these topics, if configs can be read."""
        settings = self._cluster.poll.settings
        if settings.has_failed or (snapshot.is_metadata_frozen and snapshot.mode is not Mode.KRAFT):
            return snapshot
        settings.on_names((), (), names)
        with suppress(TimeoutError):
            async with network_timeout(min(_MIN_ISR_TIMEOUT_S, self.target.timeout_s), self.pool.network):
                await settings.all_requested.wait()
        newest = self.newest()
        topics = newest.reported_topics or newest.topics
        return replace(
            snapshot, topics=ServedTopics().follow(topics, _missing_brokers(snapshot)), reported_topics=topics
        )

    async def _with_cut_off_brokers(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Check for brokers that have lost the controller. If there is one, the snapshot may be its stale view."""
        poll = self._cluster.poll
        if self.confirmation is None:
            with suppress(AdapterError):
                await poll.stale_views.check()
        # A broker can catch up during the next check, but the snapshot would still be its stale view.
        stale = poll.state.fault_locations(CUT_OFF_FAULT)
        await poll.cut_off.poll()
        known = {
            fault.where for fault in snapshot.faults if fault.what == CUT_OFF_FAULT and self.confirmation
        }
        if known.issuperset((*stale, *poll.state.fault_locations(CUT_OFF_FAULT))):
            return self._with_newest_faults(snapshot, {HUNG})
        return await self._poll_again()

    async def load_topics(self, names: Iterable[str]) -> ClusterSnapshot:
        """Read those of the topics that the scope left out, and return the snapshot. Raises AdapterError."""
        if isinstance(poller := self._cluster.poll.topics, NamedTopicsPoller):
            await poller.load(set(names).difference(poller.names))
        return self.newest()

    async def topic_names(self) -> list[str]:
        """Return the names of all topics, even those outside the scope. Raises AdapterError."""
        if isinstance(poller := self._cluster.poll.topics, NamedTopicsPoller):
            return await poller.fetch_all_names()
        return [topic.name for topic in self.newest().topics]

    async def _with_internal_topics(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Add a fault for each internal topic that is missing and cannot be created."""
        await self._cluster.poll.internal_topics.check()
        return self._with_newest_faults(snapshot, {INTERNAL_TOPIC})

    async def _listener_fault(self) -> ReadFailure | None:
        """Wait for the check of the advertised addresses, and return its failure, or None if there is none.

        Other commands can work without those addresses and do not wait.
        """
        if self._cluster.poll.state.is_oriented.is_set():
            await self._cluster.poll.advertised.first_round.wait()
        fault = self.newest().listener_fault
        self._raise_if_wrong_cluster()
        return fault

    def _mark_partial(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Return the snapshot marked as partial, with a fault for each part that was not read in time."""
        pending = dict(self._cluster.poll.pending_reads())
        zookeeper = self._cluster.zookeeper
        if zookeeper is not None and zookeeper.last_error() is None and not self._has_read(zookeeper):
            pending["ZooKeeper", "cluster"] = ""
        if self._cluster.poll.state.log.is_pending:
            pending["metadata log", "controllers"] = ""
        reported = {(fault.what, fault.where) for fault in snapshot.faults}
        timeout_message = f"timed out after {self.target.timeout_s:g} s"
        stuck_before = time.time() - _STUCK_READ_S
        is_stuck = any(permit.request.sent_at < stuck_before for permit in self.pool.guard.pending_reads)
        timeouts = [
            ReadFailure(
                *key,
                f"{timeout_message}; ZooKeeper may be down or have no quorum",
                time.time(),
                kind=FailureKind.ZOOKEEPER_SUSPECTED,
            )
            if is_stuck and key[0] == MIN_ISR
            else ReadFailure(
                *key,
                f"{timeout_message}{remaining}; increase --timeout",
                time.time(),
                kind=FailureKind.TIMEOUT,
            )
            for key, remaining in pending.items()
            if key not in reported
        ]
        return replace(snapshot, faults=(*snapshot.faults, *timeouts), is_partial=True)

    @property
    def connection_error(self) -> AdapterError | None:
        """Return the error if no source is responding, in which case the latest snapshot is stale. Otherwise
        return None.
        """
        has_zookeeper = self._cluster.zookeeper_in_use is not None and self._cluster.last_error() is None
        return None if has_zookeeper else self._cluster.poll.last_error()

    @property
    def timeline(self) -> Timeline:
        """Return the timeline of changes since the cluster was opened."""
        timeline = self._publisher.timeline
        assert timeline is not None, "the cluster was opened without a timeline"
        return timeline

    async def wait_until_reachable(self) -> None:
        """Wait until a broker of the expected cluster has responded, but not for the topics.

        Raises the same errors as `snapshot`.
        """
        if self._cluster.zookeeper is not None or self.target.bootstrap_controllers:
            await self.snapshot()  # These must also be verified to belong to this cluster.
        else:
            await self.connected(with_names=False)

    async def connected(self, *, with_names: bool = True) -> ClusterSnapshot:
        """Wait for the first snapshot with brokers and topics, and return it. After a timeout it may lack the topics.

        Without `with_names`, only the brokers are awaited. Raises the same errors as `snapshot`.
        """
        try:
            async with network_timeout(self.target.timeout_s + GRACE_S, self.pool.network):
                # The publisher would report the brokers only with its next batch.
                with in_background(self.poll_state.is_oriented.wait()) as oriented:
                    while not self._has_basic_metadata(with_names=with_names):
                        self._raise_if_failed()
                        await self._wait_for_change(oriented)
        except TimeoutError:
            self._raise_if_failed()
            if not self._publisher.snapshot().brokers_loaded:
                error = NoResponseError(f"no response within {self.target.timeout_s:g} s")
                raise self._cluster.poll.last_error() or error from None
        return self._publisher.snapshot()

    def newest(self) -> ClusterSnapshot:
        """Return the current snapshot without waiting, whether or not it is complete."""
        self._publisher.flush()
        return self._publisher.snapshot()

    async def close(self) -> None:
        """Stop the sources and close every connection."""
        self._note_doubts()
        self._running.cancel()
        await asyncio.wait([self._running], timeout=0.5)
        await self._cluster.close()
        if self.poll_state.mode is Mode.ZOOKEEPER:
            has_persistent_state()  # A healthy run needs no configs, but must leave the marker for one that does.

    def _has_basic_metadata(self, *, with_names: bool) -> bool:
        """Return whether the brokers are loaded, and also the topics if `with_names` is set."""
        self._publisher.flush()
        snapshot = self._publisher.snapshot()
        return snapshot.brokers_loaded and (snapshot.is_loaded or not with_names)

    def _is_complete(self) -> bool:
        """Return whether the brokers, topics and mode are known, and every working source has reported."""
        self._publisher.flush()
        snapshot = self._publisher.snapshot()
        is_mode_known = snapshot.mode is not Mode.UNKNOWN or self._cluster.poll.state.is_mode_reported
        is_loaded = snapshot.is_loaded and snapshot.brokers_loaded and is_mode_known
        zookeeper = self._cluster.zookeeper_in_use
        if self._cluster.poll.state.log.is_pending:
            return False
        if zookeeper is None or zookeeper.last_error() is not None:
            return is_loaded
        return is_loaded and self._has_read(zookeeper) and "zookeeper" in snapshot.sources

    def _has_read(self, zookeeper: ZooKeeperSource) -> bool:
        """Return whether ZooKeeper has reported what the command needs and the brokers cannot provide."""
        # Metadata omits a topic as soon as its deletion is queued.
        needs_deletions = self.poll_state.scope == WHOLE_CLUSTER
        return zookeeper.has_read_members and (not needs_deletions or zookeeper.has_reported_deletions)

    def _has_only_zookeeper(self) -> bool:
        """Return whether ZooKeeper is reachable while the brokers are not."""
        zookeeper = self._cluster.zookeeper_in_use
        return (
            zookeeper is not None
            and zookeeper.last_error() is None
            and isinstance(self._cluster.poll.last_error(), ConnectError)
        )

    def _raise_if_wrong_cluster(self) -> None:
        """Raise WrongClusterError if a source or, unless opened for a change, any address belongs to another
        cluster.
        """
        require_one_cluster(self._cluster.poll, self._cluster.zookeeper)
        if not self._for_change:
            for problem in check_cluster_mismatch(self._publisher.snapshot()):
                raise WrongClusterError(problem.reason).with_cause(FailureKind.WRONG_CLUSTER)

    def _raise_if_failed(self) -> None:
        """Raise an error if this is the wrong cluster, or if no source responds and no brokers are known."""
        self._raise_if_wrong_cluster()
        if (error := self.connection_error) is not None and not self._publisher.snapshot().brokers_loaded:
            raise error

    async def _wait_for_change(self, milestone: asyncio.Future[Any]) -> None:
        """Wait up to 50 ms for a new snapshot or for a milestone of polling that is not reached yet."""
        self._changed.clear()
        pending: list[asyncio.Future[Any]] = [asyncio.create_task(self._changed.wait())]
        if not milestone.done():
            pending.append(milestone)
        await asyncio.wait(pending, timeout=CHECK_INTERVAL_S, return_when=asyncio.FIRST_COMPLETED)
        pending[0].cancel()


def _may_hide_dead_broker(snapshot: ClusterSnapshot) -> bool:
    """Return whether the partition states need more evidence. They need none if all brokers respond."""
    has_failure = snapshot.is_metadata_frozen or any(fault.what == VERSIONS for fault in snapshot.faults)
    # An unlisted ISR member may only lack ktui's listener.
    return has_failure or snapshot.reported_topics is not None


def _missing_brokers(snapshot: ClusterSnapshot) -> frozenset[int]:
    return absent_brokers(snapshot.brokers, snapshot.faults)


def _with_probe_results(
    snapshot: ClusterSnapshot, dead: frozenset[int], silent: Mapping[int, float]
) -> ClusterSnapshot:
    """Return the snapshot with the `dead` brokers missing and out of all partitions, and the `silent` marked."""
    if not dead and not silent:
        return snapshot
    brokers = (
        replace(broker, state=BrokerState.MISSING)
        if broker.id in dead
        else replace(broker, silent_since=silent.get(broker.id))
        for broker in snapshot.brokers
    )
    topics = ServedTopics().follow(snapshot.topics, dead)
    reported = snapshot.reported_topics or snapshot.topics
    return without_down_controller(
        replace(snapshot, brokers=tuple(brokers), topics=topics, reported_topics=reported)
    )


def require_topics(snapshot: ClusterSnapshot) -> ClusterSnapshot:
    """Return the snapshot, or raise NoResponseError if its topics were not read.

    This keeps the caller from concluding that there are no topics.
    """
    if snapshot.is_loaded:
        return snapshot
    message = "the topics could not be read"
    if (fault := next((fault for fault in snapshot.faults if fault.what == TOPICS), None)) is None:
        raise NoResponseError(message)
    raise NoResponseError(f"{message}: {fault.reason}").with_cause(fault.kind)


def _create_state_publisher(changed: asyncio.Event) -> SnapshotPublisher:
    """Create a state publisher that sets `changed` for each new cluster state."""
    return StatePublisher(lambda state: changed.set())


@asynccontextmanager
async def open_cluster(
    target: ConnectionConfig,
    *,
    with_log_dirs: bool = False,
    with_settings: bool = False,
    with_connectors: bool = False,
    counts_hidden: bool = False,
    at_any_size: bool = False,
    ahead: HeadStart | None = None,
    for_change: bool = False,
    needs_configs: bool | None = None,
    needs_discovery: bool = False,
    follows_replacement: bool = False,
    with_timeline: bool = True,
    scope: Scope = LIVE,
    role: Role = Role.COMMAND,
) -> AsyncIterator[OpenCluster]:
    """Open a cluster for a command, and always close it on exit.

    `scope` limits what is polled, except with the metadata log, which can only be read whole. Without
    `with_settings`, configs are read only for topics with problems.
    `counts_hidden` also counts the topics that the principal may not describe, where possible. In a large
    cluster this needs `at_any_size`, because every broker must list all its replicas.

    `for_change` leaves an address that leads to another cluster to the change executor, which audits its refusal.
    Without `needs_configs`, which defaults to `for_change`, topic configs that could block a broker may be skipped.
    `needs_discovery` extends that to a cluster whose ZooKeeper ktui cannot find.
    `with_timeline` tracks changes, including unclean leader elections, if the scope follows them.
    """
    changed = asyncio.Event()
    has_timeline = with_timeline and scope.follows_changes
    publisher = _create_state_publisher(changed) if has_timeline else SnapshotPublisher(changed.set)
    live_cluster = make_cluster(
        target,
        publisher,
        with_log_dirs=with_log_dirs,
        with_rates=False,
        with_settings=with_settings,
        counts_hidden=counts_hidden,
        ahead=ahead,
        follows_replacement=follows_replacement,
        scope=LIVE if target.live_log else scope,
        role=role,
    )
    live_cluster.pool.guard.policy.needs_configs = for_change if needs_configs is None else needs_configs
    live_cluster.pool.guard.policy.needs_discovery = needs_discovery
    live_cluster.pool.shares_connections = not scope.follows_changes
    live_cluster.poll.topics.hidden.counts_at_any_size = at_any_size
    live_cluster.poll.internal_topics.is_on_demand = True
    # Send the next request first, so that the broker works on it while earlier responses are reduced.
    publisher.is_held = lambda: live_cluster.poll.settings.has_unrequested_topics
    cluster = OpenCluster(live_cluster, changed, with_connectors=with_connectors, for_change=for_change)
    try:
        yield cluster
    finally:
        await cluster.close()
