"""`broker list`, `broker describe` and `partition list` agree with kcat, healthy and with a broker down."""

import json
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.support.clients.independent import Librdkafka, becomes_true, wait_until
from tests.support.patience import PROCESS_PATIENCE_S, SERVER_PATIENCE_S
from tests.tui.cli.ktui_runner import ktui

pytestmark = [
    pytest.mark.integration,
    pytest.mark.dedicated_controllers,
    pytest.mark.skipif(shutil.which("kcat") is None, reason="needs kcat"),
]

Partitions = dict[tuple[str, int], tuple[int | None, list[int], set[int]]]
Brokers = dict[int, tuple[str | None, int, int, int]]


@pytest.fixture
def topic(healed: Sandbox) -> Iterator[str]:
    name = f"listed-{uuid4().hex[:8]}"
    client = Librdkafka(healed.bootstrap_servers)
    client.create(name, assignment=[[1, 2, 3], [2, 3, 1], [3, 1, 2]], settings={"min.insync.replicas": "2"})
    client.create(f"{name}-pair", assignment=[[1, 3], [3, 1]])
    yield name
    client.delete(name)
    client.delete(f"{name}-pair")


def from_kcat(cluster: Sandbox) -> tuple[Brokers, Partitions]:
    command = ["kcat", "-LJ", "-b", cluster.bootstrap_servers.split(",")[0]]
    seen = json.loads(subprocess.check_output(command, timeout=PROCESS_PATIENCE_S))
    partitions: Partitions = {
        (topic["topic"], row["partition"]): (
            row["leader"] if row["leader"] >= 0 else None,
            [each["id"] for each in row["replicas"]],
            {each["id"] for each in row["isrs"]},
        )
        for topic in seen["topics"]
        for row in topic["partitions"]
    }
    addresses = {each["id"]: each["name"] for each in seen["brokers"]}
    rows = partitions.values()
    brokers = {
        broker: (
            addresses.get(broker),
            sum(leader == broker for leader, _, _ in rows),
            sum(broker in replicas for _, replicas, _ in rows),
            sum(broker in isr for _, _, isr in rows),
        )
        for broker in (1, 2, 3)
    }
    return brokers, partitions


def printed(cluster: Sandbox, words: str) -> Any:
    done = ktui(*words.split(), "--json", "-b", cluster.bootstrap_servers)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def listed_partitions(cluster: Sandbox, filters: str = "") -> Partitions:
    rows = printed(cluster, f"partition list {filters}")["partitions"]
    return {
        (row["topic"], row["partition"]): (row["leader"], row["replicas"], set(row["isr"])) for row in rows
    }


def from_ktui(cluster: Sandbox) -> tuple[Brokers, Partitions]:
    brokers = {
        each["id"]: (
            f"{each['host']}:{each['port']}" if each["state"] == "up" else None,
            *(each[count] for count in ("leaders", "replicas", "in_sync")),
        )
        for each in printed(cluster, "broker list")["brokers"]
    }
    return brokers, listed_partitions(cluster)


def assert_agreement(cluster: Sandbox) -> None:
    # Leaders can move between the two reads.
    if not becomes_true(lambda: from_ktui(cluster) == from_kcat(cluster), SERVER_PATIENCE_S):
        assert from_ktui(cluster) == from_kcat(cluster)


@pytest.mark.both_kinds
def test_lists_agree_with_kcat_on_a_healthy_cluster(healed: Sandbox, topic: str) -> None:
    assert_agreement(healed)
    assert [*listed_partitions(healed, f"{topic}* --broker 2 --leader 3")] == [(topic, 2)]
    (broker,) = printed(healed, "broker describe 2")["brokers"]
    assert (broker["id"], broker["health"]) == (2, "up")
    assert [each["error"] for each in broker["log_dirs"]] == [None]


@pytest.mark.extended
@pytest.mark.both_kinds
def test_lists_agree_with_kcat_while_a_broker_is_down(topic: str, healed: Sandbox) -> None:
    healed.inject_fault(FaultAction.KILL, "broker-2")
    wait_until(lambda: from_kcat(healed)[1][topic, 1][2] == {1, 3}, SERVER_PATIENCE_S, "the ISR has shrunk")
    assert_agreement(healed)
    for state in ("at-min-isr", "under-replicated"):
        assert [*listed_partitions(healed, f"{topic}* --state {state}")] == [
            (topic, index) for index in range(3)
        ]
    (broker,) = printed(healed, "broker describe 2")["brokers"]
    assert (broker["health"], broker["log_dirs"], broker["size_bytes"]) == ("missing", None, None)
    healed.inject_fault(FaultAction.RESTART, "broker-2")


@pytest.mark.kraft
def test_controller_port_in_place_of_a_broker_is_a_connection_error(cluster: Sandbox) -> None:
    for words in ("status", "broker list", "tail orders", "topic create orders --dry-run"):
        done = ktui(*words.split(), "-b", str(cluster.bootstrap_controllers))
        assert (done.returncode, "--bootstrap-controller" in done.stderr) == (2, True), words
