"""Connection attempts that a network outage has stranded start over, and their callers do not notice."""

import asyncio
from unittest.mock import Mock

import pytest

from ktui.adapters.client.connections.attempt import MIN_ATTEMPT_S
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.request_frames import API_VERSIONS
from ktui.adapters.common.errors import NoResponseError
from tests.adapters.client.connections.authenticating_cluster import Cluster, login
from tests.adapters.client.connections.pool_helpers import (
    pool_of,
    responding_stub,
    send_raw_request,
    wait_for_request,
)
from tests.adapters.client.connections.sasl_stubs import HANDSHAKE
from tests.adapters.client.connections.slow_network import pool_via_link
from tests.adapters.client.connections.stub import METADATA, ReceivedRequest, Stub, versions_body
from tests.support.network.slow_link import SlowLink
from tests.support.patience import PATIENCE_S

OVERDUE_S = 2 * MIN_ATTEMPT_S


async def read(pool: BrokerPool, broker: int, lane: Lane = Lane.READ) -> bytes:
    return await send_raw_request(pool.link(broker, lane, timeout_s=PATIENCE_S))


async def stranded_read(pool: BrokerPool, broker: int, stub: Stub) -> asyncio.Task[bytes]:
    """Start a request whose connection's handshake is lost, although later ones get through."""
    stub.is_hung = True
    reading = asyncio.create_task(read(pool, broker))
    await wait_for_request(stub, API_VERSIONS)
    stub.is_hung = False
    await asyncio.sleep(OVERDUE_S)
    return reading


@pytest.mark.slow
async def test_attempt_starts_over_once_a_later_one_reaches_the_same_broker() -> None:
    stub = responding_stub()
    async with pool_via_link(SlowLink(), stub) as pool:
        reading = await stranded_read(pool, 1, stub)
        await read(pool, 1, Lane.BULK)
        assert await reading == b"yes"
        assert (stub.connections, pool.silence_s(1)) == (3, 0)


@pytest.mark.slow
async def test_connection_to_another_broker_restarts_no_attempt_until_the_pool_is_told_to() -> None:
    """A hung broker would otherwise get more time, and more connections, whenever a healthy one is reached."""
    stub = responding_stub()
    async with pool_via_link(SlowLink(), stub, responding_stub()) as pool:
        reading = await stranded_read(pool, 1, stub)
        for lane in (Lane.READ, Lane.BULK, Lane.ADMIN):
            await read(pool, 2, lane)
        assert (stub.connections, reading.done()) == (1, False)
        pool.restart_overdue_attempts()
        assert await reading == b"yes"
        assert stub.connections == 2


@pytest.mark.parametrize(("usual_s", "waited_s"), [(0, 0), (1, 1.5)], ids=["fast-link", "slow-link"])
async def test_handshake_that_takes_little_longer_than_usual_is_not_restarted(
    monkeypatch: pytest.MonkeyPatch, usual_s: float, waited_s: float
) -> None:
    monkeypatch.setattr(NetworkMeter, "handshake_s", usual_s)
    stub = Stub(is_hung=True)
    async with pool_of(stub) as pool:
        pool.learn({1: stub.address})
        reading = asyncio.create_task(read(pool, 1))
        await wait_for_request(stub, API_VERSIONS)
        await asyncio.sleep(waited_s)
        pool.restart_overdue_attempts()
        await asyncio.sleep(OVERDUE_S)
        assert stub.connections == 1
        reading.cancel()


async def test_attempt_keeps_running_while_it_restarts_and_restarts_only_once() -> None:
    """Its lane would otherwise start a second attempt, or wait for a hung broker without end."""
    stub = responding_stub()
    async with pool_of(stub) as pool:
        pool.learn({1: stub.address})
        reading = await stranded_read(pool, 1, stub)
        stub.is_hung = True
        (attempt,) = pool.network.attempts
        for _ in range(3):
            pool.restart_overdue_attempts()
            assert attempt.is_running
            await asyncio.sleep(OVERDUE_S)
        assert stub.connections == 2
        reading.cancel()


@pytest.mark.parametrize("iterations", range(8))
async def test_restart_at_the_end_of_a_slow_handshake_never_interrupts_the_authentication(
    iterations: int,
) -> None:
    """An interrupted authentication would count as a rejection, and could help to lock the account."""
    cluster = Cluster("s3cret", brokers=1)
    (stub,) = cluster.nodes
    stub.responses[METADATA] = b"yes"
    loop = asyncio.get_running_loop()

    def restart_after(left: int) -> None:
        if left:
            loop.call_soon(restart_after, left - 1)
        else:
            cluster.pool.restart_overdue_attempts()

    def respond_late(_: ReceivedRequest) -> bytes:
        del stub.responses[API_VERSIONS]
        for progress in cluster.pool.network.attempts.values():
            progress.waiting_since = loop.time() - OVERDUE_S
        restart_after(iterations)
        return versions_body({API_VERSIONS: (0, 4), **stub.versions})

    stub.responses[API_VERSIONS] = respond_late
    async with cluster.reached_by(login("s3cret")):
        cluster.pool.learn({1: stub.address})
        assert await read(cluster.pool, 1) == b"yes"
        assert (stub.keys().count(HANDSHAKE), cluster.pool.login_wait_s) == (1, 0)


async def test_attempt_is_not_restarted_while_it_verifies_the_cluster_id() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:

        async def verify_slowly(*_: object) -> None:
            await asyncio.sleep(OVERDUE_S)
            pool.restart_overdue_attempts()
            await asyncio.sleep(0)

        pool.identity = Mock(early_request=None, verify=verify_slowly)
        pool.learn({1: stub.address})
        assert await asyncio.wait_for(read(pool, 1), PATIENCE_S) == b"yes"
        assert stub.connections == 1


@pytest.mark.parametrize("is_cancelled_first", [True, False])
async def test_cancellation_ends_an_attempt_that_is_restarted_at_the_same_time(
    is_cancelled_first: bool,
) -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        pool.learn({1: stub.address})
        reading = await stranded_read(pool, 1, stub)
        (attempt,) = pool.network.attempts
        steps = (attempt.restart_if_overdue, attempt.cancel)
        for step in reversed(steps) if is_cancelled_first else steps:
            step()
        with pytest.raises(NoResponseError, match="closed"):
            await reading
        assert stub.connections == 1
