"""Filtering of the fetched batches of one partition: first by batch header, then by byte search, then record by
record.
"""

from collections.abc import Callable, Generator, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import compress
from math import inf
from typing import Final, NamedTuple, Protocol

from ktui.adapters.client.batches.aborted import AbortedTransactionFilter
from ktui.adapters.client.batches.compiled_reader import (
    RawRecord,
    decompress_records,
    first_keys,
    has_key_schema_header,
    is_intact,
    iter_record_chunks,
)
from ktui.adapters.client.batches.record_batch import (
    HEADER_BYTES,
    LEGACY,
    NOT_PLAIN,
    TIME_OR_CONTROL,
    RecordBatch,
)
from ktui.adapters.common.errors import AdapterError, ProtocolError
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.records.decoding.format_sample import FormatSampler
from ktui.adapters.records.filters.batch_matches import BatchMatches
from ktui.adapters.records.filters.conditions import KEY_CONDITIONS
from ktui.adapters.records.filters.filter import Filter, NeedleSets
from ktui.adapters.records.filters.needles import find_last
from ktui.adapters.records.filters.nesting import leaf_conditions
from ktui.adapters.records.lazy_records import LazyRecords
from ktui.adapters.records.record import TimestampType

_LARGE_RECORD_BYTES: Final = 2_000
"""The mean record size above which parsing, which skips over values, finds keys faster than a byte search."""
_STEP_RECORDS: Final = 500
_STEP_BYTES: Final = 1 << 18
"""The sizes up to which small batches share a step."""
_RUN_BYTES: Final = 1 << 16
"""The stored size up to which batches are parsed together. Decompressed, they may fill a step."""


class ScanFilter(Protocol):
    """The source of the current filter for a scan, and the receiver of its sampled keys.

    The filter is read before each batch, so a change takes effect immediately.
    """

    @property
    def filter(self) -> Filter: ...

    def claim_samples(self, records: int) -> int:
        """Return how many keys to sample from a batch of `records` records."""

    def observe(self, partition: int, key: bytes | None) -> None:
        """Receive a sampled key and the partition it was found in."""


class ScanStep(NamedTuple):
    """The result of one scan step: the number of records seen, and the matching records."""

    seen: int
    matched: LazyRecords | tuple[()] = ()
    damage: str | None = None
    """The error message for an unreadable batch, whose records count as neither seen nor matched."""
    missing: EvaluationPendingError | None = None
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
    aborted: AbortedTransactionFilter | None
    """The aborted transactions to hide, or None to show their records."""
    is_verified: bool = field(default=False, kw_only=True)
    """Whether the batches come from a `RecordSet`. Otherwise the scan verifies their checksums first."""
    _searches: dict[tuple[bytes, ...], _NeedleSearch] = field(default_factory=dict, init=False)
    counts_only: bool = field(default=False, kw_only=True)
    """Whether every record matches and only their number is needed, so that whole batches are not parsed."""
    sampler: FormatSampler | None = field(default=None, kw_only=True)
    has_room: Callable[[], bool] = field(default=lambda: True, kw_only=True)
    """A function that returns whether more matches are welcome. Otherwise the scan pauses before the next batch."""
    is_paused: bool = field(default=False, init=False)
    """Whether the last scan has left `batches` for another."""

    def detach(self) -> None:
        """Copy the batches out of the response, so that a job that waits does not keep the whole response alive."""
        if self.batches:
            start = self.batches[0].start
            self.data = bytes(memoryview(self.data)[start : self.batches[-1].end])
            self.batches = [
                RecordBatch(each.start - start, each.end - start, *each[2:]) for each in self.batches
            ]
            self._searches.clear()

    def is_whole(self, batch: RecordBatch) -> bool:
        """Return whether a batch lies entirely within the offset range and has a known record count."""
        inside = batch.base_offset >= self.first and (self.stop is None or batch.last_offset < self.stop)
        return inside and batch.records != LEGACY

    def scanned_with(self, index: int, wanted: Filter) -> Sequence[RecordBatch]:
        """Return the small batches after this one that can share its step. Many producers send one record per batch.

        A search and the first samples of a topic examine each batch.
        """
        first = self.batches[index]
        is_sampled = wanted.exact_key is not None or (self.sampler is not None and self.sampler.is_starting)
        if is_sampled or wanted.needle_sets or first.is_control or not self.is_whole(first):
            return ()
        stop = inf if self.stop is None else self.stop
        end = first.start + _RUN_BYTES
        count = first.records
        following = []
        for at in range(index + 1, len(self.batches)):
            batch = self.batches[at]
            count += batch.records
            is_alike = (
                batch.magic == first.magic and not (batch.attributes ^ first.attributes) & TIME_OR_CONTROL
            )
            if not is_alike or count > _STEP_RECORDS or batch.end > end or batch.last_offset >= stop:
                break
            following.append(batch)
        return following

    def can_skip(self, wanted: Filter) -> bool:
        """Return whether a single byte search over all batches proves that no record matches."""
        if not wanted.needle_sets or not (self.is_whole(self.batches[0]) and self.is_whole(self.batches[-1])):
            return False
        if any(batch.magic < 2 or batch.attributes & NOT_PLAIN for batch in self.batches):
            return False
        size = self.batches[-1].end - self.batches[0].start
        if _is_parsing_faster(wanted, size, sum(batch.records for batch in self.batches)):
            return False
        return all(self.get_search(needles).is_in_none for needles in wanted.wide_needle_sets) and not any(
            _needs_decoding(self.data, batch, None, wanted) for batch in self.batches
        )

    def get_search(self, needles: tuple[bytes, ...]) -> _NeedleSearch:
        """Return the cached byte search for these needles, creating it on first use."""
        search = self._searches.get(needles)
        if search is None:
            search = self._searches[needles] = _NeedleSearch(self.data, self.batches, needles)
        return search


def scan(job: ScanJob, scan_filter: ScanFilter) -> Iterator[ScanStep]:
    """Filter the batches of a job in offset order, yielding steps of at most a few thousand records."""
    job.is_paused = False
    corrupt = set() if job.is_verified else {batch for batch in job.batches if not is_intact(job.data, batch)}
    if job.batches and not corrupt and job.can_skip(scan_filter.filter):
        yield from _skip_job(job, scan_filter)
        return
    parsed = _ParsedRecords(job, scan_filter)
    index = 0
    alone_until = len(job.batches) if corrupt or job.aborted is not None else 0
    while index < len(job.batches):
        if not parsed.raws and not job.has_room():
            job.batches = job.batches[index:]
            job.is_paused = True
            return
        batch = job.batches[index]
        following = () if index < alone_until else job.scanned_with(index, scan_filter.filter)
        index += 1 + len(following)
        try:
            if corrupt and batch in corrupt:
                raise ProtocolError(f"the batch at offset {batch.base_offset} is corrupt (checksum mismatch)")
            hidden = job.aborted.hides(batch) if job.aborted is not None else batch.is_control
            if hidden or batch.last_offset < job.first:
                continue
            if job.stop is not None and batch.base_offset >= job.stop and batch.records != LEGACY:
                break
            yield from _scan_batches(job, batch, following, scan_filter, parsed)
        except AdapterError as error:
            if following:  # Nothing of the run has been passed on, so find the batch that is at fault.
                alone_until = index
                index -= 1 + len(following)
                continue
            yield from parsed.flush()
            yield _error_step(job, error)
    yield from parsed.flush()


class _ParsedRecords:
    """The records of consecutive small batches, which are filtered and passed on together."""

    def __init__(self, job: ScanJob, scan_filter: ScanFilter) -> None:
        self._job = job
        self._scan_filter = scan_filter
        self.raws: list[RawRecord] = []
        self.kind = TimestampType.CREATE
        self.size = 0
        """The uncompressed size of their batches."""

    def flush(self) -> Iterator[ScanStep]:
        """Filter the records, and yield their step."""
        raws = self.raws
        job = self._job
        self.raws = []
        self.size = 0
        if raws:
            matching = yield from _filter_records(self._scan_filter, raws)
            yield ScanStep(len(raws), LazyRecords(job.topic, job.partition, self.kind, matching))


def _skip_job(job: ScanJob, scan_filter: ScanFilter) -> Iterator[ScanStep]:
    """Count the records of a job that has no matches, still sampling some of its keys."""
    seen = 0
    for batch in job.batches:
        try:
            sample_count = scan_filter.claim_samples(batch.records)
            for key in first_keys(job.data, batch, None, sample_count) if sample_count else ():
                scan_filter.observe(job.partition, key)
            seen += batch.records
        except AdapterError as error:
            yield _error_step(job, error)
    yield ScanStep(seen)


def _error_step(job: ScanJob, error: AdapterError) -> ScanStep:
    """Build the scan step that reports an unreadable batch."""
    return ScanStep(0, damage=f"partition {job.partition}: {error}")


def _scan_batches(
    job: ScanJob,
    batch: RecordBatch,
    following: Sequence[RecordBatch],
    scan_filter: ScanFilter,
    parsed: _ParsedRecords,
) -> Iterator[ScanStep]:
    """Yield the steps of a batch and those scanned with it, unless timestamps or a byte search rule out a match."""
    record_filter = scan_filter.filter
    is_whole = job.is_whole(batch)
    body = None
    sample_count = scan_filter.claim_samples(batch.records) if is_whole else 0
    is_in_time = not (is_whole and record_filter.has_time_range) or not all(
        _is_outside_time_range(each, record_filter) for each in (batch, *following)
    )
    if (
        batch.magic > 1
        and batch.codec
        and (sample_count or (is_whole and is_in_time and record_filter.needle_sets))
    ):
        body = decompress_records(job.data, batch)
    for key in first_keys(job.data, batch, body, sample_count) if sample_count else ():
        scan_filter.observe(job.partition, key)
    if is_whole and (not is_in_time or not _may_match(job, batch, record_filter, body) or job.counts_only):
        yield ScanStep(batch.records + sum([each.records for each in following]))
        return
    if body is None and batch.magic > 1 and batch.codec:
        body = decompress_records(job.data, batch)
    if (kind := _timestamp_type(batch)) is not parsed.kind:
        yield from parsed.flush()
        parsed.kind = kind
    # A byte search learns from each batch that is tested, and the size of a compressed legacy message is unknown.
    is_alone = bool(record_filter.needle_sets) or (batch.magic < 2 and batch.codec > 0)
    for chunk in iter_record_chunks(job.data, batch, body, following):
        if job.sampler is not None and following:
            job.sampler.observe_batches(chunk, [each.records for each in (batch, *following)])
        elif job.sampler is not None:
            job.sampler.observe(chunk)
        parsed.raws += chunk if is_whole else [raw for raw in chunk if _is_in_offset_range(job, raw)]
        if is_alone or len(parsed.raws) >= _STEP_RECORDS:
            yield from parsed.flush()
    parsed.size += _batch_size(batch, body) if parsed.raws else 0
    if parsed.size >= _STEP_BYTES or following:
        yield from parsed.flush()


def _filter_records(
    scan_filter: ScanFilter, raws: Sequence[RawRecord]
) -> Generator[ScanStep, None, Sequence[RawRecord]]:
    """Return the raw records that match, yielding a step whenever the filter has to wait.

    After a wait it resumes where it stopped, unless the filter has changed.
    """
    while not (record_filter := scan_filter.filter).matches_all:
        matches = BatchMatches(record_filter, raws)
        for missing in matches.waits():
            yield ScanStep(0, missing=missing)
            if record_filter is not scan_filter.filter:
                break
        else:
            if record_filter.interpreter is not None:
                record_filter.interpreter.count_tested(raws)
            return list(compress(raws, matches.verdicts))
    return raws


def _is_in_offset_range(job: ScanJob, raw: RawRecord) -> bool:
    """Return whether a record is within the job's offset range."""
    return raw.offset >= job.first and (job.stop is None or raw.offset < job.stop)


def _is_outside_time_range(batch: RecordBatch, record_filter: Filter) -> bool:
    """Return whether the batch header shows that all its records are outside the filter's time range.

    The upper bound applies only with log append time, where all records share one timestamp.
    """
    timestamp = batch.max_timestamp
    if timestamp < 0:
        return False
    if record_filter.since is not None and timestamp < record_filter.since:
        return True
    return record_filter.until is not None and batch.has_log_append_time and timestamp >= record_filter.until


def _may_match(job: ScanJob, batch: RecordBatch, record_filter: Filter, body: bytes | None) -> bool:
    """Return False if a batch lacks bytes that every matching record contains, and True otherwise."""
    if not record_filter.needle_sets or _needs_decoding(job.data, batch, body, record_filter):
        return True
    if _is_parsing_faster(record_filter, _batch_size(batch, body), batch.records):
        return True
    if not _has_needles(job, batch, body, wide := record_filter.wide_needle_sets):
        return False
    interpreter = record_filter.interpreter
    if interpreter is None or wide == record_filter.needle_sets:
        return True
    return _has_needles(job, batch, body, record_filter.needle_sets) or any(
        map(interpreter.has_variant, iter_record_chunks(job.data, batch, body))
    )


def _has_needles(job: ScanJob, batch: RecordBatch, body: bytes | None, needle_sets: NeedleSets) -> bool:
    """Return whether a batch contains every needle of at least one set."""
    if body is not None:
        return any(
            all(find_last(body, needle, 0, len(body)) >= 0 for needle in needles) for needles in needle_sets
        )
    return any(job.get_search(needles).may_be_in(batch) for needles in needle_sets)


def _needs_decoding(data: bytes, batch: RecordBatch, body: bytes | None, record_filter: Filter) -> bool:
    """Return whether the filter must decode this batch, which makes a byte search unreliable."""
    interpreter = record_filter.interpreter
    if interpreter is not None and (interpreter.plain_key or interpreter.inspects_batches):
        content, start, end = (
            (data, batch.start + HEADER_BYTES, batch.end) if body is None else (body, 0, len(body))
        )
        if interpreter.plain_key and interpreter.plain_key.match(content, start):
            return has_key_schema_header(content, start, end)
        return interpreter.needs_decoding(content, start, end, iter_record_chunks(data, batch, body))
    return False


def _is_parsing_faster(record_filter: Filter, size: int, records: int) -> bool:
    """Return whether parsing is faster than a byte search, which is the case for key-only filters on large records."""
    return size > records * _LARGE_RECORD_BYTES and all(
        isinstance(leaf, KEY_CONDITIONS)
        for condition in record_filter.conditions
        for leaf in leaf_conditions(condition)
    )


def _batch_size(batch: RecordBatch, body: bytes | None) -> int:
    """Return the decompressed size of a batch if it is known, and otherwise its stored size."""
    return len(body) if body is not None else batch.end - batch.start


class _NeedleSearch:
    """A byte search shared by consecutive uncompressed batches.

    It remembers the next and last occurrence of each needle, so batches without an occurrence need no search.
    """

    def __init__(self, data: bytes, batches: Sequence[RecordBatch], needles: tuple[bytes, ...]) -> None:
        start = batches[0].start
        end = batches[-1].end
        self._data = data
        self._last = {needle: find_last(data, needle, start, end) for needle in needles}
        self._next = dict.fromkeys(needles, -1)
        self.is_in_none = any(last < 0 for last in self._last.values())

    def may_be_in(self, batch: RecordBatch) -> bool:
        """Return whether every needle occurs in the batch. Call it for batches in order."""
        start = batch.start + HEADER_BYTES
        for needle, last in self._last.items():
            if last < start:
                return False
            index = self._next[needle]
            if index < start:
                index = self._next[needle] = self._data.find(needle, start, last + len(needle))
            if index + len(needle) > batch.end:
                return False
        return True


def _timestamp_type(batch: RecordBatch) -> TimestampType:
    if batch.magic == 0:
        return TimestampType.NONE
    return TimestampType.LOG_APPEND if batch.has_log_append_time else TimestampType.CREATE
