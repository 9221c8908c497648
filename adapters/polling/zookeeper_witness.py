"""Asks a broker whether ZooKeeper works, when ktui cannot reach ZooKeeper itself.

A ZooKeeper-mode broker reads topic configs from ZooKeeper on every request. In a real outage that blocks one of its
handler threads, so a process asks one random broker, and only if the guard's policy allows it.
"""

import random
import time
from collections.abc import Awaitable, Callable, Sequence
from itertools import islice
from typing import Final

from ktui.adapters.client.connections.blocking.classify import is_zookeeper_broker
from ktui.adapters.client.connections.blocking.guard import (
    ReadRegistrations,
    Registrations,
    unanswered_brokers,
)
from ktui.adapters.client.connections.blocking.persistence import has_persistent_state
from ktui.adapters.client.connections.blocking.policy import BlockingPolicy, Role
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_reader import from_broker
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.cluster.model import (
    CUT_OFF_FAULT,
    MIN_ISR,
    ROUTE_UNCHECKED,
    VERSIONS,
    ZOOKEEPER_ROUTE,
    ClusterSnapshot,
    Mode,
)
from ktui.adapters.common.errors import (
    AdapterError,
    FailureKind,
    NoResponseError,
    RequestWithheldError,
)
from ktui.adapters.polling.missed_updates import read_view
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

_PERIOD_S: Final = 1.0
_RECHECK_S: Final = 5.0
_MAX_TOPICS: Final = 20
"""The number of topics per request. The principal may lack the permission on some of them."""
_IO_THREADS: Final = "num.io.threads"
_MIN_IO_THREADS: Final = 4
"""The guard's limit is per machine, so a few operators could block all threads of a broker that has fewer."""
_LOCATION: Final = "this machine"


class ZooKeeperWitnessPoller(Poller):
    """A poller that reports if only ktui is cut off from ZooKeeper. It sends nothing while ZooKeeper responds."""

    what = ZOOKEEPER_ROUTE
    is_vital = True

    def __init__(self, state: PollState, snapshot: Callable[[], ClusterSnapshot]) -> None:
        super().__init__(state)
        self._snapshot = snapshot
        self._has_persistent_state = state.target.zookeeper is not None and has_persistent_state()
        self._has_held_back = False
        self._chosen: int | None = None
        self.policy = BlockingPolicy()
        self.has_stopped: Callable[[], Awaitable[bool]] | None = None
        self.is_route_lost: Callable[[], bool] = lambda: False
        """Whether the failing `-z` address has worked before, which is evidence of an outage."""
        self._pool: BrokerPool | None = None
        self._was_needed = False
        self._retry_at: dict[int, float] = {}
        """When a broker that could not read from ZooKeeper is worth another wait."""
        self.reports_no_quorum: Callable[[], Awaitable[bool]] | None = None
        """Asks the ZooKeeper servers themselves. If they confirm the outage, no broker's thread is put at risk."""
        self.list_topics: Callable[[], Awaitable[Sequence[str]]] | None = None
        """Finds topics for the test, for a command that reads none."""
        self._listed: Sequence[str] = ()
        state.may_zookeeper_work = True

    def period_s(self) -> float:
        return _RECHECK_S if self._was_needed else _PERIOD_S

    async def poll(self) -> None:
        snapshot = self._snapshot()
        is_needed = snapshot.zookeeper_fault is not None and snapshot.is_loaded
        is_working = await self.is_zookeeper_working() if is_needed else None
        if is_working:
            self.state.set_fault(self.what, _LOCATION, "only the brokers reach ZooKeeper")
        elif is_needed and is_working is None and self._has_held_back:
            self.state.set_fault(self.what, _LOCATION, ROUTE_UNCHECKED, is_urgent=True)
        else:
            self.state.clear_fault(self.what, _LOCATION)
        self._was_needed = is_needed
        self.state.may_zookeeper_work = not is_needed or bool(is_working)

    async def registrations(self, read_directly: ReadRegistrations) -> Registrations:
        """Return the registrations for the guard, from ZooKeeper or else from a broker that has just read from it.

        Raises AdapterError without either proof that ZooKeeper works.
        """
        snapshot = self._snapshot()
        if snapshot.zookeeper_fault is not None and (brokers := await self._listed_by_witness(snapshot)):
            return Registrations(None, brokers)
        return await read_directly()

    async def _listed_by_witness(self, snapshot: ClusterSnapshot) -> frozenset[int] | None:
        """Return the brokers that the witness lists, or None unless it reads from ZooKeeper now."""
        if self.list_topics is not None and not (snapshot.topics or self._listed):
            self._listed = (await self.list_topics())[:_MAX_TOPICS]
        pool = self.state.pool
        broker = self._witness(snapshot)
        if broker is None or time.monotonic() < self._retry_at.get(broker, 0):
            return None
        if (is_working := await self.is_zookeeper_working()) is False:
            self._retry_at[broker] = time.monotonic() + _RECHECK_S
        address = pool.address_of(broker)
        view = await read_view(pool, address) if is_working and address else None
        return None if view is None else frozenset(view.brokers)

    async def is_zookeeper_working(self) -> bool | None:
        """Return whether a broker can read from ZooKeeper, or None if no broker or topic is suitable for the test."""
        snapshot = self._snapshot()
        names = [topic.name for topic in islice(snapshot.topics, _MAX_TOPICS)] or self._listed
        self._has_held_back = False
        if self.state.mode is Mode.KRAFT or (broker := self._witness(snapshot)) is None:
            return None
        if self.reports_no_quorum is not None and await self.reports_no_quorum():
            return False
        is_route_lost = self.is_route_lost() and not self.policy.is_overridden
        if is_route_lost and self.policy.role in (Role.COMMAND, Role.WATCH):
            return False  # The evidence of an outage takes the place of a broker's response.
        if is_route_lost or not self.policy.allows_config_read():
            self._has_held_back = True
            return False if self.has_stopped is not None and await self.has_stopped() else None
        if not names:
            return None
        link = (await self._own_pool()).link(broker, Lane.BULK, timeout_s=QUICK_TIMEOUT_S)
        is_connected = False
        try:
            if not is_zookeeper_broker(await link.versions()):
                return None
            # Without ZooKeeper's address, the topic configs are read through the brokers in any case.
            if self.state.target.zookeeper is not None and not await _can_spare_a_thread(link, broker):
                return None
            self._has_held_back = not self._may_request(snapshot)
            if self._has_held_back:
                return None
            is_connected = True
            with from_broker():
                configs, _ = await fetch_topic_settings(link, names, (MIN_ISR,))
        except AdapterError as error:
            is_blocked = is_connected and isinstance(error, NoResponseError | RequestWithheldError)
            return False if is_blocked else None
        return True if configs else None  # A broker refuses a forbidden topic without reading ZooKeeper.

    def _may_request(self, snapshot: ClusterSnapshot) -> bool:
        """Return whether the request is worth a thread, and will not be repeated by run after run.

        A scheduled check in a new container does not know of the requests that its predecessors left blocked.
        """
        if (
            self.state.target.zookeeper is None
            or self.state.scope.follows_changes
            or self._has_persistent_state
            or self.policy.is_overridden
        ):
            return True
        return any(fault.what == VERSIONS and fault.kind is FailureKind.REFUSED for fault in snapshot.faults)

    def _witness(self, snapshot: ClusterSnapshot) -> int | None:
        """Return the broker to ask: a random one, for as long as it responds."""
        failing = {fault.broker for fault in snapshot.faults if fault.what in (VERSIONS, CUT_OFF_FAULT)}
        responding = set(self.state.up).difference(failing, self.state.silent)
        if self._chosen not in responding:
            # Repeated commands return to a broker that they have blocked, where the guard stops them.
            blocked = responding.intersection(unanswered_brokers(self.state.cluster_id))
            self._chosen = random.choice(sorted(blocked or responding)) if responding else None
        return self._chosen

    async def _own_pool(self) -> BrokerPool:
        """Return a pool whose guard does not require ktui's own ZooKeeper session, but shares the brokers' slots."""
        if self._pool is None or self._pool.identity is not self.state.pool.identity:
            await self.close()
            self._pool = self.state.pool.sibling()
            self._pool.guard.read_registrations = None
        self._pool.learn(self.state.pool.known())
        return self._pool

    async def close(self) -> None:
        if self._pool is not None:
            await self._pool.close()


async def _can_spare_a_thread(link: Link, broker: int) -> bool:
    """Return whether a broker is known to have enough handler threads. It serves its own configs from memory."""
    threads = (await describe_broker_configs(link, broker, keys=(_IO_THREADS,))).get(_IO_THREADS)
    return threads is not None and int(threads.value or 0) >= _MIN_IO_THREADS
