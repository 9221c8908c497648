"""In-memory brokers that serve fetches from segment bytes, and so react to damage as real ones do.

Sources: LocalLog.read, LogSegment.read, FileRecords.searchForOffsetFromPosition and FileLogInputStream.nextBatch.
"""

import struct
from bisect import bisect
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster

_INDEX_INTERVAL_BYTES: Final = 4096
_MIN_LENGTH: Final = 14


class _CorruptRecordError(Exception):
    pass


class _Header(NamedTuple):
    position: int
    size: int
    base: int
    last: int


@dataclass
class Segment:
    base: int
    data: bytearray = field(default_factory=bytearray)
    index: dict[int, int] = field(default_factory=dict)
    """The position of some batches, by their last offset."""
    positions: dict[range, range] = field(default_factory=dict)
    """The bytes of each batch as it was written, by its offsets."""

    def append(self, offsets: range, data: bytes) -> None:
        if len(self.data) - max(self.index.values(), default=0) > _INDEX_INTERVAL_BYTES:
            self.index[offsets[-1]] = len(self.data)
        self.positions[offsets] = range(len(self.data), len(self.data) + len(data))
        self.data += data

    def locate(self, offset: int, *, looks_ahead: bool) -> _Header | None:
        """Find a batch by its last offset or, like Kafka 4, by the base offset of the next one."""
        headers = self._headers(max((at for last, at in self.index.items() if last <= offset), default=0))
        if not looks_ahead:
            return next((header for header in headers if header.last >= offset), None)
        reaching = None
        for header in headers:
            if header.base >= offset:
                return header if header.base == offset else reaching or header
            reaching = header if header.last >= offset else None
        return reaching

    def _headers(self, position: int) -> Iterator[_Header]:
        while position < len(self.data) - 17:
            base, length, magic = struct.unpack_from(">qi4xb", self.data, position)
            if length < _MIN_LENGTH:
                raise _CorruptRecordError
            if position + 12 + length > len(self.data):
                return
            delta = int.from_bytes(self.data[position + 23 : position + 27], signed=True) if magic > 1 else 0
            yield _Header(position, 12 + length, base, base + delta)
            position += 12 + length


class SegmentCluster(TwoBrokerCluster):
    """A cluster whose logs are written to segments on first use. Tests damage `segments(log)`."""

    def __init__(self, *, looks_ahead: bool = True) -> None:
        self.looks_ahead = looks_ahead
        self.max_bytes = 1 << 30
        """The limit that a quota or `fetch.max.bytes` puts on a partition's records."""
        self._segments: dict[int, list[Segment]] = {}
        self._filled: object = None
        super().__init__()

    def segments(self, log: SimulatedPartition) -> list[Segment]:
        if id(log) not in self._segments:
            segments = self._segments[id(log)] = [Segment(base) for base in (0, *log.segment_starts)]
            for one in filter(lambda one: one.data, log.batches):
                data = one.data[:12] + bytes(4) + one.data[16:] if one.data[16] > 1 else one.data
                segments[bisect(log.segment_starts, one.offsets.start)].append(one.offsets, data)
        return self._segments[id(log)]

    def rewrite(self) -> None:
        """Write the segments again, after a change to the logs or to undo damage."""
        self._segments.clear()

    def place_of(self, log: SimulatedPartition, offset: int) -> tuple[Segment, range]:
        """Return the segment and the bytes of the batch with this offset."""
        segment = self.segments(log)[bisect(log.segment_starts, offset)]
        return segment, next(place for offsets, place in segment.positions.items() if offset in offsets)

    def _read(self, broker: int, name: str | None, wanted: Any, request: Any) -> Mapping[str, Any]:
        part = super()._read(broker, name, wanted, request)
        if "error_code" in part:
            return part
        log = self.topics[name][wanted.partition]
        if wanted.last_fetched_epoch > log.leader_epoch:
            return {"error_code": ErrorCode.OFFSET_OUT_OF_RANGE}
        try:
            limit = min(self.max_bytes, wanted.partition_max_bytes)
            records = self._records(log, wanted.fetch_offset, limit, is_first=self._filled is not request)
        except _CorruptRecordError:
            return {"error_code": ErrorCode.CORRUPT_MESSAGE, "high_watermark": -1}
        self._filled = request if records else self._filled
        return {**part, "records": records}

    def _records(self, log: SimulatedPartition, offset: int, limit: int, *, is_first: bool) -> bytes:
        if offset == log.high_watermark:
            return b""
        for segment in self.segments(log)[bisect(log.segment_starts, offset) :]:
            if (found := segment.locate(offset, looks_ahead=self.looks_ahead)) is not None:
                size = max(limit, found.size) if is_first or found.size <= limit else 0
                return bytes(segment.data[found.position : found.position + size])
        return b""
