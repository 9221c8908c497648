"""The most common tasks on two brokers of every Kafka version and mode that the sandbox supports."""

import json
import time
from collections.abc import Iterator
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.locked_jars import release_name
from ktui.adapters.sandbox.releases import VERSIONS
from ktui.adapters.sandbox.spec import FaultAction, SandboxSpec
from tests.integration.authorizers import AUTHORIZERS
from tests.integration.real import WITHIN_S, Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

KINDS: Final = [
    pytest.param((version, mode), marks=getattr(pytest.mark, mode.value), id=f"{mode.value}-{version}")
    for version, modes in VERSIONS.items()
    for mode in modes
]
RATE: Final = 100_000
"""The throttle of the reassignment, in bytes per second."""


@pytest.fixture(scope="module", params=KINDS)
def real(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    """Start a cluster that allows everything on resources without ACLs."""
    version, mode = request.param
    try:
        class_path(release_name(version), print)
    except SandboxError as error:
        pytest.skip(f"Kafka {version} cannot be had: {error}")
    properties = {
        "authorizer.class.name": AUTHORIZERS[mode],
        "allow.everyone.if.no.acl.found": "true",
        # Small fetches make replicas advance in steps that are small relative to RATE.
        "replica.fetch.max.bytes": "20000",
    }
    folder = tmp_path_factory.mktemp("cluster")
    with running_sandbox(
        SandboxSpec(mode, folder, 2, 1, properties, kafka_version=version), has_faults=True
    ) as sandbox:
        yield Real.of(sandbox, tmp_path_factory.mktemp("state"))


@pytest.fixture
def topic(real: Real) -> Iterator[str]:
    """Yield a topic name, and delete that topic afterwards."""
    name = f"topic-{uuid4().hex[:6]}"
    yield name
    real.client.delete(name)


def test_status_reports_the_kafka_version_and_the_metadata_mode(real: Real) -> None:
    sandbox = real.cluster.status()
    document = json.loads(real.done("status", "--json"))
    assert document["mode"].lower() == sandbox.mode
    assert (document["complete"], document["faults"]) == (True, [])
    minor = str(sandbox.kafka_version).rpartition(".")[0]
    versions = {broker["id"]: broker["version"] for broker in document["brokers"]}
    assert versions.keys() == {1, 2}
    assert all(minor in version.split("-") for version in versions.values()), versions


def test_topic_admin_commands_take_effect_on_each_kafka_version(real: Real, topic: str) -> None:
    layout = ("--partitions", "2", "--replication-factor", "2")
    real.done("topic", "create", topic, *layout, "--config", "retention.ms=3600000")
    real.client.wait_for_settings(topic, {"retention.ms": "3600000"})
    real.done("config", "set", "--topic", topic, "retention.ms=7200000", "segment.ms=600000")
    real.client.wait_for_settings(topic, {"retention.ms": "7200000", "segment.ms": "600000"})
    real.done("topic", "alter", topic, "--partitions", "3")
    real.wait_for_replicas(topic, {0: {1, 2}, 1: {1, 2}, 2: {1, 2}})
    real.done("topic", "delete", topic, "--confirm", topic)
    wait_until(lambda: not real.client.topic(topic), WITHIN_S, f"{topic} is gone")


def test_records_are_written_and_found_by_key_and_time_on_each_kafka_version(real: Real, topic: str) -> None:
    real.client.create(topic, 2, 2)
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "compression.type": "lz4"})
    hour_ago_ms = int(time.time() - 3600) * 1000
    for number in range(20):
        producer.produce(topic, f"old-{number}", f"key-{number}", timestamp=hour_ago_ms)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    real.done("produce", topic, "--key-separator", ":", typed="key-7:new-7\nkey-8:new-8\n")
    assert tailed(real, topic, "--key", "key-7") == {"old-7", "new-7"}
    assert tailed(real, topic, "--from", "-30m") == {"new-7", "new-8"}


def tailed(real: Real, *words: str) -> set[str]:
    """Return the values that `ktui tail` finds."""
    return {json.loads(line)["value"] for line in real.done("tail", *words, "--json").splitlines()}


def test_consumer_group_can_be_reset_and_deleted_on_each_kafka_version(real: Real, topic: str) -> None:
    group = f"readers-of-{topic}"
    real.client.create(topic)
    real.produce(topic, 10)
    member = Consumer({"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group})
    member.commit(offsets=[TopicPartition(topic, 0, 4)], asynchronous=False)
    member.close()
    assert group in real.done("group", "list")
    assert lag(real, group) == 6
    real.done("group", "reset", group, "--to-earliest", "--execute")
    assert lag(real, group) == 10
    real.done("group", "delete", group, "--confirm", group)
    assert group not in real.done("group", "list")


def test_topic_producers_command_lists_a_producer_only_on_kafka_2_8_or_later(real: Real, topic: str) -> None:
    real.client.create(topic)
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "enable.idempotence": True})
    producer.produce(topic, "x")
    assert producer.flush(SERVER_PATIENCE_S) == 0
    result = real.ktui("topic", "producers", topic, "--json")
    if str(real.cluster.status().kafka_version).startswith("2.4"):
        assert (result.returncode, result.stderr) == (
            1, "ktui: Listing a topic's producers requires Kafka 2.8 or later.\n"
        )  # fmt: skip
    else:
        assert len(json.loads(result.stdout)["producers"]) == 1


def test_record_keys_are_sampled_from_the_last_hour_on_each_kafka_version(real: Real, topic: str) -> None:
    real.client.create(topic)
    real.produce(topic, 1_000)
    found = json.loads(real.done("topic", "keys", topic, "--json"))
    assert (found["records_read"], found["null_keys"], found["window_s"]) == (1_000, 1_000, 3_600)
    assert found["max_message_bytes"] > found["largest_batch_bytes"]


def lag(real: Real, group: str) -> int:
    (described,) = json.loads(real.done("group", "describe", group, "--json"))["groups"]
    return int(described["lag"])


def test_producing_fails_after_a_deny_acl_is_created_and_succeeds_after_its_deletion(
    real: Real, topic: str
) -> None:
    def refusal() -> str:
        """Produce a record, and return the error output."""
        return real.ktui("produce", topic, typed="x\n").stderr

    real.client.create(topic)
    rule = ("--topic", topic, "--deny-principal", "User:ANONYMOUS", "--operation", "Write")
    real.done("acl", "create", *rule)
    wait_until(lambda: f"on topic {topic}" in refusal(), WITHIN_S, "nobody may write")
    assert "User:ANONYMOUS" in real.done("acl", "list", "--topic", topic)
    real.done("acl", "delete", *rule, "--confirm", "User:ANONYMOUS and open access")
    wait_until(lambda: not refusal(), WITHIN_S, "everybody may write")


def test_quota_can_be_set_and_deleted_only_on_kafka_2_6_or_later(real: Real) -> None:
    words = ("quota", "set", "--user", "ann", "--producer-rate", "20M")
    if real.cluster.status().kafka_version == "2.4.1":
        assert "requires Kafka 2.6 or later" in real.refused(1, *words)
        return
    real.done(*words)
    assert "producer rate 20 MB/s" in real.done("quota", "list")
    real.done("quota", "delete", "--user", "ann", "--confirm", "ann")
    assert "ann" not in real.done("quota", "list")


def test_reassignments_command_reports_and_clears_a_leftover_broker_throttle(real: Real) -> None:
    for rate in ("1000000", "2000000"):
        real.done("config", "set", "--broker", "1", f"leader.replication.throttled.rate={rate}")
    wait_until(lambda: real.throttles(), WITHIN_S, "a broker is throttled")
    assert "broker 1 is throttled" in real.ktui("partition", "reassignments").stderr
    clear_throttle(real)


def clear_throttle(real: Real) -> None:
    real.done("partition", "reassignments", "--clear-throttle")
    wait_until(lambda: not real.throttles(), WITHIN_S, "no broker is throttled")


def test_reassignment_throttle_slows_replication_and_survives_a_broker_restart(
    real: Real, topic: str
) -> None:
    def copied() -> int:
        """Bytes that the new replica has on its disk."""
        folder = real.cluster.status().data_dir / "data" / "broker-2" / f"{topic}-0"
        return sum(path.stat().st_size for path in folder.glob("*.log"))

    real.client.create(topic, assignment=[[1]])
    real.produce(topic, 5_000, size=1_000, batch_bytes=10_000)
    move = ("--move", f"{topic}:0=2", "--throttle", str(RATE), "--execute", "--no-wait")
    real.done("partition", "reassign", *move)
    three_seconds_more = copied() + 3 * RATE
    took_s = wait_until(lambda: copied() > three_seconds_more, WITHIN_S, "a part is copied")
    assert took_s > 1.5

    real.cluster.inject_fault(FaultAction.RESTART, "broker-1")
    wait_until(lambda: real.client.brokers() == {1, 2}, WITHIN_S, "both brokers are up")
    throttled = {
        "leader.replication.throttled.replicas": "0:1",
        "follower.replication.throttled.replicas": "0:2",
    }
    real.client.wait_for_settings(topic, throttled)

    clear_throttle(real)
    real.wait_for_replicas(topic, {0: {2}})
    real.client.wait_for_settings(topic, {})
    assert real.bounds(topic) == (0, 5_000)
