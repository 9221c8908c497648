"""`ktui mirror status` with a million internal records."""

import json
import time
from collections.abc import Iterable, Iterator
from itertools import product
from typing import Final

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.mirror_maker import TwoProfiles, one_broker, try_commit
from tests.support.mirror_records import checkpoint_record, heartbeat_record, position_record, sync_record
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.measured_runs import measure
from tests.support.programs.terminal import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]

TOPICS: Final = [f"t{number}" for number in range(5)]
PARTITIONS: Final = list(product(TOPICS, range(100)))
RECORDS: Final = 10
"""The records in each source partition, of which the last is not copied yet in every tenth."""
ROUNDS: Final = {
    "mm2-offset-syncs.b.internal": 1_200,
    "mm2-offsets.a.internal": 400,
    "a.checkpoints.internal": 400,
}
"""The records per partition in each internal topic, 2,000 in all."""
SMALL_INDEXES: Final = {"log.index.size.max.bytes": "65536"}


def write(real: Real, topic: str, records: Iterable[tuple[bytes, bytes]]) -> None:
    """Create an internal topic, and fill it in batches of the size that the Java producer uses."""
    real.client.create(topic)
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "batch.size": 16_384})
    for count, (key, value) in enumerate(records):
        producer.produce(topic, value, key)
        if count % 50_000 == 0:
            producer.flush()
    assert producer.flush(SERVER_PATIENCE_S) == 0


def copied(partition: int) -> int:
    return RECORDS - (partition % 10 == 0)


def fill_topics(real: Real, prefix: str, now_ms: int) -> None:
    """Create the topics or, with a prefix, their copies, and a group for each that has consumed five records."""
    servers = {"bootstrap.servers": real.cluster.bootstrap_servers}
    for topic in TOPICS:
        real.client.create(prefix + topic, 100)
    producer = Producer(servers)
    for topic, partition in PARTITIONS:
        for offset in range(copied(partition) if prefix else RECORDS):
            producer.produce(prefix + topic, b"x", partition=partition, timestamp=now_ms + offset)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    wait_until(lambda: try_commit(real, "t0", f"{prefix}t0", 0), SERVER_PATIENCE_S, "groups can commit")
    for topic in TOPICS:
        consumer = Consumer({**servers, "group.id": topic})
        offsets = [TopicPartition(prefix + topic, index, 4 if prefix else 5) for index in range(100)]
        consumer.commit(offsets=offsets, asynchronous=False)
        consumer.close()


def rounds(topic: str) -> Iterator[tuple[str, int, int]]:
    """Yield each partition with the offset of its last copied record, once per round."""
    for _ in range(ROUNDS[topic]):
        yield from ((name, index, copied(index) - 1) for name, index in PARTITIONS)


def fill(pair: TwoProfiles) -> None:
    now_ms = round(time.time() * 1000)
    fill_topics(pair.source, "", now_ms)
    fill_topics(pair.target, "a.", now_ms)
    syncs, positions, checkpoints = ROUNDS
    write(pair.source, syncs, (sync_record(name, index, at, at) for name, index, at in rounds(syncs)))
    write(pair.target, positions, (position_record("a", *entry) for entry in rounds(positions)))
    write(
        pair.target,
        checkpoints,
        (checkpoint_record(t, f"a.{t}", index, 5, 4) for t, index, _ in rounds(checkpoints)),
    )
    write(pair.target, "a.heartbeats", [heartbeat_record("b", "a", now_ms)])
    pair.target.client.create("mm2-status.a.internal")


def test_mirror_status_is_exact_and_uses_less_than_200_mb(tmp_path_factory: pytest.TempPathFactory) -> None:
    with (
        one_broker(tmp_path_factory, properties=SMALL_INDEXES) as source,
        one_broker(tmp_path_factory, properties=SMALL_INDEXES) as target,
    ):
        fill(pair := TwoProfiles(source, target))
        run = measure(ktui("mirror", "status", "--source", "prod", "--target", "standby", "--json"), pair.env)
    document = json.loads(run.output)
    (flow,) = document["flows"]
    assert document["not_checked"] == []
    assert [topic["lag"] for topic in flow["topics"]] == [10] * len(TOPICS)
    assert [group["duplicates"] for group in flow["groups"]] == [100] * len(TOPICS)
    assert run.resident_mb < 200
