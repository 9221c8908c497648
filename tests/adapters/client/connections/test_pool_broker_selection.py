"""Choosing any broker: staying with it, failing over, and falling back to the bootstrap
addresses.
"""

import asyncio
import contextlib
import itertools
import random
from collections.abc import AsyncIterator, Sequence

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import AnyLink, BrokerPool
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AllAddressesFailedError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureKind,
    NoResponseError,
)
from tests.adapters.client.connections.stub import CREATE_TOPICS, METADATA, Stub, running
from tests.support.patience import PATIENCE_S

UNRESOLVABLE = Address("nobody.invalid", 9092)


@contextlib.asynccontextmanager
async def pool_of(*bootstrap: Address) -> AsyncIterator[BrokerPool]:
    pool = BrokerPool(bootstrap)
    try:
        yield pool
    finally:
        await pool.close()


def brokers(count: int) -> list[Stub]:
    return [
        Stub(responses={METADATA: b"%d" % number, CREATE_TOPICS: b"%d" % number}) for number in range(count)
    ]


async def send_request(link: AnyLink, api_key: int = METADATA) -> int:
    """Send a request and return the number of the broker that responded."""
    return int(await link.request(api_key, 5, b"", is_flexible=False))


def register_brokers(pool: BrokerPool, stubs: Sequence[Stub]) -> None:
    pool.learn({number: stub.address for number, stub in enumerate(stubs)})


async def test_pool_sticks_to_the_first_bootstrap_broker_that_responds() -> None:
    stubs = brokers(5)
    async with running(*stubs), pool_of(*(stub.address for stub in stubs)) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        assert link.address is None
        first = await send_request(link)
        register_brokers(pool, stubs)
        assert {await send_request(link) for _ in range(20)} == {first}
        assert link.address == stubs[first].address
        assert sum(stub.connections for stub in stubs) == 1


async def test_deprioritized_broker_is_used_only_if_no_other_broker_is_reachable() -> None:
    stubs = brokers(2)
    async with running(*stubs), pool_of(stubs[0].address) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        assert await send_request(link) == 0
        register_brokers(pool, stubs)
        pool.choice.avoid(frozenset({stubs[0].address}))
        assert await send_request(link) == 1
        await stubs[1].stop()
        assert await send_request(link) == 0


async def test_request_fails_over_to_another_broker_when_the_current_broker_stops() -> None:
    stubs = brokers(3)
    async with running(*stubs), pool_of(stubs[0].address) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        first = await send_request(link)
        register_brokers(pool, stubs)
        await stubs[first].stop()
        second = await send_request(link)
        assert second != first
        assert link.address == stubs[second].address


async def test_api_versions_are_renegotiated_after_failover_to_an_older_broker() -> None:
    new, old = brokers(2)
    old.versions = {METADATA: (0, 4)}
    async with running(new, old), pool_of(new.address) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        assert await send_request(link) == 0
        register_brokers(pool, [new, old])
        await new.stop()
        with pytest.raises(NoResponseError, match="supports versions 0 to 4 of API key 3, not 5"):
            await send_request(link)
        assert (await link.versions())[METADATA] == (0, 4)


async def test_next_request_goes_to_another_broker_after_a_timeout_on_a_hung_broker() -> None:
    stubs = brokers(3)
    async with running(*stubs), pool_of(stubs[0].address) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        first = await send_request(link)
        register_brokers(pool, stubs)
        stubs[first].is_hung = True
        with pytest.raises(ConnectionLostError, match="no response within"):
            await send_request(pool.bootstrap_link(Lane.READ, timeout_s=0.3))
        assert await send_request(link) != first


async def test_healthy_bootstrap_server_is_reached_without_waiting_for_hung_servers_to_time_out() -> None:
    stubs = brokers(3)
    stubs[0].is_hung = stubs[1].is_hung = True
    async with running(*stubs), pool_of(*(stub.address for stub in stubs)) as pool:
        async with asyncio.timeout(PATIENCE_S):
            assert await send_request(pool.bootstrap_link(Lane.READ, timeout_s=3600)) == 2


async def test_unresolvable_bootstrap_address_is_skipped() -> None:
    stubs = brokers(1)
    async with running(*stubs), pool_of(UNRESOLVABLE, stubs[0].address) as pool:
        assert await send_request(pool.bootstrap_link(Lane.READ, timeout_s=5)) == 0


async def test_pool_falls_back_to_bootstrap_addresses_if_all_brokers_are_gone() -> None:
    entry, *old = brokers(4)
    async with running(entry), pool_of(entry.address) as pool:
        async with running(*old):
            pool.learn({number: stub.address for number, stub in enumerate(old)})
            link = pool.bootstrap_link(Lane.READ, timeout_s=10)
            assert await send_request(link) in (1, 2, 3)
        assert await send_request(link) == 0


async def test_existing_client_uses_bootstrap_addresses_that_are_added_later() -> None:
    stubs = brokers(1)
    async with running(*stubs), pool_of() as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        with pytest.raises(ConnectError):
            await send_request(link)
        pool.set_bootstrap([stubs[0].address])
        assert await send_request(link) == 0


async def test_bootstrap_error_gives_the_reason_for_each_failed_address_on_one_line() -> None:
    gone, hung = brokers(2)
    hung.is_hung = True
    await gone.start()
    await gone.stop()
    async with running(hung), pool_of(UNRESOLVABLE, gone.address, hung.address) as pool:
        with pytest.raises(AllAddressesFailedError) as caught:
            await send_request(pool.bootstrap_link(Lane.READ, timeout_s=1.5))
        message = str(caught.value)
        assert "nobody.invalid:9092: name: does not resolve" in message
        assert f"{gone.address}: connect: connection refused" in message
        assert f"{hung.address}: connected, but no response within" in message
        assert "\n" not in message
        assert [failure.step for failure in caught.value.failures] == [
            ConnectStep.NAME,
            ConnectStep.CONNECT,
            ConnectStep.PROTOCOL,
        ]


async def dead_addresses(count: int) -> list[Address]:
    stubs = brokers(count)
    async with running(*stubs):
        return [stub.address for stub in stubs]


async def connection_error(bootstrap: Address, known: Sequence[Address]) -> AllAddressesFailedError:
    async with pool_of(bootstrap) as pool:
        pool.learn(dict(enumerate(known)))
        with pytest.raises(AllAddressesFailedError) as caught:
            await send_request(pool.bootstrap_link(Lane.READ, timeout_s=1))
    return caught.value


@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "kind"),
    [
        (("dead", "also dead", "hung"), FailureKind.TIMEOUT),
        (("dead", "also dead", "unresolvable"), FailureKind.OTHER),
        (("dead", "unresolvable", "hung"), FailureKind.TIMEOUT),
    ],
)
async def test_broker_that_may_be_running_outranks_refusals_in_any_order(monkeypatch, faults, kind) -> None:
    monkeypatch.setattr(random, "shuffle", lambda _: None)
    (hung,) = brokers(1)
    hung.is_hung = True
    async with running(hung):
        dead, also_dead = await dead_addresses(2)
        nameless = Address("0.invalid", 9092)  # It sorts before the other addresses.
        addresses = {"dead": dead, "also dead": also_dead, "hung": hung.address, "unresolvable": nameless}
        errors = [
            await connection_error(dead, [addresses[fault] for fault in order])
            for order in itertools.permutations(faults)
        ]
    assert {error.kind for error in errors} == {kind}
    assert len({error.address for error in errors}) == 1


async def test_hung_bootstrap_address_does_not_outrank_the_refusals_of_all_brokers() -> None:
    (proxy,) = brokers(1)
    proxy.is_hung = True
    async with running(proxy):
        error = await connection_error(proxy.address, await dead_addresses(5))
    assert error.kind is FailureKind.REFUSED
    assert str(proxy.address) in str(error)


async def test_bootstrap_error_is_just_the_address_and_the_reason_if_there_is_only_one_address() -> None:
    async with pool_of(UNRESOLVABLE) as pool:
        with pytest.raises(ConnectError) as caught:
            await send_request(pool.bootstrap_link(Lane.READ, timeout_s=5))
        assert str(caught.value) == "nobody.invalid:9092: name: does not resolve"


async def test_bootstrap_error_lists_at_most_four_failed_addresses() -> None:
    addresses = [Address(f"n{number}.invalid", 9092) for number in range(9)]
    async with pool_of(*addresses) as pool:
        with pytest.raises(AllAddressesFailedError, match=r"; and 5 more$") as caught:
            await send_request(pool.bootstrap_link(Lane.READ, timeout_s=5))
        assert len(caught.value.failures) == 9


async def test_bootstrap_connection_recovers_when_the_broker_restarts() -> None:
    stubs = brokers(1)
    async with running(*stubs), pool_of(stubs[0].address) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        await send_request(link)
        await stubs[0].stop()
        for _ in range(30):
            with pytest.raises(ConnectError, match="connect: connection refused"):
                await send_request(link)
        await stubs[0].restart()
        async with asyncio.timeout(PATIENCE_S):
            while True:
                with contextlib.suppress(ConnectError):
                    assert await send_request(link) == 0
                    break
                await asyncio.sleep(0.01)


async def test_change_with_a_lost_response_is_not_resent_to_another_broker() -> None:
    stubs = brokers(2)
    for stub in stubs:
        stub.closes_at = CREATE_TOPICS
    async with running(*stubs), pool_of(*(stub.address for stub in stubs)) as pool:
        with pytest.raises(ConnectionLostError):
            await send_request(pool.bootstrap_link(Lane.ADMIN, timeout_s=5), CREATE_TOPICS)
        assert sum(stub.keys().count(CREATE_TOPICS) for stub in stubs) == 1


async def test_concurrent_callers_share_one_broker_connection() -> None:
    stubs = brokers(1)
    async with running(*stubs), pool_of(stubs[0].address) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=5)
        assert set(await asyncio.gather(*(send_request(link) for _ in range(20)))) == {0}
        assert stubs[0].connections == 1


async def test_bootstrap_connection_reports_the_api_versions_of_the_connected_broker() -> None:
    stubs = brokers(1)
    async with running(*stubs), pool_of(stubs[0].address) as pool:
        assert METADATA in await pool.bootstrap_link(Lane.READ, timeout_s=5).versions()
        stubs[0].is_hung = True
        stubs[0].cut()
        with pytest.raises((ConnectError, NoResponseError)):
            await send_request(pool.bootstrap_link(Lane.READ, timeout_s=0.2))


async def test_healthy_broker_is_not_blamed_if_a_hung_broker_has_used_up_the_timeout() -> None:
    hung, healthy = brokers(2)
    hung.is_hung = True
    async with running(hung, healthy), pool_of(hung.address, healthy.address) as pool:
        pool.choice.prefer(pool.endpoint(hung.address))
        with pytest.raises(ConnectError) as caught:
            await send_request(pool.bootstrap_link(Lane.READ, timeout_s=0.3))
        assert caught.value.address == str(hung.address)
        assert await send_request(pool.bootstrap_link(Lane.READ, timeout_s=PATIENCE_S)) == 1
