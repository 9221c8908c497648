"""The sandbox's state file, which records the started nodes so that another process can find, stop or resume them."""

import json
from dataclasses import field, replace
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.atomic_file import write_atomically
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.spec import MetricsAgent, Role, SandboxMode, SandboxSecurity, SandboxSpec
from ktui.frozen import frozen

STATE_FILE: Final = "sandbox.json"
FIRST_CONTROLLER: Final = 101
_FORMAT_VERSION: Final = 1
_LEGACY_KAFKA_VERSIONS: Final = {SandboxMode.KRAFT: "4.4.0", SandboxMode.ZOOKEEPER: "3.9.2"}
"""The Kafka versions that sandboxes ran before state files recorded a version."""


@frozen(kw_only=True)
class ProcessIdentity:
    """A process ID with its start time, which distinguishes the process from a later one that reuses the ID."""

    pid: int
    started: str
    """The start time in the system's format. It is only compared, never parsed."""


@frozen(kw_only=True)
class Node:
    """The saved identity, ports and process of one server in a sandbox."""

    name: str
    role: Role
    id: int
    port: int
    peer_ports: tuple[int, ...] = ()
    """The follower and election ports of a server in a ZooKeeper ensemble."""
    listener_ports: tuple[int, ...] = ()
    """The ports of a secured broker's listeners other than PLAINTEXT, in the order of `LISTENERS`."""
    controller_port: int | None = None
    """Set on a combined node: a broker that is also a KRaft controller."""
    directory_id: str = ""
    """The ID of a KRaft node's log directory."""
    process: ProcessIdentity | None = None
    is_wanted: bool = False
    """Whether the node was started and not stopped since. If such a node has no process, it was killed."""
    is_migrated: bool = False
    """Whether this broker of a migrating ZooKeeper cluster already runs in KRaft mode."""
    kafka_version: str | None = None
    """The node's own Kafka version during a rolling upgrade, or None if it runs the sandbox's version."""
    metrics_agent: MetricsAgent | None = None
    metrics_port: int | None = None
    staller: ProcessIdentity | None = None
    """The helper process of the last `slow` fault, which may have ended."""

    @property
    def is_first(self) -> bool:
        """Return whether this is the first node of its role."""
        return self.id in (1, FIRST_CONTROLLER)


@frozen(kw_only=True)
class SandboxState:
    """The contents of a sandbox's state file."""

    mode: SandboxMode
    cluster_id: str
    security: SandboxSecurity
    nodes: tuple[Node, ...]
    kafka_version: str
    properties: dict[str, str] = field(default_factory=dict)
    is_formatted: bool = False
    owner: ProcessIdentity | None = None
    """The process that is responsible for stopping the sandbox, or None if it was left running on purpose."""
    broker_properties: dict[str, str] = field(default_factory=dict)
    controller_properties: dict[str, str] = field(default_factory=dict)
    release_version: str | None = None
    has_static_quorum: bool = False
    """Whether the voters are listed in the config even if the Kafka version supports a dynamic quorum."""

    def nodes_with_role(self, role: Role) -> tuple[Node, ...]:
        """Return the nodes that have this role."""
        return tuple(node for node in self.nodes if node.role is role)

    @property
    def voters(self) -> dict[Node, int]:
        """Return the dedicated and combined KRaft controllers, each mapped to its controller port."""
        dedicated = {node: node.port for node in self.nodes_with_role(Role.CONTROLLER)}
        return dedicated | {node: node.controller_port for node in self.nodes if node.controller_port}

    @property
    def is_migrating(self) -> bool:
        """Return whether this is a ZooKeeper cluster that is migrating to KRaft controllers."""
        return self.mode is SandboxMode.ZOOKEEPER and bool(self.nodes_with_role(Role.CONTROLLER))

    def uses_kraft(self, node: Node) -> bool:
        """Return whether a broker or controller runs in KRaft mode."""
        return self.mode is SandboxMode.KRAFT or node.role is Role.CONTROLLER or node.is_migrated

    def overrides(self, node: Node) -> dict[str, str]:
        """Return the server properties that the user set for a broker or controller."""
        return {
            **self.properties,
            **(self.controller_properties if node in self.voters else {}),
            **(self.broker_properties if node.role is Role.BROKER else {}),
        }

    def with_node(self, changed: Node) -> SandboxState:
        """Return a copy in which `changed` replaces the node with the same name."""
        return replace(
            self, nodes=tuple(changed if node.name == changed.name else node for node in self.nodes)
        )

    def spec(self, data_dir: Path) -> SandboxSpec:
        """Rebuild the spec from which this sandbox was created."""
        coordinators = (
            self.nodes_with_role(Role.ZOOKEEPER) if self.mode is SandboxMode.ZOOKEEPER else self.voters
        )
        return SandboxSpec(
            self.mode,
            data_dir,
            brokers=len(self.nodes_with_role(Role.BROKER)),
            controllers=len(coordinators),
            properties=self.properties,
            security=self.security,
            kafka_version=self.kafka_version,
            connect_workers=len(self.nodes_with_role(Role.CONNECT)),
            is_combined=any(node.controller_port for node in self.nodes),
            broker_properties=self.broker_properties,
            controller_properties=self.controller_properties,
            release_version=self.release_version,
        )


def load_state(data_dir: Path) -> SandboxState | None:
    """Read the state file in `data_dir`, or return None if there is none. Raises SandboxError if it is unreadable."""
    path = data_dir / STATE_FILE
    try:
        raw = json.loads(path.read_bytes())
    except FileNotFoundError:
        return None
    except (OSError, ValueError) as error:
        raise SandboxError(f"{path} cannot be read: {error}") from error
    try:
        return _parse_state(raw)
    except (KeyError, TypeError, ValueError) as error:
        raise SandboxError(
            f"{path} is not a sandbox state file, or was written by another version of ktui"
        ) from error


def save_state(data_dir: Path, state: SandboxState) -> None:
    """Write the state file atomically."""
    text = json.dumps(_serialize_state(state), indent=1)
    write_atomically(data_dir / STATE_FILE, text.encode(), sync=False)


def _serialize_state(state: SandboxState) -> dict[str, Any]:
    return {
        "format": _FORMAT_VERSION,
        "mode": state.mode,
        "cluster_id": state.cluster_id,
        "security": state.security,
        "nodes": [_serialize_node(node) for node in state.nodes],
        "kafka_version": state.kafka_version,
        "properties": state.properties,
        "is_formatted": state.is_formatted,
        "owner": _serialize_process(state.owner),
        "broker_properties": state.broker_properties,
        "controller_properties": state.controller_properties,
        "release_version": state.release_version,
        "has_static_quorum": state.has_static_quorum,
    }


def _serialize_node(node: Node) -> dict[str, Any]:
    return {
        "name": node.name,
        "role": node.role,
        "id": node.id,
        "port": node.port,
        "peer_ports": node.peer_ports,
        "listener_ports": node.listener_ports,
        "controller_port": node.controller_port,
        "directory_id": node.directory_id,
        "process": _serialize_process(node.process),
        "is_wanted": node.is_wanted,
        "is_migrated": node.is_migrated,
        "kafka_version": node.kafka_version,
        "metrics_agent": node.metrics_agent,
        "metrics_port": node.metrics_port,
        "staller": _serialize_process(node.staller),
    }


def _serialize_process(process: ProcessIdentity | None) -> dict[str, Any] | None:
    return None if process is None else {"pid": process.pid, "started": process.started}


def _parse_state(raw: dict[str, Any]) -> SandboxState:
    """Build the state from the file's JSON. Raises KeyError, TypeError or ValueError if it is invalid."""
    if raw["format"] != _FORMAT_VERSION:
        raise ValueError(raw["format"])
    mode = SandboxMode(raw["mode"])
    return SandboxState(
        mode=mode,
        cluster_id=raw["cluster_id"],
        security=SandboxSecurity(raw["security"]),
        nodes=tuple(_parse_node(node) for node in raw["nodes"]),
        kafka_version=raw.get("kafka_version", _LEGACY_KAFKA_VERSIONS[mode]),
        properties=dict(raw["properties"]),
        is_formatted=raw["is_formatted"],
        owner=_parse_process(raw["owner"]),
        broker_properties=dict(raw.get("broker_properties", {})),
        controller_properties=dict(raw.get("controller_properties", {})),
        release_version=raw.get("release_version"),
        has_static_quorum=raw.get("has_static_quorum", False),
    )


def _parse_node(raw: dict[str, Any]) -> Node:
    """Build a node from its JSON object in the state file."""
    return Node(
        name=raw["name"],
        role=Role(raw["role"]),
        id=raw["id"],
        port=raw["port"],
        peer_ports=tuple(raw["peer_ports"]),
        listener_ports=tuple(raw.get("listener_ports", ())),
        controller_port=raw.get("controller_port"),
        directory_id=raw["directory_id"],
        process=_parse_process(raw["process"]),
        is_wanted=raw["is_wanted"],
        is_migrated=raw.get("is_migrated", False),
        kafka_version=raw.get("kafka_version"),
        metrics_agent=MetricsAgent(raw["metrics_agent"]) if raw.get("metrics_agent") else None,
        metrics_port=raw.get("metrics_port"),
        staller=_parse_process(raw.get("staller")),
    )


def _parse_process(raw: dict[str, Any] | None) -> ProcessIdentity | None:
    """Build a process identity from its JSON object in the state file, or return None for null."""
    return None if raw is None else ProcessIdentity(pid=raw["pid"], started=raw["started"])
