"""Real consumers that fail in awkward ways, and healthy ones that resemble them.

Each case has a group and a topic of its name. Timeouts are Kafka's defaults, unless a case sets them.
Times are seconds since the start of the recording.
"""

import multiprocessing
import os
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread
from typing import Any, Final

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    ResourceType,
)

from tests.support.programs.kafka_java import java

FAULT_AT: Final = 120
REPAIR_AT: Final = 1080
END_AT: Final = 1320
_KIP_848: Final = {"group.protocol": "consumer"}
_LONG_POLL: Final = {"max.poll.interval.ms": 1_800_000}
_FINDS_PARTITIONS: Final = {"topic.metadata.refresh.interval.ms": 10_000}
_NO_PREFETCH: Final = {"queued.min.messages": 1, "max.partition.fetch.bytes": 300}
_BACK_OFF_S: Final = (10, 20, 40, 80, 160, 300, 300, 300, 300, 300)
"""The delays after which Kubernetes restarts a container that keeps failing."""
_SHORT_RETENTION: Final = {"retention.ms": "120000", "segment.ms": "30000"}


@dataclass(frozen=True)
class Stage:
    """The cluster, the clock and the name of one case."""

    address: str
    epoch: float
    name: str = ""

    @property
    def client(self) -> dict[str, Any]:
        return {"bootstrap.servers": self.address, "log_level": 0}

    def now(self) -> float:
        return time.time() - self.epoch

    def wait_until(self, at: float) -> None:
        time.sleep(max(0.0, at - self.now()))


def _consumer(stage: Stage, settings: Mapping[str, Any] = {}) -> Consumer:
    own = {"group.id": stage.name, "auto.offset.reset": "earliest", "enable.auto.offset.store": False}
    return Consumer({**stage.client, **own, "fetch.wait.max.ms": 2000, **settings})


def consume(
    stage: Stage,
    until: float = inf,
    *,
    then: str = "close",
    settings: Mapping[str, Any] = {},
    topic: str = "{}",
    assigns: int = 0,
    rate: float = inf,
    stuck: int | None = None,
    since: float = FAULT_AT,
) -> None:
    """Consume, and then "close", "hang" or "crash". `rate` and the `stuck` partition apply from `since`."""
    consumer = _consumer(stage, settings)
    if assigns:
        consumer.assign([TopicPartition(stage.name, index) for index in range(assigns)])
    else:
        consumer.subscribe([topic.format(stage.name)], on_revoke=lambda *_: None)
    while stage.now() < until:
        record = consumer.poll(1)
        is_faulty = stage.now() >= since
        if record is None or record.error() or (is_faulty and record.partition() == stuck):
            continue
        try:
            consumer.store_offsets(record)
        except KafkaException:  # The partition was revoked.
            continue
        time.sleep(1 / rate if is_faulty else 0)
    if then == "crash":
        os._exit(1)
    if then == "hang":
        stage.wait_until(2 * END_AT)
    consumer.close()


def _crash(stage: Stage, at: float, **options: Any) -> None:
    _in_process(partial(consume, stage, at, then="crash", **options))


def _in_process(run: Callable[[], None]) -> None:
    process = multiprocessing.get_context("spawn").Process(target=run, daemon=True)
    process.start()
    process.join()


def _beside(stage: Stage, *args: Any, **options: Any) -> None:
    Thread(target=partial(consume, stage, *args, **options), daemon=True).start()


def _commit(stage: Stage, topic: str, *, at_end: bool = False) -> None:
    consumer = Consumer({**stage.client, "group.id": stage.name})
    offset = consumer.get_watermark_offsets(TopicPartition(topic, 0))[1] if at_end else 0
    consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def _killed(stage: Stage, back_at: float) -> None:
    _crash(stage, FAULT_AT)
    stage.wait_until(back_at)
    consume(stage, rate=8)


def _crash_loop(stage: Stage, **options: Any) -> None:
    _crash(stage, FAULT_AT)
    for at in range(FAULT_AT + 70, END_AT, 95):
        stage.wait_until(at)
        _crash(stage, at + 25, **options)


def _rolled_back(stage: Stage) -> None:
    consume(stage, FAULT_AT)
    stage.wait_until(FAULT_AT + 30)
    _crash(stage, FAULT_AT + 60, stuck=0)
    stage.wait_until(FAULT_AT + 200)
    consume(stage)


def _restarted(stage: Stage, times: tuple[float, ...], **options: Any) -> None:
    for at in times:
        consume(stage, at, **options)
        time.sleep(20)
    consume(stage, **options)


def _stuck_rebalance(stage: Stage, settings: Mapping[str, Any]) -> None:
    _beside(stage, FAULT_AT, then="hang", settings=settings)
    stage.wait_until(FAULT_AT + 10)
    consume(stage, settings=settings)


def _added_partition(stage: Stage, stuck: int | None = None) -> None:
    _beside(stage, settings=_FINDS_PARTITIONS, stuck=stuck, since=0)
    admin = AdminClient(stage.client)
    stage.wait_until(FAULT_AT - 5)
    admin.create_partitions([NewPartitions(stage.name, 2)])[stage.name].result()


def _transactions(stage: Stage, *, aborts: bool) -> None:
    _beside(stage)
    producer = Producer({**stage.client, "transactional.id": stage.name, "transaction.timeout.ms": 900_000})
    producer.init_transactions()
    for at in range(FAULT_AT, END_AT, 40):
        stage.wait_until(at)
        producer.begin_transaction()
        producer.produce(stage.name, b"x")
        producer.flush()
        if not aborts:
            stage.wait_until(2 * END_AT)
        producer.abort_transaction()


def _one_topic_dead(stage: Stage) -> None:
    _beside(stage)
    consume(stage, FAULT_AT, topic="{}.other")


def _with_old_topic(stage: Stage, **options: Any) -> None:
    _commit(stage, f"{stage.name}.other")
    consume(stage, **options)


def _reset(stage: Stage) -> None:
    consume(stage, FAULT_AT)
    stage.wait_until(FAULT_AT + 90)
    _commit(stage, stage.name, at_end=True)
    consume(stage)


def _purging(stage: Stage) -> None:
    """Delete what was committed, as Kafka Streams does on its repartition topics."""
    _beside(stage, settings=_commits_every(30))
    admin = AdminClient(stage.client)
    reader = Consumer({**stage.client, "group.id": stage.name})
    for at in range(0, END_AT, 10):
        stage.wait_until(at)
        if (committed := reader.committed([TopicPartition(stage.name, 0)]))[0].offset > 0:
            admin.delete_records(committed)


def _commits_every(seconds: int) -> dict[str, int]:
    return {"auto.commit.interval.ms": 1000 * seconds}


def _rare_commits(stage: Stage, seconds: int, **options: Any) -> None:
    _commit(stage, stage.name)
    consume(stage, settings=_commits_every(seconds), **options)


def _records(stage: Stage, consumer: Consumer, *topics: str) -> Iterator[Any]:
    """Subscribe, and yield each record, or None after a second without one."""
    consumer.subscribe([stage.name, *topics])
    while True:
        record = consumer.poll(1)
        yield None if record is None or record.error() else record


def _write(stage: Stage, jobs: Mapping[int, int], *, topic: str = "{}", partition: int = 0) -> None:
    """Write a record at each of the times. Its value is the number of seconds that a share consumer needs."""
    producer = Producer(stage.client)
    for at, seconds in jobs.items():
        stage.wait_until(at)
        timestamp = int(1000 * (stage.epoch + at))
        producer.produce(topic.format(stage.name), str(seconds), partition=partition, timestamp=timestamp)
        producer.flush()


def _transact(
    stage: Stage, *, commits: Iterable[int] = (), aborts: Iterable[int] = (), partition: int = 0
) -> None:
    producer = Producer({**stage.client, "transactional.id": stage.name})
    producer.init_transactions()
    for at, is_committed in sorted((dict.fromkeys(commits, True) | dict.fromkeys(aborts, False)).items()):
        stage.wait_until(at)
        producer.begin_transaction()
        producer.produce(stage.name, b"0", partition=partition)
        producer.flush()
        (producer.commit_transaction if is_committed else producer.abort_transaction)()


def _aborted_without_offset(stage: Stage) -> None:
    _beside(stage)
    _transact(stage, aborts=(FAULT_AT,), partition=1)


def _marker_tail(stage: Stage, until: float = inf) -> None:
    _beside(stage, until)
    _transact(stage, commits=range(-60, FAULT_AT - 20, 10), aborts=(FAULT_AT + 30, 600))


def _never_committed_topic(stage: Stage) -> None:
    consumer = _consumer(stage)
    for record in _records(stage, consumer, f"{stage.name}.other"):
        if record and record.topic() == stage.name:
            consumer.store_offsets(record)


def _cold_partition(stage: Stage) -> None:
    """Flush the busy partition at once, and the other one seven minutes after its first unflushed record."""
    times = dict.fromkeys(range(FAULT_AT, END_AT, 60), 0)
    Thread(target=partial(_write, stage, times, partition=1), daemon=True).start()
    consumer = _consumer(stage)
    held = None
    due = inf
    for record in _records(stage, consumer):
        if record and record.partition() == 0:
            consumer.store_offsets(record)
        elif record:
            held = record
            due = min(due, stage.now() + 420)
        if stage.now() >= due:
            consumer.store_offsets(held)
            due = inf


def _fail_on_first_record(stage: Stage, then: str, settings: Mapping[str, Any] = {}) -> None:
    consumer = _consumer(stage, settings)
    next(filter(None, _records(stage, consumer)))
    if then == "crash":
        os._exit(1)
    if then == "hang":
        stage.wait_until(2 * END_AT)
    consumer.close()


def _back_off(stage: Stage, then: str, settings: Mapping[str, Any] = {}) -> None:
    _in_process(partial(consume, stage, FAULT_AT, then=then, settings=settings))
    for delay_s in _BACK_OFF_S:
        time.sleep(delay_s)
        _in_process(partial(_fail_on_first_record, stage, then, settings))


def _hangs_in_turn(stage: Stage) -> None:
    """Run three members, of which each hangs on the record that its predecessor left."""
    _beside(stage, FAULT_AT, then="hang")
    stage.wait_until(0)
    for _ in range(2):
        # The range assignor prefers the first member ID, which begins with the client ID.
        Thread(
            target=_fail_on_first_record, args=(stage, "hang", {"client.id": "spare"}), daemon=True
        ).start()


def _slow_deployment(stage: Stage) -> None:
    """Stay away for three minutes, and then need another minute before the first commit."""
    consume(stage, FAULT_AT)
    stage.wait_until(FAULT_AT + 180)
    consume(stage, settings=_commits_every(60))


def _periodic_job(stage: Stage) -> None:
    for at in range(FAULT_AT - 480, END_AT, 480):
        stage.wait_until(at)
        consume(stage, max(0, at + 20))


def _delayed(stage: Stage, due: Callable[[float], float]) -> None:
    """Process each record at the time that `due` returns for its timestamp."""
    consumer = _consumer(stage)
    for record in filter(None, _records(stage, consumer)):
        stage.wait_until(due(record.timestamp()[1] / 1000 - stage.epoch))
        consumer.store_offsets(record)


def _after_pauses(at: float) -> float:
    return next((start + 200 for start in (FAULT_AT, 440) if start <= at < start + 200), at)


@contextmanager
def _java_clients(stage: Stage, *arguments: str) -> Iterator[None]:
    program = str(Path(__file__).with_name("RealClients.java"))
    with TemporaryDirectory() as directory:
        filled = (each.format(directory) for each in arguments)
        with java(Path(directory), program, stage.address, stage.name, *filled):
            yield
            stage.wait_until(2 * END_AT)


def _queue(stage: Stage, jobs: Mapping[int, int] = {}) -> None:
    admin = AdminClient(stage.client)
    entry = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    group = ConfigResource(ResourceType.GROUP, stage.name, incremental_configs=[entry])
    admin.incremental_alter_configs([group])[group].result()
    with _java_clients(stage, "share"):
        _write(stage, jobs)


def _streams(stage: Stage, replication_factor: int = 1) -> None:
    with _java_clients(stage, "streams", "{}", str(replication_factor)):
        pass


def _streams_not_ready(stage: Stage) -> None:
    """Replace a consumer with an application whose internal topics need more brokers than there are."""
    consume(stage, FAULT_AT)
    _streams(stage, replication_factor=3)


@dataclass(frozen=True)
class Case:
    """What a group does, and the traffic on each partition of its topic."""

    run: Callable[[Stage], None]
    partitions: int = 1
    every_s: int = 1
    backlog_s: int = 0
    timestamp_age_s: int = 0
    other_rate: int = 0
    """The records per second on a second topic, NAME.other."""
    config: Mapping[str, str] = field(default_factory=dict)
    quiet: tuple[int, ...] = ()
    """The partitions that get only what the case itself writes."""
    job_s: int = 0
    """The time that a share consumer needs for each record."""


_hang = partial(consume, until=FAULT_AT, then="hang")
CASES: Final = {
    "poison-record": Case(partial(consume, stuck=0), 2),
    "open-transaction": Case(partial(_transactions, aborts=False)),
    "hung-848": Case(partial(_hang, settings=_KIP_848)),
    "hung": Case(_hang),
    "hung-cooperative": Case(
        partial(_hang, settings={"partition.assignment.strategy": "cooperative-sticky"}), 2
    ),
    "hung-240": Case(partial(_hang, settings={"max.poll.interval.ms": 240_000})),
    "hung-120": Case(partial(_hang, settings={"max.poll.interval.ms": 120_000})),
    "hung-60": Case(partial(_hang, settings={"max.poll.interval.ms": 60_000})),
    "dead": Case(partial(_killed, back_at=REPAIR_AT)),
    "crash-loop": Case(partial(_crash_loop, stuck=0)),
    "crash-loop-commits": Case(partial(_crash_loop, rate=0.3)),
    "slow": Case(partial(consume, rate=0.2)),
    "slow-restarted": Case(partial(_restarted, times=(FAULT_AT + 450,), rate=0.2)),
    "slow-memberless": Case(partial(consume, rate=0.2, assigns=1)),
    "slow-rare-commits": Case(partial(_rare_commits, seconds=200, rate=0.2)),
    "stuck-rebalance": Case(partial(_stuck_rebalance, settings=_LONG_POLL), 2),
    "stuck-rebalance-848": Case(partial(_stuck_rebalance, settings=_LONG_POLL | _KIP_848), 2),
    "stuck-new-partition": Case(partial(_added_partition, stuck=1)),
    "stuck-memberless": Case(partial(consume, stuck=0, assigns=2), 2),
    "skipped-records": Case(partial(consume, rate=0.25, settings=_NO_PREFETCH), config=_SHORT_RETENTION),
    "dead-before-start": Case(partial(consume, until=-10)),
    "dead-memberless": Case(partial(consume, until=FAULT_AT, assigns=1)),
    "one-topic-dead": Case(_one_topic_dead, other_rate=1),
    "backlog": Case(partial(consume, rate=2, since=-inf), backlog_s=1500),
    "backlog-old-topic": Case(partial(_with_old_topic, rate=2, since=-inf), backlog_s=1500, other_rate=3),
    "current-old-topic": Case(_with_old_topic, other_rate=1),
    "eight-minute-sink": Case(partial(_rare_commits, seconds=480)),
    "old-timestamps": Case(consume, timestamp_age_s=3600),
    "slow-topic": Case(consume, every_s=400),
    "aborted-transactions": Case(partial(_transactions, aborts=True), every_s=600),
    "wildcard": Case(partial(consume, topic="^{}.*"), other_rate=1),
    "added-partition": Case(_added_partition),
    "static-deployments": Case(
        partial(_restarted, times=(120, 400, 700), settings={"group.instance.id": "a"})
    ),
    "checkpoints": Case(partial(_rare_commits, seconds=180, assigns=2), 2),
    "finished-job": Case(partial(consume, until=FAULT_AT, assigns=2), 2),
    "killed-for-maintenance": Case(partial(_killed, back_at=FAULT_AT + 480)),
    "rolled-back": Case(_rolled_back),
    "fast-short-retention": Case(consume, config=_SHORT_RETENTION),
    "reset-to-latest": Case(_reset, config=_SHORT_RETENTION),
    "purging": Case(_purging),
    "aborted-without-offset": Case(_aborted_without_offset, 2, quiet=(1,)),
    "never-committed-topic": Case(_never_committed_topic, other_rate=1),
    "cold-partition": Case(_cold_partition, 2, quiet=(1,)),
    "marker-tail": Case(_marker_tail, quiet=(0,)),
    "marker-tail-finished": Case(partial(_marker_tail, until=FAULT_AT), quiet=(0,)),
    "new-group": Case(partial(consume, rate=11, since=-inf), 6, every_s=10, backlog_s=21_600),
    "back-off-killed": Case(partial(_back_off, then="crash")),
    "back-off-killed-848": Case(partial(_back_off, then="crash", settings=_KIP_848)),
    "back-off-clean": Case(partial(_back_off, then="close")),
    "hangs-in-turn": Case(_hangs_in_turn),
    "slow-deployment": Case(_slow_deployment),
    "periodic-job": Case(_periodic_job),
    "two-pauses": Case(partial(_delayed, due=_after_pauses)),
    "retry-delay": Case(partial(_delayed, due=lambda at: at + 180), every_s=20),
    "share-quiet-queue": Case(partial(_queue, jobs={-7200: 0, FAULT_AT: 120, 900: 120}), quiet=(0,)),
    "share-long-job": Case(partial(_queue, jobs={FAULT_AT: 1000})),
    "share-lone-job": Case(partial(_queue, jobs={-60: 0, FAULT_AT: 600}), quiet=(0,)),
    "share-stuck": Case(partial(_queue, jobs={FAULT_AT: 9000, FAULT_AT + 1: 9000})),
    "share-slow": Case(_queue, job_s=10),
    "streams": Case(_streams),
    "streams-not-ready": Case(_streams_not_ready),
}
