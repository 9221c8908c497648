"""Thirty users watch a ZooKeeper outage, and the broker keeps serving. The evidence comes from the broker."""

import json
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import cycle, islice
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient, ConfigResource, ResourceType

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.broker_probe import BrokerProbe
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.network.zookeeper_gate import zookeeper_gate
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.team import CONCURRENT_STARTS, TEAM_SIZE, Team

pytestmark = [pytest.mark.integration, pytest.mark.extended]

HANDLERS: Final = 8
"""Kafka's default for `num.io.threads`."""
TOPIC: Final = "orders"
RETENTION_DAYS: Final = 13
RETENTION: Final = f"{RETENTION_DAYS}d"
"""A console that shows this has read the topic's configs."""
RECORDS: Final = 20
OBSERVED_S: Final = 35.0
"""Longer than a ZooKeeper session's timeout plus the interval at which configs are refreshed."""

Options = Sequence[str]


class WatchedCluster:
    """One broker that logs its requests, and a topic with a short ISR, which makes ktui want its min ISR."""

    def __init__(self, sandbox: Sandbox, zookeeper: str) -> None:
        self.sandbox = sandbox
        self.broker = BrokerProbe(sandbox)
        self.without_z: Options = ("-b", sandbox.bootstrap_servers)
        self.with_z: Options = (*self.without_z, "-z", zookeeper)
        self._client_config = {"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0}
        client = Librdkafka(sandbox.bootstrap_servers)
        settings = {"retention.ms": str(RETENTION_DAYS * 86_400_000)}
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
def behind_firewall(directory: Path) -> Iterator[WatchedCluster]:
    """Start a cluster whose `zookeeper.connect` carries the broker's session, and drops any other connection."""
    with zookeeper_gate() as gate:
        sandbox = single_broker(directory, {"zookeeper.connect": gate.address})
        gate.forward(lambda: sandbox.zookeeper)
        with running(sandbox, gate.address) as cluster:
            gate.drop()
            yield cluster


def open_consoles(team: Team, variants: Sequence[Options], *, showing: str, count: int = TEAM_SIZE) -> None:
    team.open_consoles(
        ((*each, "--screen", "topics") for each in islice(cycle(variants), count)), showing=showing
    )


def assert_outage_is_harmless(cluster: WatchedCluster, team: Team, latecomers: Sequence[Options]) -> None:
    """Open more consoles and run `status` for each user during an outage, and then examine the broker."""
    open_consoles(team, latecomers, showing=TOPIC, count=2 * len(latecomers))
    until = time.monotonic() + OBSERVED_S
    for console in team.consoles:
        console.press("down", "up", "r")
    variants = islice(cycle([cluster.with_z, cluster.without_z]), TEAM_SIZE)
    with ThreadPoolExecutor(CONCURRENT_STARTS) as pool:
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
        open_consoles(team, [firewalled.without_z], showing=":read-configs")
        assert firewalled.topic_config_reads() == 0
        for console in team.consoles:
            console.press("ctrl+g")
            console.wait_for(RETENTION, SERVER_PATIENCE_S)
        wait_until(
            lambda: firewalled.topic_config_reads() >= TEAM_SIZE,
            SERVER_PATIENCE_S,
            "each pass is logged",
        )
        assert firewalled.acknowledged_records() == RECORDS
        firewalled.sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
        outage_start = firewalled.broker.log_position()
        assert_outage_is_harmless(firewalled, team, [firewalled.with_z, firewalled.without_z])
        assert firewalled.topic_config_reads(since=outage_start) == 0


def test_first_consoles_block_no_handler_while_a_firewalled_zookeeper_hangs(tmp_path: Path) -> None:
    with behind_firewall(tmp_path) as cluster, Team(tmp_path) as team:
        cluster.sandbox.inject_fault(FaultAction.HANG, "zookeeper-1")
        open_consoles(team, [cluster.without_z], showing=":read-configs")
        assert_outage_is_harmless(cluster, team, [])


def test_users_with_old_state_but_no_record_of_the_route_block_no_handler(tmp_path: Path) -> None:
    with running(single_broker(tmp_path)) as cluster, Team(tmp_path, has_old_state=True) as team:
        cluster.sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
        options = (*cluster.without_z, "--screen", "topics")
        team.open_consoles([options] * TEAM_SIZE, showing=TOPIC, is_read_only=False)
        for console, key in zip(team.consoles, cycle("nN")):
            console.press(key)
            console.wait_for("Create a topic", SERVER_PATIENCE_S)
        assert_outage_is_harmless(cluster, team, [])
