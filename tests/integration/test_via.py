"""A cluster in its own network, with names that resolve only there, reached by SSH, a proxy or a command."""

import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import psutil
import pytest
from confluent_kafka import Consumer, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.security.authority import CertificateAuthority, CertificateSpec
from ktui.adapters.sandbox.spec import SandboxMode
from ktui.tui.actions.screens import SCREENS
from ktui.tui.resources import topics
from ktui.tui.resources.brokers import BROKER
from ktui.tui.resources.groups import GROUP as GROUP_NAME
from tests.integration.command_bar import type_into_bar
from tests.integration.single_node import SingleNode, single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.network import remote_network, sshd
from tests.support.network.proxies import RELAY, Socks
from tests.support.network.remote_network import RemoteNetwork
from tests.support.network.sshd import NAMES, Sshd
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import ROOT, Terminal, ktui
from tests.support.tails import TrackingProducer

pytestmark = pytest.mark.integration

KRAFT: Final = pytest.mark.kraft
EXTENDED: Final = pytest.mark.extended
WAYS: Final = pytest.mark.parametrize(
    ("by_ssh", "far"),
    [
        pytest.param(SandboxMode.KRAFT, "ssh", marks=KRAFT),
        pytest.param(SandboxMode.KRAFT, "socks5", marks=[KRAFT, EXTENDED]),
        pytest.param(SandboxMode.KRAFT, "command", marks=[KRAFT, EXTENDED]),
        pytest.param(SandboxMode.ZOOKEEPER, "ssh", marks=[pytest.mark.zookeeper, EXTENDED]),
    ],
    indirect=True,
    scope="module",
)
BY_SSH: Final = pytest.mark.parametrize(
    "by_ssh", [pytest.param(SandboxMode.KRAFT, marks=KRAFT)], indirect=True, scope="module"
)
RECORDS: Final = 20_000
TOPIC: Final = "orders"
GROUP: Final = "billing"
TAIL: Final = next(screen.argument for screen in SCREENS if screen.name == "tail")
ARGUMENTS: Final = {
    topics.TOPIC: TOPIC, topics.TOPICS: TOPIC, TAIL: TOPIC, GROUP_NAME: GROUP, BROKER: "1",
}  # fmt: skip
ERROR_PHRASES: Final = (
    "cannot reach",
    "cannot connect",
    "no response",
    "no response",
    "not respond",
    "does not resolve",
    "refused",
    "was closed",
    "ssh",
    "SSH",
    "connect:",
)
MUTUAL_TLS: Final = """
security.protocol=SSL
ssl.truststore.type=PEM
ssl.truststore.location={folder}/authority.pem
ssl.keystore.type=PEM
ssl.keystore.location={folder}/client.pem
"""


@dataclass(frozen=True)
class RemoteCluster:
    """The cluster and the route to it. The broker requires mTLS, and its certificate has its remote name."""

    network: RemoteNetwork
    gate: Sshd
    node: SingleNode
    words: tuple[str, ...]
    via: str

    @property
    def env(self) -> dict[str, str]:
        return {**os.environ, "PATH": self.gate.path, "PYTHONPATH": f"{ROOT}/src:{ROOT}"}

    def command(self, *words: str) -> list[str]:
        return ktui(*words, *self.words, "--via", self.via)

    def run(self, *words: str, typed: str = "") -> str:
        done = subprocess.run(
            self.command(*words),
            env=self.env, input=typed, capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=False,
        )  # fmt: skip
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def console(self) -> Terminal:
        return Terminal(self.command(), env=self.env, columns=120, rows=40)


def tls_of_broker(folder: Path) -> dict[str, str]:
    """Write the certificates to `folder`, and return the broker's TLS properties."""
    authority = CertificateAuthority(folder)
    authority.create()
    authority.issue(CertificateSpec("broker", "broker", hosts=[f"DNS:{NAMES[0]}"]))
    authority.issue(CertificateSpec("client", "client"))
    protocols = "INTERNAL:PLAINTEXT,OUTER:SSL,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"
    return {
        "listener.security.protocol.map": protocols,
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": str(folder / "broker.pem"),
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": str(folder / "authority.pem"),
        "ssl.client.auth": "required",
    }


@pytest.fixture(scope="module")
def by_ssh(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[RemoteCluster]:
    if (reason := remote_network.skip_reason() or sshd.skip_reason()) is not None:
        pytest.skip(reason)
    mode = request.param
    folder = tmp_path_factory.mktemp("far")
    tls = tls_of_broker(folder / "tls")
    config = folder / "client.properties"
    config.write_text(MUTUAL_TLS.format(folder=folder / "tls"))
    with ExitStack() as stack:
        network = stack.enter_context(RemoteNetwork(folder, NAMES))
        gate = stack.enter_context(Sshd(tmp_path_factory.mktemp("gate"), network))
        node = stack.enter_context(single_node(mode, folder, tls, outer_host=NAMES[0], network=network))
        words = ["-b", node.outer, "-c", str(config)]
        if mode is SandboxMode.ZOOKEEPER:
            words += ["-z", node.zookeeper_address.replace("127.0.0.1", NAMES[1])]
        yield RemoteCluster(network, gate, node, tuple(words), gate.via)


@pytest.fixture(scope="module")
def far(request: pytest.FixtureRequest, by_ssh: RemoteCluster) -> RemoteCluster:
    network = by_ssh.network
    if request.param == "command":
        relay = f"{sys.executable} {ROOT}/tests/support/network/relay.py {{host}} {{port}}"
        return replace(by_ssh, via=f"{' '.join(network.inside)} {relay}")
    if request.param == "socks5":
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        network.expose_port(port, "socks")
        return replace(by_ssh, via=f"socks5://127.0.0.1:{port}")
    return by_ssh


@BY_SSH
def test_remote_cluster_is_unreachable_without_a_tunnel(by_ssh: RemoteCluster) -> None:
    for name in NAMES:
        with pytest.raises(socket.gaierror):
            socket.getaddrinfo(name, 1)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", by_ssh.node.outer_port))


@pytest.mark.extended
@WAYS
def test_every_screen_opens_without_an_error_through_a_tunnel(far: RemoteCluster) -> None:
    client = Librdkafka(far.node.inner)
    if not client.topic(TOPIC):
        client.create(TOPIC, 1)
        member = Consumer({"bootstrap.servers": far.node.inner, "group.id": GROUP})
        member.commit(offsets=[TopicPartition(TOPIC, 0, 0)], asynchronous=False)
        member.close()
    with far.console() as console:
        console.wait_for("● OK")
        for screen in SCREENS:
            if not screen.help:
                continue
            type_into_bar(console, ":", f"{screen.name} {ARGUMENTS.get(screen.argument, '')}".rstrip())
            console.wait_quiet(0.3)
            assert console.shows("● OK"), console.screen()
            assert not [word for word in ERROR_PHRASES if word in console.screen()], console.screen()


@pytest.mark.extended
@WAYS
def test_records_are_produced_and_tailed_through_a_tunnel(
    far: RemoteCluster, request: pytest.FixtureRequest
) -> None:
    """A following tail loses no record."""
    topic = f"records-{request.node.callspec.indices['far']}"  # "ssh" in the name would look like an error
    far.run("topic", "create", topic, "--partitions", "3")
    far.run("produce", topic, typed="one\ntwo\n")
    command = far.command("tail", topic, "-f", "--json", "--max", str(RECORDS + 2), "--from", "earliest")
    with subprocess.Popen(command, env=far.env, stdout=subprocess.PIPE, text=True) as tail:
        pen = TrackingProducer(far.node.inner, topic)
        for number in range(RECORDS):
            pen.write(b"%d" % number, b"x" * 500)
        pen.flush()
        out, _ = tail.communicate(timeout=SERVER_PATIENCE_S)
    records = [json.loads(line) for line in out.splitlines()]
    assert {record["value"] for record in records if record["key"] is None} == {"one", "two"}
    assert {record["key"] for record in records} - {None} == set(map(str, range(RECORDS)))


@WAYS
def test_doctor_reaches_a_tunnelled_broker_by_its_advertised_name(far: RemoteCluster) -> None:
    assert f"broker 1   {far.node.outer}: connect ok, TLS ok, protocol ok" in far.run("doctor")
    assert "1 of 1 up" in far.run("status")


def is_ssh_master(process: psutil.Process) -> bool:
    try:
        return "-M" in process.cmdline()
    except psutil.NoSuchProcess:  # A control command exits within milliseconds.
        return False


@pytest.mark.extended
@BY_SSH
def test_console_reconnects_after_an_ssh_outage(by_ssh: RemoteCluster) -> None:
    """Also check that a killed console leaves no ssh process behind."""
    with by_ssh.console() as console:
        console.wait_for("● OK")
        by_ssh.gate.end()
        console.wait_for("cannot open an SSH connection to 127.0.0.1: Connection refused")
        console.wait_for("Broker unreachable")  # Another poll can show the error before the verdict changes.
        by_ssh.gate.start()
        console.wait_for("● OK")
        children = psutil.Process(console.pid).children(recursive=True)
        assert any(map(is_ssh_master, children))
        console.signal(signal.SIGKILL)
        wait_until(
            lambda: not any(child.is_running() for child in children), SERVER_PATIENCE_S, "all have ended"
        )


@pytest.mark.zookeeper
def test_zookeeper_host_name_is_resolved_by_the_proxy_instead_of_locally(cluster: Sandbox) -> None:
    assert cluster.zookeeper is not None
    keeper = cluster.zookeeper.replace("127.0.0.1", "keeper.invalid")
    with Socks() as proxy:
        for via in (f"socks5://{proxy.address}", RELAY):
            done = subprocess.run(
                ktui("status", "-z", keeper, "--via", via),
                env={**os.environ, "PYTHONPATH": f"{ROOT}/src"}, capture_output=True, text=True, check=False,
            )  # fmt: skip
            assert "3 of 3 up" in done.stdout, done.stderr
        assert "keeper.invalid" in {host for host, _ in proxy.received}
