"""Runs a tail or a search, and passes its records through the steps of a `RecordQuery`.

The steps are: the latest record of each key, the filter, the selected group, and then the counter or the output.
"""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import compress, count
from operator import not_
from typing import Final

from ktui.adapters.common.columns import pick
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted, plural
from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.batch_matches import BatchMatches
from ktui.adapters.records.filters.conditions import (
    KEY_CONDITIONS,
    AllOf,
    AnyOf,
    Condition,
    KeyIs,
    RecordContents,
)
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.lazy_records import LazyRecords, MixedRecords
from ktui.adapters.records.matching.matcher import DisplayMatcher
from ktui.adapters.records.queries.counter import GroupCounter
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.latest import LatestRecords
from ktui.adapters.records.queries.stored_keys import is_in_row
from ktui.adapters.records.query_spec import RecordCounts
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.engine import TailEngine
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.start import (
    TailedCluster,
    create_topic_lookup,
    make_filter_adapter,
    registry_for,
    with_rack,
)
from ktui.adapters.records.record import Record
from ktui.adapters.records.search.context import SearchContext
from ktui.adapters.records.search.start import Search
from ktui.adapters.records.search.topics import is_multi_topic
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import Delivery, TailSpec
from ktui.adapters.records.tail_start import Since
from ktui.adapters.records.visitors import key_refusal

type Output = Callable[[Sequence[Record]], Awaitable[None]]
_BATCH_RECORDS: Final = 500
_BATCH_BYTES: Final = 1 << 20


class _Forwarder(RecordQueue):
    """A receiver that retains nothing, and passes on one batch at a time although each broker has its own reader."""

    def __init__(self, output: Output) -> None:
        super().__init__()
        self._output = output
        self._lock = asyncio.Lock()

    async def take(self, records: Sequence[Record]) -> None:
        async with self._lock:
            await self._output(records)


class QueryRunner:
    """A single run of `spec.query`. Unless it counts, the resulting records go to `output`."""

    def __init__(self, cluster: TailedCluster, spec: TailSpec, decoder: Decoder, output: Output) -> None:
        query = spec.query
        self._cluster = cluster
        self._spec = spec
        self._output = output
        context = SearchContext if is_multi_topic(spec.topic) else TailContext
        self.state = context(with_rack(_scan_spec(spec), cluster.target), _Forwarder(self._receive))
        decoder.samples = self.state.sampler.samples
        self._masks = decoder.masks
        self._registry = registry_for(cluster.target)
        self._fields = FieldReader(query.count_by or (), decoder, identifies_keys=True)
        self._group_fields = FieldReader([field for field, _ in query.group], decoder, identifies_keys=True)
        self._counter = GroupCounter(query.count_by or ())
        start_ms = spec.start.at_ms if isinstance(spec.start, Since) else 0
        self._names_keys = any(map(_names_key, spec.filter.conditions))
        latest = LatestRecords(keeps_records=self._names_keys or not _is_total(spec), start_ms=start_ms)
        self._latest = latest if query.latest_per_key else None
        self._filters: dict[str, Filter] = {}
        self._selects = query.latest_per_key or bool(query.group)
        self._matches: Counter[str] = Counter()
        """The number of results in each topic, if they are only some of the scan's matches."""
        self._older = 0
        """The number of those results that are older than the start time."""
        self._hints: tuple[str, ...] = ()
        self._error: Exception | None = None
        self._has_ended = False

    async def run(self) -> None:
        """Run the query to its end. Raises the error of a step, whereas a read error is left in `state`."""
        try:
            await self._scan()
            if self._error is not None:
                raise self._error
            # After a partial read, any record could have been replaced.
            if self._latest is not None and self.state.stopped is StopReason.END:
                await self._emit_latest(self._latest)
        except asyncio.CancelledError:
            self._end_early(StopReason.INTERRUPT, "Reading was stopped.")
            raise
        except Exception as error:
            self._end_early(StopReason.FAILED, str(error))
            raise
        finally:
            self._has_ended = True
            self._latest = None

    def _end_early(self, reason: StopReason, message: str) -> None:
        """Set why the query ended, even if its scan has already reached the end."""
        self.state.stopped = reason
        self.state.message = message

    async def _scan(self) -> None:
        context = self.state
        cluster = self._cluster
        if isinstance(context, SearchContext):
            await Search(cluster, context, lambda _: None).run()
            return
        adapt = make_filter_adapter(self._registry, context, cluster.target)
        context.spec = replace(context.spec, filter=adapt(context.filter))
        pool = cluster.pool.sibling()
        try:
            await TailEngine(context, pool, create_topic_lookup(pool, cluster, context.spec.topic)).run()
        finally:
            await pool.close()

    def topic_context(self, topic: str) -> TailContext:
        """Return the state of one of the topics that are read."""
        return self.state.topics[topic] if isinstance(self.state, SearchContext) else self.state

    async def _receive(self, records: Sequence[Record]) -> None:
        if self._error is not None:
            return
        try:
            await (
                self._emit(records)
                if self._latest is None
                else self._retain(self._latest, records, self._filter_for(records[0].topic))
            )
        except (AdapterError, OSError, RegexTimeoutError) as error:
            # `run` raises it, because a broker's reader would take it for a failed fetch.
            self._error = AdapterError(str(error)) if isinstance(error, RegexTimeoutError) else error
            self.state.finish(StopReason.FAILED, str(error))

    async def _retain(self, latest: LatestRecords, records: Sequence[Record], wanted: Filter) -> None:
        """Test the records of one topic, and let each replace the previous record of its key."""
        batch = MixedRecords.of(records)
        for headers in set(batch.raws.headers) if self._masks.rules else ():
            if refusal := key_refusal(self._masks, records[0].topic, headers):
                raise AdapterError(refusal)
        matches = [value is not None for value in batch.raws.values]
        if not wanted.matches_all:
            # A tombstone is no result, but it shows that a key exists exactly as typed.
            indexes = range(len(batch)) if self._names_keys else list(compress(count(), matches))
            raws: Sequence[RecordContents] = records.raws if isinstance(records, LazyRecords) else records
            tested = BatchMatches(wanted, pick(raws, indexes))
            for missing in tested.waits():
                await missing.over()
            for index in compress(indexes, map(not_, tested.verdicts)):
                matches[index] = False
        latest.add(batch, matches)

    def _filter_for(self, topic: str) -> Filter:
        """Return the conditions that the scan must not apply, because they would reveal replaced records."""
        if topic not in self._filters:
            rest = tuple(
                each for each in self._spec.filter.conditions if not isinstance(each, KEY_CONDITIONS)
            )
            adapt = make_filter_adapter(self._registry, self.topic_context(topic), self._cluster.target)
            self._filters[topic] = adapt(Filter(rest))
        return self._filters[topic]

    async def _prefer_exact_keys(self, latest: LatestRecords) -> None:
        """Drop the keys that only resemble a typed key, in each topic where that key exists exactly as typed."""
        before = sum(latest.matches.values())
        has_newer = False
        for topic, rest in self._filters.items():
            for wanted in self.topic_context(topic).filter, rest:
                if isinstance(matcher := wanted.interpreter, DisplayMatcher) and matcher.prefer_exact_keys():
                    has_newer |= matcher.has_newer_similar_key
                    for batch in _in_lists(latest.matches_in(topic)):
                        await self._retain(latest, batch, wanted)
                        await asyncio.sleep(0)
        if dropped := before - sum(latest.matches.values()):
            newer = " A similar key was written more recently. To see it, omit --latest-per-key." * has_newer
            self._hints += (
                "The key exactly as typed wins, even if it was deleted. "
                f"{counted(dropped, 'similar key')} still {plural(dropped, 'has', 'have')} a value.{newer}",
            )

    async def _emit_latest(self, latest: LatestRecords) -> None:
        self._hints = tuple(latest.hints())
        if self._names_keys:
            await self._prefer_exact_keys(latest)
        elif _is_total(self._spec):
            self._matches.update(latest.matches)
            self._older = latest.count_older()
            return
        limit = self._spec.max_records
        for batch in _in_lists(latest):
            await self._emit(batch if limit is None else batch[: limit - self._matches.total()])
            if self._matches.total() == limit:
                self._end_early(StopReason.MAX, f"Stopped after {limit} matching {plural(limit, 'record')}.")
                return
            await asyncio.sleep(0)

    async def _emit(self, records: Sequence[Record]) -> None:
        query = self._spec.query
        if query.group:
            records = await self._select_group(records)
        if self._selects:
            records = MixedRecords.of(records)
            self._matches.update(records.topics())
            self._older += self.state.count_older(records)
        if query.count_by is None:
            await self._output(records)
        elif query.count_by:
            self._counter.add(await self._fields.rows(records))

    async def _select_group(self, records: Sequence[Record]) -> list[Record]:
        return [
            record
            for record, row in zip(records, await self._group_fields.rows(records), strict=True)
            if all(
                wanted in value if isinstance(value, tuple) else is_in_row(value, wanted)
                for (_, wanted), value in zip(self._spec.query.group, row, strict=True)
            )
        ]

    def counts(self) -> RecordCounts:
        """Return the counts so far."""
        return self._counter.result() if self._spec.query.count_by else RecordCounts(self.view.counts.matched)

    @property
    def view(self) -> TailSnapshot:
        """Return a snapshot in which the query's results take the place of the scan's matches."""
        view = self.state.view()
        if self._selects:
            view = self._with_results(replace(view, counts=replace(view.counts, older=self._older)))
        view = replace(
            view,
            spec=replace(view.spec, filter=self._spec.filter),
            state=TailState.ENDED if self._has_ended else TailState.READING if view.stopped else view.state,
            hints=(*self._hints, *self._counter.hints(), *view.hints),
        )
        return view.with_conclusions() if view.stopped is StopReason.END and self._has_ended else view

    def _with_results(self, view: TailSnapshot) -> TailSnapshot:
        names = [topic.spec.topic for topic in view.topics or (view,)]
        matched = sum(self._matches[name] for name in names)
        matchers = [
            matcher
            for name in names
            if name in self._filters and (matcher := self._filters[name].interpreter)
        ]
        hints = [hint for matcher in matchers for hint in matcher.explain(has_matches=bool(matched))]
        is_final = not self._spec.query.latest_per_key or (
            self._has_ended and self.state.stopped is StopReason.END
        )
        view = replace(
            view,
            counts=replace(view.counts, matched=matched),
            topics=tuple(map(self._with_results, view.topics)),
            hints=tuple(dict.fromkeys((*view.hints, *hints))),
            has_undecoded=view.has_undecoded or not all(each.is_conclusive for each in matchers),
        )
        return view.with_conclusions() if is_final else replace(view, is_read_through=False)


def _in_lists(records: Iterable[Record]) -> Iterator[list[Record]]:
    """Yield the records in lists that are small enough to decode at once."""
    batch = []
    size = 0
    for record in records:
        batch.append(record)
        size += len(record.value or b"")
        if len(batch) == _BATCH_RECORDS or size >= _BATCH_BYTES:
            yield batch
            batch = []
            size = 0
    if batch:
        yield batch


def _names_key(condition: Condition) -> bool:
    """Return whether a condition selects records by a whole key."""
    return (
        any(map(_names_key, condition.parts))
        if isinstance(condition, AllOf | AnyOf)
        else isinstance(condition, KeyIs)
    )


def _is_total(spec: TailSpec) -> bool:
    """Return whether only the number of matches is needed, and not the records."""
    return spec.query.count_by == () and not spec.query.group and spec.max_records is None


def _scan_spec(spec: TailSpec) -> TailSpec:
    """Return the spec of the scan that feeds a query."""
    query = spec.query
    if query.latest_per_key:
        by_key = tuple(each for each in spec.filter.conditions if isinstance(each, KEY_CONDITIONS))
        spec = replace(
            spec,
            filter=Filter(by_key, spec.filter.partitions),
            follows=False,
            max_records=None,
            delivery=Delivery.UNORDERED,
        )
    elif query.count_by is not None and spec.max_records is None:
        # A batch header does not show how many of its records are older than the start time.
        needs_records = not _is_total(spec) or isinstance(spec.start, Since)
        spec = replace(spec, delivery=Delivery.UNORDERED if needs_records else Delivery.COUNT_ONLY)
    return spec if query.is_plain else replace(spec, checks_every_key=True)
