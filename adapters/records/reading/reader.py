"""The fetch loop for the partitions of one broker. The next fetch runs while the previous response is scanned."""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from time import monotonic
from typing import Final, NamedTuple

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import NodeLink
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.fetching.failures import TRUNCATED_SEGMENT_HINT
from ktui.adapters.client.fetching.inspection import Probe
from ktui.adapters.client.fetching.record_set import RecordSet
from ktui.adapters.client.fetching.verifier import PROBE_RESPONSE_BYTES, FetchVerifier, Replica, Response
from ktui.adapters.client.protocol.error_code_list import AUTHORIZATION_ERRORS
from ktui.adapters.client.protocol.error_codes import ErrorCode, describe_error_code
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch, fetch_error
from ktui.adapters.client.requests.fetch_wire import (
    NOTHING,
    FetchedPartition,
    FetchOptions,
    FetchResponse,
    PartitionFetch,
)
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectionLostError,
    NotSupportedError,
    WrongClusterError,
)
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.scanner import ResponseScanner
from ktui.adapters.records.tail_spec import Isolation

MAX_WAIT_MS: Final = 500
FETCH_TIMEOUT_S: Final = 10.0
"""How long a broker may be silent after a fetch, including its wait for data."""
_PREFERRED_REPLICA_TTL_S: Final = 300.0
"""The time to read from a follower before asking the leader again, like Java's metadata.max.age.ms."""
_RETRY_BACKOFF_S: Final = 0.1
_MIN_FETCH_INTERVAL_S: Final = 0.1
"""The minimum interval between fetches at the end of a busy topic, since no screen redraws more often.

A broker responds immediately for a few records, and each response costs more than its contents. Records of a
quiet topic are not delayed.
"""
_BUSY_WINDOW_S: Final = 0.15
"""The time within which a busy partition's next response is expected. Other partitions wait for it to keep order."""
_MIN_FETCH_BYTES: Final = 1 << 16
_MAX_FETCH_BYTES: Final = 1 << 30
_INITIAL_FETCH_BYTES: Final = 1 << 18
"""The size of the first fetch. It is small, because the connection speed is not yet known."""
_MAX_GROWTH_FACTOR: Final = 32
"""The maximum ratio of the next fetch size to the size of the last response."""
_QUICK_S = 0.25
_SLOW_S = 0.8
"""The transfer times below which the fetch size grows and above which it shrinks, to keep responses prompt."""
_TRANSFER_ROUND_TRIPS: Final = 8
"""The link is idle for one round trip per fetch, so a transfer from a distant broker may take this many."""
_PROGRESS_CHECK_S: Final = 0.5


class _Fetched(NamedTuple):
    """A response, and the verified records of the partitions that it serves."""

    response: FetchResponse
    sets: Mapping[TopicPartition, RecordSet | AdapterError]
    leader_epochs: Mapping[int, int]
    """The leader epoch that the request named for each partition."""


class BrokerReader:
    """A reader that fetches and scans a tail's partitions on one broker.

    It ends when it has nothing to read, and may be cancelled at any time.
    """

    def __init__(self, run: TailContext, node: int, link: Link, lookup: TopicLookup | None = None) -> None:
        """Create a reader. Without `lookup`, it cannot move past a compacted end of the log."""
        self.node = node
        self.requested: tuple[PartitionCursor, ...] = ()
        """The partitions in the in-flight fetch."""
        self._context = run
        self._link = link
        self._lookup = lookup
        self._scanner = ResponseScanner(run)
        self._verifiers = {level: FetchVerifier(read_committed=level) for level in (False, True)}
        self._is_past_stable = False
        """Whether the claimed partitions are being read past their last stable offsets."""
        self._node_link = link if isinstance(link, NodeLink) else None
        self._fetch_timeout = asyncio.timeout(None)
        """The timeout around a fetch, which `abandon` triggers."""
        self._next_fetch_at = 0.0
        self._fetch_bytes = _INITIAL_FETCH_BYTES
        """The current fetch size in bytes."""
        self._last_served = NOTHING
        """The last partition that returned data. The next request starts after it."""

    async def read(self) -> None:
        """Fetch and scan until this broker has no partitions left to read."""
        scanner = self._scanner
        try:
            while True:
                generation = self._context.generation
                cursors = self._claim_partitions()
                if not cursors and scanner.is_idle:
                    return
                fetched = (self._take_probed(cursors) or await self._fetch(cursors)) if cursors else None
                self._context.wake_delivery()
                if not cursors:
                    await scanner.wait_for_room()
                await scanner.finish()
                self._release_partitions()
                if (
                    fetched is None
                    or generation != self._context.generation
                    or self._context.stopped is not None
                ):
                    continue
                if sets := self._process_response(fetched, cursors):
                    scanner.start(sets)
                if fetched.response.throttle_ms > 0:
                    await self._wait_out_throttle(fetched.response.throttle_ms / 1000)
        finally:
            await scanner.close()
            for cursor in self._context.cursors.values():
                if cursor.holder is self:
                    cursor.release()
            self._context.wake.set()

    def abandon(self) -> None:
        """Stop waiting for the in-flight fetch. Responses that have already arrived are still scanned."""
        if self.requested:
            self.requested = ()
            self._fetch_timeout.reschedule(asyncio.get_running_loop().time())

    def _claim_partitions(self) -> list[PartitionCursor]:
        """Take ownership of the partitions to fetch next, and return them in round-robin order.

        A broker fills its response in that order, so the search key's partition always comes first.
        """
        if self._context.stopped is not None:
            return []
        now = asyncio.get_running_loop().time()
        claimed = [cursor for cursor in self._context.cursors.values() if self._can_fetch(cursor, now)]
        claimed = [cursor for cursor in claimed if not self._must_wait(cursor.partition)]
        # A fetch has one isolation level.
        claimed = [cursor for cursor in claimed if not cursor.is_past_stable] or claimed
        self._is_past_stable = any(cursor.is_past_stable for cursor in claimed)
        own = self._context.key_cursor
        claimed.sort(key=lambda one: (one is not own, one.partition <= self._last_served, one.partition))
        for cursor in claimed:
            cursor.holder = self
        return claimed

    @property
    def _reads_committed(self) -> bool:
        return self._context.spec.isolation is Isolation.READ_COMMITTED and not self._is_past_stable

    def _must_wait(self, partition: int) -> bool:
        """Return whether enough of the partition's records wait for their turn already."""
        return self._context.order.is_full(partition) or self._scanner.is_paused(partition)

    def _can_fetch(self, cursor: PartitionCursor, now: float) -> bool:
        """Return whether this reader may fetch the partition now."""
        return (
            cursor.is_read
            and not cursor.is_deferred
            and cursor.position is not None
            and not cursor.reaches_back
            and not cursor.is_done
            and not cursor.is_out_of_range
            and cursor.holder in (None, self)
            and cursor.node(now) == self.node
            and now >= cursor.not_before
        )

    def _release_partitions(self) -> None:
        """Release the partitions that this reader can no longer fetch, so that other readers can take them."""
        now = asyncio.get_running_loop().time()
        for cursor in self._context.cursors.values():
            is_scanned = cursor.holder is self and not self._scanner.is_paused(cursor.partition)
            if is_scanned and not self._can_fetch(cursor, now):
                cursor.holder = None
                self._context.wake.set()

    def _take_probed(self, cursors: Sequence[PartitionCursor]) -> _Fetched | None:
        """Return the response of the probe for gaps, if it makes this fetch unnecessary."""
        probed = cursors[0].probed
        for cursor in cursors:
            cursor.probed = None
        if probed is None or len(cursors) > 1 or probed.offset != cursors[0].position:
            return None
        self._context.count_bytes(len(probed.data))
        response = FetchResponse(probed.data, throttle_ms=0, error=0, parts=(probed.header,))
        return _Fetched(response, {self._key(probed.header.partition): probed}, {})

    async def _fetch(self, cursors: Sequence[PartitionCursor]) -> _Fetched | None:
        """Send a fetch once the bandwidth limit allows it, and return the response.

        Returns None if the fetch was abandoned or failed. Failures are recorded on the cursors or the tail.
        """
        context = self._context
        await context.budget.ready()
        if (delay_s := self._next_fetch_at - asyncio.get_running_loop().time()) > 0:
            await asyncio.sleep(delay_s)
        self.requested = tuple(cursors)
        sent_at = asyncio.get_running_loop().time()
        for cursor in cursors:
            cursor.mark_waiting(sent_at)
        self._fetch_timeout = asyncio.timeout(None)
        try:
            async with self._fetch_timeout:
                with self._excusing_progress(cursors):
                    wanted = self._partition_fetches(cursors)
                    with timed() as timing:
                        response = await fetch(self._link, self._fetch_topic(), wanted, self._fetch_options())
                    context.count_bytes(len(response.data))
                    self._adapt_fetch_size(len(response.data), monotonic() - timing.sent_at)
                    fetched = await self._verify(response, wanted)
        except (NotSupportedError, WrongClusterError) as error:
            context.fail(error)
            return None
        except AdapterError as error:
            context.has_lost_connection = True
            self._mark_failed(cursors, self._describe_failure(error, cursors))
            return None
        except TimeoutError:
            if not self._fetch_timeout.expired():
                raise
            return None
        finally:
            self.requested = ()
        for cursor in cursors:
            cursor.mark_responded()
        if context.spec.follows and 2 * len(response.data) < context.budget.fetch_bytes:
            self._next_fetch_at = sent_at + _MIN_FETCH_INTERVAL_S
        return fetched

    async def _verify(self, response: FetchResponse, wanted: Sequence[PartitionFetch]) -> _Fetched:
        """Verify the batches of a response, and explain the offsets that it skips. Raises AdapterError."""
        replica = Replica(self.node, self._probe, self._find_local)
        offsets = {self._key(one.partition): one.offset for one in wanted}
        sets = await self._verifiers[self._reads_committed].verify(
            replica, offsets, self._by_partition(response)
        )
        return _Fetched(response, sets, {one.partition: one.epoch for one in wanted})

    async def _probe(self, probes: Mapping[TopicPartition, Probe], wait_ms: int = 0) -> Response:
        """Send a fetch for the verifier, within the bandwidth limit and the broker's quota."""
        wanted = [PartitionFetch(index, one.offset, one.max_bytes) for (_, index), one in probes.items()]
        # Without a rack, the broker does not redirect to another replica.
        options = self._fetch_options()._replace(max_wait_ms=wait_ms, max_bytes=PROBE_RESPONSE_BYTES, rack="")
        while True:
            for cursor in self.requested:
                cursor.mark_responded()
            await self._context.budget.ready()
            for cursor in self.requested:
                cursor.mark_waiting(asyncio.get_running_loop().time())
            response = await fetch(self._link, self._fetch_topic(), wanted, options)
            self._context.count_bytes(len(response.data))
            if response.parts or response.throttle_ms <= 0:
                return self._by_partition(response)
            for cursor in self.requested:
                cursor.mark_responded()
            await self._wait_out_throttle(response.throttle_ms / 1000)

    async def _find_local(self, offsets: Mapping[TopicPartition, int]) -> set[TopicPartition]:
        """Return the partitions that this broker leads, and whose offset is on its disk."""
        led = {cursor.partition for cursor in self.requested if cursor.preferred is None}
        wanted = {index: offset for (_, index), offset in offsets.items() if index in led}
        if not wanted or self._lookup is None:
            return set()
        return set(map(self._key, await self._lookup.local_partitions(self.node, wanted)))

    def _key(self, partition: int) -> TopicPartition:
        return self._context.spec.topic, partition

    def _by_partition(self, response: FetchResponse) -> Response:
        return response.data, {self._key(part.partition): part for part in response.parts}

    @contextmanager
    def _excusing_progress(self, cursors: Sequence[PartitionCursor]) -> Iterator[None]:
        """Keep the partitions from counting as silent during a login or while their records arrive."""
        loop = asyncio.get_running_loop()
        timer: asyncio.TimerHandle

        def check() -> None:
            nonlocal timer
            timer = loop.call_later(_PROGRESS_CHECK_S, check)
            if self._node_link is not None and self._node_link.is_progressing:
                for cursor in cursors:
                    cursor.mark_responded()
                    cursor.mark_waiting(loop.time())

        timer = loop.call_later(_PROGRESS_CHECK_S, check)
        try:
            yield
        finally:
            timer.cancel()

    def _adapt_fetch_size(self, size: int, seconds: float) -> None:
        """Shrink the fetch size after a slow response, and grow it after a fast, large response."""
        round_trip_s = 0.0 if self._node_link is None else self._node_link.round_trip_s
        seconds = (seconds - round_trip_s) / max(1.0, _TRANSFER_ROUND_TRIPS * round_trip_s / _QUICK_S)
        if seconds > _SLOW_S:
            self._fetch_bytes = max(_MIN_FETCH_BYTES, min(self._fetch_bytes, size) // 2)
        elif seconds < _QUICK_S and 2 * size > self._fetch_bytes:
            scaled = int(size * _QUICK_S / max(seconds, _QUICK_S / _MAX_GROWTH_FACTOR))
            self._fetch_bytes = min(max(scaled, self._fetch_bytes), self._context.budget.fetch_bytes)

    def _fetch_topic(self) -> FetchedTopic:
        """Return the topic name and ID for a fetch request."""
        return FetchedTopic(self._context.spec.topic, self._context.topic_id)

    def _partition_fetches(self, cursors: Sequence[PartitionCursor]) -> list[PartitionFetch]:
        """Build the per-partition entries of a fetch request."""
        context = self._context
        share = max(context.budget.partition_bytes, context.budget.fetch_bytes // len(cursors))
        default_bytes = min(share, self._fetch_bytes, max(_MIN_FETCH_BYTES, context.order.share))
        return [
            PartitionFetch(
                cursor.partition,
                cursor.position or 0,
                max(default_bytes, cursor.max_bytes),
                cursor.leader_epoch,
                cursor.last_epoch,
            )
            for cursor in cursors
        ]

    def _fetch_options(self) -> FetchOptions:
        """Build the wait time, size limit, isolation level and rack for a fetch request."""
        return FetchOptions(
            MAX_WAIT_MS,
            min(self._context.budget.fetch_bytes, self._fetch_bytes),
            self._reads_committed,
            self._context.spec.rack or "",
        )

    @staticmethod
    def _describe_failure(error: AdapterError, cursors: Sequence[PartitionCursor]) -> str:
        """Return why a fetch failed. A broker that keeps dropping it may be unable to read its log."""
        if not isinstance(error, ConnectionLostError) or all(cursor.failures <= 1 for cursor in cursors):
            return str(error)
        where = f" (fetching offset {cursors[0].position})" if len(cursors) == 1 else ""
        return f"{error}{where}; {TRUNCATED_SEGMENT_HINT}"

    def _mark_failed(self, cursors: Sequence[PartitionCursor], reason: str) -> None:
        """Mark partitions as failed, and ask the coordinator to refresh their leaders."""
        now = asyncio.get_running_loop().time()
        for cursor in cursors:
            cursor.preferred = None
            cursor.needs_leader = True
            cursor.mark_failed(now, reason, pause_s=_RETRY_BACKOFF_S)
        self._context.is_dirty = True
        self._context.wake.set()

    def _process_response(self, fetched: _Fetched, cursors: Sequence[PartitionCursor]) -> list[RecordSet]:
        """Handle each partition of a fetch response, advancing its position, and return the records to scan."""
        by_partition = {cursor.partition: cursor for cursor in cursors}
        sets: list[RecordSet] = []
        for part in fetched.response.parts:
            cursor = by_partition.get(part.partition)
            if cursor is None or cursor.position is None or cursor.holder is not self:
                # The partition was released meanwhile. Its new reader refetches the data, which keeps the order.
                continue
            result = fetched.sets.get(self._key(part.partition))
            if isinstance(result, AdapterError):
                self._mark_failed([cursor], str(result))
            elif result is not None:
                result = cursor.keep_committed(result) if self._is_past_stable else result
                self._update_log_state(cursor, result.header, result.readable_end)
                if self._advance(cursor, result, fetched.leader_epochs.get(part.partition, NOTHING)):
                    sets.append(result)
            elif part.error:
                self._handle_partition_error(cursor, part.error)
            else:
                self._handle_truncation(cursor, part.diverged_at)
        return sets

    def _update_log_state(self, cursor: PartitionCursor, part: FetchedPartition, end: int) -> None:
        """Update a cursor's offsets and read replica from a successful response."""
        context = self._context
        if cursor.blocked_reason is not None:
            context.is_dirty = True
        cursor.mark_healthy()
        if part.high_watermark >= 0 and (cursor.end, cursor.high_watermark) != (end, part.high_watermark):
            cursor.end = end
            cursor.high_watermark = part.high_watermark
            context.is_dirty = True
        if cursor.stop is not None and cursor.first_end is not None and cursor.hides_records is not False:
            # A transaction that was open at the start may have ended, which makes more records readable.
            cursor.stop = max(cursor.stop, min(end, cursor.first_end))
        cursor.log_start = part.log_start if part.log_start >= 0 else cursor.log_start
        if part.preferred >= 0 and part.preferred != self.node:
            cursor.preferred = part.preferred
            cursor.preferred_until = asyncio.get_running_loop().time() + _PREFERRED_REPLICA_TTL_S

    def _advance(self, cursor: PartitionCursor, fetched: RecordSet, leader_epoch: int) -> bool:
        """Move a cursor past a record set, and return whether it has moved."""
        context = self._context
        batches = fetched.batches
        if fetched.next_offset <= fetched.offset or fetched.offset != cursor.position:
            if not batches and fetched.header.end > fetched.header.start:
                cursor.max_bytes = min(
                    _MAX_FETCH_BYTES, 2 * max(cursor.max_bytes, context.budget.partition_bytes)
                )
            return False
        context.measure_batches(batches)
        self._last_served = cursor.partition
        cursor.max_bytes = 0
        cursor.busy_until = asyncio.get_running_loop().time() + _BUSY_WINDOW_S
        cursor.position = fetched.next_offset
        if cursor.pending_from is None:
            cursor.pending_from = fetched.offset
        # Offsets without batches may span leader epochs, so an earlier epoch would make the log look truncated.
        epoch = batches[-1].epoch if batches and batches[-1].last_offset + 1 == cursor.position else NOTHING
        # No checksum covers a batch's epoch, and a broker rejects every fetch that names one from the future.
        cursor.last_epoch = NOTHING if 0 <= leader_epoch < epoch else max(NOTHING, epoch)
        cursor.read_in_epoch = leader_epoch
        return True

    def _handle_partition_error(self, cursor: PartitionCursor, code: int) -> None:
        """Handle a partition's error code: fail the tail if access is denied, and otherwise schedule a retry."""
        now = asyncio.get_running_loop().time()
        if code in AUTHORIZATION_ERRORS:
            self._context.fail(fetch_error(self._context.spec.topic, code))
            return
        is_follower = cursor.preferred == self.node
        cursor.preferred = None
        if code == ErrorCode.OFFSET_OUT_OF_RANGE and not is_follower:
            cursor.is_out_of_range = True
        else:
            cursor.needs_leader = True
        cursor.mark_failed(now, describe_error_code(code), pause_s=_RETRY_BACKOFF_S, code=code)
        self._context.is_dirty = True
        self._context.wake.set()

    def _handle_truncation(self, cursor: PartitionCursor, end: int) -> None:
        """Report that the log was truncated after a leader change, and rewind the cursor to the new end."""
        if cursor.last_epoch < cursor.leader_epoch == cursor.read_in_epoch:
            cursor.last_epoch = NOTHING  # The leader has not changed, so the last batch's epoch is corrupt.
            return
        self._context.note(
            f"Partition {cursor.partition} was truncated to offset {end} after a leader change. Records shown "
            "from that offset onward no longer exist."
        )
        cursor.position = min(cursor.position or end, end)
        cursor.last_epoch = NOTHING
        cursor.was_truncated = True

    async def _wait_out_throttle(self, seconds: float) -> None:
        """Report that the broker throttled this client, and sleep for the throttle time."""
        self._context.note(f"Broker {self.node} throttled this client for {seconds:.3g}s (quota exceeded).")
        self._context.budget.record_throttle(seconds)
        await asyncio.sleep(seconds)
