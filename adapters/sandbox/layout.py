"""The nodes of a sandbox, and the locations of their files in its data directory."""

import base64
import contextlib
import shutil
import uuid
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Final

from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.listeners import DIRECTORY as SECURITY_DIRECTORY
from ktui.adapters.sandbox.listeners import LISTENERS
from ktui.adapters.sandbox.releases import has_dynamic_quorum, resolve_version
from ktui.adapters.sandbox.spec import HOST, MAX_NODES, Role, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import FIRST_CONTROLLER, STATE_FILE, Node, SandboxState

LOCK_FILE: Final = ".lock"
_SUBDIRECTORIES: Final = ("data", "logs", "config", "tmp", SECURITY_DIRECTORY)


def default_data_dir(mode: SandboxMode) -> Path:
    """Return the default data directory for the user's sandbox of this mode."""
    return default_state_directory() / "sandbox" / mode.value


def check_spec(spec: SandboxSpec) -> None:
    """Raise SandboxError if a sandbox with this spec cannot be started."""
    for label, count in (("brokers", spec.brokers), ("controllers", spec.coordinators)):
        if not 1 <= count <= MAX_NODES:
            raise SandboxError(f"a sandbox can have 1 to {MAX_NODES} {label}, not {count}")
    if spec.is_combined:
        _check_combined(spec)
    if "," in str(spec.data_dir):
        raise SandboxError(
            f"cannot use {spec.data_dir}: Kafka treats a comma as a separator between directories"
        )
    resolve_version(spec)


def _check_combined(spec: SandboxSpec) -> None:
    """Raise SandboxError unless the spec's brokers can also act as its KRaft controllers."""
    if spec.mode is not SandboxMode.KRAFT:
        raise SandboxError(
            "--combined needs KRaft: a ZooKeeper cluster has no controller role. "
            "Use --mode kraft with Kafka 3.3 or later"
        )
    if spec.coordinators > spec.brokers:
        raise SandboxError(
            f"--controllers {spec.coordinators} exceeds --brokers {spec.brokers}: with --combined every "
            "controller is also a broker. Add brokers or use fewer controllers"
        )


def check_new(data_dir: Path) -> None:
    """Raise SandboxError if a new sandbox in `data_dir` would overwrite unrelated files."""
    if existing := [name for name in _SUBDIRECTORIES if (data_dir / name).exists()]:
        raise SandboxError(f"{data_dir / existing[0]} does not belong to a sandbox; use another --data-dir")


def remove_sandbox(data_dir: Path) -> None:
    """Delete a sandbox's files, and its data directory too if nothing else is left in it."""
    for name in _SUBDIRECTORIES:
        shutil.rmtree(data_dir / name, ignore_errors=True)
    for name in (STATE_FILE, LOCK_FILE):
        (data_dir / name).unlink(missing_ok=True)
    with contextlib.suppress(OSError):
        data_dir.rmdir()


def ports_needed(spec: SandboxSpec) -> int:
    """Return the total number of ports that the sandbox's nodes listen on."""
    per_broker = 1 + len(LISTENERS[spec.security])
    per_coordinator = 3 if _is_ensemble(spec) else 1
    return spec.brokers * per_broker + spec.coordinators * per_coordinator + spec.connect_workers


def new_state(spec: SandboxSpec, ports: Sequence[int]) -> SandboxState:
    """Create the initial state of a sandbox, assigning `ports` to its nodes."""
    free_ports = iter(ports)
    state = SandboxState(
        mode=spec.mode,
        cluster_id=new_id(),
        security=spec.security,
        nodes=tuple(_create_nodes(spec, free_ports)),
        kafka_version=resolve_version(spec),
        properties=dict(spec.properties),
        broker_properties=dict(spec.broker_properties),
        controller_properties=dict(spec.controller_properties),
        release_version=spec.release_version,
        has_static_quorum=spec.release_version is not None and not has_dynamic_quorum(spec.release_version),
    )
    return with_workers(state, tuple(islice(free_ports, spec.connect_workers)))


def with_node_version(state: SandboxState, node: Node, version: str) -> SandboxState:
    """Return the state with one node on another Kafka version, which becomes the sandbox's once all nodes have it."""
    changed = replace(
        state.with_node(replace(node, kafka_version=version)), has_static_quorum=not is_quorum_dynamic(state)
    )
    if any((server.kafka_version or state.kafka_version) != version for server in kafka_nodes(changed)):
        return changed
    nodes = tuple(replace(server, kafka_version=None) for server in changed.nodes)
    return replace(changed, nodes=nodes, kafka_version=version)


def kafka_nodes(state: SandboxState) -> tuple[Node, ...]:
    """Return the dedicated controllers, followed by the brokers."""
    return (*state.nodes_with_role(Role.CONTROLLER), *state.nodes_with_role(Role.BROKER))


def is_quorum_dynamic(state: SandboxState) -> bool:
    """Return whether the voters are stored in the metadata log, instead of being listed in each node's config."""
    return has_dynamic_quorum(state.kafka_version) and not state.has_static_quorum


def with_workers(state: SandboxState, ports: Sequence[int]) -> SandboxState:
    """Return the state with one additional Connect worker on each of `ports`."""
    first = len(state.nodes_with_role(Role.CONNECT)) + 1
    workers = (
        Node(name=f"{Role.CONNECT}-{number}", role=Role.CONNECT, id=number, port=port)
        for number, port in enumerate(ports, first)
    )
    return replace(state, nodes=(*state.nodes, *workers))


def new_id() -> str:
    """Return a random 22-character ID in Kafka's format. It never starts with a dash, which tools would parse
    as an option.
    """
    while True:
        text = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        if not text.startswith("-"):
            return text


def role_addresses(state: SandboxState, role: Role) -> str:
    """Return the addresses of the nodes with a role, as `host:port,host:port`."""
    return ",".join(f"{HOST}:{node.port}" for node in state.nodes_with_role(role))


def controller_servers(state: SandboxState) -> str:
    """Return the KRaft controller listeners as `host:port,host:port`."""
    return ",".join(f"{HOST}:{port}" for port in state.voters.values())


def node_data_dir(data_dir: Path, node: Node) -> Path:
    """Return the directory in which a node stores its data."""
    return data_dir / "data" / node.name


def log_file(data_dir: Path, node: Node) -> Path:
    """Return the path of a node's server log."""
    return data_dir / "logs" / f"{node.name}.log"


def config_file(data_dir: Path, node: Node) -> Path:
    """Return the path of a node's properties file."""
    return data_dir / "config" / f"{node.name}.properties"


def node_temp_dir(data_dir: Path, node: Node) -> Path:
    """Return the temporary directory into which a node unpacks its native libraries."""
    return data_dir / "tmp" / node.name


def _is_ensemble(spec: SandboxSpec) -> bool:
    """Return whether the spec has more than one ZooKeeper server."""
    return spec.mode is SandboxMode.ZOOKEEPER and spec.coordinators > 1


def _create_nodes(spec: SandboxSpec, ports: Iterator[int]) -> Iterator[Node]:
    """Yield the spec's brokers, then its controllers or ZooKeeper servers, taking their ports from `ports`."""
    for number in range(1, spec.brokers + 1):
        broker = _create_node(spec, Role.BROKER, number, next(ports))
        yield replace(
            broker,
            listener_ports=tuple(next(ports) for _ in LISTENERS[spec.security]),
            controller_port=next(ports) if spec.is_combined and number <= spec.coordinators else None,
        )
    if spec.is_combined:
        return
    if spec.mode is SandboxMode.KRAFT:
        for number in range(FIRST_CONTROLLER, FIRST_CONTROLLER + spec.coordinators):
            yield _create_node(spec, Role.CONTROLLER, number, next(ports))
        return
    for number in range(1, spec.coordinators + 1):
        port = next(ports)
        peers = (next(ports), next(ports)) if _is_ensemble(spec) else ()
        yield _create_node(spec, Role.ZOOKEEPER, number, port, peers)


def _create_node(spec: SandboxSpec, role: Role, number: int, port: int, peers: tuple[int, ...] = ()) -> Node:
    """Create a node that is named after its role and ID. In KRaft mode, it gets a new directory ID."""
    return Node(
        name=f"{role}-{number}",
        role=role,
        id=number,
        port=port,
        peer_ports=peers,
        directory_id=new_id() if spec.mode is SandboxMode.KRAFT else "",
    )
