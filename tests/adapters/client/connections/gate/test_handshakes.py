"""A TLS client and a listener that closes the connection, as a plaintext controller does."""

import socket

import pytest

from ktui.adapters.client.authentication.security import Security, SecurityProtocol
from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectError, FailureKind
from tests.support.network.non_kafka_servers import LocalServer
from tests.support.patience import PATIENCE_S


@pytest.mark.slow
@pytest.mark.parametrize("node", ["discovered", "named", "broker"])
async def test_only_a_discovered_controller_is_spared_and_its_death_is_still_noticed(node: str) -> None:
    handshakes: list[bytes] = []

    def reject(connection: socket.socket) -> None:
        handshakes.extend(filter(None, [connection.recv(65_536)]))
        connection.close()

    async def attempt() -> tuple[FailureKind, bool]:
        handshakes.clear()
        with automatic(), pytest.raises(ConnectError) as failure:
            await pool.link(address, Lane.READ, timeout_s=PATIENCE_S, is_urgent=True).versions()
        return failure.value.kind, bool(handshakes)

    listener = socket.create_server(("127.0.0.1", 0))
    address = Address(*listener.getsockname())
    pool = BrokerPool([address] if node == "broker" else [], Security(SecurityProtocol.SSL))
    pool.gate.named_controllers = frozenset([address] if node == "named" else [])
    with LocalServer(reject, listener):
        assert await attempt() == (FailureKind.CLOSED, True)
        assert await attempt() == (FailureKind.CLOSED, node != "discovered")
        pool.retry_now()
        assert await attempt() == (FailureKind.CLOSED, True)
    assert await attempt() == (FailureKind.REFUSED, False)
    await pool.close()
