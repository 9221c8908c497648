"""Extracts one group's records from batches of `__consumer_offsets`, newest first. Does no I/O.

Offsets that are committed in a transaction take effect when it ends, unless the group made a non-transactional
commit in the meantime.
"""

from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from typing import Final

from ktui.adapters.client.batches.compiled_reader import RawRecord, decompress_records, iter_record_chunks
from ktui.adapters.client.batches.markers import is_commit_marker
from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.groups.history.batch_index import BatchIndex, is_compacted
from ktui.adapters.groups.history.commits import CommitColumns, Commits, decode_commit_key, read_commit
from ktui.adapters.groups.history.generations import GroupMetadataRecord

_COMMIT_KEYS: Final = (b"\0\0", b"\0\1")
"""The key prefixes of offset commit records."""


class LogScan:
    """A scanner that collects one group's commits and metadata records from batches in reverse log order.

    Because batches arrive newest first, a transaction's outcome is known before its records are seen.
    """

    def __init__(self, group: str, end: int) -> None:
        """Start a scan at `end`, the offset just after the newest batch."""
        self.whole_offset = end
        """The offset from which the log has no gaps."""
        self.whole_from: int | None = None
        """The time in milliseconds from which the log has no gaps, or None if there is a gap at the very end."""
        self.newest_ms = 0
        """The timestamp of the newest record, by the brokers' clock."""
        self._iter_records: list[GroupMetadataRecord] = []
        """The group's metadata records, newest first."""
        self._commits: defaultdict[bytes, CommitColumns] = defaultdict(CommitColumns)
        self._next = end
        self._has_gap = False
        self._name = group.encode()
        self._encoded_name = len(self._name).to_bytes(2, "big") + self._name
        self._markers: dict[int, tuple[bool, int, int]] = {}
        """The next transaction marker of each producer: whether it commits, its offset and its timestamp."""

    @property
    def position(self) -> int:
        """Return the lowest offset scanned so far."""
        return self._next

    def records(self) -> list[GroupMetadataRecord]:
        """Return the group's records other than commits, in log order."""
        return self._iter_records[::-1]

    def commits(self) -> Steps[dict[TopicPartition, Commits]]:
        """Return each partition's commits from where the log is complete, including the one in effect at that point."""
        found = {}
        pace = StepTimer()
        for key, columns in self._commits.items():
            found[decode_commit_key(key)] = columns.commits(self.whole_offset)
            if pace.is_over():
                yield
                pace.restart()
        return found

    def take(self, index: BatchIndex) -> Steps[None]:
        """Scan the batches that are below `position`."""
        pace = StepTimer()
        data = index.data
        positions = index.positions(self._encoded_name, self._next)
        for previous, position in pairwise(positions[:1] + positions):
            batch = index.batches[position]
            if previous > position + 1:  # The skipped batches have no gap.
                self._next = batch.last_offset + 1
            self._check_gap(batch)
            self.newest_ms = max(self.newest_ms, index.newest_ms[position])
            self._next = batch.base_offset
            if batch.is_control:
                self._scan_marker(data, batch)
            elif batch.codec or data.find(self._encoded_name, batch.start, batch.end) >= 0:
                self._scan_data_batch(data, batch)
            if pace.is_over():
                yield
                pace.restart()

    def skip_to(self, offset: int) -> None:
        """Move the position back to `offset`, marking the skipped offsets as a gap."""
        if self._next > offset:
            self._next = offset
            self._has_gap = True

    def _check_gap(self, batch: RecordBatch) -> None:
        """Extend the complete part of the log to include this batch, or note that compaction has left a gap."""
        if self._has_gap:
            return
        is_next = batch.last_offset + 1 == self._next
        self._has_gap = not is_next or is_compacted(batch)
        if not self._has_gap:
            self.whole_offset = batch.base_offset
            self.whole_from = batch.max_timestamp
        elif is_next and self.whole_from is None:
            # Nothing was written since.
            self.whole_from = batch.max_timestamp

    def _scan_marker(self, data: bytes, batch: RecordBatch) -> None:
        """Record whether a control batch commits or aborts its producer's transaction."""
        for raw in _iter_records(data, batch, None):
            self._markers[batch.producer_id] = (
                is_commit_marker(data, batch),
                raw.offset,
                batch.max_timestamp,
            )

    def _scan_data_batch(self, data: bytes, batch: RecordBatch) -> None:
        """Collect the group's commits and metadata records from a batch, unless its transaction is aborted or open."""
        body = decompress_records(data, batch) if batch.codec and batch.magic > 1 else None
        if body is not None and self._encoded_name not in body:
            return
        is_committed = True
        offset = -1
        at_ms = -1
        if batch.is_transactional:
            # Only finished transactions are compacted, and their aborted records are removed at once.
            is_committed, offset, at_ms = self._markers.get(
                batch.producer_id, (self._has_gap, batch.last_offset, batch.max_timestamp)
            )
        if not is_committed:
            return
        for raw in reversed(list(_iter_records(data, batch, body))):
            if raw.key is None or not raw.key.startswith(self._encoded_name, 2):
                continue
            if not batch.is_transactional:
                offset = raw.offset
                at_ms = raw.timestamp or -1
            if raw.key[:2] not in _COMMIT_KEYS:
                self._iter_records.append(GroupMetadataRecord(offset, at_ms, raw.key, raw.value))
            elif raw.value is None:
                self._commits[raw.key].add(offset, at_ms, None, raw.offset)
            else:
                committed, commit_ms, is_reset = read_commit(raw.key, raw.value)
                at = at_ms if batch.is_transactional else commit_ms
                self._commits[raw.key].add(offset, at, committed, raw.offset)
                if is_reset:
                    self._commits[raw.key].reset_times.append(at)


def _iter_records(data: bytes, batch: RecordBatch, body: bytes | None) -> Iterator[RawRecord]:
    """Iterate over the records of a batch. `body` is its decompressed body, if already available."""
    for chunk in iter_record_chunks(data, batch, body):
        yield from chunk
