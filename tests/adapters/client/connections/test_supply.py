import asyncio
from typing import NoReturn

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.supply import ConnectionSupply, ConnectPolicy
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import ReconnectBackoff
from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind


async def test_acquiring_a_connection_after_the_deadline_raises_the_error_of_the_last_attempt() -> None:
    address = Address("127.0.0.1", 9092)
    back_off = ReconnectBackoff(lambda: 0.0)
    silence = ConnectError(str(address), ConnectStep.TLS, "no response within 10 s", FailureKind.TIMEOUT)

    async def hang(address: Address, timeout_s: float) -> NoReturn:
        raise silence

    supply = ConnectionSupply(address, hang, back_off, ConnectPolicy(), idle_s=60)
    now = asyncio.get_running_loop().time()
    with pytest.raises(ConnectError):
        await supply.acquire(Lane.READ, now + 10, is_urgent=True)
    with pytest.raises(ConnectError) as caught:
        await supply.acquire(Lane.READ, now, is_urgent=True)
    assert (caught.value.step, caught.value.kind) == (ConnectStep.TLS, FailureKind.TIMEOUT)
