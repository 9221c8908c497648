"""Running work on the feed's thread and awaiting the result on the UI's event loop."""

import asyncio
from collections.abc import Awaitable, Callable

from ktui.adapters.client.connections.blocking.policy import Purpose, sending_as
from ktui.adapters.common.concurrency import shielded
from ktui.tui.console.feed import FeedPort
lazy from ktui.adapters.live.connect import LiveCluster


async def run_on_feed[T](
    feed: FeedPort, work: Callable[[LiveCluster], Awaitable[T]], *, purpose: Purpose = Purpose.ESSENTIAL
) -> T:
    """Run `work` on the feed's thread and return its result. The work continues even if the caller is cancelled.

    This is for the steps of a change, whose requests may block a ZooKeeper-mode broker. Timers use `PeriodicReader`.
    """
    with sending_as(purpose):
        running = feed.submit(work)
    return await shielded(asyncio.wrap_future(running))
