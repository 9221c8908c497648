"""The two released producers and their helpers, on top of `client/producer.py`."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import timedelta
from typing import Protocol

from ktui._adapters.changes.dlq.delivery import deliver
from ktui._adapters.changes.dlq.selection import OutgoingRecord
from ktui._adapters.changes.operation import ApplyContext
from ktui._adapters.changes.topic_checks import require_topic
from ktui._adapters.client.batches.builder import BatchBuilder, ProducerId
from ktui._adapters.client.client import KafkaClient, LinkPool
from ktui._adapters.client.connections.blocking.guard import BlockingGuard
from ktui._adapters.client.connections.connection import Connection
from ktui._adapters.client.connections.link import Link
from ktui._adapters.client.connections.pool import BrokerPool
from ktui._adapters.client.producer import TRANSACTION_TIMEOUT, Producer
from ktui._adapters.client.protocol.error_codes import error_for_code
from ktui._adapters.client.requests import produce as requests
from ktui._adapters.client.requests.find_coordinator import find_coordinator
from ktui._adapters.client.requests.produce import add_partitions, end_transaction
from ktui._adapters.client.types import CoordinatorType, TopicDescription, TopicPartition
from ktui._adapters.cluster.partitions import NO_LEADER, Partition
from ktui._adapters.common.addresses import Address
from ktui._adapters.common.errors import AdapterError, NoResponseError
from ktui._adapters.dlq.journal import ProducedRecordLocation
from ktui._adapters.records.writing.buffered_writer import BATCH_BYTES, BufferedWriter
from ktui._adapters.records.writing.new_records import NewRecord
from ktui._adapters.records.writing.record_sizes import JAVA_LIMIT
from ktui._compat.retired.client import is_authorized_for

__all__ = [
    "BATCH_BYTES", "TRANSACTION_TIMEOUT", "AdminLinks", "BatchWriter", "Open", "ProducerId", "RecordWriter",
    "add_partitions", "batch_bytes", "coordinator_of", "end_transaction", "is_authorized_for", "new_producer",
    "produce", "refusal_of",
]  # fmt: skip

Open = Callable[[int], Awaitable[Connection]]


class AdminLinks(LinkPool, Protocol):
    """A pool that can also open the connections of a `RecordWriter`."""

    async def open(self, broker: int, *, timeout_s: float) -> Connection:
        """Open a dedicated connection to a broker."""


class _OpenerPool(BrokerPool):
    """A pool that opens connections by calling a function with the broker ID. Its addresses are placeholders
    for the IDs.
    """

    def __init__(self, open_: Open, brokers: Sequence[int], guard: BlockingGuard | None) -> None:
        super().__init__([Address("broker", broker) for broker in brokers])
        self._open_broker = open_
        self.guard = guard or self.guard
        self._has_own_guard = guard is None

    def address_of(self, node: int | Address) -> Address:
        return node if isinstance(node, Address) else Address("broker", node)

    def learn(self, brokers: Mapping[int, Address]) -> None:
        """Ignore the advertised addresses, because the connect function already knows them."""

    async def close(self) -> None:
        if not self._has_own_guard:
            self.guard = BlockingGuard()  # The caller's guard stays open.
        await super().close()

    async def _open(self, address: Address, timeout_s: float) -> Connection:
        try:
            return await asyncio.wait_for(self._open_broker(address.port), timeout_s)
        except TimeoutError:
            raise NoResponseError(f"broker {address.port} did not respond within {timeout_s:.3g}s") from None


class RecordWriter(BufferedWriter):
    """A `BufferedWriter` with its own connections. `partitions` says for each index whether it has a leader."""

    def __init__(
        self,
        open_: Open,
        brokers: Sequence[int],
        topic: str,
        partitions: Mapping[int, bool],
        *,
        timeout_s: float,
        batch_bytes: int = BATCH_BYTES,
        largest_batch: int | None = None,
        guard: BlockingGuard | None = None,
    ) -> None:
        self._pool = _OpenerPool(open_, brokers, guard)
        self._client = KafkaClient(self._pool, timeout_s=timeout_s)
        rows = tuple(
            Partition(index, brokers[0] if is_led and brokers else NO_LEADER, 0, (), (), (), -1)
            for index, is_led in sorted(partitions.items())
        )
        super().__init__(
            Producer(self._client, timeout_s=timeout_s),
            TopicDescription(topic, None, False, rows),
            batch_bytes=batch_bytes,
            largest_batch=largest_batch,
        )

    async def start(self) -> None:
        await super().start()
        self._topic = await self._client.describe_topic(self._topic.name) or self._topic

    async def close(self) -> None:
        await super().close()
        await self._pool.close()


class _HasTopicId(Protocol):
    id: bytes | None


class BatchWriter(Producer):
    """A `Producer` that writes dead letters to the topics in `logs`."""

    def __init__(
        self, context: ApplyContext, logs: Mapping[str, _HasTopicId], transactional_id: str | None
    ) -> None:
        client, wait_s = context.admin.client, context.patience.wait_s
        super().__init__(client, transactional_id, timeout_s=context.timeout_s, retry_s=wait_s)
        self._admin = context.admin
        self._logs = logs

    async def write(self, batch: Sequence[OutgoingRecord]) -> ProducedRecordLocation:
        """Write all the records, and return the position of the first one."""
        targets = {
            name: (await require_topic(self._admin, name, self._logs[name].id), JAVA_LIMIT)
            for name in {record.topic for record in batch}
        }
        delivery = await deliver(self, batch, targets)
        if failure := delivery.failure or next(iter(delivery.rejected), None):
            raise failure[1]
        assert delivery.written is not None
        return delivery.written


def batch_bytes(
    records: Sequence[NewRecord], producer: ProducerId, sequence: int, now_ms: int, *, is_transactional: bool
) -> bytes:
    """Return the records as one uncompressed batch."""
    builder = BatchBuilder()
    for record in records:
        timestamp_ms = now_ms if record.timestamp_ms is None else record.timestamp_ms
        builder.append(record.key, record.value, record.headers, timestamp_ms)
    return builder.build(producer, sequence, is_transactional=is_transactional)


async def coordinator_of(link: Link, transactional_id: str) -> int:
    """Return the broker ID of the transaction coordinator."""
    return await find_coordinator(link, transactional_id, CoordinatorType.TRANSACTION)


async def new_producer(link: Link, transactional_id: str | None, lasts: timedelta) -> ProducerId:
    """Return a new producer ID. `lasts` is the transaction timeout."""
    return await requests.init_producer_id(link, transactional_id, lasts)


async def produce(
    link: Link, transactional_id: str | None, place: TopicPartition, batch: bytes, within: timedelta
) -> int:
    """Write one batch, and return its base offset."""
    response = (await requests.produce(link, transactional_id, {place: batch}, within)).partitions[place]
    if response.code:
        raise requests.producer_error(response.code, transactional_id, place[0])
    return response.base_offset


def refusal_of(code: int, topic: str, *, within: str = "") -> AdapterError:
    """Return the error for a code in a Produce response. `within` is a phrase such as "within 30 s"."""
    error = requests.producer_error(code, None, topic)
    return error_for_code(code, f"{error} (did not succeed {within})") if within else error
