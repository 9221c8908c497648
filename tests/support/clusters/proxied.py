"""Three brokers with Kafka's default timeouts behind HAProxy. The controllers refuse ktui, as behind a firewall."""

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.listeners import DIRECTORY, listener_ports
from ktui.adapters.sandbox.spec import HOST, Role, SandboxMode, SandboxSecurity, SandboxSpec
from ktui.adapters.sandbox.state import Node, SandboxState
from tests.integration.real import Real
from tests.support.clusters.factory import running_sandbox
from tests.support.live import target
from tests.support.network.haproxy import HaProxy, server_name
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.cluster import DEFAULT_TIMEOUTS
from tests.support.programs.commands import run_command

BROKERS: Final = (1, 2, 3)
ROUTES: Final = ("plain", "sni")
TOPIC: Final = "orders"
_INGRESS_PORT: Final = 443


@dataclass
class ProxiedCluster:
    real: Real
    """The cluster itself, with an independent client that bypasses the proxy."""
    proxy: HaProxy
    home: Path
    targets: dict[str, ConnectionConfig]

    @property
    def sandbox(self) -> Sandbox:
        return self.real.cluster

    def config(self, **targets: ConnectionConfig) -> str:
        """Return a `config.toml` with a profile for each of these targets, or else for each route."""
        lines = []
        for name, each in (targets or self.targets).items():
            lines += (
                f"[profiles.{name}]",
                f'bootstrap_servers = "{",".join(map(str, each.bootstrap_servers))}"',
            )
            lines += [f"command_config = {json.dumps(each.command_config)}"] if each.command_config else []
            lines += [f"[profiles.{name}.addresses]"]
            lines += (f'"{old}" = "{host}:{port}"' for old, (host, port) in each.places.items())
        return "\n".join(lines) + "\n"

    def ktui(self, through: ConnectionConfig, *words: str) -> subprocess.CompletedProcess[str]:
        (self.home / "ktui").mkdir(exist_ok=True)
        (self.home / "ktui" / "config.toml").write_text(self.config(proxied=through))
        return run_command(
            [sys.executable, "-m", "ktui", *words, "--profile", "proxied"],
            env={**self.real.env, "XDG_CONFIG_HOME": str(self.home)},
            input="",
            timeout=2 * SERVER_PATIENCE_S,
        )


@contextmanager
def proxied_cluster(mode: SandboxMode, home: Path) -> Iterator[ProxiedCluster]:
    """Run the cluster and the proxy. Each broker leads one partition of `TOPIC`."""
    spec = SandboxSpec(
        mode,
        home / "cluster",
        properties=DEFAULT_TIMEOUTS,
        security=SandboxSecurity.ALL,
        is_combined=mode is SandboxMode.KRAFT,
    )
    with _advertising_server_names(), running_sandbox(spec, has_faults=True) as sandbox:
        state = sandbox._require_state()
        nodes = state.nodes_with_role(Role.BROKER)
        tls_ports = {node.id: listener_ports(state, node)["TLS"] for node in nodes}
        real = Real.of(sandbox, home / "state")
        assignment = [[*BROKERS[first:], *BROKERS[:first]] for first in range(len(BROKERS))]
        real.client.create(TOPIC, assignment=assignment, settings={"min.insync.replicas": "2"})
        with HaProxy(home, {node.id: node.port for node in nodes}, tls_ports).running() as proxy:
            yield ProxiedCluster(real, proxy, home, _targets(nodes, proxy, home))


@contextmanager
def _advertising_server_names() -> Iterator[None]:
    """Have each broker's TLS listener advertise a host name, since clients send no SNI for an IP address."""
    overrides = SandboxState.overrides

    def with_server_name(state: SandboxState, node: Node) -> dict[str, str]:
        if node.role is not Role.BROKER:
            return dict(overrides(state, node))
        addresses = {name: f"{HOST}:{port}" for name, port in listener_ports(state, node).items()}
        addresses |= {"PLAINTEXT": f"{HOST}:{node.port}", "TLS": f"{server_name(node.id)}:{_INGRESS_PORT}"}
        listeners = ",".join(f"{name}://{address}" for name, address in addresses.items())
        return {**overrides(state, node), "advertised.listeners": listeners}

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SandboxState, "overrides", with_server_name)
        yield


def _targets(nodes: tuple[Node, ...], proxy: HaProxy, home: Path) -> dict[str, ConnectionConfig]:
    refusing = HOST, int(closed_port().rpartition(":")[2])
    firewall = {f"{HOST}:{node.controller_port}": refusing for node in nodes if node.controller_port}
    plain = {f"{HOST}:{node.port}": (HOST, proxy.ports[node.id]) for node in nodes}
    sni = {f"{server_name(node.id)}:{_INGRESS_PORT}": (HOST, proxy.sni_port) for node in nodes}
    (properties := home / "tls.properties").write_text(
        f"security.protocol=SSL\nssl.truststore.location={home / 'cluster' / DIRECTORY / 'authority.pem'}\n"
        "ssl.endpoint.identification.algorithm=\n"  # The sandbox's certificate covers only 127.0.0.1 and localhost.
    )
    return {
        "plain": replace(target(",".join(plain)), places=plain | firewall),
        "sni": replace(target(",".join(sni)), places=sni | firewall, command_config=str(properties)),
    }
