"""Builds topics with librdkafka, and compares them and their groups with kcat."""

import asyncio
import random
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.plan import ChangeOutcome, ChangeProgress
from tests.integration.real import Real
from tests.support.clients.independent import retry_transient, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import ktui

DAY_MS: Final = 86_400_000
_RECORD_END: Final = "<end of record>"


def create(real: Real, partitions: int = 1, replicas: int = 1, **configs: str) -> str:
    name = f"backup-{uuid4().hex[:8]}"
    settings = {key.replace("_", "."): value for key, value in configs.items()}
    real.client.create(name, partitions, replicas, settings=settings)
    return name


def producer(real: Real, *, is_transactional: bool = False, **settings: Any) -> Producer:
    config = {key.replace("_", "."): value for key, value in settings.items()}
    if is_transactional:
        config["transactional.id"] = uuid4().hex
    made = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": 0, **config})
    if is_transactional:
        made.init_transactions(SERVER_PATIENCE_S)
    return made


@contextmanager
def transaction(writer: Producer, *, commits: bool) -> Iterator[None]:
    writer.begin_transaction()
    yield
    assert writer.flush(SERVER_PATIENCE_S) == 0
    (writer.commit_transaction if commits else writer.abort_transaction)(SERVER_PATIENCE_S)


def consumer(real: Real, group: str) -> closing[Consumer]:
    config = {"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group, "log_level": 0}
    return closing(Consumer({**config, "enable.auto.commit": False}))


def commit(real: Real, group: str, topic: str, offsets: Mapping[int, int]) -> None:
    wanted = [TopicPartition(topic, *item) for item in offsets.items()]
    with consumer(real, group) as client:
        retry_transient(lambda: client.commit(offsets=wanted, asynchronous=False))


def committed(real: Real, group: str, topic: str, partition: int = 0) -> int:
    with consumer(real, group) as client:
        (found,) = retry_transient(
            lambda: client.committed([TopicPartition(topic, partition)], SERVER_PATIENCE_S)
        )
    return int(found.offset)


def delete_records(real: Real, topic: str, before: int) -> None:
    admin = AdminClient({"bootstrap.servers": real.cluster.bootstrap_servers})
    for future in admin.delete_records([TopicPartition(topic, 0, before)]).values():
        future.result()


def kcat(real: Real, topic: str, partition: int, *options: str) -> list[bytes]:
    """Return the committed records of a partition, with everything but their offsets."""
    command = ["kcat", "-CeqZ", "-E", "-b", real.cluster.bootstrap_servers, "-t", topic, "-p", str(partition)]
    command += ["-Xfetch.wait.max.ms=10", "-f", f"%T %K %k %S %s %h{_RECORD_END}", *options]
    return subprocess.check_output(command, timeout=SERVER_PATIENCE_S).split(_RECORD_END.encode())[:-1]


def contents(real: Real, topic: str) -> list[list[bytes]]:
    return [kcat(real, topic, partition) for partition in sorted(real.client.topic(topic))]


def next_records(real: Real, group: str, topic: str) -> list[list[bytes]]:
    """Return the record that the group would read next from each partition."""
    # With `-o stored`, kcat would commit a new offset.
    offsets = {index: committed(real, group, topic, index) for index in sorted(real.client.topic(topic))}
    return [
        kcat(real, topic, index, "-c1", f"-o{max(offset, 0)}", "-Xauto.offset.reset=earliest")
        for index, offset in offsets.items()
    ]


def seeded_topic(real: Real, seed: int, *, is_compacted: bool, replicas: int = 1) -> tuple[str, list[str]]:
    """Fill three of four partitions with awkward records, and return the topic and its groups."""
    chance = random.Random(seed)
    now_ms = round(time.time() * 1000)
    compaction = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": "0", "segment_ms": "60000"}
    topic = create(real, 4, replicas, retention_ms="-1", **(compaction if is_compacted else {}))
    writer = producer(
        real, is_transactional=True, compression_type=chance.choice(["gzip", "lz4", "zstd", "snappy"])
    )

    def data(size: int) -> bytes | None:
        return chance.choice(
            [None, b"", 'größe\n"\\\0\u2028'.encode(), chance.randbytes(size), b"plain" * size]
        )

    for number in range(12):
        with transaction(writer, commits=number % 4 != 2):
            for _ in range(300):
                key = b"%d" % chance.randrange(900) if is_compacted else data(8)
                headers: Any = [(chance.choice("ab"), data(3)) for _ in range(chance.randrange(4))]
                # Timestamps within one batch differ by more than 2^31 ms.
                timestamp = now_ms - chance.choice((10, 90)) * DAY_MS - chance.randrange(50)
                writer.produce(
                    topic, data(3_000), key, chance.randrange(3), timestamp=timestamp, headers=headers
                )
    if is_compacted:
        _compact(real, topic)
    groups = [f"{topic}-{number}" for number in range(3)]
    ends = [real.bounds(topic, one)[1] for one in range(4)]
    for group in groups:
        commit(real, group, topic, {index: chance.randint(0, end) for index, end in enumerate(ends)})
    commit(real, groups[0], topic, {0: 7, 1: ends[1]})
    if not is_compacted:
        delete_records(real, topic, 300)
    return topic, groups


def _compact(real: Real, topic: str) -> None:
    """Roll each partition's segment with a record from the future, and wait until every key is unique."""
    for partition in range(3):
        writer = producer(real)
        writer.produce(topic, b"newest", b"roll", partition, timestamp=round(time.time() + 1_800) * 1000)
        assert writer.flush(SERVER_PATIENCE_S) == 0

    def is_compacted() -> bool:
        keys = [[record.split()[2] for record in log] for log in contents(real, topic)]
        return all(len(set(one)) == len(one) for one in keys)

    wait_until(is_compacted, SERVER_PATIENCE_S, f"{topic} is compacted")


@contextmanager
def backup_in_progress(real: Real, topic: str, file: Path, rate: str) -> Iterator[subprocess.Popen[str]]:
    """Start a throttled backup, and yield its process once it has read the offsets and opened its file."""
    command = ktui("topic", "backup", topic, str(file), "--max-bytes-per-second", rate)
    command += ["-b", real.cluster.bootstrap_servers]
    with subprocess.Popen(command, env=real.env, stderr=subprocess.PIPE, text=True) as process:
        try:
            wait_until(lambda: any(file.parent.glob("*.partial")), SERVER_PATIENCE_S, "the backup has begun")
            yield process
        finally:
            process.kill()


def apply_with_fault(real: Real, change: Change, progress: str, fault: Callable[[], object]) -> ChangeOutcome:
    """Apply a change, and pause it to call `fault` at the first progress report that starts with `progress`."""
    pending = [fault]

    def report(reported: ChangeProgress) -> None:
        if pending and reported.message.startswith(progress):
            pending.pop()()

    async def apply() -> ChangeOutcome:
        async with real.operator() as executor:
            plan = await executor.plan(change)
            return await executor.apply(plan, typed=plan.confirmation.expected, report=report)

    outcome = asyncio.run(apply())
    assert not pending, outcome
    return outcome
