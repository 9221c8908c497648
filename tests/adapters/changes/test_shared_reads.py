"""A shared read is never older than its limit, and one failure does not spread to later changes."""

import asyncio
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.shared_reads import shared, sharing_reads
from ktui.adapters.common.errors import AuthorizationError, NoResponseError


async def test_read_is_shared_only_in_the_block_and_until_it_is_too_old():
    read = AsyncMock(side_effect=range(9))
    with sharing_reads(1.0):
        assert [await shared(key, read) for key in "aab"] == [0, 0, 1]
        await asyncio.sleep(1.01)
        assert await shared("a", read) == 2
    assert [await shared(key, read) for key in "aa"] == [3, 4]


@pytest.mark.parametrize(
    ("error", "reads"),
    [(NoResponseError("silent"), 2), (AuthorizationError(29, "DENIED", "denied"), 1), (None, 2)],
)
async def test_failed_or_polled_read_serves_only_its_waiting_callers_unless_it_was_denied(error, reads):
    calls = []

    async def read():
        calls.append(None)
        await asyncio.sleep(0.1)
        if error is not None:
            raise error

    with sharing_reads(1.0):
        for _ in range(2):
            callers = (shared("a", read, is_polled=error is None) for _ in range(3))
            assert await asyncio.gather(*callers, return_exceptions=True) == [error] * 3
            await asyncio.sleep(0.01)
    assert len(calls) == reads
