"""A running sandbox: its nodes, its faults and its traffic."""

import json
import subprocess
import sys
import time

import psutil
import pytest
from confluent_kafka import Consumer, KafkaException, Message
from confluent_kafka.admin import AdminClient  # type: ignore[attr-defined]

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.consumers import SAMPLE_CONSUMERS
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.spec import FaultAction, NodeState
from ktui.adapters.sandbox.traffic import SAMPLE_TOPICS, write_burst
from tests.integration.sandbox_command import WAIT_S, environment, ktui_sandbox, wait_for

pytestmark = [pytest.mark.integration, pytest.mark.dedicated_controllers]


def brokers_seen(sandbox: Sandbox) -> set[int]:
    """Return the brokers that librdkafka sees, or none if it gets no response."""
    client = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
    try:
        return set(client.list_topics(timeout=5).brokers)
    except KafkaException:
        return set()


def state_of(sandbox: Sandbox, name: str) -> NodeState:
    return next(node.state for node in sandbox.status().nodes if node.name == name)


def test_sandbox_up_restarts_no_node_if_the_sandbox_is_already_running(cluster: Sandbox) -> None:
    status = cluster.status()
    wait_for(lambda: brokers_seen(cluster) == {1, 2, 3})
    assert cluster.up().was_running
    again = ktui_sandbox("up", "--data-dir", str(status.data_dir))
    assert (again.returncode, again.stderr) == (0, "ktui: the sandbox is already running\n")
    shown = json.loads(ktui_sandbox("status", "--json", "--data-dir", str(status.data_dir)).stdout)
    assert shown["mode"] == status.mode
    assert shown["bootstrap_servers"] == status.bootstrap_servers
    assert (shown["bootstrap_controllers"], shown["zookeeper"]) == (
        status.bootstrap_controllers,
        status.zookeeper,
    )
    assert [node["name"] for node in shown["nodes"]] == [node.name for node in status.nodes]
    assert {node["state"] for node in shown["nodes"]} == {"running"}
    assert [node["pid"] for node in shown["nodes"]] == [node.pid for node in status.nodes]


def test_sandbox_nodes_listen_only_on_loopback(cluster: Sandbox) -> None:
    for node in cluster.status().nodes:
        listening = [
            connection.laddr
            for connection in psutil.Process(node.pid).net_connections("tcp")
            if connection.status == psutil.CONN_LISTEN
        ]
        assert {address.ip.removeprefix("::ffff:") for address in listening} == {"127.0.0.1"}
        assert [address.port for address in listening] == [node.port]


@pytest.mark.extended
def test_injecting_faults_into_one_sandbox_broker_does_not_restart_other_nodes(
    healed: Sandbox,
) -> None:
    def fault(action: FaultAction) -> NodeState:
        healed.inject_fault(action, "broker-3")
        return state_of(healed, "broker-3")

    before = {node.name: node.pid for node in healed.status().nodes}
    assert fault(FaultAction.HANG) is NodeState.HUNG
    wait_for(lambda: brokers_seen(healed) == {1, 2})
    assert fault(FaultAction.RESUME) is NodeState.RUNNING
    wait_for(lambda: brokers_seen(healed) == {1, 2, 3})
    assert fault(FaultAction.KILL) is NodeState.KILLED
    wait_for(lambda: brokers_seen(healed) == {1, 2})
    with pytest.raises(SandboxError, match="broker-3 is not running"):
        healed.inject_fault(FaultAction.RESUME, "broker-3")
    assert fault(FaultAction.RESTART) is NodeState.RUNNING
    wait_for(lambda: brokers_seen(healed) == {1, 2, 3})
    assert fault(FaultAction.STOP) is NodeState.STOPPED
    assert not healed.up().was_running
    wait_for(lambda: brokers_seen(healed) == {1, 2, 3})
    after = {node.name: node.pid for node in healed.status().nodes}
    assert [name for name in after if after[name] != before[name]] == ["broker-3"]


@pytest.mark.extended
def test_sandbox_can_restart_a_killed_or_stopped_node_that_stores_the_cluster_metadata(
    healed: Sandbox,
) -> None:
    name = healed.status().nodes[-1].name
    for action in (FaultAction.KILL, FaultAction.RESTART, FaultAction.STOP, FaultAction.RESTART):
        healed.inject_fault(action, name)
    assert state_of(healed, name) is NodeState.RUNNING


def test_sandbox_fault_command_prints_a_one_line_error_for_an_unknown_node_or_action(
    cluster: Sandbox,
) -> None:
    folder = str(cluster.status().data_dir)
    node = ktui_sandbox("fault", "kill", "broker-9", "--data-dir", folder)
    assert (node.returncode, node.stdout) == (2, "")
    assert "no node 'broker-9'" in node.stderr
    assert "broker-1, broker-2, broker-3" in node.stderr
    action = ktui_sandbox("fault", "explode", "broker-1", "--data-dir", folder)
    assert action.returncode == 2
    assert "'kill', 'hang', 'resume', 'restart', 'stop'" in action.stderr
    assert len(action.stderr.splitlines()) == len(node.stderr.splitlines()) == 1


def test_sandbox_up_fails_if_the_data_directory_was_created_for_a_different_broker_count(
    cluster: Sandbox,
) -> None:
    result = ktui_sandbox("up", "--brokers", "5", "--data-dir", str(cluster.status().data_dir))
    assert result.returncode == 2
    assert ", 3 brokers, " in result.stderr


def test_sandbox_traffic_populates_the_sample_topics_and_consumer_groups(cluster: Sandbox) -> None:
    write_burst(cluster.bootstrap_servers, 3)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers})
    try:
        topics = admin.list_topics(timeout=WAIT_S).topics
        assert {stream.topic: stream.partitions for stream in SAMPLE_TOPICS}.items() <= {
            name: len(topic.partitions) for name, topic in topics.items()
        }.items()
        orders = records_of(cluster, "orders", isolation="read_committed")
        assert orders
        assert all(order.key() and ("source", b"ktui-sandbox") in (order.headers() or ()) for order in orders)
        assert len(records_of(cluster, "payments", isolation="read_committed")) < len(
            records_of(cluster, "payments", isolation="read_uncommitted")
        )
        words = (
            sys.executable,
            "-m",
            "ktui",
            "group",
            "list",
            "--lag",
            "--json",
            "-b",
            cluster.bootstrap_servers,
        )
        result = subprocess.run(words, capture_output=True, text=True, check=True, env=environment())
        lag = {group["name"]: group["lag"] for group in json.loads(result.stdout)["groups"]}
        assert lag["shipping"] == 0 < lag["billing"] < len(orders)
    finally:
        # Delete groups first, because a broker removes an empty group once its topic is gone.
        for forgotten in admin.delete_consumer_groups([reader.group for reader in SAMPLE_CONSUMERS]).values():
            forgotten.result()
        for deleted in admin.delete_topics([stream.topic for stream in SAMPLE_TOPICS]).values():
            deleted.result()


def records_of(cluster: Sandbox, topic: str, *, isolation: str) -> list[Message]:
    """Return every record of the topic."""
    consumer = Consumer(
        {
            "bootstrap.servers": cluster.bootstrap_servers,
            "group.id": f"test-{isolation}",
            "auto.offset.reset": "earliest",
            "isolation.level": isolation,
            "enable.partition.eof": True,
            "enable.auto.commit": False,
        }
    )
    partitions = consumer.list_topics(topic, timeout=WAIT_S).topics[topic].partitions
    consumer.subscribe([topic])
    found: list[Message] = []
    ended: set[int | None] = set()
    until = time.monotonic() + WAIT_S
    while len(ended) < len(partitions):
        assert time.monotonic() < until
        record = consumer.poll(1.0)
        if record is not None and record.error() is None:
            found.append(record)
        elif record is not None:
            ended.add(record.partition())
    consumer.close()
    return found
