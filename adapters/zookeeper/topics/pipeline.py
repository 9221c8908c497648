"""Pipelines bulk reads, and returns their responses in request order."""

import asyncio
from collections import deque
from typing import Final

from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.topics.topic_records import NodesRequest

MAX_IN_FLIGHT: Final = 3
"""The limit of concurrent requests. The server works while ktui decodes, and brokers' requests never wait long."""


class ReadPipeline:
    """A queue of in-flight bulk reads, for one session and one task.

    Responses are returned in request order, so that old data never replaces newer data.
    """

    def __init__(self, session: ZkSession) -> None:
        self.session = session
        self._in_flight: deque[tuple[NodesRequest, asyncio.Task[bytes]]] = deque()

    def __len__(self) -> int:
        return len(self._in_flight)

    @property
    def is_full(self) -> bool:
        return len(self._in_flight) >= MAX_IN_FLIGHT

    async def send(self, question: NodesRequest) -> None:
        """Send a request without waiting for its response. The caller must ensure that the pipeline is not full."""
        task = asyncio.create_task(self.session.read_many(question.paths()))
        self._in_flight.append((question, task))
        await asyncio.sleep(0)  # Send it now, before handling responses that may have arrived already.

    async def receive(self) -> tuple[NodesRequest, bytes]:
        """Wait for the oldest request, and return it with its response. Raises NoResponseError if the
        connection breaks.
        """
        request, task = self._in_flight.popleft()
        try:
            return request, await task
        finally:
            task.cancel()

    async def close(self) -> None:
        """Cancel all in-flight requests."""
        tasks = [task for _, task in self._in_flight]
        self._in_flight.clear()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
