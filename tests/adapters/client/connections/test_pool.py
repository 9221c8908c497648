"""The broker pool against stubs: reuse, retries, backoff, advertised addresses and prompt
closing.
"""

import asyncio
import contextlib
from functools import partial

import pytest

from ktui.adapters.client.authentication.certificate_validity import CertificateValidity
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.common import backoff
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdvertisedAddressError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    NoResponseError,
    NotSupportedError,
)
from ktui.adapters.live.advice import with_advice
from tests.adapters.client.connections.blocking.guard_helpers import until
from tests.adapters.client.connections.pool_helpers import (
    pool_of,
    responding_stub,
    send_raw_request,
    wait_for_request,
)
from tests.adapters.client.connections.stub import (
    CREATE_TOPICS,
    DESCRIBE_QUORUM,
    METADATA,
    VERSIONS,
    Stub,
    running,
)
from tests.support.patience import PATIENCE_S

UNRESOLVABLE = Address("broker1.invalid", 9092)
FOREVER_S = 3600
"""A timeout so long that a call can only end for another reason."""


async def quorum(pool: BrokerPool, stub: Stub, timeout_s: float = 5) -> bytes:
    link = pool.link(stub.address, Lane.FORWARD, timeout_s=timeout_s)
    return await link.request(DESCRIBE_QUORUM, 0, b"", is_flexible=True)


async def test_requests_by_address_and_by_broker_id_share_a_connection() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        pool.learn({1: stub.address})
        for node in (stub.address, 1):
            link = pool.link(node, Lane.READ, timeout_s=5)
            assert link.address == stub.address
            assert (await link.versions())[METADATA] == VersionRange(0, 13)
            assert await send_raw_request(link) == b"yes"
        assert stub.connections == 1
        assert pool.known() == {1: stub.address}


async def test_request_to_an_unknown_broker_id_fails_saying_that_the_address_is_unknown() -> None:
    async with pool_of() as pool:
        with pytest.raises(ConnectError, match="broker 7: name: its address is unknown"):
            await send_raw_request(pool.link(7, Lane.READ, timeout_s=5))
        with pytest.raises(ConnectError, match="no broker address is known"):
            await send_raw_request(pool.bootstrap_link(Lane.READ, timeout_s=5))


async def test_request_is_not_sent_if_the_broker_does_not_support_its_api_or_version() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.READ, timeout_s=5)
        with pytest.raises(NotSupportedError, match="does not support API key 75"):
            await send_raw_request(link, api_key=75)
        with pytest.raises(NotSupportedError, match="supports versions 0 to 13 of API key 3, not 14"):
            await link.request(METADATA, 14, b"", is_flexible=True)
        assert await send_raw_request(link) == b"yes"
        assert stub.keys() == [METADATA]


async def test_hung_quorum_request_does_not_block_a_metadata_request_to_the_same_broker() -> None:
    stub = responding_stub()
    stub.responses[DESCRIBE_QUORUM] = lambda request: None
    async with pool_of(stub) as pool:
        slow = asyncio.ensure_future(quorum(pool, stub))
        await wait_for_request(stub, DESCRIBE_QUORUM)
        assert await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=5)) == b"yes"
        assert stub.connections == 2
        slow.cancel()


async def test_quorum_request_timeout_leaves_the_metadata_connection_open() -> None:
    stub = responding_stub()
    stub.responses[DESCRIBE_QUORUM] = lambda request: None
    async with pool_of(stub) as pool:
        read = pool.link(stub.address, Lane.READ, timeout_s=5)
        await send_raw_request(read)
        with pytest.raises(ConnectionLostError, match=r"no response within 0\.\d+ s"):
            await quorum(pool, stub, timeout_s=0.1)
        await send_raw_request(read)
        assert stub.connections == 2
        stub.responses[DESCRIBE_QUORUM] = b"\0leader"
        assert await quorum(pool, stub) == b"leader"
        assert stub.connections == 3


async def test_next_request_uses_a_new_connection_after_an_unanswered_request_is_cancelled() -> None:
    stub = Stub(responses={METADATA: lambda request: None})
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.READ, timeout_s=5)
        cancelled = asyncio.ensure_future(send_raw_request(link))
        await wait_for_request(stub, METADATA)
        cancelled.cancel()
        with pytest.raises(asyncio.CancelledError):
            await cancelled
        stub.responses[METADATA] = b"fresh"
        assert await send_raw_request(link) == b"fresh"
        assert [request.connection for request in stub.received if request.api_key == METADATA] == [1, 2]


async def test_running_request_continues_if_a_request_queued_behind_it_times_out() -> None:
    stub = Stub(responses={METADATA: lambda request: None})
    async with pool_of(stub) as pool:
        first = asyncio.ensure_future(
            send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=FOREVER_S))
        )
        await wait_for_request(stub, METADATA)
        with pytest.raises(NoResponseError, match="not responding") as caught:
            await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=0.05))
        assert not isinstance(caught.value, ConnectionLostError)
        assert not first.done()
        first.cancel()


async def test_request_after_a_cancelled_request_does_not_get_the_stale_response() -> None:
    def cancel_and_respond(request: object) -> bytes:
        reader.cancel()
        stub.responses[METADATA] = b"fresh"
        return b"stale"

    async def read_twice() -> bytes:
        with contextlib.suppress(asyncio.CancelledError):
            await send_raw_request(link)
        reader.uncancel()
        return await send_raw_request(link)

    stub = Stub(responses={METADATA: cancel_and_respond})
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.BULK, timeout_s=FOREVER_S)
        reader = asyncio.create_task(read_twice())
        assert await reader == b"fresh"


async def test_next_request_succeeds_promptly_after_a_large_download_is_cancelled() -> None:
    stub = Stub(responses={METADATA: bytes(500_000)}, sends_bytes=1_000)
    async with pool_of(stub) as pool, asyncio.timeout(PATIENCE_S):
        link = pool.link(stub.address, Lane.BULK, timeout_s=FOREVER_S)
        first = asyncio.create_task(send_raw_request(link))
        await until(lambda: pool.network.node(stub.address).is_receiving)
        first.cancel()
        stub.responses[METADATA] = b"fresh"
        assert await send_raw_request(link) == b"fresh"


async def test_stalled_response_to_a_cancelled_request_does_not_block_the_next_request(monkeypatch):
    def cancel_and_respond(request):
        first.cancel()
        stub.responses[METADATA] = b"fresh"
        return bytes(500_000)

    async def read_twice():
        with contextlib.suppress(asyncio.CancelledError):
            await send_raw_request(link)
        first.uncancel()
        return await send_raw_request(link)

    monkeypatch.setattr("ktui.adapters.client.connections.lane_connection._BULK_GRACE_S", FOREVER_S)
    stub = Stub(responses={METADATA: cancel_and_respond}, sends_bytes=1_000)
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.BULK, timeout_s=1.0)
        first = asyncio.create_task(read_twice())
        assert await first == b"fresh"


async def test_expensive_request_is_not_resent_while_the_broker_has_not_answered_the_first() -> None:
    """Each request occupies one of the broker's request handlers until it completes or fails."""
    stub = Stub(responses={METADATA: lambda request: None})
    async with pool_of(stub) as pool:
        links = [
            each(Lane.BULK, timeout_s=0.1) for each in (partial(pool.link, stub.address), pool.bootstrap_link)
        ]
        with pytest.raises(ConnectionLostError, match="no response within"):
            await send_raw_request(links[0])
        for link in links:
            with pytest.raises(NoResponseError, match="not responding"):
                await send_raw_request(link)
        assert stub.keys() == [METADATA]
        stub.responses[METADATA] = b"yes"
        stub.cut()
        async with asyncio.timeout(PATIENCE_S):
            while stub.connections == 1:
                with contextlib.suppress(NoResponseError):
                    assert await send_raw_request(links[0]) == b"yes"
                await asyncio.sleep(0)


@pytest.mark.parametrize("lane", [Lane.READ, Lane.BULK, Lane.FORWARD])
async def test_pool_reconnects_for_the_next_request_after_the_broker_closes_the_connection(
    lane: Lane,
) -> None:
    """This happens when a SASL session expires or the broker closes an idle connection."""
    stub = responding_stub()
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, lane, timeout_s=5)
        await send_raw_request(link)
        stub.cut()
        assert await send_raw_request(link) == b"yes"
        assert stub.connections == 2


async def test_read_is_retried_once_if_the_connection_closes() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.READ, timeout_s=5)
        await send_raw_request(link)
        stub.closes_at = METADATA
        with pytest.raises(ConnectionLostError):
            await send_raw_request(link)
        assert stub.keys() == [METADATA] * 3


@pytest.mark.parametrize("lane", [Lane.ADMIN, Lane.PRODUCE])
async def test_change_request_is_not_retried_if_the_connection_closes_before_the_response(lane: Lane) -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, lane, timeout_s=5)
        await send_raw_request(link, CREATE_TOPICS)
        stub.closes_at = CREATE_TOPICS
        with pytest.raises(ConnectionLostError):
            await send_raw_request(link, CREATE_TOPICS)
        assert stub.keys() == [CREATE_TOPICS] * 2


async def test_request_during_backoff_fails_at_once_with_the_last_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(backoff, "_RECONNECT", backoff.Backoff(5.0))
    stub = Stub(is_hung=True)
    async with pool_of(stub) as pool:
        with pytest.raises(ConnectError, match=r"connected, but no response within [\d.]+ s") as first:
            await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=1))
        before = stub.connections
        with pytest.raises(ConnectError) as second:
            await send_raw_request(pool.link(stub.address, Lane.BULK, timeout_s=FOREVER_S))
        assert str(second.value) == str(first.value)
        assert stub.connections == before
        stub.is_hung = False
        stub.responses[METADATA] = b"yes"
        assert (
            await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=5, is_urgent=True)) == b"yes"
        )
        assert await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=5)) == b"yes"


async def test_connection_backoff_is_reset_when_a_broker_registers_again() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        pool.learn({1: stub.address})
        stub.is_hung = True
        with pytest.raises(ConnectError):
            await send_raw_request(pool.link(1, Lane.READ, timeout_s=0.3))
        stub.is_hung = False
        pool.learn({})
        pool.learn({1: stub.address})
        assert await send_raw_request(pool.link(1, Lane.READ, timeout_s=5)) == b"yes"


async def test_closing_the_pool_also_closes_dedicated_connections() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        pool.learn({1: stub.address})
        connection = await pool.open(1, timeout_s=5)
        assert connection.is_open
        await pool.close()
        assert not connection.is_open


async def test_connection_pool_follows_a_broker_to_its_new_address() -> None:
    old = responding_stub(b"old")
    new = responding_stub(b"new")
    async with running(new), pool_of() as pool, running(old):
        pool.learn({1: old.address})
        link = pool.link(1, Lane.READ, timeout_s=5)
        assert await send_raw_request(link) == b"old"
        pool.learn({1: new.address})
        assert await send_raw_request(link) == b"new"
        assert link.address == new.address


async def test_unregistered_broker_is_still_reachable_at_its_last_known_address() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        pool.learn({1: stub.address})
        pool.learn({})
        assert await send_raw_request(pool.link(1, Lane.READ, timeout_s=5)) == b"yes"
        assert pool.known() == {}


async def test_error_names_the_broker_whose_advertised_address_does_not_resolve() -> None:
    bootstrap = responding_stub()
    async with pool_of(bootstrap) as pool:
        await send_raw_request(pool.bootstrap_link(Lane.READ, timeout_s=5))
        pool.learn({1: UNRESOLVABLE})
        with pytest.raises(AdvertisedAddressError) as caught:
            await send_raw_request(pool.link(1, Lane.READ, timeout_s=5))
        assert str(caught.value) == (
            f"bootstrap server {bootstrap.address} responded, but broker 1's advertised address "
            "broker1.invalid:9092 does not resolve"
        )
        assert (caught.value.broker, caught.value.step) == (1, ConnectStep.NAME)


@pytest.mark.parametrize("brokers", [1, 2])
async def test_suggested_address_override_uses_the_bootstrap_address_if_there_is_only_one_broker(
    brokers: int,
) -> None:
    bootstrap = responding_stub()
    gone = responding_stub()
    await gone.start()
    await gone.stop()
    async with pool_of(bootstrap) as pool:
        await send_raw_request(pool.bootstrap_link(Lane.READ, timeout_s=5))
        pool.learn(dict.fromkeys(range(brokers), gone.address))
        with pytest.raises(AdvertisedAddressError) as caught:
            await pool.link(0, Lane.READ, timeout_s=5).versions()
        reachable = bootstrap.address if brokers == 1 else "localhost:PORT"
    assert f'set addresses = {{ "{gone.address}" = "{reachable}" }} in a profile' in with_advice(caught.value)


async def test_error_names_the_broker_whose_advertised_address_refuses_connections() -> None:
    bootstrap = responding_stub()
    gone = responding_stub()
    await gone.start()
    await gone.stop()
    async with pool_of(bootstrap) as pool:
        await send_raw_request(pool.bootstrap_link(Lane.READ, timeout_s=5))
        pool.learn({1: gone.address})
        with pytest.raises(
            AdvertisedAddressError,
            match=r"broker 1's advertised address \S+ cannot be reached: connection refused",
        ):
            await pool.link(1, Lane.READ, timeout_s=5).versions()


async def test_stopped_broker_that_was_reachable_before_is_not_reported_as_wrongly_advertised() -> None:
    bootstrap = responding_stub()
    broker = responding_stub()
    async with pool_of(bootstrap) as pool:
        await broker.start()
        await send_raw_request(pool.bootstrap_link(Lane.READ, timeout_s=5))
        pool.learn({1: broker.address})
        link = pool.link(1, Lane.READ, timeout_s=5)
        await send_raw_request(link)
        await broker.stop()
        with pytest.raises(ConnectError) as caught:
            await send_raw_request(link)
        assert type(caught.value) is ConnectError
        assert caught.value.reason == "connection refused"


async def test_connection_pool_closes_idle_connections() -> None:
    stub = responding_stub()
    async with pool_of(stub, idle_s=0.05) as pool:
        link = pool.link(stub.address, Lane.READ, timeout_s=5)
        await send_raw_request(link)
        async with asyncio.timeout(PATIENCE_S):
            while stub.open_connections:  # noqa: ASYNC110 - the stub has no events
                await asyncio.sleep(0.005)
        assert await send_raw_request(link) == b"yes"
        assert stub.connections == 2


async def test_idle_timeout_does_not_close_a_connection_that_is_waiting_for_a_response() -> None:
    stub = Stub(responses={METADATA: lambda request: None})
    async with pool_of(stub, idle_s=0.02) as pool:
        with pytest.raises(ConnectionLostError, match="no response within"):
            await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=0.2))


async def test_fetch_fails_without_being_sent_while_the_connection_is_throttled() -> None:
    throttled = (60_000).to_bytes(4)
    stub = Stub(
        responses={ApiKey.FETCH: throttled, METADATA: b"yes"}, versions={**VERSIONS, ApiKey.FETCH: (4, 12)}
    )
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.FETCH, timeout_s=5)
        assert await send_raw_request(link, ApiKey.FETCH) == throttled
        with pytest.raises(ThrottledError):
            await send_raw_request(link, ApiKey.FETCH)
        assert pool.traffic()[Lane.FETCH].requests == 1
        assert await send_raw_request(pool.link(stub.address, Lane.BULK, timeout_s=5)) == b"yes"


async def test_pool_counts_requests_and_bytes_separately_for_each_request_category() -> None:
    stub = responding_stub(b"12345")
    async with pool_of(stub) as pool:
        link = pool.link(stub.address, Lane.BULK, timeout_s=5)
        for _ in range(3):
            await send_raw_request(link)
        traffic = pool.traffic()[Lane.BULK]
        assert (traffic.connections, traffic.requests) == (1, 3)
        assert traffic.bytes_received == 3 * (8 + 5)
        assert traffic.bytes_sent + traffic.bytes_received == stub.bytes_moved - stub.bytes_of_logins
        assert pool.traffic()[Lane.READ].requests == 0


async def test_closing_the_pool_promptly_fails_the_requests_waiting_for_hung_brokers() -> None:
    silent = Stub(responses={METADATA: lambda request: None})
    hung = Stub(is_hung=True)
    async with pool_of(silent, hung) as pool:
        waiting = [
            asyncio.ensure_future(
                send_raw_request(pool.link(silent.address, Lane.READ, timeout_s=FOREVER_S))
            ),
            asyncio.ensure_future(
                send_raw_request(pool.link(silent.address, Lane.READ, timeout_s=FOREVER_S))
            ),
            asyncio.ensure_future(send_raw_request(pool.link(hung.address, Lane.BULK, timeout_s=FOREVER_S))),
            asyncio.ensure_future(send_raw_request(pool.bootstrap_link(Lane.FORWARD, timeout_s=FOREVER_S))),
        ]
        await wait_for_request(silent, METADATA)
        await wait_for_request(hung, 18)
        async with asyncio.timeout(PATIENCE_S):
            await pool.close()
        outcomes = await asyncio.gather(*waiting, return_exceptions=True)
        assert all(isinstance(outcome, NoResponseError) for outcome in outcomes), outcomes
        with pytest.raises(NoResponseError, match="closed"):
            await send_raw_request(pool.link(silent.address, Lane.READ, timeout_s=5))


@pytest.mark.slow
async def test_pool_stays_usable_after_a_request_is_cancelled_at_any_point() -> None:
    stub = responding_stub()
    async with pool_of(stub) as pool:
        for steps in range(60):
            address = Address("localhost", stub.address.port)
            call = asyncio.ensure_future(send_raw_request(pool.link(address, Lane.READ, timeout_s=5)))
            for _ in range(steps):
                await asyncio.sleep(0)
            call.cancel()
            await asyncio.wait([call])
        assert await send_raw_request(pool.link(stub.address, Lane.READ, timeout_s=5)) == b"yes"


async def test_pool_forgets_the_certificate_expiry_of_a_broker_that_left_the_cluster() -> None:
    bootstrap, old, new = (Address(f"broker{number}", 9092) for number in range(3))
    pool = BrokerPool([bootstrap])
    pool.learn({1: old, 2: new})
    pool._connector.certificates.update(dict.fromkeys((bootstrap, old, new), CertificateValidity(0.0, 1.0)))
    pool.learn({2: new})
    assert pool.certificates().keys() == {bootstrap, new}
