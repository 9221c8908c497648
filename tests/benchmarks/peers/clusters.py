"""The benchmark clusters, from two hundred topics to a million partitions."""

import tempfile
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[attr-defined]

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.raw_zookeeper import topic_name
from tests.support.clusters.big_cluster import BigCluster
from tests.support.clusters.big_zookeeper import BigZooKeeper
from tests.support.production.cluster import DEFAULT_TIMEOUTS

TOPICS: Final = 200
ROWS: Final = 3
CREATED_WITHIN_S: Final = 60
READY_S: Final = 180


@dataclass(frozen=True, slots=True)
class BenchCluster:
    """A running cluster and its addresses."""

    name: str
    mode: SandboxMode
    partitions: int
    rows: int
    """Partitions of each topic."""
    servers: str
    first_topic: str
    coordinators: str
    """KRaft controllers, or ZooKeeper."""
    sandbox: Sandbox | None = None
    """Set if the brokers are real, and so can be killed."""
    rtt_s: float = 0.0
    """The round-trip time to simulate."""

    @property
    def is_small(self) -> bool:
        return self.sandbox is not None

    @property
    def connection_options(self) -> tuple[str, ...]:
        """ktui's connection options: ZooKeeper if there is one, and the metadata log if polling would be slow."""
        if self.mode is SandboxMode.ZOOKEEPER:
            return ("-z", self.coordinators)
        if self.partitions >= LOG_FROM:
            return ("-b", self.servers, "--bootstrap-controller", self.coordinators, "--live-log")
        return ("-b", self.servers)

    def is_in_sync(self) -> bool:
        partitions = Librdkafka(self.servers).metadata().partitions.values()
        return all(seen.leader >= 0 and len(seen.isr) == len(seen.replicas) for seen in partitions)

    def kill(self, broker: int) -> None:
        assert self.sandbox is not None
        self.sandbox.inject_fault(FaultAction.KILL, f"broker-{broker}")

    def revive(self, broker: int) -> None:
        """Restart a killed broker. It cannot register until its old session has expired."""
        assert self.sandbox is not None
        wait_until(lambda: broker not in Librdkafka(self.servers).brokers(), READY_S, "the session expires")
        self.sandbox.inject_fault(FaultAction.RESTART, f"broker-{broker}")
        wait_until(self.is_in_sync, READY_S, "all replicas are in sync again")


LOG_FROM: Final = 1_000_000
"""The partition count from which ktui follows the metadata log, as its manual advises."""


@contextmanager
def small(mode: SandboxMode) -> Iterator[BenchCluster]:
    """Start three real brokers with Kafka's default timeouts."""
    with tempfile.TemporaryDirectory(prefix="ktui-peers-") as directory:
        spec = SandboxSpec(mode, Path(directory) / "data", controllers=1, properties=DEFAULT_TIMEOUTS)
        sandbox = Sandbox(spec, is_guarded=True)
        try:
            sandbox.up()
            yield with_topics(sandbox, mode)
        finally:
            sandbox.down(deletes_data=True)


def with_topics(sandbox: Sandbox, mode: SandboxMode) -> BenchCluster:
    """Create the topics on three running brokers, and wait until they are in sync."""
    servers = sandbox.bootstrap_servers
    names = [f"topic-{number:03}" for number in range(TOPICS)]
    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    futures = admin.create_topics(
        [NewTopic(name, ROWS, 3) for name in names], request_timeout=CREATED_WITHIN_S
    )
    for made in futures.values():
        made.result()
    cluster = BenchCluster(
        f"{TOPICS} topics, {_KIND[mode]}",
        mode,
        TOPICS * ROWS,
        ROWS,
        servers,
        names[0],
        sandbox.zookeeper or sandbox.bootstrap_controllers or "",
        sandbox,
    )
    wait_until(cluster.is_in_sync, READY_S, "all replicas are in sync")
    return cluster


@contextmanager
def remote(rtt_s: float) -> Iterator[BenchCluster]:
    """Start the small KRaft cluster, to be reached through a delaying proxy."""
    with small(SandboxMode.KRAFT) as cluster:
        yield replace(cluster, name=f"{TOPICS} topics, {1000 * rtt_s:.0f} ms away", rtt_s=rtt_s)


@contextmanager
def big(name: str, topics: int, rows: int) -> Iterator[BenchCluster]:
    """Start a real controller and one real broker, with the partitions on simulated brokers."""
    with BigCluster(topics, rows, session_timeout_s=20.0) as servers:
        client = Librdkafka(servers.bootstrap_servers)
        wait_until(
            lambda: len(client.metadata(60).partitions) == servers.partitions,
            READY_S,
            "all partitions are reported",
        )
        yield BenchCluster(
            name,
            SandboxMode.KRAFT,
            servers.partitions,
            rows,
            servers.bootstrap_servers,
            servers.topic_names[0],
            servers.bootstrap_controllers,
        )


@contextmanager
def only_zookeeper(topics: int, rows: int) -> Iterator[BenchCluster]:
    """Start a real ZooKeeper with a cluster's znodes but no broker, which only ktui can read."""
    with BigZooKeeper(topics, rows) as servers:
        yield BenchCluster(
            f"{servers.total:,} partitions in ZooKeeper",
            SandboxMode.ZOOKEEPER,
            servers.total,
            rows,
            "",
            topic_name(0),
            servers.address,
        )


_KIND: Final = {SandboxMode.KRAFT: "KRaft", SandboxMode.ZOOKEEPER: "ZooKeeper"}

BENCH_CLUSTERS: Final[dict[str, Callable[[], AbstractContextManager[BenchCluster]]]] = {
    "kraft": lambda: small(SandboxMode.KRAFT),
    "zookeeper": lambda: small(SandboxMode.ZOOKEEPER),
    "remote": lambda: remote(0.3),
    "topics": lambda: big("10,000 topics", 10_000, 1),
    "200k": lambda: big("200,000 partitions", 10_000, 20),
    "zookeeper-200k": lambda: only_zookeeper(10_000, 20),
    "million": lambda: big("1,000,000 partitions", 10_000, 100),
}
