"""Batches written to several topics by one producer, each as a transaction where there is an id for that.

`RecordWriter` is not enough here: it writes to one topic, and does not tell the producer id that proves a commit.
"""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from functools import partial
from typing import Final, TypeVar

from ktui.adapters.changes.dead_letters import requests
from ktui.adapters.changes.dead_letters.choice import Outgoing
from ktui.adapters.changes.extras import best_effort
from ktui.adapters.changes.operation import SERVER_SHARE, ApplyContext
from ktui.adapters.client.connections.link import Lane, Link
from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.internal_topics import uncreatable_message, uncreatable_topics
from ktui.adapters.cluster.topic_names import TRANSACTION_TOPIC
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.dead_letters.journal import Written
from ktui.adapters.dead_letters.logs import TopicLog, retried
from ktui.adapters.records.writing.batch_bytes import ProducerId, batch_bytes
from ktui.adapters.records.writing.new_records import NewRecord

T = TypeVar("T")
TRANSACTION_TIMEOUT: Final = timedelta(seconds=30)
"""How long readers of committed records wait behind the batch of a ktui that was killed."""
_AT_ONCE: Final = 4
"""Partitions: requests to one broker wait for each other, and their time runs meanwhile."""


class BatchWriter:
    """Every request is repeated while leaders move or connections break; brokers store it once. AdapterErrors."""

    def __init__(
        self, context: ApplyContext, logs: Mapping[str, TopicLog], transactional_id: str | None
    ) -> None:
        self.transactional_id = transactional_id
        self._admin = context.admin
        self._patience_s = context.patience.wait_s
        self._timeout = timedelta(milliseconds=round(1000 * SERVER_SHARE * context.timeout_s))
        self._logs = logs
        self._coordinator: int | None = None
        self._producer: ProducerId | None = None
        self._sequences: Counter[tuple[str, int]] = Counter()

    async def start(self) -> ProducerId:
        """Take the id, unless that was done; a transaction that was left open under it is ended."""
        if self._producer is None:
            ask = partial(
                requests.new_producer, transactional_id=self.transactional_id, lasts=TRANSACTION_TIMEOUT
            )
            self._producer = await self._retried(partial(self._at_coordinator, ask))
            self._sequences.clear()
        return self._producer

    async def write(self, batch: Sequence[Outgoing]) -> Written:
        """Where its first record stands."""
        producer, name = await self.start(), self.transactional_id
        by_place: dict[tuple[str, int], list[NewRecord]] = {}
        for each in batch:
            by_place.setdefault((each.topic, each.partition), []).append(each.record)
        if name is not None:
            add = partial(
                requests.add_partitions, transactional_id=name, producer=producer, partitions=by_place
            )
            await self._retried(partial(self._at_coordinator, add))
        places, offsets = list(by_place), []
        for start in range(0, len(places), _AT_ONCE):
            writes = (self._produce(producer, one, by_place[one]) for one in places[start : start + _AT_ONCE])
            for told in await asyncio.gather(*writes, return_exceptions=True):
                if isinstance(told, BaseException):
                    raise told
                offsets.append(told)
        return Written(*places[0], offsets[0], producer.id)

    async def commit(self) -> None:
        end = self._ending(commits=True)
        try:
            await end()
        except AdapterError as error:
            # The request may still arrive, and would commit a part of the next batch: that one gets another epoch.
            self._producer = None
            if not error.is_retriable:
                raise
            await self._retried(end)

    async def abort(self) -> None:
        """So that readers need not wait for the time-out."""
        if self._producer is not None and self.transactional_id is not None:
            await best_effort(self._ending(commits=False)())
        self._producer = None

    def _ending(self, *, commits: bool) -> Callable[[], Awaitable[None]]:
        assert self._producer is not None
        assert self.transactional_id is not None
        end = partial(
            requests.end_transaction,
            transactional_id=self.transactional_id,
            producer=self._producer,
            commits=commits,
        )
        return partial(self._at_coordinator, end)

    async def _produce(
        self, producer: ProducerId, place: tuple[str, int], records: Sequence[NewRecord]
    ) -> int:
        name, now_ms = self.transactional_id, round(time.time() * 1000)
        data = batch_bytes(
            records, producer, self._sequences[place], now_ms, is_transactional=name is not None
        )
        send = partial(requests.produce, transactional_id=name, place=place, batch=data, within=self._timeout)
        offset = await self._retried(partial(self._logs[place[0]].at_leader, place[1], send, Lane.ADMIN))
        self._sequences[place] += len(records)
        return offset

    async def _at_coordinator(self, ask: Callable[[Link], Awaitable[T]]) -> T:
        if self.transactional_id is None:
            return await self._admin.at_any(ask, Lane.ADMIN)
        if self._coordinator is None:
            find = partial(requests.coordinator_of, transactional_id=self.transactional_id)
            try:
                self._coordinator = await self._admin.at_any(find)
            except RequestError as error:
                raise await self._explained(error) from None
        try:
            return await self._admin.at_broker(self._coordinator, ask)
        except AdapterError:
            self._coordinator = None
            raise

    async def _explained(self, error: RequestError) -> RequestError:
        """Return a final error with the cause if the transaction log cannot be created, else the same error."""
        if error.code != ErrorCode.COORDINATOR_NOT_AVAILABLE:
            return error
        with suppress(AdapterError):
            brokers = (await self._admin.at_any(describe_cluster)).brokers
            for broker in [one.id for one in brokers if not one.is_fenced][:1]:
                find = partial(
                    uncreatable_topics, broker=broker, broker_count=len(brokers), topics=[TRANSACTION_TOPIC]
                )
                for topic, reason in (await self._admin.at_broker(broker, find, Lane.READ)).items():
                    error = RequestError(
                        error.code, error.name, f"{error}. {uncreatable_message(topic, reason)}"
                    )
                    error.is_retriable = False
        return error

    async def _retried(self, ask: Callable[[], Awaitable[T]]) -> T:
        return await retried(ask, self._patience_s)
