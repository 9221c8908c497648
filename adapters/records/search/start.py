"""Runs a search across topics: finds the topics, runs a tail for each, and ends when all tails have ended.

A search runs either in another thread, for a screen, or for a command that consumes every record.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from concurrent.futures import Future
from contextlib import asynccontextmanager
from dataclasses import replace

from ktui.adapters.records.reading.record_buffer import RecordBuffer, RecordQueue
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.reading.start import TailedCluster, fetch_nearby_records, with_rack
from ktui.adapters.records.record import Record
from ktui.adapters.records.running_tail import OnView
from ktui.adapters.records.search.context import SearchContext
from ktui.adapters.records.search.engine import Search
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_view import TailSnapshot


async def start_search(cluster: TailedCluster, spec: TailSpec, on_view: OnView) -> LiveSearch:
    """Start a multi-topic search and return a handle to it. This is the counterpart of `start_tail`."""
    return LiveSearch(cluster, spec, on_view)


@asynccontextmanager
async def open_search(cluster: TailedCluster, spec: TailSpec) -> AsyncIterator[tuple[Search, RecordQueue]]:
    """Run a search in the background for the duration of the context, yielding it and its queue of matches.

    This is the counterpart of `handed_over`. Unconsumed matches can still be read from the queue afterwards.
    """
    receiver = RecordQueue()
    search = Search(cluster, SearchContext(with_rack(spec, cluster.target), receiver))
    task = asyncio.create_task(search.run(), name=f"search in {spec.topic}")
    task.add_done_callback(lambda _: receiver.close())
    try:
        yield search, receiver
    finally:
        receiver.close()
        task.cancel()
        await asyncio.wait([task])
    if not task.cancelled() and (error := task.exception()) is not None:
        raise error


class LiveSearch:
    """A `RunningTail` implementation for a multi-topic search.

    Changing the filter or start position starts a new search, because the absence of a match is only known for
    records that were read with that filter.
    """

    def __init__(self, cluster: TailedCluster, spec: TailSpec, on_view: OnView) -> None:
        self._cluster = cluster
        self._on_view = on_view
        self._loop = asyncio.get_running_loop()
        self._start_search(spec, revision=0)

    @property
    def view(self) -> TailSnapshot:
        return self._search.view

    def want(self, spec: TailSpec) -> None:
        """Apply a new spec to the search on its event loop."""
        self._call_on_loop(lambda: self._apply_spec(spec))

    def around(
        self, partition: int, offset: int, *, before: int, after: int, topic: str = ""
    ) -> Future[tuple[Record, ...]]:
        """Fetch the record at an offset in `topic`, together with its neighbours in the partition."""
        context = self._search.state.topics.get(topic) or TailContext(
            replace(self._spec, topic=topic), RecordQueue()
        )
        return fetch_nearby_records(self._loop, self._cluster, context, (partition, offset), (before, after))

    def stop(self) -> None:
        self._call_on_loop(self._cancel_task)

    def _start_search(self, spec: TailSpec, revision: int) -> None:
        """Start a new search task whose snapshots carry the given filter revision."""
        context = SearchContext(
            with_rack(spec, self._cluster.target), RecordBuffer(spec.kept_bytes, spec.longest_value)
        )
        context.filter_revision = revision
        self._spec = spec
        self._search = Search(self._cluster, context, self._forward_snapshot)
        self._task = asyncio.create_task(self._search.run(), name=f"search in {spec.topic}")

    def _forward_snapshot(self, view: TailSnapshot) -> None:
        """Pass a snapshot to the callback, unless it is a late one from a previous search."""
        if view.filter_revision == self._search.state.filter_revision:
            self._on_view(view)

    def _apply_spec(self, spec: TailSpec) -> None:
        """Restart the search with a new spec, or just adjust the rate limit if nothing else changed."""
        context = self._search.state
        if replace(spec, bytes_per_s=None) != replace(self._spec, bytes_per_s=None):
            self._cancel_task()
            self._start_search(spec, context.filter_revision + 1)
        elif spec.bytes_per_s != self._spec.bytes_per_s:
            self._spec, context.spec = spec, replace(context.spec, bytes_per_s=spec.bytes_per_s)
            context.budget.set(spec.bytes_per_s)
            context.is_dirty = True

    def _cancel_task(self) -> None:
        """Cancel the search task only once, because a second cancellation would interrupt its cleanup."""
        if not self._task.cancelling():
            self._task.cancel()

    def _call_on_loop(self, change: Callable[[], None]) -> None:
        """Schedule a callback on the search's event loop from any thread, unless the loop is closed."""
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(change)
