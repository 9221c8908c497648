"""The traffic limit, on the simulated clock."""

import asyncio
import random
import time

import pytest

from ktui.adapters.client.connections.gate.activity import automatic, working_time
from ktui.adapters.client.connections.gate.budget import BURST_WINDOW_S, TrafficBudget
from ktui.adapters.client.connections.gate.gate import TURN_S, RequestGate
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.timeouts import network_timeout, working_timeout_at
from tests.support.virtual_time import run_virtual

LIMIT = 10_000
RESPONSE_S = 0.1


def limited() -> RequestGate:
    gate = RequestGate()
    gate.budget = TrafficBudget(LIMIT, clock=time.monotonic)
    return gate


async def wait_s(gate: RequestGate, lane: Lane, size: int = 0) -> int:
    """Download this many bytes, and return the seconds for which the request was held."""
    began = time.monotonic()
    await gate.send(lane, 0, lambda: asyncio.sleep(RESPONSE_S, bytes(size)))
    return round(time.monotonic() - began - RESPONSE_S)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_pollers_that_never_ask_stay_within_the_limit(monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    sizes = random.Random(seed)
    seconds = 1_000
    largest = 2 * LIMIT
    moved = dict.fromkeys((Lane.READ, Lane.GROUPS, Lane.PROBE, Lane.FETCH), 0)

    async def poll(gate: RequestGate, lane: Lane) -> None:
        with automatic():
            while True:
                await wait_s(gate, lane, size := sizes.randrange(largest))
                moved[lane] += size
                await asyncio.sleep(1)

    async def scenario() -> None:
        gate = limited()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.gather(*(poll(gate, lane) for lane in moved)), seconds)

    run_virtual(scenario(), monkeypatch)
    assert sum(moved.values()) == pytest.approx(LIMIT * seconds, abs=len(moved) * TURN_S * largest)
    assert min(moved[Lane.READ], moved[Lane.GROUPS], moved[Lane.PROBE]) > LIMIT * seconds / 5


def test_large_fetch_delays_other_fetches_but_no_poll(monkeypatch: pytest.MonkeyPatch) -> None:
    async def scenario() -> None:
        gate = limited()
        with automatic():
            fetches = asyncio.gather(*(wait_s(gate, Lane.FETCH, 100 * LIMIT) for _ in range(2)))
            await asyncio.sleep(1)
            assert (gate.spare_bytes(), await wait_s(gate, Lane.READ)) == (0, 0)
            assert list(await fetches) == [0, 100 - BURST_WINDOW_S]

    run_virtual(scenario(), monkeypatch)


def test_poll_is_not_interrupted_and_the_user_is_neither_held_nor_counted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def scenario() -> None:
        gate = limited()
        with automatic():
            assert [await wait_s(gate, lane, 50 * LIMIT) for lane in (Lane.GROUPS, Lane.OFFSETS)] == [0, 0]
        assert [await wait_s(gate, lane, 50 * LIMIT) for lane in (Lane.READ, Lane.FETCH)] == [0, 0]
        assert round(gate.wait_s()) == 100 - BURST_WINDOW_S

    run_virtual(scenario(), monkeypatch)


def test_timeouts_do_not_run_while_a_request_is_held(monkeypatch: pytest.MonkeyPatch) -> None:
    async def scenario() -> None:
        gate = limited()
        with automatic():
            await wait_s(gate, Lane.READ, 100 * LIMIT)
        with automatic():
            async with network_timeout(1), working_timeout_at(working_time() + 1):
                assert await wait_s(gate, Lane.READ) == 100 - BURST_WINDOW_S
            for timeout in (working_timeout_at(working_time() + 1), network_timeout(1)):
                with pytest.raises(TimeoutError):
                    async with timeout:
                        await asyncio.sleep(2)

    run_virtual(scenario(), monkeypatch)
