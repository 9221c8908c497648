"""Runs a search across topics: finds the topics, runs a tail for each, and ends when all tails have ended.

A search runs either in another thread, for a screen, or for a command that consumes every record.
"""

import asyncio
import logging
from collections.abc import AsyncIterator, Callable
from concurrent.futures import Future
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import cycle
from typing import Final

from ktui.adapters.client.client import NO_SUCH_TOPIC, KafkaClient
from ktui.adapters.client.confirmation.confirm import read_confirmed
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.steps import run_steps
from ktui.adapters.common.topic_patterns import is_pattern
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.delivery import deliver_records
from ktui.adapters.records.reading.engine import TailEngine
from ktui.adapters.records.reading.reader import FETCH_TIMEOUT_S
from ktui.adapters.records.reading.record_buffer import RecordBuffer, RecordQueue
from ktui.adapters.records.reading.start import (
    TailedCluster,
    create_topic_lookup,
    fetch_nearby_records,
    make_filter_adapter,
    registry_for,
    with_rack,
)
from ktui.adapters.records.record import Record
from ktui.adapters.records.running_tail import OnView
from ktui.adapters.records.search.context import SearchContext
from ktui.adapters.records.search.topics import (
    MAX_FOLLOWED_TOPICS,
    NoMatchingTopicsError,
    match_topics,
    split_topic_list,
)
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec

log = logging.getLogger(__name__)

_PUBLISH_INTERVAL_S: Final = 0.1
_MAX_POOLS: Final = 8
"""The maximum number of concurrent fetches per broker in a search that does not follow."""


class Search:
    """A single-use search across several topics, which runs on one event loop and cleans up its tasks and
    connections.
    """

    def __init__(self, cluster: TailedCluster, run: SearchContext, on_view: OnView | None = None) -> None:
        """Prepare the search. Pass `on_view` for a screen: with too many topics to follow, it then reads only
        existing records and adds a note.
        """
        self.state = run
        self.view = TailSnapshot(run.spec)
        self._cluster = cluster
        self._on_view = on_view
        self._pools: list[BrokerPool] = [cluster.pool.sibling()]
        self._engines: list[TailEngine] = []

    async def run(self) -> None:
        """Run the search until it ends or is cancelled, delivering all matches found by then."""
        run = self.state
        publishing = asyncio.create_task(self._publish_periodically())
        try:
            self._create_engines(await self._resolve_topics())
            await self._run_engines()
        except AdapterError as error:
            run.fail(error)
        except Exception as error:
            log.exception("the search in %s failed", run.spec.topic)
            run.fail(AdapterError(f"unexpected {type(error).__name__}: {error}; see the log for details"))
        finally:
            publishing.cancel()
            run.finish(StopReason.INTERRUPT, "The search was stopped.")
            run.state = TailState.ENDED
            self._publish_snapshot()
            await asyncio.gather(asyncio.wait([publishing]), *(pool.close() for pool in self._pools))

    async def _resolve_topics(self) -> list[str]:
        """Fetch metadata and return the topics that match the search's names and patterns."""
        text = self.state.spec.topic
        client = KafkaClient(self._pools[0], timeout_s=self._cluster.target.timeout_s, is_urgent=True)
        names = None if is_pattern(text) else split_topic_list(text)
        raw, confirmation = await read_confirmed(
            self._pools[0],
            names or (),
            lambda: client.on_any_broker(ApiKey.METADATA, lambda link: fetch_metadata(link, names)),
            timeout_s=self._cluster.target.timeout_s,
        )
        if confirmation is not None and confirmation.stale_note is not None:
            self.state.note(confirmation.stale_note)
        response = await run_steps(MetadataDecoder().decode_named(raw))
        with_errors = (name for name, code in response.topic_errors.items() if code not in NO_SUCH_TOPIC)
        # The engine of a topic that only some brokers know reports that.
        in_doubt = (name for name in names or () if confirmation and name in confirmation.doubts)
        try:
            return match_topics(text, {*(topic.name for topic in response.topics), *with_errors, *in_doubt})
        except NoMatchingTopicsError as error:
            code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            raise kafka_error(code, f"{str(error)[0].upper()}{str(error)[1:]}.") from None

    def _create_engines(self, names: list[str]) -> None:
        """Create a tail engine for each topic and assign it a connection pool.

        Raises ConfigError if there are too many topics to follow and no screen is attached.
        """
        context = self.state
        if context.spec.follows and len(names) > MAX_FOLLOWED_TOPICS:
            message = f"{len(names)} topics match, but ktui can follow at most {MAX_FOLLOWED_TOPICS}"
            if self._on_view is None:
                raise ConfigError(f"{message}. Select fewer topics, or omit -f.")
            context.note(f"{message}. The search will read the existing records and then stop.")
            context.spec = replace(context.spec, follows=False)
        # A following fetch waits for records and blocks other fetches on its connection.
        count = len(names) if context.spec.follows else min(len(names), _MAX_POOLS)
        self._pools += [self._cluster.pool.sibling() for _ in range(count - 1)]
        registry = registry_for(self._cluster.target)
        context.add(names)
        for (name, topic), pool in zip(context.topics.items(), cycle(self._pools)):
            topic.spec = replace(
                topic.spec, filter=make_filter_adapter(registry, topic, self._cluster.target)(topic.filter)
            )
            topic.patience_s = FETCH_TIMEOUT_S  # The fetch may only be queued behind other topics.
            self._engines.append(TailEngine(topic, pool, create_topic_lookup(pool, self._cluster, name)))

    async def _run_engines(self) -> None:
        """Run all tail engines and deliver their merged matches until they finish or the search stops."""
        context = self.state
        delivery = asyncio.create_task(deliver_records(context, tuple(context.topics.values())))
        readers = [asyncio.create_task(engine.read()) for engine in self._engines]
        for task in readers:
            task.add_done_callback(lambda _: context.wake.set())
        try:
            while context.stopped is None and not all(task.done() for task in readers):
                await context.wake.wait()
                context.wake.clear()
            self._record_stop_reason()
        finally:
            context.finish(StopReason.INTERRUPT, "The search was stopped.")
            for topic in context.topics.values():
                topic.finish(StopReason.INTERRUPT, "The search was stopped.")
            for task in readers:
                task.cancel()
            await asyncio.wait(readers)
            context.found.set()
            await asyncio.wait([delivery])

    def _record_stop_reason(self) -> None:
        """Record why the search ended, based on how its topics ended, unless it has already stopped."""
        context = self.state
        failed = self.state.failed_topics
        if context.stopped is not None:
            return
        if not failed:
            context.finish(StopReason.END, "Reached the end.")
            return
        context.error = next((topic.error for topic in failed if topic.error is not None), None)
        reason = StopReason.DELETED if context.error is None else StopReason.FAILED
        context.finish(reason, f"{len(failed)} of {len(context.topics)} topics could not be read to the end.")

    async def _publish_periodically(self) -> None:
        """Publish a snapshot at each interval in which something changed, until cancelled."""
        while True:
            for engine in self._engines:
                if engine.state.is_dirty:
                    engine.update_state()
            if self.state.sample_rates() or self.state.is_dirty:
                self._publish_snapshot()
            await asyncio.sleep(_PUBLISH_INTERVAL_S)

    def _publish_snapshot(self) -> None:
        """Build a new snapshot and pass it to the `on_view` callback, if there is one."""
        self.state.is_dirty = False
        self.view = self.state.view()
        if self._on_view is not None:
            self._on_view(self.view)


async def start_search(cluster: TailedCluster, spec: TailSpec, on_view: OnView) -> LiveSearch:
    """Start a multi-topic search and return a handle to it. This is the counterpart of `start_tail`."""
    return LiveSearch(cluster, spec, on_view)


@asynccontextmanager
async def open_search(cluster: TailedCluster, spec: TailSpec) -> AsyncIterator[tuple[Search, RecordQueue]]:
    """Run a search in the background for the duration of the context, yielding it and its queue of matches.

    This is the counterpart of `stream_tail`. Unconsumed matches can still be read from the queue afterwards.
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
            context.spec = replace(context.spec, bytes_per_s=spec.bytes_per_s)
            self._spec = spec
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
