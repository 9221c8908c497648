"""In-memory brokers that serve the sample records up to the playback time. They open no socket."""

import asyncio
import struct
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.primitive_types import WireReader
from ktui.adapters.client.types import OffsetSpec, TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.addresses import Address
from ktui.adapters.recordings.playback_status import PlaybackStatus
from ktui.adapters.recordings.samples.logs import SampleLog, generate_logs

_VERSIONS: Final[Mapping[int, VersionRange]] = {
    ApiKey.METADATA: VersionRange(4, 4),
    ApiKey.LIST_OFFSETS: VersionRange(2, 2),
    ApiKey.FETCH: VersionRange(4, 4),
}
"""The simplest versions that a tail can use."""
_ADDRESS: Final = Address("demo.invalid", 9092)
_HISTORY_S: Final = 600
"""How long before the recording the records begin."""
_FETCH_WAIT_S: Final = 0.05
_NULL_STRING: Final = struct.pack(">h", -1)
_NOT_THROTTLED: Final = struct.pack(">i", 0)
_NO_CONTROLLER: Final = struct.pack(">i", -1)


class SampleBrokers:
    """A `TailedCluster` with the replay's topics and leaders. It is also the `Link` to each of its brokers."""

    address = _ADDRESS
    controller_address = None

    def __init__(
        self, snapshot: Callable[[], ClusterSnapshot], playback: Callable[[], PlaybackStatus]
    ) -> None:
        self.target = ConnectionConfig((_ADDRESS,))
        self.pool: BrokerPool = _SamplePool(self)
        self.gate = self.pool.gate
        self._snapshot = snapshot
        self._playback = playback
        self._partition_counts: dict[str, int] = {}
        """The topics described so far. A tail may still read one after a seek to before its creation."""
        self._logs: dict[str, list[SampleLog]] = {}

    async def versions(self) -> Mapping[int, VersionRange]:
        return _VERSIONS

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        request = WireReader(body, is_flexible=is_flexible)
        await asyncio.sleep(_FETCH_WAIT_S if api_key == ApiKey.FETCH else 0)
        if api_key == ApiKey.METADATA:
            return _NOT_THROTTLED + self._metadata(request)
        # Skip the replica ID and the isolation level, and a fetch's wait and size limits.
        skipped, respond = (">iiiib", self._fetch) if api_key == ApiKey.FETCH else (">ib", self._list_offset)
        request.take(struct.calcsize(skipped))
        names = (request.string() for _ in range(request.int32()))
        return _NOT_THROTTLED + _array(
            _string(name) + _array(respond(name, request) for _ in range(request.int32())) for name in names
        )

    def _metadata(self, request: WireReader) -> bytes:
        snapshot = self._snapshot()
        count = request.int32()
        names = (
            [topic.name for topic in snapshot.topics]
            if count < 0
            else [request.string() for _ in range(count)]
        )
        endpoint = _string(_ADDRESS.host) + _int32(_ADDRESS.port) + _NULL_STRING
        brokers = _array(_int32(broker.id) + endpoint for broker in snapshot.brokers)
        topics = _array(self._describe(snapshot, name) for name in names)
        return brokers + _string(snapshot.cluster_id or "") + _NO_CONTROLLER + topics

    def _describe(self, snapshot: ClusterSnapshot, name: str) -> bytes:
        if (topic := snapshot.topics.get(name)) is None:
            return (
                struct.pack(">h", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) + _string(name) + b"\0" + _array(())
            )
        self._partition_counts[name] = topic.partition_count
        rows = _array(
            struct.pack(">hii", 0, row.index, row.leader)
            + _array(map(_int32, row.replicas))
            + _array(map(_int32, row.isr))
            for row in partitions(topic.table)
        )
        return struct.pack(">h", 0) + _string(name) + struct.pack("?", topic.is_internal) + rows

    def _list_offset(self, topic: str, request: WireReader) -> bytes:
        partition = request.int32()
        timestamp = request.int64()
        log, end = self._log_and_end(topic, partition)
        offset = end if timestamp == OffsetSpec.LATEST else log.offset_at(timestamp)
        return struct.pack(">ihqq", partition, 0, -1, offset if timestamp < 0 or offset < end else -1)

    def _fetch(self, topic: str, request: WireReader) -> bytes:
        partition = request.int32()
        offset = request.int64()
        max_bytes = request.int32()
        log, end = self._log_and_end(topic, partition)
        batch = log.batch(offset, end, max_bytes)
        aborted = _array(())
        return struct.pack(">ihqq", partition, 0, end, end) + aborted + _int32(len(batch)) + batch

    def key_at(self, partition: TopicPartition, at: float) -> bytes | None:
        """Return the key of a partition's first record at or after a time, or None if there is no such record."""
        name, index = partition
        if (topic := self._snapshot().topics.get(name)) is None:
            return None
        self._partition_counts[name] = topic.partition_count
        log, _ = self._log_and_end(name, index)
        offset = log.offset_at(round(at * 1000))
        return log.records[offset].key if offset < len(log.records) else None

    def _log_and_end(self, topic: str, partition: int) -> tuple[SampleLog, int]:
        """Return a partition's log, and its end offset at the playback time."""
        playback = self._playback()
        if topic not in self._logs:
            start_ms = round((playback.begins_at - _HISTORY_S) * 1000)
            end_ms = round(playback.ends_at * 1000)
            self._logs[topic] = generate_logs(topic, self._partition_counts[topic], start_ms, end_ms)
        log = self._logs[topic][partition]
        return log, log.offset_at(round(playback.at * 1000))


class _SamplePool(BrokerPool):
    """A pool whose links all lead to the sample brokers."""

    def __init__(self, brokers: SampleBrokers) -> None:
        super().__init__((_ADDRESS,))
        self._brokers = brokers

    def link(self, node: int | Address, lane: object, *, timeout_s: float, is_urgent: bool = False) -> Any:
        return self._brokers

    def bootstrap_link(self, lane: object, *, timeout_s: float, is_urgent: bool = False) -> Any:
        return self._brokers

    def sibling(self) -> BrokerPool:
        return _SamplePool(self._brokers)


def _int32(value: int) -> bytes:
    return struct.pack(">i", value)


def _string(text: str) -> bytes:
    encoded = text.encode()
    return struct.pack(">h", len(encoded)) + encoded


def _array(items: Iterable[bytes]) -> bytes:
    encoded = list(items)
    return _int32(len(encoded)) + b"".join(encoded)
