"""Failed connections: whose fault they are, which are retried, and which are logged."""

import asyncio
import logging
import sys
from contextlib import suppress
from dataclasses import replace

import pytest

from ktui.adapters.client.authentication.security import (
    PLAINTEXT,
    Mechanism,
    PasswordLogin,
    Security,
    SecurityProtocol,
)
from ktui.adapters.client.connections.attempt import ConnectAttempt
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.tunnels.command import CommandTunnel
from ktui.adapters.client.tunnels.proxies import SocksProxy
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConnectError
from ktui.adapters.common.secret import Secret
from ktui.adapters.live.advice import with_advice
from ktui.adapters.polling.each_controller import is_node_responding
from tests.adapters.client.connections.stub import Stub, running, tcp_server
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S

SASL_HANDSHAKE = 17


class LimitedStub(Stub):
    """A node that accepts and then closes its first connections, as a broker does at a connection limit."""

    rejections = 0

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self.connections < self.rejections:
            self.connections += 1
        else:
            await super()._serve(reader, writer)


def unused_address() -> Address:
    return parse_addresses(closed_port(), "test")[0]


async def failure(address: Address, security: Security = PLAINTEXT) -> ConnectError:
    with pytest.raises(ConnectError) as caught:
        await ConnectionOpener(security).open(address, timeout_s=PROCESS_PATIENCE_S)
    return caught.value


async def test_broker_state_is_unknown_if_the_socks_proxy_is_unreachable() -> None:
    via = SocksProxy("the proxy", unused_address(), None)
    error = await failure(unused_address(), replace(PLAINTEXT, via=via))
    assert (error.is_refused, error.kind.is_authentication, is_node_responding(error)) == (False, False, None)


async def test_broker_counts_as_down_if_the_socks_proxy_reports_connection_refused() -> None:
    async def refuse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(3)
        writer.write(b"\x05\x00")
        await reader.readexactly(10)
        writer.write(b"\x05\x05\x00\x01" + bytes(6))

    async with tcp_server(refuse) as proxy:
        error = await failure(unused_address(), replace(PLAINTEXT, via=SocksProxy("the proxy", proxy, None)))
    assert (error.is_refused, is_node_responding(error)) == (True, False)


@pytest.mark.slow
@pytest.mark.parametrize(("port", "is_refused"), [("{port}", True), ("22", False)])
async def test_refused_connection_to_the_ssh_port_of_a_tunnel_is_not_blamed_on_the_broker(
    port: str, is_refused: bool
) -> None:
    script = f"raise SystemExit('connect to {{host}} port {port}: Connection refused')"
    via = CommandTunnel(f'{sys.executable} -S -c "{script}" {{port}}')
    assert (await failure(unused_address(), replace(PLAINTEXT, via=via))).is_refused is is_refused


@pytest.mark.slow
async def test_each_kind_of_proxy_or_tunnel_failure_gets_specific_advice() -> None:
    tunnels = [
        SocksProxy("the proxy", unused_address(), None),
        CommandTunnel("/nonexistent/relay {host} {port}"),
        CommandTunnel(f'{sys.executable} -S -c "raise SystemExit(3)" {{host}} {{port}}'),
    ]
    for via, advice in zip(tunnels, ("--via proxy", "install the missing", "--via command"), strict=True):
        error = await failure(unused_address(), replace(PLAINTEXT, via=via))
        assert advice in with_advice(ConnectError(error.address, error.step, "reworded", error.kind))
        assert is_node_responding(error) is None


@pytest.mark.slow
async def test_connection_is_retried_if_the_broker_closes_it_immediately() -> None:
    stub = LimitedStub()
    stub.rejections = 2
    async with running(stub):
        (await ConnectionOpener(PLAINTEXT).open(stub.address, timeout_s=PROCESS_PATIENCE_S)).abort()
    assert stub.connections == 3


@pytest.mark.slow
@pytest.mark.parametrize("protocol", [SecurityProtocol.PLAINTEXT, SecurityProtocol.SSL])
async def test_error_mentions_max_connections_per_ip_after_three_immediate_disconnects(
    protocol: SecurityProtocol,
) -> None:
    stub = LimitedStub()
    stub.rejections = 99
    async with running(stub):
        error = await failure(stub.address, Security(protocol))
    assert stub.connections == 3
    assert "max.connections.per.ip" in with_advice(error)


async def test_a_connection_closed_during_authentication_is_not_retried() -> None:
    stub = Stub(versions={SASL_HANDSHAKE: (0, 1)}, closes_at=SASL_HANDSHAKE)
    login = PasswordLogin(Mechanism.PLAIN, "alice", Secret("wrong"))
    async with running(stub):
        await failure(stub.address, Security(SecurityProtocol.SASL_PLAINTEXT, login=login))
    assert (stub.connections, stub.keys()) == (1, [SASL_HANDSHAKE])


@pytest.mark.slow
async def test_connection_attempts_are_logged_only_when_a_node_goes_down_or_comes_back(
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.INFO, "ktui.adapters.client.connections.attempt")
    stub = Stub()
    network = NetworkMeter()
    opener = ConnectionOpener(PLAINTEXT)

    async def connect_three_times() -> None:
        for _ in range(3):
            attempt = ConnectAttempt(stub.address, network, connect)
            with suppress(ConnectError):
                await attempt.wait(asyncio.get_running_loop().time() + PROCESS_PATIENCE_S)

    async def connect():
        connection = await opener.open(stub.address, timeout_s=PROCESS_PATIENCE_S)
        connection.abort()
        return connection

    async with running(stub):
        for change in (stub.stop, stub.restart, stub.stop):
            await connect_three_times()
            await change()
        await connect_three_times()
    assert ["refused" in message for message in caplog.messages] == [True, False, True]
