"""Nothing that was in flight during a switch from a stale broker counts as current."""

import asyncio

import pytest

from ktui.adapters.client.connections.endpoint import Endpoint
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.polling.poller import Poller
from ktui.adapters.polling.topics_first import TopicsFirst
from tests.adapters.polling.poll_states import state
from tests.support.patience import PATIENCE_S

STALE = Address("127.0.0.1", 1)
CURRENT = Address("127.0.0.1", 2)


@pytest.mark.parametrize("is_connecting", [True, False])
async def test_broker_list_waits_for_topics_from_a_current_broker(
    is_connecting: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    polled, _ = state()
    pool = polled.pool = BrokerPool([STALE])
    in_flight = asyncio.Event()
    switched = asyncio.Event()
    senders: list[Address] = []

    async def hold() -> None:
        in_flight.set()
        await switched.wait()

    async def connect(*_: object, **__: object) -> None:
        if is_connecting:
            await hold()

    class Topics(Poller):
        what = "topics"

        def period_s(self) -> float:
            return 3600

        async def poll(self) -> None:
            deadline = asyncio.get_running_loop().time() + PATIENCE_S
            endpoint = await pool.choice.choose(Lane.WHOLE, deadline, is_urgent=False)
            await hold()
            senders.append(endpoint.address)

    monkeypatch.setattr(Endpoint, "connect", connect)
    barrier = TopicsFirst(polled, topics := Topics(polled))
    with in_background(topics.run()):
        await in_flight.wait()
        pool.learn({1: STALE, 2: CURRENT})
        pool.choice.avoid(frozenset({STALE}))
        switched.set()
        for _ in range(2):
            await barrier.wait(polled.up)
            assert senders == [CURRENT if is_connecting else STALE, CURRENT]
