"""Reads a group's partition of `__consumer_offsets` backwards, from its end towards its start."""

import time
from collections.abc import Mapping
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.gate.activity import working_time
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.timeouts import working_timeout_at
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.client.reader import PartitionReader, ReadableRange
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import format_limit
from ktui.adapters.common.steps import run_steps
from ktui.adapters.groups.history.batch_index import BatchIndex
from ktui.adapters.groups.history.generations import build_generations
from ktui.adapters.groups.history.log_scan import LogScan
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.history.offsets_topic import partition_of
from ktui.adapters.groups.history.shared_log import ReadExtent, fetch_commits, open_commit_log

_FETCH_BYTES: Final = 1 << 20
"""The maximum number of bytes per fetch."""
_TYPICAL_COMMIT_BYTES: Final = 150.0
"""The typical size of a commit record, including its batch header."""
_MIN_FETCH_BYTES: Final = 1 << 14
_OVERSHOOT_FACTOR: Final = 2
_MAX_RANGE_GROWTH: Final = 16
"""The largest factor by which the next offset range grows where most records were compacted away."""
_RESPONSE_TIMEOUT_S: Final = 5.0

_SHARE_GROUP_NOTICE: Final = (
    "only membership is shown, because share group offsets are not stored in this log"
)


class ReadLimits(NamedTuple):
    """The maximum bytes and seconds to spend on one read of the commit log."""

    most_bytes: int = 64 << 20
    most_s: float = 10.0


LIMITS: Final = ReadLimits()


async def read_group_log(
    pool: BrokerPool, group: str, topics: Mapping[bytes, str] | None = None, *, limits: ReadLimits = LIMITS
) -> GroupLog:
    """Read a group's commits and generations as far back as the log is complete and the limits allow.

    `topics` maps topic IDs to names, for assignments under the newer protocols. Failures are reported in the
    result rather than raised as AdapterError. Nothing is joined, committed or created.
    """
    return await read_log_with(KafkaClient(pool, timeout_s=_RESPONSE_TIMEOUT_S), group, topics or {}, limits)


async def read_log_with(
    client: KafkaClient,
    group: str,
    topics: Mapping[bytes, str],
    limits: ReadLimits,
    *,
    window_ms: float = inf,
    read_extent: ReadExtent | None = None,
) -> GroupLog:
    """Read a group's log like `read_group_log`, but stop once the last `window_ms` are covered.

    `read_extent` returns offset ranges that other groups share. The log is then as of the time of those ranges.
    """
    try:
        location = await _locate_group_log(client, group, read_extent)
        reader = _BackwardReader(group, location, limits)
        await reader.run(_now_ms() - window_ms)
        return await reader.result(topics)
    except AdapterError as error:
        return GroupLog(
            group,
            read_at=_now_ms(),
            reason=str(error),
            failure_kind=error.kind,
            has_failed=error.is_retriable,
        )


class _LogLocation(NamedTuple):
    """A group's partition of `__consumer_offsets`, with its offset range and a reader."""

    reader: PartitionReader
    partition: int
    start: int
    end: int
    at_ms: int | None = None
    """The time when the range was read, if that was earlier than now."""


async def _locate_group_log(client: KafkaClient, group: str, read_extent: ReadExtent | None) -> _LogLocation:
    """Find the partition of `__consumer_offsets` that stores the group, and its offset range."""
    extent = None if read_extent is None else await read_extent()
    reader = await open_commit_log(client) if extent is None else extent.reader
    index = partition_of(group, len(reader.partitions))
    if extent is not None and isinstance(known := extent.ranges.get(index), ReadableRange):
        return _LogLocation(reader, index, known.offsets.start, known.offsets.stop, extent.at_ms)
    offsets = (await reader.range_of(index)).offsets
    return _LogLocation(reader, index, offsets.start, offsets.stop)


class _BackwardReader:
    """A reader that scans a group's commit log backwards, in offset ranges that each fill about one response."""

    def __init__(self, group: str, location: _LogLocation, limits: ReadLimits) -> None:
        self._group = group
        self._location = location
        self._limits = limits
        self._scan = LogScan(group, location.end)
        self._bytes_per_offset = _TYPICAL_COMMIT_BYTES
        """The recently observed number of bytes per offset."""
        self._bytes = 0
        self._reason: str | None = None
        self._damage: str | None = None
        self._has_timed_out = False

    async def run(self, since_ms: float) -> None:
        """Read backwards until the start of the log, the time `since_ms` or a limit is reached."""
        until = working_time() + self._limits.most_s
        scan = self._scan
        start = self._location.start
        while scan.position > start and (scan.whole_from is None or scan.whole_from > since_ms):
            if self._bytes >= self._limits.most_bytes:
                self._reason = f"only the newest {format_limit(self._limits.most_bytes)} of the log were read"
                return
            end = scan.position
            before = self._bytes
            wanted = min(_FETCH_BYTES, self._limits.most_bytes - before)
            first = max(start, end - max(1, int(wanted / self._bytes_per_offset)))
            try:
                async with working_timeout_at(until):
                    chunks = await self._fetch_range(first, end, wanted)
            except TimeoutError:
                self._reason = f"only part of the log was read within the {self._limits.most_s:g}s time limit"
                self._has_timed_out = True
                return
            except ThrottledError as error:
                self._reason = str(error)
                self._has_timed_out = True
                return
            if chunks is None:
                continue
            for chunk in reversed(chunks):
                await run_steps(scan.take(chunk))
            scan.skip_to(first)
            self._bytes_per_offset = max(
                (self._bytes - before) / (end - first), self._bytes_per_offset / _MAX_RANGE_GROWTH
            )

    async def _fetch_range(self, first: int, end: int, wanted: int) -> list[BatchIndex] | None:
        """Fetch the batches between two offsets, or return None if the range holds far more than `wanted` bytes."""
        chunks = []
        while first < end:
            chunk = await self._fetch(first, int((end - first) * self._bytes_per_offset) + _MIN_FETCH_BYTES)
            if not chunk.batches:
                break
            chunks.append(chunk)
            after = chunk.batches[-1].last_offset + 1
            density = len(chunk.data) / (after - first)
            if (end - after) * density > _OVERSHOOT_FACTOR * wanted:
                self._bytes_per_offset = max(density, _OVERSHOOT_FACTOR * self._bytes_per_offset)
                return None
            first = after
        return chunks

    async def _fetch(self, first: int, max_bytes: int) -> BatchIndex:
        """Fetch the batches from offset `first` on, and count their bytes towards the limit."""
        location = self._location
        chunk, damage = await fetch_commits(
            location.reader, location.partition, first, min(max_bytes, _FETCH_BYTES)
        )
        self._bytes += len(chunk.data)
        self._damage = damage or self._damage
        return chunk

    async def result(self, topics: Mapping[bytes, str]) -> GroupLog:
        """Return the commits and generations that were read."""
        scan = self._scan
        # The local clock may be behind the brokers' clocks.
        read_at = max(self._location.at_ms or _now_ms(), scan.newest_ms)
        whole_from = scan.whole_from
        if whole_from is None and scan.position < self._location.end:
            whole_from = read_at
        is_complete = scan.position <= self._location.start and self._damage is None
        history = await run_steps(
            build_generations(scan.records(), scan.whole_offset, topics, is_complete=is_complete)
        )
        if history.is_share and self._reason is None:
            self._reason = _SHARE_GROUP_NOTICE
        return GroupLog(
            group=self._group,
            commits=await run_steps(scan.commits()),
            generations=history.generations,
            whole_from=whole_from,
            read_at=read_at,
            reason=self._damage or self._reason,
            partition=self._location.partition,
            read_bytes=self._bytes,
            has_failed=self._has_timed_out or self._damage is not None,
        )


def _now_ms() -> int:
    return round(time.time() * 1000)
