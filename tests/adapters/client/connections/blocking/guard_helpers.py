"""Shared helpers for tests of blocking requests."""

import asyncio
from collections.abc import Callable

from tests.support.patience import PROCESS_PATIENCE_S

CLUSTER_ID = "stub-cluster"


async def until(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(PROCESS_PATIENCE_S):
        while not condition():  # noqa: ASYNC110 - the stubs have no event for it
            await asyncio.sleep(0.005)
