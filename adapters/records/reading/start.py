"""The entry points that start a tail: for a screen in another thread, or for a command that consumes every record."""

import asyncio
from collections.abc import AsyncIterator, Callable
from concurrent.futures import Future
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Final, Protocol

from ktui.adapters.client.authentication.client_properties import read_rack
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.common.data_formats import (
    AUTO_FORMATS,
)
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.matching.matcher import DisplayMatcher
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.engine import TailEngine
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.nearby import NearbyRecords
from ktui.adapters.records.reading.record_buffer import RecordBuffer, RecordQueue
from ktui.adapters.records.reading.undecodable import (
    NO_JSON,
    CachingJsonReader,
)
from ktui.adapters.records.record import Record
from ktui.adapters.records.running_tail import OnView
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import Isolation, TailSpec
from ktui.adapters.records.tail_start import Start
lazy from ktui.adapters.records.decoding.schemas import SchemaRegistry, create_schema_registry
lazy from ktui.adapters.records.matching.visitor_matcher import VisitorMatcher

_MAX_REREAD_OFFSETS: Final = 200_000
"""The maximum number of offsets to reread for a new filter. This takes a few seconds on a rate-limited tail."""


class TailedCluster(Protocol):
    """The connection settings and broker pool that a tail reads from."""

    @property
    def target(self) -> ConnectionConfig: ...

    @property
    def pool(self) -> BrokerPool: ...


async def start_tail(cluster: TailedCluster, spec: TailSpec, on_view: OnView | None = None) -> LiveTail:
    """Start a tail on the running event loop. It runs until it ends, is stopped, or the loop closes."""
    tail = LiveTail(cluster, spec, on_view)
    tail.begin()
    return tail


@asynccontextmanager
async def stream_tail(
    cluster: TailedCluster, spec: TailSpec
) -> AsyncIterator[tuple[TailEngine, RecordQueue]]:
    """Run a tail for the duration of the context, and yield its engine and a queue of its records.

    Each record is delivered once, and reading pauses while the queue is full.
    """
    spec = with_rack(spec, cluster.target)
    pool = cluster.pool.sibling()
    receiver = RecordQueue()
    context = TailContext(spec, receiver)
    context.spec = replace(
        spec, filter=make_filter_adapter(registry_for(cluster.target), context, cluster.target)(spec.filter)
    )
    engine = TailEngine(context, pool, create_topic_lookup(pool, cluster, spec.topic))
    task = asyncio.create_task(engine.run(), name=f"tail of {spec.topic}")
    task.add_done_callback(lambda _: receiver.close())
    try:
        yield engine, receiver
    finally:
        receiver.close()  # Unblock delivery, so that the remaining matches are counted.
        task.cancel()
        await asyncio.wait([task])
        await pool.close()
    if not task.cancelled() and (error := task.exception()) is not None:
        raise error


class LiveTail:
    """A `RunningTail` that reads one topic into a buffer. Its methods may be called from any thread."""

    def __init__(self, cluster: TailedCluster, spec: TailSpec, on_view: OnView | None) -> None:
        self.spec = spec
        """The most recently requested spec."""
        self._applied_spec = spec
        """The spec that was last applied on the event loop."""
        spec = with_rack(spec, cluster.target)
        self._cluster = cluster
        self._loop = asyncio.get_running_loop()
        self._pool: BrokerPool = cluster.pool.sibling()
        self._buffer = RecordBuffer(spec.kept_bytes, spec.longest_value)
        self._context = TailContext(spec, self._buffer)
        self._with_decoders = make_filter_adapter(registry_for(cluster.target), self._context, cluster.target)
        self._context.spec = replace(spec, filter=self._with_decoders(spec.filter))
        self._requested_filter = spec.filter
        self._lookup = create_topic_lookup(self._pool, cluster, spec.topic)
        self._engine = TailEngine(self._context, self._pool, self._lookup, on_view)
        self._task: asyncio.Task[None] | None = None
        self._pending_filter_task: asyncio.Task[None] | None = None
        """The task that waits to apply a filter."""

    @property
    def view(self) -> TailSnapshot:
        """Return the most recently published snapshot of the tail."""
        return self._engine.view

    def begin(self) -> None:
        """Start or restart the engine task. Call this on the event loop."""
        self._task = asyncio.create_task(self._run_engine(), name=f"tail of {self._context.spec.topic}")

    def want(self, spec: TailSpec) -> None:
        """Request a new spec, which is applied asynchronously on the event loop."""
        self.spec = spec
        self._call_on_loop(lambda: self._apply_spec(spec))

    def around(
        self, partition: int, offset: int, *, before: int, after: int, topic: str = ""
    ) -> Future[tuple[Record, ...]]:
        """Return a future for the unfiltered records before and after an offset."""
        return fetch_nearby_records(
            self._loop, self._cluster, self._context, (partition, offset), (before, after)
        )

    def stop(self) -> None:
        """Request that the tail stop, without waiting for it."""
        self._call_on_loop(self._cancel_task)

    async def _run_engine(self) -> None:
        """Run the engine until it ends, then close its connection pool."""
        pool = self._pool
        try:
            await self._engine.run()
        finally:
            await pool.close()

    def _apply_spec(self, spec: TailSpec) -> None:
        """Apply the changes in a new spec: bandwidth limit, partition selection, filter and start."""
        before = self._applied_spec
        self._applied_spec = spec
        context = self._context
        if spec.bytes_per_s != before.bytes_per_s:
            context.spec = replace(context.spec, bytes_per_s=spec.bytes_per_s)
            context.budget.set(spec.bytes_per_s)
            context.is_dirty = True
        if spec.partitioner != before.partitioner:
            self._set_partitioner(spec.partitioner)
        if spec.filter is not before.filter:
            self._request_filter(self._with_decoders(spec.filter))
        if spec.begun != before.begun:
            self._restart_from(spec.start)

    def _request_filter(self, wanted: Filter) -> None:
        """Apply a filter now, or schedule it if it has to wait for a schema or a slow match."""
        self._requested_filter = wanted
        try:
            self._set_filter(wanted)
        except EvaluationPendingError as missing:
            self._pending_filter_task = asyncio.create_task(self._apply_filter_when_ready(wanted, missing))

    async def _apply_filter_when_ready(self, wanted: Filter, missing: EvaluationPendingError) -> None:
        """Wait for a filter's dependency, then apply the filter unless a newer filter has replaced it."""
        try:
            await missing.over()
        except RegexTimeoutError as error:
            if self._context.stopped is None:
                self._context.fail(AdapterError(str(error)))
            self._context.note(str(error))
        else:
            if self._requested_filter is wanted:
                self._request_filter(wanted)
        self._engine.publish_if_stopped()

    def _set_filter(self, wanted: Filter) -> None:
        """Switch to a new filter.

        If the old filter excluded records and few offsets were read, they are read again. So are they for another
        key, whose partition comes first. Otherwise the buffered records are refiltered.
        """
        context = self._context
        has_excluded = context.seen > context.receiver.shown + len(context.order) and not wanted.narrows(
            context.filter
        )
        # Refiltering cannot wait for a decoder command at each record, but the scan can.
        uses_external_decoder = wanted.interpreter is not None and wanted.interpreter.uses_external_decoder
        is_new_key = wanted.exact_key is not None and context.filter.exact_key is not None
        is_cheap = is_new_key or context.offsets_read <= _MAX_REREAD_OFFSETS
        is_reread = uses_external_decoder or (
            has_excluded and context.stopped is None and context.offsets_read > 0 and is_cheap
        )
        waiting = context.order.refilter(None if is_reread else wanted)
        refiltered = waiting + context.receiver.restart(None if is_reread else wanted)
        if is_reread:
            context.rewind()
            self._engine.abandon_all()
        elif has_excluded:
            context.note(
                "Records excluded by the previous filter were not searched. Use :from to read them again."
            )
        context.spec = replace(context.spec, filter=wanted)
        context.reset_counts(refiltered)
        if wanted.inspects_values and (unsure := context.receiver.unsure):
            context.note(
                f"Long values are truncated in memory, so {unsure:,} could not be searched in full. Use :from "
                "to read them again."
            )
        context.update_evidence()
        context.select_partitions()
        context.wake.set()
        if uses_external_decoder and context.stopped is not None:
            self._restart_from(context.spec.start)

    def _restart_from(self, start: Start) -> None:
        """Discard the buffered records and read from a new start, restarting the engine if it has ended."""
        context = self._context
        if context.stopped is not None and self._task is not None and not self._task.done():
            self._task.add_done_callback(lambda _: self._restart_from(start))
            return
        context.spec = replace(
            context.spec, start=start, filter=self._with_decoders(self._applied_spec.filter)
        )
        context.receiver.restart(None)
        context.reset_counts(0)
        context.reset_positions()
        self._engine.abandon_all()
        if self._task is not None and self._task.done():
            self._pool = self._cluster.pool.sibling()
            self._lookup = create_topic_lookup(self._pool, self._cluster, context.spec.topic)
            self._engine.reset(self._pool, self._lookup)
            self.begin()

    def _set_partitioner(self, partitioner: str | None) -> None:
        """Choose between reading all partitions and reading only the search key's partition."""
        context = self._context
        context.spec = replace(context.spec, partitioner=partitioner)
        context.update_evidence()
        context.select_partitions()
        context.wake.set()

    def _cancel_task(self) -> None:
        if self._task is not None:
            self._task.cancel()

    def _call_on_loop(self, change: Callable[[], None]) -> None:
        """Schedule a change on the event loop from any thread, and publish its result even if the tail has ended."""
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(change)
            self._loop.call_soon_threadsafe(self._engine.publish_if_stopped)


def fetch_nearby_records(
    loop: asyncio.AbstractEventLoop,
    cluster: TailedCluster,
    run: TailContext,
    at: tuple[int, int],
    span: tuple[int, int],
) -> Future[tuple[Record, ...]]:
    """Return a future for the records around an offset. This may be called from any thread.

    `at` is the partition and offset, and `span` is the number of records before and after.
    """

    async def fetch_records() -> tuple[Record, ...]:
        client = KafkaClient(cluster.pool, timeout_s=cluster.target.timeout_s)
        topic = await client.describe_topic(run.spec.topic)
        if topic is None or (run.topic_id and topic.id not in (None, run.topic_id)):
            raise error_for_code(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "the topic was deleted")
        reader = PartitionReader(client, topic, read_committed=run.spec.isolation is Isolation.READ_COMMITTED)
        return await NearbyRecords(reader, at[0]).around(at[1], before=span[0], after=span[1])

    if loop.is_closed():
        failed: Future[tuple[Record, ...]] = Future()
        failed.set_exception(NoResponseError("the console is closing"))
        return failed
    return asyncio.run_coroutine_threadsafe(fetch_records(), loop)


def with_rack(spec: TailSpec, target: ConnectionConfig) -> TailSpec:
    """Return the spec with its rack taken from the client properties, unless it already has a rack."""
    if spec.rack is not None:
        return spec
    return replace(spec, rack=read_rack(target.command_config) if target.command_config else target.rack)


def registry_for(target: ConnectionConfig) -> SchemaRegistry | None:
    """Create the schema cache for a connection, or return None if it has no registry or schema files."""
    if not (target.schema_registry or target.schema_files):
        return None

    url = target.schema_registry
    return create_schema_registry(url, target.via, target.registry_trust(url), target.schema_files)


def make_filter_adapter(
    registry: SchemaRegistry | None, run: TailContext, target: ConnectionConfig | None = None
) -> Callable[[Filter], Filter]:
    """Return a function that makes a filter decode keys and values as they are displayed.

    Data that cannot be decoded is reported in the tail's notes and hints. `target` provides the decoder commands.
    """
    topic = run.spec.topic
    formats = run.spec.formats
    target = target or ConnectionConfig()
    commands = CommandReader(target.decoder_commands, has_masks=bool(target.mask_rules))

    def report_undecoded(message: str) -> None:
        """Add a note, and mark the search as inconclusive unless the value was simply not JSON."""
        run.has_undecoded |= message != NO_JSON
        run.note_for_filter(message)

    masks = Masks(target.mask_rules)
    matcher = DisplayMatcher
    if target.visitor_masks is not None and target.mask_rules:
        masks = target.visitor_masks(target.mask_rules)
        matcher = VisitorMatcher
    # An example key is shown in the format that it has, even if the user stated another.
    decoder = Decoder(
        registry, masks, formats=AUTO_FORMATS, commands=target.decoder_commands, samples=run.sampler.samples
    )
    read_json = CachingJsonReader(report_undecoded)
    return lambda wanted: (
        matcher(
            wanted.with_json_reader(read_json),
            topic,
            formats,
            commands,
            is_exhaustive=run.spec.checks_every_key,
            detects_keys=run.spec.detects_keys,
            decoder=decoder,
            report=report_undecoded,
        ).filter
    )


def create_topic_lookup(pool: BrokerPool, cluster: TailedCluster, topic: str) -> TopicLookup:
    """Create a metadata and offset lookup for a topic with the cluster's timeout and expected cluster ID."""
    target = cluster.target
    return TopicLookup(pool, topic, timeout_s=target.timeout_s, expect_cluster_id=target.expect_cluster_id)
