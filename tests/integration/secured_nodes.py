"""Real nodes with no PLAINTEXT listener. Unlike a sandbox's nodes, they also authenticate to each other."""

import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime, java_command, server_environment
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from tests.integration import secured_zookeeper as zookeeper
from tests.integration.security_node import CERTIFICATES, PLAIN, START_S, running
from tests.support.clients.independent import wait_until
from tests.support.sample_files import PASSWORD

CLUSTER_ID: Final = "MkU3OEVBNTcwNTJENDM2Qg"
CA: Final = CERTIFICATES / "authority.pem"
_BROKER_LOGIN: Final = "listener.name.internal.plain.sasl.jaas.config"


@dataclass(frozen=True)
class SecuredNode:
    """A node's file and addresses. `coordinator` is its controller or ZooKeeper server."""

    config: Path
    sasl: str
    tls: str
    coordinator: str

    def librdkafka_settings(self) -> dict[str, str]:
        login = {"sasl.mechanism": "PLAIN", "sasl.username": "admin", "sasl.password": PASSWORD}
        return {
            "bootstrap.servers": self.sasl,
            "security.protocol": "SASL_PLAINTEXT",
            "log_level": "0",
            **login,
        }

    def topics(self) -> set[str] | None:
        """Return the topics that librdkafka sees, or None if the node is not up."""
        try:
            metadata = AdminClient(self.librdkafka_settings()).list_topics(timeout=5)
        except KafkaException:
            return None
        return set(metadata.topics) if metadata.brokers else None


def _login(user: str, password: str) -> str:
    return f'{PLAIN} username="{user}" password="{password}" user_{user}="{password}";'


def _new_node(directory: Path, coordinator: str = "") -> SecuredNode:
    sasl, tls, own = (f"{HOST}:{port}" for port in claim_ports(directory, 3))
    return SecuredNode(directory / "server.properties", sasl, tls, coordinator or own)


def _broker_settings(node: SecuredNode) -> dict[str, str]:
    return {
        "listeners": f"TLS://{node.tls},INTERNAL://{node.sasl}",
        "listener.security.protocol.map": "INTERNAL:SASL_PLAINTEXT,TLS:SSL,CONTROLLER:SASL_SSL",
        "inter.broker.listener.name": "INTERNAL",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": str(CERTIFICATES / "server.pem"),
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": str(CA),
        "log.dirs": str(node.config.with_name("data")),
        "log.cleaner.dedupe.buffer.size": "2097152",
        "offsets.topic.replication.factor": "1",
    }


def _kraft_settings(node: SecuredNode) -> dict[str, str]:
    return _broker_settings(node) | {
        "controller.quorum.voters": f"1@{node.coordinator}",
        "controller.listener.names": "CONTROLLER",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": _login("voter", "another secret"),
    }


@contextmanager
def combined_node(directory: Path) -> Iterator[SecuredNode]:
    """Run a broker and controller whose inter-broker password comes from a config provider."""
    node = _new_node(directory)
    (directory / "secrets").write_text(f"password={PASSWORD}\n")
    settings = _kraft_settings(node) | {
        "process.roles": "broker,controller",
        "node.id": "1",
        "config.providers": "vault",
        "config.providers.vault.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
        _BROKER_LOGIN: _login("admin", f"${{vault:{directory}/secrets:password}}"),
    }
    settings["listeners"] += f",CONTROLLER://{node.coordinator}"
    with _run(SandboxMode.KRAFT, node, settings):
        yield node


@contextmanager
def kraft_broker(directory: Path, controller: str) -> Iterator[SecuredNode]:
    """Run a broker whose inter-broker password is in a JAAS file."""
    node = _new_node(directory, controller)
    jaas = f"KafkaServer {{ {_login('other', 'unused')} }};\ninternal.KafkaServer {{ {_login('admin', PASSWORD)} }};"
    with _run(
        SandboxMode.KRAFT, node, _kraft_settings(node) | {"process.roles": "broker", "node.id": "2"}, jaas
    ):
        yield node


@contextmanager
def zookeeper_broker(directory: Path) -> Iterator[SecuredNode]:
    """Run a broker that uses mutual TLS between brokers, and a ZooKeeper that requires mutual TLS and SASL."""
    (directory / "zookeeper").mkdir()
    server = zookeeper.Server(directory / "zookeeper", {"sessionRequireClientSASLAuth": "true"})
    node = _new_node(directory, f"{HOST}:{server.tls_port}/kafka")
    settings = _broker_settings(node) | {
        "broker.id": "1",
        "inter.broker.listener.name": "TLS",
        "listener.name.tls.ssl.client.auth": "required",
        _BROKER_LOGIN: _login("admin", PASSWORD),
        "zookeeper.connect": node.coordinator,
        "zookeeper.connection.timeout.ms": "60000",
        "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
        **dict(line.split("=", 1) for line in zookeeper.TLS.splitlines()),
    }
    jaas = f'Client {{ {PLAIN} username="ops" password="{zookeeper.PASSWORD}"; }};'
    with server.start() as process:
        try:
            with _run(SandboxMode.ZOOKEEPER, node, settings, jaas):
                yield node
        finally:
            process.kill()


@contextmanager
def _run(mode: SandboxMode, node: SecuredNode, settings: Mapping[str, str], jaas: str = "") -> Iterator[None]:
    node.config.write_text(properties_text(settings))
    runtime = Runtime(find_java(), mode, class_path(RELEASES[mode], lambda line: None))
    prefix = []
    if jaas:
        jaas_file = node.config.with_name("kafka_server_jaas.conf")
        jaas_file.write_text(jaas)
        prefix = ["env", f"JAVA_TOOL_OPTIONS=-Djava.security.auth.login.config={jaas_file}"]
    if mode is SandboxMode.KRAFT:
        tool = ["kafka.tools.StorageTool", "format", f"--config={node.config}", f"--cluster-id={CLUSTER_ID}"]
        subprocess.run(
            [*java_command(runtime), *tool],
            env=server_environment(),
            timeout=START_S,
            check=True,
            stdout=subprocess.DEVNULL,
        )
    log = node.config.with_name("server.log")
    with running(runtime, node.config, log, inside=prefix) as server:
        wait_until(
            lambda: server.poll() is not None or node.topics() is not None, START_S, "the broker responds"
        )
        assert server.poll() is None, log.read_text()[-3000:]
        yield
