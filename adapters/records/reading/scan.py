"""The records of one partition's answer that are wanted: headers first, then a search in bytes, then the reader.

The checksum of a batch is checked before any of its records is given out. Batches in which a search finds nothing
are passed over unchecked, as is what lies before the start: checking would cost more than the search.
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
"""Mean bytes of a record above which the reader, which jumps over values, is quicker for keys than a search."""


class ScanFilter(Protocol):
    """What is wanted now; looked at before each batch, so that a change is in force at once."""

    @property
    def filter(self) -> Filter: ...

    def looks(self, records: int) -> int:
        """How many keys of a batch are to be told to `hear`."""

    def hear(self, partition: int, key: bytes | None) -> None: ...


class ScanStep(NamedTuple):
    """What a step of the scan gave."""

    seen: int
    matched: LazyRecords | tuple[()] = ()
    damage: str | None = None
    """A batch that cannot be read, in one sentence; its records are neither seen nor matched."""
    missing: NotYet | None = None
    """What the next step needs; whoever takes the steps waits for it."""


@dataclass(slots=True)
class ScanJob:
    """Batches of one partition that were answered together."""

    topic: str
    partition: int
    data: bytes
    batches: Sequence[RecordBatch]
    first: int
    """Records below this offset were not asked for: an answer begins with a whole batch."""
    stop: int | None
    """Records at and above this offset are not wanted; None: all are."""
    aborted: Aborted | None
    """None: aborted transactions are not hidden."""
    _searches: dict[tuple[bytes, ...], _Search] = field(default_factory=dict, init=False)

    def is_whole(self, batch: RecordBatch) -> bool:
        """Whether all of its records are wanted as far as offsets go, and their number is known."""
        inside = batch.base_offset >= self.first and (self.stop is None or batch.last_offset < self.stop)
        return inside and batch.records != LEGACY

    def has_nothing_for(self, wanted: Filter) -> bool:
        """Whether one search in all of them says that no record matches, as in most answers when few do."""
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
        search = self._searches.get(needles)
        if search is None:
            search = self._searches[needles] = _Search(self.data, self.batches, needles)
        return search


def scan(job: ScanJob, wish: ScanFilter) -> Iterator[ScanStep]:
    """Step by step, each at most some thousand records, in the order of the offsets."""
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
    """An answer that has nothing that is wanted; some of its keys may be worth a look."""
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
    return ScanStep(0, damage=f"partition {job.partition}: {error}")


def _batch(job: ScanJob, batch: RecordBatch, wish: ScanFilter) -> Iterator[ScanStep]:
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
    """Yields while something is missing; what was looked at before is not looked at again, unless by another filter."""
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
    return raw.offset >= job.first and (job.stop is None or raw.offset < job.stop)


def _is_out_of_range(batch: RecordBatch, wanted: Filter) -> bool:
    """Whether its header says that it is too old, or, where one time holds for all records, too young."""
    at = batch.max_timestamp
    if at < 0:
        return False
    if wanted.since is not None and at < wanted.since:
        return True
    return wanted.until is not None and batch.has_log_append_time and at >= wanted.until


def _may_match(job: ScanJob, batch: RecordBatch, wanted: Filter, body: bytes | None) -> bool:
    """False when bytes that every match contains are not there."""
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
    """Whether a schema may make other texts of its bytes than those that are searched for."""
    if wanted.reads_values and has_values_by_schema(data, batch, body):
        return True
    return wanted.reads_keys and has_keys_by_schema(data, batch, body)


def _is_read_sooner(wanted: Filter, size: int, records: int) -> bool:
    return size > records * _SMALL and all(
        isinstance(leaf, OF_KEYS) for one in wanted.conditions for leaf in leaves_of(one)
    )


def _size(batch: RecordBatch, body: bytes | None) -> int:
    """Bytes of a batch as far as they are known."""
    return len(body) if body is not None else batch.end - batch.start


class _Search:
    """One for many batches that are not compressed: behind the last hit and before the next one there is none."""

    def __init__(self, data: bytes, batches: Sequence[RecordBatch], needles: tuple[bytes, ...]) -> None:
        start, end = batches[0].start, batches[-1].end
        self._data = data
        self._last = {needle: last_in(data, needle, start, end) for needle in needles}
        self._next = dict.fromkeys(needles, -1)
        self.is_in_none = any(last < 0 for last in self._last.values())

    def may_be_in(self, batch: RecordBatch) -> bool:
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
