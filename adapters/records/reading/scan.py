"""Filtering of the fetched batches of one partition: first by batch header, then by byte search, then record by
record.

A batch's checksum is verified before any of its records is returned. Batches that the byte search rules out, or
that precede the start offset, are skipped unverified, because verifying would cost more than the search.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple, Protocol

from ktui import old_names_of
from ktui.adapters.client.batches.aborted import Aborted
from ktui.adapters.client.batches.compiled_reader import (
    Raw,
    body_of,
    chunks_of,
    first_keys,
    has_keys_by_schema,
    has_values_by_schema,
    is_intact,
)
from ktui.adapters.client.batches.walk import HEADER_BYTES, LEGACY, NOT_PLAIN, RecordBatch
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.filters.by_schema import leaves_of
from ktui.adapters.records.filters.conditions import OF_KEYS
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.needles import last_in
from ktui.adapters.records.lazy_records import LazyRecords
from ktui.adapters.records.record import TimestampType
from ktui.adapters.typed.json_fields import NotYet

_SMALL: Final = 2_000
"""The mean record size above which parsing, which skips over values, finds keys faster than a byte search."""


class ScanFilter(Protocol):
    """The source of the current filter for a scan, and the receiver of its sampled keys.

    The filter is read before each batch, so a change takes effect immediately.
    """

    @property
    def filter(self) -> Filter: ...

    def looks(self, records: int) -> int:
        """Return how many keys to sample from a batch of `records` records."""

    def hear(self, partition: int, key: bytes | None) -> None:
        """Receive a sampled key and the partition it was found in."""


class ScanStep(NamedTuple):
    """The result of one scan step: the number of records seen, and the matching records."""

    seen: int
    matched: LazyRecords | tuple[()] = ()
    damage: str | None = None
    """The error message for an unreadable batch, whose records count as neither seen nor matched."""
    missing: NotYet | None = None
    """A dependency that the caller must wait for before the next step."""


@dataclass(slots=True)
class ScanJob:
    """The batches of one partition from one fetch response, and the offset range to scan."""

    topic: str
    partition: int
    data: bytes
    batches: Sequence[RecordBatch]
    first: int
    """The first offset to include. A response starts with a whole batch, which may begin earlier."""
    stop: int | None
    """The first offset to exclude, or None for no limit."""
    aborted: Aborted | None
    """The aborted transactions to hide, or None to show their records."""
    _searches: dict[tuple[bytes, ...], _Search] = field(default_factory=dict, init=False)

    def is_whole(self, batch: RecordBatch) -> bool:
        """Return whether a batch lies entirely within the offset range and has a known record count."""
        inside = batch.base_offset >= self.first and (self.stop is None or batch.last_offset < self.stop)
        return inside and batch.records != LEGACY

    def has_nothing_for(self, wanted: Filter) -> bool:
        """Return whether a single byte search over all batches proves that no record matches."""
        if not wanted.ways or not (self.is_whole(self.batches[0]) and self.is_whole(self.batches[-1])):
            return False
        if any(batch.magic < 2 or batch.attributes & NOT_PLAIN for batch in self.batches):
            return False
        size = self.batches[-1].end - self.batches[0].start
        if _is_read_sooner(wanted, size, sum(batch.records for batch in self.batches)):
            return False
        return all(self._searched_for(needles).is_in_none for needles in wanted.ways) and not any(
            _may_read_otherwise(self.data, batch, None, wanted) for batch in self.batches
        )

    def _searched_for(self, needles: tuple[bytes, ...]) -> _Search:
        """Return the cached byte search for these needles, creating it on first use."""
        search = self._searches.get(needles)
        if search is None:
            search = self._searches[needles] = _Search(self.data, self.batches, needles)
        return search


def scan(job: ScanJob, wish: ScanFilter) -> Iterator[ScanStep]:
    """Filter the batches of a job in offset order, yielding steps of at most a few thousand records."""
    if job.has_nothing_for(wish.filter):
        yield from _passed_over(job, wish)
        return
    for batch in job.batches:
        hidden = job.aborted.hides(batch) if job.aborted is not None else batch.is_control
        if hidden or batch.last_offset < job.first:
            continue
        if job.stop is not None and batch.base_offset >= job.stop and batch.records != LEGACY:
            return
        try:
            yield from _batch(job, batch, wish)
        except AdapterError as error:
            yield _damage(job, error)


def _passed_over(job: ScanJob, wish: ScanFilter) -> Iterator[ScanStep]:
    """Count the records of a job that has no matches, still sampling some of its keys."""
    seen = 0
    for batch in job.batches:
        try:
            looks = wish.looks(batch.records)
            for key in first_keys(job.data, batch, None, looks) if looks else ():
                wish.hear(job.partition, key)
            seen += batch.records
        except AdapterError as error:
            yield _damage(job, error)
    yield ScanStep(seen)


def _damage(job: ScanJob, error: AdapterError) -> ScanStep:
    """Build the scan step that reports an unreadable batch."""
    return ScanStep(0, damage=f"partition {job.partition}: {error}")


def _batch(job: ScanJob, batch: RecordBatch, wish: ScanFilter) -> Iterator[ScanStep]:
    """Yield the scan steps of one batch, skipping it if its timestamps or a byte search rule out a match."""
    wanted, is_whole, body = wish.filter, job.is_whole(batch), None
    looks = wish.looks(batch.records) if is_whole else 0
    if is_whole and not looks and _is_out_of_range(batch, wanted):
        yield ScanStep(batch.records)
        return
    if batch.magic > 1 and batch.codec and (looks or (is_whole and wanted.ways)):
        body = body_of(job.data, batch)
    for key in first_keys(job.data, batch, body, looks) if looks else ():
        wish.hear(job.partition, key)
    if is_whole and (_is_out_of_range(batch, wanted) or not _may_match(job, batch, wanted, body)):
        yield ScanStep(batch.records)
        return
    if not is_intact(job.data, batch):
        yield ScanStep(
            0,
            (),
            f"partition {job.partition}: the batch at offset {batch.base_offset} is corrupt (checksum "
            "mismatch)",
        )
        return
    kind = _timestamp_type(batch)
    for chunk in chunks_of(job.data, batch, body):
        inside = chunk if is_whole else [raw for raw in chunk if _is_inside(job, raw)]
        matching = yield from _matching(wish, inside)
        is_known = len(matching) == batch.records and (body is not None or not batch.codec)
        most = _size(batch, body) if is_known else None
        yield ScanStep(len(inside), LazyRecords(job.topic, job.partition, kind, matching, most))


def _matching(wish: ScanFilter, raws: Sequence[Raw]) -> Generator[ScanStep, None, Sequence[Raw]]:
    """Return the raw records that match, yielding a step whenever the filter has to wait.

    After a wait it resumes where it stopped, unless the filter has changed.
    """
    wanted: Filter | None = None
    matching: list[Raw] = []
    looked_at = 0
    while True:
        if wanted is not wish.filter:
            wanted, matching, looked_at = wish.filter, [], 0
            if wanted.takes_all:
                return raws
        try:
            for raw in raws[looked_at:] if looked_at else raws:
                if wanted.holds(raw):
                    matching.append(raw)
                looked_at += 1
        except NotYet as missing:
            yield ScanStep(0, missing=missing)
        else:
            return matching


def _is_inside(job: ScanJob, raw: Raw) -> bool:
    """Return whether a record is within the job's offset range."""
    return raw.offset >= job.first and (job.stop is None or raw.offset < job.stop)


def _is_out_of_range(batch: RecordBatch, wanted: Filter) -> bool:
    """Return whether the batch header shows that all its records are outside the filter's time range.

    The upper bound applies only with log append time, where all records share one timestamp.
    """
    at = batch.max_timestamp
    if at < 0:
        return False
    if wanted.since is not None and at < wanted.since:
        return True
    return wanted.until is not None and batch.has_log_append_time and at >= wanted.until


def _may_match(job: ScanJob, batch: RecordBatch, wanted: Filter, body: bytes | None) -> bool:
    """Return False if a batch lacks bytes that every matching record contains, and True otherwise."""
    if not wanted.ways or _may_read_otherwise(job.data, batch, body, wanted):
        return True
    if _is_read_sooner(wanted, _size(batch, body), batch.records):
        return True
    if body is not None:
        return any(
            all(last_in(body, needle, 0, len(body)) >= 0 for needle in needles) for needles in wanted.ways
        )
    return any(job._searched_for(needles).may_be_in(batch) for needles in wanted.ways)


def _may_read_otherwise(data: bytes, batch: RecordBatch, body: bytes | None, wanted: Filter) -> bool:
    """Return whether the filter must decode this batch with a schema, which makes a byte search unreliable."""
    if wanted.reads_values and has_values_by_schema(data, batch, body):
        return True
    return wanted.reads_keys and has_keys_by_schema(data, batch, body)


def _is_read_sooner(wanted: Filter, size: int, records: int) -> bool:
    """Return whether parsing is faster than a byte search, which is the case for key-only filters on large records."""
    return size > records * _SMALL and all(
        isinstance(leaf, OF_KEYS) for one in wanted.conditions for leaf in leaves_of(one)
    )


def _size(batch: RecordBatch, body: bytes | None) -> int:
    """Return the decompressed size of a batch if it is known, and otherwise its stored size."""
    return len(body) if body is not None else batch.end - batch.start


class _Search:
    """A byte search shared by consecutive uncompressed batches.

    It remembers the next and last occurrence of each needle, so batches without an occurrence need no search.
    """

    def __init__(self, data: bytes, batches: Sequence[RecordBatch], needles: tuple[bytes, ...]) -> None:
        start, end = batches[0].start, batches[-1].end
        self._data = data
        self._last = {needle: last_in(data, needle, start, end) for needle in needles}
        self._next = dict.fromkeys(needles, -1)
        self.is_in_none = any(last < 0 for last in self._last.values())

    def may_be_in(self, batch: RecordBatch) -> bool:
        """Return whether every needle occurs in the batch. Call it for batches in order."""
        start = batch.start + HEADER_BYTES
        for needle, last in self._last.items():
            if last < start:
                return False
            at = self._next[needle]
            if at < start:
                at = self._next[needle] = self._data.find(needle, start, last + len(needle))
            if at + len(needle) > batch.end:
                return False
        return True


def _timestamp_type(batch: RecordBatch) -> TimestampType:
    if batch.magic == 0:
        return TimestampType.NONE
    return TimestampType.LOG_APPEND if batch.has_log_append_time else TimestampType.CREATE


__getattr__ = old_names_of(__name__)
