"""Follows the metadata log from outside the quorum: a snapshot, then what is appended and committed."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.metadata_log import (
    FetchedLog,
    SnapshotId,
    SnapshotSlice,
    fetch_log,
    fetch_snapshot,
)
from ktui.adapters.cluster.events import ClusterEvent, ControllerChanged, Gap, SourceName, Stamp
from ktui.adapters.cluster.model import Controller
from ktui.adapters.cluster.source import Sink
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.common.garbage import MANY, WORTH_KEEPING, kept
from ktui.adapters.common.steps import in_steps
from ktui.adapters.metadata_log.decoding.batches import (
    SIZE_TOLD,
    Damaged,
    LogBatch,
    batch_at,
    batches,
    size_of,
)
from ktui.adapters.metadata_log.image import MetadataImage
from ktui.adapters.metadata_log.leading import Leading
from ktui.adapters.polling.log_coverage import LogState
from ktui.adapters.polling.poller import PollState

WAIT_S: Final = 1.0
"""An idle log grows twice a second; after this long without an answer we ask the leader for a sign of life."""
_UNKNOWN: Final = -1
FetchSlice = Callable[[int], Awaitable[SnapshotSlice]]
"""Asks for the bytes from a position on."""


class LogFollower:
    """`load` once, then `follow` again and again; both raise AdapterError and may be called again after that."""

    def __init__(self, poll_state: PollState, leading: Leading) -> None:
        self.image: MetadataImage | None = None
        """What has been told."""
        self.must_load = True
        """Whether there is nothing to go on with: nothing was loaded yet, or it cannot be relied on."""
        self.leading = leading
        self._poll_state = poll_state
        self._tail = Tail(0, 0)
        self._high_watermark = _UNKNOWN
        self._told_leader: tuple[int | None, int] = (None, _UNKNOWN)
        self._cluster_id = poll_state.cluster_id

    @property
    def offset(self) -> int:
        """Everything below it has been told."""
        return self._tail.applied

    async def load(self, sink: Sink, *, gap: str | None = None) -> None:
        """Read everything that there is; tells all of it, or what is other than was told. `gap`: why that is unseen."""
        before, told = self.image, self._tail.applied
        with kept(MANY):
            image = await self._loaded()
        stamp = self._stamp()
        if before is None:
            events = await in_steps(image.whole(stamp))
        else:
            events = await in_steps(image.since(before, stamp))
        if gap is not None:
            reason = f"{gap}; changes from offset {told:,} to {self._tail.applied:,} are unknown"
            events.insert(0, Gap(stamp, reason))
        self.image, self.must_load = image, False
        sink([*events, *self._leader(stamp)])

    async def follow(self, sink: Sink) -> None:
        """Wait for what comes next and tell it batch by batch; where the log moved past us, read all of it again."""
        assert self.image is not None
        fetched = await self._fetch(self._tail, WAIT_S)
        if fetched.snapshot is not None:
            await self.load(sink, gap="the log was truncated before ktui could read it")
            return
        if fetched.diverging is not None:
            if not self._tail.diverge(fetched.diverging.end_offset, fetched.diverging.epoch):
                await self.load(sink, gap="the controllers' metadata log has been replaced")
            return
        sink(self._leader(self._stamp()))
        for batch in self._committed(self._tail, fetched):
            try:
                with kept(least=WORTH_KEEPING):
                    events = await in_steps(self.image.taking(batch, seen_at=time.time()))
            except BaseException:
                self.forget()  # it may have been taken by half
                raise
            sink(events)

    def forget(self) -> None:
        """Nothing can be gone on with: the next load tells of everything."""
        self.image, self.must_load = None, True

    async def _loaded(self) -> MetadataImage:
        """A fresh image up to the high watermark of the moment when it was begun.

        What comes next is on its way while something is decoded.
        """
        tail, until, image = Tail(0, 0), _UNKNOWN, self._fresh()
        arriving = self._ask_for(tail)
        try:
            while True:
                fetched = await arriving
                if self._poll_state.log.is_pending:
                    self._poll_state.log.put(LogState.LOADING)
                if fetched.snapshot is not None:
                    tail, image = Tail(fetched.snapshot.end_offset, fetched.snapshot.epoch), self._fresh()
                    received = asyncio.Event()
                    arriving = self._ask_for(tail, received)
                    await load_snapshot(self._slices(fetched.snapshot), image, received.set)
                    continue
                if fetched.diverging is not None:
                    tail, image = Tail(0, 0), self._fresh()
                    arriving = self._ask_for(tail)
                    continue
                until = max(until, fetched.high_watermark) if until < 0 else until
                committed = self._committed(tail, fetched)
                is_whole = 0 <= until <= tail.applied
                if not is_whole:
                    arriving = self._ask_for(tail)
                    await asyncio.sleep(0)
                for batch in committed:
                    await in_steps(image.loading(batch, is_snapshot=False))
                if is_whole:
                    self._tail = tail
                    return image
        finally:
            arriving.cancel()

    def _ask_for(self, tail: Tail, after: asyncio.Event | None = None) -> asyncio.Future[FetchedLog]:
        async def ask() -> FetchedLog:
            if after is not None:
                await after.wait()
            return await self._fetch(tail, WAIT_S)

        return asyncio.ensure_future(ask())

    def _slices(self, snapshot: SnapshotId) -> FetchSlice:
        async def slice_from(position: int) -> SnapshotSlice:
            async def ask(link: Link, epoch: int) -> SnapshotSlice:
                return await fetch_snapshot(
                    link,
                    snapshot,
                    position,
                    leader_epoch=epoch,
                    cluster_id=self._poll_state.expected_cluster_id,
                )

            return await self.leading.ask(ask, wait_s=WAIT_S)

        return slice_from

    def _fresh(self) -> MetadataImage:
        return MetadataImage(
            defaults=self._poll_state.log.defaults, protocol=str(self._poll_state.pool.security.protocol)
        )

    async def _fetch(self, tail: Tail, wait_s: float) -> FetchedLog:
        async def ask(link: Link, epoch: int) -> FetchedLog:
            return await fetch_log(
                link,
                tail.next_offset,
                last_epoch=tail.last_epoch,
                leader_epoch=epoch,
                high_watermark=self._high_watermark,
                cluster_id=self._poll_state.expected_cluster_id,
                wait_s=wait_s,
            )

        if self._poll_state.cluster_id != self._cluster_id:
            if self._cluster_id is not None:
                self.leading.forget()
            self._cluster_id = self._poll_state.cluster_id
        fetched = await self.leading.ask(ask, wait_s=wait_s)
        self.leading.note(fetched.leader)
        self._high_watermark = fetched.high_watermark
        return fetched

    def _committed(self, tail: Tail, fetched: FetchedLog) -> list[LogBatch]:
        try:
            tail.read(fetched.records)
        except Damaged as damage:
            raise ProtocolError(f"metadata log: {damage}") from damage
        return tail.committed(fetched.high_watermark)

    def _leader(self, stamp: Stamp) -> Sequence[ClusterEvent]:
        """Who leads, when that is another one than was told; the record of the election says the same later."""
        now = self.leading.leader, self.leading.epoch
        leader, epoch = now
        if now == self._told_leader or leader is None:
            return ()
        self._told_leader = now
        address = self.leading.address
        endpoint = str(address) if address else None
        return (ControllerChanged(stamp, Controller(leader, epoch, "quorum", endpoint)),)

    def _stamp(self) -> Stamp:
        return Stamp(SourceName.METADATA_LOG, time.time(), position=self._tail.applied - 1)


# The end of the log as one leader after the other has told it: what is committed is given out, the rest is held.
class Tail:
    """Reads from an offset on; `epoch` is that of the last record before it."""

    def __init__(self, offset: int, epoch: int) -> None:
        self.applied = offset
        """Everything below this offset was given out."""
        self._applied_epoch = epoch
        self._held: deque[LogBatch] = deque()

    @property
    def next_offset(self) -> int:
        """Where to read on."""
        return self._held[-1].last_offset + 1 if self._held else self.applied

    @property
    def last_epoch(self) -> int:
        """The leader epoch of the last record that was read."""
        return self._held[-1].epoch if self._held else self._applied_epoch

    def read(self, records: bytes | memoryview) -> None:
        """Take an answer's batches; those that were read before are passed over. Raises Damaged."""
        for batch in batches(records):
            if batch.last_offset < self.next_offset:
                continue
            if batch.base_offset != self.next_offset or batch.epoch < self.last_epoch:
                raise Damaged(0, f"batch {batch.base_offset} does not follow offset {self.next_offset}")
            self._held.append(batch)

    def committed(self, high_watermark: int) -> list[LogBatch]:
        """What became committed, in its order; it is not held any more."""
        ready: list[LogBatch] = []
        while self._held and self._held[0].last_offset < high_watermark:
            batch = self._held.popleft()
            self.applied, self._applied_epoch = batch.last_offset + 1, batch.epoch
            ready.append(batch)
        return ready

    def diverge(self, end_offset: int, epoch: int) -> bool:
        """Withdraw what this leader does not have; False: that reaches below what was given out."""
        while self._held and (self._held[-1].last_offset >= end_offset or self._held[-1].epoch > epoch):
            self._held.pop()
        return self.next_offset <= end_offset and self.last_epoch <= epoch


# Reading a snapshot: the next slice is on its way while the one before is decoded.
async def load_snapshot(
    fetch: FetchSlice, image: MetadataImage, on_received: Callable[[], None] = lambda: None
) -> int:
    """Fill an image that is empty; returns the bytes read. Raises ProtocolError for a snapshot that is not whole.

    `on_received` is called when all of it is there: the last of it is still to be decoded.
    """
    pending, position, last = b"", 0, None
    arriving = asyncio.ensure_future(fetch(0))
    try:
        while True:
            part = await arriving
            if part.position != position or (not part.records and position < part.size):
                raise ProtocolError("FetchSnapshot: the response does not start at the requested position")
            position += len(part.records)
            if position < part.size:
                arriving = asyncio.ensure_future(fetch(position))
            else:
                on_received()
            for piece in _from_batches(pending, part.records):
                pending, last = await _load(piece, image, last)
            if position >= part.size:
                break
    finally:
        arriving.cancel()
    if pending or last is None or not last.is_control:
        raise ProtocolError("FetchSnapshot: the snapshot is truncated")
    return position


def _from_batches(pending: bytes, records: memoryview) -> Iterator[memoryview]:
    """The batch that was cut off by the end of the slice before, and the rest, of which nothing is copied."""
    if pending:
        missing = size_of(pending + records[:SIZE_TOLD]) - len(pending)
        yield memoryview(pending + records[:missing])
        records = records[missing:]
    if records:
        yield records


async def _load(
    data: memoryview, image: MetadataImage, last: LogBatch | None
) -> tuple[bytes, LogBatch | None]:
    """Load the whole batches; returns what is left and the last batch."""
    position = 0
    while True:
        try:
            batch, position = batch_at(data, position)
        except Damaged as damage:
            raise ProtocolError(f"FetchSnapshot: {damage}") from damage
        if batch is None:
            return bytes(data[position:]), last
        await in_steps(image.loading(batch))
        last = batch
