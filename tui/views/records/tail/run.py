"""Connects the screen to a tail that runs on the feed's thread."""

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import replace
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.record import Record
from ktui.adapters.records.running_tail import RunningTail
from ktui.adapters.records.search.topics import is_multi_topic
from ktui.adapters.records.tail_snapshot import TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords, Start, StartOffsets
from ktui.tui.console.feed import RecordSource
lazy from ktui.adapters.records.reading.start import TailedCluster, start_tail
lazy from ktui.adapters.records.search.start import start_search

FETCH_TIMEOUT_S = 15.0
"""The timeout for fetching a record or its neighbours."""
HIDDEN_TIMEOUT_S: Final = 60.0
"""The time after which a tail that the user went back from is stopped, because it puts load on the brokers."""
EMPTY_WINDOW: Final = TailSnapshot(TailSpec("")).window


class TailRun:
    """A handle to a tail on the feed's thread, which holds the tail's newest snapshot for the screen.

    `wake` is called on the feed's thread, and not again until the snapshot is taken, so snapshots never pile
    up. It receives the run as an argument, because it may be called before the constructor returns.
    """

    def __init__(self, feed: RecordSource, spec: TailSpec, wake: Callable[[TailRun], object]) -> None:
        self.spec = spec
        """The most recently requested spec."""
        self._wake = wake
        self.newest: TailSnapshot | None = None
        self._is_wake_pending = False
        self.is_stopped = False
        self._readers = 1
        """The number of tails that divide the rate limit of `spec`."""
        self._running: RunningTail | None = None
        self.failure: str | None = None
        """The reason why the tail could not be started, or None."""
        started = feed.submit(self._start)
        started.add_done_callback(self._handle_start_result)

    async def _start(self, cluster: TailedCluster) -> RunningTail:
        """Start the tail or the multi-topic search.

        The reading code is imported here, on the feed's thread, so that the screen does not wait for it.
        """
        if is_multi_topic(self.spec.topic):
            return await start_search(cluster, self.spec, self._publish)

        return await start_tail(cluster, self.spec, self._publish)

    def _handle_start_result(self, future: Future[RunningTail]) -> None:
        """Store the started tail and apply any pending stop or spec change, or record why it failed to start.

        This runs on the feed's thread, or immediately if there is no cluster.
        """
        error = None if future.cancelled() else future.exception()
        if error is not None:
            self.failure = str(error) if isinstance(error, AdapterError) else f"unexpected {error!r}"
            self._wake_once()
            return
        if future.cancelled():
            return
        self._running = future.result()
        if self.is_stopped:
            self._running.stop()
        self._send_spec()

    def _send_spec(self) -> None:
        """Pass the spec to the tail if it has started, with this tail's part of the rate limit."""
        spec = self.spec
        if self._readers > 1 and spec.bytes_per_s is not None:
            spec = replace(spec, bytes_per_s=spec.bytes_per_s // self._readers)
        if self._running is not None:
            self._running.want(spec)

    def share_rate_limit(self, readers: int) -> None:
        """Use only this tail's part of a rate limit that applies to `readers` tails together."""
        if readers != self._readers:
            self._readers = readers
            self._send_spec()

    @property
    def is_reading(self) -> bool:
        has_ended = self.newest is not None and self.newest.state is TailState.ENDED
        return not (has_ended or self.is_stopped) and self.failure is None

    def _publish(self, snapshot: TailSnapshot) -> None:
        """Store a new snapshot and wake the screen."""
        self.newest = snapshot
        self._wake_once()

    def _wake_once(self) -> None:
        """Call `wake`, unless the previous call has not been followed by `take` yet."""
        if not self._is_wake_pending:
            self._is_wake_pending = True
            self._wake(self)

    def take(self) -> TailSnapshot | None:
        """Return the newest snapshot, and allow the next one to wake the screen again."""
        self._is_wake_pending = False
        return self.newest

    def update_spec(self, spec: TailSpec) -> None:
        """Apply a new spec to the tail. If the tail is still starting, the spec is applied once it runs."""
        self.spec = spec
        self.is_stopped = False  # A new spec can restart a stopped tail, which only its snapshots reveal.
        self._send_spec()

    def stop(self) -> None:
        """Stop the tail, or have it stopped as soon as it has started."""
        self.is_stopped = True
        if self._running is not None:
            self._running.stop()

    async def fetch_around(self, record: Record, *, before: int = 0, after: int = 0) -> tuple[Record, ...]:
        """Fetch a record and its neighbours in the partition, untruncated.

        Raises `AdapterError` if the fetch fails, or `TimeoutError` if it takes too long.
        """
        running = self._running
        if running is None:
            return ()
        future = running.around(
            record.partition, record.offset, before=before, after=after, topic=record.topic
        )
        return await asyncio.wait_for(asyncio.wrap_future(future), FETCH_TIMEOUT_S)


def resume_position(view: TailSnapshot) -> Start:
    """Return the start position at which a stopped tail continues."""
    positions = {progress.partition: progress.position for progress in view.places}
    known = {partition: offset for partition, offset in positions.items() if offset is not None}
    return StartOffsets(known) if known else view.spec.start


def can_restart_cheaply(spec: TailSpec) -> bool:
    """Return whether the spec reads the last records of one topic, so that a restart is cheap and loses no position."""
    return isinstance(spec.start, LastRecords) and not is_multi_topic(spec.topic)


def record_identity(record: Record) -> tuple[str, int, int]:
    """Return the topic, partition and offset that identify a record."""
    return record.topic, record.partition, record.offset


def find_line_number(view: TailSnapshot, record: Record) -> int | None:
    """Return the line number of a record in the snapshot's window, or None if it is not there."""
    wanted = record_identity(record)
    return next(
        (
            view.window.first + index
            for index, other in enumerate(view.window)
            if record_identity(other) == wanted
        ),
        None,
    )
