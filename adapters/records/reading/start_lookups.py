"""Looks up a tail's start offsets in one task per leader, so that a hung leader does not hold up the others."""

import asyncio
from collections import defaultdict
from contextlib import suppress
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.timeouts import sliding_timeout
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.late_start import LATE_AFTER_FAILURE_S
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.partition_cursor import SILENCE_TIMEOUT_S, PartitionCursor
from ktui.adapters.records.reading.positioning import begin_positioning, position_cursors
from ktui.adapters.records.tail_start import Latest

_FIRST_RESPONSE_WAIT_S: Final = 0.2
"""How long a leader may be overdue if it has not responded to any request, even to a handshake."""
_HANDSHAKE_ROUND_TRIPS: Final = 5
"""The round trips for TCP, TLS and ApiVersions, and one to spare."""


class _Lookup(NamedTuple):
    leader: int
    cursors: list[PartitionCursor]
    generation: int
    started_at: float


class StartLookups:
    """The running lookups of one tail. Each one wakes the coordinator when it ends."""

    def __init__(self, context: TailContext, pool: BrokerPool, lookup: TopicLookup) -> None:
        self._context = context
        self._pool = pool
        self._lookup = lookup
        self._running: dict[asyncio.Task[None], _Lookup] = {}

    @property
    def is_idle(self) -> bool:
        return all(task.done() for task in self._running)

    @property
    def is_awaited(self) -> bool:
        """Whether a first attempt is running and not yet overdue."""
        return bool(self._awaited())

    async def cancel_obsolete(self) -> bool:
        """Cancel the lookups whose leader or start position has changed, and return whether there were any."""
        obsolete = [task for task, lookup in self._running.items() if self._is_obsolete(lookup)]
        await self._remove(obsolete)
        return bool(obsolete)

    def start(self, *, is_last_attempt: bool) -> None:
        """Start the lookups that are due and not yet running."""
        context = self._context
        now = asyncio.get_running_loop().time()
        due, lane = begin_positioning(context)
        covered = {cursor for lookup in self._running.values() for cursor in lookup.cursors}
        by_leader: defaultdict[int, list[PartitionCursor]] = defaultdict(list)
        for cursor in due:
            if cursor not in covered:
                by_leader[cursor.leader].append(cursor)
        for leader, cursors in by_leader.items():
            work = position_cursors(context, self._lookup, cursors, lane, is_last_attempt=is_last_attempt)
            task = asyncio.create_task(work, name=f"start offsets on broker {leader}")
            task.add_done_callback(lambda _: context.wake.set())
            self._running[task] = _Lookup(leader, cursors, context.generation, now)

    async def wait(self) -> None:
        """Wait until each first attempt has ended or is overdue. Overdue lookups and retries keep running."""
        try:
            with suppress(TimeoutError):
                while awaited := self._awaited():
                    async with sliding_timeout(self._deadline):
                        await asyncio.wait(awaited, return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            await self.close()
            raise
        await self._remove([task for task in self._running if task.done()])
        for lookup in self._running.values():
            self._report_silence(lookup)

    async def close(self) -> None:
        """Cancel all lookups, and wait for them to end."""
        for task in self._running:
            task.cancel()
        await asyncio.gather(*self._running, return_exceptions=True)
        self._running.clear()

    async def _remove(self, tasks: list[asyncio.Task[None]]) -> None:
        """End these lookups, and raise any error that one of them did not handle."""
        if cancelled := [task for task in tasks if task.cancel()]:
            await asyncio.wait(cancelled)
        for task in tasks:
            del self._running[task]
            if not task.cancelled():
                task.result()

    def _is_obsolete(self, lookup: _Lookup) -> bool:
        context = self._context
        return lookup.generation != context.generation or any(
            cursor.leader != lookup.leader or context.cursors.get(cursor.partition) is not cursor
            for cursor in lookup.cursors
        )

    def _awaited(self) -> list[asyncio.Task[None]]:
        return [
            task
            for task, lookup in self._running.items()
            if not task.done() and not all(one.is_overdue or one.blocked_reason for one in lookup.cursors)
        ]

    def _deadline(self) -> float:
        return max((self._overdue_at(self._running[task]) for task in self._awaited()), default=-inf)

    def _report_silence(self, lookup: _Lookup) -> None:
        """Let other partitions' records pass an overdue leader, and mark its partitions unavailable if that lasts."""
        now = asyncio.get_running_loop().time()
        is_overdue = now >= self._overdue_at(lookup)
        is_late = is_overdue and now >= self._silent_at(lookup, LATE_AFTER_FAILURE_S)
        is_unavailable = now >= self._silent_at(lookup, SILENCE_TIMEOUT_S)
        for cursor in lookup.cursors:
            if cursor.blocked_reason is None:
                cursor.is_overdue |= is_overdue
                cursor.is_start_late |= is_late  # A late handshake does not make its offsets timely.
                if is_unavailable:
                    cursor.blocked_reason = f"broker {lookup.leader} is not responding"
                    self._context.is_dirty = True
            cursor.needs_leader |= is_unavailable

    def _overdue_at(self, lookup: _Lookup) -> float:
        """Return the loop time from which the tail continues without this leader."""
        spec = self._context.spec
        is_alive = self._heard_at(lookup.leader) >= lookup.started_at - _FIRST_RESPONSE_WAIT_S
        # With a limit or a query, the order of the records can change the result.
        if is_alive or spec.max_records is not None or not spec.query.is_plain:
            return self._silent_at(lookup, SILENCE_TIMEOUT_S)
        # A leader that joined sooner would start at its current end, and skip what was written meanwhile.
        wait_s = LATE_AFTER_FAILURE_S if isinstance(spec.start, Latest) else _FIRST_RESPONSE_WAIT_S
        return self._silent_at(lookup, wait_s)

    def _silent_at(self, lookup: _Lookup, silence_s: float) -> float:
        """Return the loop time at which a leader will have been silent this long, excluding distance and logins."""
        network = self._pool.network
        address = self._pool.address_of(lookup.leader)
        since = max(lookup.started_at, self._heard_at(lookup.leader), network.logged_in_at())
        # Until it responds, only its TCP handshake shows that a broker is farther away than the others.
        connect_s = max((attempt.connect_s for attempt in network.attempts.values()), default=0.0)
        usual_s = network.setup_s + network.round_trip_s(address)
        return since + max(usual_s + silence_s, _HANDSHAKE_ROUND_TRIPS * connect_s)

    def _heard_at(self, leader: int) -> float:
        if (address := self._pool.address_of(leader)) is None:
            return -inf
        node = self._pool.network.node(address)
        return asyncio.get_running_loop().time() if node.is_receiving else node.heard_at
