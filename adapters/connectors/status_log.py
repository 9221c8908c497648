"""Reads Kafka Connect's status topic to find when each connector and task entered its state.

Workers do not report that topic's name, so topics with a likely name are tried. A record is used only if it
agrees with the state that the worker reports.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.state_times import Part, with_times
from ktui.adapters.records.partitioning.partitioners import partition_of
from ktui.adapters.records.reading.record_stream import RecordStream

_NAMES: Final = re.compile(r"connect.*status", re.IGNORECASE)
_MOST_TOPICS: Final = 5
_ANSWER_S: Final = 5.0
_PIECE: Final = 1 << 18
_MOST_BYTES: Final = 8 << 20
"""The maximum total size of the record values read from one partition."""
_FIRST_SPAN: Final = 500
"""The number of offsets scanned first, from the end of the partition. Each further scan covers four times as many."""


class _Wanted(NamedTuple):
    """The state and worker that the status record of a connector or task must match."""

    part: Part
    state: str
    worker: str


async def states_since(
    pool: BrokerPool, topics: TopicMap, connectors: Iterable[Connector]
) -> Mapping[Part, float]:
    """Return when each connector and task entered its state, in seconds since the epoch, as far as the status
    topic shows.

    This never raises AdapterError.
    """
    wanted = dict(_wanted(connectors))
    found: dict[Part, float] = {}
    names = [topic.name for topic in topics if _NAMES.search(topic.name)]
    for name in names[:_MOST_TOPICS]:
        left = {key: one for key, one in wanted.items() if one.part not in found}
        if left:
            found |= await _read_topic(pool, name, left)
    return found


async def with_states_since(
    pool: BrokerPool, topics: TopicMap, connectors: Sequence[Connector]
) -> tuple[Connector, ...]:
    """Return the connectors with their state start times read from the status topics.

    Each Connect cluster is looked up separately, because two clusters may use the same connector name.
    """
    dated: dict[tuple[str, str], Connector] = {}
    for connect in dict.fromkeys(each.connect for each in connectors):
        some = [each for each in connectors if each.connect == connect]
        found = with_times(some, await states_since(pool, topics, some))
        dated |= {(connect, each.name): each for each in found}
    return tuple(dated[each.connect, each.name] for each in connectors)


def _wanted(connectors: Iterable[Connector]) -> Iterable[tuple[bytes, _Wanted]]:
    """Yield the status topic key and expected status of each connector and task."""
    for each in connectors:
        own = _Wanted((each.name, None), each.state, each.worker)
        yield f"status-connector-{each.name}".encode(), own
        for task in each.tasks:
            key = f"status-task-{each.name}-{task.id}".encode()
            yield key, _Wanted((each.name, task.id), task.state, task.worker)


async def _read_topic(pool: BrokerPool, name: str, wanted: Mapping[bytes, _Wanted]) -> dict[Part, float]:
    """Return the state start times found in one candidate status topic, or nothing if it cannot be opened."""
    try:
        reader = await PartitionReader.open(
            KafkaClient(pool, timeout_s=_ANSWER_S), name, read_committed=False
        )
    except AdapterError:
        return {}
    by_partition: defaultdict[int, dict[bytes, _Wanted]] = defaultdict(dict)
    for key, one in wanted.items():
        by_partition[partition_of("murmur2", key, max(1, len(reader.partitions)))][key] = one
    told = await asyncio.gather(
        *(
            _Partition(reader, index).read(readable.offsets.start, readable.offsets.stop, by_partition[index])
            for index, readable in (await reader.ranges(by_partition)).items()
            if not isinstance(readable, AdapterError)
        )
    )
    return {part: at for found in told for part, at in found.items()}


class _Partition:
    """A backward scanner of one status topic partition, with a limit on the bytes it reads."""

    def __init__(self, reader: PartitionReader, index: int) -> None:
        self._reader = reader
        self._index = index
        self._bytes = 0

    async def read(self, start: int, end: int, wanted: Mapping[bytes, _Wanted]) -> dict[Part, float]:
        """Scan backwards for the latest record of each key, and return the times of those that match the
        expected status.
        """
        left, found, span = dict(wanted), dict[Part, float](), _FIRST_SPAN
        while left and end > start and self._bytes < _MOST_BYTES:
            first = max(start, end - span)
            try:
                newest = await self._newest(first, end, left)
            except AdapterError:
                break
            for key, (at_ms, value) in newest.items():
                one = left.pop(key)
                if at_ms >= 0 and _says(value, one):
                    found[one.part] = at_ms / 1000
            end, span = first, 4 * span
        return found

    async def _newest(
        self, first: int, end: int, keys: Mapping[bytes, _Wanted]
    ) -> Mapping[bytes, tuple[int, bytes | None]]:
        """Return the timestamp and value of each key's last record in an offset range, or nothing if the byte
        limit is hit.
        """
        newest: dict[bytes, tuple[int, bytes | None]] = {}
        stream = RecordStream(self._reader, self._index, range(first, end), fetch_bytes=_PIECE)
        while not stream.is_done and self._bytes < _MOST_BYTES:
            records = await stream.read()
            self._bytes += sum(len(record.value or b"") for record in records)
            for record in records:
                if record.key is not None and record.key in keys:
                    newest[record.key] = (record.timestamp, record.value)
        return newest if stream.is_done else {}


def _says(value: bytes | None, wanted: _Wanted) -> bool:
    """Return whether a status record has the expected state and worker."""
    try:
        told = json.loads(value or b"")
        return (told["state"], told["worker_id"]) == (wanted.state, wanted.worker)
    except (ValueError, LookupError, TypeError, RecursionError):
        return False
