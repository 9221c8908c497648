"""The current status of a sandbox, derived from its state file and its processes."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ktui.adapters.sandbox.layout import controller_servers, role_addresses
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.nodes.processes import ProcessState
from ktui.adapters.sandbox.security.secured_files import connection_methods
from ktui.adapters.sandbox.spec import HOST, NodeState, NodeStatus, Role, SandboxMode, SandboxStatus
from ktui.adapters.sandbox.state import Node, SandboxState


def inspect_sandbox(data_dir: Path, mode: SandboxMode, state: SandboxState | None) -> SandboxStatus:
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
    has_owner_exited = state.owner is not None and processes.process_state(state.owner) is ProcessState.GONE
    return SandboxStatus(
        mode=state.mode,
        data_dir=data_dir,
        nodes=nodes,
        bootstrap_servers=role_addresses(state, Role.BROKER),
        bootstrap_controllers=controller_servers(state) or None,
        zookeeper=role_addresses(state, Role.ZOOKEEPER) or None,
        ways=connection_methods(data_dir, state),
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
    life = processes.process_state(node.process)
    return NodeStatus(
        name=node.name,
        role=node.role,
        id=node.id,
        host=HOST,
        port=node.port,
        pid=node.process.pid if node.process and life is not ProcessState.GONE else None,
        state=_node_state(node, life),
        controller_port=node.controller_port,
    )


def _node_state(node: Node, life: ProcessState) -> NodeState:
    """Map a process state to a node state. A node without a process counts as killed if it should be running."""
    match life:
        case ProcessState.RUNNING:
            return NodeState.RUNNING
        case ProcessState.SUSPENDED:
            return NodeState.HUNG
        case ProcessState.GONE:
            return NodeState.KILLED if node.is_wanted else NodeState.STOPPED
