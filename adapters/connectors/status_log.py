"""Reads Kafka Connect's status topic to find when each connector and task entered its state.

Workers do not report that topic's name, so topics with a likely name are tried. A record is used only if it
agrees with the state that the worker reports.
"""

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
from ktui.adapters.connectors.state_times import InstanceId, with_state_times
from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.records.reading.record_stream import RecordStream

_STATUS_TOPIC_NAME: Final = re.compile(r"connect.*status", re.IGNORECASE)
_MAX_TOPICS: Final = 5
_RESPONSE_TIMEOUT_S: Final = 5.0
_FETCH_BYTES: Final = 1 << 18
_MAX_BYTES: Final = 8 << 20
"""The maximum total size of the record values read from one partition."""
_FIRST_SPAN: Final = 500
"""The number of offsets scanned first, from the end of the partition. Each further scan covers four times as many."""


class _ExpectedStatus(NamedTuple):
    """The state and worker that the status record of a connector or task must match."""

    part: InstanceId
    state: str
    worker: str


async def read_state_times(
    pool: BrokerPool, topics: TopicMap, connectors: Iterable[Connector]
) -> Mapping[InstanceId, float]:
    """Return when each connector and task entered its state, in seconds since the epoch, as far as the status
    topic shows.

    This never raises AdapterError.
    """
    wanted = dict(_expected_statuses(connectors))
    found: dict[InstanceId, float] = {}
    names = [topic.name for topic in topics if _STATUS_TOPIC_NAME.search(topic.name)]
    for name in names[:_MAX_TOPICS]:
        remaining = {key: expected for key, expected in wanted.items() if expected.part not in found}
        if remaining:
            found |= await _scan_status_topic(pool, name, remaining)
    return found


async def load_state_times(
    pool: BrokerPool, topics: TopicMap, connectors: Sequence[Connector]
) -> tuple[Connector, ...]:
    """Return the connectors with their state start times read from the status topics.

    Each Connect cluster is looked up separately, because two clusters may use the same connector name.
    """
    dated: dict[tuple[str, str], Connector] = {}
    for connect in dict.fromkeys(connector.connect for connector in connectors):
        cluster_connectors = [connector for connector in connectors if connector.connect == connect]
        found = with_state_times(cluster_connectors, await read_state_times(pool, topics, cluster_connectors))
        dated |= {(connect, connector.name): connector for connector in found}
    return tuple(dated[connector.connect, connector.name] for connector in connectors)


def _expected_statuses(connectors: Iterable[Connector]) -> Iterable[tuple[bytes, _ExpectedStatus]]:
    """Yield the status topic key and expected status of each connector and task."""
    for connector in connectors:
        own = _ExpectedStatus((connector.name, None), connector.state, connector.worker)
        yield f"status-connector-{connector.name}".encode(), own
        for task in connector.tasks:
            key = f"status-task-{connector.name}-{task.id}".encode()
            yield key, _ExpectedStatus((connector.name, task.id), task.state, task.worker)


async def _scan_status_topic(
    pool: BrokerPool, name: str, wanted: Mapping[bytes, _ExpectedStatus]
) -> dict[InstanceId, float]:
    """Return the state start times found in one candidate status topic, or nothing if it cannot be opened."""
    try:
        reader = await PartitionReader.open(
            KafkaClient(pool, timeout_s=_RESPONSE_TIMEOUT_S), name, read_committed=False
        )
    except AdapterError:
        return {}
    by_partition: defaultdict[int, dict[bytes, _ExpectedStatus]] = defaultdict(dict)
    for key, expected in wanted.items():
        by_partition[partition_for_key("murmur2", key, max(1, len(reader.partitions)))][key] = expected
    results = await asyncio.gather(
        *(
            _StatusPartitionScanner(reader, index).read(
                readable.offsets.start, readable.offsets.stop, by_partition[index]
            )
            for index, readable in (await reader.ranges(by_partition)).items()
            if not isinstance(readable, AdapterError)
        )
    )
    return {part: timestamp for found in results for part, timestamp in found.items()}


class _StatusPartitionScanner:
    """A backward scanner of one status topic partition, with a limit on the bytes it reads."""

    def __init__(self, reader: PartitionReader, index: int) -> None:
        self._reader = reader
        self._index = index
        self._bytes = 0

    async def read(
        self, start: int, end: int, wanted: Mapping[bytes, _ExpectedStatus]
    ) -> dict[InstanceId, float]:
        """Scan backwards for the latest record of each key, and return the times of those that match the
        expected status.
        """
        remaining = dict(wanted)
        found = dict[InstanceId, float]()
        span = _FIRST_SPAN
        while remaining and end > start and self._bytes < _MAX_BYTES:
            first = max(start, end - span)
            try:
                newest = await self._latest_records(first, end, remaining)
            except AdapterError:
                break
            for key, (timestamp_ms, value) in newest.items():
                expected = remaining.pop(key)
                if timestamp_ms >= 0 and _matches_status(value, expected):
                    found[expected.part] = timestamp_ms / 1000
            end = first
            span = 4 * span
        return found

    async def _latest_records(
        self, first: int, end: int, keys: Mapping[bytes, _ExpectedStatus]
    ) -> Mapping[bytes, tuple[int, bytes | None]]:
        """Return the timestamp and value of each key's last record in an offset range, or nothing if the byte
        limit is hit.
        """
        newest: dict[bytes, tuple[int, bytes | None]] = {}
        stream = RecordStream(self._reader, self._index, range(first, end), fetch_bytes=_FETCH_BYTES)
        while not stream.is_done and self._bytes < _MAX_BYTES:
            records = await stream.read()
            self._bytes += sum(len(record.value or b"") for record in records)
            for record in records:
                if record.key is not None and record.key in keys:
                    newest[record.key] = (record.timestamp, record.value)
        stream.require_intact()  # Damage may hide a later status.
        return newest if stream.is_done else {}


def _matches_status(value: bytes | None, wanted: _ExpectedStatus) -> bool:
    """Return whether a status record has the expected state and worker."""
    try:
        status = json.loads(value or b"")
        return (status["state"], status["worker_id"]) == (wanted.state, wanted.worker)
    except ValueError, LookupError, TypeError, RecursionError:
        return False
