"""Changes that fail on missing permissions, policies, disabled deletion or quotas, and unregistering brokers."""

import asyncio
import io
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)
from kio.index import load_request_schema, load_response_schema
from kio.serial import entity_reader, entity_writer

from ktui.adapters.changes.operations.alter_config import AlterConfig, ConfigOwner
from ktui.adapters.changes.operations.delete_topic import DeleteTopic
from ktui.adapters.client.authentication.security import PLAINTEXT
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.errors import RequestError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.adapters.client.connections.scripted_link import build_entity
from tests.integration.authorizers import AUTHORIZERS, KINDS
from tests.integration.real import WITHIN_S, Real
from tests.integration.security_node import ALICE
from tests.integration.single_node import single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.clusters.java_class import ALTER_CONFIG_POLICY, CREATE_TOPIC_POLICY, write_refusing_policy
from tests.support.live import target
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]
MODES = pytest.mark.parametrize("mode", KINDS)
TOPIC = GROUP = "hers"
ACL_OPTIONS: Final = ("--allow-principal", "User:alice", "--operation", "Read", "--topic", "other")
ALTER_CLIENT_QUOTAS = 49


@dataclass(frozen=True)
class Guarded:
    """A node with an authorizer. ktui authenticates as alice, and `admin` is a super user."""

    login: str
    admin: AdminClient
    properties: Path

    def committed(self) -> dict[str, int]:
        request = [ConsumerGroupTopicPartitions(GROUP)]
        response = self.admin.list_consumer_group_offsets(request)[GROUP].result(10)
        return {f"{part.topic}-{part.partition}": part.offset for part in response.topic_partitions}


@pytest.fixture(scope="module", params=KINDS)
def guarded(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Guarded]:
    """Start a node where alice (SASL/PLAIN) may only describe one topic and one group."""
    folder = tmp_path_factory.mktemp("least")
    properties = {
        "authorizer.class.name": AUTHORIZERS[request.param],
        "super.users": "User:ANONYMOUS",
    }
    with single_node(request.param, folder, properties) as node:
        Librdkafka(node.inner).create(TOPIC, 2)
        producer = Producer({"bootstrap.servers": node.inner})
        producer.produce(TOPIC, b"x", partition=0)
        assert producer.flush(10) == 0
        member = Consumer({"bootstrap.servers": node.inner, "group.id": GROUP, "enable.auto.commit": False})
        member.commit(offsets=[TopicPartition(TOPIC, 0, 1)], asynchronous=False)
        member.close()
        permissions = (
            (ResourceType.TOPIC, TOPIC, AclOperation.DESCRIBE),
            (ResourceType.TOPIC, TOPIC, AclOperation.DESCRIBE_CONFIGS),
            (ResourceType.GROUP, GROUP, AclOperation.DESCRIBE),
        )
        entries = [
            AclBinding(
                kind, name, ResourcePatternType.LITERAL, "User:alice", "*", what, AclPermissionType.ALLOW
            )
            for kind, name, what in permissions
        ]
        # Quiet, because the traceback of a failed test keeps this client reconnecting after the node is gone.
        admin = AdminClient({"bootstrap.servers": node.inner, "log_level": 0})
        for done in admin.create_acls(entries).values():
            done.result(10)
        (folder / "alice.properties").write_text(ALICE)
        yield Guarded(node.login, admin, folder / "alice.properties")


@pytest.mark.parametrize(
    ("words", "right"),
    [
        (("topic", "create", "new", "--partitions", "1"), "Create"),
        (("topic", "delete", TOPIC, "--confirm", TOPIC), "Delete"),
        (("topic", "alter", TOPIC, "--partitions", "4"), "Alter on topic hers"),
        (
            ("topic", "delete-records", TOPIC, "--before", "now", "--confirm", TOPIC),
            "Delete on topic hers",
        ),
        (("config", "set", "--topic", TOPIC, "retention.ms=5"), "AlterConfigs on topic hers"),
        (
            ("config", "set", "--broker", "1", "log.retention.ms=5", "--confirm", "1"),
            "AlterConfigs on Cluster",
        ),
        (("group", "delete", GROUP, "--confirm", GROUP), "Delete on group hers"),
        (("group", "reset", GROUP, "--to-earliest", "--execute"), "Read on group hers"),
        (
            ("group", "delete-offsets", GROUP, "--topic", TOPIC, "--confirm", GROUP),
            "Delete on group hers",
        ),
        (("acl", "create", *ACL_OPTIONS), "on Cluster"),
    ],
)
def test_change_without_permission_fails_and_reports_the_missing_acl(
    guarded: Guarded, tmp_path: Path, words: tuple[str, ...], right: str
) -> None:
    real = Real(None, tmp_path, None)  # type: ignore[arg-type]
    ran = real.ktui_at(guarded.login, *words, "-c", str(guarded.properties))
    assert ran.returncode == 1, ran.stdout + ran.stderr
    assert right in ran.stderr
    assert "Traceback" not in ran.stderr
    lines = real.audit() if (tmp_path / "ktui" / "audit.jsonl").exists() else []
    # ktui refuses if it knows that a permission is missing. Otherwise, as for a new topic, the cluster does.
    assert all(line["outcome"].startswith("refused") for line in lines[-1:])
    assert all(line["principal"] == "User:alice" for line in lines)
    if words[0] == "group":
        assert [line["phase"] for line in lines] == ["refused"], "it was known before anything was sent"
        assert guarded.committed() == {f"{TOPIC}-0": 1}


def test_console_names_the_missing_acl_when_the_user_tries_to_delete_or_reset_a_group(
    guarded: Guarded, tmp_path: Path
) -> None:
    real = Real(None, tmp_path, None)  # type: ignore[arg-type]
    command = ktui("-b", guarded.login, "-c", str(guarded.properties))
    with Terminal(command, columns=80, rows=24, env=real.env) as terminal:
        terminal.wait_for("OK so far", 60)
        terminal.press(":")
        terminal.type(f"group {GROUP}")
        terminal.press("enter")
        terminal.wait_for(lambda lines: any(line[1:].split()[:2] == [TOPIC, "0"] for line in lines), 30)
        terminal.press("ctrl+d")
        terminal.wait_for("Requires Delete on group", 30)
        terminal.press("escape")
        terminal.wait_gone("╭", 30)
        terminal.press("R")
        terminal.wait_for("Reset offsets", 30)
        terminal.press("left", "ctrl+s")
        terminal.wait_for("Requires Read on group", 30)
    assert guarded.committed() == {f"{TOPIC}-0": 1}


@MODES
def test_error_quotes_the_policy_message_if_a_broker_policy_rejects_a_change(
    mode: SandboxMode, tmp_path: Path
) -> None:
    jars = tmp_path / "classes"
    folder = tmp_path / "node"
    jars.mkdir()
    folder.mkdir()
    write_refusing_policy(jars, "NoTopics", CREATE_TOPIC_POLICY, "topics are made by the platform team")
    write_refusing_policy(jars, "NoSettings", ALTER_CONFIG_POLICY, "settings are kept in git")
    properties = {
        "create.topic.policy.class.name": "NoTopics",
        "alter.config.policy.class.name": "NoSettings",
    }
    with single_node(mode, folder, properties, more_on_class_path=[jars]) as node:
        real = Real(node, tmp_path, Librdkafka(node.inner))  # type: ignore[arg-type]
        refusal = real.refused(1, "topic", "create", "new", "--partitions", "1")
        assert "topics are made by the platform team" in refusal
        assert "settings are kept in git" in real.refused(
            1, "config", "set", "--broker", "1", "log.retention.ms=5000000"
        )
        assert real.client.metadata().topics == frozenset()
        assert all(line["outcome"] == "refused" for line in real.audit() if line["phase"] == "result")
        with Terminal(ktui("-b", node.outer), columns=80, rows=24, env=real.env) as terminal:
            terminal.wait_for("● OK", 60)
            terminal.press("n")
            terminal.wait_for("Name", 30)
            terminal.type("new")
            terminal.press("ctrl+s")
            terminal.wait_for("platform team", 30)
        assert real.client.metadata().topics == frozenset()


@MODES
def test_topic_delete_error_names_the_broker_config_if_topic_deletion_is_disabled(
    mode: SandboxMode, tmp_path: Path
) -> None:
    properties = {"delete.topic.enable": "false"}
    with running_sandbox(SandboxSpec(mode, tmp_path / "sandbox", 1, 1, properties)) as sandbox:
        real = Real.of(sandbox, tmp_path)
        real.client.create("kept")
        refusal = real.refused(1, "topic", "delete", "kept", "--confirm", "kept")
        assert "delete.topic.enable=false" in refusal
        assert real.client.topic("kept")
        assert [line["phase"] for line in real.audit()] == ["intent", "result"]
        assert not list((tmp_path / "ktui" / "deleted-topics").glob("*"))
        with by_keyboard(real, "kept") as terminal:
            terminal.press("ctrl+d")
            terminal.wait_for("delete.topic.enable=false", 30)
            confirm(terminal, "kept", "topic deletion is disabled")
        assert real.client.topic("kept")


@contextmanager
def by_keyboard(real: Real, topic: str) -> Iterator[Terminal]:
    command = ktui("-b", real.cluster.bootstrap_servers, "--topic", topic)
    with Terminal(command, columns=120, rows=30, env=real.env) as terminal:
        terminal.wait_for(lambda lines: "live" in lines[0] and "[partitions]" in "".join(lines), 60)
        yield terminal


def confirm(terminal: Terminal, typed: str, end: str) -> None:
    terminal.type(typed)
    terminal.wait_for(f"> {typed}", 30)
    terminal.press("enter")
    terminal.wait_for(end, 30)


async def set_mutation_quota(servers: str, rate: float = 0.01) -> None:
    """Limit every client to `rate` mutations per second (AlterClientQuotas)."""
    quota = {"key": "controller_mutation_rate", "value": rate, "remove": False}
    entry = {"entity": [{"entity_type": "client-id", "entity_name": None}], "ops": [quota]}
    request = build_entity(
        load_request_schema(ALTER_CLIENT_QUOTAS, 1), {"entries": [entry], "validate_only": False}
    )
    body = io.BytesIO()
    entity_writer(type(request))(body, request)
    pool = BrokerPool(parse_addresses(servers, "brokers"), PLAINTEXT)
    link = pool.bootstrap_link(Lane.ADMIN, timeout_s=10)
    data = await link.request(ALTER_CLIENT_QUOTAS, 1, body.getvalue(), is_flexible=True)
    answer, _ = entity_reader(load_response_schema(ALTER_CLIENT_QUOTAS, 1))(data, 0)
    assert [int(one.error_code) for one in answer.entries] == [0]
    await pool.close()


@MODES
def test_topic_changes_fail_with_a_quota_error_if_the_controller_mutation_quota_is_exceeded(
    mode: SandboxMode, tmp_path: Path
) -> None:
    with running_sandbox(SandboxSpec(mode, tmp_path / "sandbox", 1, 1)) as sandbox:
        real = Real.of(sandbox, tmp_path)
        asyncio.run(set_mutation_quota(sandbox.bootstrap_servers))

        def is_used_up() -> bool:
            ran = real.ktui(
                "topic", "create", f"some{len(real.client.metadata().topics)}", "--partitions", "5"
            )
            return ran.returncode == 1 and "controller_mutation_rate" in ran.stderr

        wait_until(is_used_up, WITHIN_S, "the quota is used up")
        before = real.client.metadata().topics
        refusal = real.refused(1, "topic", "alter", "some0", "--partitions", "9")
        assert "controller mutation quota" in refusal
        with by_keyboard(real, "some0") as terminal:
            terminal.press("+")
            terminal.wait_for("Add partitions: some0", 30)
            terminal.press("9", "ctrl+s")
            terminal.wait_for("5 → 9", 30)
            confirm(terminal, "yes", "controller mutation quota")
        assert real.client.metadata().topics == before
        assert len(real.client.topic("some0")) == 5


@MODES
def test_topics_of_a_list_that_exceeds_the_mutation_quota_are_all_created(
    mode: SandboxMode, tmp_path: Path
) -> None:
    with running_sandbox(SandboxSpec(mode, tmp_path / "sandbox", 1, 1)) as sandbox:
        real = Real.of(sandbox, tmp_path)
        asyncio.run(set_mutation_quota(sandbox.bootstrap_servers, 2))
        names = [f"topic-{number}" for number in range(8)]
        ran = real.ktui("topic", "create", *names, "--partitions", "5")
        assert (ran.returncode, "Waiting" in ran.stderr) == (0, True), ran.stderr
        assert ran.stdout.splitlines() == [
            f"Created {name}: 5 partitions, replication factor 1." for name in names
        ]
        assert real.client.metadata().topics >= set(names)


@MODES
def test_dry_run_spares_the_mutation_quota_and_throttled_changes_wait_for_it(
    mode: SandboxMode, tmp_path: Path
) -> None:
    with running_sandbox(SandboxSpec(mode, tmp_path / "sandbox", 1, 1)) as sandbox:
        real = Real.of(sandbox, tmp_path)
        asyncio.run(set_mutation_quota(sandbox.bootstrap_servers, 1))

        def waits(*arguments: str) -> bool:
            ran = real.ktui("topic", *arguments)
            assert ran.returncode == 0, ran.stderr
            return "Waiting" in ran.stderr

        # Validating all of these partitions would use up the quota for many minutes.
        dry_run = real.ktui("topic", "create", "large", "--partitions", "900", "--dry-run")
        assert (dry_run.returncode, "only one partition" in dry_run.stderr) == (0, mode is SandboxMode.KRAFT)
        assert not waits("create", "first", "--partitions", "26")
        assert waits("create", "second", "--partitions", "14")
        assert waits("alter", "second", "--partitions", "28")
        assert len(real.client.topic("second")) == 28
        assert waits("delete", "first", "--confirm", "first")
        assert real.client.metadata().topics & {"large", "first", "second"} == {"second"}


@pytest.mark.kraft
def test_only_a_stopped_broker_can_be_unregistered(tmp_path: Path) -> None:
    with running_sandbox(
        SandboxSpec(SandboxMode.KRAFT, tmp_path / "sandbox", 3, 1), has_faults=True
    ) as sandbox:
        real = Real.of(sandbox, tmp_path)
        assert "it is still up" in real.refused(1, "broker", "unregister", "3", "--confirm", "3")
        sandbox.inject_fault(FaultAction.STOP, "broker-3")
        wait_until(lambda: real.client.brokers() == {1, 2}, WITHIN_S, "broker 3 is gone")
        assert "not confirmed" in real.refused(3, "broker", "unregister", "3")
        unregister_by_keyboard(real)
        assert "not registered" in real.refused(1, "broker", "unregister", "3", "--confirm", "3")
        sandbox.inject_fault(FaultAction.RESTART, "broker-3")
        wait_until(lambda: real.client.brokers() == {1, 2, 3}, WITHIN_S, "it registers itself again")
        sandbox.inject_fault(FaultAction.STOP, "broker-3")
        wait_until(lambda: real.client.brokers() == {1, 2}, WITHIN_S, "broker 3 is gone")
        assert real.done("broker", "unregister", "3", "--confirm", "3") == "Unregistered broker 3.\n"


def unregister_by_keyboard(real: Real) -> None:
    with Terminal(ktui("-b", real.cluster.bootstrap_servers), columns=80, rows=24, env=real.env) as terminal:
        terminal.wait_for("broker 3 is down", 60)
        terminal.press(":")
        terminal.type("unregister 3")
        terminal.press("enter")
        terminal.wait_for("> ", 30)
        terminal.type("2")
        terminal.press("enter")
        terminal.wait_for("Nothing was changed. Type", 30)
        terminal.press("ctrl+u")
        terminal.type("3")
        terminal.press("enter")
        terminal.wait_for("Unregistered broker 3", 30)


@pytest.mark.zookeeper
def test_unregister_broker_is_refused_in_zookeeper_mode(tmp_path: Path) -> None:
    with running_sandbox(SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "sandbox", 1, 1)) as sandbox:
        refusal = Real.of(sandbox, tmp_path).refused(1, "broker", "unregister", "9", "--confirm", "9")
        assert "in ZooKeeper mode, a broker is unregistered automatically when it stops" in refusal


@MODES
async def test_config_change_fails_without_being_sent_while_a_mutation_quota_throttles_the_client(
    mode: SandboxMode, tmp_path: Path
) -> None:
    with single_node(mode, tmp_path) as node:
        client = Librdkafka(node.inner)
        for name in ("first", "second", "other"):
            client.create(name, 5, 1)
        await set_mutation_quota(node.inner)
        async with open_cluster(target(node.inner), for_change=True) as cluster:
            await cluster.wait_until_reachable()

            async def apply(change: DeleteTopic | AlterConfig) -> None:
                plan = await cluster.operator.plan(change)
                await cluster.operator.apply(plan, typed=plan.confirmation.expected)

            await apply(DeleteTopic("first"))
            with pytest.raises(RequestError, match="controller_mutation_rate"):
                await apply(DeleteTopic("second"))
            sent = cluster.pool.traffic()[Lane.ADMIN].requests
            with pytest.raises(RequestError, match=r"not sent.*controller_mutation_rate"):
                await apply(AlterConfig(ConfigOwner.topic("other"), {"retention.ms": "777777777"}))
            assert cluster.pool.traffic()[Lane.ADMIN].requests == sent
        assert client.settings("other") == {}
