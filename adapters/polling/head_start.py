"""Sends the slow Metadata request for all topics before the modules that decode its response are imported.

A broker needs a third of a second to describe 200,000 partitions, and Python needs about as long for the
imports.
"""

import asyncio
from dataclasses import dataclass
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.client.requests.metadata.request import RawMetadata, fetch_metadata

CONNECT_WAIT_S: Final = 0.1
"""The longest wait for the connection here. Any further waiting is left to the code that needs the response."""
FIRST_METADATA_TIMEOUT_S: Final = 30.0
"""The timeout for the first full Metadata response, when the cluster's size is still unknown."""


@dataclass(frozen=True, slots=True)
class HeadStart:
    """A connection pool, and the Metadata request for all topics that is already in flight on it."""

    pool: BrokerPool
    topics: asyncio.Task[RawMetadata]


async def prefetch_metadata(target: ConnectionConfig) -> HeadStart | None:
    """Start a Metadata request for all topics, or return None if another source provides the topics.

    Raises ConfigError if a configured file cannot be used.
    """
    if target.live_log or not target.bootstrap_servers:
        return None
    pool = verified_pool(target)
    link = pool.bootstrap_link(Lane.WHOLE, timeout_s=max(FIRST_METADATA_TIMEOUT_S, target.timeout_s))
    is_connected = asyncio.Event()
    topics = asyncio.create_task(_fetch_all_metadata(link, is_connected))
    waiting = asyncio.create_task(is_connected.wait())
    await asyncio.wait({topics, waiting}, timeout=CONNECT_WAIT_S, return_when=asyncio.FIRST_COMPLETED)
    waiting.cancel()
    topics.add_done_callback(_retrieve_exception)
    return HeadStart(pool, topics)


def _retrieve_exception(topics: asyncio.Task[RawMetadata]) -> None:
    """Retrieve the task's exception, so that asyncio does not log it if the task is never awaited."""
    if not topics.cancelled():
        topics.exception()


async def _fetch_all_metadata(link: Link, is_connected: asyncio.Event) -> RawMetadata:
    """Connect, set `is_connected`, and return the raw Metadata response for all topics."""
    await link.versions()
    is_connected.set()  # The request is sent before any waiter resumes.
    return await fetch_metadata(link, None)
