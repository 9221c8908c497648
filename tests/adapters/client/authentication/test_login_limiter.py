"""A password that is revoked during a burst of authentication attempts causes few rejections."""

import asyncio
from collections.abc import Iterable

import pytest

from ktui.adapters.client.authentication.login_limiter import ClusterLoginLimiter
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthenticationError, ConnectStep, FailureKind


async def rejections(revoked_after: int, *bursts: Iterable[int]) -> int:
    """Log in to the brokers of each burst at once, and return how many logins were rejected."""
    limiter = ClusterLoginLimiter(lambda: 0.0)
    attempts = 0

    async def log_in() -> None:
        nonlocal attempts
        for _ in range(5):
            await asyncio.sleep(0)
        attempts += 1
        if attempts > revoked_after:
            raise AuthenticationError("broker", ConnectStep.SASL, "wrong password", FailureKind.SASL)

    for burst in bursts:
        addresses = (Address("127.0.0.1", 9092 + broker) for broker in burst)
        logins = (limiter.authenticate(each, log_in, may_be_wrong=lambda: False) for each in addresses)
        await asyncio.gather(*logins, return_exceptions=True)
    return attempts - revoked_after


@pytest.mark.slow
async def test_revoking_a_password_during_64_concurrent_logins_causes_at_most_eight_failures() -> None:
    assert max([await rejections(accepted, range(64)) for accepted in range(64)]) == 8


@pytest.mark.parametrize(
    ("before", "after", "expected"), [([0], [0, 0, 0], 1), ([0], [1, 2, 3], 2), ([0, 1], [1, 1, 0], 2)]
)
async def test_password_revoked_just_after_a_successful_login_is_tried_at_most_twice(
    before: list[int], after: list[int], expected: int
) -> None:
    assert await rejections(len(before), before, after) == expected
