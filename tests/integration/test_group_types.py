"""Group configs, share group offsets and Streams topologies on real Kafka, checked with Kafka's own tools."""

import json
import re
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any, Final

import pytest
from confluent_kafka import Consumer

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.sandbox.spec import SandboxMode
from ktui.tui.actions.permissions import READ_ACCESS, RequiredPermission
from tests.benchmarks.peers.tools import kafka_tools
from tests.integration.acl_grants import GuestPermissions
from tests.integration.real import WITHIN_S, Real
from tests.integration.secured import PLAINTEXT, Secured
from tests.integration.single_node import single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.share_and_streams_members import ShareMember, StreamsMember
from tests.support.clusters.factory import discard

pytestmark = [pytest.mark.integration, pytest.mark.extended]
kraft = pytest.mark.kraft

RECORDS: Final = 10
RESET: Final = "share.auto.offset.reset"
LOCK: Final = "share.record.lock.duration.ms"
PROPERTIES: Final = {
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "group.share.min.heartbeat.interval.ms": "500",
    "group.share.heartbeat.interval.ms": "500",
    "auto.create.topics.enable": "false",
}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    made = Secured(
        SandboxMode.KRAFT,
        tmp_path_factory.mktemp("types"),
        tmp_path_factory.mktemp("state"),
        properties=PROPERTIES,
    )
    try:
        made.sandbox.up()
        yield made
    finally:
        discard(made.sandbox)


@pytest.fixture(scope="module")
def real(server: Secured) -> Real:
    """Return the cluster without authentication, once it has a group coordinator."""
    made = Real.of(server.sandbox, server.state)
    made.client.create("first", 1, 1)
    made.done("group", "reset", "first", "--topic", "first", "--to-earliest", "--execute")
    return made


def port(real: Real) -> int:
    return int(real.cluster.bootstrap_servers.rpartition(":")[2])


def tool(real: Real, main: str, *args: str) -> str:
    """Run one of Kafka's own tools, and return its output."""
    java, _, *class_path = kafka_tools(lambda _: None).words
    command = [java, "-Xmx128m", "-XX:TieredStopAtLevel=1", *class_path, main]
    command += ["--bootstrap-server", real.cluster.bootstrap_servers, *args]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=2 * WITHIN_S, check=False)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    return ran.stdout


def kafka_configs(real: Real, group: str, *args: str) -> dict[str, str]:
    output = tool(real, "org.apache.kafka.tools.ConfigCommand", "--group", group, *args)
    return dict(re.findall(r"^ +(\S+?)=(\S*) sensitive", output, re.MULTILINE))


def ktui_configs(real: Real, group: str, *args: str) -> dict[str, str]:
    found = json.loads(real.done("config", "get", "--group", group, "--json", *args))["configs"]
    return {config["name"]: config["value"] for config in found}


def described(real: Real, name: str) -> dict[str, Any]:
    (group,) = json.loads(real.done("group", "describe", name, "--json"))["groups"]
    return dict(group)


def offsets(real: Real, name: str) -> dict[int, int]:
    return {part["partition"]: part["committed"] for part in described(real, name)["partitions"]}


def assert_receives(real: Real, name: str, expected: dict[int, Iterable[int]]) -> None:
    """Run Kafka's share consumer on the topic of this name: it gets these offsets, and then nothing is left."""
    wanted = sorted((index, offset) for index, found in expected.items() for offset in found)
    output = tool(
        real, "org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--group", name, "--topic", name,
        "--max-messages", str(len(wanted)), "--timeout-ms", str(int(WITHIN_S * 1000)),
        "--formatter-property", "print.partition=true", "--formatter-property", "print.offset=true",
    )  # fmt: skip
    received = re.findall(r"Partition:(\d+)\tOffset:(\d+)", output)
    assert sorted((int(index), int(offset)) for index, offset in received) == wanted

    def is_done() -> bool:
        group = described(real, name)
        return (group["state"], group["lag"]) == ("Empty", 0)

    wait_until(is_done, WITHIN_S, f"{name} is empty and has no lag")


def consume_all(real: Real, name: str) -> None:
    """Create a topic with records in the first of two partitions, and a share group that has consumed them."""
    real.client.create(name, 2, 1)
    real.produce(name, RECORDS)
    real.done("config", "set", "--group", name, f"{RESET}=earliest")
    assert_receives(real, name, {0: range(RECORDS)})
    real.done("config", "delete", "--group", name, RESET)


def reset(real: Real, name: str, *args: str) -> str:
    return real.done("group", "reset", name, *args, "--execute")


@kraft
def test_ktui_and_the_kafka_configs_tool_see_each_others_group_config_changes(real: Real) -> None:
    real.done("config", "set", "--group", "tuned", f"{RESET}=by_duration:PT1H", f"{LOCK}=20s")
    assert kafka_configs(real, "tuned", "--describe") == {RESET: "by_duration:PT1H", LOCK: "20000"}
    assert kafka_configs(real, "tuned", "--describe", "--all") == ktui_configs(real, "tuned", "--all")

    kafka_configs(real, "tuned", "--alter", "--add-config", f"{RESET}=earliest")
    expected = {RESET: "earliest", LOCK: "20000"}
    wait_until(lambda: ktui_configs(real, "tuned") == expected, WITHIN_S, "ktui shows the tool's change")

    real.done("config", "delete", "--entity-type", "groups", "--entity-name", "tuned", LOCK)
    assert "invalid" in real.ktui("config", "set", "--group", "tuned", f"{RESET}=first").stderr
    assert kafka_configs(real, "tuned", "--describe") == {RESET: "earliest"}


@pytest.mark.zookeeper
def test_group_config_commands_on_kafka_3_report_that_kafka_4_is_required(tmp_path: Path) -> None:
    with single_node(SandboxMode.ZOOKEEPER, tmp_path) as node:
        old = Real(node, tmp_path, Librdkafka(node.inner))  # type: ignore[arg-type]
        for command in (("get",), ("set", f"{RESET}=earliest"), ("delete", RESET)):
            ran = old.ktui("config", *command, "--group", "workers")
            assert (ran.returncode != 0, "Kafka 4.0" in ran.stderr) == (True, True), ran.stderr


@kraft
def test_share_consumer_resumes_from_the_new_offsets_after_a_group_reset(real: Real) -> None:
    consume_all(real, "jobs")
    real.produce("jobs", 3, partition=1)  # The group has no start offset in this partition yet.

    reset(real, "jobs", "--to-earliest")
    assert_receives(real, "jobs", {0: range(RECORDS), 1: range(3)})

    reset(real, "jobs", "--shift-by", "-2")
    assert_receives(real, "jobs", {0: (8, 9), 1: (1, 2)})

    reset(real, "jobs", "--to-offset", "4", "--topic", "jobs:0")
    reset(real, "jobs", "--skip-record", "--topic", "jobs:0")
    assert_receives(real, "jobs", {0: range(5, RECORDS)})

    reset(real, "jobs", "--to-offset", "500", "--confirm", "jobs")
    assert offsets(real, "jobs") == {0: RECORDS, 1: 3}
    real.produce("jobs", 2)
    assert_receives(real, "jobs", {0: (10, 11)})


@kraft
def test_share_group_receives_all_records_again_after_its_offsets_are_deleted(real: Real) -> None:
    consume_all(real, "mails")
    assert real.done("group", "reset", "mails", "--export").strip() == f"mails,0,{RECORDS}"
    delete = ("group", "delete-offsets", "mails", "--topic", "mails", "--confirm", "mails")
    member = ShareMember(port(real), "mails", "first")
    assert "1 active member" in real.refused(1, *delete)
    assert "1 active member" in real.refused(1, "group", "reset", "mails", "--to-earliest", "--execute")
    member.leave()
    assert "does not exist" in real.refused(1, "group", "reset", "mials", "--to-earliest", "--execute")
    assert "mials" not in real.done("group", "list")

    real.done(*delete)
    assert offsets(real, "mails") == {}
    real.done("config", "set", "--group", "mails", f"{RESET}=earliest")
    assert_receives(real, "mails", {0: range(RECORDS)})


@kraft
def test_share_group_records_deleted_after_acknowledgement_are_not_reported_as_lost(real: Real) -> None:
    consume_all(real, "done")
    real.done("topic", "delete-records", "done", "--before-offset", str(RECORDS), "--confirm", "done")
    assert json.loads(real.done("group", "why", "done", "--json", "--for", "0"))["causes"] == []
    assert described(real, "done")["lost"] == 0


def documented_permissions(what: str) -> set[RequiredPermission]:
    reads = {need for use in READ_ACCESS if use.what == what for need in use.needs}
    return reads or {
        RequiredPermission(grant.operation, ResourceKind(grant.kind.value.title()))
        for operation in OPERATIONS_BY_NAME.values()
        for use in operation.documented_changes
        if use.what == what
        for grant in use.permissions
    }


@pytest.fixture(scope="module")
def guarded(real: Real) -> None:
    consume_all(real, "guarded")


@kraft
@pytest.mark.usefixtures("guarded")
@pytest.mark.parametrize(
    ("what", "command"),
    [
        ("group configs", "config get --group guarded --all"),
        ("change group configs", f"config set --group guarded {LOCK}=20s"),
        ("change group configs", f"config delete --group guarded {LOCK}"),
        ("reset offsets", "group reset guarded --to-offset 3 --execute"),
        ("delete group offsets", "group delete-offsets guarded --topic guarded --confirm guarded"),
    ],
)
def test_each_share_and_streams_group_command_needs_exactly_its_documented_acls(
    server: Secured, what: str, command: str
) -> None:
    needs = documented_permissions(what)
    acls = GuestPermissions(server.at(PLAINTEXT))
    assert needs
    for missing in needs:
        acls.set(needs - {missing})
        ran = server.ktui("SASL", server.way("guest"), *command.split())
        assert ran.returncode == 1, ran.stdout + ran.stderr
        assert re.search(
            rf"(authorized to describe|(needs|need|Requires) .* on {missing.kind})", ran.stderr, re.IGNORECASE
        )
        if (
            what != "group configs"
        ):  # With only Describe, the plan gets as far as the change's own permission.
            weaker = AclOperation.DESCRIBE_CONFIGS if "configs" in what else AclOperation.DESCRIBE
            acls.set(needs - {missing} | {RequiredPermission(weaker, missing.kind)})
            ran = server.ktui("SASL", server.way("guest"), *command.split())
            assert (ran.returncode, missing.text.lower() in ran.stderr.lower()) == (1, True), ran.stderr
    acls.set(needs)
    ran = server.ktui("SASL", server.way("guest"), *command.split())
    assert ran.returncode == 0, ran.stdout + ran.stderr


@kraft
def test_lag_diagnosis_of_a_streams_group_reports_a_missing_source_topic_until_it_is_created(
    real: Real,
) -> None:
    member = StreamsMember(port(real), "counter", "words", ["counter-counts-changelog"])
    group = described(real, "counter")
    assert (group["state"], group["source_topics"]) == ("NotReady", ["words"])
    assert group["internal_topics"] == ["counter-counts-changelog"]
    assert group["members"][0]["subscribed_topics"] == ["words"]
    assert "1 internal topic: counter-counts-changelog" in real.done("group", "describe", "counter")

    def causes() -> list[tuple[str, str]]:
        found = json.loads(real.done("group", "why", "counter", "--json", "--for", "0"))["causes"]
        return [(cause["cause"], cause["topic"]) for cause in found]

    assert causes() == [("missing-source-topic", "words")]
    member.leave()
    assert causes() == [("missing-source-topic", "words")]
    real.client.create("words", 1, 1)
    assert causes() == []


@kraft
@pytest.mark.parametrize(
    ("protocol", "topic", "expected"),
    [("classic", "first", (["first"], None)), ("consumer", "first", (["first"], None)),
     ("consumer", "^nothing-.*", ([], "(^nothing-.*)"))],
)  # fmt: skip
def test_group_members_are_listed_with_their_subscriptions(
    real: Real, protocol: str, topic: str, expected: tuple[list[str], str | None]
) -> None:
    name = f"{protocol}-{len(topic)}"
    regex = expected[1]
    settings = {
        "bootstrap.servers": real.cluster.bootstrap_servers,
        "group.id": name,
        "group.protocol": protocol,
    }
    with closing(Consumer(settings)) as consumer:
        consumer.subscribe([topic])

        def is_stable() -> bool:
            consumer.poll(0.2)
            groups = json.loads(real.done("group", "list", "--json"))["groups"]
            return any((group["name"], group["state"]) == (name, "Stable") for group in groups)

        wait_until(is_stable, WITHIN_S, f"{name} is stable")
        (member,) = described(real, name)["members"]
        assert (member["subscribed_topics"], member["subscribed_regex"]) == expected
        if regex is not None:
            assert f"/{regex}/" in real.done("group", "describe", name)
            assert f"/{regex}/" in real.done("group", "why", name, "--for", "0")
