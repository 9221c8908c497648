"""Sends the reads of several lanes over one connection, so that a distant broker serves them in one round trip.

A broker responds in order, so a slow request holds up those behind it. They are then sent again on their own lanes,
which no longer share this broker's connection. Near the cluster, waiting for an idle connection costs less than that.

One-shot commands, whose pool has `shares_connections`, do this from 50 ms away, and the console only for its first
Metadata request. Requests that can block are never pipelined. Nor are changes, except for a non-transactional
InitProducerId, which is harmless to repeat. `tests/tui/cli/test_round_trips.py` pins the main commands' round
trips.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection
from typing import Final

from ktui.adapters.client.connections.lane import Lane

READ_LANES: Final = frozenset(
    {Lane.READ, Lane.OFFSETS, Lane.WHOLE, Lane.BULK, Lane.LOG_DIRS, Lane.GROUPS, Lane.FORWARD}
)
"""The lanes whose requests may be sent twice, do not wait for records, and are not timed."""
MIN_ROUND_TRIP_S: Final = 0.05


class HeldUpError(Exception):
    """The request was behind an unanswered request of another lane, and was given up."""


class Pipeline:
    """The requests in flight on the connection that the lanes of one address share."""

    def __init__(self) -> None:
        self.has_stalled = False
        """Whether a request was held up, failed or was given up. The lanes then use their own connections."""
        self._responses: dict[asyncio.Future[None], Lane] = {}

    @property
    def has_other_lanes(self) -> bool:
        """Whether a request is in flight that does not belong to the READ lane, which owns the connection."""
        return any(lane is not Lane.READ for lane in self._responses.values())

    async def send(self, lane: Lane, request: Callable[[], Awaitable[bytes]], patience_s: float) -> bytes:
        """Send a request. Raises HeldUpError unless the other lanes' earlier ones succeed within `patience_s`."""
        loop = asyncio.get_running_loop()
        ahead = [response for response, other in self._responses.items() if other is not lane]
        responded: asyncio.Future[None] = loop.create_future()
        self._responses[responded] = lane
        try:
            async with asyncio.timeout(None) as limit:
                timer = loop.call_later(patience_s, _expire_if_held_up, limit, ahead)
                try:
                    response = await request()
                finally:
                    timer.cancel()
        except TimeoutError:
            if not limit.expired():
                raise
            raise HeldUpError from None
        else:
            responded.set_result(None)
            return response
        finally:
            del self._responses[responded]
            self.has_stalled |= not responded.done()


def _expire_if_held_up(limit: asyncio.Timeout, ahead: Collection[asyncio.Future[None]]) -> None:
    if not all(response.done() for response in ahead):
        limit.reschedule(asyncio.get_running_loop().time())
