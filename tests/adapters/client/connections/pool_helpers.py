"""Builds connection pools over stub brokers."""

import asyncio
import contextlib
from collections.abc import AsyncIterator

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from tests.adapters.client.connections.stub import (
    CREATE_TOPICS,
    METADATA,
    Stub,
    running,
)
from tests.support.patience import PATIENCE_S


@contextlib.asynccontextmanager
async def pool_of(*stubs: Stub, idle_s: float = 60) -> AsyncIterator[BrokerPool]:
    async with running(*stubs):
        pool = BrokerPool([stub.address for stub in stubs], idle_s=idle_s)
        try:
            yield pool
        finally:
            await pool.close()


def responding_stub(text: bytes = b"yes") -> Stub:
    return Stub(responses={METADATA: text, CREATE_TOPICS: text})


async def send_raw_request(link: Link, api_key: int = METADATA) -> bytes:
    return await link.request(api_key, 5, b"?", is_flexible=False)


async def wait_for_request(stub: Stub, api_key: int) -> None:
    """Wait until the stub has received this request."""
    async with asyncio.timeout(PATIENCE_S):
        while not any(request.api_key == api_key for request in stub.received):  # noqa: ASYNC110 - it has no events
            await asyncio.sleep(0.001)
