"""Past traffic on a real broker of three versions, against reading all records with librdkafka."""

import csv
import json
import random
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from typing import Any, Final

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(900)]

Json = dict[str, Any]
SETUPS: Final = [
    pytest.param((version, mode), marks=getattr(pytest.mark, mode.value), id=f"{mode.value}-{version}")
    for version, mode in (
        ("2.8.2", SandboxMode.ZOOKEEPER),
        ("3.9.2", SandboxMode.KRAFT),
        ("4.4.0", SandboxMode.KRAFT),
    )
]
MINUTE: Final = 60_000
TOPICS: Final = ("expired", "compacted", "bursty", "deleted", "future", "replayed", "old", "transactional")


class Topics:
    """One topic for each case. Times are minutes since the start of the period, an hour ago."""

    def __init__(self, real: Real) -> None:
        self.real = real
        self.start_ms = (round(time.time() * 1000) // MINUTE - 60) * MINUTE
        self._servers = {"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": 0}
        self._producer = Producer({**self._servers, "compression.type": "lz4", "enable.idempotence": True})

    def prepare(self) -> None:
        configs = {
            "expired": {"retention.ms": "1000"},
            "compacted": {
                "cleanup.policy": "compact",
                "segment.ms": "1000",
                "min.cleanable.dirty.ratio": "0",
            },
        }
        for name in TOPICS:
            partitions = 4 if name == "bursty" else 1
            self.real.client.create(name, assignment=[[1]] * partitions, settings=configs.get(name))
        for name in ("expired", "compacted", "deleted"):
            self.write(name, range(50))
        self.write("compacted", [55])
        rng = random.Random(1)
        periods = ((-5, 20, 500), (20, 22, 3_000), (40, 60, 400))
        for partition in range(3):
            times = [rng.uniform(start, end) for start, end, count in periods for _ in range(count)]
            self.write("bursty", sorted([*times, 10, 11]), partition)
        self.write("future", [*range(10), 110, *range(10, 50)])
        self.write("replayed", [*range(10), *[-1_000] * 100, *range(30, 50)])
        self.write("old", [-1_000] * 10)
        admin = AdminClient(self._servers)
        for deletion in admin.delete_records([TopicPartition("deleted", 0, 20)]).values():
            deletion.result()
        producer = Producer({**self._servers, "transactional.id": "payer"})
        producer.init_transactions(SERVER_PATIENCE_S)
        producer.begin_transaction()
        producer.produce("transactional", b"x")
        producer.commit_transaction(SERVER_PATIENCE_S)
        wait_until(
            lambda: self.real.bounds("transactional") == (0, 2), SERVER_PATIENCE_S, "a marker is written"
        )
        wait_until(
            lambda: self.real.bounds("expired") == (50, 50), 2 * SERVER_PATIENCE_S, "retention has run"
        )
        wait_until(lambda: self.read_all("compacted").total() == 2, SERVER_PATIENCE_S, "the cleaner has run")

    def write(self, name: str, minutes: Iterable[float], partition: int = 0) -> None:
        for minute in minutes:
            self._producer.produce(
                name, b"x", b"key", partition, timestamp=self.start_ms + int(minute * MINUTE)
            )
        assert self._producer.flush(SERVER_PATIENCE_S) == 0

    def read_all(self, name: str, partitions: int = 1) -> Counter[int]:
        """Count a topic's records by the start of their minute."""
        counts: Counter[int] = Counter()
        settings = {"group.id": "truth", "enable.partition.eof": True, "enable.auto.commit": False}
        with closing(Consumer({**self._servers, **settings})) as consumer:
            consumer.assign([TopicPartition(name, index, OFFSET_BEGINNING) for index in range(partitions)])
            while partitions:
                record = consumer.poll(SERVER_PATIENCE_S)
                assert record is not None
                if error := record.error():
                    assert error.code() == KafkaError._PARTITION_EOF
                    partitions -= 1
                else:
                    counts[record.timestamp()[1] // MINUTE * MINUTE] += 1
        return counts

    def traffic(self, *words: str) -> str:
        return self.real.done("topic", "traffic", "--since", str(self.start_ms + 1), "--step", "1m", *words)


@pytest.fixture(scope="module", params=SETUPS)
def kafka(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Topics]:
    version, mode = request.param
    directory = tmp_path_factory.mktemp("kafka")
    is_combined = mode is SandboxMode.KRAFT
    spec = SandboxSpec(mode, directory, 1, 1, kafka_version=version, is_combined=is_combined)
    with running_sandbox(spec) as sandbox:
        topics = Topics(Real.of(sandbox, tmp_path_factory.mktemp("state")))
        topics.prepare()
        yield topics


@pytest.fixture(scope="module")
def traffic(kafka: Topics) -> Json:
    document = json.loads(kafka.traffic("--json", *TOPICS))
    assert document["step_ms"] == MINUTE
    return {topic["topic"]: topic for topic in document["topics"]}


def points(topic: Json) -> list[tuple[int | None, bool]]:
    return [(point["messages"], point["complete"]) for point in topic["points"][:60]]


def test_traffic_history_gives_exact_counts_per_minute_for_a_topic_with_bursty_traffic(
    kafka: Topics, traffic: Json
) -> None:
    truth = kafka.read_all("bursty", 4)
    bursty = traffic["bursty"]
    starts = [kafka.start_ms + minute * MINUTE for minute in range(60)]
    assert truth[starts[20]] > 4_000
    assert truth[starts[30]] == 0
    assert [point["start_ms"] for point in bursty["points"][:60]] == starts
    assert points(bursty) == [(truth[start], True) for start in starts]
    assert bursty["notes"] == []
    assert not bursty["points"][-1]["complete"]


def test_traffic_history_counts_transaction_markers_as_messages(traffic: Json) -> None:
    assert sum(point["messages"] for point in traffic["transactional"]["points"]) == 2


def test_traffic_history_is_unknown_for_periods_whose_records_expired_or_were_deleted(traffic: Json) -> None:
    assert points(traffic["expired"]) == [(None, False)] * 60
    assert (
        points(traffic["deleted"])
        == [(None, False)] * 20 + [(1, False)] + [(1, True)] * 29 + [(0, True)] * 10
    )
    assert "Retention" in traffic["expired"]["notes"][0]


def test_traffic_history_is_unknown_for_periods_whose_records_were_compacted(traffic: Json) -> None:
    assert points(traffic["compacted"])[:50] == [(None, False)] * 49 + [(1, False)]
    assert "compacted" in traffic["compacted"]["notes"][-1]


def test_traffic_history_warns_of_a_future_timestamp(traffic: Json) -> None:
    assert points(traffic["future"]) == [(1, True)] * 9 + [(1, False)] + [(None, False)] * 50
    assert "future" in traffic["future"]["notes"][0]


def test_traffic_history_warns_of_old_and_out_of_order_timestamps(traffic: Json) -> None:
    assert points(traffic["replayed"])[9:11] == [(101, False), (None, False)]
    assert "out-of-order" in traffic["replayed"]["notes"][0]
    assert "old timestamps" in traffic["old"]["notes"][0]


def test_traffic_history_is_unknown_while_a_producer_writes_old_timestamps(kafka: Topics) -> None:
    with ThreadPoolExecutor(1) as pool:
        command = pool.submit(kafka.traffic, "old", "--csv")
        while not wait([command], 0.1).done:
            kafka.write("old", [-1_000])
    rows = csv.DictReader(command.result().splitlines())
    assert {(row["topic"], row["messages"], row["complete"]) for row in rows} == {("old", "", "false")}
