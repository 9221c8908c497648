"""Temporarily runs a sandbox's broker with other properties, another version or another network."""

import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.launch import Runtime
from ktui.adapters.sandbox.locked_jars import release_name
from ktui.adapters.sandbox.nodes.readiness import brokers_known_to
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.releases import exact_version
from ktui.adapters.sandbox.spec import HOST, FaultAction, Role
from tests.integration.security_node import running
from tests.support.clients.independent import PlainZooKeeper, wait_until
from tests.support.network.non_kafka_servers import Forwarder
from tests.support.network.remote_network import RemoteNetwork
from tests.support.patience import SERVER_PATIENCE_S

_LISTEN: Final = """
import socket, sys
with socket.create_server(("127.0.0.1", int(sys.argv[1])), backlog=100) as listening:
    socket.send_fds(socket.socket(fileno=int(sys.argv[2])), [b"x"], [listening.fileno()])
"""


@contextmanager
def run_custom_broker(
    cluster: Sandbox,
    broker: int,
    properties: Mapping[str, str] | None = None,
    *,
    version: str | None = None,
    inside: Sequence[str] = (),
) -> Iterator[None]:
    """Replace a sandbox broker during the block. The caller restarts the original. See `running` for `inside`."""
    cluster.inject_fault(FaultAction.STOP, f"broker-{broker}")
    at = cluster.status()
    if at.zookeeper:  # A broker exits at start-up while the session of its killed predecessor is alive.
        with PlainZooKeeper(at.zookeeper) as zookeeper:
            wait_until(
                lambda: broker not in (zookeeper.brokers() or ()),
                SERVER_PATIENCE_S,
                "the old session has expired",
            )
    runtime = Runtime(
        find_java(),
        at.mode,
        class_path(release_name(exact_version(version or str(at.kafka_version))), lambda line: None),
    )
    own = at.data_dir / "config" / f"broker-{broker}.properties"
    config = at.data_dir / "config" / f"broker-{broker}-by-hand.properties"
    config.write_text(own.read_text(encoding="ascii") + properties_text(properties or {}), encoding="ascii")
    with running(runtime, config, at.data_dir / "logs" / f"broker-{broker}-by-hand.log", inside=inside):
        # Ask the broker itself: the others can still list it from before the stop.
        (port,) = (node.port for node in at.nodes if node.role is Role.BROKER and node.id == broker)
        wait_until(lambda: broker in brokers_known_to(port), SERVER_PATIENCE_S, "the broker has started")
        yield


@contextmanager
def cut_off(cluster: Sandbox, broker: int, folder: Path) -> Iterator[ExitStack]:
    """Run the broker in an isolated network that clients can reach. Closing the stack cuts it off from controllers."""
    nodes = cluster.status().nodes
    (own,) = (node.port for node in nodes if node.role is Role.BROKER and node.id == broker)
    with RemoteNetwork(folder, ()) as network, ExitStack() as doors, ExitStack() as to_controllers:
        for node in nodes:
            if node.port != own:
                way = Forwarder(f"{HOST}:{node.port}", port=_listening_in(network, node.port))
                (to_controllers if node.role is Role.CONTROLLER else doors).enter_context(way)
        cluster.inject_fault(FaultAction.STOP, f"broker-{broker}")
        network.expose_port(own, "forward", str(own))
        with run_custom_broker(cluster, broker, inside=network.inside):
            yield to_controllers


def _listening_in(network: RemoteNetwork, port: int) -> socket.socket:
    """Return a listening socket that was opened inside the network."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        command = [*network.inside, sys.executable, "-c", _LISTEN, str(port), str(theirs.fileno())]
        subprocess.run(command, pass_fds=[theirs.fileno()], check=True)
        _, numbers, _, _ = socket.recv_fds(ours, 1, 1)
    return socket.socket(fileno=numbers[0])
