"""Reads the metadata log backward from where a follower started, without a snapshot as a base.

A controller serves any retained offset, also one before its newest snapshot, if the request names the current epoch.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.metadata_log import FetchedLog, fetch_log
from ktui.adapters.common.errors import AdapterError, ProtocolError
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.kraft.decoding.batches import CorruptLogBatchError, LogBatch
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.follower import FirstLoad
from ktui.adapters.kraft.leader_client import QuorumLeaderClient

MAX_BYTES: Final = 16 << 20
"""The limit on what one load reads, because every console that opens in an incident reads it."""
_FETCH_BYTES: Final = 1 << 20
_OFFSET_BYTES: Final = 72
"""The size of a batch with one no-op record. Partition changes are smaller."""
_FIRST_STEP: Final = 8_000
"""A little more than an idle hour, in offsets."""
_NO_OP_BYTES: Final = 12
"""Two records do not fit into this size."""
_NO_OP_END: Final = b"\x01\x14\0\0\0"
"""A `NoOpRecord` without headers. The markers that end a transaction are just as short."""
_WAIT_S: Final = 10.0
_SAME_CLOCK_S: Final = 5.0
"""The difference up to which two clocks count as the same."""


@dataclass
class LogWindow:
    """The batches of a period without the no-ops, oldest first. Times are by the controllers' clocks."""

    begins_at: float
    ends_at: float
    batches: deque[LogBatch] = field(default_factory=deque)
    shortfall: str | None = None
    """Why the period begins later than requested."""
    no_ops_at: tuple[float, ...] = ()
    """The times of the last two no-ops that were read."""

    def clock_skew(self, now: float) -> float:
        """Return how far the controller's clock is ahead of this host's, which read `now` at the period's end.

        An old record shows a slow clock only if a no-op is overdue. A controller may write them rarely, or never.
        """
        age_s = now - self.ends_at
        if age_s < -_SAME_CLOCK_S:
            return -age_s
        if not self.no_ops_at:
            return 0.0
        longest_silence_s = self.no_ops_at[-1] - self.no_ops_at[0] + _SAME_CLOCK_S
        writes_no_ops = self.ends_at - self.no_ops_at[-1] <= longest_silence_s
        return -age_s if writes_no_ops and age_s > longest_silence_s else 0.0

    def limit_to(self, since: float, until: float) -> None:
        """Move the period to these times, between which nothing but the batches can have been written."""
        if self.begins_at <= since:
            self.shortfall = None
        self.begins_at = min(max(self.begins_at, since), until)
        self.ends_at = until
        while self.batches and self.batches[0].timestamp_ms / 1000 < since:
            self.batches.popleft()
        while self.batches and self.batches[-1].timestamp_ms / 1000 > until:
            self.batches.pop()


@dataclass
class _Range:
    """Consecutive batches, as far as they have been read."""

    next_offset: int
    first_offset: int | None = None
    begins_at: float = 0.0
    """The time of the first batch, or the start of the period once a batch before it has been seen."""
    batches: list[LogBatch] = field(default_factory=list)
    no_ops_at: deque[float] = field(default_factory=lambda: deque(maxlen=2))


class WindowReader:
    """A reader of the period before a follower's first load. It reads the newest records first."""

    def __init__(self, leader: QuorumLeaderClient, start: FirstLoad, max_bytes: int = MAX_BYTES) -> None:
        self._leader = leader.on_lane(Lane.BULK)
        self._start = start
        self._max_bytes = max_bytes
        self._received = 0
        self._floor = 1

    async def read(self, span_s: float) -> LogWindow:
        """Read the last `span_s` seconds. Raises AdapterError if not even the newest batch can be read."""
        end = self._start.offset
        step = _FIRST_STEP
        newest = next(_checked_batches(await self._fetch(end - 1, 1), end - 1), None)
        if newest is None:
            raise ProtocolError("its records from before the start have expired")
        # The period is measured on the controller's clock, which may differ from this host's.
        window = LogWindow(newest.timestamp_ms / 1000, newest.timestamp_ms / 1000)
        since = window.ends_at - span_s
        try:
            while window.begins_at > since and end > self._floor:
                step = min(step, max(_FIRST_STEP, (self._max_bytes - self._received) // _OFFSET_BYTES))
                part = await self._read_range(max(self._floor, end - step), end, since)
                if part.first_offset is not None:
                    window.batches.extendleft(reversed(part.batches))
                    window.begins_at = part.begins_at
                    window.no_ops_at = (*part.no_ops_at, *window.no_ops_at)[-2:]
                    end = part.first_offset
                step *= 2
        except AdapterError as error:
            window.shortfall = str(error)
        if window.begins_at > since and window.shortfall is None:
            window.shortfall = "the metadata log has no older records"
        return window

    async def _read_range(self, first: int, end: int, since: float) -> _Range:
        """Read the batches from `first` to `end`. The result is empty if the log's start has moved past them."""
        part = _Range(first)
        while (offset := part.next_offset) < end:
            if self._received >= self._max_bytes:
                raise ProtocolError(f"ktui reads at most {self._max_bytes >> 20} MiB of the metadata log")
            fetched = await self._fetch(offset, min(_FETCH_BYTES, (end - offset) * _OFFSET_BYTES))
            if offset < self._floor and not fetched.records:
                return _Range(first)
            await run_steps(_extend(part, fetched, end, since))
            if part.next_offset == offset:
                raise ProtocolError(f"the controller returned no records at offset {offset:,}")
        return part

    async def _fetch(self, offset: int, max_bytes: int) -> FetchedLog:
        async def request(link: Link, epoch: int) -> FetchedLog:
            return await fetch_log(
                link,
                offset,
                last_epoch=epoch,
                leader_epoch=epoch,
                high_watermark=-1,
                cluster_id=self._start.cluster_id,
                wait_s=0,
                max_bytes=max_bytes,
            )

        fetched = await self._leader.send(request, wait_s=_WAIT_S)
        self._received += len(fetched.records)
        # A request for the very first offset gets a snapshot instead.
        self._floor = max(self._floor, fetched.log_start + 1)
        return fetched


def _checked_batches(fetched: FetchedLog, offset: int) -> Iterator[LogBatch]:
    """Yield a response's batches from the one that holds `offset`. Raises ProtocolError for damage or a hole."""
    try:
        for batch in iter_log_batches(bytes(fetched.records), offset=offset):
            if batch.base_offset > offset:
                raise ProtocolError(f"offset {offset:,} of the metadata log is missing")
            if batch.last_offset >= offset:
                offset = batch.last_offset + 1
                yield batch
    except CorruptLogBatchError as error:
        raise ProtocolError(f"the metadata log is corrupt: {error}") from error


def _extend(part: _Range, fetched: FetchedLog, end: int, since: float) -> Steps[None]:
    """Add a response's batches below `end`. Offsets decide the order, because each controller has its own clock."""
    timer = StepTimer()
    for batch in _checked_batches(fetched, part.next_offset):
        if batch.base_offset >= end:
            return
        at = batch.timestamp_ms / 1000
        if part.first_offset is None:
            part.first_offset = batch.base_offset
            part.begins_at = at
        part.next_offset = batch.last_offset + 1
        is_no_op = len(batch.records) <= _NO_OP_BYTES and bytes(batch.records).endswith(_NO_OP_END)
        if is_no_op:
            part.no_ops_at.append(at)
        if at < since:
            part.batches.clear()
            part.begins_at = since
        elif not is_no_op:
            part.batches.append(batch)
        if timer.is_over():
            yield
            timer.restart()
