"""A whole team watches a ZooKeeper outage, and the broker keeps serving. The evidence comes from the broker."""

from __future__ import annotations

import json
import socket
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import cycle, islice
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient, ConfigResource, ResourceType

from ktui.adapters.sandbox import properties
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.broker_probe import BrokerProbe
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.network.non_kafka_servers import LocalServer, pump_both
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.team import TEAM_SIZE, Team

pytestmark = [pytest.mark.integration, pytest.mark.matrix, pytest.mark.timeout(900)]

HANDLERS: Final = 8
"""Kafka's default for `num.io.threads`."""
TOPIC: Final = "orders"
RETENTION_DAYS: Final = 13
RETENTION: Final = f"{RETENTION_DAYS}d"
"""A console that shows this has read the topic's configs."""
RECORDS: Final = 20
OBSERVED_S: Final = 35.0
"""Longer than a ZooKeeper session's timeout plus the interval at which configs are refreshed."""
CONCURRENT_RUNS: Final = 5

Options = Sequence[str]


class WatchedCluster:
    """One broker that logs its requests, and a topic with a short ISR, which makes ktui want its min ISR."""

    def __init__(self, sandbox: Sandbox, zookeeper: str) -> None:
        self.sandbox = sandbox
        self.broker = BrokerProbe(sandbox)
        self.without_z: Options = ("-b", sandbox.bootstrap_servers)
        self.with_z: Options = (*self.without_z, "-z", zookeeper)
        self._client_config = {"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0}
        client, settings = (
            Librdkafka(sandbox.bootstrap_servers),
            {"retention.ms": str(RETENTION_DAYS * 86_400_000)},
        )
        client.create(TOPIC, assignment=[[1, 2]], settings=settings)
        assert client.topic(TOPIC)[0].isr == {1}
        self.broker.enable_request_log()
        client.wait_for_settings(TOPIC, settings)
        wait_until(
            lambda: self.topic_config_reads(client="rdkafka"), SERVER_PATIENCE_S, "the log shows a read"
        )

    def topic_config_reads(self, *, client: str = "ktui", since: int = 0) -> int:
        return sum(
            any(each["resourceType"] == ResourceType.TOPIC.value for each in entry["request"]["resources"])
            for entry in self.broker.requests("DESCRIBE_CONFIGS", client=client, since=since)
        )

    def acknowledged_records(self) -> int:
        """Produce with acks=all, as a new client that has to fetch metadata first."""
        producer = Producer({**self._client_config, "acks": "all"})
        errors: list[KafkaError | None] = []
        for _ in range(RECORDS):
            producer.produce(TOPIC, b"x", on_delivery=lambda error, _: errors.append(error))
        producer.flush(SERVER_PATIENCE_S)
        return errors.count(None)

    def block_one_handler(self) -> None:
        """Prove that the outage is real, and that a thread dump shows a blocked handler."""
        admin = AdminClient(self._client_config)
        admin.describe_configs([ConfigResource(ResourceType.TOPIC, TOPIC)])
        wait_until(
            lambda: self.broker.blocked_handlers(of=HANDLERS), SERVER_PATIENCE_S, "a handler is blocked"
        )


def single_broker(directory: Path, overrides: dict[str, str] | None = None) -> Sandbox:
    defaults = {"num.io.threads": str(HANDLERS)}
    spec = SandboxSpec(
        SandboxMode.ZOOKEEPER, directory / "cluster", 1, properties=defaults | (overrides or {})
    )
    return new_sandbox(spec, has_faults=True)


@contextmanager
def running(sandbox: Sandbox, zookeeper: str | None = None) -> Iterator[WatchedCluster]:
    try:
        sandbox.up()
        yield WatchedCluster(sandbox, zookeeper or str(sandbox.zookeeper))
    finally:
        discard(sandbox)


@contextmanager
def dropping_new_connections(listener: socket.socket) -> Iterator[None]:
    """Replace a listener with one whose backlog is full, so that the kernel ignores new connections."""
    address = listener.getsockname()
    listener.shutdown(socket.SHUT_RDWR)
    with socket.create_server(address, backlog=0), socket.create_connection(address):
        with pytest.raises(TimeoutError):
            socket.create_connection(address, timeout=0.5).close()
        yield


@contextmanager
def behind_firewall(directory: Path, handlers: int = HANDLERS) -> Iterator[WatchedCluster]:
    """Start a cluster whose `zookeeper.connect` carries the broker's session, and drops any other connection."""
    if sys.platform != "linux":
        pytest.skip("relies on how Linux handles a full backlog")

    def forward(connection: socket.socket) -> None:
        host, _, port = str(sandbox.zookeeper).rpartition(":")
        with connection, socket.create_connection((host, int(port))) as zookeeper:
            pump_both(connection, zookeeper)

    listener = socket.create_server(("127.0.0.1", 0))
    with LocalServer(forward, listener) as proxy, pytest.MonkeyPatch.context() as patch:
        patch.setattr(properties, "MANAGED_PROPERTIES", properties.MANAGED_PROPERTIES - {"zookeeper.connect"})
        sandbox = single_broker(
            directory, {"num.io.threads": str(handlers), "zookeeper.connect": proxy.address}
        )
        with running(sandbox, proxy.address) as cluster, dropping_new_connections(listener):
            yield cluster


def open_consoles(team: Team, variants: Sequence[Options], *, showing: str, count: int = TEAM_SIZE) -> None:
    team.open_consoles(
        ((*each, "--screen", "topics") for each in islice(cycle(variants), count)), showing=showing
    )


def assert_outage_is_harmless(cluster: WatchedCluster, team: Team, latecomers: Sequence[Options]) -> None:
    """Open more consoles and run `status` during an outage, and then examine the broker."""
    open_consoles(team, latecomers, showing=TOPIC, count=2 * len(latecomers))
    until = time.monotonic() + OBSERVED_S
    for console in team.consoles:
        console.press("down", "up")
    variants = [cluster.with_z, cluster.without_z] * TEAM_SIZE
    with ThreadPoolExecutor(CONCURRENT_RUNS) as pool:
        for status in pool.map(lambda options: team.run("status", "--json", *options), variants):
            assert json.loads(status.stdout)["brokers"], status.stderr
    time.sleep(max(0.0, until - time.monotonic()))

    # A blocked handler stays blocked until ZooKeeper returns, so one dump covers the whole outage.
    assert cluster.broker.blocked_handlers(of=HANDLERS) == 0
    assert cluster.acknowledged_records() == RECORDS
    assert all(console.poll() is None for console in team.consoles)
    assert cluster.broker.requests("METADATA", client="ktui")
    cluster.block_one_handler()


@pytest.mark.parametrize("fault", [FaultAction.KILL, FaultAction.HANG])
def test_team_blocks_no_handler_when_a_readable_zookeeper_fails(tmp_path: Path, fault: FaultAction) -> None:
    with running(single_broker(tmp_path)) as cluster, Team(tmp_path) as team:
        both = [cluster.with_z, cluster.without_z]
        open_consoles(team, both, showing=RETENTION)
        cluster.sandbox.inject_fault(fault, "zookeeper-1")
        assert_outage_is_harmless(cluster, team, both)
        assert cluster.topic_config_reads() == 0


def test_team_blocks_no_handler_when_a_firewalled_zookeeper_fails(tmp_path: Path) -> None:
    with behind_firewall(tmp_path) as firewalled, Team(tmp_path) as team:
        open_consoles(team, [firewalled.without_z], showing=RETENTION)
        wait_until(
            lambda: firewalled.topic_config_reads() >= TEAM_SIZE,
            SERVER_PATIENCE_S,
            "each first pass is logged",
        )
        assert firewalled.acknowledged_records() == RECORDS
        firewalled.sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
        outage_start = firewalled.broker.log_position()
        assert_outage_is_harmless(firewalled, team, [firewalled.with_z])
        assert firewalled.topic_config_reads(since=outage_start) == 0


def test_console_opened_while_a_firewalled_zookeeper_hangs_blocks_at_most_one_handler(
    tmp_path: Path, record_property: Callable[[str, object], None]
) -> None:
    """Without -z or saved configs, a console cannot tell this from a healthy cluster."""
    handlers = 3 * TEAM_SIZE  # A smaller pool would cap the count.
    with behind_firewall(tmp_path, handlers) as cluster, Team(tmp_path) as team:
        cluster.sandbox.inject_fault(FaultAction.HANG, "zookeeper-1")
        open_consoles(team, [cluster.without_z], showing=TOPIC)
        time.sleep(OBSERVED_S)
        blocked = cluster.broker.blocked_handlers(of=handlers)
        record_property("blocked handlers", blocked)
        print(f"{TEAM_SIZE} new consoles blocked {blocked} of {handlers} handlers")  # noqa: T201
        assert blocked <= TEAM_SIZE
