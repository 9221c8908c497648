"""The base class of the metadata pollers, which handles scheduling and failures, and the state that they share."""

import asyncio
import logging
import time
from abc import abstractmethod
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import field
from math import ceil, inf
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.gate.activity import Activity, Priority, automatic
from ktui.adapters.client.connections.gate.budget import TrafficBudget
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.lane_connection import LaneTraffic
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.events import ClusterEvent, SourceName, SourceState, Stamp
from ktui.adapters.cluster.model import Broker, BrokerState, Mode
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common.errors import AdapterError, FailureKind, NoResponseError
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.polling.log_coverage import LogCoverage
from ktui.adapters.polling.rest import REST_AFTER_S
from ktui.adapters.polling.scope import LIVE, Scope
from ktui.frozen import mutable

log = logging.getLogger(__name__)


BEAT_S: Final = 1.0
"""The tick to which polls are aligned, so that those due in the same second share a wake-up and a state update."""
LATE_S: Final = 0.1
"""The tolerance for a poll that starts late on a busy event loop."""
QUICK_TIMEOUT_S: Final = 2.0
"""The timeout for a request that a node serves from memory."""
_MIN_PAUSE_S: Final = 0.02


@mutable
class PollState:
    """The state that the pollers of one source share: connections, facts learned so far and the event sink."""

    target: ConnectionConfig
    pool: BrokerPool
    controllers: BrokerPool
    """The connections to controllers, which may need different credentials."""
    sink: EventSink
    mode: Mode = Mode.UNKNOWN
    is_oriented: asyncio.Event = field(default_factory=asyncio.Event)
    """Set once both the API versions of a broker and the broker list are known."""
    is_mode_reported: bool = False
    """Whether a broker has reported its API versions, from which the mode is inferred."""
    brokers: Mapping[int, Broker] = field(default_factory=dict)
    controller_id: int | None = None
    """The ID of the controller broker in ZooKeeper mode."""
    is_controller_reported: asyncio.Event = field(default_factory=asyncio.Event)
    has_no_quorum: bool = False
    """Whether the KRaft quorum has no leader, in which case dead brokers are not fenced."""
    is_moving: bool = True
    """Whether partitions are being reassigned. It is also True while that is unknown."""
    pace: float = 1.0
    heard_at: float | None = None
    watched: frozenset[str] = frozenset()
    """The names of the visible topics."""
    cluster_id: str | None = None
    metadata_version: str | None = None
    """The metadata version that brokers report, in Kafka's notation."""
    on_disk: dict[int, Collection[str]] = field(default_factory=dict)
    """The topic names in each broker's log directories, if those have been described."""
    may_see_disks: bool = True
    """Whether the principal may describe log directories, judging by the last attempt."""
    log: LogCoverage = field(default_factory=LogCoverage)
    """The state of the metadata log, which is preferred over polling for the data that it holds."""
    follows_replacement: bool = False
    """Whether to switch to another cluster that has taken over the bootstrap address."""
    allowance: TrafficLimiter | None = None
    """The traffic limiter, or None if only the polling intervals limit traffic."""
    _open_faults: dict[tuple[str, str], tuple[str, bool]] = field(default_factory=dict)
    scope: Scope = LIVE
    replicas: Mapping[int, Mapping[str, Sequence[int]]] | None = None
    """The partitions of the scope's topics by broker and topic, or None if all brokers and replicas matter."""
    awaits_replicas: bool = False
    """Whether `is_oriented` must wait until `replicas` is known."""
    has_majority: bool | None = None
    """Whether a majority of the voters responds while there is no leader, or None if ktui cannot tell."""
    silent: Mapping[int, float] = field(default_factory=dict)
    """The active brokers that do not respond, each with the time of its first failed request."""
    recovered_at: float = -inf
    """The monotonic time at which the cluster last became reachable again."""
    rests: bool = False
    """Whether to poll less often for what is neither visible nor changing. Only a console knows what is visible."""
    on_rest_end: Callable[[], None] = lambda: None
    _disturbed_at: float = field(default_factory=lambda: time.monotonic())
    quorum_epoch: int = 0
    """The epoch of the quorum's leader, or 0 while no leader is known."""
    may_zookeeper_work: bool = False
    """Whether ktui's own failure to reach ZooKeeper is no evidence: a broker reaches it, or is yet to be asked."""
    zookeeper_brokers: Collection[int] = ()
    """The brokers that are known to run in ZooKeeper mode."""
    unmigrated_brokers: set[int] = field(default_factory=set)
    """The brokers that were last seen in ZooKeeper mode, including those that are down but still have replicas."""
    is_migration_enabled: bool = False
    """Whether all brokers would let a KRaft controller take over. They do not report whether one has."""
    is_claimed_by_kraft: bool | None = None
    """Whether a KRaft controller then holds `/controller`, or None if ZooKeeper has not been read."""
    leader_seen_at: float = -inf
    """The monotonic time at which the quorum last had a leader."""
    probe_failures: dict[int, FailureKind] = field(default_factory=dict)
    """How each broker's last failed liveness probe ended."""
    denials: dict[int, tuple[float, float]] = field(default_factory=dict)
    """The monotonic times at which each leader first and last denied that it leads, until it stops doing so."""

    def __post_init__(self) -> None:
        gate = self.pool.gate
        gate.named_controllers = frozenset(self.target.bootstrap_controllers)
        if self.target.traffic_bytes_per_s is not None:
            self.allowance = TrafficLimiter(self.target.traffic_bytes_per_s)
        if self.allowance is not None:
            gate.budget = self.allowance.budget

    @property
    def cluster_mode(self) -> Mode:
        """Return the mode of the cluster. `mode` is that of its brokers, which decides the requests they accept."""
        if self.mode is Mode.KRAFT and self.unmigrated_brokers:
            return Mode.MIGRATING
        may_be_claimed = self.is_migration_enabled and self.is_claimed_by_kraft is not False
        return Mode.MIGRATING if self.mode is Mode.ZOOKEEPER and may_be_claimed else self.mode

    @property
    def may_rest(self) -> bool:
        """Return whether polling may slow down: the user has kept the default pace, and every broker responds."""
        return self.rests and self.pace == 1.0 and not self.silent and len(self.up) == len(self.brokers)

    @property
    def is_resting(self) -> bool:
        """Return whether polling may slow down, and nothing has called `end_rest` for `REST_AFTER_S`."""
        return self.may_rest and time.monotonic() - self._disturbed_at >= REST_AFTER_S

    def end_rest(self) -> None:
        """Poll at the full rate for the next `REST_AFTER_S`, after a key press, a change or a failure."""
        was_resting = self.is_resting
        self._disturbed_at = time.monotonic()
        if was_resting:
            self.on_rest_end()

    def traffic(self) -> Sequence[tuple[Lane, LaneTraffic]]:
        """Return the bytes exchanged so far with brokers and controllers, as (lane, traffic) pairs."""
        pools = {id(pool): pool for pool in (self.pool, self.controllers)}
        return [pair for pool in pools.values() for pair in pool.traffic().items()]

    @property
    def expected_cluster_id(self) -> str | None:
        """Return the cluster ID that the user expects, or else the one that brokers reported."""
        return self.target.expect_cluster_id or self.cluster_id

    def nearest_first(self, brokers: Collection[int]) -> list[int]:
        """Return the broker IDs with the broker of the current bootstrap connection first."""
        address = self.pool.bootstrap_link(Lane.READ, timeout_s=QUICK_TIMEOUT_S).address
        connected = [broker for broker in brokers if self.pool.address_of(broker) == address]
        return [*connected, *(broker for broker in brokers if broker not in connected)]

    def orient(self) -> None:
        """Set `is_oriented` if both the API versions and the broker list are known."""
        if self.is_mode_reported and self.brokers and not self.awaits_replicas:
            self.is_oriented.set()

    def record_leadership(self, leader: int, *, is_denied: bool) -> None:
        """Record whether a leader has just denied that it leads some of its partitions."""
        first_at, _ = self.denials.pop(leader, (time.monotonic(), None))
        if is_denied:
            self.denials[leader] = first_at, time.monotonic()

    def stamp(self) -> Stamp:
        """Return an event stamp with the current time and polling as the source."""
        return Stamp(SourceName.POLL, time.time())

    def emit(self, *events: ClusterEvent) -> None:
        """Record that a response has just arrived, and send its events to the sink."""
        self.heard_at = time.monotonic()
        self.sink(events)

    @property
    def up(self) -> list[int]:
        """Return the IDs of the brokers that are up."""
        return [broker.id for broker in self.brokers.values() if broker.state is BrokerState.UP]

    @property
    def up_in_scope(self) -> list[int]:
        """Return the IDs of the brokers that are up, without those that hold none of the scope's topics."""
        return [broker for broker in self.up if self.replicas is None or broker in self.replicas]

    def clear_fault(self, what: str, where: str) -> None:
        """Clear the fault about `what` at the location `where`, if there is one."""
        if self._open_faults.pop((what, where), None) is not None:
            self.sink([SourceState(self.stamp(), what, where, None)])

    def set_fault(
        self,
        what: str,
        where: str,
        reason: str,
        *,
        blocks: bool = False,
        until: float | None = None,
        is_urgent: bool = False,
        kind: FailureKind | None = None,
    ) -> None:
        """Report a current or upcoming failure of `what` at the location `where`, unless it is already reported."""
        if self._open_faults.get((what, where)) != (reason, is_urgent):
            self._open_faults[what, where] = reason, is_urgent
            self.sink(
                [
                    SourceState(
                        stamp=self.stamp(),
                        what=what,
                        where=where,
                        reason=reason,
                        blocks=blocks,
                        until=until,
                        is_urgent=is_urgent,
                        kind=kind,
                    )
                ]
            )

    def fault_locations(self, what: str) -> list[str]:
        """Return the locations that have a fault about `what`."""
        return [where for fault_name, where in self._open_faults if fault_name == what]

    def clear_faults_except(self, what: str, wheres: Collection[str]) -> None:
        """Clear all faults about `what`, except those at the locations `wheres`."""
        for fault_name, where in list(self._open_faults):
            if fault_name == what and where not in wheres:
                self.clear_fault(what, where)

    def any_broker(self, lane: Lane = Lane.READ, *, timeout_s: float = QUICK_TIMEOUT_S) -> Link:
        """Return a link to any responsive broker. Until the first response, at least the user's timeout applies."""
        is_first = self.heard_at is None
        return self.pool.bootstrap_link(
            lane, timeout_s=max(timeout_s, self.target.timeout_s if is_first else 0)
        )


class Poller(PollLoop):
    """The base class for a periodic request whose failures are reported as faults."""

    what: str
    """The name of the polled data in faults."""
    where: str = "cluster"
    is_vital: bool = False
    """Whether this is a liveness poll, which never waits for the traffic limit. The package's docstring lists them."""
    repeats: bool = True
    """Whether to poll again after a success without being hurried."""

    def __init__(self, state: PollState) -> None:
        super().__init__()
        self.state = state
        self.first_round = asyncio.Event()
        self._next_poll_done = asyncio.Event()
        self._waiting: list[asyncio.Event] = []
        """The events of the `poll_again` calls that the current poll serves."""
        self._has_retried = False
        self._next_poll_at = -inf
        self.last_poll_failed = False

    @property
    def is_due(self) -> bool:
        """Return whether the current tick is that of the next poll, or of the one in progress."""
        return abs(time.monotonic() - self._next_poll_at) < BEAT_S / 2

    @abstractmethod
    def period_s(self) -> float:
        """Return the seconds from the start of one poll to the start of the next."""

    @abstractmethod
    async def poll(self) -> None:
        """Poll once. An AdapterError becomes a fault."""

    @property
    def is_covered(self) -> bool:
        """Return whether a better source currently provides this data, so that polling can be skipped."""
        return False

    def on_covered(self) -> None:
        """Clear this poller's faults. This runs instead of a poll while a better source provides the data."""
        self.state.clear_faults_except(self.what, ())
        if self.state.log.is_live:
            self.first_round.set()

    async def poll_again(self) -> None:
        """Have `run` start another poll now, and wait until that has succeeded or failed."""
        self._hurry.set()
        await self._next_poll_done.wait()

    def on_failure(self, error: AdapterError) -> None:
        """Report a failed poll as a fault."""
        self.state.set_fault(self.what, self.where, str(error), kind=error.kind)

    async def run(self) -> None:
        """Poll repeatedly until cancelled. The first poll that gets no response is retried at once, on another node."""
        # A command waits only between polls, so that the limit cannot cost it a result.
        is_exempt = self.is_vital or not self.state.scope.follows_changes
        activity = Activity(Priority.EXEMPT if is_exempt else Priority.NORMAL)
        activity.grant_turn()
        self._has_retried = False
        with automatic(activity):
            await self._poll_forever()

    async def _step(self) -> float:
        started = time.monotonic()
        self._waiting.append(self._next_poll_done)
        self._next_poll_done = asyncio.Event()
        if self.is_covered:
            self.last_poll_failed = False
            self.on_covered()
            self._release_waiting()
            return max(self.period_s(), _MIN_PAUSE_S)
        try:
            await self.poll()
        except AdapterError as error:
            if isinstance(error, NoResponseError) and not self._has_retried:
                self._has_retried = True
                return 0.0
            self.last_poll_failed = True
            self.on_failure(error)
        else:
            self._has_retried = self.last_poll_failed = False
            self.state.clear_fault(self.what, self.where)
        self._release_waiting()
        self.first_round.set()
        if not self.repeats and not self.last_poll_failed:
            await self._hurry.wait()
        if not self.is_vital:
            await self.state.pool.gate.take_turn()
        self._next_poll_at = next_poll_time(started, self.period_s() * self.state.pace)
        return max(self._next_poll_at - time.monotonic(), _MIN_PAUSE_S)

    def _release_waiting(self) -> None:
        while self._waiting:
            self._waiting.pop().set()


def next_poll_time(started: float, period_s: float) -> float:
    """Return the time of the next poll, on the same clock as `started`.

    Periods of a second or more are aligned to a shared tick, so that polls run together. Longer periods are
    rounded up, so that costly polls do not run early.
    """
    due_at = started + period_s
    if period_s < BEAT_S:
        return due_at
    if period_s > BEAT_S:
        return ceil((due_at - LATE_S) / BEAT_S) * BEAT_S
    return (due_at + LATE_S) // BEAT_S * BEAT_S


class TrafficLimiter:
    """A token bucket that limits polling traffic to an average number of bytes per second, sent plus received."""

    def __init__(self, bytes_per_s: float, *, clock: Callable[[], float] = monotonic) -> None:
        self.budget = TrafficBudget(bytes_per_s, clock=clock)
        self._total_bytes = 0

    def wait_s(self, moved: int) -> float:
        """Return the seconds to pause before the next request, given the total bytes `moved` so far."""
        self.budget.spend(moved - self._total_bytes)
        self._total_bytes = moved
        return self.budget.debt_s()
