"""What the parts of one running tail share: its spec, its partitions, its counts, and what is known of keys."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.batches.walk import RecordBatch
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import BRIEF_THROTTLE_S, PartitionReader
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.partitioning.learner import Learner
from ktui.adapters.records.reading.budget import Budget, PaceMeter
from ktui.adapters.records.reading.partition_cursor import SILENT_S, PartitionCursor
from ktui.adapters.records.reading.record_buffer import Receiver
from ktui.adapters.records.reading.time_order import TimeOrder
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_view import (
    Counts,
    Evidence,
    StopReason,
    TailProgress,
    TailSnapshot,
    TailState,
)

_MOST_NOTES: Final = 20


class TailContext:
    """Used on the feed's loop only. Implements `Wish`."""

    def __init__(self, spec: TailSpec, receiver: Receiver) -> None:
        self.spec = spec
        self.receiver = receiver
        self.order = TimeOrder()
        self.found = asyncio.Event()
        """Something for whoever hands records on: there are more, or a partition was read further."""
        self._is_giving = False
        self.patience_s = SILENT_S
        """How long records wait for a partition that gives none."""
        self.budget = Budget(spec.bytes_per_s)
        self.topic_id: bytes | None = None
        self.cursors: dict[int, PartitionCursor] = {}
        self.learner: Learner | None = None
        self.why_distrusted: str | None = None
        """Why no evidence is sought any more; None: it is."""
        self.confirms_absence = False
        """Whether to read all partitions when the key is not in the one that its hash points to."""
        self.evidence = Evidence()
        self.state = TailState.STARTING
        self.stopped: StopReason | None = None
        self.sentence: str | None = None
        self.error: AdapterError | None = None
        """What made it fail."""
        self.generation = 0
        """Goes up when what is under way is not wanted any more."""
        self.filter_revision = 0
        self.wake = asyncio.Event()
        """Something for the coordinator to look at."""
        self.is_dirty = True
        """Whether a new view would differ."""
        self.seen = self.matched = self.lost = self.bytes = self.damaged = 0
        self.has_undecoded = False
        """Whether the filter met a key or value that it could not decode."""
        self._seen_ever = 0
        self._weighed_bytes = self._weighed_offsets = 0
        self._byte_meter, self._record_meter = PaceMeter(), PaceMeter()
        self._notes: list[str] = []

    @property
    def filter(self) -> Filter:
        return self.spec.filter

    @property
    def is_trusting(self) -> bool:
        """Whether partitions are left out on the strength of the evidence."""
        return self.evidence.partition is not None

    @property
    def is_guess_unconfirmed(self) -> bool:
        """Whether the skipped partitions will be read unless the guessed one turns out to have a match."""
        if not (self.confirms_absence and self.is_trusting) or self.matched or len(self.order):
            return False
        skipped = (cursor for cursor in self.cursors.values() if not cursor.is_read)
        # Following from the end has nothing to catch up on, and is not worth the traffic of every partition.
        return not self.spec.follows or any(not cursor.is_read_through for cursor in skipped)

    def widen_after_miss(self) -> None:
        """Read all partitions if the guessed one has no match: samples can miss a producer or an expansion."""
        if self.is_guess_unconfirmed and all(
            one.is_caught_up for one in self.cursors.values() if one.is_read
        ):
            self.distrust(f"no match in partition {self.evidence.partition}, where the key was expected")
            self.choose()

    def looks(self, records: int) -> int:
        return self.learner.looks(records) if self.learner is not None and self.is_trusting else 0

    def hear(self, partition: int, key: bytes | None) -> None:
        """A key that contradicts the evidence ends the trust in it."""
        if self.learner is None:
            return
        self.learner.hear(partition, key)
        if self.is_trusting and self.learner.is_contradicted:
            self.judge()
            self.wake.set()
        self.is_dirty = True

    def judge(self) -> None:
        """What the evidence says of the key that is wanted now."""
        self.is_dirty = True
        key = self.filter.exact_key
        if key is None or self.filter.partitions is not None:
            self.evidence = Evidence()
            return
        if self.learner is None:
            self.evidence = Evidence(why_all=self.why_distrusted)
            return
        found = self.learner.evidence(key)
        if self.spec.reads_all_partitions:
            why = found.why_all if found.samples else None
            found = replace(found, partition=None, why_all=why or "all partitions were requested")
        self.evidence = found

    def distrust(self, why: str) -> None:
        """All partitions are read from here on, whatever samples say."""
        self.why_distrusted, self.learner = why, None
        self.judge()

    def restart_counts(self, looked_through: int) -> None:
        """Another filter or start is in force: what is kept was looked through, and counts begin with that."""
        self.seen, self.matched = looked_through, self.receiver.shown
        self.filter_revision += 1
        self.is_dirty = True

    def restart_places(self) -> None:
        """Every partition is to be placed anew; what is under way is not wanted any more."""
        self.generation += 1
        self.order.look_through(None)
        self.stopped = self.sentence = self.error = None
        self._notes = []
        self.lost = 0
        for cursor in self.cursors.values():
            cursor.start = cursor.position = cursor.stop = None
            cursor.last_epoch, cursor.is_added, cursor.is_out_of_range = -1, False, False
            cursor.pending_from = None
        self.wake.set()

    @property
    def offsets_read(self) -> int:
        """Since it started, of the partitions that are read."""
        cursors = (cursor for cursor in self.cursors.values() if cursor.is_read)
        return sum((cursor.position or 0) - (cursor.start or 0) for cursor in cursors)

    def reread(self) -> None:
        """From where it started, for another filter."""
        self.generation += 1
        self.order.look_through(None)
        for cursor in self.cursors.values():
            cursor.position, cursor.last_epoch, cursor.pending_from = cursor.start, -1, None
        self.wake.set()

    def forget_topic(self) -> None:
        """It may be another one of that name by now."""
        self.topic_id = self.learner = self.why_distrusted = None
        self.cursors.clear()
        self.judge()

    def reader(self, pool: BrokerPool, *, read_committed: bool) -> PartitionReader:
        """Return a reader for optional reads beside the tail. It starts from the leaders that the tail knows."""
        partitions = tuple(
            Partition(index, cursor.leader, cursor.leader_epoch, (), (), (), -1)
            for index, cursor in sorted(self.cursors.items())
        )
        topic = TopicDescription(self.spec.topic, self.topic_id, False, partitions)
        return PartitionReader(
            KafkaClient(pool), topic, read_committed=read_committed, max_throttle_s=BRIEF_THROTTLE_S
        )

    def choose(self) -> None:
        """Which partitions are read now."""
        only = self.evidence.partition
        for cursor in self.cursors.values():
            cursor.is_read = self.filter.takes_partition(cursor.partition) and only in (
                None,
                cursor.partition,
            )

    def note(self, sentence: str) -> None:
        """Something that happened to the reading; the same sentence twice in a row is told once."""
        if not self._notes or self._notes[-1] != sentence:
            self._notes = [*self._notes[1 - _MOST_NOTES :], sentence]
            self.is_dirty = True

    def note_once(self, sentence: str) -> None:
        """What many records would say."""
        if sentence not in self._notes:
            self.note(sentence)

    def look_for_older(self) -> None:
        """A partition was read further: records that waited for what it may bring may be handed on."""
        if len(self.order):
            self.found.set()

    def count_seen(self, records: int) -> None:
        self.seen += records
        self._seen_ever += records
        self.is_dirty = True

    def count_bytes(self, count: int) -> None:
        """An answer of this many bytes came."""
        self.bytes += count
        self.budget.spend(count)
        self.is_dirty = True

    def weigh(self, batches: Sequence[RecordBatch]) -> None:
        """Neighbours that were fetched tell how many bytes an offset is."""
        if batches:
            self._weighed_bytes += batches[-1].end - batches[0].start
            self._weighed_offsets += batches[-1].last_offset + 1 - batches[0].base_offset

    @property
    def is_handing_on(self) -> bool:
        """Whether records that were found are still on their way to the receiver."""
        return self._is_giving or bool(len(self.order))

    async def give(self, records: Sequence[Record]) -> None:
        """Matched records, as far as there is room below the maximum; ends the tail when that is reached."""
        most = self.spec.max_records
        if most is not None:
            records = records[: max(0, most - self.matched)]
        self.matched += len(records)
        self.is_dirty = True
        if records:
            self._is_giving = True
            await self.receiver.take(records)
            self._is_giving = False
        if most is not None and self.matched >= most:
            self.finish(
                StopReason.MAX,
                f"Stopped after {most} matching records."
                if most != 1
                else "Stopped after 1 matching record.",
            )

    def finish(self, reason: StopReason, sentence: str) -> None:
        """It ends; the first reason counts."""
        if self.stopped is None:
            self.stopped, self.sentence = reason, sentence
            self.generation += 1
            self.is_dirty = True
            self.wake.set()

    def fail(self, error: AdapterError) -> None:
        """It cannot go on."""
        if self.stopped is None:
            self.error = error
        self.finish(StopReason.FAILED, str(error))

    def counts(self) -> Counts:
        now = time.monotonic()
        cursors = self.cursors.values()
        return Counts(
            seen=self.seen,
            matched=self.matched,
            shown=self.receiver.shown,
            dropped=self.receiver.dropped,
            behind=sum(cursor.behind for cursor in cursors),
            held_back=sum(cursor.held_back for cursor in cursors),
            lost=self.lost,
            damaged=self.damaged,
            bytes=self.bytes,
            bytes_per_s=self._byte_meter.per_s(self.bytes, now),
            records_per_s=self._record_meter.per_s(self._seen_ever, now),
        )

    def mark(self) -> bool:
        """Note the pace; whether it is different from what a view would have shown before."""
        now = time.monotonic()
        before = self._byte_meter.per_s(self.bytes, now), self._record_meter.per_s(self._seen_ever, now)
        is_noted = self._byte_meter.mark(self.bytes, now)
        if self._seen_ever:  # The time for logins and samples would make a short search look long.
            self._record_meter.mark(self._seen_ever, now)
        return is_noted and any(before)

    def view(self) -> TailSnapshot:
        """Everything as it is now."""
        now = asyncio.get_running_loop().time()
        counts = self.counts()
        return TailSnapshot(
            spec=self.spec,
            state=self.state,
            counts=counts,
            window=self.receiver.window(),
            evidence=self.evidence,
            places=tuple(cursor.place(now) for _, cursor in sorted(self.cursors.items())),
            progress=self._progress(counts.records_per_s),
            notes=tuple(self._notes),
            stopped=self.stopped,
            sentence=self.sentence,
            filter_revision=self.filter_revision,
            is_read_through=self._is_read_through(),
        )

    def _is_read_through(self) -> bool:
        is_first_under_way = len(self.order) > 0 and not self.matched
        read = [cursor for cursor in self.cursors.values() if cursor.is_read]
        if self.is_trusting and not self.matched:
            return False
        if not read or self.lost or self.damaged or self.has_undecoded or is_first_under_way:
            return False
        return all(cursor.is_read_through for cursor in read)

    def _progress(self, records_per_s: float) -> TailProgress:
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
        if self._weighed_offsets > 0:
            size = total * self._weighed_bytes // self._weighed_offsets
        return TailProgress.at_pace(done, total, size, records_per_s, self.budget.bytes_per_s)
