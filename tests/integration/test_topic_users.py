"""Plans, `topic describe` and the review beside real Kafka Streams applications and a real MirrorMaker."""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import TopicPartition

from tests.integration.real import ROOT, Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.mirror_maker import (
    consumer_of,
    mirror_maker,
    one_broker,
    try_commit,
    wait_for_offset,
)
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.kafka_java import java

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.kraft,
    pytest.mark.timeout(900),
    pytest.mark.skipif(shutil.which("javac") is None, reason="needs a JDK"),
]

QUICK_STREAMS_SESSIONS: Final = {
    "group.streams.heartbeat.interval.ms": "1000",
    "group.streams.min.heartbeat.interval.ms": "1000",
    "group.streams.session.timeout.ms": "10000",
    "group.streams.min.session.timeout.ms": "10000",
}
PROTOCOLS: Final = ("streams", "classic")
RECORDS: Final = 1_000
UNCOPIED: Final = 100


def plan(real: Real, command: str) -> str:
    """Return the output of a dry run, which no warning may block."""
    ran = real.ktui(*command.split(), "--dry-run", "--timeout", "60")
    assert ran.returncode == 0, ran.stderr
    return " ".join((ran.stdout + ran.stderr).split())


def users(real: Real, topic: str) -> set[tuple[str, str, str | None, bool]]:
    (described,) = json.loads(real.done("topic", "describe", topic, "--json", "--timeout", "60"))["topics"]
    assert described["users_not_checked"] == []
    return {(user["kind"], user["role"], user["name"], user["guess"]) for user in described["users"]}


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    with one_broker(tmp_path_factory, properties=QUICK_STREAMS_SESSIONS) as real:
        yield real


@pytest.fixture(scope="module")
def target(source: Real, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    """The target of a MirrorMaker that copied two topics and the group `billing`, and died before the last orders."""
    for topic in ("orders", "events"):
        source.client.create(topic)
        source.produce(topic, RECORDS)
    wait_until(lambda: try_commit(source, "billing", "orders", RECORDS), SERVER_PATIENCE_S, "billing commits")
    directory = tmp_path_factory.mktemp("mirror")
    with one_broker(tmp_path_factory) as real:
        with mirror_maker(source, real, directory, "orders,events"):
            wait_for_offset(real, "billing", "a.orders", RECORDS)
            wait_until(lambda: real.bounds("a.events")[1] == RECORDS, SERVER_PATIENCE_S, "events is copied")
            # MirrorMaker undoes a rewind, as the warning for a reset claims.
            with consumer_of(real, "billing") as consumer:
                consumer.commit(offsets=[TopicPartition("a.orders", 0, 0)], asynchronous=False)
            wait_for_offset(real, "billing", "a.orders", RECORDS)
        source.produce("orders", UNCOPIED)
        yield real


@contextmanager
def word_counts(real: Real, directory: Path) -> Iterator[None]:
    """Run an application under each protocol, and wait until they have processed new records."""
    for protocol in PROTOCOLS:
        if f"{protocol}-words" not in real.client.metadata().topics:
            real.client.create(f"{protocol}-words")
        real.produce(f"{protocol}-words", RECORDS)
    program = str(ROOT / "tests/support/WordCount.java")
    with java(directory, program, real.cluster.bootstrap_servers, str(directory), *PROTOCOLS):
        for protocol in PROTOCOLS:
            wait_for_offset(real, f"{protocol}-app", f"{protocol}-words", real.bounds(f"{protocol}-words")[1])
        yield


def is_empty(real: Real, group: str) -> bool:
    return '"empty"' in real.done("group", "describe", group, "--json").lower()


@pytest.fixture(scope="class")
def applications(source: Real, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    with word_counts(source, tmp_path_factory.mktemp("streams")):
        yield


@pytest.mark.usefixtures("applications")
@pytest.mark.parametrize("protocol", PROTOCOLS)
class TestRunningApplication:
    def test_streams_application_is_reported_as_the_owner_of_its_internal_topics(
        self, source: Real, protocol: str
    ) -> None:
        changelog = f"{protocol}-app-counts-changelog"
        for topic in (changelog, f"{protocol}-app-counts-repartition"):
            assert users(source, topic) == {("kafka-streams", "owner", f"{protocol}-app", False)}
        deletion = plan(source, f"topic delete {changelog}")
        assert f"changelog of Kafka Streams application {protocol}-app." in deletion
        assert "recreate the topic empty" in deletion
        assert "lose the state" not in plan(source, f"topic delete {protocol}-words")

    def test_adding_partitions_to_a_streams_input_topic_warns_about_the_application(
        self, source: Real, protocol: str
    ) -> None:
        addition = plan(source, f"topic alter {protocol}-words --partitions 2")
        assert f"input of Kafka Streams application {protocol}-app." in addition


def test_resetting_the_offsets_of_a_streams_application_warns_that_its_state_is_not_reset(
    source: Real, tmp_path: Path
) -> None:
    with word_counts(source, tmp_path):
        pass
    for protocol in PROTOCOLS:
        group = f"{protocol}-app"
        changelog = f"{protocol}-app-counts-changelog"
        wait_until(partial(is_empty, source, group), SERVER_PATIENCE_S, f"{group} is empty")
        reset = plan(source, f"group reset {group} --to-earliest")
        assert f"keeps its state in {changelog}" in reset
        is_guess = protocol == "classic"  # Only the streams protocol keeps the topology of an empty group.
        assert ("a guess" in reset) == is_guess
        assert users(source, changelog) == {("kafka-streams", "owner", group, is_guess)}


def test_plan_to_delete_a_topic_or_records_says_how_many_records_may_not_be_mirrored_yet(
    source: Real, target: Real
) -> None:
    assert target.bounds("a.orders") == (0, RECORDS)
    assert f"cluster b. Up to {UNCOPIED} records may not have been copied" in plan(
        source, "topic delete orders"
    )
    truncation = "topic delete-records orders --before-offset"
    assert "Up to 40 records may not have been copied" in plan(source, f"{truncation} {RECORDS + 40}")
    assert "may not have been copied" not in plan(source, f"{truncation} {RECORDS}")


def test_mirror_maker_is_reported_as_consumer_of_the_source_topic_and_producer_of_the_copy(
    source: Real, target: Real
) -> None:
    assert users(source, "orders") == {
        ("mirror-maker", "consumer", "b", False),
        ("consumer-group", "consumer", "billing", False),
    }
    assert ("mirror-maker", "producer", "a", False) in users(target, "a.orders")
    assert "MirrorMaker from a" in target.done("topic", "describe", "a.orders", "--timeout", "60")
    assert "positions of MirrorMaker." in plan(target, "topic delete mm2-offsets.a.internal")


def test_offset_reset_on_the_mirror_target_warns_about_mirror_maker_offset_sync(target: Real) -> None:
    reset = plan(target, "group reset billing --to-earliest")
    assert "sync.group.offsets.enabled" in reset
    assert "Flink" not in reset


def test_topic_review_suggests_no_deletion_of_an_idle_topic_used_by_mirror_maker(
    source: Real, target: Real
) -> None:
    for real, topic in ((source, "events"), (target, "a.events")):
        review = json.loads(real.done("topic", "review", topic, "--idle", "1s", "--json"))
        (idle,) = (finding for finding in review["findings"] if finding["kind"] == "idle")
        assert idle["command"] is None
        assert "used by MirrorMaker" in json.dumps(idle)


@pytest.mark.usefixtures("target")
def test_plan_to_change_an_unused_topic_has_no_streams_or_mirror_maker_warning(source: Real) -> None:
    source.client.create("unused")
    assert users(source, "unused") == set()
    assert source.done("topic", "describe", "unused", "--timeout", "60").endswith("to list all)\n")
    for command in ("topic delete unused", "topic alter unused --partitions 2"):
        text = plan(source, command)
        assert not [word for word in ("MirrorMaker", "Streams", "Could not check") if word in text]
