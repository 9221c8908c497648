"""The types that describe a sandbox's configuration and status."""

from collections.abc import Mapping
from enum import StrEnum
from pathlib import Path
from typing import Final

from ktui.frozen import frozen

HOST: Final = "127.0.0.1"
DEFAULT_BROKERS: Final = 3
DEFAULT_CONTROLLERS: Final = 3
MAX_NODES: Final = 30


class SandboxMode(StrEnum):
    """The metadata mode of a sandbox: KRaft or ZooKeeper."""

    KRAFT = "kraft"
    ZOOKEEPER = "zookeeper"


class Role(StrEnum):
    """The role of a node. A combined node is a broker that also has a `controller_port`."""

    BROKER = "broker"
    CONTROLLER = "controller"
    ZOOKEEPER = "zookeeper"
    CONNECT = "connect"
    """A Kafka Connect worker."""


class NodeState(StrEnum):
    """The state of a node's process. `killed` means that it exited without a clean stop."""

    RUNNING = "running"
    STOPPED = "stopped"
    KILLED = "killed"
    HUNG = "hung"
    SLOW = "slow"


class FaultAction(StrEnum):
    """A fault or recovery action that can be applied to a node."""

    KILL = "kill"
    HANG = "hang"
    RESUME = "resume"
    RESTART = "restart"
    STOP = "stop"
    SLOW = "slow"
    REPLACE_DISK = "replace-disk"


class MetricsAgent(StrEnum):
    """A program that serves a broker's metrics over HTTP."""

    JMX_EXPORTER = "jmx-exporter"
    JOLOKIA = "jolokia"
    STRIMZI = "strimzi"


class SandboxSecurity(StrEnum):
    """The ways in which clients can connect. Brokers always use PLAINTEXT with each other and with controllers."""

    PLAINTEXT = "PLAINTEXT"
    ALL = "all"
    """PLAINTEXT plus a listener for every way to connect, a private CA, users and an authorizer."""


@frozen
class SandboxSpec:
    """The configuration of a sandbox to start."""

    mode: SandboxMode
    data_dir: Path
    brokers: int = DEFAULT_BROKERS
    controllers: int | None = None
    """The number of KRaft controllers or ZooKeeper servers. None means three controllers or one ZooKeeper server."""
    properties: Mapping[str, str] = frozendict()
    """The server properties that override the defaults for brokers and KRaft controllers."""
    security: SandboxSecurity = SandboxSecurity.PLAINTEXT
    kafka_version: str | None = None
    """A version such as `3.6` or `3.6.2`. None means the existing sandbox's version, or the newest for the mode."""
    connect_workers: int = 0
    """The number of Connect workers, which run sample connectors. Existing workers are never removed."""
    is_combined: bool = False
    """Whether the first brokers also act as the KRaft controllers, in the same processes."""
    broker_properties: Mapping[str, str] = frozendict()
    """The server properties of brokers only, including combined nodes. They override `properties`."""
    controller_properties: Mapping[str, str] = frozendict()
    """The server properties of KRaft controllers only, including combined nodes. They override `properties`."""
    release_version: str | None = None
    """The release whose feature levels new KRaft storage is formatted with. None means the Kafka version's own."""
    metrics_agents: tuple[MetricsAgent, ...] = ()
    """The agents to assign to the brokers in turn. If it is empty, existing brokers keep theirs."""

    @property
    def coordinators(self) -> int:
        """Return the number of KRaft controllers or ZooKeeper servers, applying the defaults."""
        if self.controllers is not None:
            return self.controllers
        if self.is_combined:
            return min(DEFAULT_CONTROLLERS, self.brokers)
        return DEFAULT_CONTROLLERS if self.mode is SandboxMode.KRAFT else 1


@frozen(kw_only=True)
class NodeStatus:
    """The current status of one sandbox node."""

    name: str
    role: Role
    id: int
    host: str
    port: int
    pid: int | None
    """The process ID, or None if the node has no process."""
    state: NodeState
    controller_port: int | None = None
    """The controller listener of a combined node."""
    metrics_url: str | None = None


@frozen
class ConnectionMethod:
    """The bootstrap servers and client properties for one way to connect to a secured sandbox."""

    name: str
    """A name such as `scram-sha-512`. `guest` has no permissions until ACLs grant some."""
    bootstrap_servers: str
    command_config: Path
    """A client.properties file."""


@frozen(kw_only=True)
class SandboxStatus:
    """The current status of a sandbox. Addresses are comma-separated `host:port` lists."""

    mode: SandboxMode
    data_dir: Path
    nodes: tuple[NodeStatus, ...]
    bootstrap_servers: str
    bootstrap_controllers: str | None
    zookeeper: str | None
    ways: tuple[ConnectionMethod, ...] = ()
    """The connection methods of a secured sandbox, in addition to PLAINTEXT."""
    kafka_connect: str | None = None
    """The URL of a Connect worker, or None if the sandbox has none."""
    is_orphaned: bool = False
    """Whether the sandbox is still running although the process that should have stopped it has exited."""
    kafka_version: str | None = None
    """The Kafka version, or None if the sandbox was never started."""
    was_running: bool = False
    """Whether `up` found every node already running."""

    @property
    def is_running(self) -> bool:
        """Return whether any node has a process."""
        return any(node.pid is not None for node in self.nodes)

    @property
    def broker_metrics(self) -> str:
        """Return the metrics endpoints as `ID=URL,ID=URL`, or an empty string if there are none."""
        return ",".join(f"{node.id}={node.metrics_url}" for node in self.nodes if node.metrics_url)

    @property
    def broker_count(self) -> int:
        """Return the number of brokers, whether they are running or not."""
        return sum(node.role is Role.BROKER for node in self.nodes)

    @property
    def is_fully_running(self) -> bool:
        """Return whether the sandbox has nodes and all of them are running."""
        return bool(self.nodes) and all(node.state is NodeState.RUNNING for node in self.nodes)
