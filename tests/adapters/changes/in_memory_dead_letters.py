"""In-memory logs and transactions for a `FakeAdmin`, with faults that real brokers cannot produce on demand."""

from __future__ import annotations

import struct
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any
from uuid import uuid4

from aiokafka.record.default_records import DefaultRecordBatch, DefaultRecordBatchBuilder

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_groups import with_groups
from tests.adapters.changes.responding_link import NO_SUCH_PRODUCER
from tests.support.clients.dead_letters import Headers, connect_headers

DLQ = "orders-dlq"
NOW_MS = 1_798_000_000_000
Place = tuple[str, int]


@dataclass
class Stored:
    """A batch in a log."""

    offset: int
    data: bytes
    count: int
    producer: int = -1
    state: str = "committed"


@dataclass
class InMemoryDeadLetters:
    """Logs with one transactional ID. There are no transaction markers, so a fetch ends at the first aborted batch."""

    admin: FakeAdmin
    logs: dict[Place, list[Stored]] = field(default_factory=dict)
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)
    allows_transactions: bool = True
    epoch: int = 0
    transactions: int = 0
    written: dict[tuple[Place, int, int], int] = field(default_factory=dict)
    """The offsets by partition, epoch and sequence number, which deduplicate retries."""
    sequences: Counter[tuple[Place, int]] = field(default_factory=Counter)
    """The next sequence number by partition and epoch."""
    rejects: Callable[[Any], int] = lambda _: 0
    """Returns the error code for a record that makes the leader reject its batch, or 0."""
    names_invalid_records: bool = True
    max_bytes: int = 1 << 24
    unavailable: set[Place] = field(default_factory=set)
    """Partitions whose offsets cannot be listed."""

    def __post_init__(self) -> None:
        self.admin.cluster_id = uuid4().hex  # Records sent back on another cluster do not count.
        handlers = {
            ApiKey.FETCH: self._fetch, ApiKey.LIST_OFFSETS: self.list_offsets, ApiKey.FIND_COORDINATOR: self._find,
            ApiKey.INIT_PRODUCER_ID: self._init, ApiKey.ADD_PARTITIONS_TO_TXN: self._add, ApiKey.PRODUCE: self._produce,
            ApiKey.END_TXN: self._end,
        }  # fmt: skip
        for api, handler in handlers.items():
            self.admin.link.set_handler(api, handler)

    def make(self, topic: str, partitions: int = 1) -> None:
        self.admin.put(topic, ((1,),) * partitions, topic_id=topic.encode().ljust(16, b".")[-16:])

    def put(self, place: Place, key: bytes | None, value: bytes | None, headers: Headers = ()) -> None:
        builder = DefaultRecordBatchBuilder(2, 0, 0, -1, -1, -1, 1 << 24)
        builder.append(0, NOW_MS + self._end_of(place), key, value, list(headers))
        self._append(place, bytes(builder.build()))

    def fail(self, number: int, why: str = "no customer", besides: Headers = ()) -> None:
        """Append a Kafka Connect dead-letter record that came from `orders`."""
        headers = connect_headers("orders", number % 2, number, "DataException", f"{why} {number}")
        self.put((DLQ, 0), b"k%d" % number, b"v%d" % number, (*besides, *headers))

    def read(self, topic: str, state: str | None = "committed") -> list[Any]:
        """Decode a topic with aiokafka, one partition at a time. A `state` of None includes all transactions."""
        batches = (each for place, log in sorted(self.logs.items()) if place[0] == topic for each in log)
        return [
            one for each in batches if state in (None, each.state) for one in DefaultRecordBatch(each.data)
        ]

    @property
    def offsets(self) -> list[bytes]:
        """Return the state that `Faults.actual_state` compares."""
        return [record.value for record in self.read("orders")]

    def _end_of(self, place: Place) -> int:
        return sum(each.count for each in self.logs.get(place, ()))

    def _stable(self, place: Place) -> int:
        still_open = (each.offset for each in self.logs.get(place, ()) if each.state == "open")
        return next(still_open, self._end_of(place))

    def _append(self, place: Place, data: bytes, producer: int = -1, state: str = "committed") -> int:
        offset = self._end_of(place)
        (count,) = struct.unpack_from(">i", data, 57)
        self.logs.setdefault(place, []).append(
            Stored(offset, offset.to_bytes(8) + data[8:], count, producer, state)
        )
        return offset

    def _code(self, api: ApiKey, epoch: int | None = None) -> int:
        fenced = ErrorCode.PRODUCER_FENCED if epoch not in (None, self.epoch) else 0
        code = self.errors.get(api, (0, None))[0] or fenced
        if not code and self.admin.on_change is not None:
            self.admin.on_change()
        return code

    def _finish(self, state: str) -> None:
        for each in (each for log in self.logs.values() for each in log if each.state == "open"):
            each.state = state

    def _fetch(self, request: Any) -> Mapping[str, Any]:
        (topic,) = request.topics
        name = getattr(topic, "topic", None) or next(
            each.name for each in self.admin.topics.values() if each.id == topic.topic_id.bytes
        )
        parts = [self._fetch_partition(name, requested) for requested in topic.partitions]
        return {
            "responses": [{"topic": name, "topic_id": getattr(topic, "topic_id", None), "partitions": parts}]
        }

    def _fetch_partition(self, name: str, requested: Any) -> Mapping[str, Any]:
        place = (name, requested.partition)
        stable = self._stable(place)
        found = [
            one
            for one in self.logs.get(place, ())
            if requested.fetch_offset < one.offset + one.count <= stable
        ]
        found = [one for at, one in enumerate(found) if all(each.state != "aborted" for each in found[:at])]
        return {
            "partition_index": requested.partition,
            "error_code": ErrorCode.OFFSET_OUT_OF_RANGE
            if requested.fetch_offset > self._end_of(place)
            else 0,
            "high_watermark": self._end_of(place),
            "last_stable_offset": stable,
            "aborted_transactions": [
                {"producer_id": one.producer, "first_offset": one.offset}
                for one in found
                if one.state == "aborted"
            ],
            "records": b"".join(one.data for one in found),
        }

    def list_offsets(self, request: Any) -> Mapping[str, Any]:
        def partition_response(name: str, part: Any) -> Mapping[str, int]:
            if (name, part.partition_index) in self.unavailable:
                return {"partition_index": part.partition_index, "error_code": ErrorCode.KAFKA_STORAGE_ERROR}
            end = self._stable if request.isolation_level else self._end_of
            offset = 0 if part.timestamp == -2 else end((name, part.partition_index))
            return {"partition_index": part.partition_index, "offset": offset}

        topics = request.topics
        return {
            "topics": [
                {"name": one.name, "partitions": [partition_response(one.name, p) for p in one.partitions]}
                for one in topics
            ]
        }

    def _find(self, request: Any) -> Mapping[str, Any]:
        coordinator = {"node_id": 1, "error_code": self.errors.get(ApiKey.FIND_COORDINATOR, (0, None))[0]}
        return {"coordinators": [coordinator], **coordinator}

    def _init(self, request: Any) -> Mapping[str, Any]:
        if request.transactional_id is not None and not self.allows_transactions:
            return {"error_code": ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED}
        if code := self._code(ApiKey.INIT_PRODUCER_ID):
            return {"error_code": code}
        self._finish("aborted")
        self.epoch += 1
        return {"producer_id": 7, "producer_epoch": self.epoch}

    def _add(self, request: Any) -> Mapping[str, Any]:
        code = self._code(ApiKey.ADD_PARTITIONS_TO_TXN, request.v3_and_below_producer_epoch)
        parts = [{"partition_index": 0, "partition_error_code": code}]
        return {"results_by_topic_v3_and_below": [{"name": "orders", "results_by_partition": parts}]}

    def _produce(self, request: Any) -> Mapping[str, Any]:
        state = "committed" if request.transactional_id is None else "open"
        return {
            "responses": [
                {
                    "name": topic.name,
                    "partition_responses": [
                        self._store((topic.name, part.index), bytes(part.records), state)
                        for part in topic.partition_data
                    ],
                }
                for topic in request.topic_data
            ]
        }

    def _store(self, place: Place, data: bytes, state: str) -> Mapping[str, Any]:
        assert DefaultRecordBatch(data).validate_crc()
        producer, epoch, sequence = struct.unpack_from(">qhi", data, 43)
        invalid = {at: code for at, one in enumerate(DefaultRecordBatch(data)) if (code := self.rejects(one))}
        code = ErrorCode.MESSAGE_TOO_LARGE if len(data) > self.max_bytes else next(iter(invalid.values()), 0)
        code = code or self._code(ApiKey.PRODUCE, None if producer < 0 else epoch)
        if not code and (producer < 0 or (place, epoch, sequence) not in self.written):
            assert producer < 0 or sequence == self.sequences[place, epoch], "out of order sequence number"
            self.written[place, epoch, sequence] = self._append(place, data, producer, state)
            self.sequences[place, epoch] += self.logs[place][-1].count
        return {
            "index": place[1],
            "error_code": code,
            "base_offset": self.written.get((place, epoch, sequence), -1),
            "record_errors": [{"batch_index": at} for at in invalid if self.names_invalid_records],
        }

    def _end(self, request: Any) -> Mapping[str, Any]:
        if not self.allows_transactions:
            return {"error_code": ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED}
        if request.producer_id == NO_SUCH_PRODUCER:
            return {"error_code": ErrorCode.NOT_COORDINATOR}
        code = self._code(ApiKey.END_TXN, request.producer_epoch)
        if not code:
            self.transactions += 1
            self._finish("committed" if request.committed else "aborted")
        return {"error_code": code}


def with_dead_letters(admin: FakeAdmin, count: int = 3) -> InMemoryDeadLetters:
    """Add `orders`, which the group `billing` consumes, and this many dead-letter records from it."""
    with_groups(admin)
    fake_cluster = InMemoryDeadLetters(admin)
    fake_cluster.make("orders", 2)
    fake_cluster.make(DLQ)
    for number in range(count):
        fake_cluster.fail(number)
    return fake_cluster
