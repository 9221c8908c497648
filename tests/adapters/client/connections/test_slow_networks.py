"""Timeouts exclude time spent on authentication, queues, downloads and ktui's own pauses."""

import asyncio
import time

import pytest

from ktui.adapters.client.connections import timeouts
from ktui.adapters.client.connections.bursts import burst
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.requests.topic_settings import encode_request
from ktui.adapters.common.errors import AdapterError, ConnectError, ConnectionLostError
from tests.adapters.client.connections.authenticating_cluster import login
from tests.adapters.client.connections.pool_helpers import responding_stub, send_raw_request, wait_for_request
from tests.adapters.client.connections.sasl_stubs import AUTHENTICATE
from tests.adapters.client.connections.slow_network import SHORT_S, pool_via_link, with_sasl
from tests.adapters.client.connections.stub import DESCRIBE_QUORUM, METADATA, ReceivedRequest, Stub
from tests.adapters.client.requests.metadata.responses import metadata_response
from tests.support.network.slow_link import SlowLink
from tests.support.patience import PATIENCE_S


@pytest.fixture
def closing_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Close the pool without waiting for a response that the stub never sends."""
    monkeypatch.setattr("ktui.adapters.client.connections.blocking.guard.DRAIN_S", 0)


async def read(pool: BrokerPool, lane: Lane = Lane.READ, timeout_s: float = SHORT_S) -> bytes:
    return await send_raw_request(pool.link(1, lane, timeout_s=timeout_s))


@pytest.mark.slow
async def test_requests_succeed_even_if_authentication_takes_longer_than_their_timeout() -> None:
    link = SlowLink(login_s=3 * SHORT_S)
    async with pool_via_link(link, with_sasl(), security=login("s3cret")) as pool:
        async with network_timeout(2 * SHORT_S):
            assert await asyncio.gather(read(pool), read(pool)) == [b"yes"] * 2
        assert (link.counts()["SaslHandshake"], pool.silence_s(1)) == (1, 0)


async def test_connection_is_reused_after_a_request_is_cancelled_during_authentication() -> None:
    stub = with_sasl()
    async with pool_via_link(SlowLink(login_s=0.2), stub, security=login("s3cret")) as pool:
        first = asyncio.create_task(read(pool, timeout_s=PATIENCE_S))
        await wait_for_request(stub, AUTHENTICATE)
        first.cancel()
        assert await read(pool, timeout_s=PATIENCE_S) == b"yes"
        assert stub.connections == 1


@pytest.mark.slow
async def test_connection_is_reused_after_a_request_times_out_during_a_slow_handshake() -> None:
    link = SlowLink(rtt_s=SHORT_S)
    async with pool_via_link(link, responding_stub()) as pool:
        with pytest.raises(ConnectError) as caught:
            await read(pool, timeout_s=0.05)
        assert caught.value.is_silent
        assert await read(pool, timeout_s=PATIENCE_S) == b"yes"
        assert (pool.round_trip_s(1) or 0) >= SHORT_S
        assert await read(pool, timeout_s=0.05) == b"yes"
        assert link.counts()["TCP"] == 1


@pytest.mark.slow
async def test_queued_requests_do_not_time_out_while_the_broker_keeps_responding() -> None:
    link = SlowLink(rtt_s=0.03)
    async with pool_via_link(link, responding_stub()) as pool:
        assert set(await asyncio.gather(*(read(pool) for _ in range(30)))) == {b"yes"}
        assert link.counts()["TCP"] == 1


@pytest.mark.slow
@pytest.mark.parametrize("size", [60_000, 600_000], ids=["small", "below-the-low-water-mark"])
async def test_request_does_not_time_out_while_its_response_is_still_arriving(size: int) -> None:
    async with pool_via_link(
        SlowLink(mbit=size * 8e-6 / (3 * SHORT_S)), responding_stub(bytes(size))
    ) as pool:
        async with network_timeout(2 * SHORT_S):
            response = await read(pool)
        assert len(response) == size


@pytest.mark.slow
async def test_request_eventually_times_out_if_its_response_arrives_too_slowly(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(timeouts, "_MAX_EXTENSION", 2)
    monkeypatch.setattr(timeouts, "_MAX_TRANSFER_S", 0.1)
    async with pool_via_link(SlowLink(mbit=1), responding_stub(bytes(3_000_000))) as pool:
        with pytest.raises(ConnectionLostError, match="too slowly"):
            await read(pool)


@pytest.mark.slow
async def test_timeout_behind_a_more_patient_connection_attempt_counts_as_silence() -> None:
    link = SlowLink()
    async with pool_via_link(link, responding_stub()) as pool:
        with link.dropped():
            patient = asyncio.create_task(read(pool, timeout_s=PATIENCE_S))
            with pytest.raises(ConnectError):
                await asyncio.create_task(read(pool))
            assert pool.silence_s(1) > 0
            patient.cancel()


@pytest.mark.slow
async def test_pool_tracks_how_long_a_broker_has_been_unresponsive() -> None:
    link = SlowLink()
    async with pool_via_link(link, responding_stub()) as pool:
        await read(pool, timeout_s=PATIENCE_S)
        with link.dropped():
            with pytest.raises(ConnectionLostError):
                await read(pool)
            assert pool.silence_s(1) == SHORT_S
            with pytest.raises(ConnectError):
                await read(pool)
            assert pool.silence_s(1) > SHORT_S
            with pytest.raises(TimeoutError):
                async with network_timeout(0.1):
                    await read(pool, timeout_s=PATIENCE_S)
        await send_raw_request(pool.link(1, Lane.BULK, timeout_s=PATIENCE_S, is_urgent=True))
        assert pool.silence_s(1) == 0


@pytest.mark.slow
async def test_request_does_not_time_out_if_ktui_itself_stalls_for_longer_than_the_timeout() -> None:
    def after_a_pause(_: ReceivedRequest) -> bytes:
        time.sleep(SHORT_S + 3)  # The timeout grows with the measured round trip, which is longer under load.
        return b"yes"

    async with pool_via_link(SlowLink(rtt_s=0.01), Stub(responses={METADATA: after_a_pause})) as pool:
        assert await read(pool) == b"yes"


@pytest.mark.slow
async def test_expiring_sasl_session_keeps_serving_requests_while_its_replacement_authenticates() -> None:
    stub = with_sasl(lifetime_ms=1_500)
    async with pool_via_link(SlowLink(0.01, login_s=0.3), stub, security=login("s3cret")) as pool:
        async with asyncio.timeout(PATIENCE_S):
            while not any(each.connection == 2 and each.api_key == METADATA for each in stub.received):
                await read(pool, timeout_s=PATIENCE_S)
        order = [each.connection for each in stub.received]
        assert 1 in order[order.index(2) :]


@pytest.mark.slow
async def test_steady_high_latency_does_not_trigger_a_connection_to_a_second_broker() -> None:
    link = SlowLink(rtt_s=0.1)
    async with pool_via_link(link, with_sasl(), with_sasl(), security=login("s3cret")) as pool:
        await read(pool, timeout_s=PATIENCE_S)
        await send_raw_request(pool.bootstrap_link(Lane.BULK, timeout_s=PATIENCE_S))
        assert link.counts()["TCP"] == 2


@pytest.mark.slow
async def test_all_kinds_of_requests_use_one_tcp_connection_if_connection_sharing_is_on() -> None:
    link = SlowLink(rtt_s=0.1)
    async with pool_via_link(link, responding_stub()) as pool:
        pool.shares_connections = True
        await asyncio.gather(read(pool, Lane.READ, PATIENCE_S), read(pool, Lane.BULK, PATIENCE_S))
        await read(pool, Lane.ADMIN, PATIENCE_S)
        sibling = pool.sibling()
        await read(sibling, Lane.TAIL, PATIENCE_S)
        await sibling.close()
        assert link.counts() == {"TCP": 1, "ApiVersions": 1, "Metadata": 4}


async def test_pool_opens_a_second_connection_if_a_hung_request_blocks_the_first() -> None:
    stub = responding_stub()
    async with pool_via_link(SlowLink(), stub) as pool:
        pool.shares_connections = True
        await read(pool, timeout_s=PATIENCE_S)
        forward = pool.link(1, Lane.FORWARD, timeout_s=PATIENCE_S)
        held = asyncio.create_task(forward.request(DESCRIBE_QUORUM, 0, b"", is_flexible=True))
        await wait_for_request(stub, DESCRIBE_QUORUM)
        assert await read(pool, timeout_s=PATIENCE_S) == b"yes"
        assert (stub.connections, held.done()) == (2, False)
        held.cancel()


@pytest.mark.slow
async def test_pipelined_reads_get_their_own_responses_when_one_is_cancelled() -> None:
    link = SlowLink(rtt_s=0.3)
    stub = Stub(responses={METADATA: lambda each: each.tail[-1:]})
    async with pool_via_link(link, stub) as pool:
        pool.shares_connections = True
        node = pool.link(1, Lane.READ, timeout_s=PATIENCE_S)
        first, *others = (
            asyncio.create_task(node.request(METADATA, 5, bytes([n]), is_flexible=False)) for n in range(8)
        )
        await wait_for_request(stub, METADATA)
        first.cancel()
        assert await asyncio.gather(*others) == [bytes([n]) for n in range(1, 8)]
        assert (link.round_trips(), link.counts()["Metadata"]) == (3, 8)


@pytest.mark.slow
async def test_concurrent_reads_to_a_distant_broker_are_pipelined_in_one_round_trip() -> None:
    link = SlowLink(rtt_s=0.3)
    async with pool_via_link(link, responding_stub()) as pool:
        pool.shares_connections = True
        await read(pool, timeout_s=PATIENCE_S)
        lanes = (Lane.FORWARD, Lane.BULK, Lane.GROUPS, Lane.WHOLE, Lane.READ)
        assert await asyncio.gather(*(read(pool, lane, PATIENCE_S) for lane in lanes)) == [b"yes"] * 5
        assert (link.round_trips(), link.counts()) == (4, {"TCP": 1, "ApiVersions": 1, "Metadata": 6})


@pytest.mark.slow
@pytest.mark.usefixtures("closing_at_once")
async def test_zookeeper_backed_requests_are_not_pipelined_behind_a_hung_one_on_a_shared_connection() -> None:
    stub = Stub({METADATA: metadata_response(4, [], brokers=[(1, "one", 9092, None)])})
    stub.versions = {**stub.versions, ApiKey.LEADER_AND_ISR: (0, 7), ApiKey.DESCRIBE_CONFIGS: (1, 4)}
    async with pool_via_link(SlowLink(rtt_s=0.1), stub) as pool:
        pool.shares_connections = True
        await read(pool, timeout_s=PATIENCE_S)
        body = encode_request(1, ["orders"], [])
        blocking = (
            pool.link(1, lane, timeout_s=1).request(ApiKey.DESCRIBE_CONFIGS, 1, body, is_flexible=False)
            for lane in (Lane.BULK, Lane.WHOLE, Lane.BULK)
        )
        *failures, response = await asyncio.gather(
            *blocking, read(pool, timeout_s=PATIENCE_S), return_exceptions=True
        )
    assert all(isinstance(failure, AdapterError) for failure in failures)
    assert (response, stub.keys().count(ApiKey.DESCRIBE_CONFIGS)) == (stub.responses[METADATA], 1)


@pytest.mark.slow
@pytest.mark.usefixtures("closing_at_once")
async def test_hung_find_coordinator_request_does_not_delay_other_reads_on_a_shared_connection() -> None:
    stub = Stub({METADATA: metadata_response(4, [], brokers=[(1, "one", 9092, None)])})
    stub.versions = {**stub.versions, ApiKey.LEADER_AND_ISR: (0, 7), ApiKey.FIND_COORDINATOR: (0, 4)}
    async with pool_via_link(SlowLink(rtt_s=0.1), stub) as pool:
        pool.shares_connections = True
        link = pool.link(1, Lane.READ, timeout_s=4 * PATIENCE_S)
        await link.versions()
        blocked = asyncio.create_task(link.request(ApiKey.FIND_COORDINATOR, 0, b"\0\1g", is_flexible=False))
        await wait_for_request(stub, ApiKey.FIND_COORDINATOR)
        assert await read(pool, Lane.GROUPS, timeout_s=2) == stub.responses[METADATA]
        assert not blocked.done()
        blocked.cancel()


@pytest.mark.slow
@pytest.mark.usefixtures("closing_at_once")
async def test_cancelling_a_zookeeper_backed_request_does_not_close_its_connection() -> None:
    stub = Stub({METADATA: metadata_response(4, [], brokers=[(1, "one", 9092, None)])})
    stub.versions = {**stub.versions, ApiKey.LEADER_AND_ISR: (0, 7), ApiKey.FIND_COORDINATOR: (0, 4)}
    network = SlowLink(rtt_s=0.1)
    async with pool_via_link(network, stub) as pool:
        pool.shares_connections = True
        link = pool.link(1, Lane.READ, timeout_s=4 * PATIENCE_S)
        await link.versions()
        blocked = asyncio.create_task(link.request(ApiKey.FIND_COORDINATOR, 0, b"\0\1g", is_flexible=False))
        await wait_for_request(stub, ApiKey.FIND_COORDINATOR)
        queued = asyncio.create_task(read(pool, Lane.GROUPS, PATIENCE_S))
        await asyncio.sleep(0)
        network.rtt_s = 0.4  # The read is still reconnecting when it counts as held up.
        blocked.cancel()
        assert await queued == stub.responses[METADATA]
        assert [connection.is_open for _, connection in pool.guard._pending.values()] == [True]


@pytest.mark.slow
async def test_admin_requests_are_sent_one_at_a_time_on_a_shared_connection() -> None:
    link = SlowLink(rtt_s=0.02)
    async with pool_via_link(link, responding_stub()) as pool:
        pool.shares_connections = True
        await asyncio.gather(*(read(pool, Lane.ADMIN, PATIENCE_S) for _ in range(4)))
        assert link.round_trips() == 2 + 4


@pytest.mark.slow
async def test_requests_queued_for_a_shared_connection_do_not_time_out_during_slow_authentication() -> None:
    async with pool_via_link(
        SlowLink(rtt_s=0.1, login_s=4 * SHORT_S), with_sasl(), security=login("s3cret")
    ) as pool:
        pool.shares_connections = True
        reads = (read(pool, lane, 2 * SHORT_S) for lane in (Lane.BULK, Lane.FORWARD) for _ in range(2))
        assert await asyncio.gather(*reads) == [b"yes"] * 4


@pytest.mark.slow
@pytest.mark.parametrize("lane", [Lane.TAIL, Lane.FETCH])
async def test_a_burst_of_reads_takes_one_round_trip(lane: Lane) -> None:
    link = SlowLink(rtt_s=0.3)
    body = bytes(100_000)
    async with pool_via_link(link, responding_stub(body)) as pool:
        with burst():
            assert await asyncio.gather(*(read(pool, lane, PATIENCE_S) for _ in range(3))) == [body] * 3
        assert (link.round_trips(), link.counts()["Metadata"]) == (3, 3)
