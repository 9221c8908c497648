"""The frame of every question that is asked again and again: when, how its failure is told, how it is hurried."""

from __future__ import annotations

import asyncio
import logging
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from math import ceil
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.lane_connection import LaneTraffic
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.events import ClusterEvent, SourceName, SourceState, Stamp
from ktui.adapters.cluster.model import Broker, BrokerState, Mode
from ktui.adapters.cluster.source import Sink
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.polling.log_coverage import LogStanding

log = logging.getLogger(__name__)

POLLED: Final = frozenset({Lane.READ, Lane.WHOLE, Lane.FORWARD, Lane.BULK, Lane.OFFSETS})
"""The lanes of questions that are asked again and again."""

BEAT_S: Final = 1.0
"""Questions that are due in the same second go together: one wake-up, and one picture of all answers."""
LATE_S: Final = 0.1
"""How late a busy loop may begin."""
QUICK_S: Final = 2.0
"""Time for an answer that a node gives from memory."""
SAVED_S: Final = 5.0
"""How long unspent budget is kept."""


@dataclass(slots=True)
class PollState:
    """What the questions of one source share: connections, what is known so far, and where answers go."""

    target: ConnectionConfig
    pool: BrokerPool
    controllers: BrokerPool
    """Connections to controllers, which may need other credentials."""
    sink: Sink
    mode: Mode = Mode.UNKNOWN
    is_oriented: asyncio.Event = field(default_factory=asyncio.Event)
    """Set once a broker told what it can do, and which brokers there are."""
    is_kind_told: bool = False
    brokers: Mapping[int, Broker] = field(default_factory=dict)
    controller_id: int | None = None
    """ZooKeeper mode: the broker that is the controller."""
    is_controller_told: asyncio.Event = field(default_factory=asyncio.Event)
    has_no_quorum: bool = False
    """KRaft: the quorum has no leader, so nobody fences a broker that dies."""
    is_moving: bool = True
    """Whether partitions are being reassigned, or that is not known."""
    pace: float = 1.0
    heard_at: float | None = None
    watched: frozenset[str] = frozenset()
    """Topics on screen."""
    cluster_id: str | None = None
    metadata_version: str | None = None
    """As brokers tell it, in Kafka's words."""
    on_disk: dict[int, Collection[str]] = field(default_factory=dict)
    """Names of topics by broker, as its log directories have them, where somebody asks for those."""
    may_see_disks: bool = True
    """Whether this login may see log directories, as far as we have tried."""
    log: LogStanding = field(default_factory=LogStanding)
    """How far the metadata log is, which is the better source of what it holds."""
    follows_replacement: bool = False
    """Whether to switch to another cluster that has taken over the bootstrap address."""
    allowance: Allowance | None = None
    """None: what is asked is limited by its pace only."""
    _told: dict[tuple[str, str], tuple[str, bool]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if self.target.traffic_bytes_per_s is not None:
            self.allowance = Allowance(self.target.traffic_bytes_per_s)

    def traffic(self) -> Sequence[tuple[Lane, LaneTraffic]]:
        """The bytes exchanged so far with brokers and controllers."""
        pools = {id(pool): pool for pool in (self.pool, self.controllers)}
        return [pair for pool in pools.values() for pair in pool.traffic().items()]

    def must_wait_s(self) -> float:
        """How long we must pause to stay within the user's limit."""
        if self.allowance is None:
            return 0.0
        return self.allowance.wait_s(
            sum(each.bytes_sent + each.bytes_received for lane, each in self.traffic() if lane in POLLED)
        )

    @property
    def expected_cluster_id(self) -> str | None:
        """The id that the user expects, else the one that brokers told."""
        return self.target.expect_cluster_id or self.cluster_id

    def nearest_first(self, brokers: Collection[int]) -> list[int]:
        """These brokers, the one that answers us now before the others."""
        address = self.pool.bootstrap_link(Lane.READ, timeout_s=QUICK_S).address
        near = [broker for broker in brokers if self.pool.address_of(broker) == address]
        return [*near, *(broker for broker in brokers if broker not in near)]

    def orient(self) -> None:
        """Note whether enough is known to ask for the rest."""
        if self.is_kind_told and self.brokers:
            self.is_oriented.set()

    def stamp(self) -> Stamp:
        """Now, by this source."""
        return Stamp(SourceName.POLL, time.time())

    def tell(self, *events: ClusterEvent) -> None:
        """Hand on what an answer said."""
        self.heard_at = time.monotonic()
        self.sink(events)

    @property
    def up(self) -> list[int]:
        """The ids of the brokers that are up."""
        return [broker.id for broker in self.brokers.values() if broker.state is BrokerState.UP]

    def works(self, what: str, where: str) -> None:
        """A part works again: end its fault."""
        if self._told.pop((what, where), None) is not None:
            self.sink([SourceState(self.stamp(), what, where, None)])

    def failed(
        self,
        what: str,
        where: str,
        reason: str,
        *,
        blocks: bool = False,
        until: float | None = None,
        is_urgent: bool = False,
    ) -> None:
        """A part failed, or will; the same words are told once."""
        if self._told.get((what, where)) != (reason, is_urgent):
            self._told[what, where] = reason, is_urgent
            self.sink([SourceState(self.stamp(), what, where, reason, blocks, until, is_urgent)])

    def troubled(self, what: str) -> list[str]:
        """The places that have a fault about `what`."""
        return [where for known, where in self._told if known == what]

    def forget(self, what: str, wheres: Collection[str]) -> None:
        """End the faults of a question about places that are not there any more."""
        for known, where in list(self._told):
            if known == what and where not in wheres:
                self.works(what, where)

    def any_broker(self, lane: Lane = Lane.READ, *, timeout_s: float = QUICK_S) -> Link:
        """A broker that answers; the first connection gets the time that the user gave."""
        is_first = self.heard_at is None
        return self.pool.bootstrap_link(
            lane, timeout_s=max(timeout_s, self.target.timeout_s if is_first else 0)
        )


class Poller(ABC):
    """One thing that is asked again and again."""

    what: str
    where: str = "cluster"
    is_vital: bool = False
    """Whether it is asked on time even when the user's limit of traffic is spent: small, and what all else hangs on."""

    def __init__(self, state: PollState) -> None:
        self.state = state
        self.first_round = asyncio.Event()
        self._hurry = asyncio.Event()

    @abstractmethod
    def period_s(self) -> float:
        """Seconds from the beginning of one round to the beginning of the next."""

    @abstractmethod
    async def ask(self) -> None:
        """One round; AdapterError becomes a fault."""

    @property
    def is_covered(self) -> bool:
        """Whether a better source tells of this now, so that nobody need be asked."""
        return False

    def on_covered(self) -> None:
        """Runs instead of a round while a better source covers this question."""
        self.state.forget(self.what, ())
        if self.state.log.is_live:
            self.first_round.set()

    def hurry(self) -> None:
        """Ask again at once."""
        self._hurry.set()

    def on_failure(self, error: AdapterError) -> None:
        """Tell the failure of a round."""
        self.state.failed(self.what, self.where, str(error))

    async def keep_asking(self) -> None:
        """Round after round, until cancelled. Somebody else is asked at once when the one asked does not answer."""
        has_failed = False
        while True:
            started = time.monotonic()
            self._hurry.clear()
            if self.is_covered:
                self.on_covered()
                await self._rest(self.period_s())
                continue
            try:
                await self.ask()
            except AdapterError as error:
                if isinstance(error, NoResponseError) and not has_failed:
                    has_failed = True
                    continue
                self.on_failure(error)
            else:
                has_failed = False
                self.state.works(self.what, self.where)
            self.first_round.set()
            if not self.is_vital:
                await asyncio.sleep(self.state.must_wait_s())
            await self._rest(next_beat(started, self.period_s() * self.state.pace) - time.monotonic())

    async def _rest(self, seconds: float) -> None:
        try:
            async with asyncio.timeout(max(seconds, 0.02)):
                await self._hurry.wait()
        except TimeoutError:
            return


def next_beat(started: float, period_s: float) -> float:
    """When to ask again, by the same clock: together with the others, and what may cost much not too soon."""
    due_at = started + period_s
    if period_s < BEAT_S:
        return due_at
    if period_s > BEAT_S:
        return ceil((due_at - LATE_S) / BEAT_S) * BEAT_S
    return (due_at + LATE_S) // BEAT_S * BEAT_S


# What asking again and again may move, where the user has set a limit.
class Allowance:
    """A limit on the mean bytes a second in both directions: after spending more, we wait before we ask again."""

    def __init__(self, bytes_per_s: float, *, clock: Callable[[], float] = monotonic) -> None:
        self._bytes_per_s = bytes_per_s
        self._clock = clock
        self._at = clock()
        self._left = bytes_per_s * SAVED_S
        self._moved = 0

    def wait_s(self, moved: int) -> float:
        """How long we must pause, given the bytes exchanged so far."""
        now = self._clock()
        earned = self._left + (now - self._at) * self._bytes_per_s
        self._left = min(earned, self._bytes_per_s * SAVED_S) - (moved - self._moved)
        self._at, self._moved = now, moved
        return max(0.0, -self._left / self._bytes_per_s)
