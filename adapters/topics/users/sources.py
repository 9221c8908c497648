"""The reads that do not depend on the topic, cached so that a plan for many topics or groups makes each once."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection
from typing import Any, Final, cast

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, NoResponseError

TIMED_OUT: Final = "no response in time"


class UserSources:
    """The servers that know a topic's users, with the results of the reads that were made so far."""

    def __init__(
        self,
        client: KafkaClient,
        target: ConnectionConfig,
        topic_names: Collection[str] | None = None,
        *,
        is_quick: bool = False,
    ) -> None:
        """Pass the names of all topics if they are known. `is_quick` skips the reads that grow with the cluster."""
        self.client = client
        self.target = target
        self.topic_names = topic_names
        self.is_quick = is_quick
        self._results: dict[str, Any] = {}
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    async def once[T](self, key: str, read: Callable[[], Awaitable[T]]) -> T:
        """Return the result of a read, or raise its AdapterError. A read that was given up is not tried again."""
        async with self._locks[key]:
            if key not in self._results:
                self._results[key] = NoResponseError(TIMED_OUT)
                try:
                    self._results[key] = await read()
                except AdapterError as error:
                    self._results[key] = error
        if isinstance(result := self._results[key], AdapterError):
            raise result
        return cast(T, result)

    async def all_topic_names(self) -> Collection[str]:
        """Return the names of all topics, downloading their metadata if necessary. Raises AdapterError."""
        if self.topic_names is None:
            self.topic_names = frozenset(await self.once("topics", self.client.topic_names))
        return self.topic_names
