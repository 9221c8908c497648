"""An application with only the ACLs that `--consumer` and `--producer` create, on both authorizers."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Final
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

from ktui.adapters.sandbox.listeners import GUEST
from ktui.adapters.sandbox.security.secured_files import read_passwords
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.acl_grants import PRINCIPAL
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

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
