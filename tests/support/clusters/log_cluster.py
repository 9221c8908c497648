"""In-memory brokers behind the `Link` interface, with the faults that every reader must handle."""

from __future__ import annotations

import asyncio
import struct
from bisect import bisect
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import groupby
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectionLostError
from tests.adapters.client.connections.scripted_link import Sent, response
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, with_checksum
from tests.support.clusters.stubs import StubLink
from tests.support.clusters.tables import build_table

NOW_MS: Final = 1_798_000_000_000
BROKERS: Final = (1, 2)
ZSTD: Final = 4
_TRANSACTIONAL: Final = 0x10
_CONTROL: Final = 0x20
_MAX_TIMESTAMP: Final = -3
_EARLIEST_LOCAL: Final = -4
_DEBUGGING_REPLICA: Final = -2
PRODUCER_ID: Final = 7
_VERSIONS: Final[Mapping[int, VersionRange]] = {
    ApiKey.METADATA: VersionRange(12, 12),
    ApiKey.LIST_OFFSETS: VersionRange(8, 8),
    ApiKey.FETCH: VersionRange(16, 16),
}


class StoredBatch(NamedTuple):
    offsets: range
    data: bytes
    timestamps: Sequence[int] = ()
    """The timestamp of each record. Compaction may have removed the records, but not `max_timestamp`."""
    max_timestamp: int = -1
    values: Sequence[bytes | None] = ()
    """The values that were appended, whatever has happened to `data` since."""


@dataclass
class FakePartition:
    """The log of one partition. A record's timestamp is `NOW_MS` plus its offset, unless it is given."""

    leader: int = 1
    leader_epoch: int = 0
    log_start: int = 0
    batches: list[StoredBatch] = field(default_factory=list)
    segment_starts: list[int] = field(default_factory=list)
    open_from: int | None = None
    aborted: list[range] = field(default_factory=list)
    local_start: int = 0
    """Earlier offsets are in tiered storage. A fetch of them returns no records unless it waits long enough."""
    remote_read_s: float = float("inf")
    withholds_end: bool = False
    """Whether the leader is new, and its high watermark has not yet reached its log end (KIP-207)."""
    unreplicated: list[bytes] = field(default_factory=list)
    """The values above the high watermark, which only the leader has."""

    @property
    def high_watermark(self) -> int:
        return self.batches[-1].offsets.stop if self.batches else self.log_start

    @property
    def last_stable(self) -> int:
        return self.high_watermark if self.open_from is None else self.open_from

    def append(
        self,
        records: Iterable[tuple[bytes | None, bytes | None]],
        *,
        codec: int = 0,
        attributes: int = 0,
        producer_id: int = -1,
        timestamp: int | None = None,
    ) -> None:
        """Append one batch of keys and values."""
        made = [
            SampleRecord(offset, timestamp or NOW_MS + offset, key, value, [])
            for offset, (key, value) in enumerate(records, self.high_watermark)
        ]
        data = batch(
            made,
            codec=codec,
            attributes=attributes,
            producer_id=PRODUCER_ID if attributes and producer_id < 0 else producer_id,
        )
        offsets = range(made[0].offset, made[-1].offset + 1)
        timestamps = [one.timestamp for one in made]
        values = () if attributes & _CONTROL else [one.value for one in made]
        self.batches.append(StoredBatch(offsets, data, timestamps, max(timestamps), values))

    def append_at(self, *timestamps: int, size: int = 1) -> None:
        """Append one batch with a record for each timestamp."""
        made = [
            SampleRecord(n, at, None, bytes(size), []) for n, at in enumerate(timestamps, self.high_watermark)
        ]
        offsets = range(made[0].offset, made[-1].offset + 1)
        self.batches.append(StoredBatch(offsets, batch(made), timestamps, max(timestamps)))

    def append_emptied(self, max_timestamp: int) -> None:
        """Append what compaction keeps of an idempotent producer's last batch: a header without records."""
        offset = self.high_watermark
        header = bytearray(batch([SampleRecord(offset, max_timestamp, None, None, [])])[:61])
        struct.pack_into(">i", header, 8, len(header) - 12)
        struct.pack_into(">i", header, 57, 0)
        self.batches.append(StoredBatch(range(offset, offset + 1), with_checksum(header), (), max_timestamp))

    def roll(self) -> None:
        """Start a new segment."""
        self.segment_starts.append(self.high_watermark)

    def records(self, batches: Iterable[StoredBatch] | None = None) -> list[tuple[int, int]]:
        """Return the offset and timestamp of each record that has not been deleted."""
        return [
            (offset, timestamp)
            for one in (self.batches if batches is None else batches)
            for offset, timestamp in enumerate(one.timestamps, one.offsets.start)
            if offset >= self.log_start
        ]

    def values(self) -> list[bytes | None]:
        """Return the value of each record that has not been deleted, even if consumers cannot read it."""
        stored = (pair for one in self.batches for pair in enumerate(one.values, one.offsets.start))
        return [*(value for offset, value in stored if offset >= self.log_start), *self.unreplicated]

    def search(self, at_ms: int) -> tuple[int, int] | None:
        """Search as a broker does: in one segment of tiered storage, and then in one on the disk."""
        remote = [one for one in self.batches if one.offsets.stop <= self.local_start]
        return self._search(remote, at_ms) or self._search(self.batches[len(remote) :], at_ms)

    def _search(self, batches: Sequence[StoredBatch], at_ms: int) -> tuple[int, int] | None:
        """Search only the first segment whose largest timestamp is late enough."""
        for _, group in groupby(batches, lambda one: bisect(self.segment_starts, one.offsets.start)):
            segment = list(group)
            if max(one.max_timestamp for one in segment) >= at_ms:
                return next((record for record in self.records(segment) if record[1] >= at_ms), None)
        return None

    def newest(self) -> tuple[int, int] | None:
        """Return the record with the largest timestamp on the disk, even if it is below the log start offset."""
        local = [one for one in self.batches if one.offsets.stop > self.local_start]
        newest = max(local, key=lambda one: one.max_timestamp, default=None)
        if newest is None or not newest.timestamps or newest.max_timestamp < 0:
            return None
        return newest.offsets.start + newest.timestamps.index(newest.max_timestamp), newest.max_timestamp

    def append_gap(self, count: int) -> None:
        """Append offsets whose batches compaction has removed."""
        self.batches.append(StoredBatch(range(self.high_watermark, self.high_watermark + count), b""))

    def begin_transaction(self, key: bytes | None = None, value: bytes | None = b"uncommitted") -> None:
        """Append one record in a transaction that stays open."""
        self.open_from = self.high_watermark
        self.append([(key, value)], attributes=_TRANSACTIONAL)

    def append_other_transaction(self, *, commits: bool | None) -> None:
        """Append a second producer's record behind the open transaction, and its marker unless `commits` is None."""
        other = PRODUCER_ID + 1
        self.append([(None, b"other")], attributes=_TRANSACTIONAL, producer_id=other)
        if commits is not None:
            self.append(
                [(bytes([0, 0, 0, commits]), b"")], attributes=_TRANSACTIONAL | _CONTROL, producer_id=other
            )

    def end_transaction(self, *, commit: bool) -> None:
        assert self.open_from is not None
        self.append([(bytes([0, 0, 0, commit]), b"")], attributes=_TRANSACTIONAL | _CONTROL)
        if not commit:
            self.aborted.append(range(self.open_from, self.high_watermark))
        self.open_from = None


class LogCluster:
    """Two brokers. Implements `TailedCluster`."""

    brokers: tuple[int, ...] = BROKERS
    bootstrap = 2
    """The broker that serves the requests for any broker."""

    def __init__(self) -> None:
        self.topics: dict[str, list[FakePartition]] = {}
        self.topic_ids: dict[str, bytes] = {}
        self.pool: BrokerPool = _FakePool(self)
        self.client = KafkaClient(self.pool)
        self.target = ConnectionConfig((_address(1),))
        self.throttled_until = 0.0
        """Until this loop time, Fetch returns the remaining throttle time and no partitions."""
        self.throttled_fetches = 0
        self.on_next_fetch: Callable[[], None] | None = None
        self.silent: set[int] = set()
        """Brokers that never respond to Fetch."""
        self.unreachable: set[int] = set()
        """Brokers whose connection breaks on every request."""
        self.denied: set[str] = set()
        """Topics without the Read permission."""
        self.fetches: list[Any] = []
        self.lookups: list[int] = []
        """The timestamp of each lookup in a partition, other than for its start or end."""
        self.versions = dict(_VERSIONS)

    def disable_topic_ids(self) -> None:
        """Use the requests of Kafka 2.6, which identify a topic only by its name."""
        self.versions |= {ApiKey.METADATA: VersionRange(9, 9), ApiKey.FETCH: VersionRange(11, 11)}

    def create(self, name: str, partitions: int = 1) -> list[FakePartition]:
        self.topics[name] = [FakePartition() for _ in range(partitions)]
        self.topic_ids[name] = (max(map(int.from_bytes, self.topic_ids.values()), default=1) + 1).to_bytes(16)
        return self.topics[name]

    def topic(self, name: str) -> Topic:
        """Return the topic as a cluster snapshot would hold it now."""
        rows = [
            Partition(index, log.leader, log.leader_epoch, self.brokers, self.brokers, (), -1)
            for index, log in enumerate(self.topics[name])
        ]
        return Topic(name, self.topic_ids[name], False, build_table(rows))

    def throttle(self, seconds: float) -> None:
        self.throttled_until = asyncio.get_running_loop().time() + seconds

    def move_leaders(self) -> None:
        """Move every partition to the next broker."""
        for log in (log for logs in self.topics.values() for log in logs):
            log.leader = log.leader % len(self.brokers) + 1
            log.leader_epoch = log.leader_epoch + 1

    async def respond(self, broker: int, api: int, request: Any, timeout_s: float) -> Mapping[str, Any]:
        await asyncio.sleep(0)
        if broker in self.unreachable:
            raise ConnectionLostError(f"broker {broker} closed the connection")
        if api == ApiKey.METADATA:
            return self._metadata(request)
        if api == ApiKey.LIST_OFFSETS:
            return {"topics": [self._list_offsets(broker, request, topic) for topic in request.topics]}
        self.fetches.append(request)
        if (action := self.on_next_fetch) is not None:
            self.on_next_fetch = None
            action()
        if broker in self.silent:
            await asyncio.sleep(timeout_s)
            raise ConnectionLostError(f"broker {broker} did not respond within {timeout_s:g} s")
        return await self._fetch(broker, request)

    def _metadata(self, request: Any) -> Mapping[str, Any]:
        names = self.topics if request.topics is None else [topic.name for topic in request.topics]
        return {
            "brokers": [{"node_id": one, "host": "127.0.0.1", "port": one} for one in self.brokers],
            "cluster_id": "fake",
            "controller_id": 1,
            "topics": [self._describe(name) for name in names],
        }

    def _describe(self, name: str) -> Mapping[str, Any]:
        if name not in self.topics:
            return {"name": name, "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        partitions = [
            {"partition_index": index, "leader_id": one.leader, "leader_epoch": one.leader_epoch}
            | {"replica_nodes": self.brokers, "isr_nodes": self.brokers}
            for index, one in enumerate(self.topics[name])
        ]
        return {"name": name, "topic_id": UUID(bytes=self.topic_ids[name]), "partitions": partitions}

    def _list_offsets(self, broker: int, request: Any, topic: Any) -> Mapping[str, Any]:
        def offset(wanted: Any) -> Mapping[str, int]:
            log = self.topics[topic.name][wanted.partition_index]
            if request.replica_id == _DEBUGGING_REPLICA and wanted.timestamp == OffsetSpec.LATEST:
                return {"offset": log.high_watermark + (len(log.unreplicated) if log.leader == broker else 0)}
            if log.leader != broker:
                return {"error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
            if wanted.timestamp == OffsetSpec.LATEST and log.withholds_end:
                return {"error_code": ErrorCode.OFFSET_NOT_AVAILABLE}
            if wanted.timestamp == OffsetSpec.LATEST:
                return {"offset": log.last_stable if request.isolation_level else log.high_watermark}
            if wanted.timestamp == _EARLIEST_LOCAL:
                assert self.versions[ApiKey.LIST_OFFSETS].highest >= 8
                return {"offset": max(log.log_start, log.local_start)}
            if wanted.timestamp == OffsetSpec.EARLIEST:
                return {"offset": log.log_start}
            self.lookups.append(wanted.timestamp)
            found = log.newest() if wanted.timestamp == _MAX_TIMESTAMP else log.search(wanted.timestamp)
            if found is None and log.withholds_end:
                return {"error_code": ErrorCode.OFFSET_NOT_AVAILABLE}
            return dict(zip(("offset", "timestamp"), found or (-1, -1), strict=True))

        partitions = [{"partition_index": one.partition_index, **offset(one)} for one in topic.partitions]
        return {"name": topic.name, "partitions": partitions}

    async def _fetch(self, broker: int, request: Any) -> Mapping[str, Any]:
        if (throttle_s := self.throttled_until - asyncio.get_running_loop().time()) > 0:
            self.throttled_fetches += 1
            return {"throttle_time": timedelta(milliseconds=int(throttle_s * 1000) + 1)}
        (topic,) = request.topics
        if hasattr(topic, "topic_id"):
            name = next((name for name, id in self.topic_ids.items() if id == topic.topic_id.bytes), None)
            identity = {"topic_id": topic.topic_id}
        else:
            name = topic.topic if topic.topic in self.topics else None
            identity = {"topic": topic.topic}
        parts = [
            {"partition_index": one.partition, **self._read(broker, name, one, request)}
            for one in topic.partitions
        ]
        if not any(part.get("records") or part.get("error_code") for part in parts):
            await asyncio.sleep(request.max_wait.total_seconds())
        return {"responses": [{**identity, "partitions": parts}]}

    def _read(self, broker: int, name: str | None, wanted: Any, request: Any) -> Mapping[str, Any]:
        is_committed = request.isolation_level
        wait_s = request.max_wait.total_seconds()
        if name is None:
            return {"error_code": ErrorCode.UNKNOWN_TOPIC_ID}
        log = self.topics[name][wanted.partition]
        offset = wanted.fetch_offset
        if name in self.denied:
            return {"error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
        if log.leader != broker:
            return {"error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
        if not log.log_start <= offset <= log.high_watermark:
            return {"error_code": ErrorCode.OFFSET_OUT_OF_RANGE}
        end = log.last_stable if is_committed else log.high_watermark
        batches = [one.data for one in log.batches if one.data and offset < one.offsets.stop <= end]
        aborted = [one for one in log.aborted if is_committed and offset < one.stop]
        return {
            "high_watermark": log.high_watermark,
            "last_stable_offset": log.last_stable,
            "log_start_offset": log.log_start,
            "aborted_transactions": [
                {"producer_id": PRODUCER_ID, "first_offset": one.start} for one in aborted
            ],
            "records": b""
            if offset < log.local_start and wait_s < log.remote_read_s
            else _limit(batches, wanted.partition_max_bytes),
        }


def _limit(batches: Sequence[bytes], max_bytes: int) -> bytes:
    """Cut the record set off at the limit, as a broker does, but keep the first batch whole."""
    return b"".join(batches)[: max(max_bytes, len(batches[0]))] if batches else b""


def _address(broker: int) -> Address:
    return Address("127.0.0.1", broker)


class _FakeLink(StubLink):
    def __init__(self, cluster: LogCluster, broker: int, timeout_s: float) -> None:
        self.address = _address(broker)
        self._cluster = cluster
        self._broker = broker
        self._timeout_s = timeout_s

    async def versions(self) -> Mapping[int, VersionRange]:
        return self._cluster.versions

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        request = Sent(api_key, version, body, is_flexible).read()
        return response(
            api_key, version, await self._cluster.respond(self._broker, api_key, request, self._timeout_s)
        )


class _FakePool(BrokerPool):
    """Hands out fake links, so it never opens a connection."""

    def __init__(self, cluster: LogCluster) -> None:
        super().__init__([_address(1)])
        self._cluster = cluster
        self.learn({broker: _address(broker) for broker in cluster.brokers})

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Any:
        return _FakeLink(self._cluster, node if isinstance(node, int) else node.port, timeout_s)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Any:
        return _FakeLink(self._cluster, self._cluster.bootstrap, timeout_s)

    def sibling(self) -> BrokerPool:
        return _FakePool(self._cluster)
