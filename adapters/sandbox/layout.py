"""Which nodes a sandbox has, and where in its data folder each keeps what."""

from __future__ import annotations

import base64
import contextlib
import shutil
import uuid
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Final

import platformdirs

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.listeners import FOLDER as SECURITY_FOLDER
from ktui.adapters.sandbox.listeners import LISTENERS
from ktui.adapters.sandbox.releases import version_of
from ktui.adapters.sandbox.spec import HOST, MOST_NODES, Mode, Role, SandboxSpec
from ktui.adapters.sandbox.state import FIRST_CONTROLLER, STATE_FILE, Node, SandboxState

LOCK_FILE: Final = ".lock"
_FOLDERS: Final = ("data", "logs", "config", "tmp", SECURITY_FOLDER)


def default_data_dir(mode: Mode) -> Path:
    """Where a user's sandbox of this kind lives unless told otherwise."""
    return Path(platformdirs.user_state_dir("ktui")) / "sandbox" / mode.value


def check_spec(spec: SandboxSpec) -> None:
    """Refuse what cannot be brought up."""
    for what, count in (("brokers", spec.brokers), ("controllers", spec.coordinators)):
        if not 1 <= count <= MOST_NODES:
            raise SandboxError(f"a sandbox can have 1 to {MOST_NODES} {what}, not {count}")
    if spec.is_combined:
        _check_combined(spec)
    if "," in str(spec.data_dir):
        raise SandboxError(
            f"cannot use {spec.data_dir}: Kafka treats a comma as a separator between directories"
        )
    version_of(spec)


def _check_combined(spec: SandboxSpec) -> None:
    if spec.mode is not Mode.KRAFT:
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
    """Refuse a folder where a new sandbox would overwrite what somebody else made."""
    if there := [name for name in _FOLDERS if (data_dir / name).exists()]:
        raise SandboxError(f"{data_dir / there[0]} does not belong to a sandbox; use another --data-dir")


def remove_sandbox(data_dir: Path) -> None:
    """Remove what a sandbox made, and the folder itself unless it holds something else."""
    for name in _FOLDERS:
        shutil.rmtree(data_dir / name, ignore_errors=True)
    for name in (STATE_FILE, LOCK_FILE):
        (data_dir / name).unlink(missing_ok=True)
    with contextlib.suppress(OSError):
        data_dir.rmdir()


def ports_needed(spec: SandboxSpec) -> int:
    """How many ports its nodes listen on."""
    of_a_broker = 1 + len(LISTENERS[spec.security])
    of_a_coordinator = 3 if _is_ensemble(spec) else 1
    return spec.brokers * of_a_broker + spec.coordinators * of_a_coordinator + spec.connect_workers


def new_state(spec: SandboxSpec, ports: Sequence[int]) -> SandboxState:
    """A sandbox that was never started, on these ports."""
    left = iter(ports)
    state = SandboxState(
        mode=spec.mode,
        cluster_id=new_id(),
        security=spec.security,
        nodes=tuple(_nodes(spec, left)),
        kafka_version=version_of(spec),
        properties=dict(spec.properties),
    )
    return with_workers(state, tuple(islice(left, spec.connect_workers)))


def with_controller(state: SandboxState, cluster_id: str, port: int) -> SandboxState:
    """The same ZooKeeper cluster with a KRaft controller beside it, to which it migrates."""
    controller = Node(
        name=f"{Role.CONTROLLER}-{FIRST_CONTROLLER}", role=Role.CONTROLLER, id=FIRST_CONTROLLER, port=port
    )
    return replace(state, cluster_id=cluster_id, nodes=(*state.nodes, controller))


def with_workers(state: SandboxState, ports: Sequence[int]) -> SandboxState:
    """The same cluster with a worker of Kafka Connect more on each of these ports."""
    first = len(state.of_role(Role.CONNECT)) + 1
    workers = (
        Node(name=f"{Role.CONNECT}-{number}", role=Role.CONNECT, id=number, port=port)
        for number, port in enumerate(ports, first)
    )
    return replace(state, nodes=(*state.nodes, *workers))


def new_id() -> str:
    """A random id as Kafka writes one: 22 characters, never with a leading dash, which tools take for an option."""
    while True:
        text = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        if not text.startswith("-"):
            return text


def servers_of(state: SandboxState, role: Role) -> str:
    """The `host:port,host:port` of a role's nodes."""
    return ",".join(f"{HOST}:{node.port}" for node in state.of_role(role))


def controller_servers(state: SandboxState) -> str:
    """Return the KRaft controller listeners as `host:port,host:port`."""
    return ",".join(f"{HOST}:{port}" for port in state.voters.values())


def data_folder(data_dir: Path, node: Node) -> Path:
    """Where a node keeps its data."""
    return data_dir / "data" / node.name


def log_file(data_dir: Path, node: Node) -> Path:
    """Where a node's log goes."""
    return data_dir / "logs" / f"{node.name}.log"


def config_file(data_dir: Path, node: Node) -> Path:
    """What a node is started with."""
    return data_dir / "config" / f"{node.name}.properties"


def temporary_folder(data_dir: Path, node: Node) -> Path:
    """Where a node unpacks its native libraries."""
    return data_dir / "tmp" / node.name


def _is_ensemble(spec: SandboxSpec) -> bool:
    return spec.mode is Mode.ZOOKEEPER and spec.coordinators > 1


def _nodes(spec: SandboxSpec, ports: Iterator[int]) -> Iterator[Node]:
    for number in range(1, spec.brokers + 1):
        broker = _node(spec, Role.BROKER, number, next(ports))
        yield replace(
            broker,
            listener_ports=tuple(next(ports) for _ in LISTENERS[spec.security]),
            controller_port=next(ports) if spec.is_combined and number <= spec.coordinators else None,
        )
    if spec.is_combined:
        return
    if spec.mode is Mode.KRAFT:
        for number in range(FIRST_CONTROLLER, FIRST_CONTROLLER + spec.coordinators):
            yield _node(spec, Role.CONTROLLER, number, next(ports))
        return
    for number in range(1, spec.coordinators + 1):
        port = next(ports)
        peers = (next(ports), next(ports)) if _is_ensemble(spec) else ()
        yield _node(spec, Role.ZOOKEEPER, number, port, peers)


def _node(spec: SandboxSpec, role: Role, number: int, port: int, peers: tuple[int, ...] = ()) -> Node:
    return Node(
        name=f"{role}-{number}",
        role=role,
        id=number,
        port=port,
        peer_ports=peers,
        directory_id=new_id() if spec.mode is Mode.KRAFT else "",
    )
