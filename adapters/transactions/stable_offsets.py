"""Finds the partitions that an open transaction holds back, with two ListOffsets requests to each leader.

This needs only Describe on the topics, and works on every Kafka version.
"""

import asyncio
from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, partial
from itertools import compress, count, pairwise
from operator import itemgetter, lt
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.offsets import wire
from ktui.adapters.client.requests.offsets.denied_topics import request_offsets
from ktui.adapters.client.requests.offsets.table import EndOffsets, OffsetRows, decode
from ktui.adapters.client.types import OffsetSpec, TopicPartition
from ktui.adapters.cluster.partitions import Column, column, partitions_by_leader
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NotSupportedError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.steps import Steps, StepTimer, run_steps, step_chunks
from ktui.adapters.transactions.unread_partitions import UnreadPartitions

_NO_LEADER_REASON: Final = FailureReason("the partition has no leader")
_UNSUPPORTED_REASON: Final = FailureReason("the server does not report last stable offsets")
"""This has no kind, because the note for unsupported data would not say what the server lacks."""
_OMITTED_REASON: Final = FailureReason("the leader omitted the partition from its response")
_DENIED_REASON: Final = FailureReason.from_error(error_for_code(ErrorCode.TOPIC_AUTHORIZATION_FAILED))


class HeldRange(NamedTuple):
    """The offsets of one partition that `read_committed` consumers cannot read yet."""

    stable: int
    """The last stable offset."""
    end: int
    """The high watermark."""

    @property
    def size(self) -> int:
        return self.end - self.stable


@dataclass
class OffsetScan:
    """The partitions that are held back, and those that could not be read. All others have no open transaction."""

    held: dict[TopicPartition, HeldRange] = field(default_factory=dict)
    unread: UnreadPartitions = field(default_factory=UnreadPartitions)
    """The reason for each partition that could not be read."""
    rejected: list[TopicPartition] = field(default_factory=list)
    """The unread partitions for which the broker returned an error, usually because the leader has moved."""

    def has_failed_again(self, previous: OffsetScan) -> bool:
        """Return whether both scans failed on a partition whose leader supports and allows the request."""
        expected = (_NO_LEADER_REASON, _UNSUPPORTED_REASON, _DENIED_REASON)
        return self.unread.overlaps(previous.unread, ignoring=expected)


class _RawResponse(NamedTuple):
    """An undecoded ListOffsets response."""

    version: int
    data: bytes


class _LedPartitions:
    """The partitions of one leader by topic, in flat arrays that are much smaller than a tuple per topic."""

    def __init__(self) -> None:
        self._names: list[str] = []
        self._indexes = array("i")
        self._bounds = array("I", [0])

    @property
    def partition_count(self) -> int:
        return len(self._indexes)

    def add(self, name: str, indexes: Sequence[int]) -> None:
        """Add the partitions of one topic."""
        self._names.append(name)
        self._indexes.extend(indexes)
        self._bounds.append(len(self._indexes))

    def __iter__(self) -> Iterator[wire.OffsetsEntry]:
        for name, (first, end) in zip(self._names, pairwise(self._bounds), strict=True):
            yield name, self._indexes[first:end]


async def scan_offsets(pool: LinkPool, topics: Iterable[Topic], *, timeout_s: float) -> OffsetScan:
    """Compare the last stable offset of every partition of these topics with its high watermark.

    Each leader gets exactly two requests, however many partitions it leads, and none is retried.
    """
    scan = OffsetScan()
    decoding = asyncio.Lock()

    async def scan_leader(leader: int, led: _LedPartitions) -> None:
        try:
            link = pool.link(leader, Lane.OFFSETS, timeout_s=timeout_s)
            # In the other order, records that are written in between would look like an open transaction.
            ends = await _list_offsets(link, led, read_committed=False)
            stable = await _list_offsets(link, led, read_committed=True)
            # A decoded response is several times larger than a raw one, so only one leader's are kept at a time.
            async with decoding:
                await run_steps(_compare(scan, led, await _decode(ends), await _decode(stable)))
        except AdapterError as error:
            reason = (
                _UNSUPPORTED_REASON
                if isinstance(error, NotSupportedError)
                else FailureReason.from_error(error, f"broker {leader}: ")
            )
            await run_steps(_mark_unread(scan, led, reason))

    leaders = await run_steps(_group_by_leader(scan, topics))
    await asyncio.gather(*(scan_leader(leader, led) for leader, led in leaders.items()))
    return scan


async def read_offsets(client: KafkaClient, partitions: Collection[TopicPartition]) -> OffsetScan:
    """Read the same offsets as `scan_offsets` for a few partitions, following leaders that have moved."""
    scan = OffsetScan()
    ends = await client.list_offsets(partitions, OffsetSpec.LATEST)
    stable_offsets = await client.list_offsets(partitions, OffsetSpec.LATEST, read_committed=True)
    for key, end in ends.items():
        stable = stable_offsets[key]
        if isinstance(end, AdapterError):
            scan.unread[key] = FailureReason.from_error(end)
        elif isinstance(stable, AdapterError):
            scan.unread[key] = FailureReason.from_error(stable)
        elif stable < end:
            scan.held[key] = HeldRange(stable, end)
    return scan


async def follow_leaders(client: KafkaClient, scan: OffsetScan) -> None:
    """Read the partitions that their supposed leader rejected again, from their current leader."""
    if not scan.rejected:
        return
    retried = await read_offsets(client, scan.rejected)
    for key in scan.rejected:
        del scan.unread[key]
    scan.held |= retried.held
    scan.unread.update(retried.unread)


def _group_by_leader(scan: OffsetScan, topics: Iterable[Topic]) -> Steps[Mapping[int, _LedPartitions]]:
    """Group the partitions by leader, and record those without one as unread."""
    leaders = defaultdict[int, _LedPartitions](_LedPartitions)
    pace = StepTimer()
    for topic in topics:
        online = 0
        for leader, indexes in partitions_by_leader(topic.table):
            leaders[leader].add(topic.name, indexes)
            online += len(indexes)
        if online < topic.partition_count:
            offline = [index for index, leader in enumerate(column(topic.table, Column.LEADER)) if leader < 0]
            scan.unread.add(topic.name, offline, _NO_LEADER_REASON)
        if pace.is_over():
            yield
            pace.restart()
    return leaders


def _mark_unread(scan: OffsetScan, led: _LedPartitions, reason: FailureReason) -> Steps[None]:
    """Record all partitions of one leader as unread."""
    for chunk in step_chunks(led):
        for name, indexes in chunk:
            scan.unread.add(name, indexes, reason)
        yield


async def _list_offsets(link: Link, led: _LedPartitions, *, read_committed: bool) -> _RawResponse:
    """Send one ListOffsets request for the latest offsets."""
    version = wire.version_for((await link.versions()).get(wire.API_KEY))
    encode = partial(wire.encode, version, read_committed=read_committed)
    return _RawResponse(version, await request_offsets(link, version, led, encode))


async def _decode(response: _RawResponse) -> EndOffsets:
    """Decode a ListOffsets response incrementally. Raises ProtocolError."""
    return (await run_steps(decode(response.version, response.data))).answer


def _compare(scan: OffsetScan, led: _LedPartitions, ends: EndOffsets, stable: EndOffsets) -> Steps[None]:
    """Add one leader's held and unread partitions to the scan. The two responses may differ in their order."""
    if _are_aligned(ends.rows, stable.rows, led.partition_count):
        topics = ends.rows.topics
        for rows in step_chunks(compress(count(), map(lt, stable.offsets, ends.offsets, strict=False))):
            for row in rows:
                name, _, _ = topics[bisect_right(topics, row, key=itemgetter(1)) - 1]
                scan.held[name, ends.rows.indexes[row]] = HeldRange(stable.offsets[row], ends.offsets[row])
            yield
        return
    end_rows = yield from _rows_by_topic(ends)
    stable_rows = yield from _rows_by_topic(stable)
    pace = StepTimer()
    for name, indexes in led:
        topic_ends = end_rows.get(name, {})
        topic_stable = stable_rows.get(name, {})
        for index in indexes:
            end_row = topic_ends.get(index)
            stable_row = topic_stable.get(index)
            if end_row is None or stable_row is None:
                scan.unread[name, index] = _OMITTED_REASON
            elif code := ends.rows.errors[end_row] or stable.rows.errors[stable_row]:
                scan.unread[name, index] = _reason_for_code(code)
                scan.rejected.append((name, index))
            elif stable.offsets[stable_row] < ends.offsets[end_row]:
                scan.held[name, index] = HeldRange(stable.offsets[stable_row], ends.offsets[end_row])
        if pace.is_over():
            yield
            pace.restart()


@cache  # A scan may get the same code for every partition.
def _reason_for_code(code: int) -> FailureReason:
    return FailureReason.from_error(error_for_code(code))


def _are_aligned(first: OffsetRows, second: OffsetRows, requested: int) -> bool:
    """Return whether both responses list every requested partition, in the same order and without an error."""
    is_same = first.topics == second.topics and first.indexes == second.indexes
    return is_same and len(first.indexes) == requested and not (any(first.errors) or any(second.errors))


def _rows_by_topic(response: EndOffsets) -> Steps[Mapping[str, Mapping[int, int]]]:
    """Return the row number of each partition in a response, by topic and partition index."""
    found: dict[str, dict[int, int]] = {}
    pace = StepTimer()
    for name, first, end in response.rows.topics:
        found.setdefault(name, {}).update(
            zip(response.rows.indexes[first:end], range(first, end), strict=True)
        )
        if pace.is_over():
            yield
            pace.restart()
    return found
