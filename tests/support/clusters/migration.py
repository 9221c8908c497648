"""Migrates a sandbox from ZooKeeper to KRaft, one phase at a time."""

from collections.abc import Collection
from dataclasses import replace
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox import servers
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.launch import Runtime
from ktui.adapters.sandbox.layout import FIRST_CONTROLLER, node_data_dir
from ktui.adapters.sandbox.nodes import faults
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.releases import _parse_version
from ktui.adapters.sandbox.spec import Role, SandboxMode, SandboxStatus
from ktui.adapters.sandbox.state import Node, SandboxState, load_state, save_state
from ktui.adapters.sandbox.storage import _META_PROPERTIES, _run_format

_MIN_MIGRATION_VERSION: Final = (3, 6)


def migrate(sandbox: Sandbox, *, skipping: Collection[str] = ()) -> SandboxStatus:
    """Start migrating a running ZooKeeper cluster to KRaft: add a controller and restart each broker.

    Return once every broker is ready again. The controller takes over by itself shortly afterwards.
    The brokers named in `skipping` are left as they are until their next restart.
    """
    with sandbox._lock():
        state = load_state(sandbox._data_dir)
        if state is None or not _can_migrate(state):
            raise SandboxError(f"{sandbox._data_dir} has no ZooKeeper cluster to migrate")
        (port,) = claim_ports(sandbox._data_dir, 1, keeps=True)
        state = with_controller(state, read_stored_cluster_id(sandbox._data_dir, state), port)
        save_state(sandbox._data_dir, state)
        format_migrating_controller(sandbox._prepare_runtime(), sandbox._data_dir, state)
        sandbox._start_nodes(state.nodes_with_role(Role.CONTROLLER), brokers=())
        for broker in state.nodes_with_role(Role.BROKER):
            if broker.name not in skipping:
                sandbox._restart_node(broker.name)
        return sandbox.status()


def migrate_broker(sandbox: Sandbox, name: str) -> SandboxStatus:
    """Restart a broker of a migrating cluster in KRaft mode."""
    with sandbox._lock():
        node = faults.find_node(require_migration(sandbox), name)
        if node.role is not Role.BROKER:
            raise SandboxError(f"{name} is not a broker")
        sandbox._save_node(replace(node, is_migrated=True))
        sandbox._restart_node(name)
        return sandbox.status()


def finalize_migration(sandbox: Sandbox) -> SandboxStatus:
    """Restart the controller without ZooKeeper and remove ZooKeeper. The sandbox is then a KRaft cluster.

    Like Kafka, this does not check the brokers. One that is still in ZooKeeper mode stays so until it restarts.
    """
    with sandbox._lock():
        state = require_migration(sandbox)
        finalized = without_zookeeper(state)
        save_state(sandbox._data_dir, finalized)
        try:
            for controller in state.nodes_with_role(Role.CONTROLLER):
                sandbox._restart_node(controller.name)
        finally:
            servers.stop_together(
                sandbox._data_dir, [node for node in state.nodes if node not in finalized.nodes]
            )
        return sandbox.status()


def require_migration(sandbox: Sandbox) -> SandboxState:
    """Return the saved state. Raises SandboxError unless the cluster is migrating to KRaft."""
    state = sandbox._require_state()
    if not state.is_migrating:
        raise SandboxError(f"the sandbox in {sandbox._data_dir} is not migrating to KRaft")
    return state


def _can_migrate(state: SandboxState) -> bool:
    """Return whether the sandbox is a ZooKeeper cluster that supports migration to KRaft and has not started it."""
    return state.mode is SandboxMode.ZOOKEEPER and not state.is_migrating and can_migrate(state.kafka_version)


def can_migrate(version: str) -> bool:
    """Return whether a ZooKeeper cluster of this version can migrate to KRaft."""
    return _parse_version(version) >= _MIN_MIGRATION_VERSION


def with_controller(state: SandboxState, cluster_id: str, port: int) -> SandboxState:
    """Return the state of a ZooKeeper cluster with a KRaft controller added as its migration target."""
    controller = Node(
        name=f"{Role.CONTROLLER}-{FIRST_CONTROLLER}", role=Role.CONTROLLER, id=FIRST_CONTROLLER, port=port
    )
    return replace(state, cluster_id=cluster_id, nodes=(*state.nodes, controller), has_static_quorum=True)


def without_zookeeper(state: SandboxState) -> SandboxState:
    """Return the state of a migrating cluster as a KRaft cluster. ZooKeeper stays if a broker still uses it."""
    is_used = not all(broker.is_migrated for broker in state.nodes_with_role(Role.BROKER))
    nodes = tuple(node for node in state.nodes if is_used or node.role is not Role.ZOOKEEPER)
    return replace(state, mode=SandboxMode.KRAFT, nodes=nodes)


def read_stored_cluster_id(data_dir: Path, state: SandboxState) -> str:
    """Read a ZooKeeper cluster's ID from its first broker's `meta.properties`.

    Raises SandboxError if there is no ID, as is the case before the brokers have run.
    """
    path = node_data_dir(data_dir, state.nodes_with_role(Role.BROKER)[0]) / _META_PROPERTIES
    try:
        lines = path.read_text(encoding="ascii").splitlines()
        return next(line.partition("=")[2] for line in lines if line.startswith("cluster.id="))
    except (OSError, StopIteration) as error:
        raise SandboxError(f"{path} has no cluster ID; its brokers may never have been started") from error


def format_migrating_controller(runtime: Runtime, data_dir: Path, state: SandboxState) -> None:
    """Format the data directory of the controller to which a ZooKeeper cluster migrates. Its voters come from
    its config.
    """
    (node,) = state.nodes_with_role(Role.CONTROLLER)
    node_data_dir(data_dir, node).mkdir(parents=True)
    _run_format(runtime, data_dir, state, node, ())
