"""A real ZooKeeper that requires authentication or TLS."""

import asyncio
import json
import subprocess
import time
from pathlib import Path
from typing import Final

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime, _logging_flags, java_command, server_environment
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.nodes.readiness import is_zookeeper_ready
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
from ktui.adapters.zookeeper.source import ZooKeeperSource
from tests.support.clients.raw_zookeeper import RawZooKeeper, state
from tests.support.observed_source import ObservedSource
from tests.support.zk_config_files import read_zk_text

CERTIFICATES: Final = Path(__file__).parents[1] / "support" / "certificates"
START_S: Final = 60.0
MODULE: Final = "org.apache.zookeeper.server.auth.DigestLoginModule required"
PASSWORD: Final = "pa ss}"
DIGEST: Final = "zookeeper.auth=digest:ann:s3cret\n"
TLS: Final = (
    "zookeeper.ssl.client.enable=true\n"
    f"zookeeper.ssl.truststore.location={CERTIFICATES / 'authority.pem'}\n"
    f"zookeeper.ssl.keystore.location={CERTIFICATES / 'client.pem'}\n"
)
HIDDEN: Final = ("/brokers/ids", "/brokers/topics", "/brokers/topics/orders")


def tls_settings(port: int) -> dict[str, str]:
    """Return the settings that give a ZooKeeper server a TLS port."""
    return {
        "secureClientPort": str(port),
        "secureClientPortAddress": HOST,
        "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
        "ssl.keyStore.location": str(CERTIFICATES / "server.pem"),
        "ssl.keyStore.type": "PEM",
        "ssl.trustStore.location": str(CERTIFICATES / "authority.pem"),
        "ssl.trustStore.type": "PEM",
    }


class Server:
    """A ZooKeeper server with a plaintext port and a TLS port."""

    def __init__(self, folder: Path, overrides: dict[str, str] | None = None) -> None:
        self.port, self.tls_port = claim_ports(folder, 2)
        settings = {
            "dataDir": str(folder / "data"),
            "clientPort": str(self.port),
            "clientPortAddress": HOST,
            "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "admin.enableServer": "false",
            "4lw.commands.whitelist": "*",
            **tls_settings(self.tls_port),
            **(overrides or {}),
        }
        self._config = folder / "zoo.cfg"
        jaas = folder / "jaas.conf"
        self._config.write_text(properties_text(settings), encoding="ascii")
        jaas.write_text(f'Server {{ {MODULE} user_ops="{PASSWORD}"; }};\n')
        self._log = folder / "server.log"
        runtime = Runtime(
            find_java(), SandboxMode.ZOOKEEPER, class_path(RELEASES[SandboxMode.ZOOKEEPER], lambda _: None)
        )
        flags = ("-Xmx96m", *_logging_flags(runtime.class_path), f"-Djava.security.auth.login.config={jaas}")
        self._command = [
            *java_command(runtime, *flags),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            str(self._config),
        ]

    def start(self) -> subprocess.Popen[bytes]:
        with self._log.open("wb") as log:
            process = subprocess.Popen(self._command, env=server_environment(), stdout=log, stderr=log)
        until = time.monotonic() + START_S
        while not is_zookeeper_ready(self.port):
            if time.monotonic() > until or process.poll() is not None:
                process.kill()
                pytest.fail(self._log.read_text(errors="replace")[-2000:])
            time.sleep(0.1)
        return process


def fill(port: int) -> None:
    """Write one broker and one topic. Most znodes are readable only by `ops` (SASL) and `ann` (digest)."""
    broker = {"version": 5, "endpoints": [f"PLAINTEXT://{HOST}:1"], "timestamp": "1", "host": HOST, "port": 1}
    with RawZooKeeper(port) as client:
        client.create([
            *((path, b"") for path in ("/cluster", "/brokers", "/brokers/ids", "/brokers/topics", "/admin")),
            *((path, b"") for path in ("/admin/delete_topics", "/config", "/config/topics", "/config/changes")),
            ("/config/brokers", b""),
            ("/cluster/id", json.dumps({"version": "1", "id": "st1C5ysiS-iZI1dMWpEtBg"}).encode()),
            ("/controller_epoch", b"1"),
            ("/controller", json.dumps({"version": 1, "brokerid": 1, "timestamp": "1"}).encode()),
            ("/brokers/ids/1", json.dumps(broker).encode()),
            ("/brokers/topics/orders", json.dumps({"version": 2, "partitions": {"0": [1]}}).encode()),
            ("/brokers/topics/orders/partitions", b""),
            ("/brokers/topics/orders/partitions/0", b""),
            ("/brokers/topics/orders/partitions/0/state", state(1, [1], 7)),
        ])  # fmt: skip
    writer = KazooClient(f"{HOST}:{port}")
    writer.start(START_S)
    acl = [make_acl("sasl", "ops", all=True), make_digest_acl("ann", "s3cret", all=True)]
    for path in HIDDEN:
        writer.set_acls(path, acl)
    writer.stop()
    writer.close()


async def run_source(
    server: Server, config: str, *, tls: bool = False, wants: str | None = None
) -> ObservedSource:
    """Run a source with these settings until it has loaded everything, or reports a fault with the wanted text."""
    observed = ObservedSource(f"{HOST}:{server.tls_port if tls else server.port}")
    ensemble = parse_ensemble(f"localhost:{server.tls_port if tls else server.port}", "-z")
    observed.source = ZooKeeperSource(ensemble, read_zk_text(config))
    running = asyncio.create_task(observed.source.run(observed.sink))
    try:
        await observed.until(
            lambda: (
                observed.is_complete and "orders" in observed.tables
                if wants is None
                else any(wants in reason for reason in observed.faults.values())
            ),
            30,
        )
    finally:
        running.cancel()
        await asyncio.wait([running])
    return observed
