"""`ktui mirror status` against a real MirrorMaker that is killed and restarted, and whose source then dies."""

import json
import shutil
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions  # type: ignore[attr-defined]

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.mirror_maker import (
    TwoProfiles,
    committed,
    mirror_maker,
    mirror_maker_on_connect,
    one_broker,
    try_commit,
    wait_for_offset,
)
from tests.support.mirror_records import position_record, sync_record
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.timeout(1_200),
    pytest.mark.skipif(shutil.which("java") is None, reason="needs Java"),
]

SIZES: Final = {"orders": 1_000, "events": 1_000, "trimmed": 1_000, "recreated": 50, "stamped": 10}
TOPICS: Final = ",".join((*SIZES, "payments", "empty"))
IDENTITY: Final = {"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}
READY_BY_STATE: Final = {"ready": True, "offsets-synced": None, "unknown": None}
Json = dict[str, Any]


@dataclass
class Status:
    """The result of one run that found exactly one flow."""

    code: int
    flow: Json
    not_checked: list[str]

    def topic(self, name: str, *fields: str) -> tuple[Any, ...]:
        found = next((topic for topic in self.flow["topics"] if topic["topic"] == name), {})
        return tuple(found.get(field) for field in fields or ("lag", "lost"))

    def group(self, name: str) -> tuple[str | None, int | None, int | None]:
        found = next((group for group in self.flow["groups"] if group["group"] == name), {})
        assert not found or found["ready"] is READY_BY_STATE.get(found["state"], False)
        return found.get("state"), found.get("duplicates"), found.get("missed")

    @property
    def is_caught_up(self) -> bool:
        return bool(self.flow["topics"]) and all(topic["lag"] == 0 for topic in self.flow["topics"])


def status_when(pair: TwoProfiles, condition: Callable[[Status], object] = bool) -> Status:
    """Return the first status that meets the condition."""
    seen: list[Status] = []

    def is_met() -> object:
        ran = pair.ktui("mirror status --json --timeout 30")
        document = json.loads(ran.stdout)
        seen[:] = [Status(ran.returncode, flow, document["not_checked"]) for flow in document["flows"]]
        return len(seen) == 1 and condition(seen[0])

    try:
        wait_until(is_met, SERVER_PATIENCE_S, "the flow has the expected status")
    except AssertionError as error:
        raise AssertionError(f"{error}: {seen}") from None
    return seen[0]


def produce_numbers(real: Real, topic: str, numbers: range) -> None:
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers})
    for number in numbers:
        producer.produce(topic, b"%d" % number, partition=0)
    assert producer.flush(SERVER_PATIENCE_S) == 0


def commit_abort_commit(real: Real, topic: str) -> None:
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "transactional.id": topic})
    producer.init_transactions(SERVER_PATIENCE_S)
    for end in (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        for _ in range(10):
            producer.produce(topic, b"x", partition=0)
        assert producer.flush(SERVER_PATIENCE_S) == 0
        end(SERVER_PATIENCE_S)


def delete_records(real: Real, topic: str, offset: int) -> None:
    admin = AdminClient({"bootstrap.servers": real.cluster.bootstrap_servers})
    for future in admin.delete_records([TopicPartition(topic, 0, offset)]).values():
        future.result()


def commit(real: Real, group: str, topic: str, offset: int) -> None:
    wait_until(partial(try_commit, real, group, topic, offset), SERVER_PATIENCE_S, f"{group} commits")


def consume_after_failover(real: Real, group: str, topic: str) -> list[int]:
    """Join the group on the target, and return the numbers that it reads up to the end of the copy."""
    end = real.bounds(topic)[1]
    numbers = []
    consumer = Consumer(
        {"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group, "enable.auto.commit": False}
    )

    def has_reached_end() -> bool:
        records = consumer.consume(1_000, 0.5)
        numbers.extend(int(record.value() or b"") for record in records)
        return bool(records) and records[-1].offset() == end - 1

    try:
        consumer.subscribe([topic])
        wait_until(has_reached_end, SERVER_PATIENCE_S, f"{group} has read {topic}")
    finally:
        consumer.close()
    return numbers


@dataclass
class Outage:
    """The status at each stage of an outage, and what a consumer then read on the target."""

    copied: Status
    rewound: Status
    stopped: Status
    stopped_text: str
    restarted: Status
    source_down: Status
    consumed: list[int]
    copied_payments: int


def fill_source(source: Real) -> None:
    for topic, size in SIZES.items():
        stamped = {"message.timestamp.type": "LogAppendTime"} if topic == "stamped" else {}
        source.client.create(topic, settings=stamped)
        produce_numbers(source, topic, range(size))
    for topic in ("payments", "empty", "local"):
        source.client.create(topic)
    delete_records(source, "trimmed", 300)
    commit_abort_commit(source, "payments")
    for group in ("billing", "audit", "console-consumer-1", "mixed"):
        commit(source, group, "orders", 1_000)
    commit(source, "mixed", "local", 0)
    commit(source, "unrelated", "local", 0)


def try_create(real: Real, topic: str) -> bool:
    """Create a topic, unless ZooKeeper still has it marked for deletion."""
    with suppress(KafkaException):
        real.client.create(topic)
        return True
    return False


def change_source_while_stopped(source: Real) -> None:
    for topic in ("orders", "events"):
        produce_numbers(source, topic, range(1_000, 1_500))
    delete_records(source, "events", 1_200)
    source.client.delete("recreated")
    wait_until(partial(try_create, source, "recreated"), SERVER_PATIENCE_S, "the topic is created again")
    produce_numbers(source, "recreated", range(10))
    admin = AdminClient({"bootstrap.servers": source.cluster.bootstrap_servers})
    admin.create_partitions([NewPartitions("empty", 2)])["empty"].result()
    source.client.wait_for_leaders("empty", 2)


def play_outage(pair: TwoProfiles, directory: Path) -> Outage:
    source = pair.source
    target = pair.target
    fill_source(source)
    with mirror_maker(source, target, directory, TOPICS):
        for group in ("billing", "audit", "mixed"):
            wait_for_offset(target, group, "a.orders", 1_000)
        copied = status_when(pair, lambda status: status.is_caught_up and status.flow["running"])
        commit(source, "audit", "orders", 1)
        rewound = status_when(pair)
    change_source_while_stopped(source)
    stopped = status_when(pair, lambda status: not status.flow["running"])
    stopped_text = pair.ktui("mirror status").stdout
    with mirror_maker(source, target, directory, TOPICS):
        status_when(pair, lambda status: status.is_caught_up and status.topic("events") != (0, 0))
        # A restarted MirrorMaker translates only the offsets of records that it has copied since.
        commit(source, "billing", "orders", 1_500)
        wait_for_offset(target, "billing", "a.orders", 1_500)
        produce_numbers(source, "orders", range(1_500, 2_000))
        status_when(pair, lambda status: status.is_caught_up)
        commit(source, "billing", "orders", 1_800)
        wait_until(
            lambda: (committed(target, "billing", "a.orders") or 0) > 1_501, SERVER_PATIENCE_S, "synced"
        )
        restarted = status_when(pair, lambda status: status.is_caught_up)
        for node in source.cluster.status().nodes:
            source.cluster.inject_fault(FaultAction.KILL, node.name)
        source_down = status_when(pair, lambda status: status.flow["running"] is False)
        consumed = consume_after_failover(target, "billing", "a.orders")
    payments = target.bounds("a.payments")[1]
    return Outage(copied, rewound, stopped, stopped_text, restarted, source_down, consumed, payments)


@pytest.fixture(scope="module", params=list(SandboxMode))
def outage(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Outage:
    """The outage, with a source in each mode."""
    with one_broker(tmp_path_factory, request.param) as source, one_broker(tmp_path_factory) as target:
        return play_outage(TwoProfiles(source, target), tmp_path_factory.mktemp("mirror"))


def test_fully_mirrored_topic_has_no_lag_despite_deleted_records_and_transaction_markers(
    outage: Outage,
) -> None:
    status = outage.copied
    assert (status.code, status.not_checked) == (0, [])
    assert (status.flow["source"], status.flow["target"]) == ("a", "b")
    assert sorted(topic["topic"] for topic in status.flow["topics"]) == sorted(TOPICS.split(","))
    for name in TOPICS.split(","):
        assert status.topic(name, "target_topic", "lag", "lag_s", "lost") == (f"a.{name}", 0, 0, 0)
    assert outage.copied_payments == 30


def test_only_a_group_with_synced_offsets_on_all_its_topics_is_ready_for_failover(outage: Outage) -> None:
    assert outage.copied.group("billing") == ("ready", 0, 0)
    assert outage.copied.group("console-consumer-1") == ("no-checkpoint", None, None)
    assert outage.copied.group("mixed")[0] == "topic-not-mirrored"
    assert outage.copied.group("unrelated")[0] is None


def test_mirror_status_warns_that_a_failover_would_skip_records_if_the_source_group_was_rewound(
    outage: Outage,
) -> None:
    assert outage.rewound.group("audit") == ("ahead-on-target", 0, 999)


def test_mirror_status_reports_a_killed_mirror_maker_as_stopped_and_lagging(outage: Outage) -> None:
    status = outage.stopped
    assert (status.code, status.flow["running"], status.topic("orders")) == (1, False, (500, 0))
    assert status.topic("orders", "lag_s")[0] > 0
    assert status.topic("payments") == (0, 0)
    assert status.group("billing") == ("records-not-copied", 0, 500)
    assert "a → b: stopped" in outage.stopped_text


def test_mirror_status_reports_records_as_lost_if_they_were_deleted_before_being_mirrored(
    outage: Outage,
) -> None:
    assert outage.stopped.topic("events") == (300, 200)
    assert outage.restarted.topic("events") == (0, 200)
    assert (outage.restarted.code, outage.restarted.flow["running"]) == (1, True)
    assert outage.restarted.topic("orders") == outage.restarted.topic("payments") == (0, 0)


def test_mirror_status_reports_the_number_of_lost_records_as_unknown_if_a_topic_was_recreated(
    outage: Outage,
) -> None:
    assert outage.stopped.topic("recreated", "recreated", "lag", "lost") == (True, 10, None)


def test_mirror_status_shows_how_each_mirrored_topic_differs_from_its_source(
    outage: Outage,
) -> None:
    weaker = {
        topic["topic"]: [
            (one["kind"], one["config"], one["source"], one["target"]) for one in topic["differences"]
        ]
        for topic in outage.stopped.flow["topics"]
        if topic["differences"]
    }
    assert weaker == {
        "empty": [("partitions", None, 2, 1)],
        "stamped": [("config", "message.timestamp.type", "LogAppendTime", "CreateTime")],
    }


def test_mirror_status_reports_lag_as_unknown_while_the_source_cluster_is_down(outage: Outage) -> None:
    status = outage.source_down
    assert (status.code, status.flow["source_checked"]) == (1, False)
    assert status.not_checked[0].startswith("the cluster prod")
    assert status.topic("orders") == (None, None)
    assert status.topic("orders", "last_copy_age_s")[0] > 0


def test_mirror_status_predicts_how_many_duplicates_a_consumer_reads_after_a_failover(outage: Outage) -> None:
    duplicates = sum(number < 1_800 for number in outage.consumed)
    assert duplicates > 0
    assert outage.restarted.group("billing") == ("ready", duplicates, 0)
    assert outage.source_down.group("billing") == ("offsets-synced", duplicates, None)
    assert Counter(outage.consumed[duplicates:]) == Counter(range(1_800, 2_000))


@pytest.fixture
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TwoProfiles]:
    """Two clusters, of which the source has 1,000 orders and a group that has consumed 550."""
    with one_broker(tmp_path_factory) as source, one_broker(tmp_path_factory) as target:
        source.client.create("orders")
        produce_numbers(source, "orders", range(1_000))
        commit(source, "billing", "orders", 550)
        yield TwoProfiles(source, target)


def wait_until_ready(pair: TwoProfiles, copy: str) -> None:
    status = status_when(pair, lambda status: status.is_caught_up and status.group("billing")[0] == "ready")
    assert [(topic["topic"], topic["target_topic"]) for topic in status.flow["topics"]] == [("orders", copy)]


def assert_lag_and_duplicates(pair: TwoProfiles, copy: str) -> None:
    """Write to the source of a killed MirrorMaker, and compare the forecast with a consumer on the target."""
    produce_numbers(pair.source, "orders", range(1_000, 1_500))
    status = status_when(pair)
    assert status.topic("orders") == (500, 0)
    consumed = consume_after_failover(pair.target, "billing", copy)
    assert status.group("billing")[1] == sum(number < 550 for number in consumed) > 0


@pytest.mark.kraft
def test_mirror_status_detects_the_direction_of_a_flow_that_uses_identity_replication_policy(
    pair: TwoProfiles, tmp_path: Path
) -> None:
    unmirrored = pair.ktui("mirror status")
    assert (unmirrored.returncode, "no MirrorMaker flow" in unmirrored.stderr) == (2, True)
    with mirror_maker(pair.source, pair.target, tmp_path, "orders", IDENTITY):
        wait_until_ready(pair, "orders")
        reverse = pair.ktui("mirror status --json", source="standby", target="prod")
    assert (reverse.returncode, json.loads(reverse.stdout)["flows"]) == (2, [])
    assert_lag_and_duplicates(pair, "orders")


@pytest.mark.kraft
def test_mirror_status_finds_a_flow_that_runs_on_kafka_connect_and_emits_no_heartbeats(
    pair: TwoProfiles, tmp_path: Path
) -> None:
    with mirror_maker_on_connect(pair.source, pair.target, tmp_path, "orders"):
        wait_until_ready(pair, "a.orders")
        wait_until(
            lambda: pair.target.bounds("workers-offsets")[1], SERVER_PATIENCE_S, "a position is stored"
        )
    assert_lag_and_duplicates(pair, "a.orders")
    assert status_when(pair).flow["heartbeat_age_s"] is None


def write(real: Real, topic: str, records: list[tuple[bytes, bytes]], first_ms: int = 0) -> None:
    """Create a topic with these records. With `first_ms`, their timestamps count up from it."""
    real.client.create(topic)
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers})
    for index, (key, value) in enumerate(records):
        producer.produce(topic, value, key, timestamp=first_ms and first_ms + index)
    assert producer.flush(SERVER_PATIENCE_S) == 0


@pytest.mark.kraft
def test_mirror_status_picks_the_right_flow_if_the_target_mirrors_a_topic_from_two_clusters(
    pair: TwoProfiles,
) -> None:
    """The target also copies `clicks` from `us`, and the source is also copied, further, to `archive`."""
    now_ms = round(time.time() * 1000)
    clicks = [(b"k", b"v")] * 100
    write(pair.source, "clicks", clicks, now_ms)
    write(pair.source, "mm2-offset-syncs.hub.internal", [sync_record("clicks", 0, 59, 59)])
    write(pair.source, "mm2-offset-syncs.archive.internal", [sync_record("clicks", 0, 99, 99)])
    for alias, first_ms in (("eu", now_ms), ("us", now_ms - 5_000)):
        write(pair.target, f"{alias}.clicks", clicks[:60], first_ms)
        write(pair.target, f"mm2-offsets.{alias}.internal", [position_record(alias, "clicks", 0, 59)])
    status = status_when(pair)
    assert (status.flow["source"], status.flow["target"], status.topic("clicks")) == ("eu", "hub", (40, 0))
