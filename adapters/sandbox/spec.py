"""What a sandbox is made of, and what can be seen of it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from pathlib import Path
from types import MappingProxyType
from typing import Final

from ktui.frozen import frozen

HOST: Final = "127.0.0.1"
DEFAULT_BROKERS: Final = 3
DEFAULT_CONTROLLERS: Final = 3
MOST_NODES: Final = 30


class Mode(StrEnum):
    """Where the cluster keeps its metadata."""

    KRAFT = "kraft"
    ZOOKEEPER = "zookeeper"


class Role(StrEnum):
    """What a node does. A combined node is a broker that also has a `controller_port`."""

    BROKER = "broker"
    CONTROLLER = "controller"
    ZOOKEEPER = "zookeeper"
    CONNECT = "connect"
    """A worker of Kafka Connect."""


class NodeState(StrEnum):
    """`killed` means gone without having been stopped cleanly."""

    RUNNING = "running"
    STOPPED = "stopped"
    KILLED = "killed"
    HUNG = "hung"


class Fault(StrEnum):
    """What can be done to a node."""

    KILL = "kill"
    HANG = "hang"
    RESUME = "resume"
    RESTART = "restart"
    STOP = "stop"


class Security(StrEnum):
    """How clients may come to the brokers, which speak PLAINTEXT among themselves and to controllers."""

    PLAINTEXT = "PLAINTEXT"
    ALL = "all"
    """Besides: a listener for every way to connect, an authority of its own, users, and an authorizer."""


@frozen
class SandboxSpec:
    """What to bring up."""

    mode: Mode
    data_dir: Path
    brokers: int = DEFAULT_BROKERS
    controllers: int | None = None
    """KRaft controllers, or ZooKeeper servers; None: three controllers, or one ZooKeeper."""
    properties: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    """Server properties over our own, for brokers and KRaft controllers."""
    security: Security = Security.PLAINTEXT
    kafka_version: str | None = None
    """Such as `3.6` or `3.6.2`; None: as it was, or the newest of this mode."""
    connect_workers: int = 0
    """Of Kafka Connect, with connectors to practise on; those that are there already stay."""
    is_combined: bool = False
    """KRaft: the first brokers are also the controllers, in the same processes."""

    @property
    def coordinators(self) -> int:
        """How many processes keep the metadata."""
        if self.controllers is not None:
            return self.controllers
        if self.is_combined:
            return min(DEFAULT_CONTROLLERS, self.brokers)
        return DEFAULT_CONTROLLERS if self.mode is Mode.KRAFT else 1


@frozen(kw_only=True)
class NodeStatus:
    """One node as it is now."""

    name: str
    role: Role
    id: int
    host: str
    port: int
    pid: int | None
    """None unless a process is there."""
    state: NodeState
    controller_port: int | None = None
    """The controller listener of a combined node."""


@frozen
class Way:
    """One way to connect to a secured sandbox."""

    name: str
    """Such as `scram-sha-512`; `guest` may do nothing until access rules allow it."""
    bootstrap_servers: str
    command_config: Path
    """A client.properties file."""


@frozen(kw_only=True)
class SandboxStatus:
    """A sandbox as it is now. Addresses are comma-separated `host:port`."""

    mode: Mode
    data_dir: Path
    nodes: tuple[NodeStatus, ...]
    bootstrap_servers: str
    bootstrap_controllers: str | None
    zookeeper: str | None
    ways: tuple[Way, ...] = ()
    """Of a secured sandbox, besides PLAINTEXT."""
    kafka_connect: str | None = None
    """The URL of a worker of Kafka Connect; None: it has none."""
    is_orphaned: bool = False
    """Running, while the program that would have stopped it is gone."""
    kafka_version: str | None = None
    """None when nothing was ever started here."""
    was_running: bool = False
    """For an `up`: nothing had to be started."""

    @property
    def is_running(self) -> bool:
        """Whether any node has a process."""
        return any(node.pid is not None for node in self.nodes)

    @property
    def count_of_brokers(self) -> int:
        """How many brokers it has, running or not."""
        return sum(node.role is Role.BROKER for node in self.nodes)

    @property
    def is_whole(self) -> bool:
        """Whether every node runs."""
        return bool(self.nodes) and all(node.state is NodeState.RUNNING for node in self.nodes)
