"""One real node with a listener for each security protocol."""

import asyncio
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, ConnectError
from ktui.adapters.sandbox.launch import Runtime, java_command, server_command, server_environment
from ktui.adapters.sandbox.spec import HOST, Role
from ktui.adapters.sandbox.state import Node as SandboxNode

CERTIFICATES = Path(__file__).parents[1] / "support" / "certificates"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
SESSION_MS = 1_000
START_S = 180


@dataclass(frozen=True)
class Node:
    """The addresses of a node's listeners."""

    ports: Mapping[str, int]

    def pool(self, listener: str, properties: str) -> BrokerPool:
        return BrokerPool(
            [Address(HOST, self.ports[listener])], parse_security(properties, "client.properties")
        )


def server_properties(folder: Path, ports: Mapping[str, int]) -> dict[str, str]:
    return {
        "process.roles": "broker,controller",
        "node.id": "1",
        "controller.quorum.bootstrap.servers": f"{HOST}:{ports['CONTROLLER']}",
        "controller.listener.names": "CONTROLLER",
        "listeners": ",".join(f"{name}://{HOST}:{port}" for name, port in ports.items()),
        "listener.security.protocol.map": ",".join(f"{name}:{name}" for name in ports).replace(
            "CONTROLLER:CONTROLLER", "CONTROLLER:PLAINTEXT"
        ),
        "inter.broker.listener.name": "PLAINTEXT",
        "log.dirs": str(folder / "data"),
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": f'{PLAIN} user_alice="pa\\"ss word";',
        "listener.name.sasl_plaintext.plain.connections.max.reauth.ms": str(SESSION_MS),
        "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": f"{SCRAM};",
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": f"{SCRAM};",
        "listener.name.ssl.ssl.client.auth": "required",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": str(CERTIFICATES / "server.pem"),
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": str(CERTIFICATES / "authority.pem"),
        "log.cleaner.dedupe.buffer.size": "2097152",
        "offsets.topic.replication.factor": "1",
        "auto.create.topics.enable": "false",
    }


def class_archive_flags(runtime: Runtime) -> list[str]:
    """Return the flags that reuse the classes that a sandbox broker has cached, which halves Java's start-up time."""
    broker = SandboxNode(name="broker-1", role=Role.BROKER, id=1, port=0)
    return [
        flag for flag in server_command(runtime, Path(), broker) if flag.startswith("-XX:SharedArchiveFile")
    ]


def format_with_users(runtime: Runtime, config: Path) -> None:
    users = [
        "--add-scram=SCRAM-SHA-256=[name=bob,password=bobs-256]",
        "--add-scram=SCRAM-SHA-512=[name=bob,password=bobs-512]",
    ]
    tool = ["kafka.tools.StorageTool", "format", "--standalone", f"--config={config}", *users]
    command = [
        *java_command(runtime, *class_archive_flags(runtime)),
        *tool,
        "--cluster-id=MkU3OEVBNTcwNTJENDM2Qg",
    ]
    done = subprocess.run(
        command, env=server_environment(), capture_output=True, text=True, timeout=START_S, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


@contextmanager
def running(
    runtime: Runtime, config: Path, log: Path, *, main: str = "kafka.Kafka", inside: Sequence[str] = ()
) -> Iterator[subprocess.Popen[bytes]]:
    """Run a server. `inside` is the prefix that runs a command in another network."""
    command = [*inside, *java_command(runtime, "-Xmx192m", *class_archive_flags(runtime)), main, str(config)]
    with log.open("wb") as output:
        server = subprocess.Popen(
            command, env=server_environment(), stdin=subprocess.DEVNULL, stdout=output, stderr=output
        )
        try:
            yield server
        finally:
            server.kill()
            server.wait()


async def wait_until_responding(node: Node, server: subprocess.Popen[bytes]) -> None:
    pool = node.pool("PLAINTEXT", "")
    last: AdapterError | None = None
    started = time.monotonic()
    while server.poll() is None and time.monotonic() - started < START_S:
        try:
            await request_metadata(pool)
            await pool.close()
            return
        except AdapterError as error:
            last = error
            await asyncio.sleep(0.1)
    pytest.fail(f"the node does not respond: {last}")


async def request_metadata(pool: BrokerPool) -> None:
    """Send a request that requires completed authentication."""
    assert (await fetch_metadata(pool.bootstrap_link(Lane.READ, timeout_s=30), ())).data


async def refusal(pool: BrokerPool) -> ConnectError:
    try:
        with pytest.raises(ConnectError) as caught:
            await request_metadata(pool)
    finally:
        await pool.close()
    return caught.value


def login(mechanism: str, module: str, user: str, password: str) -> str:
    return (
        f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n"
        f'sasl.jaas.config={module} username="{user}" password="{password}";\n'
    )


# A properties file doubles each backslash, and the value that Java reads has one before the quote.
ALICE = login("PLAIN", PLAIN, "alice", 'pa\\\\"ss word')
