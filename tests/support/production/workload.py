"""Runs the catalogue's producers and consumers on a sandbox, with librdkafka."""

import heapq
import json
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import FIRST_EXCEPTION, Future, ThreadPoolExecutor, wait
from contextlib import closing, suppress
from itertools import repeat
from typing import Any, Final, Self

from confluent_kafka import (
    Consumer,
    ConsumerGroupState,
    ConsumerGroupTopicPartitions,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import TIMEOUT_S, Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import (
    IDS,
    SCHEDULE_S,
    SLOW_SHARE,
    STUCK_GROUP,
    TOPICS,
    Behaviour,
    GroupSpec,
    TopicSpec,
    Variant,
    groups_of,
)
from tests.support.production.contents import Contents, Record
from tests.support.production.traffic import arrivals

_STEP_S: Final = 0.2
"""How often the producers send. The brokers' load depends on the number of requests, and hardly on their size."""
_POLL_S: Final = 1.0
_MAX_POLL_RECORDS: Final = 1_000
_SCHEDULED_RUN_S: Final = 15.0
_POISON_AGE_S: Final = 600.0
"""Old enough for the group to count as stuck from the start, before its commit interval is known."""


class Workload:
    """A context in which the clients run, for at most `seconds`. Leaving it raises the error of a client that failed.

    Every topic starts with one record per key, in ordinary batches. It takes a sandbox, not an address, so it can
    reach no other cluster.
    """

    def __init__(
        self, sandbox: Sandbox, seconds: float, seed: int = 0, *, variant: Variant = Variant.ORDINARY
    ) -> None:
        self._is_idle = variant is Variant.IDLE
        self._groups = groups_of(variant)
        self._contents = {topic: Contents(topic, seed) for topic in TOPICS}
        self._servers = sandbox.bootstrap_servers
        self._replicas = min(3, sandbox.status().broker_count)
        self._seconds = seconds
        self._seed = seed
        self._stopped = threading.Event()
        self._threads = ThreadPoolExecutor(len(TOPICS), "workload")
        self._clients: list[Future[None]] = []

    def __enter__(self) -> Self:
        self._create_topics()
        producer = Producer(self._settings({"enable.idempotence": True}))
        _send(producer, self._first_records())
        assert not producer.flush(SERVER_PATIENCE_S), "the first records were not delivered"
        self._started_at = time.monotonic()
        start = self._threads.submit
        if not self._is_idle:
            unbatched = Producer(self._settings({"enable.idempotence": True, "batch.num.messages": 1}))
            plain = [topic for topic in TOPICS if not topic.is_transactional]
            self._clients = [
                start(self._produce, producer, [topic for topic in plain if topic.is_batched]),
                start(self._produce, unbatched, [topic for topic in plain if not topic.is_batched]),
                start(self._produce_transactions, [topic for topic in TOPICS if topic.is_transactional]),
            ]
        for group in self._groups:
            self._clients += [start(self._run_member, group) for _ in range(group.members)]
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._threads.shutdown()
        for client in self._clients:
            client.result()

    def wait(self) -> None:
        """Wait until the time is up or a client fails."""
        wait(self._clients, return_when=FIRST_EXCEPTION)

    def wait_until_consumed(self) -> None:
        """Wait until the members of an idle workload have committed every record, and the other groups are empty."""
        admin = AdminClient(self._settings({}))

        def is_done(group: GroupSpec) -> bool:
            described = admin.describe_consumer_groups([group.name])[group.name].result()
            if group.behaviour in (Behaviour.SCHEDULED, Behaviour.ABANDONED):
                return not described.members
            offsets = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group.name)])[
                group.name
            ]
            consumed = sum(each.offset for each in offsets.result().topic_partitions)
            is_stable = (
                described.state is ConsumerGroupState.STABLE and len(described.members) == group.members
            )
            return is_stable and consumed >= len(IDS)

        def are_done() -> bool:
            with suppress(KafkaException):  # A coordinator may be moving.
                return all(map(is_done, self._groups))
            return False

        wait_until(are_done, SERVER_PATIENCE_S, "the groups have consumed everything")

    def _settings(self, own: dict[str, Any]) -> dict[str, Any]:
        return {"bootstrap.servers": self._servers, "log_level": 0, **own}

    def _create_topics(self) -> None:
        admin = AdminClient(self._settings({}))
        observer = Librdkafka(self._servers)

        def are_created() -> bool:
            existing = observer.metadata().topics
            if missing := [self._new_topic(topic) for topic in TOPICS if topic.name not in existing]:
                wait(admin.create_topics(missing).values())
            return not missing

        wait_until(are_created, SERVER_PATIENCE_S, "the workload's topics are created")

    def _new_topic(self, topic: TopicSpec) -> NewTopic:
        config = {"min.insync.replicas": str(max(1, self._replicas - 1))}
        if topic.is_compacted:
            config["cleanup.policy"] = "compact"
        return NewTopic(topic.name, topic.partitions, self._replicas, config=config)

    def _first_records(self) -> Iterator[Record]:
        now = time.time()
        if STUCK_GROUP in self._groups:
            yield from self._contents[STUCK_GROUP.topic].poisoned(now - _POISON_AGE_S)
        for contents in self._contents.values():
            yield from (contents.record(entity, now) for entity in IDS)

    def _steps(self, period_s: float) -> Iterator[float]:
        """Yield the time since the start, now and at every multiple of `period_s`, until the workload ends."""
        while not self._stopped.is_set() and (at_s := time.monotonic() - self._started_at) < self._seconds:
            yield at_s
            at_s = time.monotonic() - self._started_at
            self._stopped.wait(min(-at_s % period_s, self._seconds - at_s))

    def _batches(self, topics: Sequence[TopicSpec]) -> Iterator[list[Record]]:
        """Yield the records of one producer as they become due."""
        streams = (zip(arrivals(topic, self._seed), repeat(topic)) for topic in topics)
        pending = heapq.merge(*streams, key=lambda pair: pair[0].at_s)
        arrival, topic = next(pending)
        for at_s in self._steps(_STEP_S):
            batch = []
            while arrival.at_s <= at_s:
                batch.append(self._contents[topic].record(arrival.entity, time.time()))
                arrival, topic = next(pending)
            if batch:
                yield batch

    def _produce(self, producer: Producer, topics: Sequence[TopicSpec]) -> None:
        for batch in self._batches(topics):
            _send(producer, batch)
        producer.flush(TIMEOUT_S)

    def _produce_transactions(self, topics: Sequence[TopicSpec]) -> None:
        producer = None
        for batch in self._batches(topics):
            try:
                if producer is None:
                    producer = Producer(self._settings({"transactional.id": "payments-gateway-0"}))
                    producer.init_transactions(TIMEOUT_S)
                producer.begin_transaction()
                _send(producer, batch)
                producer.commit_transaction(TIMEOUT_S)
            except KafkaException:  # After a fault, a new producer aborts the open transaction.
                producer = None

    def _run_member(self, group: GroupSpec) -> None:
        match group.behaviour:
            case Behaviour.LIVE:
                self._consume(group, _MAX_POLL_RECORDS, self._seconds)
            case Behaviour.SLOW:
                self._consume(group, round(group.topic.per_s * SLOW_SHARE * _POLL_S), self._seconds)
            case Behaviour.SCHEDULED:
                for at_s in [0.0] if self._is_idle else self._steps(SCHEDULE_S):
                    self._consume(group, _MAX_POLL_RECORDS, at_s + _SCHEDULED_RUN_S)
            case Behaviour.ABANDONED:
                self._commit_once(group)
            case Behaviour.STUCK:
                self._consume_until_poisoned(group)

    def _consumer(self, group: GroupSpec) -> closing[Consumer]:
        own = {
            "group.id": group.name,
            "client.id": f"consumer-{group.name}",
            "auto.offset.reset": "earliest",
            "enable.auto.offset.store": group.behaviour is not Behaviour.STUCK,
            "fetch.min.bytes": 100_000,
            "fetch.wait.max.ms": 1_000,
        }
        return closing(Consumer(self._settings(own)))

    def _consume(self, group: GroupSpec, records_per_poll: int, until_s: float) -> None:
        with self._consumer(group) as consumer:
            consumer.subscribe([group.topic.name])
            for at_s in self._steps(_POLL_S):
                if at_s > until_s:
                    return
                consumer.consume(records_per_poll, timeout=0)

    def _consume_until_poisoned(self, group: GroupSpec) -> None:
        blocked: set[int] = set()
        with self._consumer(group) as consumer:
            consumer.subscribe([group.topic.name])
            for _ in self._steps(_POLL_S):
                for record in consumer.consume(_MAX_POLL_RECORDS, timeout=0):
                    if record.error() or record.partition() in blocked:
                        continue
                    with suppress(KafkaException):  # A rebalance may have revoked the partition.
                        try:
                            json.loads(record.value())
                        except ValueError:
                            blocked.add(record.partition())
                            consumer.pause([TopicPartition(group.topic.name, record.partition())])
                        else:
                            consumer.store_offsets(record)

    def _commit_once(self, group: GroupSpec) -> None:
        offsets = [TopicPartition(group.topic.name, index, 1) for index in range(group.topic.partitions)]
        with self._consumer(group) as consumer:
            for _ in self._steps(_POLL_S):
                with suppress(KafkaException):  # The coordinator may still be loading.
                    consumer.commit(offsets=offsets, asynchronous=False)
                    return


def _send(producer: Producer, records: Iterable[Record]) -> None:
    for each in records:
        with suppress(BufferError):  # A long outage fills the queue.
            producer.produce(
                each.topic,
                each.value,
                each.key,
                each.partition,
                timestamp=each.timestamp_ms,
                headers=each.headers,
            )
    producer.poll(0)
