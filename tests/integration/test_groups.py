"""Groups on KRaft and ZooKeeper clusters, compared with the consumers' own state."""

import json
import re
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.group_descriptions import described, shell
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration
WITHIN_S = SERVER_PATIENCE_S
RECORDS = 30


@pytest.fixture
def topic(cluster: Sandbox) -> Iterator[str]:
    """Three partitions with ten records each."""
    name = f"read-{uuid.uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    client.create(name, 3, 1)
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
    for number in range(RECORDS):
        producer.produce(name, b"x", partition=number % 3)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    yield name
    client.delete(name)


@contextmanager
def consuming(cluster: Sandbox, group: str, topic: str, **settings: Any) -> Iterator[Consumer]:
    """A member that holds all partitions and has committed offset 4 of partition 0."""
    consumer = Consumer({
        "bootstrap.servers": cluster.bootstrap_servers, "group.id": group, "client.id": "reader-1",
        "auto.offset.reset": "earliest", "enable.auto.commit": False, **settings,
    })  # fmt: skip
    consumer.subscribe([topic])
    try:
        wait_until(lambda: consumer.poll(0.2) and len(consumer.assignment()) == 3, WITHIN_S, "it is assigned")
        consumer.commit(offsets=[TopicPartition(topic, 0, 4)], asynchronous=False)
        yield consumer
    finally:
        consumer.close()


def test_group_describe_reports_members_offsets_and_lag(cluster: Sandbox, topic: str) -> None:
    group = f"live-{topic}"
    with consuming(cluster, group, topic):
        document = described(cluster, group)
        assert (document["type"], document["protocol"], document["state"]) == (
            "classic",
            "consumer",
            "Stable",
        )
        (member,) = document["members"]
        assert (member["client_id"], member["host"]) == ("reader-1", "127.0.0.1")
        assert member["assigned"] == {topic: [0, 1, 2]}
        assert [(p["partition"], p["committed"], p["end"], p["lag"]) for p in document["partitions"]] == [
            (0, 4, 10, 6),
            (1, None, 10, None),
            (2, None, 10, None),
        ]
        assert document["lag"] == 6
    wait_until(lambda: described(cluster, group)["state"] == "Empty", WITHIN_S, "its member has left")
    document = described(cluster, group)
    assert (document["members"], document["lag"]) == ([], 6)
    listed = json.loads(shell(cluster, "list", "--json").stdout)["groups"]
    assert {one["name"]: one["state"] for one in listed}[group] == "Empty"


@pytest.mark.kraft
def test_group_describe_shows_assignment_and_lag_for_a_group_on_the_new_consumer_protocol(
    cluster: Sandbox, topic: str
) -> None:
    group = f"new-{topic}"
    with consuming(cluster, group, topic, **{"group.protocol": "consumer"}):
        document = described(cluster, group)
        assert (document["type"], document["state"], document["assignor"]) == (
            "consumer",
            "Stable",
            "uniform",
        )
        assert document["members"][0]["assigned"] == {topic: [0, 1, 2]}
        assert document["lag"] == 6


def test_group_describe_fails_for_an_unknown_group(cluster: Sandbox) -> None:
    done = shell(cluster, "describe", "nobody")
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == "ktui: Group nobody does not exist, or you are not authorized to describe it.\n"


def test_console_shows_group_lag_and_members(cluster: Sandbox, topic: str) -> None:
    group = f"keys-{topic}"
    with (
        consuming(cluster, group, topic),
        Terminal(ktui("-b", cluster.bootstrap_servers), columns=120, rows=30) as terminal,
    ):
        terminal.wait_for("3/3 brokers", 60)
        terminal.press("6")
        # The consumer commits nothing, so the group lags and eventually is stuck.
        states = re.compile(f"{group}.*(Stable|lagging|STUCK)")
        terminal.wait_for(lambda lines: any(map(states.search, lines)), 30)
        terminal.press("/")
        terminal.type(group)
        terminal.press("enter")
        terminal.press("enter")
        terminal.wait_for("lag ≥6", 30)
        terminal.wait_for("reader-1", 30)
        terminal.press("escape")
        terminal.wait_for("Groups", 20)
        terminal.press(":")
        terminal.type(f"topic {topic}")
        terminal.press("enter")
        terminal.press("tab")
        terminal.press("tab")
        terminal.wait_for(lambda lines: any(group in line and " ≥6 " in line for line in lines), 30)
