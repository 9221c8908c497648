"""`ktui topic review` on real brokers of three versions, with one topic for each kind of waste.

Each version gets two brokers. Broker 2 runs without a log cleaner, and the last test kills it.
"""

import json
import shlex
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Final

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.authorizers import AUTHORIZERS, CLUSTER
from tests.integration.real import Real
from tests.integration.review_helpers import DAY_S, HOUR_S, Json, Writer, findings
from tests.support.clients.independent import wait_until
from tests.support.clients.share_and_streams_members import ShareMember
from tests.support.clusters.factory import running_sandbox
from tests.support.clusters.reconfiguration import set_broker_properties
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.skips import skip_inapplicable

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(900)]

SETUPS: Final = [
    pytest.param((version, mode), marks=getattr(pytest.mark, mode.value), id=f"{mode.value}-{version}")
    for version, mode in (
        ("2.4.1", SandboxMode.ZOOKEEPER),
        ("3.9.2", SandboxMode.ZOOKEEPER),
        ("4.4.0", SandboxMode.KRAFT),
    )
]
PROPERTIES: Final = {
    "allow.everyone.if.no.acl.found": "true",
    "log.message.timestamp.after.max.ms": str(2**63 - 1),
}
SHORT_RETENTION: Final = {"retention.ms": "5000", "segment.ms": "1000"}
COMPACTED: Final = {"cleanup.policy": "compact"}
FUTURE_OFFSET: Final = 10
SKEW_KEYS: Final[Mapping[str, Callable[[int], str]]] = {
    "hot-key": lambda number: "hot" if number % 5 < 3 else f"key-{number}",
    "even-keys": lambda number: f"key-{number}",
    "few-keys": lambda number: f"key-{number % 5}",
}


@dataclass
class Cluster:
    real: Real
    version: str
    transaction: Producer

    def review(self, *arguments: str) -> Json:
        document: Json = json.loads(self.real.done("topic", "review", "--json", *arguments))
        return document

    def wait_for(self, topic: str, is_expected: Callable[[Json], object]) -> Json:
        """Review a topic until the result is as expected, and return it."""
        reviews: list[Json] = []

        def check() -> object:
            reviews.append(self.review(topic))
            return is_expected(reviews[-1])

        try:
            wait_until(check, SERVER_PATIENCE_S, f"the review of {topic} is as expected")
        except AssertionError as error:
            error.add_note(json.dumps(reviews[-1], indent=1))
            raise
        return reviews[-1]

    def run_fix(self, finding: Json) -> None:
        """Run a finding's command exactly as it is printed."""
        program, *arguments, option, servers = shlex.split(finding["command"])
        assert (program, option) == ("ktui", "--bootstrap-server")
        ran = self.real.ktui_at(servers, *arguments)
        assert ran.returncode == 0, ran.stderr


def prepare_slow_cases(real: Real, writer: Writer) -> None:
    """Write the topics that retention and the cleaner must work on, while the other cases are prepared."""
    writer.topic("future", SHORT_RETENTION, [0] * FUTURE_OFFSET)
    writer.write("future", [-365 * DAY_S])
    writer.write("future", [0] * 10)
    writer.topic("twin", SHORT_RETENTION, [0] * 21)
    real.client.create("uncleaned", assignment=[[1, 2]], settings={**COMPACTED, "segment.bytes": "1048576"})
    writer.write_keys("uncleaned", (f"key-{number % 10}" for number in range(8_000)), size=1_000)


def prepare_other_cases(real: Real, writer: Writer) -> None:
    for name in ("never-written", "orders-dlq", "app-store-changelog", "awaited"):
        writer.topic(name)
    for name in ("emptied", "unread", "abandoned", "healthy"):
        writer.topic(name, ages_s=[0] * 20)
    writer.delete_records("emptied", 20)
    writer.commit_and_leave("left", "abandoned", 1)
    writer.delete_records("abandoned", 10)
    writer.commit("billing", "healthy", 15)
    real.client.create("idle", assignment=[[1, 2]], settings={"retention.ms": "-1"})
    writer.write("idle", [40 * DAY_S] * 20)
    writer.topic("table", COMPACTED, [40 * DAY_S] * 20)
    writer.topic("forever", {"retention.ms": "-1"}, [0] * 20)
    writer.topic("short-retention", {"retention.ms": str(HOUR_S * 1000)}, [0.5 * HOUR_S])
    writer.topic(
        "deleted-future", {"retention.ms": str(HOUR_S * 1000)}, [-365 * DAY_S, 3 * HOUR_S, 3 * HOUR_S]
    )
    writer.delete_records("deleted-future", 1)
    writer.topic("outlasting", {"retention.ms": str(HOUR_S * 1000)}, [*[3 * HOUR_S] * 10, *[0] * 10])
    for name, key_of in SKEW_KEYS.items():
        real.client.create(name, assignment=[[1]] * 12)
        writer.write_keys(name, map(key_of, range(10_000)))
    for name in (*SKEW_KEYS, "forever", "outlasting", "short-retention"):
        writer.commit("billing", name, 1)


@pytest.fixture(scope="module", params=SETUPS)
def kafka(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    version, mode = request.param
    properties = {**PROPERTIES, "authorizer.class.name": AUTHORIZERS[mode]}
    directory = tmp_path_factory.mktemp("kafka")
    is_combined = mode is SandboxMode.KRAFT
    spec = SandboxSpec(mode, directory, 2, 1, properties, kafka_version=version, is_combined=is_combined)
    with ExitStack() as stack:
        sandbox = stack.enter_context(running_sandbox(spec, has_faults=True))
        set_broker_properties(sandbox, {"log.cleaner.enable": "false"})
        sandbox.inject_fault(FaultAction.RESTART, "broker-2")
        real = Real.of(sandbox, tmp_path_factory.mktemp("state"))
        writer = Writer(real)
        prepare_slow_cases(real, writer)
        writer.topic("blocked", {**COMPACTED, "segment.ms": "1000"}, [0] * 3)
        transaction = writer.open_transaction("blocked")
        prepare_other_cases(real, writer)
        member = Consumer({"bootstrap.servers": sandbox.bootstrap_servers, "group.id": "waiting"})
        stack.callback(member.close)
        member.subscribe(["awaited"])
        wait_until(lambda: member.poll(0.1) or member.assignment(), SERVER_PATIENCE_S, "a member is assigned")
        wait_until(
            lambda: real.bounds("twin") == (21, 21), 2 * SERVER_PATIENCE_S, "retention empties the twin"
        )
        yield Cluster(real, version, transaction)


@pytest.fixture(scope="module")
def review(kafka: Cluster) -> Json:
    """One review of the whole cluster, before any test changes it."""
    kafka.wait_for("uncleaned", lambda review: review["findings"])
    with kafka.real.consumer() as reader:
        reader.assign([TopicPartition("unread", 0, 0)])
        assert reader.poll(SERVER_PATIENCE_S) is not None
        return kafka.review()


def test_topic_review_reports_exactly_the_expected_findings_for_each_fixture_topic(
    kafka: Cluster, review: Json
) -> None:
    found = {(finding["topic"], finding["kind"]) for finding in review["findings"]}
    # Only Kafka 3.0 and later report the timestamp of a segment whose future record was deleted.
    deleted = set() if kafka.version == "2.4.1" else {("deleted-future", "future-timestamp")}
    assert found == deleted | {
        ("never-written", "never-written"),
        ("emptied", "emptied"),
        ("twin", "emptied"),
        ("idle", "idle"),
        ("unread", "no-consumer-seen"),
        ("abandoned", "abandoned-group"),
        ("future", "future-timestamp"),
        ("future", "no-consumer-seen"),
        ("deleted-future", "no-consumer-seen"),
        ("outlasting", "long-segments"),
        ("forever", "kept-forever"),
        ("blocked", "compaction-blocked"),
        ("uncleaned", "cleaner-stalled"),
        ("hot-key", "skewed"),
        ("few-keys", "skewed"),
    }
    assert (review["complete"], review["unknown"], review["faults"]) == (True, [], [])


def test_topic_size_in_the_review_equals_the_disk_usage_of_all_replicas(kafka: Cluster, review: Json) -> None:
    sizes = [finding["bytes"] for finding in review["findings"]]
    assert sizes == sorted(sizes, reverse=True)
    on_disk = kafka.real.cluster.status().data_dir.glob("**/idle-0/*.log")
    assert findings(review, "idle")["idle"]["bytes"] == sum(path.stat().st_size for path in on_disk) > 0
    largest: dict[str, int] = {}
    for finding in review["findings"]:
        if finding["reclaimable"]:
            largest.setdefault(finding["topic"], finding["bytes"])
    assert review["reclaimable_bytes"] == sum(largest.values())


def test_topic_review_idle_threshold_is_configurable(kafka: Cluster, review: Json) -> None:
    age = "over 30d" if kafka.version == "2.4.1" else "40d"
    assert findings(review, "idle")["idle"]["summary"] == f"no writes for {age}"
    assert findings(kafka.review("idl*", "--idle", "60d"), "idle").keys() == {"no-consumer-seen"}


def test_topic_review_warns_that_consumers_that_commit_no_offsets_are_invisible(review: Json) -> None:
    finding = findings(review, "unread")["no-consumer-seen"]
    assert "No consumer seen" in finding["evidence"]
    assert "commit no offsets are not visible" in finding["caveat"]


def test_topic_review_reports_the_offset_of_a_record_with_a_future_timestamp(
    kafka: Cluster, review: Json
) -> None:
    finding = findings(review, "future")["future-timestamp"]
    assert (finding["partition"], finding["offset"]) == (0, FUTURE_OFFSET)
    assert kafka.real.bounds("future") == (FUTURE_OFFSET, 21)
    assert ("message.timestamp.after.max.ms" in finding["fix"]) is (kafka.version != "2.4.1")


def test_topic_review_names_the_broker_that_fails_to_compact_a_topic(review: Json) -> None:
    assert findings(review, "uncleaned")["cleaner-stalled"]["summary"] == "broker 2 does not compact it"


def test_topic_review_distinguishes_skew_caused_by_a_hot_key_from_skew_caused_by_few_keys(
    review: Json,
) -> None:
    hot = findings(review, "hot-key")["skewed"]
    few = findings(review, "few-keys")["skewed"]
    assert (hot["cause"], few["cause"]) == ("hot-key", "few-keys")
    assert hot["skew"] == pytest.approx(7.6, abs=0.2)


def test_fix_suggested_by_topic_review_resolves_the_finding_about_records_kept_past_retention(
    kafka: Cluster, review: Json
) -> None:
    finding = findings(review, "outlasting")["long-segments"]
    assert finding["summary"] == "keeps records for 3h, not 1h"
    kafka.run_fix(finding)
    kafka.wait_for("outlasting", lambda review: review["complete"] and not review["findings"])


def test_topic_review_reports_compaction_as_blocked_until_an_open_transaction_commits(
    kafka: Cluster, review: Json
) -> None:
    finding = findings(review, "blocked")["compaction-blocked"]
    assert (finding["partition"], finding["offset"]) == (0, 3)
    assert finding["command"].startswith("ktui transaction list --topic blocked ")
    kafka.transaction.commit_transaction(SERVER_PATIENCE_S)
    kafka.wait_for("blocked", lambda review: review["complete"] and not review["findings"])


@pytest.mark.usefixtures("review")
def test_topic_review_counts_a_share_group_as_a_consumer(kafka: Cluster) -> None:
    if kafka.version != "4.4.0":
        skip_inapplicable("share groups need Kafka 4")
    Writer(kafka.real).topic("queue", ages_s=[0] * 5)
    assert findings(kafka.review("queue"), "queue").keys() == {"no-consumer-seen"}
    coordinator = kafka.real.client.topic("__consumer_offsets")[0].leader
    port = next(
        node.port for node in kafka.real.cluster.status().nodes if node.name == f"broker-{coordinator}"
    )
    member = ShareMember(port, "workers", "queue")
    wait_until(member.assigned, SERVER_PATIENCE_S, "the share member is assigned")
    kafka.wait_for("queue", lambda review: review["complete"] and not review["findings"])
    member.leave()


@pytest.mark.usefixtures("review")
def test_topic_review_reports_usage_as_unknown_when_acls_hide_groups(kafka: Cluster) -> None:
    def is_unknown_because(reason: str) -> Callable[[Json], bool]:
        return lambda review: any(reason in topic["reason"] for topic in review["unknown"])

    def deny_describe(kind: ResourceType, name: str) -> None:
        entries = (
            (AclOperation.ALL, AclPermissionType.ALLOW),
            (AclOperation.DESCRIBE, AclPermissionType.DENY),
        )
        for entry in entries:
            acl = AclBinding(kind, name, ResourcePatternType.LITERAL, "User:*", "*", *entry)
            admin.create_acls([acl])[acl].result(SERVER_PATIENCE_S)

    admin = AdminClient({"bootstrap.servers": kafka.real.cluster.bootstrap_servers, "log_level": 0})
    try:
        deny_describe(ResourceType.GROUP, "billing")
        listed = kafka.wait_for("healthy", is_unknown_because("Describe on group billing"))
        deny_describe(ResourceType.BROKER, CLUSTER)
        hidden = kafka.wait_for("healthy", is_unknown_because("needs Describe on Cluster"))
    finally:
        everything = AclBindingFilter(
            ResourceType.ANY,
            None,
            ResourcePatternType.ANY,
            None,
            None,
            AclOperation.ANY,
            AclPermissionType.ANY,
        )
        admin.delete_acls([everything])[everything].result()
    assert [(review["complete"], review["findings"]) for review in (listed, hidden)] == [(False, [])] * 2
    kafka.wait_for("healthy", lambda review: review["complete"] and not review["findings"])


@pytest.mark.usefixtures("review")
def test_topic_review_is_incomplete_if_a_partition_is_on_a_dead_broker(kafka: Cluster) -> None:
    client = kafka.real.client
    client.create("on-broker-2", assignment=[[1], [2]])
    assert findings(kafka.review("on-broker-2"), "on-broker-2").keys() == {"never-written"}
    kafka.real.cluster.inject_fault(FaultAction.KILL, "broker-2")
    at_once = kafka.review("on-broker-2", "--allow-incomplete")

    def is_offline() -> bool:
        return "has no leader" in json.dumps(kafka.review("on-broker-2", "--allow-incomplete")["unknown"])

    wait_until(is_offline, SERVER_PATIENCE_S, "the partition is offline")
    ran = kafka.real.ktui("topic", "review", "--json", "on-broker-2")
    later = json.loads(ran.stdout)
    assert ran.returncode == 2
    for review in (at_once, later):
        assert (review["complete"], review["findings"]) == (False, [])
        assert [topic["topic"] for topic in review["unknown"]] == ["on-broker-2"]
