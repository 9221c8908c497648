"""The broker poll over real connections to stubs whose authentication is slow or hangs."""

import asyncio

import pytest

from ktui.adapters.client.authentication import login_limiter
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.describe_cluster import ClusterDescription, DescribedBroker
from ktui.adapters.cluster.events import SourceState
from ktui.adapters.common.errors import AdapterError, FailureKind, NoResponseError
from ktui.adapters.polling import brokers
from tests.adapters.client.connections.authenticating_cluster import Cluster, login
from tests.adapters.client.connections.pool_helpers import send_raw_request
from tests.adapters.client.connections.sasl_stubs import AUTHENTICATE
from tests.adapters.polling.poll_states import EmittedEvents, state
from tests.support.patience import PATIENCE_S


async def connected_poller(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> tuple[brokers.BrokersPoller, EmittedEvents]:
    for node in cluster.nodes:
        node.responses[ApiKey.METADATA] = b"yes"
    listed = tuple(
        DescribedBroker(number, node.address.host, node.address.port, None)
        for number, node in enumerate(cluster.nodes)
    )

    async def describe(link: Link) -> ClusterDescription:
        await send_raw_request(link)
        return ClusterDescription("c", listed, reports_fenced=True)

    monkeypatch.setattr(brokers, "describe_cluster", describe)
    monkeypatch.setattr(brokers, "QUICK_TIMEOUT_S", PATIENCE_S)
    poll_state, events = state()
    poll_state.pool = cluster.pool
    poller = brokers.BrokersPoller(poll_state, lambda _: None)
    await poller.poll()
    return poller, events


async def test_broker_poll_does_not_authenticate_again_after_recovering_from_a_failure(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def fail(_: Link) -> ClusterDescription:
        raise NoResponseError("silent")

    cluster = Cluster("old", brokers=1)
    async with cluster.reached_by(login("old")):
        poller, _ = await connected_poller(cluster, monkeypatch)
        with monkeypatch.context() as outage:
            outage.setattr(brokers, "describe_cluster", fail)
            with pytest.raises(NoResponseError):
                await poller.poll()
        await poller.poll()
        await poller.poll()
        assert cluster.nodes[0].keys().count(AUTHENTICATE) == 1


async def test_broker_is_not_blamed_for_a_connection_attempt_from_a_network_outage(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = Cluster("old", brokers=2)
    async with cluster.reached_by(login("old")):
        poller, _ = await connected_poller(cluster, monkeypatch)
        chosen = cluster.pool.bootstrap_link(Lane.READ, timeout_s=PATIENCE_S).address
        number, node = next(each for each in enumerate(cluster.nodes) if each[1].address != chosen)
        node.is_hung = True
        node.received.clear()
        # The attempt outlives this caller, and keeps the caller's timeout.
        patient_link = cluster.pool.link(number, Lane.READ, timeout_s=PATIENCE_S, is_urgent=True)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(send_raw_request(patient_link), 1)
        poller.on_failure(NoResponseError("silent"))
        poller.state.silent = {number: 100.0}
        node.is_hung = False
        monkeypatch.setattr(brokers, "api_versions", send_raw_request)
        await poller.poll()
        assert not poller.state.silent
        assert node.keys().count(AUTHENTICATE) == 1


@pytest.mark.slow
@pytest.mark.parametrize("count", [1, 3])
async def test_hung_authentication_is_not_reported_as_a_cluster_outage(
    monkeypatch: pytest.MonkeyPatch, count: int
) -> None:
    monkeypatch.setattr(login_limiter, "TURN_TIMEOUT_S", 0.01)
    cluster = Cluster("old", brokers=count)
    async with cluster.reached_by(login("old")):
        poller, events = await connected_poller(cluster, monkeypatch)
        monkeypatch.setattr(brokers, "QUICK_TIMEOUT_S", 0.5)
        for node in cluster.nodes:
            del node.responses[AUTHENTICATE]
        await cluster.cut()
        for _ in range(3):
            other_poll = send_raw_request(cluster.pool.bootstrap_link(Lane.READ, timeout_s=0.5))
            error = (await asyncio.gather(other_poll, poller.poll(), return_exceptions=True))[1]
            assert isinstance(error, AdapterError)
            poller.on_failure(error)
            fault = events.last(SourceState)
            assert isinstance(fault, SourceState)
            assert fault.kind is FailureKind.LOGIN_TIMEOUT, error
            assert fault.kind.is_authentication
