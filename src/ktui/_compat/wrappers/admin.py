"""Released classes whose callers chose a broker and a lane themselves, as subclasses of the current ones."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection
from typing import Protocol, TypeVar

from ktui._adapters.changes import admin, kafka_admin
from ktui._adapters.client.client import LinkPool, before_change
from ktui._adapters.client.connections.blocking.guard import BlockingGuard
from ktui._adapters.client.connections.codec import ApiKey
from ktui._adapters.client.connections.lane import Lane
from ktui._adapters.client.connections.link import Link
from ktui._adapters.client.lanes import lane_for
from ktui._adapters.client.leaders import LeaderMap
from ktui._adapters.client.reader import OffsetOutOfRangeError
from ktui._adapters.client.requests.change_result import ChangeResult
from ktui._adapters.client.requests.fetch_wire import FetchedPartition
from ktui._adapters.client.retries import pause_s
from ktui._adapters.client.types import TopicDescription
from ktui._adapters.common.errors import AdapterError, AuthenticationError
from ktui._adapters.dlq import topic_log

T = TypeVar("T")


class AdminClient(admin.AdminClient, Protocol):
    """The admin client's protocol, with the routing methods that `client` has replaced."""

    async def at_any(self, ask: Callable[[Link], Awaitable[T]], lane: Lane = Lane.READ) -> T:
        """Send a request to any broker."""

    async def at_broker(
        self, broker: int, send: Callable[[Link], Awaitable[T]], lane: Lane = Lane.ADMIN
    ) -> T:
        """Send a request to the given broker."""

    async def at_controller(self, send: Callable[[Link], Awaitable[T]], timeout_s: float) -> T:
        """Send a request to the controller."""

    async def answer_at_controller(
        self, send: Callable[[Link], Awaitable[ChangeResult]], timeout_s: float
    ) -> ChangeResult:
        """Send a change to the controller and return its result."""


class BrokerAdmin(kafka_admin.BrokerAdmin):
    """The current `BrokerAdmin`, extended with the routing methods of the released `AdminClient`."""

    def __init__(
        self,
        pool: LinkPool,
        *,
        timeout_s: float = 10.0,
        pending_deletions: Callable[[], Awaitable[Collection[str] | None]] | None = None,
        known_size: Callable[[str], int | None] | None = None,
        guard: BlockingGuard | None = None,
    ) -> None:
        super().__init__(
            pool, timeout_s=timeout_s, pending_deletions=pending_deletions, known_size=known_size, guard=guard
        )
        self._pool = pool

    async def at_any(self, ask: Callable[[Link], Awaitable[T]], lane: Lane = Lane.READ) -> T:
        """Send a request to any broker."""
        return await ask(self._pool.bootstrap_link(lane, timeout_s=self._timeout_s))

    async def at_broker(
        self, broker: int, send: Callable[[Link], Awaitable[T]], lane: Lane = Lane.ADMIN
    ) -> T:
        """Refresh the metadata, then send a request to the given broker."""
        await before_change(self.client.metadata())
        return await send(self._pool.link(broker, lane, timeout_s=self._timeout_s))

    async def at_controller(self, send: Callable[[Link], Awaitable[T]], timeout_s: float) -> T:
        """Send a request to the controller."""
        return await self.client.on_controller(send, timeout_s)

    async def answer_at_controller(
        self, send: Callable[[Link], Awaitable[ChangeResult]], timeout_s: float
    ) -> ChangeResult:
        """Send a change to the controller and return its result."""
        return await self.client.on_controller(send, timeout_s)


class Brokers(topic_log.TopicAccess, Protocol):
    """The part of the released `AdminClient` that `TopicLog` used."""

    async def at_broker(self, broker: int, send: Callable[[Link], Awaitable[T]], lane: Lane = ...) -> T:
        """Send a request to the given broker."""


class TopicLog(topic_log.TopicLog):
    """A topic's log, with direct access to its leaders."""

    def __init__(self, brokers: topic_log.TopicAccess, topic: TopicDescription) -> None:
        super().__init__(brokers, topic)
        self._client = brokers.client
        self._leaders = LeaderMap([topic])

    async def at_leader(self, partition: int, ask: Callable[[Link], Awaitable[T]], lane: Lane) -> T:
        """Send a request to a partition's leader. On a lane that no read uses, it counts as a change."""
        api = next((api for api in ApiKey if lane_for(api) is lane), ApiKey.PRODUCE)
        return await self._client.on_leader(api, (self.name, partition), ask, self._leaders)

    async def fetched(self, partition: int, offset: int, size: int) -> tuple[bytes, FetchedPartition] | None:
        """Fetch from a partition, and return the raw record bytes and the response header, or None if the
        offset is out of range.
        """
        try:
            record_set = await self.reader.fetch(partition, offset, size)
        except OffsetOutOfRangeError:
            return None
        return record_set.data, record_set.header


async def retried(ask: Callable[[], Awaitable[T]], within_s: float) -> T:
    """Call `ask` until it succeeds, retrying after retriable errors. Raises the last error after `within_s` seconds."""
    deadline, attempt = time.monotonic() + within_s, 0
    while True:
        try:
            return await ask()
        except AdapterError as error:
            if (
                not error.is_retriable
                or isinstance(error, AuthenticationError)
                or time.monotonic() > deadline
            ):
                raise
        attempt += 1
        await asyncio.sleep(pause_s(attempt))
