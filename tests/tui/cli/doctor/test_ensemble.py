"""`ktui doctor` names the servers of a working ensemble that do not serve."""

from unittest.mock import AsyncMock, Mock

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper.connection import server_status
from ktui.tui.cli.doctor.command import _check_zookeeper


async def test_dead_server_gets_a_warning_but_one_that_forbids_srvr_does_not(monkeypatch):
    servers = [
        server_status.ServerStatus(Address("127.0.0.1", port), is_serving, "")
        for port, is_serving in ((2181, True), (2182, False), (2183, None))
    ]
    monkeypatch.setattr(
        "ktui.tui.cli.doctor.command.look_up_cluster", AsyncMock(return_value=Mock(brokers=()))
    )
    monkeypatch.setattr("ktui.tui.cli.doctor.command.read_server_statuses", AsyncMock(return_value=servers))
    connect_string = ",".join(str(server.address) for server in servers)
    lines = []

    await _check_zookeeper(ConnectionConfig(zookeeper=connect_string), connect_string, lines.append)

    assert ["127.0.0.1:2182" in line for line in lines if "warning" in line] == [True]
