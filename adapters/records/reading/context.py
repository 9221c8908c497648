"""The state shared by the parts of a running tail: its spec, partitions, counters and partitioner evidence."""

import asyncio
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from ktui.adapters.client.batches.compiled_reader import iter_record_chunks
from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.doubt import Doubt
from ktui.adapters.client.reader import BRIEF_THROTTLE_S, PartitionReader
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.records.decoding.format_sample import FormatSampler
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.lazy_records import count_older
from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.reading.budget import BandwidthLimiter, ThroughputMeter
from ktui.adapters.records.reading.late_start import TailBeginning
from ktui.adapters.records.reading.partition_cursor import SILENCE_TIMEOUT_S, PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordReceiver
from ktui.adapters.records.reading.time_order import TimestampMerger
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import (
    PartitionerEvidence,
    PartitionPosition,
    StopReason,
    TailCounts,
    TailProgress,
    TailSnapshot,
    TailState,
)
from ktui.adapters.records.tail_spec import AUTO_PARTITIONER, TailSpec
from ktui.adapters.records.tail_start import Since

_SAMPLED_BATCHES: Final = 32
_SAMPLED_BYTES: Final = 1 << 15
_MAX_NOTES: Final = 20


class TailContext:
    """The mutable state of one running tail, shared by its coordinator, readers and delivery task.

    It is used only on the feed's event loop, and implements `ScanFilter`.
    """

    def __init__(
        self, spec: TailSpec, receiver: RecordReceiver, *, sampler: FormatSampler | None = None
    ) -> None:
        self.spec = spec
        self.receiver = receiver
        self.order = TimestampMerger()
        self.found = asyncio.Event()
        """Wakes the delivery task when there are new matches or a partition has advanced."""
        self._is_delivering = False
        self.patience_s = SILENCE_TIMEOUT_S
        """The time that records wait for a silent partition."""
        self.budget = BandwidthLimiter(spec.bytes_per_s)
        self.topic_id: bytes | None = None
        self.cursors: dict[int, PartitionCursor] = {}
        self.beginning: TailBeginning | None = None
        self.learner: PartitionerLearner | None = None
        self.sampler = sampler or FormatSampler(spec.topic)
        self.why_distrusted: str | None = None
        """The reason why partition prediction was abandoned, or None."""
        self.evidence = PartitionerEvidence()
        self.defers_others = False
        """True while only the search key's partition is fetched, because it has a backlog."""
        self.state = TailState.STARTING
        self.stopped: StopReason | None = None
        self.message: str | None = None
        self.error: AdapterError | None = None
        """The error that failed the tail."""
        self.generation = 0
        """Incremented to invalidate in-flight work."""
        self.filter_revision = 0
        self.wake = asyncio.Event()
        """Wakes the coordinator."""
        self.is_dirty = True
        """True if the state has changed since the last snapshot."""
        self.seen = self.matched = self.lost = self.bytes = self.damaged = self.older = 0
        self.outage: str | None = None
        """The reason that the topic's leaders cannot currently be found, which explains its failing partitions."""
        self.has_lost_connection = False
        """True if a fetch has got no response since the coordinator last checked."""
        self.has_undecoded = False
        """True if the filter met a key or value that it could not decode."""
        self.doubt: Doubt | None = None
        """The reason why other brokers have not confirmed the topic's leaders and partitions."""
        self.is_confirming = False
        """True while the positions rest on the first broker's word alone."""
        self._total_seen = 0
        self._measured_bytes = self._measured_offsets = 0
        self._byte_meter = ThroughputMeter()
        self._record_meter = ThroughputMeter()
        self._notes: list[str] = []
        self._filter_notes: set[str] = set()

    @property
    def filter(self) -> Filter:
        return self.spec.filter

    @property
    def only_partition(self) -> int | None:
        """Return the search key's partition if the spec's partitioner excludes the others."""
        return None if self.spec.partitioner is None else self.evidence.partition

    @property
    def key_cursor(self) -> PartitionCursor | None:
        """Return the cursor of the search key's own partition, if that is known."""
        return None if self.evidence.partition is None else self.cursors.get(self.evidence.partition)

    @property
    def should_defer_others(self) -> bool:
        """Return whether the other partitions must wait, because the search key's partition has a backlog."""
        return (own := self.key_cursor) is not None and own.has_readable_backlog

    def record_match(self, cursor: PartitionCursor) -> None:
        """Record that a partition has a match, with a note if a key is in its own partition and in others."""
        if cursor.has_match:
            return
        cursor.has_match = True
        own = self.key_cursor
        if own is not None and own.has_match and sum(each.has_match for each in self.cursors.values()) > 1:
            self.note_for_filter(
                f"The key is also in other partitions than {own.partition}, which was read first, so the records "
                "may be out of timestamp order. Another producer may use a different partitioner."
            )

    def claim_samples(self, records: int) -> int:
        """Return how many keys of a batch to sample, which is 0 unless an inference excludes partitions."""
        is_inferred = self.spec.partitioner == AUTO_PARTITIONER and self.only_partition is not None
        return self.learner.claim_samples(records) if self.learner is not None and is_inferred else 0

    def observe(self, partition: int, key: bytes | None) -> None:
        """Pass a sampled key to the learner, and drop the predicted partition if the key contradicts it."""
        if self.learner is None:
            return
        self.learner.observe(partition, key)
        if self.only_partition is not None and self.learner.is_contradicted:
            self.update_evidence()
            self.wake.set()
        self.is_dirty = True

    def sample_formats(self, data: bytes, batches: Sequence[RecordBatch]) -> None:
        """Sample the first fetched batches before any is filtered, so that the first record has evidence too."""
        with suppress(AdapterError):  # The scan reports a damaged batch.
            for batch in batches[:_SAMPLED_BATCHES]:
                if not self.sampler.is_starting or batch.start - batches[0].start > _SAMPLED_BYTES:
                    return
                if not batch.is_control:
                    self.sampler.observe(next(iter_record_chunks(data, batch), ()))

    def update_evidence(self) -> None:
        """Recompute which partition, if any, is predicted to hold the key that the filter searches for."""
        self.is_dirty = True
        key = self.filter.exact_key
        if key is None or self.filter.partitions is not None:
            self.evidence = PartitionerEvidence()
            return
        if self.learner is None:
            self.evidence = PartitionerEvidence(why_all=self.why_distrusted)
            return
        interpreter = self.filter.interpreter
        stored = key if interpreter is None else interpreter.stored_key(key, self.learner.sampled_keys)
        name = None if self.spec.partitioner == AUTO_PARTITIONER else self.spec.partitioner
        self.evidence = (
            self.learner.evidence(key, name) if stored == key else self.learner.predict(stored, name)
        )
        if name is not None and self.only_partition is not None and not self.learner.fits(name):
            self.note_once(f"Some sampled keys are not in the partition that {name} assigns to them.")

    def disable_prediction(self, why: str) -> None:
        """Stop predicting the key's partition, so that all partitions are read regardless of the samples."""
        self.why_distrusted = why
        self.learner = None
        self.update_evidence()

    def reset_counts(self, looked_through: int) -> None:
        """Reset the counters after a change of filter or start. `looked_through` counts the refiltered records."""
        self.seen = looked_through
        self.matched = self.receiver.shown
        self.older = sum(map(self.count_older, self.receiver.window().chunks))
        for cursor in self.cursors.values():
            cursor.has_match = False
        self.filter_revision += 1
        self.is_dirty = True

    def count_older(self, records: Iterable[Record]) -> int:
        """Return how many of the records are older than the start time, or 0 if the tail does not start at a time."""
        start = self.spec.start
        return count_older(records, start.at_ms) if isinstance(start, Since) else 0

    def _clear_losses(self) -> None:
        """Clear the record of deleted, corrupt and undecodable data, which reading again will find again."""
        self.lost = 0
        self.damaged = 0
        self.has_undecoded = False
        while self._filter_notes:
            self.withdraw_note(self._filter_notes.pop())
        for cursor in self.cursors.values():
            cursor.lost = 0
            cursor.damaged = 0
            cursor.was_truncated = False
            cursor.offsets = OffsetAccount()
            cursor.is_start_compacted = False

    def reset_positions(self) -> None:
        """Discard in-flight work and clear every partition's position, so that start offsets are looked up again."""
        self.generation += 1
        self.order.refilter(None)
        self.stopped = self.message = self.error = self.beginning = None
        self._notes = []
        self._clear_losses()
        for cursor in self.cursors.values():
            cursor.start = cursor.position = cursor.stop = cursor.end_withheld_at = None
            cursor.last_epoch = -1
            cursor.is_added = False
            cursor.is_out_of_range = False
            cursor.pending_from = cursor.missing_start = cursor.why_start_unknown = cursor.hides_records = (
                None
            )
            cursor.seen = 0
            cursor.reaches_back = False
            cursor.stable_end = None
        self.wake.set()

    @property
    def offsets_read(self) -> int:
        """Return the number of offsets read from the selected partitions since the start."""
        cursors = (cursor for cursor in self.cursors.values() if cursor.is_read)
        return sum((cursor.position or 0) - (cursor.start or 0) for cursor in cursors)

    def rewind(self) -> None:
        """Discard in-flight work and move every partition back to its start offset, for a new filter."""
        self.generation += 1
        self.order.refilter(None)
        self._clear_losses()
        for cursor in self.cursors.values():
            cursor.position = cursor.start
            cursor.last_epoch = -1
            cursor.pending_from = None
            cursor.seen = 0
        self.wake.set()

    def clear_topic_state(self) -> None:
        """Discard the topic ID, cursors and samples, because the topic may have been recreated."""
        self.topic_id = self.learner = self.why_distrusted = self.outage = None
        self.cursors.clear()
        self.sampler.reset()
        self.update_evidence()

    def reader(self, pool: BrokerPool, *, read_committed: bool) -> PartitionReader:
        """Return a reader for auxiliary reads, initialized with the leaders that the tail knows."""
        partitions = tuple(
            Partition(index, cursor.leader, cursor.leader_epoch, (), (), (), -1)
            for index, cursor in sorted(self.cursors.items())
        )
        topic = TopicDescription(self.spec.topic, self.topic_id, False, partitions)
        return PartitionReader(
            KafkaClient(pool), topic, read_committed=read_committed, max_throttle_s=BRIEF_THROTTLE_S
        )

    def select_partitions(self) -> None:
        """Mark the partitions to read, and those that wait for the search key's partition."""
        only = self.only_partition
        own = self.key_cursor
        self.defers_others = self.should_defer_others
        for index, cursor in self.cursors.items():
            cursor.is_read = self.filter.includes_partition(index) and only in (None, index)
            cursor.is_deferred = self.defers_others and cursor is not own

    def note(self, message: str) -> None:
        """Add a note for the user, unless it repeats the previous note."""
        if not self._notes or self._notes[-1] != message:
            self._notes = [*self._notes[1 - _MAX_NOTES :], message]
            self.is_dirty = True

    def note_once(self, message: str) -> None:
        """Add a note for the user, unless it is already in the list."""
        if message not in self._notes:
            self.note(message)

    def note_for_filter(self, text: str) -> None:
        """Add a note about data that the filter cannot inspect. It lasts until the records are read again."""
        if text not in self._notes:
            self.note(text)
            self._filter_notes = {text, *self._filter_notes.intersection(self._notes)}

    def withdraw_note(self, text: str) -> None:
        """Remove a note that no longer holds."""
        self._notes = [note for note in self._notes if note != text]
        self.is_dirty = True

    def wake_delivery(self) -> None:
        """Wake the delivery task if records are waiting, because a partition has advanced."""
        if len(self.order):
            self.found.set()

    def count_seen(self, records: int) -> None:
        """Add to the number of records scanned."""
        self.seen += records
        self._total_seen += records
        self.is_dirty = True

    def count_bytes(self, count: int) -> None:
        """Count the bytes of a response and deduct them from the bandwidth budget."""
        self.bytes += count
        self.budget.spend(count)
        self.is_dirty = True

    def measure_batches(self, batches: Sequence[RecordBatch]) -> None:
        """Update the estimate of bytes per offset from consecutive fetched batches."""
        if batches:
            self._measured_bytes += batches[-1].end - batches[0].start
            self._measured_offsets += batches[-1].last_offset + 1 - batches[0].base_offset

    @property
    def is_delivering(self) -> bool:
        """Return whether matched records have yet to reach the receiver."""
        return self._is_delivering or bool(len(self.order))

    async def deliver(self, records: Sequence[Record]) -> None:
        """Pass matched records to the receiver up to the record limit, and end the tail when the limit is reached."""
        limit = self.spec.max_records
        if limit is not None:
            records = records[: max(0, limit - self.matched)]
        self.matched += len(records)
        self.older += self.count_older(records)
        self.is_dirty = True
        if records:
            self._is_delivering = True
            await self.receiver.take(records)
            self._is_delivering = False
        if limit is not None and self.matched >= limit:
            self.finish(
                StopReason.MAX,
                f"Stopped after {limit} matching records."
                if limit != 1
                else "Stopped after 1 matching record.",
            )

    def finish(self, reason: StopReason, message: str) -> None:
        """Stop the tail with a reason and a message, unless it has already stopped."""
        if self.stopped is None:
            self.stopped = reason
            self.message = message
            self.generation += 1
            self.is_dirty = True
            self.wake.set()

    def fail(self, error: AdapterError) -> None:
        """Stop the tail because of an error."""
        if self.stopped is None:
            self.error = error
        self.finish(StopReason.FAILED, str(error))

    def counts(self) -> TailCounts:
        """Return the current record and byte counts and rates."""
        now = time.monotonic()
        cursors = self.cursors.values()
        bytes_per_s = self._byte_meter.per_s(self.bytes, now)
        return TailCounts(
            seen=self.seen,
            matched=self.matched,
            shown=self.receiver.shown,
            dropped=self.receiver.dropped,
            behind=sum(cursor.behind for cursor in cursors),
            held_back=sum(cursor.held_back for cursor in cursors),
            lost=self.lost,
            damaged=self.damaged,
            bytes=self.bytes,
            bytes_per_s=bytes_per_s,
            records_per_s=self._record_meter.per_s(self._total_seen, now),
            older=self.older,
            bottleneck=self.budget.bottleneck(bytes_per_s, is_delivering=self._is_delivering),
        )

    def sample_rates(self) -> bool:
        """Sample the byte and record counters, and return whether the displayed rates need refreshing."""
        now = time.monotonic()
        before = self._byte_meter.per_s(self.bytes, now), self._record_meter.per_s(self._total_seen, now)
        is_recorded = self._byte_meter.mark(self.bytes, now)
        # Exclude the time for authentication and sampling, which would make a short search look slow.
        if self._total_seen:
            self._record_meter.mark(self._total_seen, now)
        return is_recorded and any(before)

    def view(self) -> TailSnapshot:
        """Return an immutable snapshot of the tail's current state."""
        counts = self.counts()
        interpreter = self.filter.interpreter
        view = TailSnapshot(
            spec=self.spec,
            state=self.state,
            counts=counts,
            window=self.receiver.window(),
            evidence=self.evidence,
            places=self._places(),
            progress=self._progress(counts.records_per_s),
            notes=tuple(self._notes),
            stopped=self.stopped,
            message=self.message,
            filter_revision=self.filter_revision,
            doubt=self.doubt,
            samples=dict(self.sampler.samples),
            has_undecoded=self.has_undecoded or not (interpreter is None or interpreter.is_conclusive),
            has_suspect=interpreter is not None and interpreter.has_suspect,
            hints=() if interpreter is None else tuple(interpreter.explain(has_matches=bool(self.matched))),
        )
        return view.with_conclusions()

    def _places(self) -> tuple[PartitionPosition, ...]:
        """Return the position in each partition."""
        now = asyncio.get_running_loop().time()
        places = [cursor.snapshot(now) for _, cursor in sorted(self.cursors.items())]
        if self.outage is not None:
            places = [
                replace(place, blocked_reason=self.outage) if place.blocked_reason else place
                for place in places
            ]
        if self.is_confirming or (len(self.order) and not self.matched):
            # A stale end, or a first match that waits for its turn, would make the result look empty.
            places = [replace(place, is_scanned=False) for place in places]
        if self.spec.duration_s is not None and self.stopped is not None:
            # The records that arrived within the time limit were requested too.
            places = [
                replace(place, is_scanned=False) if self.cursors[place.partition].behind else place
                for place in places
            ]
        return tuple(places)

    def _progress(self, records_per_s: float) -> TailProgress:
        """Estimate the progress, total size and remaining time across the selected partitions."""
        done = total = 0
        for cursor in self.cursors.values():
            end = cursor.stop if cursor.stop is not None else cursor.end
            if (
                cursor.is_read
                and cursor.start is not None
                and cursor.position is not None
                and end is not None
            ):
                done += min(cursor.position, end) - cursor.start if end > cursor.start else 0
                total += max(0, end - cursor.start)
        size = None if total else 0
        if self._measured_offsets > 0:
            size = total * self._measured_bytes // self._measured_offsets
        return TailProgress.at_pace(done, total, size, records_per_s, self.budget.bytes_per_s)
