"""Changes and advice that can lose records or stop writes. Most run on one broker with Kafka's `LocalTieredStorage`."""

import json
import shlex
import time
from collections.abc import Iterator
from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.groups.health import FAR_BEHIND_S
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.last_writes import fetch_last_writes
from ktui.adapters.sandbox.locked_jars import LockedJar
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.integration.review_helpers import DAY_S, HOUR_S, Json, Writer, findings
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.live import Live, target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.maven import cached_artifact

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft, pytest.mark.timeout(900)]

STORAGE: Final = LockedJar(
    "org.apache.kafka",
    "kafka-storage",
    "4.4.0",
    "ab62d0acf3ca64ba5cce7941c21c338d0399954b2c66c25efbf24a57241ff991",
)
INDEX: Final = "__remote_log_metadata"
RECORDS: Final = 50
SLACK_S: Final = 15.0
MIB: Final = 1 << 20


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    properties = {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
        "remote.log.storage.manager.class.path": str(cached_artifact(STORAGE, "test-fixtures")),
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "remote.log.manager.task.interval.ms": "1000",
        "rsm.config.dir": str(tmp_path_factory.mktemp("remote")),
        "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
        "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
        "log.message.timestamp.after.max.ms": str(2**63 - 1),
    }
    directory = tmp_path_factory.mktemp("kafka")
    spec = SandboxSpec(
        SandboxMode.KRAFT, directory, 1, 1, properties, kafka_version=STORAGE.version, is_combined=True
    )
    with running_sandbox(spec) as sandbox:
        yield Real.of(sandbox, tmp_path_factory.mktemp("state"))


@pytest.fixture
def topic() -> str:
    return f"topic-{time.monotonic_ns()}"


@pytest.fixture
def tiered(real: Real, topic: str) -> str:
    """A topic whose records are all in remote storage."""
    Writer(real).topic(topic, {"remote.storage.enable": "true", "local.retention.ms": "1000"}, [0] * RECORDS)
    (first_segment,) = (
        path / f"{0:020}.log" for path in real.cluster.status().data_dir.glob(f"**/{topic}-0")
    )
    wait_until(lambda: not first_segment.exists(), 3 * SERVER_PATIENCE_S, "the local segment is deleted")
    assert real.bounds(topic) == (0, RECORDS)
    return topic


def notes(real: Real, *arguments: str) -> str:
    ran = real.ktui(*arguments, "--timeout", "60")
    assert ran.returncode == 0, ran.stderr
    return ran.stderr


def review(real: Real, topic: str, kind: str) -> Json:
    return findings(json.loads(real.done("topic", "review", "--json", topic)), topic)[kind]


def follow(real: Real, finding: Json, *more: str) -> None:
    _, *arguments, _, _ = shlex.split(finding["command"])
    real.done(*arguments, *more)


def start_after_retention(real: Real, topic: str) -> int:
    wait_until(lambda: real.bounds(topic)[0], SERVER_PATIENCE_S, "retention deletes a segment")
    return real.bounds(topic)[0]


def test_lowering_the_replication_factor_below_min_isr_is_refused_on_kafka_3_6(tmp_path: Path) -> None:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "kafka", 2, 1, kafka_version="3.6.2", is_combined=True)
    with running_sandbox(spec) as sandbox:
        old = Real.of(sandbox, tmp_path / "state")
        old.client.create("orders", assignment=[[1, 2]], settings={"min.insync.replicas": "2"})
        change = ("partition", "reassign", "--topic", "orders", "--replication-factor", "1", "--execute")
        assert "min.insync.replicas" in old.refused(3, *change, "--timeout", "60")
        assert "would always fail" in notes(old, *change, "--ignore-min-isr")
        errors: list[KafkaError] = []
        producer = Producer({"bootstrap.servers": sandbox.bootstrap_servers, "acks": "all", "retries": 0})
        producer.produce("orders", b"x", on_delivery=lambda error, _: errors.append(error))
        producer.flush(SERVER_PATIENCE_S)
        assert [error.code() for error in errors] == [KafkaError.NOT_ENOUGH_REPLICAS]


async def test_topic_has_a_last_write_time_and_readable_records_if_all_its_segments_are_remote(
    real: Real, tiered: str
) -> None:
    assert "local size 0" in real.done("topic", "describe", tiered)
    async with open_cluster(target(real.cluster.bootstrap_servers)) as cluster:
        described = (await cluster.snapshot()).topics.get(tiered)
        assert described is not None
        assert (
            None
            not in (await fetch_last_writes(cluster.pool, [described], timeout_s=SERVER_PATIENCE_S)).values()
        )
        reader = PartitionReader(KafkaClient(cluster.pool), described, read_committed=True)
        offset = 0
        while offset < RECORDS:  # A fetch returns one segment, and a slow producer can fill several.
            previous = offset
            offset = (await reader.fetch(0, offset, MIB)).next_offset
            assert previous < offset <= RECORDS


def test_delete_records_by_time_keeps_newer_records_if_a_remote_segment_was_partly_deleted(
    real: Real, topic: str
) -> None:
    settings = {"remote.storage.enable": "true", "local.retention.ms": "1000"}
    real.client.create(topic, assignment=[[1]], settings=settings)
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "linger.ms": 1000})
    for first, ages_h in ((0, (1, 48)), (2, (1, 1))):
        for age_h in ages_h:
            producer.produce(topic, b"x", timestamp=round(1000 * (time.time() - 3600 * age_h)))
        assert producer.flush(SERVER_PATIENCE_S) == 0
        (directory,) = real.cluster.status().data_dir.glob(f"data/**/{topic}-0")
        segment = directory / f"{first:020}.log"
        wait_until(lambda path=segment: not path.exists(), 3 * SERVER_PATIENCE_S, "the segment is tiered")
    real.done("topic", "delete-records", topic, "--before-offset", "1", "--confirm", topic)
    real.done("topic", "delete-records", topic, "--before", "1d", "--confirm", topic)
    assert real.bounds(topic) == (2, 4)


def test_disabling_tiered_storage_warns_that_the_remote_records_will_be_deleted(
    real: Real, tiered: str
) -> None:
    change = ("config", "set", "--topic", tiered)
    assert "deleted" not in notes(real, *change, "remote.log.copy.disable=true", "local.retention.ms=-2")
    notes(real, *change, "remote.log.delete.on.disable=true")
    deleting = notes(real, "config", "delete", "--topic", tiered, "remote.storage.enable", "--dry-run")
    with real.consumer() as consumer:
        consumer.assign([TopicPartition(tiered, 0, 0)])
        assert [record.offset() for record in consumer.consume(RECORDS, SERVER_PATIENCE_S)] == [
            *range(RECORDS)
        ]
    assert real.ktui(*change, "remote.storage.enable=false").returncode == 3
    for warning in (deleting, notes(real, *change, "remote.storage.enable=false", "--confirm", tiered)):
        assert "permanently deleted" in warning
        assert "remote.log.copy.disable=true" in warning
    assert start_after_retention(real, tiered) == RECORDS


@pytest.mark.usefixtures("tiered")
def test_tiered_storage_metadata_topic_is_protected_from_changes(real: Real) -> None:
    refused = (
        f"topic delete {INDEX} --confirm {INDEX}",
        f"topic delete-records {INDEX} --before-offset 1 --confirm {INDEX}",
        f"topic alter {INDEX} --partitions 2",
        f"produce {INDEX}",
    )
    for change in refused:
        assert "tiered storage" in real.refused(3, *change.split(), "--timeout", "60"), change
    assert (real.bounds(INDEX)[0], len(real.client.topic(INDEX))) == (0, 1)
    assert real.bounds(INDEX)[1] > 0
    assert "retention.bytes" not in real.client.settings(INDEX)
    assert INDEX in notes(real, "config", "set", "--broker-defaults", "log.retention.bytes=1000", "--dry-run")
    assert INDEX not in real.done("topic", "list", "--exclude-internal")
    for change in (
        f"config set --topic {INDEX} retention.ms=1h",
        *(f"{command} --ignore-tiered-storage" for command in refused),
    ):
        warnings = notes(real, *change.split(), "--dry-run")
        assert ("every tiered topic" in warnings, "blocked" in warnings) == (True, False), change


def test_topic_deletion_plan_treats_an_empty_group_with_a_recent_commit_as_active(
    real: Real, topic: str
) -> None:
    writer = Writer(real)
    job = f"job-{topic}"
    left = f"left-{topic}"
    writer.topic(topic, ages_s=[2 * DAY_S] * RECORDS)
    settings = {"bootstrap.servers": real.cluster.bootstrap_servers, "auto.offset.reset": "earliest"}
    with closing(Consumer({**settings, "group.id": left})) as member:
        member.subscribe([topic])
        assert member.poll(SERVER_PATIENCE_S) is not None
        member.commit(asynchronous=False)
    writer.commit(job, topic, 10)
    assert f"{job} has stopped" not in real.ktui("status", "--groups").stdout
    deletion = notes(real, "topic", "delete", topic, "--dry-run")
    (active,) = (line for line in deletion.splitlines() if "consumed by" in line)
    assert (job in active, left in active) == (True, False)
    assert f"unread records: {left} (lag {RECORDS - 1})" in deletion
    for change in (
        f"reset {job} --to-earliest",
        f"delete {job} {left}",
        f"delete-offsets {job} --topic {topic}",
    ):
        warnings = notes(real, "group", *change.split(), "--dry-run")
        assert ("will overwrite" in warnings, left in warnings) == (True, False), change


def test_lagging_group_is_reported_as_stopped_once_its_last_commit_is_several_minutes_old(
    real: Real, topic: str
) -> None:
    """Its next record is two hours old, but the group is dated by its last commit."""
    writer = Writer(real)
    key = f"group-behind:{topic}"
    writer.topic(topic, ages_s=[2 * HOUR_S] * RECORDS)
    writer.commit(topic, topic, 5)
    committed_at = time.time()

    def is_dated(state: Any) -> bool:
        return (problem := state.problems.by_key.get(key)) is not None and not problem.is_at_least

    with Live(target(real.cluster.bootstrap_servers)) as live:
        live.wait(lambda _: is_dated(live.feed.cluster_state), FAR_BEHIND_S + SERVER_PATIENCE_S)
        assert time.time() - committed_at > FAR_BEHIND_S - SLACK_S
        assert live.feed.cluster_state.problems.by_key[key].since == pytest.approx(committed_at, abs=SLACK_S)
        problems = json.loads(real.ktui("status", "--json", "--groups").stdout)["wrong"]
        (note,) = (problem for problem in problems if problem["key"] == key)
        assert (note["severity"], note["next"]) == ("note", f"ktui group why {topic}")
        assert datetime.fromisoformat(note["since"]).timestamp() == pytest.approx(committed_at, abs=SLACK_S)
        writer.commit(topic, topic, RECORDS)
        live.wait(lambda _: key not in live.feed.cluster_state.problems.by_key)


def test_topic_review_suggests_no_record_deletion_if_a_timestamp_is_only_hours_in_the_future(
    real: Real, topic: str
) -> None:
    Writer(real).topic(topic, {"retention.ms": str(365 * DAY_S * 1000)}, [0, -2.5 * HOUR_S, 0])
    finding = review(real, topic, "future-timestamp")
    assert (finding["command"], finding["reclaimable"]) == (None, False)
    assert "at least 2h" in finding["evidence"]
    assert "nothing to delete" in finding["fix"]


def test_topic_review_stops_reporting_a_future_timestamp_after_the_record_is_deleted(
    real: Real, topic: str
) -> None:
    writer = Writer(real)
    writer.topic(topic, {"segment.bytes": str(MIB)}, [20 * DAY_S, -365 * DAY_S, *[20 * DAY_S] * 12_000])
    writer.write(topic, [0] * 10)
    finding = review(real, topic, "future-timestamp")
    assert (finding["reclaimable"], "before its offset" in finding["fix"]) == (True, True)
    real.done("topic", "delete-records", topic, "--before-offset", "12002", "--confirm", topic)
    wait_until(
        lambda: "ahead" not in real.done("topic", "review", topic), SERVER_PATIENCE_S, "the segment is gone"
    )
    assert real.bounds(topic) == (12_002, 12_012)


def test_segment_ms_suggested_by_topic_review_lets_kafka_delete_only_the_expired_records(
    real: Real, topic: str
) -> None:
    writer = Writer(real)
    writer.topic(
        topic, {"retention.ms": str(HOUR_S * 1000)}, [*[3 * HOUR_S] * 9, HOUR_S - SERVER_PATIENCE_S / 4]
    )
    follow(real, review(real, topic, "long-segments"))
    wait_until(
        lambda: real.client.settings(topic).get("segment.ms") == "3600000", SERVER_PATIENCE_S, "it is set"
    )
    writer.write(topic, [-SERVER_PATIENCE_S] * 10)
    wait_until(lambda: real.bounds(topic)[0], 2 * SERVER_PATIENCE_S, "the first segment expires")
    assert real.bounds(topic) == (10, 20)


def test_config_change_suggested_by_topic_review_lets_kafka_enforce_retention_bytes(
    real: Real, topic: str
) -> None:
    Writer(real).topic(topic, {"retention.bytes": str(MIB)})
    real.produce(topic, 170, size=100_000)
    follow(real, review(real, topic, "retention-bytes"))
    real.produce(topic, 11, size=100_000)
    assert start_after_retention(real, topic) == 170


@pytest.mark.parametrize("kind", ["never-written", "idle"])
def test_delete_command_suggested_by_topic_review_removes_only_the_unused_topic(
    real: Real, topic: str, kind: str
) -> None:
    writer = Writer(real)
    ages_s = [40 * DAY_S] if kind == "idle" else []
    writer.topic(topic, {"retention.ms": str(365 * DAY_S * 1000)}, ages_s)
    writer.topic(f"{topic}-2", ages_s=[0])
    others = real.client.metadata().topics - {topic}
    follow(real, review(real, topic, kind), "--confirm", topic)
    assert real.client.metadata().topics == others
    assert real.bounds(f"{topic}-2") == (0, 1)


def test_topic_review_offers_no_topic_delete_command_if_a_user_deleted_all_the_records(
    real: Real, topic: str
) -> None:
    writer = Writer(real)
    writer.topic(topic, {"retention.ms": str(365 * DAY_S * 1000)}, [0])
    writer.delete_records(topic, 1)
    assert review(real, topic, "emptied")["command"] is None


def test_topic_review_offers_no_topic_delete_command_if_short_retention_emptied_the_topic(
    real: Real, topic: str
) -> None:
    Writer(real).topic(topic, {"retention.ms": "1000"}, [0])
    assert start_after_retention(real, topic) == 1
    assert review(real, topic, "emptied")["command"] is None
