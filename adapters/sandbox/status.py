"""The current status of a sandbox, derived from its state file and its processes."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ktui.adapters.sandbox.layout import controller_servers, servers_of
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.nodes.processes import Life
from ktui.adapters.sandbox.security.secured_files import ways_of
from ktui.adapters.sandbox.spec import HOST, Mode, NodeState, NodeStatus, Role, SandboxStatus
from ktui.adapters.sandbox.state import Node, SandboxState


def status_of(data_dir: Path, mode: Mode, state: SandboxState | None) -> SandboxStatus:
    """Check every process in `state` and return the sandbox's status. `mode` is used only if `state` is None."""
    if state is None:
        return SandboxStatus(
            mode=mode,
            data_dir=data_dir,
            nodes=(),
            bootstrap_servers="",
            bootstrap_controllers=None,
            zookeeper=None,
        )
    nodes = tuple(_inspect_node(node) for node in state.nodes)
    has_owner_exited = state.owner is not None and processes.life_of(state.owner) is Life.GONE
    return SandboxStatus(
        mode=state.mode,
        data_dir=data_dir,
        nodes=nodes,
        bootstrap_servers=servers_of(state, Role.BROKER),
        bootstrap_controllers=controller_servers(state) or None,
        zookeeper=servers_of(state, Role.ZOOKEEPER) or None,
        ways=ways_of(data_dir, state),
        kafka_connect=_worker_url(nodes),
        kafka_version=state.kafka_version,
        is_orphaned=has_owner_exited and any(node.pid is not None for node in nodes),
    )


def _worker_url(nodes: Sequence[NodeStatus]) -> str | None:
    """Return the URL of a Connect worker, preferably a running one, or None if there are no workers.

    Any worker can serve requests for the whole Connect cluster.
    """
    workers = [node for node in nodes if node.role is Role.CONNECT]
    chosen = next((node for node in workers if node.state is NodeState.RUNNING), next(iter(workers), None))
    return None if chosen is None else f"http://{chosen.host}:{chosen.port}"


def _inspect_node(node: Node) -> NodeStatus:
    """Check a node's process and return the node's status."""
    life = processes.life_of(node.process)
    return NodeStatus(
        name=node.name,
        role=node.role,
        id=node.id,
        host=HOST,
        port=node.port,
        pid=node.process.pid if node.process and life is not Life.GONE else None,
        state=_node_state(node, life),
        controller_port=node.controller_port,
    )


def _node_state(node: Node, life: Life) -> NodeState:
    """Map a process state to a node state. A node without a process counts as killed if it should be running."""
    match life:
        case Life.RUNNING:
            return NodeState.RUNNING
        case Life.SUSPENDED:
            return NodeState.HUNG
        case Life.GONE:
            return NodeState.KILLED if node.is_wanted else NodeState.STOPPED
