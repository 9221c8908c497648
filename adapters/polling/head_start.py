"""The question that takes longest, asked before the modules are loaded that read its answer.

A broker needs a third of a second to tell of two hundred thousand partitions, and Python as long to load the rest.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.client.requests.metadata.request import RawMetadata, fetch_metadata

PATIENCE_S: Final = 0.1
"""Who takes longer to connect is waited for by those who need the answer."""
FIRST_WHOLE_S: Final = 30.0
"""Time for the first full answer: nobody knows how large the cluster is."""


@dataclass(frozen=True, slots=True)
class HeadStart:
    """Connections, and the question about all topics that is under way on them."""

    pool: BrokerPool
    topics: asyncio.Task[RawMetadata]


async def head_start(target: ConnectionConfig) -> HeadStart | None:
    """Ask; None where another source tells of the topics. ConfigError for files that cannot be used."""
    if target.live_log or not target.bootstrap_servers:
        return None
    pool = verified_pool(target)
    link = pool.bootstrap_link(Lane.WHOLE, timeout_s=max(FIRST_WHOLE_S, target.timeout_s))
    is_connected = asyncio.Event()
    topics = asyncio.create_task(_ask(link, is_connected))
    waiting = asyncio.create_task(is_connected.wait())
    await asyncio.wait({topics, waiting}, timeout=PATIENCE_S, return_when=asyncio.FIRST_COMPLETED)
    waiting.cancel()
    topics.add_done_callback(_look_at_failure)
    return HeadStart(pool, topics)


def _look_at_failure(topics: asyncio.Task[RawMetadata]) -> None:
    """Nobody may be there any more who waits for it, and asyncio would write that down."""
    if not topics.cancelled():
        topics.exception()


async def _ask(link: Link, is_connected: asyncio.Event) -> RawMetadata:
    await link.versions()
    is_connected.set()  # the question is on its way before anybody who waits for this goes on
    return await fetch_metadata(link, None)
