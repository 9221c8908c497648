"""Finds the first record at or after a time by reading records, where ListOffsets alone cannot.

A lookup that finds a record proves that all records before it are older than the time that was looked up. So a
scan probes earlier times to skip most of the log, and reads only the rest.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import inf
from typing import Final

from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.client.reader import Fetcher, OffsetOutOfRangeError, RecordSet
from ktui.adapters.client.time_lookup.results import (
    InconclusiveLookupError,
    NoRecord,
    Search,
    TimeResult,
    UntimedRecordsError,
)
from ktui.adapters.client.types import OffsetAndTimestamp, TopicPartition
from ktui.adapters.common.errors import AdapterError, ProtocolError
from ktui.adapters.common.steps import Steps, coalesce_steps, run_steps
lazy from ktui.adapters.client.batches.compiled_reader import iter_record_chunks

MAX_READS: Final = 32
"""The most fetches for one partition. Each follows a probe, and that many probes bisect seven weeks."""
_FIRST_FETCH_BYTES: Final = 64 << 10
_MAX_FETCH_BYTES: Final = 1 << 20
_RESPONSE_BYTES: Final = 8 << 20


@dataclass
class Scan:
    """The search in one partition. Only the offsets from `position` up to `stop` can still hold the record."""

    key: TopicPartition
    at_ms: int
    position: int
    stop: int
    probe_limit: float = inf
    """The offset from which a record that a probe finds proves nothing about the records before it."""
    older_ms: int = -1
    """The largest timestamp before `position`."""
    last_ms: int | None = None
    """The largest timestamp in the last batch, once that has been read."""
    probe_ms: int | None = None
    """The time to look up next."""
    failed_probe_ms: int | None = None
    reads: int = 0
    result: TimeResult | None = None

    @property
    def max_timestamp_ms(self) -> int:
        """The largest timestamp in the log, if the scan found no record."""
        return max(self.older_ms, -1 if self.last_ms is None else self.last_ms)

    @property
    def next_fetch(self) -> int:
        """The offset to fetch. The last batch comes first, because its timestamp is the best probe."""
        return self.stop - 1 if self.last_ms is None else self.position

    def add_probe(self, record: OffsetAndTimestamp | None) -> None:
        """Apply the result of looking up `probe_ms`."""
        if record is None or record.offset >= self.probe_limit:
            self.failed_probe_ms = self.probe_ms
        elif record.timestamp_ms >= self.at_ms:
            self.result = record
        else:
            self._advance(record.offset + 1, record.timestamp_ms)
        self.probe_ms = None

    def add_records(self, fetched: RecordSet) -> None:
        """Apply the response to a fetch of `next_fetch`. Raises AdapterError for a batch that cannot be decoded."""
        self.reads += 1
        batches = [batch for batch in fetched.batches if batch.records]
        if self.last_ms is None:
            fetched.require_intact(self.stop)
            self._add_last_batch(fetched.data, batches[0] if batches else None)
            return
        older_ms = self.older_ms
        for batch in batches:
            for record in self._timestamps(fetched.data, batch):
                if record.timestamp_ms >= self.at_ms:
                    fetched.require_intact(record.offset)
                    self.result = record
                    return
                older_ms = max(older_ms, record.timestamp_ms)
        fetched.require_intact(self.stop)
        self._advance(fetched.next_offset, older_ms)
        self._choose_probe()

    def _add_last_batch(self, data: bytes, batch: RecordBatch | None) -> None:
        self.last_ms = -1
        records = [] if batch is None else list(self._timestamps(data, batch))
        if not records:
            return
        self.last_ms = max(record.timestamp_ms for record in records)
        if self.last_ms < 0:
            self.result = UntimedRecordsError(self.key)
        elif self.last_ms < self.at_ms:
            self.stop = min(self.stop, records[0].offset)
            self.probe_ms = self.last_ms if self.last_ms > self.older_ms else None
            self._advance(self.position, self.older_ms)

    def _timestamps(self, data: bytes, batch: RecordBatch) -> Iterator[OffsetAndTimestamp]:
        """Yield a batch's records from `position` on. If all are too old, the header stands in for them."""
        if batch.magic > 1 and batch.max_timestamp < self.at_ms:
            yield OffsetAndTimestamp(batch.base_offset, batch.max_timestamp)
            return

        for chunk in iter_record_chunks(data, batch):
            for record in chunk:
                if record.offset >= self.position:
                    yield OffsetAndTimestamp(
                        record.offset, -1 if record.timestamp is None else record.timestamp
                    )

    def _advance(self, position: int, older_ms: int) -> None:
        self.position = max(self.position, position)
        self.older_ms = max(self.older_ms, older_ms)
        if self.position >= self.stop:
            self.result = NoRecord.SCANNED

    def _choose_probe(self) -> None:
        """Bisect the times between the newest record so far and the earliest time for which a lookup failed."""
        failed_ms = self.failed_probe_ms
        limit_ms = self.at_ms if failed_ms is None or failed_ms <= self.older_ms + 1 else failed_ms
        middle_ms = (self.older_ms + limit_ms) // 2
        self.probe_ms = middle_ms if 0 <= self.older_ms < middle_ms else None


class Scanner:
    """A runner of scans. They advance together, so that each round costs one probe and one fetch per leader."""

    def __init__(self, search: Search, fetcher: Fetcher, *, max_bytes: float) -> None:
        self._search = search
        self._fetcher = fetcher
        self._bytes_left = max_bytes

    async def run(self, scans: Sequence[Scan]) -> None:
        """Set the result of each scan."""
        fetch_bytes = _FIRST_FETCH_BYTES
        while active := [scan for scan in scans if scan.result is None]:
            # Only the first partition of a request may exceed the limits, so those that got nothing go first.
            await self._read({scan.key: scan for scan in sorted(active, key=_read_count)}, fetch_bytes)
            await self._probe([scan for scan in active if scan.result is None])
            fetch_bytes = min(2 * fetch_bytes, _MAX_FETCH_BYTES)
            for scan in active:
                if scan.result is None and scan.reads >= MAX_READS:
                    _give_up(scan, "too many records to read")

    async def _read(self, scans: Mapping[TopicPartition, Scan], fetch_bytes: int) -> None:
        reads = sum(map(_read_count, scans.values()))
        reason = "too many records to read"
        if self._bytes_left > 0:
            offsets = {key: scan.next_fetch for key, scan in scans.items()}
            fetched = await self._fetcher.fetch(offsets, fetch_bytes, _RESPONSE_BYTES)
            await run_steps(coalesce_steps(self._add_records(scans, fetched)))
            reason = "a fetch returned no records"
        if sum(map(_read_count, scans.values())) == reads:
            for scan in scans.values():
                if scan.result is None:
                    _give_up(scan, reason)

    def _add_records(
        self, scans: Mapping[TopicPartition, Scan], fetched: Mapping[TopicPartition, RecordSet | AdapterError]
    ) -> Steps[None]:
        for key, records in fetched.items():
            scan = scans[key]
            try:
                if isinstance(records, AdapterError):
                    scan.result = records if _is_transient(records) else unconfirmed(key, str(records))
                elif records.next_offset > records.offset:
                    self._bytes_left -= records.header.end - records.header.start
                    scan.add_records(records)
            except AdapterError as error:
                _give_up(scan, str(error))
            yield

    async def _probe(self, scans: Sequence[Scan]) -> None:
        times: defaultdict[str, dict[int, int]] = defaultdict(dict)
        for scan in scans:
            if scan.probe_ms is not None:
                times[scan.key[0]][scan.key[1]] = scan.probe_ms
        if not times:
            return
        found, errors = await self._search(times, times)
        for scan in scans:
            if scan.key in errors:
                scan.result = errors[scan.key]
            elif scan.probe_ms is not None:
                scan.add_probe(found[scan.key[0]].get(scan.key[1]))


def _is_transient(error: AdapterError) -> bool:
    """Return whether a failed fetch is worth another lookup, because a quota, leader or log start has changed."""
    return isinstance(error, OffsetOutOfRangeError | ThrottledError) or (
        error.is_retriable and not isinstance(error, ProtocolError)
    )


def _read_count(scan: Scan) -> int:
    return scan.reads


def _give_up(scan: Scan, reason: str) -> None:
    scan.result = unconfirmed(scan.key, reason)


def unconfirmed(partition: TopicPartition, reason: str) -> InconclusiveLookupError:
    """Return the error for a -1 from ListOffsets that could be neither confirmed nor refuted."""
    return InconclusiveLookupError(partition, f"the broker's result could not be verified ({reason})")
