"""Changes to a running sandbox that it does not offer itself: a migration's rollback, and a new listener."""

import shutil
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace

from kazoo.client import KazooClient

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.layout import node_data_dir
from ktui.adapters.sandbox.nodes.faults import find_node
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.properties import check_properties
from ktui.adapters.sandbox.spec import HOST, FaultAction, Role
from ktui.adapters.sandbox.state import save_state
from tests.support.clusters.migration import require_migration
from tests.support.patience import SERVER_PATIENCE_S


@contextmanager
def zookeeper_client(sandbox: Sandbox) -> Iterator[KazooClient]:
    assert str(sandbox.zookeeper).startswith(f"{HOST}:")
    client = KazooClient(hosts=sandbox.zookeeper, timeout=30)
    client.start(SERVER_PATIENCE_S)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def roll_back_migration(sandbox: Sandbox) -> None:
    """Leave dual-write mode as Kafka's guide says. Each broker drops its migration settings at its next restart."""
    state = require_migration(sandbox)
    directory = sandbox.status().data_dir
    (controller,) = state.nodes_with_role(Role.CONTROLLER)
    sandbox.inject_fault(FaultAction.KILL, controller.name)
    shutil.rmtree(node_data_dir(directory, controller))
    save_state(directory, replace(state, nodes=tuple(node for node in state.nodes if node is not controller)))
    with zookeeper_client(sandbox) as client:
        client.delete("/controller")
        client.delete("/migration")


def add_listener(sandbox: Sandbox, name: str) -> str:
    """Restart a broker with the listener EXTERNAL, and return its address. The next restart removes it."""
    state = sandbox._require_state()
    directory = sandbox.status().data_dir
    node = find_node(state, name)
    (port,) = claim_ports(directory, 1, keeps=True)
    ports = {"PLAINTEXT": node.port, "EXTERNAL": port, "CONTROLLER": node.controller_port}
    settings = {
        "listeners": ",".join(f"{listener}://{HOST}:{at}" for listener, at in ports.items() if at),
        "listener.security.protocol.map": ",".join(f"{listener}:PLAINTEXT" for listener in ports),
    }
    save_state(directory, replace(state, broker_properties={**state.broker_properties, **settings}))
    try:
        sandbox.inject_fault(FaultAction.RESTART, name)
    finally:
        set_broker_properties(sandbox, state.broker_properties)
    return f"{HOST}:{port}"


def remove_property(sandbox: Sandbox, name: str) -> None:
    """Remove a property that all nodes have. Each node loses it at its next restart."""
    state = sandbox._require_state()
    kept = {key: value for key, value in state.properties.items() if key != name}
    save_state(sandbox.status().data_dir, replace(state, properties=kept))


def set_broker_properties(sandbox: Sandbox, properties: Mapping[str, str]) -> None:
    """Replace the properties that only brokers have. Each broker applies them at its next restart."""
    check_properties(properties)
    with sandbox._lock():
        save_state(sandbox._data_dir, replace(sandbox._require_state(), broker_properties=dict(properties)))
