"""The check of a port that its server does not notice."""

import socket
import sys
from contextlib import suppress

import pytest

from ktui.adapters.client.tunnels.command import CommandTunnel
from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper.configs.discovery import probe_tls_ports
from ktui.adapters.zookeeper.configs.route import Cause
from ktui.adapters.zookeeper.connection import port_check
from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
from ktui.adapters.zookeeper.connection.port_check import check_port
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S

CHECKS = 20


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can delay the last ACK of a handshake")
def test_server_accepts_no_connection_from_a_check():
    accepted = 0
    with socket.create_server(("127.0.0.1", 0), backlog=CHECKS) as server:
        server.setblocking(False)
        for _ in range(CHECKS):
            check_port(Address(*server.getsockname()), None)
            with suppress(BlockingIOError):
                server.accept()[0].close()
                accepted += 1
    assert accepted <= 1  # The kernel sends the ACK after all if this process stalls.


def test_closed_port_refuses_the_check():
    host, _, port = closed_port().partition(":")
    with pytest.raises(ConnectionRefusedError):
        check_port(Address(host, int(port)), None)


@pytest.mark.real_time
@pytest.mark.parametrize(
    ("script", "wait_s", "expected"),
    [
        ("exit 1", PROCESS_PATIENCE_S, Cause.REFUSED),
        ("echo $0 port $1: Connection refused >&2; exit 255", PROCESS_PATIENCE_S, Cause.REFUSED),
        ("echo Host key verification failed >&2; exit 255", PROCESS_PATIENCE_S, Cause.BLOCKED),
        ("exit 0", PROCESS_PATIENCE_S, Cause.AUTHENTICATION),
        ("cat", 0.05, Cause.AUTHENTICATION),
    ],
)
async def test_relay_shows_whether_a_tls_server_is_running(script, wait_s, expected, monkeypatch):
    monkeypatch.setattr(port_check, "_RELAY_WAIT_S", wait_s)
    config = ZkConfig(via=CommandTunnel(f"sh -c '{script}' {{host}} {{port}}"))
    ensemble = parse_ensemble(closed_port(), "zookeeper.connect")
    assert (await probe_tls_ports(ensemble, config, PROCESS_PATIENCE_S, was_reached=True)).cause is expected


@pytest.mark.slow
@pytest.mark.real_time
async def test_wait_for_a_relay_is_not_mistaken_for_a_firewall(monkeypatch):
    monkeypatch.setattr(port_check, "_RELAY_WAIT_S", 0.7)
    tunnel = CommandTunnel("relay {host} {port}")
    near, far = socket.socketpair()
    monkeypatch.setattr(tunnel, "_open", lambda *_: near)
    ensemble = parse_ensemble(closed_port(), "zookeeper.connect")
    with far:
        failure = await probe_tls_ports(ensemble, ZkConfig(via=tunnel), 0.4, was_reached=True)
    assert failure.cause is Cause.AUTHENTICATION
