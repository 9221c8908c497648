"""The committed records of a topic, asked of its leaders: a block, the newest, or all in the order of time."""

from __future__ import annotations

import asyncio
import heapq
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple, Protocol, TypeVar

from ktui.adapters.client.batches.walk import walk
from ktui.adapters.client.connections.link import Lane, Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, name_of, refusal
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch, needs_read
from ktui.adapters.client.requests.fetch_wire import FetchedPartition, FetchOptions, PartitionFetch
from ktui.adapters.client.requests.list_offsets import list_offsets
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import AdapterError, AuthorizationError, LoginRefused, RequestError
from ktui.adapters.common.steps import StepPace
from ktui.adapters.records.reading.next_record import Everything
from ktui.adapters.records.reading.scan import Aborted, ScanJob, scan
from ktui.adapters.records.record import Record

T = TypeVar("T")
SMALL_BLOCK: Final = 1 << 16
"""Bytes of a fetch. A broker gives the first batch whole, however large it is."""
_LARGE_BLOCK: Final = 1 << 20
_ALL_BLOCKS: Final = 16 << 20
_NEW_LEADER_S: Final = 10.0
_FIRST_PAUSE_S: Final = 0.01
_LONGEST_PAUSE_S: Final = 0.5
_MOST_SAMPLED: Final = 16
"""Partitions whose newest records are looked at."""


class LedTopic(Protocol):
    """A topic as a broker tells of it."""

    @property
    def name(self) -> str: ...
    @property
    def id(self) -> bytes | None: ...
    @property
    def partitions(self) -> Sequence[Partition]: ...


class Brokers(Protocol):
    """The part of an admin client that is used here."""

    async def topic(self, name: str) -> LedTopic | None: ...

    async def at_broker(self, broker: int, send: Callable[[Link], Awaitable[T]], lane: Lane = ...) -> T: ...


class Block(NamedTuple):
    """The records of one answer."""

    records: Sequence[Record]
    next: int
    """Where the next one begins; the offset that was asked for where there was nothing."""
    damage: str | None = None
    """Why records that are there could not be read."""


async def retried(ask: Callable[[], Awaitable[T]], within_s: float) -> T:
    """Ask again while leaders or coordinators move; the last error when the time is up."""
    until, pause = time.monotonic() + within_s, _FIRST_PAUSE_S
    while True:
        try:
            return await ask()
        except AdapterError as error:
            if not error.is_retriable or isinstance(error, LoginRefused) or time.monotonic() > until:
                raise
        await asyncio.sleep(pause)
        pause = min(2 * pause, _LONGEST_PAUSE_S)


class TopicLog:
    """One topic; never a later one of the same name. Its methods raise AdapterErrors."""

    def __init__(self, brokers: Brokers, topic: LedTopic) -> None:
        self.name = topic.name
        self.id = topic.id
        self.faults: dict[int, str] = {}
        """By partition: why it was not read to its end."""
        self.damage: dict[int, str] = {}
        """By partition: a batch that cannot be read, and was passed over."""
        self._brokers = brokers
        self._leaders = {partition.index: partition.leader for partition in topic.partitions}
        self._has_failed = False

    @staticmethod
    async def of(brokers: Brokers, name: str) -> TopicLog:
        return TopicLog(brokers, await _topic_there(brokers, name))

    async def at_leader(self, partition: int, ask: Callable[[Link], Awaitable[T]], lane: Lane) -> T:
        """One try; after one that failed the leaders are asked for anew."""
        if self._has_failed:
            topic = await _topic_there(self._brokers, self.name)
            if topic.id != self.id:
                raise _no_topic(f"Somebody has deleted {self.name} meanwhile and made another of that name.")
            self._leaders = {each.index: each.leader for each in topic.partitions}
            self._has_failed = False
        try:
            if partition not in self._leaders:
                raise _no_topic(f"{self.name} has no partition {partition}.")
            if self._leaders[partition] < 0:
                raise refusal(ErrorCode.LEADER_NOT_AVAILABLE, f"{self.name}-{partition} has no leader now")
            return await self._brokers.at_broker(self._leaders[partition], ask, lane)
        except AdapterError:
            self._has_failed = True
            raise

    async def spans(self) -> dict[int, range]:
        """The offsets that can be read now, by partition; the others are in `faults`. Raises where none can."""
        by_leader: dict[int, list[int]] = {}
        for partition, leader in self._leaders.items():
            by_leader.setdefault(leader, []).append(partition)
        answers = await asyncio.gather(*map(self._spans_at, by_leader.values()))
        told = {partition: one for answer in answers for partition, one in answer.items()}
        errors = {partition: one for partition, one in told.items() if isinstance(one, AdapterError)}
        if errors and len(errors) == len(told):
            raise next(iter(errors.values()))
        self.faults |= {partition: str(error) for partition, error in errors.items()}
        return {partition: one for partition, one in told.items() if isinstance(one, range)}

    async def _spans_at(self, partitions: list[int]) -> Mapping[int, range | AdapterError]:
        async def ask(link: Link) -> Mapping[int, range | AdapterError]:
            firsts = await list_offsets(link, {self.name: partitions}, OffsetSpec.EARLIEST)
            ends = await list_offsets(link, {self.name: partitions}, OffsetSpec.LATEST, reads_committed=True)
            return {one: _span(firsts[self.name][one], ends[self.name][one]) for one in partitions}

        try:
            return await self.at_leader(partitions[0], ask, Lane.READ)
        except AdapterError as error:
            return dict.fromkeys(partitions, error)

    async def fetched(self, partition: int, offset: int, size: int) -> tuple[bytes, FetchedPartition] | None:
        """An answer and the partition in it; None: the log does not have this offset."""

        async def ask(link: Link) -> tuple[bytes, FetchedPartition] | None:
            asks, terms = (
                [PartitionFetch(partition, offset, size)],
                FetchOptions(0, size, reads_committed=True),
            )
            answer = await fetch(link, FetchedTopic(self.name, self.id), asks, terms)
            for part in answer.parts:
                if not part.error:
                    return answer.data, part
                if part.error == ErrorCode.OFFSET_OUT_OF_RANGE:
                    return None
                raise needs_read(self.name, part.error)
            raise refusal(
                ErrorCode.THROTTLING_QUOTA_EXCEEDED, "the broker holds its answers back for a quota"
            )

        return await retried(partial(self.at_leader, partition, ask, Lane.BULK), _NEW_LEADER_S)

    async def block(self, partition: int, offsets: range, size: int = SMALL_BLOCK) -> Block:
        """The first records of these offsets."""
        answer = await self.fetched(partition, offsets.start, size)
        batches = [] if answer is None else walk(answer[0], answer[1].start, answer[1].end)
        if answer is None or not batches:
            is_held = answer is not None and answer[1].last_stable <= offsets.start < answer[1].high_watermark
            return Block((), offsets.start, "a transaction is still open" if is_held else None)
        data, part = answer
        job = ScanJob(self.name, partition, data, batches, offsets.start, offsets.stop, Aborted(part.aborted))
        steps = list(scan(job, Everything()))
        records = [record for step in steps for record in step.matched]
        damage = next((step.damage for step in steps if step.damage), None)
        return Block(records, min(offsets.stop, batches[-1].last_offset + 1), damage)

    async def newest(self, each: int) -> list[Record]:
        """Records among the last offsets of some partitions, the newest first."""
        spans = [(partition, span[-each:]) for partition, span in (await self.spans()).items() if span]
        records = [record async for record in self.records(dict(spans[:_MOST_SAMPLED]))]
        return records[::-1]

    async def records(self, spans: Mapping[int, range]) -> AsyncIterator[Record]:
        """The oldest first, and each partition in its own order. One that cannot be read to its end is in `faults`."""
        size = max(SMALL_BLOCK, min(_LARGE_BLOCK, _ALL_BLOCKS // max(1, len(spans))))
        left, waiting = dict(spans), {partition: deque[Record]() for partition in spans}
        heads: list[tuple[int, int]] = []

        async def line_up(partition: int) -> None:
            while left[partition] and not waiting[partition]:
                records, left[partition] = await self._next(partition, left[partition], size)
                waiting[partition].extend(records)
            if waiting[partition]:
                heapq.heappush(heads, (waiting[partition][0].timestamp, partition))

        for partition in spans:
            await line_up(partition)
        pace = StepPace()
        while heads:
            _, partition = heapq.heappop(heads)
            yield waiting[partition].popleft()
            await line_up(partition)
            if pace.is_over():
                await asyncio.sleep(0)
                pace.restart()

    async def _next(self, partition: int, offsets: range, size: int) -> tuple[Sequence[Record], range]:
        """Some records, and the offsets that are left."""
        try:
            block = await self.block(partition, offsets, size)
        except AuthorizationError:
            raise
        except AdapterError as error:
            self.faults[partition] = str(error)
            return (), range(0)
        if block.next == offsets.start:
            self.faults[partition] = f"the log has no offset {offsets.start:,} any more"
            return (), range(0)
        if block.damage is not None:
            self.damage[partition] = block.damage
        return block.records, range(block.next, offsets.stop)

    def fault_sentences(self) -> tuple[str, ...]:
        """One for each reason."""
        by_reason: dict[str, list[str]] = {}
        for partition, reason in sorted(self.faults.items()):
            by_reason.setdefault(reason, []).append(str(partition))
        unread = (
            f"Partition{'s' if len(some) > 1 else ''} {', '.join(some)} of {self.name} could not be read to the end: "
            f"{reason.rstrip('.')}."
            for reason, some in by_reason.items()
        )
        return (
            *unread,
            *(f"Some records of {self.name} could not be read: {why}." for why in self.damage.values()),
        )


def _span(first: int | RequestError, end: int | RequestError) -> range | RequestError:
    if isinstance(first, RequestError):
        return first
    return end if isinstance(end, RequestError) else range(first, end)


async def _topic_there(brokers: Brokers, name: str) -> LedTopic:
    topic = await brokers.topic(name)
    if topic is None:
        raise _no_topic(f"There is no topic {name}, or this principal may not see it.")
    return topic


def _no_topic(sentence: str) -> RequestError:
    error = RequestError(
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, name_of(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), sentence
    )
    error.is_retriable = False
    return error
