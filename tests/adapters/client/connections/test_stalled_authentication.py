"""Hung or slowly failing authentication delays only its own broker, and only for a bounded time."""

import asyncio

import pytest

from ktui.adapters.client.authentication import login_limiter
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.common.errors import AuthenticationError, ConnectError, ConnectStep
from tests.adapters.client.connections.authenticating_cluster import MINUTE, Cluster, login
from tests.adapters.client.connections.pool_helpers import send_raw_request, wait_for_request
from tests.adapters.client.connections.sasl_stubs import AUTHENTICATE, verdict
from tests.adapters.client.connections.slow_network import SHORT_S, pool_via_link, with_sasl
from tests.adapters.client.connections.stub import Stub
from tests.support.network.slow_link import SlowLink
from tests.support.patience import PATIENCE_S


@pytest.fixture(autouse=True)
def _short_turns(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(login_limiter, "TURN_TIMEOUT_S", 0.01)


async def connect(
    cluster: Cluster, node: Stub, lane: Lane = Lane.READ, timeout_s: float = PATIENCE_S
) -> None:
    await cluster.pool.link(node.address, lane, timeout_s=timeout_s).versions()


async def test_login_to_a_healthy_broker_succeeds_while_many_logins_wait_for_a_hung_broker() -> None:
    cluster = Cluster("old", brokers=2)
    hung, healthy = cluster.nodes
    del hung.responses[AUTHENTICATE]
    async with cluster.reached_by(login("old")):
        await connect(cluster, healthy)
        waiting = [asyncio.create_task(connect(cluster, hung, lane, 5.0)) for lane in Lane]
        await wait_for_request(hung, AUTHENTICATE)
        await connect(cluster, healthy, Lane.BULK)
        assert hung.keys().count(AUTHENTICATE) == 1
        assert all(task.cancel() for task in waiting)


@pytest.mark.slow
@pytest.mark.parametrize(("brokers", "lanes", "most"), [(1, len(Lane), 1), (24, 1, 9)])
async def test_queued_logins_fail_without_being_attempted_if_earlier_logins_hang(
    brokers: int, lanes: int, most: int
) -> None:
    cluster = Cluster("old", brokers=1 + brokers)
    healthy, *hung = cluster.nodes
    for node in hung:
        del node.responses[AUTHENTICATE]
    async with cluster.reached_by(login("old")):
        await connect(cluster, healthy)
        calls = (connect(cluster, node, lane, 1.0) for node in hung for lane in list(Lane)[:lanes])
        errors = await asyncio.gather(*calls, return_exceptions=True)
        assert all(isinstance(error, ConnectError) and error.is_silent for error in errors)
        assert 1 <= sum(node.keys().count(AUTHENTICATE) for node in hung) <= most
        await connect(cluster, healthy, Lane.BULK)


@pytest.mark.slow
async def test_revoked_password_is_tried_at_most_three_times_even_while_another_login_hangs() -> None:
    cluster = Cluster("old", brokers=12)
    hung, *healthy = cluster.nodes
    del hung.responses[AUTHENTICATE]
    async with cluster.reached_by(login("old")):
        waiting = asyncio.create_task(connect(cluster, hung))
        await wait_for_request(hung, AUTHENTICATE)
        await asyncio.gather(*(connect(cluster, node) for node in healthy))
        cluster.now = MINUTE
        cluster.password = "new"
        await asyncio.gather(*(connect(cluster, node, Lane.BULK) for node in healthy), return_exceptions=True)
        assert 1 <= len(cluster.refused) <= 3
        waiting.cancel()


@pytest.mark.slow
async def test_wrong_password_is_reported_even_if_the_rejection_takes_longer_than_the_timeout() -> None:
    stub = with_sasl()
    stub.responses[AUTHENTICATE] = verdict(58, "wrong password")
    async with pool_via_link(SlowLink(login_s=2 * SHORT_S), stub, security=login("old")) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=SHORT_S, is_urgent=True)
        errors = await asyncio.gather(send_raw_request(link), send_raw_request(link), return_exceptions=True)
    assert [type(error) for error in errors] == [AuthenticationError] * 2


async def test_request_fails_over_to_another_broker_if_authentication_hangs_on_the_first() -> None:
    cluster = Cluster("old", brokers=2)
    async with cluster.reached_by(login("old")):
        link = cluster.pool.bootstrap_link(Lane.READ, timeout_s=1.0)
        await link.versions()
        other, chosen = sorted(cluster.nodes, key=lambda node: node.address == link.address)
        del chosen.responses[AUTHENTICATE]
        await cluster.cut()
        await link.versions()
        assert link.address == other.address


async def test_broker_that_hangs_only_in_authentication_is_not_counted_as_unresponsive() -> None:
    cluster = Cluster("old", brokers=1)
    (node,) = cluster.nodes
    del node.responses[AUTHENTICATE]
    async with cluster.reached_by(login("old")):
        for node.is_hung in (True, False):
            with pytest.raises(ConnectError):
                await cluster.pool.link(node.address, Lane.READ, timeout_s=1.0, is_urgent=True).versions()
            assert bool(cluster.pool.silence_s(node.address)) is node.is_hung


async def test_metadata_connection_authenticates_before_queued_bulk_connections(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(login_limiter, "TURN_TIMEOUT_S", PATIENCE_S)
    cluster = Cluster("new", brokers=3)
    hung = cluster.nodes[0]
    del hung.responses[AUTHENTICATE]
    async with cluster.reached_by(login("old")), asyncio.timeout(PATIENCE_S):
        calls = []
        attempts = cluster.pool.network.attempts.values()
        for node, lane in zip(cluster.nodes, (Lane.BULK, Lane.BULK, Lane.READ), strict=True):
            calls.append(asyncio.create_task(connect(cluster, node, lane)))
            while sum(each.step is ConnectStep.SASL for each in attempts) < len(calls):  # noqa: ASYNC110
                await asyncio.sleep(0)
        hung.cut()
        await asyncio.gather(*calls, return_exceptions=True)
    assert cluster.refused == [2]  # A wrong password is sent only once.
