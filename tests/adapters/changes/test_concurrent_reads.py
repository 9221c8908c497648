"""Tests for concurrent best-effort requests."""

import asyncio

from ktui.adapters.changes.concurrent_reads import best_effort_each


async def test_reads_that_are_cancelled_before_they_start_create_no_request() -> None:
    created = []

    def request(broker):
        created.append(broker)
        return asyncio.sleep(0, -broker)

    reading = asyncio.create_task(best_effort_each(request, [1, 2]))
    await asyncio.sleep(0)  # Its tasks now exist, but have not run.
    reading.cancel()
    await asyncio.wait([reading])
    assert not created
    assert await best_effort_each(request, [1, 2]) == [-1, -2]
