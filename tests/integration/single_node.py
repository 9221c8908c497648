"""One real KRaft or ZooKeeper-mode broker, with the listeners, jars and advertised addresses that a test needs."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from confluent_kafka import KafkaException

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from tests.integration.security_node import PLAIN, format_with_users, running
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.network.remote_network import RemoteNetwork

START_S: Final = 90.0
ZOOKEEPER: Final = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
_KEEPERS: Final = {SandboxMode.KRAFT: "CONTROLLER", SandboxMode.ZOOKEEPER: "ZOOKEEPER"}
_PROTOCOLS: Final = {"INTERNAL": "PLAINTEXT", "OUTER": "PLAINTEXT", "LOGIN": "SASL_PLAINTEXT"}
"""The listeners of the broker."""


@dataclass(frozen=True)
class SingleNode:
    """The node's addresses: `inner` is direct, `outer` is as advertised, and `login` requires SASL/PLAIN."""

    inner: str
    outer: str
    outer_port: int
    """The port that the `outer` listener binds to."""
    login: str
    zookeeper_address: str
    """The controller's address, or ZooKeeper's."""

    @property
    def bootstrap_servers(self) -> str:
        """The address that ktui connects to."""
        return self.outer


@contextmanager
def single_node(
    mode: SandboxMode,
    folder: Path,
    properties: Mapping[str, str] | None = None,
    *,
    is_outer_elsewhere: bool = False,
    outer_host: str = HOST,
    more_on_class_path: Sequence[Path] = (),
    network: RemoteNetwork | None = None,
) -> Iterator[SingleNode]:
    """Run a single broker.

    With `is_outer_elsewhere`, the advertised outer address has a separate port, for a proxy in front of the listener.
    `outer_host` is the host name in that address. The broker runs in `network`, and `inner` stays reachable from
    outside it.
    """
    names = (*_PROTOCOLS, _KEEPERS[mode], "BEFORE")
    ports = dict(zip(names, claim_ports(folder, len(names)), strict=True))
    advertised = {name: ports[name] for name in _PROTOCOLS}
    if is_outer_elsewhere:
        advertised["OUTER"] = ports["BEFORE"]
    runtime = Runtime(
        find_java(), mode, (*class_path(RELEASES[mode], lambda line: None), *more_on_class_path)
    )
    config = folder / "server.properties"
    outer = f"{outer_host}:{advertised['OUTER']}"
    given = {**_broker(folder, ports, advertised), **_KINDS[mode](ports), **(properties or {})}
    given["advertised.listeners"] = given["advertised.listeners"].replace(
        f"OUTER://{HOST}:{advertised['OUTER']}", f"OUTER://{outer}"
    )
    config.write_text(properties_text(given), encoding="ascii")
    inner, _, login = (f"{HOST}:{port}" for port in advertised.values())
    node = SingleNode(inner, outer, ports["OUTER"], login, f"{HOST}:{ports[_KEEPERS[mode]]}")
    inside = network.inside if network else ()
    with ExitStack() as stack:
        if mode is SandboxMode.KRAFT:
            format_with_users(runtime, config)
        else:
            zookeeper_config = folder / "zookeeper.properties"
            zookeeper_config.write_text(properties_text(_zookeeper(folder, ports)), encoding="ascii")
            stack.enter_context(
                running(runtime, zookeeper_config, folder / "zookeeper.log", main=ZOOKEEPER, inside=inside)
            )
        stack.enter_context(running(runtime, config, folder / "server.log", inside=inside))
        if network is not None:
            network.expose_port(ports["INTERNAL"], "forward", str(ports["INTERNAL"]))
        _wait(node.inner)
        yield node


def _wait(address: str) -> None:
    client = Librdkafka(address)

    def answers() -> bool:
        try:
            return bool(client.brokers(timeout_s=1.0))
        except KafkaException:
            return False

    wait_until(answers, START_S, "the broker responds")


def _broker(folder: Path, ports: Mapping[str, int], advertised: Mapping[str, int]) -> dict[str, str]:
    protocols = {**_PROTOCOLS, "CONTROLLER": "PLAINTEXT"}
    return {
        "listeners": _addresses({name: ports[name] for name in _PROTOCOLS}),
        "advertised.listeners": _addresses(advertised),
        "listener.security.protocol.map": ",".join(f"{name}:{kind}" for name, kind in protocols.items()),
        "inter.broker.listener.name": "INTERNAL",
        "log.dirs": str(folder / "data"),
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.login.plain.sasl.jaas.config": f'{PLAIN} user_alice="pa\\"ss word";',
        "log.cleaner.dedupe.buffer.size": "2097152",
        "log.initial.task.delay.ms": "100",
        "offsets.topic.replication.factor": "1",
        "offsets.topic.num.partitions": "1",
        "group.initial.rebalance.delay.ms": "0",
        "auto.create.topics.enable": "false",
    }


def _kraft(ports: Mapping[str, int]) -> dict[str, str]:
    controller = {"CONTROLLER": ports["CONTROLLER"]}
    return {
        "process.roles": "broker,controller",
        "node.id": "1",
        "controller.quorum.bootstrap.servers": f"{HOST}:{ports['CONTROLLER']}",
        "controller.listener.names": "CONTROLLER",
        "listeners": _addresses({**{name: ports[name] for name in _PROTOCOLS}, **controller}),
    }


def _zookeeper_mode(ports: Mapping[str, int]) -> dict[str, str]:
    return {
        "broker.id": "1",
        "zookeeper.connect": f"{HOST}:{ports['ZOOKEEPER']}",
        "zookeeper.connection.timeout.ms": "60000",
    }


_KINDS: Final = {SandboxMode.KRAFT: _kraft, SandboxMode.ZOOKEEPER: _zookeeper_mode}


def _zookeeper(folder: Path, ports: Mapping[str, int]) -> dict[str, str]:
    return {
        "dataDir": str(folder / "zookeeper"),
        "clientPort": str(ports["ZOOKEEPER"]),
        "clientPortAddress": HOST,
        "tickTime": "500",
        "admin.enableServer": "false",
    }


def _addresses(ports: Mapping[str, int]) -> str:
    return ",".join(f"{name}://{HOST}:{port}" for name, port in ports.items())
