"""Which inactive brokers count as hung, from the outcome of ktui's attempts to connect."""

import socket
from collections.abc import Sequence

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.network_meter import NodeMeter
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.model import HUNG, Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.polling import missed_updates
from ktui.adapters.polling.hung_brokers import report_hung_brokers
from ktui.adapters.polling.poller import PollState
from tests.adapters.polling.poll_states import EmittedEvents

IGNORED = (ConnectStep.PROTOCOL, FailureKind.TIMEOUT)
NO_HOST = (ConnectStep.CONNECT, FailureKind.TIMEOUT)


@pytest.mark.parametrize(
    ("failures", "is_hung"),
    [
        pytest.param([(ConnectStep.TLS, FailureKind.TIMEOUT)], True, id="tls"),
        pytest.param([NO_HOST], False, id="host-down"),
        pytest.param([(ConnectStep.PROTOCOL, FailureKind.CLOSED)], False, id="proxy-without-backend"),
        pytest.param([IGNORED, NO_HOST], True, id="listen-queue-full"),
        pytest.param([IGNORED, (ConnectStep.CONNECT, FailureKind.REFUSED)], False, id="then-killed"),
    ],
)
async def test_node_is_hung_from_an_ignored_connection_until_it_responds_or_refuses(
    failures: Sequence[tuple[ConnectStep, FailureKind]], is_hung: bool
) -> None:
    node = NodeMeter()
    for step, kind in failures:
        node.record_connect_error(ConnectError("host:1", step, "failed", kind))
    assert node.is_hung is is_hung
    node.record_response()
    assert not node.is_hung


@pytest.mark.parametrize(
    ("listens", "is_address_known", "suspects", "expected"),
    [
        pytest.param(True, True, (2, 3), ["broker 3"], id="hung"),
        pytest.param(False, True, (3,), [], id="killed"),
        pytest.param(True, False, (3,), ["broker 3"], id="bootstrap-address"),
        pytest.param(True, False, (2, 3), [], id="either-broker"),
    ],
)
async def test_inactive_broker_is_hung_if_its_address_accepts_connections_and_never_responds(
    listens: bool,
    is_address_known: bool,
    suspects: Sequence[int],
    expected: list[str],
) -> None:
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if listens:
            server.listen()
        address = Address(*server.getsockname())
        target = ConnectionConfig(bootstrap_servers=(address,))
        pool = BrokerPool((address,))
        try:
            pool.learn({3: address} if is_address_known else {})
            await missed_updates.read_view(pool, address, timeout_s=0.3)
        finally:
            await pool.close()
    state = PollState(target, pool, pool, EmittedEvents(), Mode.ZOOKEEPER)

    report_hung_brokers(state, suspects, ())
    assert state.fault_locations(HUNG) == expected
    report_hung_brokers(state, (), (address,))
    assert not state.fault_locations(HUNG)
