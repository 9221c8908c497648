"""`Producer`: writes record batches to partition leaders with acks=all, idempotently or in transactions."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from itertools import count
from typing import Final

from ktui.adapters.client.batches.builder import NO_PRODUCER_ID, BatchBuilder, ProducerId
from ktui.adapters.client.client import KafkaClient, Send, before_change
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests import produce as requests
from ktui.adapters.client.requests.config_reader import config_reader_for
from ktui.adapters.client.requests.find_coordinator import find_coordinator
from ktui.adapters.client.requests.internal_topics import uncreatable_message, uncreatable_topics
from ktui.adapters.client.retries import NO_RETRY, may_repeat_read, pause_s
from ktui.adapters.client.types import CoordinatorType, TopicDescription, TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topic_names import TRANSACTION_TOPIC
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectionLostError,
    FailureKind,
    NoResponseError,
    NotSupportedError,
    ProtocolError,
    RequestError,
)

TRANSACTION_TIMEOUT: Final = timedelta(seconds=30)
"""How long an open transaction blocks read_committed consumers if ktui is killed."""
_ACKS_SHARE: Final = 0.8
"""The share of the request timeout that a leader may wait for its followers, so that its response arrives in time."""
_RETRY_TIMEOUTS: Final = 3
_REFRESH_TIMEOUT_S: Final = 2.0
_ABORT_TIMEOUT_S: Final = 3.0
_ID_BLOCK_S: Final = 2.0
"""A healthy broker gets a new block of producer IDs well within this time."""
_MAX_REQUEST_BYTES: Final = 1 << 20
_SEQUENCE_MODULUS: Final = 1 << 31
_POSSIBLE_AFTER_APPEND: Final = frozenset({
    ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.NETWORK_EXCEPTION, ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.UNKNOWN_SERVER_ERROR,
})  # fmt: skip
"""The errors that a leader can return after it has appended the batch. Every other code proves that it has not."""


class NoProducerIdError(AdapterError):
    """Raised when a broker needs ZooKeeper for more producer IDs, and ZooKeeper seems down."""

    kind = FailureKind.ZOOKEEPER_SUSPECTED


@dataclass(eq=False)
class ProducerBatch:
    """Records for one partition. `Producer.send` fills in the result as soon as the leader responds."""

    topic: TopicDescription
    partition: int
    records: BatchBuilder
    max_bytes: int | None
    """The topic's limit, if known. A batch that exceeds it, or that is rejected as too large, is compressed."""
    is_acknowledged: bool = False
    base_offset: int | None = None
    """The offset of the first record, or None if the batch is not acknowledged.

    It is also None if the broker recognized a retry but no longer knows the offset.
    """
    error: AdapterError | None = None
    """The error that made the producer give up on the batch."""
    may_be_stored: bool = False
    """Whether any attempt may have been applied. If so, `error` does not prove that the records are absent."""
    invalid_records: tuple[int, ...] = ()
    """The indexes of the records that caused `error`, if the broker named them."""
    is_in_flight: bool = False
    """Whether a request awaits its response. It stays true if `Producer.send` is cancelled meanwhile."""

    @property
    def is_unknown(self) -> bool:
        """Return whether the records may be stored without an acknowledgement."""
        return not self.is_acknowledged and (self.may_be_stored or self.is_in_flight)

    @property
    def topic_partition(self) -> TopicPartition:
        return self.topic.name, self.partition


class Producer:
    """A Kafka producer that writes each batch at most once. Use it from one task at a time.

    The producer is idempotent, so it can retry after a lost response. If the cluster grants no producer ID, it
    resends a batch only after an error that proves the batch was not applied. With a transactional ID, `send`
    opens a transaction that the caller must end with `commit` or `abort`.
    """

    def __init__(
        self,
        client: KafkaClient,
        transactional_id: str | None = None,
        *,
        timeout_s: float,
        retry_s: float | None = None,
    ) -> None:
        """`timeout_s` is the client's request timeout. Retries end after `retry_s`, by default three times that."""
        self.transactional_id = transactional_id
        self._client = client
        self._timeout_s = timeout_s
        self._retry_s = _RETRY_TIMEOUTS * timeout_s if retry_s is None else retry_s
        self._leaders = LeaderMap()
        self._coordinator: int | None = None
        self._id: ProducerId | None = None
        self._sequences: Counter[TopicPartition] = Counter()
        self._throttled_until = 0.0
        self._has_unacknowledged = False

    async def start(self) -> ProducerId:
        """Obtain a producer ID if there is none yet. This ends any open transaction with the same transactional ID."""
        if self._id is None:
            self._id = await self._init_producer_id()
            self._sequences.clear()
            self._has_unacknowledged = False
        return self._id

    async def send(self, batches: Sequence[ProducerBatch]) -> None:
        """Write at most one batch per partition, and return when each is acknowledged or has an error.

        Raises AdapterError, before any batch is sent, if the producer or its transaction cannot be started.
        """
        producer = await self.start()
        for batch in batches:
            if batch.topic.name not in self._leaders:
                self._leaders.update(batch.topic.name, batch.topic)
            if batch.max_bytes is not None and batch.records.size > batch.max_bytes:
                await asyncio.to_thread(batch.records.compress, batch.max_bytes)
        await self._wait_for_quota()
        if self.transactional_id is not None:
            partitions = [batch.topic_partition for batch in batches]
            add = partial(requests.add_partitions, producer=producer, partitions=partitions)
            await self._retry(partial(self._on_coordinator, ApiKey.ADD_PARTITIONS_TO_TXN, add))
        await self._send_with_retries(batches)
        self._has_unacknowledged |= any(batch.error and batch.may_be_stored for batch in batches)
        if self.transactional_id is None and self._has_unacknowledged:
            self._id = None  # The next sequence number is unknown.

    async def commit(self) -> None:
        """Commit the transaction. If this raises AdapterError, the transaction may still have been committed."""
        assert self._id is not None
        end = partial(requests.end_transaction, producer=self._id, commits=True)
        try:
            await self._on_coordinator(ApiKey.END_TXN, end)
        except AdapterError as error:
            # The request may still arrive and commit part of the next transaction, so that one gets a new epoch.
            self._id = None
            if not error.is_retriable:
                raise
            await self._retry(partial(self._on_coordinator, ApiKey.END_TXN, end))

    async def abort(self) -> None:
        """Try to abort the transaction, so that consumers need not wait for its timeout."""
        producer = self._id
        self._id = None
        if producer is None or self.transactional_id is None:
            return
        with suppress(AdapterError, TimeoutError):
            async with network_timeout(_ABORT_TIMEOUT_S):
                if self._has_unacknowledged:
                    # Before Kafka 3.6, a batch that arrives after EndTxn starts a hanging transaction (KIP-890).
                    # InitProducerId aborts with a higher epoch, so the leader rejects that batch.
                    await self._init_producer_id()
                else:
                    end = partial(requests.end_transaction, producer=producer, commits=False)
                    await self._on_coordinator(ApiKey.END_TXN, end)

    async def _init_producer_id(self) -> ProducerId:
        """Request a new producer ID or epoch.

        A non-transactional producer gets NO_PRODUCER_ID if idempotence is not permitted or not supported, or if
        the request would block a broker during a ZooKeeper outage.
        """
        init = partial(_request_producer_id, patient_until=asyncio.get_running_loop().time() + _ID_BLOCK_S)
        if self.transactional_id is not None:
            return await self._retry(partial(self._on_coordinator, ApiKey.INIT_PRODUCER_ID, init))
        send = partial(init, transactional_id=None)
        try:
            return await before_change(
                self._retry(partial(self._client.alongside_reads, ApiKey.INIT_PRODUCER_ID, send))
            )
        except AuthorizationError, NotSupportedError:
            return NO_PRODUCER_ID  # Before Kafka 2.8, a producer ID requires IdempotentWrite on the cluster.
        except DeniedByPolicyError:
            return NO_PRODUCER_ID

    async def _send_with_retries(self, batches: Sequence[ProducerBatch]) -> None:
        """Send the batches until each is acknowledged or has a final error."""
        loop = asyncio.get_running_loop()
        started = loop.time()
        deadline = None
        pending = {batch.topic_partition: batch for batch in batches}
        for attempt in count():
            errors = await self._send_once(pending)
            deadline = deadline or max(started, self._throttled_until) + self._retry_s
            for partition, error in errors.items():
                await self._handle_batch_error(pending[partition], error, has_time=loop.time() < deadline)
            pending = {partition: pending[partition] for partition in errors if not pending[partition].error}
            if not pending:
                return
            await asyncio.sleep(pause_s(attempt))
            await self._refresh_leaders({topic for topic, _ in pending})

    async def _send_once(
        self, batches: Mapping[TopicPartition, ProducerBatch]
    ) -> dict[TopicPartition, AdapterError]:
        """Send each batch to its leader, and return the errors of those that were not acknowledged."""

        async def send(
            link: Link, led: Mapping[str, Sequence[int]]
        ) -> dict[TopicPartition, AdapterError | None]:
            """Send one leader's batches, and return each partition's error, or None on success."""
            share = [batches[topic, index] for topic, indexes in led.items() for index in indexes]
            results: dict[TopicPartition, AdapterError | None] = {}
            for group in _split_into_requests(share):
                try:
                    results |= await self._send_produce_request(link, group)
                except AdapterError as error:
                    for batch in group:
                        batch.is_in_flight = False
                        batch.may_be_stored |= isinstance(error, ConnectionLostError | ProtocolError)
                    return {batch.topic_partition: error for batch in share} | results
            return results

        results = await self._client.on_leaders(ApiKey.PRODUCE, batches, send, self._leaders, retry=NO_RETRY)
        return {partition: error for partition, error in results.items() if error is not None}

    async def _send_produce_request(
        self, link: Link, batches: Sequence[ProducerBatch]
    ) -> dict[TopicPartition, AdapterError | None]:
        """Send one Produce request, and return each partition's error, or None where the batch was acknowledged."""
        await self._wait_for_quota()
        data = {batch.topic_partition: self._encode_batch(batch) for batch in batches}
        acks_timeout = timedelta(milliseconds=round(1000 * _ACKS_SHARE * self._timeout_s))
        for batch in batches:
            batch.is_in_flight = True
        response = await requests.produce(link, self.transactional_id, data, acks_timeout)
        if response.throttle_s > 0:
            until = asyncio.get_running_loop().time() + response.throttle_s
            self._throttled_until = max(self._throttled_until, until)
        return {
            batch.topic_partition: self._record_response(
                batch, response.partitions.get(batch.topic_partition)
            )
            for batch in batches
        }

    def _encode_batch(self, batch: ProducerBatch) -> bytes:
        """Encode a batch with the producer ID and the partition's next sequence number."""
        assert self._id is not None
        sequence = (
            -1 if self._id == NO_PRODUCER_ID else self._sequences[batch.topic_partition] % _SEQUENCE_MODULUS
        )
        return batch.records.build(self._id, sequence, is_transactional=self.transactional_id is not None)

    def _record_response(
        self, batch: ProducerBatch, response: requests.PartitionResponse | None
    ) -> AdapterError | None:
        """Store a leader's response in the batch, and return its error, or None on success."""
        batch.is_in_flight = False
        if response is None:
            batch.may_be_stored = True
            return ProtocolError("the Produce response omits partition {}-{}".format(*batch.topic_partition))
        if response.code in (0, ErrorCode.DUPLICATE_SEQUENCE_NUMBER):
            batch.is_acknowledged = True
            batch.base_offset = response.base_offset if response.base_offset >= 0 else None
            self._sequences[batch.topic_partition] += batch.records.count
            return None
        batch.may_be_stored |= response.code in _POSSIBLE_AFTER_APPEND
        batch.invalid_records = response.invalid_records
        return requests.producer_error(response.code, self.transactional_id, batch.topic.name)

    async def _handle_batch_error(self, batch: ProducerBatch, error: AdapterError, *, has_time: bool) -> None:
        """Prepare the batch for another attempt, or set its final error."""
        code = error.code if isinstance(error, RequestError) else None
        if batch.may_be_stored and self._id == NO_PRODUCER_ID:
            batch.error = error
        elif code == ErrorCode.MESSAGE_TOO_LARGE and not batch.records.is_compressed:
            await asyncio.to_thread(batch.records.compress)
            batch.error = None if batch.records.is_compressed else error
        elif not may_repeat_read(error):
            batch.error = error
        elif not has_time:
            batch.error = error
            if code is not None:
                message = f"{error} (retried for {self._retry_s:g}s)"
                is_offline = self._leaders.leader(batch.topic_partition) == NO_LEADER
                batch.error = NoResponseError(message) if is_offline else error_for_code(code, message)

    async def _wait_for_quota(self) -> None:
        """Wait until throttling ends. The broker ignores the connection until then, so a request would time out."""
        if (left_s := self._throttled_until - asyncio.get_running_loop().time()) > 0:
            await asyncio.sleep(left_s)

    async def _refresh_leaders(self, topics: set[str]) -> None:
        """Update the leaders of these topics before a retry, ignoring temporary failures."""
        with suppress(AdapterError):  # The next attempt reports what is wrong.
            timeout_s = min(self._timeout_s, _REFRESH_TIMEOUT_S)
            for name, topic in (await self._client.describe_topics(topics, timeout_s=timeout_s)).items():
                if isinstance(topic, TopicDescription) or not topic.is_retriable:
                    self._leaders.update(name, topic)

    async def _on_coordinator[T](self, api: ApiKey, request: Callable[..., Awaitable[T]]) -> T:
        """Send a request to the transaction coordinator once. `request` takes a link and the transactional ID."""
        send: Send[T] = partial(request, transactional_id=self.transactional_id)
        if self._coordinator is None:
            self._coordinator = await self._find_coordinator()
        try:
            return await self._client.on_broker(api, self._coordinator, send)
        except AdapterError:
            self._coordinator = None
            raise

    async def _find_coordinator(self) -> int:
        """Return the broker ID of the transaction coordinator."""
        assert self.transactional_id is not None
        find = partial(find_coordinator, group=self.transactional_id, key_type=CoordinatorType.TRANSACTION)
        try:
            return await self._client.on_any_broker(ApiKey.FIND_COORDINATOR, find)
        except RequestError as error:
            if error.code != ErrorCode.COORDINATOR_NOT_AVAILABLE:
                raise
            raise await self._no_coordinator_error() from None

    async def _no_coordinator_error(self) -> RequestError:
        """Return the error for a missing coordinator. It is final if the transaction log cannot be created."""
        error = error_for_code(ErrorCode.COORDINATOR_NOT_AVAILABLE, "no transaction coordinator is available")
        with suppress(AdapterError):
            brokers = (await self._client.metadata()).brokers
            for broker in brokers[:1]:
                find = partial(
                    uncreatable_topics,
                    broker=broker.id,
                    broker_count=len(brokers),
                    topics=[TRANSACTION_TOPIC],
                )
                reasons = await self._client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker.id, find)
                for topic, reason in reasons.items():
                    error = error_for_code(error.code, f"{error}. {uncreatable_message(topic, reason)}")
                    error.is_retriable = False
        return error

    async def _retry[T](self, request: Callable[[], Awaitable[T]]) -> T:
        """Repeat a request while it fails with a temporary error. All coordinator requests are safe to repeat."""
        attempts = Attempts(self._retry_s, pause_s)
        while True:
            try:
                return await request()
            except AdapterError as error:
                if not may_repeat_read(error) or not await attempts.pause():
                    raise


async def _request_producer_id(
    link: Link, transactional_id: str | None, *, patient_until: float
) -> ProducerId:
    """Send InitProducerId once. A broker that has no IDs left responds as if its coordinator were loading."""
    try:
        return await requests.init_producer_id(link, transactional_id, TRANSACTION_TIMEOUT)
    except RequestError as error:
        is_late = asyncio.get_running_loop().time() >= patient_until
        if error.code == ErrorCode.COORDINATOR_LOAD_IN_PROGRESS and is_late:
            reader = await config_reader_for(link)
            if reader is not None and (outage := await reader.suspected_outage(link)) is not None:
                raise NoProducerIdError(f"{outage}, so the broker cannot assign a producer ID") from None
        raise


def _split_into_requests(batches: Sequence[ProducerBatch]) -> Iterator[list[ProducerBatch]]:
    """Split one leader's batches into requests that are small enough to be sent within the timeout."""
    request: list[ProducerBatch] = []
    size = 0
    for batch in batches:
        if request and size + batch.records.size > _MAX_REQUEST_BYTES:
            yield request
            request = []
            size = 0
        request.append(batch)
        size += batch.records.size
    yield request
