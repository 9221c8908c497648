"""One running tail behind a screen: started on the feed's thread, its newest view taken when the screen draws."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from typing import TYPE_CHECKING, Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.record import Record
from ktui.adapters.records.running_tail import RunningTail
from ktui.adapters.records.search.topics import is_several
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import Back, Start, StartOffsets
from ktui.adapters.records.tail_view import TailSnapshot
from ktui.tui.console.feed import FeedPort

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster

AROUND_S = 15.0
"""For a record or its neighbours."""
OUT_OF_SIGHT_S: Final = 60.0
"""A tail that nobody looks at costs the brokers: after this long it is stopped."""
EMPTY_WINDOW: Final = TailSnapshot(TailSpec("")).window


class TailRun:
    """`wake` is called on the feed's thread, once until the view is taken: views never pile up.

    It may be called before whoever makes a run has it in hand, and so is given it.
    """

    def __init__(self, feed: FeedPort, spec: TailSpec, wake: Callable[[TailRun], object]) -> None:
        self.spec = spec
        """What is wanted of it by now."""
        self._wake = wake
        self._newest: TailSnapshot | None = None
        self._is_woken = False
        self._is_over = False
        self._running: RunningTail | None = None
        self.failure: str | None = None
        """Why it could not be started."""
        started = feed.submit(self._start)
        started.add_done_callback(self._started)

    async def _start(self, cluster: Cluster) -> RunningTail:
        """Loads what reads on the feed's thread: the screen does not wait for it."""
        if is_several(self.spec.topic):
            from ktui.adapters.records.search.start import start_search

            return await start_search(cluster, self.spec, self._put)
        from ktui.adapters.records.reading.start import start_tail

        return await start_tail(cluster, self.spec, self._put)

    def _started(self, future: Future[RunningTail]) -> None:
        """On the feed's thread, or at once where there is no cluster."""
        error = None if future.cancelled() else future.exception()
        if error is not None:
            self.failure = str(error) if isinstance(error, AdapterError) else f"unexpected {error!r}"
            self._tell()
            return
        if future.cancelled():
            return
        self._running = future.result()
        if self._is_over:
            self._running.stop()
        self._running.want(self.spec)

    def _put(self, view: TailSnapshot) -> None:
        self._newest = view
        self._tell()

    def _tell(self) -> None:
        if not self._is_woken:
            self._is_woken = True
            self._wake(self)

    def take(self) -> TailSnapshot | None:
        """The newest view; another wake comes with the next one."""
        self._is_woken = False
        return self._newest

    def want(self, spec: TailSpec) -> None:
        """Also before it runs."""
        self.spec = spec
        if self._running is not None:
            self._running.want(spec)

    def stop(self) -> None:
        self._is_over = True
        if self._running is not None:
            self._running.stop()

    async def around(self, record: Record, *, before: int = 0, after: int = 0) -> tuple[Record, ...]:
        """The record and its neighbours, whole. AdapterError, or TimeoutError when it takes too long."""
        running = self._running
        if running is None:
            return ()
        asked = running.around(
            record.partition, record.offset, before=before, after=after, topic=record.topic
        )
        return await asyncio.wait_for(asyncio.wrap_future(asked), AROUND_S)


def resumed(view: TailSnapshot) -> Start:
    """Where a tail goes on that was stopped."""
    places = {place.partition: place.position for place in view.places}
    known = {partition: at for partition, at in places.items() if at is not None}
    return StartOffsets(known) if known else view.spec.start


def shows_newest(spec: TailSpec) -> bool:
    """Whether beginning again loses nobody's place, and costs little."""
    return isinstance(spec.start, Back) and not is_several(spec.topic)


def identity(record: Record) -> tuple[str, int, int]:
    return record.topic, record.partition, record.offset


def number_of(view: TailSnapshot, record: Record) -> int | None:
    """Where a record stands in the window; None: it is not there."""
    wanted = identity(record)
    return next(
        (view.window.first + at for at, other in enumerate(view.window) if identity(other) == wanted), None
    )
