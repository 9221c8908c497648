"""Follow the metadata log from outside the quorum: load a snapshot, then apply batches as they are committed."""

import asyncio
import time
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from typing import Final, NamedTuple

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
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.common.gc_tuning import (
    CONSOLE_MIN_OBJECTS_TO_FREEZE,
    MIN_OBJECTS_TO_FREEZE,
    freeze_allocations,
)
from ktui.adapters.common.steps import run_steps
from ktui.adapters.kraft.decoding.batches import CorruptLogBatchError, LogBatch
from ktui.adapters.kraft.decoding.reader import SnapshotReader, iter_log_batches
from ktui.adapters.kraft.image import MetadataImage
from ktui.adapters.kraft.lag import is_recent
from ktui.adapters.kraft.leader_client import QuorumLeaderClient
from ktui.adapters.polling.log_coverage import LogState
from ktui.adapters.polling.poller import PollState

_REPLACED: Final = "the controllers' metadata log has been replaced"
FETCH_WAIT_S: Final = 1.0
"""The maximum wait of a fetch. An idle log grows twice per second, so a longer silence calls for a liveness check."""
_MAX_CATCH_UP_RETRIES: Final = 3
"""How often a load continues because its high watermark is outdated. On a very slow link, it always is."""
_UNKNOWN: Final = -1
type FetchSlice = Callable[[int], Awaitable[SnapshotSlice]]
"""A function that fetches the bytes of a snapshot from a given position."""


class FirstLoad(NamedTuple):
    """The point from which a follower has reported changes. `at` is by this host's clock."""

    offset: int
    at: float
    cluster_id: str | None


class LogFollower:
    """A reader that loads the metadata log and then follows it, emitting cluster events.

    Call `load` once, then `follow` repeatedly. Both may raise AdapterError and can then be retried.
    """

    def __init__(self, poll_state: PollState, leading: QuorumLeaderClient) -> None:
        self.image: MetadataImage | None = None
        """The metadata that has been reported so far."""
        self.must_load = True
        """Whether a full load is needed, because nothing is loaded or the image is unreliable."""
        self.leading = leading
        self.first_load: FirstLoad | None = None
        self._poll_state = poll_state
        self._tail = LogTail(0, 0)
        self._high_watermark = _UNKNOWN
        self._requested_at = 0.0
        """The time of the request that returned `_high_watermark`."""
        self._reported_leader: tuple[int | None, int] = (None, _UNKNOWN)
        self._cluster_id = poll_state.cluster_id

    @property
    def offset(self) -> int:
        """Return the offset below which all records have been reported."""
        return self._tail.applied

    @property
    def is_caught_up(self) -> bool:
        """Return whether all records up to a current high watermark have been reported."""
        return self._high_watermark <= self.offset and is_recent(self._requested_at)

    async def load(self, sink: EventSink, *, gap: str | None = None) -> None:
        """Load the whole log, and emit the complete state or its differences from the previous image.

        If `gap` is given, a gap event with that reason comes first.
        """
        before = self.image
        previous_offset = self._tail.applied
        with freeze_allocations(MIN_OBJECTS_TO_FREEZE):
            image = await self._load_image()
        stamp = self._stamp()
        if before is None:
            events = await run_steps(image.full_state_events(stamp))
        else:
            events = await run_steps(image.events_since(before, stamp))
        if gap is not None:
            reason = f"{gap}; changes from offset {previous_offset:,} to {self._tail.applied:,} are unknown"
            events.insert(0, Gap(stamp, reason))
        self.image = image
        self.must_load = False
        self.first_load = self.first_load or FirstLoad(self.offset, stamp.seen_at, self._cluster_id)
        sink([*events, *self._leader_change_events(stamp)])

    async def follow(self, sink: EventSink) -> None:
        """Fetch once and emit the events of each newly committed batch. Reload if the log was truncated or replaced."""
        assert self.image is not None
        fetched = await self._fetch(self._tail, FETCH_WAIT_S)
        if fetched.snapshot is not None:
            await self.load(sink, gap="the log was truncated before ktui could read it")
            return
        if self.leading.epoch < self._tail.last_epoch:
            await self.load(sink, gap=_REPLACED)
            return
        if fetched.diverging is not None:
            if not self._tail.truncate(fetched.diverging.end_offset, fetched.diverging.epoch):
                await self.load(sink, gap=_REPLACED)
            return
        # Any call of the sink counts as a sign of life, so a corrupt response must raise before it.
        committed = self._take_committed(self._tail, fetched)
        sink(self._leader_change_events(self._stamp()))
        for batch in committed:
            try:
                with freeze_allocations(least=CONSOLE_MIN_OBJECTS_TO_FREEZE):
                    events = await run_steps(self.image.apply_batch_in_steps(batch, seen_at=time.time()))
            except BaseException:
                self.reset()  # the batch may be half applied
                raise
            sink(events)

    def reset(self) -> None:
        """Discard the image, so that the next load reports the complete state."""
        self.image = None
        self.must_load = True

    async def _load_image(self) -> MetadataImage:
        """Build a new image up to a current high watermark.

        The next fetch is in flight while the previous response is decoded.
        """
        tail = LogTail(0, 0)
        image = self._create_image()
        until = _UNKNOWN
        until_at = 0.0
        retries = 0
        pending_fetch = self._start_fetch(tail)
        try:
            while True:
                fetched = await pending_fetch
                if self._poll_state.log.is_pending:
                    self._poll_state.log.set_state(LogState.LOADING)
                if fetched.snapshot is not None:
                    tail = LogTail(fetched.snapshot.end_offset, fetched.snapshot.epoch)
                    image = self._create_image()
                    received = asyncio.Event()
                    pending_fetch = self._start_fetch(tail, received)
                    await load_snapshot(self._snapshot_fetcher(fetched.snapshot), image, received.set)
                    continue
                if fetched.diverging is not None:
                    tail = LogTail(0, 0)
                    image = self._create_image()
                    pending_fetch = self._start_fetch(tail)
                    continue
                if until < 0 or not is_recent(until_at):
                    until = fetched.high_watermark
                    until_at = self._requested_at
                committed = self._take_committed(tail, fetched)
                is_caught_up = 0 <= until <= tail.applied
                if is_caught_up and not is_recent(until_at) and retries < _MAX_CATCH_UP_RETRIES:
                    is_caught_up = False
                    retries += 1
                if not is_caught_up:
                    pending_fetch = self._start_fetch(tail)
                    await asyncio.sleep(0)
                for batch in committed:
                    await run_steps(image.load_batch(batch, is_snapshot=False))
                if is_caught_up:
                    self._tail = tail
                    return image
        finally:
            pending_fetch.cancel()

    def _start_fetch(self, tail: LogTail, after: asyncio.Event | None = None) -> asyncio.Future[FetchedLog]:
        """Start a background fetch from the tail's position, waiting first for the `after` event if it is given."""

        async def ask() -> FetchedLog:
            """Wait for the `after` event, if any, and then fetch the log."""
            if after is not None:
                await after.wait()
            return await self._fetch(tail, FETCH_WAIT_S)

        return asyncio.ensure_future(ask())

    def _snapshot_fetcher(self, snapshot: SnapshotId) -> FetchSlice:
        """Return a function that fetches slices of a snapshot from the quorum leader."""

        async def slice_from(position: int) -> SnapshotSlice:
            """Fetch the slice of the snapshot that starts at a byte position."""

            async def ask(link: Link, epoch: int) -> SnapshotSlice:
                """Send the FetchSnapshot request over a link to the leader."""
                return await fetch_snapshot(
                    link,
                    snapshot,
                    position,
                    leader_epoch=epoch,
                    cluster_id=self._poll_state.expected_cluster_id,
                )

            return await self.leading.send(ask, wait_s=FETCH_WAIT_S)

        return slice_from

    def _create_image(self) -> MetadataImage:
        """Create an empty image with the current topic defaults and security protocol."""
        return MetadataImage(
            defaults=self._poll_state.log.defaults, protocol=str(self._poll_state.pool.security.protocol)
        )

    async def _fetch(self, tail: LogTail, wait_s: float) -> FetchedLog:
        """Fetch the records after the tail from the quorum leader, and update the known leader and high watermark."""
        requested_at = 0.0

        async def ask(link: Link, epoch: int) -> FetchedLog:
            """Send the Fetch request over a link to the leader."""
            nonlocal requested_at
            requested_at = time.monotonic()
            return await fetch_log(
                link,
                tail.next_offset,
                # Kafka rejects a last epoch above the leader epoch as invalid, without naming the current one.
                last_epoch=min(tail.last_epoch, epoch),
                leader_epoch=epoch,
                high_watermark=self._high_watermark,
                cluster_id=self._poll_state.expected_cluster_id,
                wait_s=wait_s,
            )

        if self._poll_state.cluster_id != self._cluster_id:
            if self._cluster_id is not None:
                self.leading.reset()
            self._cluster_id = self._poll_state.cluster_id
        fetched = await self.leading.send(ask, wait_s=wait_s)
        self.leading.update_leader(fetched.leader)
        self._high_watermark = fetched.high_watermark
        self._requested_at = requested_at
        return fetched

    def _take_committed(self, tail: LogTail, fetched: FetchedLog) -> list[LogBatch]:
        """Append a response's batches to the tail, and return those that are now committed.

        Raises ProtocolError if a batch is corrupt, or if the leader cannot serve the next committed batch.
        """
        offset = tail.next_offset
        try:
            tail.read(fetched.records)
        except CorruptLogBatchError as error:
            raise ProtocolError(f"metadata log: {error}") from error
        # A leader always sends the first batch whole.
        if tail.next_offset == offset < fetched.high_watermark:
            raise ProtocolError(f"metadata log: batch {offset} is committed, but truncated or missing")
        return tail.pop_committed(fetched.high_watermark)

    def _leader_change_events(self, stamp: Stamp) -> Sequence[ClusterEvent]:
        """Return a controller event if the leader or epoch differs from the last one reported.

        The election record in the log confirms the change later.
        """
        current = self.leading.leader, self.leading.epoch
        leader, epoch = current
        if current == self._reported_leader or leader is None:
            return ()
        self._reported_leader = current
        address = self.leading.address
        endpoint = str(address) if address else None
        return (ControllerChanged(stamp, Controller(leader, epoch, "quorum", endpoint)),)

    def _stamp(self) -> Stamp:
        """Return a stamp with the current time and the last applied offset."""
        return Stamp(SourceName.METADATA_LOG, time.time(), position=self._tail.applied - 1)


class LogTail:
    """A buffer for the end of the metadata log that holds batches until they are committed, across leader changes.

    Reading starts at `offset`, and `epoch` is the leader epoch of the record before it.
    """

    def __init__(self, offset: int, epoch: int) -> None:
        self.applied = offset
        """The offset below which all batches have been released."""
        self._applied_epoch = epoch
        self._held: deque[LogBatch] = deque()

    @property
    def next_offset(self) -> int:
        """Return the offset to fetch next."""
        return self._held[-1].last_offset + 1 if self._held else self.applied

    @property
    def last_epoch(self) -> int:
        """Return the leader epoch of the last record that was read."""
        return self._held[-1].epoch if self._held else self._applied_epoch

    def read(self, records: bytes | memoryview) -> None:
        """Buffer the batches of a response, skipping those already read.

        Raises `CorruptLogBatchError` for corrupt or non-contiguous batches. It then buffers none, because only the
        following batch reveals an epoch that is too high.
        """
        offset = self.next_offset
        epoch = self.last_epoch
        batches = []
        for batch in iter_log_batches(bytes(records), offset=offset):
            if batch.last_offset < self.next_offset:
                continue
            if batch.base_offset != offset or batch.epoch < epoch:
                raise CorruptLogBatchError(0, f"batch {batch.base_offset} does not follow offset {offset}")
            offset = batch.last_offset + 1
            epoch = batch.epoch
            batches.append(batch)
        self._held += batches

    def pop_committed(self, high_watermark: int) -> list[LogBatch]:
        """Remove and return the buffered batches below the high watermark, in order."""
        ready: list[LogBatch] = []
        while self._held and self._held[0].last_offset < high_watermark:
            batch = self._held.popleft()
            self.applied = batch.last_offset + 1
            self._applied_epoch = batch.epoch
            ready.append(batch)
        return ready

    def truncate(self, end_offset: int, epoch: int) -> bool:
        """Drop the buffered batches that the leader does not have.

        Returns False if the logs diverge in batches that were already released.
        """
        while self._held and (self._held[-1].last_offset >= end_offset or self._held[-1].epoch > epoch):
            self._held.pop()
        return self.next_offset <= end_offset and self.last_epoch <= epoch


async def load_snapshot(
    fetch: FetchSlice, image: MetadataImage, on_received: Callable[[], None] = lambda: None
) -> int:
    """Load a snapshot into an empty image, and return the number of bytes read.

    The next slice is in flight while the previous one is decoded. `on_received` is called when the last slice
    arrives, before it is decoded. Raises ProtocolError if the snapshot is corrupt or incomplete.
    """
    reader = SnapshotReader()
    position = 0
    pending_fetch = asyncio.ensure_future(fetch(0))
    try:
        while True:
            part = await pending_fetch
            if part.position != position or (not part.records and position < part.size):
                raise ProtocolError("FetchSnapshot: the response does not start at the requested position")
            position += len(part.records)
            if position < part.size:
                pending_fetch = asyncio.ensure_future(fetch(position))
            else:
                on_received()
            for batch in reader.read(part.records):
                await run_steps(image.load_batch(batch))
            if position >= part.size:
                break
    except CorruptLogBatchError as error:
        raise ProtocolError(f"FetchSnapshot: {error}") from error
    finally:
        pending_fetch.cancel()
    if not reader.is_complete:
        raise ProtocolError("FetchSnapshot: the snapshot is truncated")
    return position
