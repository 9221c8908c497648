"""Looks up, fetches and deletes records."""

import asyncio
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import OffsetSpec, TopicPartition
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.partition import NOW_MS
from tests.support.clusters.simulated.state import State

_MAX_TIMESTAMP: Final = -3
_EARLIEST_LOCAL: Final = -4
_DEBUGGING_REPLICA: Final = -2


class Records(State):
    def __init__(self) -> None:
        super().__init__()
        self.throttled_until = 0.0
        """Until this loop time, Fetch returns the remaining throttle time and no partitions."""
        self.throttled_fetches = 0
        self.on_next_fetch: Callable[[], None] | None = None
        self.silent: set[int] = set()
        """The brokers that never respond to Fetch."""
        self.denied: set[str] = set()
        """The topics without the Read permission."""
        self.unavailable: set[TopicPartition] = set()
        """The partitions whose offsets cannot be listed."""
        self.fetches: list[Any] = []
        self.lookups: list[int] = []
        """The timestamp of each lookup in a partition, other than for its start or end."""

    def throttle(self, seconds: float) -> None:
        self.throttled_until = asyncio.get_running_loop().time() + seconds

    def expire(self, first: int) -> None:
        """Move the start of every partition, as retention does."""
        for log in self.partitions():
            log.log_start = first

    def append(
        self, key: TopicPartition, record_key: bytes | None, value: bytes | None, headers: Any = ()
    ) -> None:
        log = self.topics[key[0]][key[1]]
        log.append_encoded(
            batch([SampleRecord(0, NOW_MS + log.high_watermark, record_key, value, list(headers))])
        )

    @serves(ApiKey.LIST_OFFSETS, "topics.partitions")
    def _list_offsets(self, call: Call) -> Values:
        def look_up(topic: Any) -> Values:
            rows = [
                {"partition_index": one.partition_index, **self._offset(call, topic.name, one)}
                for one in topic.partitions
            ]
            return {"name": topic.name, "partitions": rows}

        return {"topics": [look_up(topic) for topic in call.request.topics]}

    def _offset(self, call: Call, name: str, wanted: Any) -> Values:
        if (log := self._find_partition(name, wanted.partition_index)) is None:
            return {"error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        if (name, wanted.partition_index) in self.unavailable:
            return {"error_code": ErrorCode.KAFKA_STORAGE_ERROR}
        at = wanted.timestamp
        if call.request.replica_id == _DEBUGGING_REPLICA and at == OffsetSpec.LATEST:
            return {
                "offset": log.high_watermark + (len(log.unreplicated) if log.leader == call.broker else 0)
            }
        if log.leader != call.broker:
            return {"error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
        if at == OffsetSpec.LATEST and log.withholds_end:
            return {"error_code": ErrorCode.OFFSET_NOT_AVAILABLE}
        if at == OffsetSpec.LATEST:
            return {"offset": log.last_stable if call.request.isolation_level else log.high_watermark}
        if at == OffsetSpec.EARLIEST:
            return {"offset": log.log_start}
        assert call.request.__version__ >= {_MAX_TIMESTAMP: 7, _EARLIEST_LOCAL: 8}.get(at, 0)
        if at == _EARLIEST_LOCAL:
            return {"offset": max(log.log_start, log.local_start)}
        self.lookups.append(at)
        found = log.newest() if at == _MAX_TIMESTAMP else log.search(at)
        if found is None and log.withholds_end:
            return {"error_code": ErrorCode.OFFSET_NOT_AVAILABLE}
        return dict(zip(("offset", "timestamp"), found or (-1, -1), strict=True))

    @serves(ApiKey.DELETE_RECORDS, "topics.partitions", is_change=True)
    def _delete_records(self, call: Call) -> Values:
        def delete(name: str, index: int, offset: int) -> Values:
            if (log := self._find_partition(name, index)) is None:
                return {"error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
            if log.leader != call.broker:
                return {"error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
            if offset > log.high_watermark:
                return {"error_code": ErrorCode.OFFSET_OUT_OF_RANGE}
            start = max(log.log_start, log.high_watermark if offset == -1 else offset)
            if call.applies:
                log.log_start = start
            return {"low_watermark": start}

        def delete_from(topic: Any) -> Values:
            rows = [
                {
                    "partition_index": one.partition_index,
                    **delete(topic.name, one.partition_index, one.offset),
                }
                for one in topic.partitions
            ]
            return {"name": topic.name, "partitions": rows}

        return {"topics": [delete_from(topic) for topic in call.request.topics]}

    @serves(ApiKey.FETCH, "responses.partitions")
    async def _fetch(self, call: Call) -> Values:
        if (throttle_s := self.throttled_until - asyncio.get_running_loop().time()) > 0:
            self.throttled_fetches += 1
            return {"throttle_time": timedelta(milliseconds=int(throttle_s * 1000) + 1)}
        (topic,) = call.request.topics
        if hasattr(topic, "topic_id"):
            name = self._topic_named_by(topic.topic_id)
            identity = {"topic_id": topic.topic_id}
        else:
            name = topic.topic if topic.topic in self.topics else None
            identity = {"topic": topic.topic}
        parts = [
            {"partition_index": one.partition, **self._read(call.broker, name, one, call.request)}
            for one in topic.partitions
        ]
        if not any(part.get("records") or part.get("error_code") for part in parts):
            await asyncio.sleep(call.request.max_wait.total_seconds())
        return {"responses": [{**identity, "partitions": parts}]}

    def _read(self, broker: int, name: str | None, wanted: Any, request: Any) -> Values:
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
        end = log.last_stable if request.isolation_level else log.high_watermark
        batches = [one.data for one in log.batches if one.data and offset < one.offsets.stop <= end]
        aborted = [one for one in log.aborted if request.isolation_level and offset < one.offsets.stop]
        is_too_slow = offset < log.local_start and request.max_wait.total_seconds() < log.remote_read_s
        return {
            "high_watermark": log.high_watermark,
            "last_stable_offset": log.last_stable,
            "log_start_offset": log.log_start,
            "aborted_transactions": [
                {"producer_id": one.producer_id, "first_offset": one.offsets.start} for one in aborted
            ],
            "records": b"" if is_too_slow else _limit(batches, wanted.partition_max_bytes),
        }


def _limit(batches: Sequence[bytes], max_bytes: int) -> bytes:
    """Cut the record set off at the limit, as a broker does, but keep the first batch whole."""
    return b"".join(batches)[: max(max_bytes, len(batches[0]))] if batches else b""
