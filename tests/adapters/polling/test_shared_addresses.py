"""Brokers that advertise one address, by mistake or behind a gateway."""

from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client import wrong_addresses
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.polling import shared_addresses
from ktui.adapters.polling.shared_addresses import SharedAddressPoller
from tests.adapters.polling.poll_states import state

UNIQUE = {broker: Address("host", 9090 + broker) for broker in (1, 2, 3)}
WRONG_BROKER = error_for_code(ErrorCode.INVALID_REQUEST)


@pytest.mark.parametrize(
    ("up", "responses", "expected"),
    [
        pytest.param((1, 2, 3), [{}, WRONG_BROKER], ["red"], id="mistake"),
        pytest.param((1, 2, 3), [{}, {}], [], id="gateway"),
        pytest.param((1, 2, 3), [WRONG_BROKER, WRONG_BROKER], ["note"], id="no-broker-configs"),
        pytest.param(
            (1, 2, 3), [error_for_code(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)], ["note"], id="denied"
        ),
        pytest.param((1, 2), [], [], id="address-of-a-stopped-broker"),
    ],
)
async def test_shared_address_is_tested_once_and_is_critical_if_it_hides_a_broker(
    up: tuple[int, ...], responses: list[object], expected: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        wrong_addresses, "describe_broker_configs", describe := AsyncMock(side_effect=responses)
    )
    polled, events = state(brokers=up)
    poller = SharedAddressPoller(polled)

    polled.pool.learn({**UNIQUE, 3: UNIQUE[2]})
    await poller.poll()
    await poller.poll()
    assert [problem.severity for problem in events.problems()] == expected

    polled.pool.learn(UNIQUE)
    await poller.poll()
    assert (events.problems(), describe.await_count) == ((), len(responses))


async def test_timeout_does_not_resolve_a_proven_duplicate(monkeypatch: pytest.MonkeyPatch) -> None:
    responses = [{}, WRONG_BROKER, NoResponseError("timed out"), {}, {}]
    monkeypatch.setattr(wrong_addresses, "describe_broker_configs", AsyncMock(side_effect=responses))
    monkeypatch.setattr(shared_addresses, "_RECHECK_S", 0)
    polled, events = state()
    polled.pool.learn({**UNIQUE, 3: UNIQUE[2]})
    poller = SharedAddressPoller(polled)

    for expected in (["red"], ["red"], []):
        await poller.poll()
        assert [problem.severity for problem in events.problems()] == expected
