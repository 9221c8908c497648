"""Decides whether a blocking request may be sent, and waits for its response after the caller has given up.

At exit, ktui waits up to 2 seconds for outstanding responses. After an unanswered request, a broker gets requests
again if the response arrives late, or if the sender sees its topic creation, new partitions or topic deletion take
effect. It also does if the request went to its advertised address and it now reports another controller or set of
brokers, or if ZooKeeper or another broker confirms, at least 20 seconds later, that it is still registered.
"""

import asyncio
import random
import time
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.client.connections.blocking.broker_view import BrokerView, fetch_view, is_migrating
from ktui.adapters.client.connections.blocking.classify import (
    may_block,
    topic_created_by,
    was_read_from_zookeeper,
)
from ktui.adapters.client.connections.blocking.policy import BlockingPolicy
from ktui.adapters.client.connections.blocking.slots import DRAIN_S, ClusterSlots, Slot, UnansweredRequest
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectionLostError,
    FailureKind,
    NoResponseError,
    ProtocolError,
    RequestWithheldError,
)
from ktui.adapters.common.formats import name_brokers

SESSION_S: Final = 20.0
"""A broker that loses ZooKeeper stays registered until its session expires, by default after 18 s."""
OVERDUE_S: Final = 10.0
"""Other senders queue behind a request for this long, or for its own timeout if that is longer."""
_LATE_RESPONSE_S: Final = 600.0
"""By default, brokers close a connection that has been idle for this long."""
_ABORT_S: Final = 0.2
_BRIEF_WAIT_S: Final = 0.05
_POLL_S: Final = 0.01
_READS: Final = (
    ApiKey.DESCRIBE_CONFIGS,
    ApiKey.DESCRIBE_CLIENT_QUOTAS,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
)


class Registrations(NamedTuple):
    """The cluster ID and registered brokers, freshly read from ZooKeeper. A field is None if ktui may not read it."""

    cluster_id: str | None
    brokers: frozenset[int] | None


type ReadRegistrations = Callable[[], Awaitable[Registrations]]
"""A function that reads the registrations. It raises AdapterError if ZooKeeper is not responding."""


class WithheldFromBrokerError(RequestWithheldError):
    """The request was withheld from one broker. Another broker may accept it."""

    def __init__(self, message: str, address: Address, *, is_temporary: bool = False) -> None:
        super().__init__(message)
        self.address = address
        self.is_temporary = is_temporary
        """Whether waiting for this broker may help."""


class Permit(NamedTuple):
    """A locked slot in which the request is already recorded. It must be passed to `send` at once."""

    slot: Slot
    request: UnansweredRequest
    view: BrokerView


class BlockingGuard:
    """A guard that allows only one unanswered request per broker among those that can block on ZooKeeper.

    Each pool has its own guard.
    """

    def __init__(self, read_registrations: ReadRegistrations | None = None) -> None:
        self.read_registrations = read_registrations
        """The function that queries ZooKeeper, if the user gave its address."""
        self._pending: dict[asyncio.Task[bytes], tuple[Permit, Connection]] = {}
        self._lost: dict[int, Permit] = {}
        """The last request of each API that ended without a response."""
        self._is_closed = False
        self.policy = BlockingPolicy()
        self.pending_reads: list[Permit] = []
        """The unanswered reads of this process. A change does not count, because another broker must confirm it."""

    def join(self, other: BlockingGuard) -> None:
        """Follow the rules of a sibling pool's guard."""
        self.read_registrations = other.read_registrations
        self.policy = other.policy
        self.pending_reads = other.pending_reads

    async def admit(
        self,
        connection: Connection,
        request: RawRequest,
        deadline: float,
        *,
        lane: Lane,
        has_alternatives: bool,
    ) -> Permit | None:
        """Wait for the broker's slot, or return None at once if the request cannot block.

        With `has_alternatives`, give up early so that the caller can try another broker.
        Raises RequestWithheldError. After any other error the connection must be closed.
        """
        if not may_block(connection.versions, request):
            return None
        admission = _Admission(connection, request, deadline, self, lane)
        permit = await admission.run(has_alternatives=has_alternatives)
        if permit is not None and self._is_closed:  # nobody would wait for the response
            permit.slot.write(None)
            permit.slot.lock.release()
            raise NoResponseError(f"{connection.address}: the connections were closed")
        return permit

    def send(self, permit: Permit, connection: Connection, request: RawRequest) -> asyncio.Task[bytes]:
        """Send the request in a task that outlives its caller, because a late response frees the slot."""
        task = asyncio.create_task(_exchange(permit, connection, request))
        self._pending[task] = permit, connection
        if request.api_key in _READS and not self.policy.is_overridden:
            self.pending_reads.append(permit)
        task.add_done_callback(partial(self._release, request.api_key))
        return task

    def _release(self, api_key: int, task: asyncio.Task[bytes]) -> None:
        """Unlock the slot of a finished request, and remember its permit if no response arrived."""
        permit, _ = self._pending.pop(task)
        if permit in self.pending_reads:
            self.pending_reads.remove(permit)
        permit.slot.lock.release()
        if task.cancelled() or task.exception() is not None:
            self._lost[api_key] = permit

    def confirm(self, api: ApiKey) -> None:
        """Free the slot of a change whose response was lost. The change must have visibly taken effect."""
        if (permit := self._lost.pop(api, None)) is None:
            return
        for slot, request in ClusterSlots(permit.view.cluster_id).abandoned():
            if slot is permit.slot and request == permit.request:
                slot.write(None)

    async def close(self) -> None:
        """Wait briefly for responses that are not overdue, then abandon the remaining requests."""
        self._is_closed = True
        now = time.time()
        if expected := [
            task for task, (permit, _) in self._pending.items() if now < permit.request.overdue_at
        ]:
            await asyncio.wait(expected, timeout=DRAIN_S)
        for _, connection in self._pending.values():
            connection.abort()
        if self._pending:
            await asyncio.wait(list(self._pending), timeout=_ABORT_S)


async def _exchange(permit: Permit, connection: Connection, request: RawRequest) -> bytes:
    """Send a permitted request, wait even for a very late response, and clear its slot when that arrives."""
    try:
        async with asyncio.timeout(max(_LATE_RESPONSE_S, permit.request.overdue_at - permit.request.sent_at)):
            response = await connection.exchange(request)
    except TimeoutError:
        raise ConnectionLostError(f"{connection.address}: no response") from None
    permit.slot.write(None)
    with suppress(ProtocolError):  # the caller reports it
        if was_read_from_zookeeper(request, response):
            _clear_reconnected(
                ClusterSlots(permit.view.cluster_id), permit.view.brokers, permit.request.sent_at
            )
    return response


def _clear_reconnected(slots: ClusterSlots, registered: Collection[int], at: float) -> None:
    """Clear the abandoned requests of brokers that were registered in a working ZooKeeper at the given time."""
    for slot, request in slots.abandoned():
        suspects = request.brokers if slot.broker is None else (slot.broker,)
        if at - request.sent_at >= SESSION_S and all(broker in registered for broker in suspects):
            slot.write(None)


class _Admission:
    """The checks and the wait for a free slot that precede one blocking request."""

    def __init__(
        self, connection: Connection, request: RawRequest, deadline: float, guard: BlockingGuard, lane: Lane
    ) -> None:
        self._connection = connection
        self._deadline = deadline
        self._guard = guard
        self._lane = lane
        self._read_registrations = guard.read_registrations
        self._loop = asyncio.get_running_loop()
        self._api = ApiKey(request.api_key).title
        self._reads_configs = request.api_key == ApiKey.DESCRIBE_CONFIGS
        self._not_sent = f"{self._api} not sent"
        self._topic = topic_created_by(request)

    async def run(self, *, has_alternatives: bool) -> Permit | None:
        """Wait for the broker's slot and return a permit, or None if the request turns out not to block.

        Raises RequestWithheldError if the request must not be sent.
        """
        if self._topic is None:
            await self._check_policy()
        view = await self._query_broker(partial(fetch_view, topic=self._topic))
        if view.has_topic:
            return None
        # Most users may not describe the internal topics, which nearly always exist.
        if self._topic is not None and not view.hides_topic:
            await self._check_policy()
        if view.broker is None and has_alternatives:
            raise self._withheld_error("the broker at this address is unknown", is_temporary=True)
        slots = ClusterSlots(view.cluster_id)
        await self._check_zookeeper(view, slots)
        await self._clear_after_election(view, slots)
        until = min(self._deadline, self._loop.time() + _BRIEF_WAIT_S) if has_alternatives else self._deadline
        queue = slots.for_broker(view.broker).queue
        has_waited = False
        while not queue.try_acquire():
            await self._pause(view, slots, until)
            has_waited = True
        try:
            return await self._claim_when_free(view, slots, until, is_stale=has_waited)
        finally:
            queue.release()

    async def _check_policy(self) -> None:
        policy = self._guard.policy
        if policy.check_outage is not None:
            started = self._loop.time()
            await policy.check_outage(self._lane)
            self._deadline += (
                self._loop.time() - started
            )  # Waiting for a firewall must not time the request out.
        if not (policy.allows_config_read() if self._reads_configs else policy.allows()):
            raise policy.denial(self._api)

    def _blockers(self, view: BrokerView) -> tuple[int | None, ...]:
        """Return the IDs of the slots that must be empty: this broker's, and that of the process's unanswered read.

        A read on a broker that has since been dropped does not count, because dropping a broker needs ZooKeeper.
        """
        own = (permit.slot.broker for permit in self._guard.pending_reads if self._topic is None)
        return tuple(
            dict.fromkeys((*_conflicting_slots(view), *(each for each in own if each in view.brokers)))
        )

    async def _claim_when_free(
        self, view: BrokerView, slots: ClusterSlots, until: float, *, is_stale: bool
    ) -> Permit:
        """Poll until the broker's slot can be claimed, refreshing a stale view of the cluster first."""
        while True:
            if not slots.occupied(self._blockers(view)):
                if is_stale:  # an outdated controller in the record would later pass for a new election
                    view = await self._query_broker(partial(fetch_view, topic=None))
                    await self._check_zookeeper(view, slots)
                if (permit := self._try_claim(view, slots)) is not None:
                    return permit
            await self._pause(view, slots, until)
            is_stale = True

    def _try_claim(self, view: BrokerView, slots: ClusterSlots) -> Permit | None:
        """Lock the broker's slot and record the request in it, or return None if a conflicting slot is taken."""
        slot = slots.for_broker(view.broker)
        now = time.time()
        if not slot.lock.try_acquire():
            return None
        if slot.read() is None:
            overdue_at = now + max(OVERDUE_S, self._deadline - self._loop.time())
            request = UnansweredRequest(now, overdue_at, view.controller, view.brokers)
            # Write before checking the other slots: of two racing senders, at least one then sees the other.
            slot.write(request)
            if slots.occupied(self._blockers(view)) == [slot]:
                return Permit(slot, request, view)
            slot.write(None)
        slot.lock.release()
        return None

    async def _pause(self, view: BrokerView, slots: ClusterSlots, until: float) -> None:
        """Sleep briefly. Raises WithheldFromBrokerError if further waiting is pointless."""
        if slots.stuck(self._blockers(view)):
            brokers = (slot.broker for slot in slots.stuck((view.broker, *view.brokers)))
            error = self._withheld_error(
                f"ZooKeeper may be down (no response from {format_brokers(brokers)}). Once it is back, run ktui "
                "doctor --retry-zookeeper (or :retry-zookeeper in the console)"
            )
            error.kind = FailureKind.ZOOKEEPER_SUSPECTED
            raise error
        if self._loop.time() + _POLL_S >= until:
            busy = [slot.broker for slot in slots.occupied(self._blockers(view))][:1] or [view.broker]
            reason = (
                f"{format_brokers(busy)} is still working on an earlier request, so ZooKeeper may be slow "
                "or down. Try again"
            )
            raise self._withheld_error(reason, is_temporary=True)
        await asyncio.sleep(_POLL_S * random.uniform(0.5, 1))

    async def _check_zookeeper(self, view: BrokerView, slots: ClusterSlots) -> None:
        """Raise RequestWithheldError if ZooKeeper is down, belongs to another cluster or does not list the broker.

        Otherwise clear the abandoned requests of brokers that have reconnected. Do nothing without ZooKeeper's
        address.
        """
        if self._read_registrations is None:
            return
        try:
            async with asyncio.timeout_at(self._deadline):
                cluster_id, registered = await self._read_registrations()
        except AdapterError, TimeoutError:
            reason = "ZooKeeper is not responding, and the request would block a broker thread"
            raise RequestWithheldError(f"{self._not_sent}: {reason}") from None
        if None not in (cluster_id, view.cluster_id) and cluster_id != view.cluster_id:
            reason = f"the ZooKeeper given with -z belongs to cluster {cluster_id}, not {view.cluster_id}"
            raise RequestWithheldError(f"{self._not_sent}: {reason}")
        if registered is None:
            return
        if view.broker is not None and view.broker not in registered:
            raise self._withheld_error(
                f"broker {view.broker} is not registered in ZooKeeper, and the request would block one of its threads"
            )
        _clear_reconnected(slots, registered, time.time())

    async def _clear_after_election(self, view: BrokerView, slots: ClusterSlots) -> None:
        """Clear the broker's abandoned request if its controller or live brokers changed: both need ZooKeeper.

        Metadata has no controller epoch, so the ids stand in for it. Brokers can disagree during an outage, so only
        two views of the same broker are compared.
        """
        if view.broker is None:
            return

        def has_changed(slot: Slot, request: UnansweredRequest) -> bool:
            """Return whether this broker reports a different controller or live brokers than before the request."""
            if not request.brokers or slot.broker != view.broker:
                return False
            return (request.controller, request.brokers) != (view.controller, view.brokers)

        own = (view.broker,)
        before = {slot: request for slot, request in slots.abandoned(own) if has_changed(slot, request)}
        if not before:
            return
        view = await self._query_broker(partial(fetch_view, topic=None))  # the first may predate the record
        # While migrating, a broker names a random controller, and brokers register with the KRaft quorum.
        if view.controller is None or await self._query_broker(is_migrating):
            return
        for slot, request in slots.abandoned(own):
            if before.get(slot) == request and has_changed(slot, request):
                slot.write(None)

    async def _query_broker[T](self, fetch: Callable[[Connection], Awaitable[T]]) -> T:
        """Run `fetch` on the connection. Raises ConnectionLostError if the deadline passes."""
        allowed_s = self._deadline - self._loop.time()
        try:
            async with asyncio.timeout_at(self._deadline):
                return await fetch(self._connection)
        except TimeoutError:
            raise ConnectionLostError(
                f"{self._connection.address}: no response within {allowed_s:.3g} s"
            ) from None

    def _withheld_error(self, reason: str, *, is_temporary: bool = False) -> WithheldFromBrokerError:
        """Return the error that says why the request was not sent to this broker."""
        message = f"{self._not_sent}: {reason}"
        return WithheldFromBrokerError(message, self._connection.address, is_temporary=is_temporary)


def _conflicting_slots(view: BrokerView) -> tuple[int | None, ...]:
    """Return the ids of the slots whose request may be on this broker."""
    return (None, *view.brokers) if view.broker is None else (None, view.broker)


def format_brokers(brokers: Iterable[int | None]) -> str:
    """Return "broker 1" or "brokers 1 and 2" for a message, or "a broker" if no id is known."""
    known = sorted({broker for broker in brokers if broker is not None})
    return name_brokers(known) if known else "a broker"


def unanswered_brokers(cluster_id: str | None) -> list[int | None]:
    """Return the brokers from which requests are being withheld. None stands for an unknown broker."""
    return [slot.broker for slot in ClusterSlots(cluster_id).stuck()]


def has_unanswered_request(cluster_id: str | None) -> bool:
    """Return whether any broker owes a response to a process with this state directory, even one that is not due."""
    return bool(ClusterSlots(cluster_id).occupied())


def allow_retry(cluster_id: str | None) -> str:
    """Clear the abandoned requests when the user asks for it, and return a message that reports the result.

    A request that a running process still waits for is kept: that broker's thread is known to be blocked.
    """
    slots = ClusterSlots(cluster_id)
    cleared = []
    for slot, _ in slots.abandoned():
        slot.write(None)
        cleared.append(slot.broker)
    waiting = unanswered_brokers(cluster_id)
    parts = []
    if cleared:
        parts.append(f"Requests that need ZooKeeper are allowed again on {format_brokers(cleared)}.")
    if waiting:
        parts.append(
            f"Another ktui process is still waiting for {format_brokers(waiting)}. Requests will resume when "
            "the response arrives."
        )
    return " ".join(parts) or "No broker has an unanswered request."
