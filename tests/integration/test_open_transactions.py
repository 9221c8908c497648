"""Live and hanging transactions on a real broker: only a provably hanging one gets the abort command."""

import asyncio
import json
from collections.abc import Iterator
from contextlib import closing
from datetime import timedelta
from typing import Any, Final
from uuid import uuid4

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.client.batches.builder import BatchBuilder, ProducerId
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.produce import add_partitions, init_producer_id, produce
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.clients.unhealthy_groups import Transaction
from tests.support.clusters.factory import discard
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

ABORT: Final = "ktui transaction abort"
TIMEOUT: Final = timedelta(minutes=10)
UNISSUED_ID: Final = 987_654_321


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
    ],
)
def broker(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    """One broker with an authorizer. Like brokers before 3.6, it accepts writes that the coordinator does not know."""
    properties = {"transaction.partition.verification.enable": "false"}
    folders = tmp_path_factory.mktemp("transactions"), tmp_path_factory.mktemp("state")
    made = Secured(request.param, *folders, properties=properties)
    try:
        made.sandbox.up()
        settings = {"bootstrap.servers": made.at(PLAINTEXT), "transactional.id": "first", "log_level": 0}
        Producer(settings).init_transactions(SERVER_PATIENCE_S)  # Creates __transaction_state.
        yield made
    finally:
        discard(made.sandbox)


@pytest.fixture
def topic(broker: Secured) -> Iterator[str]:
    """A topic with two partitions, and a read_committed group of the same name at the start of the first one."""
    name = f"orders-{uuid4().hex[:8]}"
    broker.client.create(name, 2, 1)
    with closing(Consumer({"bootstrap.servers": broker.at(PLAINTEXT), "group.id": name})) as consumer:
        consumer.commit(offsets=[TopicPartition(name, 0, 0)], asynchronous=False)
        consumer.subscribe([name])
        wait_until(
            lambda: consumer.poll(0.1) or consumer.assignment(), SERVER_PATIENCE_S, "the consumer has joined"
        )
        yield name


async def hang(broker: Secured, topic: str, *, is_known: bool, is_busy: bool = False) -> None:
    """Write to partition 0 without AddPartitionsToTxn. A busy producer then starts a transaction on partition 1."""
    async with open_cluster(broker.target(PLAINTEXT, None)) as cluster:
        await cluster.snapshot()
        link = cluster.pool.link(1, Lane.ADMIN, timeout_s=SERVER_PATIENCE_S)
        producer = await init_producer_id(link, topic, TIMEOUT) if is_known else ProducerId(UNISSUED_ID, 0)
        records = BatchBuilder()
        records.append(None, b"v")
        batch = records.build(producer, 0, is_transactional=True)
        assert (await produce(link, topic, {(topic, 0): batch}, TIMEOUT)).partitions[topic, 0].code == 0
        if is_busy:
            await add_partitions(link, topic, producer, [(topic, 1)])
            assert (await produce(link, topic, {(topic, 1): batch}, TIMEOUT)).partitions[topic, 1].code == 0


def run(broker: Secured, *words: str, as_guest: bool = False) -> Any:
    listener, config = ("SASL", broker.way("guest")) if as_guest else (PLAINTEXT, None)
    return json.loads(broker.done(listener, config, *words, "--json"))


def cause(broker: Secured, group: str, *, as_guest: bool = False) -> Any:
    causes = run(broker, "group", "why", group, as_guest=as_guest)["causes"]
    return next(one for one in causes if one["cause"] == "open-transaction")


def statuses(broker: Secured, topic: str, *, as_guest: bool = False) -> list[str]:
    (producer,) = run(broker, "topic", "producers", topic, as_guest=as_guest)["producers"]
    return [one["transaction_status"] for one in producer["partitions"]]


def add_acl(broker: Secured, *words: str, permission: str = "allow") -> None:
    broker.done(PLAINTEXT, None, "acl", "create", f"--{permission}-principal", "User:guest", *words)


def test_abort_is_never_suggested_for_a_live_transaction(broker: Secured, topic: str) -> None:
    add_acl(broker, "--operation", "Read", "--topic", topic, "--group", topic)
    with closing(Transaction(broker.at(PLAINTEXT), topic)) as transaction:
        transaction.begin({0: 2, 1: 2})
        visible = cause(broker, topic)
        hidden = cause(broker, topic, as_guest=True)
        assert ABORT not in visible["evidence"] + hidden["evidence"]
        assert (visible["transaction_status"], hidden["transaction_status"]) == ("live", "unknown")
        assert "needs Describe on" in hidden["evidence"]
        assert statuses(broker, topic) == ["live", "live"]


def test_hanging_transaction_is_detected_while_its_producer_is_active_on_another_partition(
    broker: Secured, topic: str
) -> None:
    asyncio.run(hang(broker, topic, is_known=True, is_busy=True))
    found = cause(broker, topic)
    assert "It is hanging" in found["evidence"]
    assert found["evidence"].endswith(
        f"abort {topic} --partition 0 --start-offset 0 --bootstrap-server {broker.at(PLAINTEXT)}"
    )
    assert statuses(broker, topic) == ["hanging", "live"]


def test_open_transaction_is_hanging_if_the_coordinator_has_no_transaction_for_the_producer(
    broker: Secured, topic: str
) -> None:
    """In the state Empty, the coordinator reports a start time of -1."""
    asyncio.run(hang(broker, topic, is_known=True))
    assert statuses(broker, topic) == ["hanging"]


def test_orphaned_transaction_has_unknown_status_if_acls_may_hide_some_transactional_ids(
    broker: Secured, topic: str
) -> None:
    def wait_for_guest(status: str, reason: str = "") -> None:
        def is_reported() -> bool:
            result = run(broker, "topic", "producers", topic, as_guest=True)
            reasons = " ".join(fault["reason"] for fault in result["faults"])
            return (
                result["producers"][0]["partitions"][0]["transaction_status"] == status and reason in reasons
            )

        wait_until(is_reported, SERVER_PATIENCE_S, f"the guest sees {status} {reason}")

    asyncio.run(hang(broker, topic, is_known=False))
    assert statuses(broker, topic) == ["hanging"]
    add_acl(broker, "--operation", "Read", "--topic", topic)
    wait_for_guest("unknown", "needs Describe on Topic __transaction_state")
    add_acl(broker, "--operation", "Describe", "--topic", "__transaction_state")
    wait_for_guest("unknown", "requires Describe on TransactionalId *")
    own = ("--transactional-id", "ktui-", "--resource-pattern-type", "prefixed")
    add_acl(broker, "--operation", "Describe", *own)
    wait_for_guest("unknown", "needs Describe on Cluster")
    add_acl(broker, "--operation", "Describe", "--cluster")
    wait_for_guest("unknown", "requires Describe on TransactionalId *")
    add_acl(broker, "--operation", "Describe", "--transactional-id", "*")
    wait_for_guest("hanging")
    prefix = ("--transactional-id", "payments-", "--resource-pattern-type", "prefixed")
    add_acl(broker, "--operation", "Describe", *prefix, permission="deny")
    wait_for_guest("unknown", "requires Describe on TransactionalId *")
