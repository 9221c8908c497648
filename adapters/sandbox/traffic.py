"""Sample traffic for a sandbox, with keys, headers, every compression codec, committed and aborted
transactions, and consumer groups.
"""

import asyncio
import contextlib
import itertools
import json
import logging
import threading
from collections.abc import Callable, Coroutine, Iterator, Sequence
from functools import partial
from typing import Any, Final
lazy from concurrent.futures import Future

lazy from aiokafka import AIOKafkaProducer
lazy from aiokafka.admin import AIOKafkaAdminClient, NewTopic
lazy from aiokafka.errors import KafkaError

from ktui.adapters.sandbox.consumers import SAMPLE_CONSUMERS, commit_partial_offsets, consume_forever
from ktui.adapters.sandbox.errors import SandboxError
from ktui.frozen import frozen

# Without a handler, Python would print aiokafka's log messages to standard error.
logging.getLogger("aiokafka").addHandler(logging.NullHandler())

_TIMEOUT_S: Final = 30.0
_CLOSE_TIMEOUT_S: Final = 3.0
_CANCEL_PERIOD_S: Final = 0.02
_PAUSE_S: Final = 0.5
_RETRY_S: Final = 2.0
_TOPIC_PAUSE_S: Final = 0.2
_BURST_RECORDS: Final = 1_000
_BURST_BATCH: Final = 10
"""The rounds that a burst sends together, because waiting for each acknowledgement would take most of its time."""
_ABORT_EVERY: Final = 5


@frozen
class SampleTopic:
    """The settings of a sample topic, and how records are produced to it."""

    topic: str
    partitions: int
    replicas: int
    compression: str | None
    is_transactional: bool = False
    has_keys: bool = True
    min_isr: int = 1
    is_written: bool = True


SAMPLE_TOPICS: Final = (
    SampleTopic("orders", 6, 3, "lz4", min_isr=2),
    SampleTopic("payments", 3, 3, "zstd", is_transactional=True, min_isr=2),
    SampleTopic("clicks", 12, 2, "gzip", has_keys=False),
    SampleTopic("stock", 4, 2, "snappy"),
    SampleTopic("audit", 1, 1, None),
    SampleTopic("orders-old", 3, 3, None, is_written=False),
)
ACTIVE_TOPICS: Final = tuple(stream for stream in SAMPLE_TOPICS if stream.is_written)


class Traffic:
    """A background thread that produces and consumes sample records until it is stopped.

    A cluster that is partly down only slows the traffic.
    """

    def __init__(self, bootstrap_servers: str, brokers: int) -> None:
        self._servers = bootstrap_servers
        self._brokers = brokers
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="sandbox-traffic", daemon=True)
        self._work: Future[None] | None = None

    def start(self) -> None:
        """Start the traffic in the background and return immediately."""
        self._thread.start()
        self._work = asyncio.run_coroutine_threadsafe(self._run(), self._loop)

    def stop(self) -> None:
        """Stop the traffic within a few seconds, even if the cluster is unresponsive."""
        if self._work is None:
            self._loop.close()
            return
        self._work.cancel()
        with contextlib.suppress(TimeoutError):
            asyncio.run_coroutine_threadsafe(_end_other_tasks(), self._loop).result(_CLOSE_TIMEOUT_S + 2.0)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(timeout=1.0)
        if not self._thread.is_alive():
            self._loop.close()

    async def _run(self) -> None:
        """Create the sample topics, then run all producers and consumers until cancelled."""
        await _retry_forever(lambda: _create_topics(self._servers, self._brokers, SAMPLE_TOPICS))
        producers = [_retry_forever(partial(self._produce_forever, stream)) for stream in ACTIVE_TOPICS]
        consumers = [
            _retry_forever(partial(consume_forever, self._servers, reader)) for reader in SAMPLE_CONSUMERS
        ]
        await asyncio.gather(*producers, *consumers)

    async def _produce_forever(self, stream: SampleTopic) -> None:
        """Produce to a topic until cancelled. Create the topic first, in case it has been deleted."""
        await _create_topics(self._servers, self._brokers, [stream])
        await produce_samples(self._servers, stream, rounds=None)


async def _retry_forever(work: Callable[[], Coroutine[Any, Any, None]]) -> None:
    """Run `work`, and restart it after every Kafka or network error.

    Each task retries on its own, so a dead broker blocks only the tasks that need it.
    """
    while True:
        try:
            return await work()
        except KafkaError, OSError, TimeoutError:
            await asyncio.sleep(_RETRY_S)


def write_burst(bootstrap_servers: str, brokers: int) -> int:
    """Create the sample topics, produce about a thousand records and commit group offsets.

    Return the number of records, counting a transactional pair as one. Raises SandboxError if that fails.
    """
    rounds = _BURST_RECORDS // len(ACTIVE_TOPICS)

    async def run_burst() -> None:
        """Create the topics, produce the records and commit the sample groups' offsets."""
        await _create_topics(bootstrap_servers, brokers, SAMPLE_TOPICS)
        await asyncio.gather(*(_produce_burst(bootstrap_servers, stream, rounds) for stream in ACTIVE_TOPICS))
        for reader in SAMPLE_CONSUMERS:
            await commit_partial_offsets(bootstrap_servers, reader)

    try:
        asyncio.run(asyncio.wait_for(run_burst(), 3 * _TIMEOUT_S))
    except (KafkaError, OSError, TimeoutError) as error:
        raise SandboxError(
            f"the sandbox is running, but its sample traffic could not be produced: {error}"
        ) from error
    return rounds * len(ACTIVE_TOPICS)


async def produce_samples(
    servers: str, stream: SampleTopic, *, rounds: int | None, pause_s: float = _PAUSE_S
) -> None:
    """Produce one record or transaction per round. Run until cancelled if `rounds` is None."""
    async with _create_producer(servers, stream) as producer:
        for number in itertools.count() if rounds is None else range(rounds):
            await _produce_round(producer, stream, number)
            await asyncio.sleep(pause_s)


async def _produce_burst(servers: str, stream: SampleTopic, rounds: int) -> None:
    async with _create_producer(servers, stream) as producer:
        for number in range(rounds // _BURST_BATCH):
            await _produce_round(producer, stream, number, _BURST_BATCH)


async def _create_topics(servers: str, brokers: int, streams: Sequence[SampleTopic]) -> None:
    """Create the missing topics, and wait until each has a partition with a leader."""
    admin = AIOKafkaAdminClient(bootstrap_servers=servers, client_id="ktui-sandbox")
    await admin.start()
    try:
        async with asyncio.timeout(_TIMEOUT_S):
            while missing := await _find_unready_topics(admin, streams):
                await admin.create_topics(
                    [_new_topic(stream, brokers) for stream in missing], timeout_ms=5_000
                )
                await asyncio.sleep(_TOPIC_PAUSE_S)
    finally:
        await admin.close()


async def _find_unready_topics(admin: Any, streams: Sequence[SampleTopic]) -> list[SampleTopic]:
    """Return the sample topics that are missing or have no partition leader.

    This describes all topics, because a request that names a topic may create it.
    """
    described = await admin.describe_topics()
    leader_counts = {
        topic["topic"]: sum(partition["leader"] >= 0 for partition in topic["partitions"])
        for topic in described
        if not topic["error_code"]
    }
    return [stream for stream in streams if leader_counts.get(stream.topic, 0) < 1]


def _new_topic(stream: SampleTopic, brokers: int) -> Any:
    """Build the `NewTopic` for a sample topic, capping its replicas and min ISR at the number of brokers."""
    return NewTopic(
        stream.topic,
        stream.partitions,
        min(stream.replicas, brokers),
        topic_configs={"min.insync.replicas": str(min(stream.min_isr, brokers))},
    )


def _create_producer(servers: str, stream: SampleTopic) -> Any:
    """Create an aiokafka producer with the topic's compression and transaction settings."""
    return AIOKafkaProducer(
        bootstrap_servers=servers,
        client_id="ktui-sandbox",
        compression_type=stream.compression,
        transactional_id=f"ktui-sandbox-{stream.topic}" if stream.is_transactional else None,
        acks="all",
        request_timeout_ms=int(_TIMEOUT_S * 1000),
    )


async def _produce_round(producer: Any, stream: SampleTopic, number: int, size: int = 1) -> None:
    """Produce `size` records, or one transaction of twice as many. Every fifth transaction is aborted."""
    if stream.is_transactional:
        size *= 2
        await producer.begin_transaction()
    records = (_sample_record(stream, size * number + part) for part in range(size))
    await asyncio.gather(*(producer.send_and_wait(**record) for record in records))
    if not stream.is_transactional:
        return
    if number % _ABORT_EVERY == _ABORT_EVERY - 1:
        await producer.abort_transaction()
    else:
        await producer.commit_transaction()


def _sample_record(stream: SampleTopic, number: int) -> dict[str, Any]:
    """Return the producer arguments for the sample order with this sequence number."""
    customer = f"c{40 + number * 7 % 10}"
    status = "failed" if number % 4 == 0 else "paid"
    value = {
        "order": 1_000 + number,
        "customer": customer,
        "amount": 100 + number * 37 % 300,
        "status": status,
    }
    return {
        "topic": stream.topic,
        "key": customer.encode() if stream.has_keys else None,
        "value": json.dumps(value).encode(),
        "headers": list(_sample_headers(stream, number)),
    }


def _sample_headers(stream: SampleTopic, number: int) -> Iterator[tuple[str, bytes]]:
    """Yield a `source` header, and a `trace-id` header for every third record."""
    yield "source", b"ktui-sandbox"
    if number % 3 == 0:
        yield "trace-id", f"{stream.topic}-{number:08x}".encode()


async def _end_other_tasks() -> None:
    """Give the clients on this event loop time to close, then cancel their tasks until none is left.

    A producer cannot flush while its brokers are down, and each cancellation interrupts only one step of closing.
    """
    timeout_s = _CLOSE_TIMEOUT_S
    while others := asyncio.all_tasks() - {asyncio.current_task()}:
        await asyncio.wait((asyncio.gather(*others, return_exceptions=True),), timeout=timeout_s)
        for task in others:
            task.cancel()
        timeout_s = _CANCEL_PERIOD_S
