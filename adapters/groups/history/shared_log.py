"""Lets the groups of one command share what they read from `__consumer_offsets`, which only grows at its end."""

import time
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.leaders import unknown_topic
from ktui.adapters.client.reader import PartitionReader, ReadableRange
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.history.batch_index import BatchIndex

_MAX_BYTES: Final = 32 << 20
_EXTENT_TIMEOUT_S: Final = 0.5
"""One unresponsive broker must not use up the time that the groups of other brokers have to read their commits."""


class LogExtent(NamedTuple):
    """The offset ranges of all partitions of the commit log, and the time in milliseconds when they were read."""

    reader: PartitionReader
    ranges: Mapping[int, ReadableRange | AdapterError]
    at_ms: int


type ReadExtent = Callable[[], Awaitable[LogExtent]]


async def open_commit_log(client: KafkaClient) -> PartitionReader:
    """Return a reader of `__consumer_offsets`. Raises AdapterError."""
    reader = await PartitionReader.open(client, OFFSETS_TOPIC, read_committed=False)
    if not reader.partitions:
        raise unknown_topic(OFFSETS_TOPIC)
    return reader


async def read_log_extent(client: KafkaClient) -> LogExtent:
    """Read the ranges of all partitions, omitting them all if that is slow. Raises AdapterError."""
    reader = await open_commit_log(client)
    at_ms = round(time.time() * 1000)
    try:
        async with network_timeout(_EXTENT_TIMEOUT_S):
            return LogExtent(reader, await reader.ranges(), at_ms)
    except TimeoutError:
        return LogExtent(reader, {}, at_ms)


class _Fetched:
    def __init__(self) -> None:
        self.by_position: dict[tuple[int, int], BatchIndex] = {}
        """The responses by partition and requested offset, oldest first."""
        self.size = 0


_FETCHED: ContextVar[_Fetched | None] = ContextVar("_FETCHED", default=None)


@contextmanager
def remembering_commits() -> Iterator[None]:
    """Fetch each part of the commit log only once in the block, which must be for one cluster."""
    token = _FETCHED.set(_Fetched())
    try:
        yield
    finally:
        _FETCHED.reset(token)


async def fetch_commits(
    reader: PartitionReader, partition: int, offset: int, max_bytes: int
) -> tuple[BatchIndex, str | None]:
    """Fetch from the commit log, and return the batches and the last damage among them, if any.

    Remembered batches can end before the log does, as any response can.
    """
    known = _FETCHED.get()
    position = (partition, offset)
    if known is not None and position in known.by_position:
        return known.by_position[position], None
    fetched = await reader.fetch(partition, offset, max_bytes)
    index = BatchIndex(fetched.data, fetched.batches)
    if fetched.damage:
        return index, f"{OFFSETS_TOPIC} {fetched.damage[-1]}"
    if known is not None and index.batches and position not in known.by_position:
        known.by_position[position] = index
        known.size += len(index.data)
        while known.size > _MAX_BYTES:
            known.size -= len(known.by_position.pop(next(iter(known.by_position))).data)
    return index, None
