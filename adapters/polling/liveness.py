"""Finds brokers that the cluster lists as active, but that do not respond.

Kafka notices a hung broker only when its session expires, and never while there is no controller. A broker that
ktui has never reached is only unreachable, unless it refuses connections or lets them time out.
"""

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from itertools import count
from math import inf
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.network_meter import NodeMeter
from ktui.adapters.client.requests.api_versions import ping
from ktui.adapters.cluster.model import NEVER_REACHED, broker_location
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, ConnectError, FailureKind
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState
from ktui.adapters.polling.probe_evidence import (
    Evidence,
    evidence_of,
    may_be_rejected_certificate,
    reaches_other_broker,
)
from ktui.adapters.polling.probe_limits import MIN_INTERVAL_S, ProbeLimit
from ktui.adapters.polling.rest import SHARED_RESPONSE_S

PERIOD_S: Final = 1.0
ROUTINE_EVERY: Final = 3
"""Every third poll probes one broker in turn, in case no other poller has a reason to contact it."""
_MAX_WAITS: Final = 4
"""How many times a routine probe waits for a request in flight, so that a busy or distant broker is spared too."""


class LivenessPoller(Poller):
    """A poller that probes a broker after a request or connection has failed, and reports it if the probe fails too."""

    what = "liveness"
    is_vital = True

    def __init__(self, state: PollState, on_change: Callable[[], None]) -> None:
        super().__init__(state)
        self._on_change = on_change
        self._polls = count(1)
        self._failing_since: dict[int, float] = {}
        self._limits: defaultdict[int, ProbeLimit] = defaultdict(ProbeLimit)
        self._suspects: asyncio.Queue[int] = asyncio.Queue()
        self._unreachable: dict[int, float] = {}
        """When each unreachable broker last failed a probe."""
        self._rejected_at: dict[int, float] = {}
        """When each broker last rejected ktui's certificate with an alert, which a reset sometimes overtakes."""
        self._held_changes: int | None = None
        """The number of changes that wait to be announced, or None if the next one need not wait."""

    def period_s(self) -> float:
        return PERIOD_S

    async def _poll_forever(self, delay_s: float = 0.0) -> None:
        """Probe suspects beside the polls, which a hung broker can hold up for seconds."""
        if not self.state.scope.follows_changes:
            return await super()._poll_forever(delay_s)
        network = self.state.pool.network
        network.on_failure = self._on_failed_connection
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(super()._poll_forever(delay_s))
                while True:
                    tasks.create_task(self._probe(await self._suspects.get()))
        finally:
            network.on_failure = None

    def _on_failed_connection(self, address: Address, idle_s: float | None) -> None:
        """Probe the broker at an address now, or at the next poll if it has just been probed."""
        now = time.monotonic()
        for broker in (each for each in self.state.up if self.state.pool.address_of(each) == address):
            limit = self._limits[broker]
            is_known = broker in self.state.silent or broker in self._unreachable
            if limit.running or is_known or not limit.admit_failure(now, idle_s):
                continue
            self._failing_since.setdefault(broker, time.time())
            if now - limit.sent_at >= MIN_INTERVAL_S:
                limit.sent_at = limit.triggered_at = now
                self._suspects.put_nowait(broker)

    async def poll(self) -> None:
        up = self.state.up
        for broker, failed_at in list(self._unreachable.items()):
            if broker not in up or self._has_responded(broker, since=failed_at):
                self._clear_unreachable(broker)
        self._failing_since = {broker: at for broker, at in self._failing_since.items() if broker in up}
        for broker in up:
            if silence_s := self.state.pool.silence_s(broker):
                self._failing_since.setdefault(broker, time.time() - silence_s)
        turn, remainder = divmod(next(self._polls), ROUTINE_EVERY)
        routine = [up[turn % len(up)]] if up and not remainder else []
        if routine and self.state.may_rest and not self._failing_since:
            await self._probe_unless_heard(routine[0])
        else:
            due = {*self._failing_since, *self.state.silent, *routine}.intersection(up)
            await asyncio.gather(*map(self._probe_unless_triggered, due))
        self._report({broker: at for broker, at in self.state.silent.items() if broker in self.state.up})

    async def confirm(self, suspects: Collection[int]) -> Mapping[int, float]:
        """Probe brokers that have just failed a request, and return since when each silent broker is silent."""
        for broker in suspects:
            self._failing_since.setdefault(broker, time.time())
        await asyncio.gather(*(self._probe(broker) for broker in suspects if broker not in self.state.silent))
        return self.state.silent

    async def _probe_unless_heard(self, broker: int) -> None:
        """Probe a broker, unless it responds to another poller in this tick."""
        tick_at = asyncio.get_running_loop().time()
        for waits in range(1, _MAX_WAITS + 1):
            await asyncio.sleep(SHARED_RESPONSE_S)
            if self._has_responded(broker, since=tick_at):
                return
            if waits == _MAX_WAITS or (node := self._meter(broker)) is None or not node.awaited:
                return await self._probe_unless_triggered(broker, QUICK_TIMEOUT_S - waits * SHARED_RESPONSE_S)

    async def _probe_unless_triggered(self, broker: int, timeout_s: float | None = None) -> None:
        if time.monotonic() - self._limits[broker].triggered_at >= MIN_INTERVAL_S:
            await self._probe(broker, timeout_s)

    async def _probe(self, broker: int, timeout_s: float | None = None) -> None:
        since = self._failing_since.get(broker)
        sent_at = time.time()
        last_recovery = self.state.recovered_at
        is_silent = await self._is_silent(broker, timeout_s or QUICK_TIMEOUT_S)
        if is_silent is None and broker in self.state.silent:
            return  # Only a response ends a silence.
        if is_silent and self.state.recovered_at != last_recovery:
            return  # The probe may have been lost in an outage of ktui's own network.
        if not is_silent:
            self._failing_since.pop(broker, None)
            self._report({other: at for other, at in self.state.silent.items() if other != broker})
        elif since is None:
            self._failing_since.setdefault(broker, sent_at)
        else:
            self._limits[broker].reset_backoff()
            self._report({broker: since, **self.state.silent})

    async def _is_silent(self, broker: int, timeout_s: float) -> bool | None:
        """Send a probe. Return None if its failure does not show that the broker has stopped responding."""
        limit = self._limits[broker]
        limit.running += 1
        limit.sent_at = time.monotonic()
        try:
            error = await self._ping(broker, Lane.READ, timeout_s)
            if error is None or await self._is_alive_despite(broker, error, timeout_s):
                self._clear_unreachable(broker)
                return False
            if (evidence := evidence_of(error)) is Evidence.SILENCE:
                # A timeout may be due to latency, a login or a pause of ktui, which the meter leaves out.
                is_rejected = isinstance(error, ConnectError) and not error.is_silent
                return is_rejected or self.state.pool.silence_s(broker) > 0 or None
            if evidence is Evidence.NOTHING or broker in self.state.silent:
                return None
            if not self._has_responded(broker):
                self._set_unreachable(broker, error)
                return None
            return await self._is_broker_at_fault(broker, error, timeout_s) or None
        finally:
            limit.running -= 1

    async def _is_alive_despite(self, broker: int, error: AdapterError, timeout_s: float) -> bool:
        """Return whether the error is a response, or an open connection works, as it does at a connection limit."""
        if (evidence := evidence_of(error)) not in (Evidence.CLOSED, Evidence.NO_ROUTE):
            return evidence is Evidence.RESPONSE
        lane = self.state.pool.idle_lane(broker)
        return lane is not None and not await self._ping(broker, lane, timeout_s)

    async def _is_broker_at_fault(self, broker: int, error: AdapterError, timeout_s: float) -> bool:
        """Rule out ktui's own certificate and network as the cause of an error."""
        pool = self.state.pool
        may_be_rejected = may_be_rejected_certificate(pool, error)
        if may_be_rejected or evidence_of(error) is Evidence.NO_ROUTE:
            rejected_at = self._rejected_at.get(broker, -inf)
            is_rejected = may_be_rejected and not self._has_responded(broker, since=rejected_at)
            if is_rejected or not await reaches_other_broker(pool, broker, timeout_s=timeout_s):
                # A proxy that terminates TLS for a dead broker looks the same as a rejection.
                if may_be_rejected and self._has_no_working_connection(broker):
                    self._set_unreachable(broker, error)
                return False
            repeated = await self._ping(broker, Lane.READ, timeout_s)
            if repeated is None or evidence_of(repeated) is Evidence.RESPONSE:
                return False  # The network has only just come back, or the alert has arrived this time.
        return self._has_no_working_connection(broker)

    def _has_no_working_connection(self, broker: int) -> bool:
        node = self._meter(broker)
        # A request in flight will either get its response, or time out and close its connection.
        return node is not None and not node.awaited and node.heard_at < self._limits[broker].sent_at

    async def _ping(self, broker: int, lane: Lane, timeout_s: float) -> AdapterError | None:
        """Send one request, and return its error, or None if the broker responds."""
        try:
            await ping(self.state.pool.link(broker, lane, timeout_s=timeout_s, is_urgent=True))
        except AdapterError as error:
            self.state.probe_failures[broker] = error.kind
            if error.kind is FailureKind.CLIENT_CERTIFICATE:
                self._rejected_at[broker] = time.monotonic()
            return error
        return None

    def _meter(self, broker: int) -> NodeMeter | None:
        address = self.state.pool.address_of(broker)
        return None if address is None else self.state.pool.network.node(address)

    def _has_responded(self, broker: int, *, since: float = -inf) -> bool:
        """Return whether a broker has responded at its current address, by default at any time."""
        return (node := self._meter(broker)) is not None and node.has_responded and node.heard_at >= since

    def _set_unreachable(self, broker: int, error: AdapterError) -> None:
        self._unreachable[broker] = time.monotonic()
        self.state.set_fault(NEVER_REACHED, broker_location(broker), str(error), kind=error.kind)

    def _clear_unreachable(self, broker: int) -> None:
        self._unreachable.pop(broker, None)
        self.state.clear_fault(NEVER_REACHED, broker_location(broker))

    def _report(self, silent: Mapping[int, float]) -> None:
        if silent != self.state.silent:
            self.state.silent = silent
            self._announce()

    def _announce(self) -> None:
        """Announce the first change at once, and combine those of the next second.

        Each announcement has every broker polled again, and a failed rack would cause one per broker.
        """
        if self._held_changes is not None:
            self._held_changes += 1
            return
        self._on_change()
        if self.state.scope.follows_changes:
            self._held_changes = 0
            asyncio.get_running_loop().call_later(PERIOD_S, self._announce_held_changes)

    def _announce_held_changes(self) -> None:
        held = self._held_changes
        self._held_changes = None
        if held:
            self._announce()
