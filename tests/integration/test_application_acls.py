"""An application with only the ACLs that `--consumer` and `--producer` create, on both authorizers."""

import json
import re
import shlex
import signal
import sys
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

from ktui.adapters.sandbox.listeners import GUEST
from ktui.adapters.sandbox.security.secured_files import read_passwords
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.acl_grants import PRINCIPAL
from tests.integration.authorizers import KINDS
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import ORDERS, STUCK_GROUP, TOPICS
from tests.support.programs.terminal import Terminal
from tests.tui.cli.ktui_runner import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]
TOPIC = "sales"
OTHER = "salaries"
GROUP = "reports"
TRANSACTIONS = "till"
ACL_OPTIONS: Final = (
    "--allow-principal", PRINCIPAL, "--consumer", "--producer", "--topic", TOPIC, "--group", GROUP,
    "--transactional-id", TRANSACTIONS,
)  # fmt: skip


def guest_settings(secured: Secured) -> Mapping[str, Any]:
    """Return the client settings of the guest, who may only do what ACLs allow."""
    return {
        "bootstrap.servers": secured.at("SASL"),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": str(secured.file("authority.pem")),
        "sasl.mechanism": "PLAIN",
        "sasl.username": GUEST,
        "sasl.password": read_passwords(secured.folder, secured.saved)[GUEST],
        "log_level": 0,
    }


def produce_error(secured: Secured, topic: str) -> int | None:
    """Produce a record and return the broker's error code, or None on success."""
    errors: list[KafkaError | None] = []

    def delivered(error: KafkaError | None, message: Message) -> None:
        del message
        errors.append(error)

    producer = Producer(guest_settings(secured))
    producer.produce(topic, b"by nobody", partition=0, on_delivery=delivered)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    (error,) = errors
    return None if error is None else error.code()


def write(secured: Secured, value: bytes) -> None:
    producer = Producer({**guest_settings(secured), "transactional.id": TRANSACTIONS})
    producer.init_transactions(SERVER_PATIENCE_S)
    producer.begin_transaction()
    producer.produce(TOPIC, value)
    producer.commit_transaction(SERVER_PATIENCE_S)


def read(secured: Secured) -> bytes:
    settings = {"group.id": GROUP, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({**guest_settings(secured), **settings})
    try:
        consumer.subscribe([TOPIC])
        message = consumer.poll(SERVER_PATIENCE_S)
        assert message is not None
        if (error := message.error()) is not None:
            raise KafkaException(error)
        consumer.commit(message, asynchronous=False)
        value = message.value()
        assert isinstance(value, bytes)
        return value
    finally:
        consumer.close()


def printed(*words: str) -> Any:
    done = ktui(*words, "--json")
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def check_stuck_group(application: list[str], super_user: list[str]) -> None:
    def has_committed() -> bool:
        groups = printed("group", "list", "--lag", *application)["groups"]
        return any(each["name"] == STUCK_GROUP.name and each["lag"] for each in groups)

    wait_until(has_committed, SERVER_PATIENCE_S, "the stuck group has committed")
    with ThreadPoolExecutor(1) as threads:  # Both commands observe the group for a long time.
        diagnosis = threads.submit(printed, "group", "why", STUCK_GROUP.name, *application)
        problems = printed("status", "--groups", "30s", *super_user)["wrong"]
    alarms = [each["key"] for each in problems if "group" in each["about"] and each["severity"] != "note"]
    assert alarms == [f"group-stuck:{STUCK_GROUP.name}"]
    causes = [(each["cause"], each["topic"], each["offset"]) for each in diagnosis.result()["causes"]]
    assert causes == [("stuck-record", ORDERS.name, 1)]


@pytest.mark.parametrize("mode", KINDS)
def test_workload_prints_an_application_that_finds_the_stuck_group_but_cannot_describe_configs(
    mode: SandboxMode, tmp_path: Path
) -> None:
    """This test comes first, so that its cluster is gone before the `secured` cluster starts."""
    command = [sys.executable, "-m", "tests.tools.workload", "--acls", "--mode", mode]
    with Terminal(command, columns=300, env={"TMPDIR": str(tmp_path)}) as tool:
        tool.wait_for("The workload runs", 2 * SERVER_PATIENCE_S)
        application, super_user = map(shlex.split, re.findall(r"bin/ktui (-b .*)", tool.screen()))
        check_stuck_group(application, super_user)

        visible = {topic["name"] for topic in printed("topic", "list", *application)["topics"]}
        assert visible == {topic.name for topic in TOPICS if topic.name.startswith("prod.")}
        get_config = ("config", "get", "--topic", ORDERS.name)
        assert "min.insync.replicas" in ktui(*get_config, *super_user).stdout
        denied = ktui(*get_config, *application)
        assert denied.returncode == 1
        assert "needs DescribeConfigs" in denied.stderr

        tool.signal(signal.SIGTERM)
        assert tool.wait_exit() == 0, tool.screen()
    assert not list(tmp_path.glob("ktui-workload-*"))


def test_consumer_and_producer_acls_grant_access_to_only_the_specified_topic(secured: Secured) -> None:
    for topic in (TOPIC, OTHER):
        secured.client.create(topic, 1, 1)
    denied = KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert produce_error(secured, TOPIC) == denied
    assert secured.done(PLAINTEXT, None, "acl", "create", *ACL_OPTIONS) == "Created 7 ACLs.\n"
    write(secured, b"three apples")
    assert read(secured) == b"three apples"
    assert produce_error(secured, OTHER) == denied
    assert (
        secured.done(PLAINTEXT, None, "acl", "delete", *ACL_OPTIONS, "--confirm", PRINCIPAL)
        == "Deleted 7 ACLs.\n"
    )
    wait_until(
        lambda: produce_error(secured, TOPIC) == denied, SERVER_PATIENCE_S, "it may not write any more"
    )


@pytest.mark.parametrize(
    ("topic", "allowed", "denied", "with_cidr", "without_cidr"),
    [
        ("inside", "127.0.0.9/8", None, True, False),
        ("outside", "10.0.0.0/8", None, False, False),
        ("other-family", "::/0", None, False, False),
        ("denied-inside", "*", "127.0.0.0/24", False, True),
        ("denied-outside", "127.0.0.1", "127.0.1.0/24", True, True),
    ],
)
def test_acl_check_predicts_the_broker_decision_if_the_acl_host_is_a_cidr_range(
    secured: Secured, topic: str, allowed: str, denied: str | None, with_cidr: bool, without_cidr: bool
) -> None:
    has_cidr = secured.mode is SandboxMode.KRAFT  # Kafka 4.4; the ZooKeeper sandbox runs 3.9
    expected = with_cidr if has_cidr else without_cidr
    topic = f"{topic}-{uuid4().hex[:8]}"  # a rerun uses the same cluster
    secured.client.create(topic, 1, 1)
    hosts = {"allow": allowed} if denied is None else {"deny": denied, "allow": allowed}
    for permission, host in hosts.items():
        acl = (f"--{permission}-principal", PRINCIPAL, f"--{permission}-host", host, "--operation", "Write")
        ran = secured.ktui(PLAINTEXT, None, "acl", "create", *acl, "--topic", topic)
        assert ran.returncode == 0, ran.stderr
        assert ("matches no client" in ran.stderr) is ("/" in host and not has_cidr)
    check = ("acl", "check", PRINCIPAL, "--topic", topic, "--host", "127.0.0.1", "--json")
    operations = json.loads(secured.done(PLAINTEXT, None, *check))["operations"]
    assert next(each["allowed"] for each in operations if each["operation"] == "Write") is expected
    wanted = None if expected else KafkaError.TOPIC_AUTHORIZATION_FAILED
    wait_until(lambda: produce_error(secured, topic) == wanted, SERVER_PATIENCE_S, "the broker agrees")
