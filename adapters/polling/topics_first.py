"""Holds back the broker list until the topics have been read again, after a stale or silent broker is dropped.

With the current broker list and the stale leaders, a partition that has a new leader would be shown as offline.
"""

from collections.abc import Collection
from contextlib import suppress
from typing import Final

from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.polling.poller import Poller, PollState

_MAX_WAIT_S: Final = 5.0
_MAX_FENCED_WAIT_S: Final = 1.0


class TopicsFirst:
    """A barrier that costs one read of the topics for each such broker."""

    def __init__(self, state: PollState, topics: Poller) -> None:
        self._state = state
        self._topics = topics
        self._revision = 0

    async def wait(self, active: Collection[int]) -> None:
        """Wait for a poll of the topics that starts now. One that is in flight may be stale."""
        pool = self._state.pool
        before = self._revision
        self._revision = pool.choice.stale.revision
        has_switched = before != self._revision
        if has_switched or any(each in self._state.up and each not in active for each in self._state.silent):
            with suppress(TimeoutError):
                async with network_timeout(_MAX_WAIT_S if has_switched else _MAX_FENCED_WAIT_S, pool.network):
                    await self._topics.poll_again()
