"""Lag on KRaft and ZooKeeper clusters, compared with what a consumer then reads."""

import time
import uuid
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, Final

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.group_descriptions import described
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.integration

RECORDS: Final = 20
COMMITTED: Final = 5
AGE_S: Final = 600


@pytest.fixture
def topic(cluster: Sandbox) -> Iterator[str]:
    name = f"lag-{uuid.uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    client.create(name, 3, 1)
    yield name
    client.delete(name)


def write(cluster: Sandbox, topic: str, partition: int, count: int = RECORDS, **settings: Any) -> None:
    """Write records dated one second apart, starting ten minutes ago."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, **settings})
    first_ms = round(1_000 * (time.time() - AGE_S))
    for number in range(count):
        producer.produce(topic, b"x" * 100, partition=partition, timestamp=first_ms + 1_000 * number)
    assert producer.flush(SERVER_PATIENCE_S) == 0


def consumer(cluster: Sandbox, group: str, **settings: Any) -> Consumer:
    return Consumer({
        "bootstrap.servers": cluster.bootstrap_servers, "group.id": group, "enable.auto.commit": False,
        "auto.offset.reset": "earliest", "enable.partition.eof": True, **settings,
    })  # fmt: skip


def commit(cluster: Sandbox, group: str, *offsets: TopicPartition) -> None:
    one = consumer(cluster, group)
    one.commit(offsets=list(offsets), asynchronous=False)
    one.close()


def resume_consuming(cluster: Sandbox, group: str, topic: str, partitions: int) -> dict[int, list[int]]:
    """Return the offsets that the group reads from its committed offsets to the end of each partition."""
    found: defaultdict[int, list[int]] = defaultdict(list)
    ended: set[int] = set()
    one = consumer(cluster, group)
    one.subscribe([topic])
    until = time.monotonic() + SERVER_PATIENCE_S
    while len(ended) < partitions and time.monotonic() < until:
        message = one.poll(0.5)
        if message is None:
            continue
        error = message.error()
        if error is None:
            found[message.partition()].append(message.offset())
        elif error.code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
    one.close()
    assert len(ended) == partitions
    return dict(found)


def test_lag_and_lost_record_count_are_accurate_after_unread_records_are_deleted(
    cluster: Sandbox, topic: str
) -> None:
    group = f"late-{topic}"
    for partition in range(3):
        write(cluster, topic, partition)
    commit(
        cluster, group, *(TopicPartition(topic, n, c) for n, c in enumerate((COMMITTED, COMMITTED, RECORDS)))
    )
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers})
    deleted_to = 12
    for done in admin.delete_records([TopicPartition(topic, 0, deleted_to)]).values():
        done.result(SERVER_PATIENCE_S)

    document = described(cluster, group)
    now = time.time()
    met = resume_consuming(cluster, group, topic, 3)
    parts = {part["partition"]: part for part in document["partitions"]}
    for partition, part in parts.items():
        offsets = met.get(partition, [])
        assert part["lag"] == len(offsets)
        assert part["lost"] == (offsets[0] - part["committed"] if offsets else 0)
        assert part["start"] == (deleted_to if partition == 0 else 0)
    ages = [AGE_S - deleted_to, AGE_S - COMMITTED, 0]
    assert [parts[n]["behind_s"] for n in range(3)] == pytest.approx(ages, abs=30)
    assert (document["lag"], document["lost"]) == (sum(map(len, met.values())), deleted_to - COMMITTED)
    assert now - document["behind_s"] == pytest.approx(now - ages[1], abs=30)


@pytest.mark.extended
def test_group_has_no_lag_if_only_a_transaction_marker_follows_its_committed_offset(
    cluster: Sandbox, topic: str
) -> None:
    group = f"tx-{topic}"
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": topic})
    producer.init_transactions(SERVER_PATIENCE_S)
    producer.begin_transaction()
    producer.produce(topic, b"x", partition=0)
    producer.commit_transaction(SERVER_PATIENCE_S)
    commit(cluster, group, TopicPartition(topic, 0, 1))
    wait_until(
        lambda: described(cluster, group)["partitions"][0]["end"] == 2, SERVER_PATIENCE_S, "it is ended"
    )
    assert (described(cluster, group)["lag"], described(cluster, group)["behind_s"]) == (0, 0)

    producer.begin_transaction()
    old_ms = round(1_000 * (time.time() - AGE_S))
    producer.produce(topic, b"x", partition=0, timestamp=old_ms)
    producer.flush(SERVER_PATIENCE_S)
    write(cluster, topic, 0, 3)
    partition = described(cluster, group)["partitions"][0]
    assert (partition["lag"], partition["status"]) == (5, "OPEN TRANSACTION")
    producer.abort_transaction(SERVER_PATIENCE_S)


def test_lag_is_unknown_when_the_committed_offset_is_beyond_the_log_end(cluster: Sandbox, topic: str) -> None:
    group = f"beyond-{topic}"
    write(cluster, topic, 0, 3)
    commit(cluster, group, TopicPartition(topic, 0, 50))
    partition = described(cluster, group)["partitions"][0]
    assert (partition["lag"], partition["lost"], partition["behind_s"], partition["status"]) == (
        None,
        None,
        None,
        "BEYOND END",
    )
