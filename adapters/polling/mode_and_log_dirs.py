"""Pollers for data that changes rarely or is costly to fetch: reassignments, broker versions and log directories."""

import asyncio
from abc import abstractmethod
from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import replace
from math import inf
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.requests.api_versions import ApiVersions, api_versions, detect_mode
from ktui.adapters.client.requests.cluster_id import brokers_named_at_verification
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.reassignments import list_reassignments
from ktui.adapters.cluster.events import ClusterIdentified, LogDirsObserved, MovingChanged, VersionsInferred
from ktui.adapters.cluster.model import REASSIGNMENTS, VERSIONS, ClusterSnapshot, Mode, broker_location
from ktui.adapters.cluster.stale_sizes import LOG_DIRS
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectError,
    FailureKind,
    NoResponseError,
)
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState
from ktui.adapters.polling.proxied_release import infer_broker_release
from ktui.adapters.polling.releases import metadata_version_text

REASSIGNMENTS_PERIOD_S: Final = 5.0
_RESTING_REASSIGNMENTS_PERIOD_S: Final = 30.0
"""The interval while no topic changes. A new reassignment adds out-of-sync replicas, which prompts a poll."""
MODE_PERIOD_S: Final = 30.0
SEARCH_PERIOD_S: Final = 1.0
LOG_DIRS_PERIOD_S: Final = 30.0
LOG_DIRS_BYTES_PER_S: Final = 10_000
"""The target rate for log directory responses, as long as the interval stays within `MAX_LOG_DIRS_PERIOD_S`."""
MAX_LOG_DIRS_PERIOD_S: Final = 120.0
LOG_DIRS_TIMEOUT_S: Final = 10.0
RETRY_INTERVAL_S: Final = 5.0
LATE_S: Final = 0.5
"""The time after which a broker that has never responded is reported, instead of being assumed healthy."""
MAX_CONCURRENT_BROKERS: Final = 8
"""The number of brokers that are queried at the same time."""
_MAX_CONCURRENT_CONNECTS: Final = 64
"""The number of brokers that a command connects to at the same time. Logins have a lower limit of their own."""
_MAX_VERIFIED_BROKERS: Final = 12

type _ReplicaSizes = Mapping[str, Mapping[int, int]]
type OnSizes = Callable[[int, _ReplicaSizes, float], Awaitable[None]]
"""A callback that takes a broker ID, its replica sizes by topic and partition, and their `time.monotonic()`."""


class ReassignmentsPoller(Poller):
    """A poller that queries the controller for the partitions being reassigned."""

    what = REASSIGNMENTS

    def __init__(
        self,
        state: PollState,
        snapshot: Callable[[], ClusterSnapshot] = ClusterSnapshot,
        *,
        is_resting: Callable[[], bool] = lambda: False,
    ) -> None:
        """Create the poller. `snapshot` returns the cluster state, which is used while the metadata log is live."""
        super().__init__(state)
        self._snapshot = snapshot
        self._is_resting = is_resting

    def period_s(self) -> float:
        is_idle = self._is_resting() and not self.state.is_moving
        return _RESTING_REASSIGNMENTS_PERIOD_S if is_idle else REASSIGNMENTS_PERIOD_S

    @property
    def is_covered(self) -> bool:
        return self.state.log.covers

    def on_covered(self) -> None:
        """Update `state.is_moving` from the snapshot instead of polling, if the metadata log is live."""
        super().on_covered()
        if self.state.log.is_live:
            self.state.is_moving = bool(self._snapshot().topics.health.moving)

    async def poll(self) -> None:
        """Fetch and report the partitions that are being reassigned."""
        try:
            moving = await list_reassignments(await self._link_to_controller())
        except AdapterError:
            self.state.is_moving = True  # Unknown, so no throttle may be reported as left over.
            raise
        partitions = {topic: tuple(sorted(by_index)) for topic, by_index in moving.items()}
        adding = {
            topic: tuple((index, moving[topic][index].adding) for index in indexes)
            for topic, indexes in partitions.items()
        }
        self.state.is_moving = bool(partitions)
        self.state.emit(MovingChanged(self.state.stamp(), partitions, adding))

    async def _link_to_controller(self) -> Link:
        """Return a link on which the controller can be queried. Raises NoResponseError if there is no controller.

        Brokers forward the request to a KRaft controller. A ZooKeeper-mode controller must get it directly.
        """
        await self.state.is_oriented.wait()
        if self.state.mode is Mode.ZOOKEEPER:
            await self.state.is_controller_reported.wait()
        if self.state.mode is not Mode.ZOOKEEPER or self.state.is_claimed_by_kraft:
            return self.state.any_broker(Lane.FORWARD)
        if self.state.controller_id is None:
            raise NoResponseError("no controller is available")
        return self.state.pool.link(self.state.controller_id, Lane.FORWARD, timeout_s=QUICK_TIMEOUT_S)


class EachBrokerPoller(Poller):
    """A base class for pollers that query every broker that is up, and retry unresponsive brokers sooner."""

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self._concurrency = MAX_CONCURRENT_BROKERS
        self._silent: set[int] = set()
        self._retry_interval_s = RETRY_INTERVAL_S
        self._all_polled_at = -inf
        self._is_hurried = False

    @abstractmethod
    def full_period_s(self) -> float:
        """Return the interval in seconds between polls of all brokers."""

    @abstractmethod
    async def poll_broker(self, broker: int) -> None:
        """Poll one broker. An AdapterError becomes a fault of that broker."""

    def period_s(self) -> float:
        """Return the polling interval, which is shorter while some broker is unresponsive."""
        return min(self._retry_interval_s, self.full_period_s()) if self._silent else self.full_period_s()

    def hurry(self) -> None:
        """Poll all brokers again now."""
        self._is_hurried = True
        super().hurry()

    def _polled_brokers(self) -> list[int]:
        return self.state.up_in_scope

    async def poll_due_brokers(self) -> None:
        """Poll all brokers that are up, or only the unresponsive ones if a full poll is not due yet."""
        up = self._polled_brokers()
        now = monotonic()
        is_full_poll = now - self._all_polled_at >= self.full_period_s() * self.state.pace
        due = (
            up
            if is_full_poll or self._is_hurried or not self._silent
            else [broker for broker in up if broker in self._silent]
        )
        if due is up:
            self._all_polled_at = now
            self._is_hurried = False
        semaphore = asyncio.Semaphore(self._concurrency)
        before = set(self._silent)
        await asyncio.gather(*(self._poll_and_record(broker, semaphore) for broker in due))
        self._silent.intersection_update(up)
        self._retry_interval_s = Backoff(RETRY_INTERVAL_S).after(
            self._retry_interval_s if self._silent == before else 0.0
        )
        self.state.clear_faults_except(self.what, [broker_location(broker) for broker in up])

    async def _poll_and_record(self, broker: int, semaphore: asyncio.Semaphore) -> None:
        """Poll one broker under the concurrency limit, and update its fault and whether it is unresponsive."""
        location = broker_location(broker)
        async with semaphore:
            try:
                await self.poll_broker(broker)
            except AdapterError as error:
                update = (
                    self._silent.add
                    if isinstance(error, ConnectError | NoResponseError)
                    else self._silent.discard
                )
                update(broker)
                self.state.set_fault(self.what, location, str(error), kind=error.kind)
            else:
                self._silent.discard(broker)
                self.state.clear_fault(self.what, location)


class ModePoller(EachBrokerPoller):
    """A poller that infers the cluster's mode (KRaft or ZooKeeper) and each broker's release from ApiVersions."""

    what = VERSIONS

    def __init__(
        self,
        state: PollState,
        on_releases: Callable[[Collection[str]], None] = lambda releases: None,
        *,
        snapshot: Callable[[], ClusterSnapshot] = ClusterSnapshot,
    ) -> None:
        super().__init__(state)
        if not state.scope.follows_changes:
            self._concurrency = _MAX_CONCURRENT_CONNECTS
        self._on_releases = on_releases
        self._releases: dict[int, str] = {}
        self._modes: dict[int, Mode] = {}
        self._is_migrating: dict[int, bool] = {}
        self._refusing: set[int] = set()
        self._first_versions: ApiVersions | None = None
        self._snapshot = snapshot

    def full_period_s(self) -> float:
        """Return the interval between polls of all brokers, which is short while the mode is still being detected."""
        is_searching = self.state.mode is Mode.UNKNOWN and not self._releases
        return SEARCH_PERIOD_S if is_searching else MODE_PERIOD_S

    async def poll(self) -> None:
        """Fetch the API versions of the brokers that are due, and report the cluster's mode and their releases."""
        if self.state.mode is Mode.UNKNOWN or not self.state.is_mode_reported:
            link = self.state.any_broker()
            if not self.state.scope.follows_changes:
                await link.versions()
                self._connect_ahead()
            self._first_versions = await api_versions(link)
            self._report_mode(self._first_versions, None)
            await self.state.is_oriented.wait()
        brokers = self.state.up
        self._modes = {broker: mode for broker, mode in self._modes.items() if broker in brokers}
        self.state.unmigrated_brokers.intersection_update(self._snapshot().shares)
        await self.poll_due_brokers()
        self._on_releases(self._releases.values())
        # This includes brokers that did not respond, so it does not count as hearing from the cluster.
        if self._releases:
            self.state.sink([VersionsInferred(self.state.stamp(), dict(self._releases))])

    def _connect_ahead(self) -> None:
        """Connect to the brokers of a small cluster a round trip before they are listed. All of them are polled."""
        brokers = brokers_named_at_verification(self.state.pool)
        if len(brokers) <= _MAX_VERIFIED_BROKERS:
            self.state.pool.connect_ahead(brokers, timeout_s=QUICK_TIMEOUT_S)

    def _polled_brokers(self) -> list[int]:
        """Include the brokers outside the scope where that is cheap: their addresses may lead to another cluster."""
        up = self.state.up
        return up if len(up) <= _MAX_VERIFIED_BROKERS else self.state.up_in_scope or up

    @property
    def reaches_any(self) -> bool:
        return bool(self.reached)

    @property
    def reached(self) -> list[int]:
        """Return the brokers that responded at their advertised addresses when they were last queried."""
        failed = set(self.state.fault_locations(self.what))
        return [each for each in self.state.up if each in self._modes and broker_location(each) not in failed]

    async def find_refusing_brokers(self) -> frozenset[int]:
        """Return the brokers that are listed as up but refuse connections, provided that some broker responds.

        The cluster itself notices their absence only later.
        """
        up = self.state.up
        suspects = [broker for broker in up if broker in self._refusing]
        await asyncio.gather(*(self._retry_broker(broker) for broker in suspects))
        any_responded = any(broker not in self._silent for broker in up)
        return frozenset(self._refusing.intersection(suspects)) if any_responded else frozenset()

    async def _retry_broker(self, broker: int) -> None:
        """Query a broker's API versions again to see whether it still refuses connections, ignoring errors."""
        with suppress(AdapterError):
            await self._fetch_versions(broker)

    async def _fetch_versions(self, broker: int) -> ApiVersions:
        """Return a broker's API versions, and record whether it refused the connection."""
        link = self.state.pool.link(broker, Lane.READ, timeout_s=QUICK_TIMEOUT_S)
        try:
            if (
                self.state.scope.follows_changes
                or self._first_versions is None
                or self._first_versions.is_migrating
            ):
                versions = await api_versions(link)
            else:  # The connection is new, and its handshake has the versions. Features are the same on all brokers.
                versions = replace(self._first_versions, ranges=await link.versions())
        except ConnectError as error:
            update = self._refusing.add if error.is_refused else self._refusing.discard
            update(broker)
            raise
        self._refusing.discard(broker)
        return versions

    async def poll_broker(self, broker: int) -> None:
        """Fetch a broker's API versions, record its release and report the cluster's mode."""
        late_timer = asyncio.create_task(self._report_late_broker(broker))
        try:
            versions = await self._fetch_versions(broker)
        finally:
            late_timer.cancel()
        release = infer_broker_release(versions)
        if release is not None:
            self._releases[broker] = release
        self._report_mode(versions, broker)

    async def _report_late_broker(self, broker: int) -> None:
        """Report a fault for a broker that has never responded, so that it does not look healthy until its timeout."""
        if broker not in self._modes:
            with suppress(TimeoutError):
                async with network_timeout(LATE_S, self.state.pool.network):
                    await asyncio.Event().wait()
            self.state.set_fault(
                self.what, broker_location(broker), "no response yet", kind=FailureKind.OTHER
            )

    def _report_mode(self, versions: ApiVersions, broker: int | None) -> None:
        """Update and report the cluster's mode and metadata version from one broker's API versions."""
        mode = detect_mode(versions)
        if broker is not None:
            self._modes[broker] = mode
            self._is_migrating[broker] = versions.is_migrating
        self.state.zookeeper_brokers = {each for each, own in self._modes.items() if own is Mode.ZOOKEEPER}
        self.state.unmigrated_brokers.difference_update(self._modes)
        self.state.unmigrated_brokers.update(self.state.zookeeper_brokers)
        self.state.is_migration_enabled = versions.is_migrating and all(
            map(self._is_migrating.get, self._modes)
        )
        modes = {*self._modes.values(), mode} - {Mode.UNKNOWN}
        mode = Mode.MIGRATING if len(modes) > 1 else next(iter(modes), Mode.UNKNOWN)
        level = versions.finalized_features.get("metadata.version")
        text = metadata_version_text(level) if level is not None else None
        self.state.mode = mode
        self.state.metadata_version = text or self.state.metadata_version
        self.state.is_mode_reported = True
        self.state.orient()
        self.state.emit(ClusterIdentified(self.state.stamp(), None, self.state.cluster_mode, text))


class LogDirsPoller(EachBrokerPoller):
    """A poller for the replica sizes and failed log directories of every broker."""

    what = LOG_DIRS

    def __init__(self, state: PollState, on_sizes: OnSizes | None = None) -> None:
        super().__init__(state)
        self._on_sizes = on_sizes
        self._bytes: dict[int, int] = {}
        """The size of each broker's last response."""
        self._sizes: dict[int, _ReplicaSizes] = {}

    def full_period_s(self) -> float:
        """Return the interval between polls of all brokers, which grows with the size of their responses."""
        budget_s = sum(self._bytes.values()) / LOG_DIRS_BYTES_PER_S
        return min(max(LOG_DIRS_PERIOD_S, budget_s), MAX_LOG_DIRS_PERIOD_S)

    async def poll(self) -> None:
        """Describe the log directories of the brokers that are due."""
        await self.state.is_oriented.wait()
        brokers = self.state.up
        self._bytes = {broker: self._bytes.get(broker, 0) for broker in brokers}
        self._sizes = {broker: self._sizes.get(broker, {}) for broker in brokers}
        await self.poll_due_brokers()

    async def poll_broker(self, broker: int) -> None:
        """Describe one broker's log directories, and report them with the replica sizes."""
        replicas = None if self.state.replicas is None else self.state.replicas.get(broker, {})
        link = self.state.pool.link(broker, Lane.LOG_DIRS, timeout_s=LOG_DIRS_TIMEOUT_S)
        try:
            with timed() as timing:
                response = await describe_log_dirs(link, replicas)
        except AuthorizationError:
            self.state.may_see_disks = False
            raise
        self.state.may_see_disks = True
        self._bytes[broker] = response.answer_bytes
        sizes = self._sizes[broker] = _share_unchanged(response.replica_bytes, self._sizes.get(broker, {}))
        self.state.on_disk[broker] = sizes.keys()
        self.state.emit(LogDirsObserved(self.state.stamp(), broker, response.directories, sizes))
        if self._on_sizes is not None:
            await self._on_sizes(broker, sizes, timing.at)


def _share_unchanged(sizes: _ReplicaSizes, before: _ReplicaSizes) -> _ReplicaSizes:
    """Return `sizes`, made of the objects in `before` wherever they are equal.

    Snapshots keep the earlier report, and a second copy takes 45 MB with 200,000 partitions.
    """
    if not before:
        return sizes
    if sizes == before:
        return before
    return {name: before[name] if before.get(name) == new else new for name, new in sizes.items()}
