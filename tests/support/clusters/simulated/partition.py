"""One partition: where its replicas are, and its log."""

import struct
from bisect import bisect
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import groupby
from typing import Final, NamedTuple

from ktui.adapters.cluster.partitions import Partition
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, oracle, with_checksum

NOW_MS: Final = 1_798_000_000_000
ZSTD: Final = 4
PRODUCER_ID: Final = 7
_TRANSACTIONAL: Final = 0x10
_CONTROL: Final = 0x20


class StoredBatch(NamedTuple):
    offsets: range
    data: bytes
    timestamps: Sequence[int] = ()
    """The timestamp of each record. Compaction may have removed the records, but not `max_timestamp`."""
    max_timestamp: int = -1
    values: Sequence[bytes | None] = ()
    """The values that were appended, whatever has happened to `data` since."""


class AbortedTransaction(NamedTuple):
    producer_id: int
    offsets: range


@dataclass
class SimulatedPartition:
    """A record's timestamp is `NOW_MS` plus its offset, unless it is given."""

    leader: int = 1
    leader_epoch: int = 0
    replicas: tuple[int, ...] = (1,)
    isr: tuple[int, ...] = (1,)
    offline: tuple[int, ...] = ()
    eligible: tuple[int, ...] = ()
    """The eligible leader replicas (KIP-966)."""
    size: int | None = None
    """The bytes on disk, if they do not follow from the number of records."""
    log_start: int = 0
    batches: list[StoredBatch] = field(default_factory=list)
    segment_starts: list[int] = field(default_factory=list)
    open: dict[int, int] = field(default_factory=dict)
    """The first offset of each open transaction, by producer ID."""
    aborted: list[AbortedTransaction] = field(default_factory=list)
    sequences: dict[tuple[int, int], int] = field(default_factory=dict)
    """The next sequence number by producer ID and epoch."""
    base_offsets: dict[tuple[int, int, int], int] = field(default_factory=dict)
    """The offset of each batch by producer ID, epoch and sequence number, which deduplicates retries."""
    local_start: int = 0
    """Earlier offsets are in tiered storage. A fetch of them returns no records unless it waits long enough."""
    remote_read_s: float = float("inf")
    withholds_end: bool = False
    """Whether the leader is new, and its high watermark has not yet reached its log end (KIP-207)."""
    unreplicated: list[bytes] = field(default_factory=list)
    """The values above the high watermark, which only the leader has."""

    @property
    def high_watermark(self) -> int:
        return self.batches[-1].offsets.stop if self.batches else self.log_start

    @property
    def last_stable(self) -> int:
        return min(self.open.values(), default=self.high_watermark)

    def row(self, index: int) -> Partition:
        return Partition(index, self.leader, self.leader_epoch, self.replicas, self.isr, self.offline, -1)

    def elect(self, leader: int) -> None:
        self.leader = leader
        self.leader_epoch += 1

    def fill(self, end: int, *, last_timestamp: int | None = None, has_timestamps: bool = True) -> None:
        """Replace the log with the records up to `end`. Each timestamp is the record's offset by default."""
        self.batches = [_filler(end, last_timestamp, has_timestamps)] if end else []

    def append_encoded(self, data: bytes) -> None:
        """Append a producer's batch as it is, apart from its base offset."""
        base = self.high_watermark
        records = oracle(data)
        timestamps = [one.timestamp for one in records]
        offsets = range(base, base + len(records))
        values = [one.value for one in records]
        self.batches.append(
            StoredBatch(offsets, base.to_bytes(8) + data[8:], timestamps, max(timestamps), values)
        )

    def committed(self) -> list[StoredBatch]:
        """Return the batches with records that a `read_committed` consumer gets."""
        stable = (one for one in self.batches if one.values and one.offsets.stop <= self.last_stable)
        return [one for one in stable if not self._is_aborted(one)]

    def _is_aborted(self, stored: StoredBatch) -> bool:
        producer_id = int.from_bytes(stored.data[43:51], signed=True)
        return any(
            one.producer_id == producer_id and stored.offsets.start in one.offsets for one in self.aborted
        )

    def append(
        self,
        records: Iterable[tuple[bytes | None, bytes | None]],
        *,
        codec: int = 0,
        attributes: int = 0,
        producer_id: int = -1,
        timestamp: int | None = None,
    ) -> None:
        """Append one batch of keys and values."""
        made = [
            SampleRecord(offset, timestamp or NOW_MS + offset, key, value, [])
            for offset, (key, value) in enumerate(records, self.high_watermark)
        ]
        data = batch(
            made,
            codec=codec,
            attributes=attributes,
            producer_id=PRODUCER_ID if attributes and producer_id < 0 else producer_id,
        )
        offsets = range(made[0].offset, made[-1].offset + 1)
        timestamps = [one.timestamp for one in made]
        values = () if attributes & _CONTROL else [one.value for one in made]
        self.batches.append(StoredBatch(offsets, data, timestamps, max(timestamps), values))

    def append_at(self, *timestamps: int, size: int = 1) -> None:
        """Append one batch with a record for each timestamp."""
        made = [
            SampleRecord(n, at, None, bytes(size), []) for n, at in enumerate(timestamps, self.high_watermark)
        ]
        offsets = range(made[0].offset, made[-1].offset + 1)
        self.batches.append(StoredBatch(offsets, batch(made), timestamps, max(timestamps)))

    def append_emptied(self, max_timestamp: int) -> None:
        """Append what compaction keeps of an idempotent producer's last batch: a header without records."""
        offset = self.high_watermark
        header = bytearray(batch([SampleRecord(offset, max_timestamp, None, None, [])])[:61])
        struct.pack_into(">i", header, 8, len(header) - 12)
        struct.pack_into(">i", header, 57, 0)
        self.batches.append(StoredBatch(range(offset, offset + 1), with_checksum(header), (), max_timestamp))

    def roll(self) -> None:
        """Start a new segment."""
        self.segment_starts.append(self.high_watermark)

    def records(self, batches: Iterable[StoredBatch] | None = None) -> list[tuple[int, int]]:
        """Return the offset and timestamp of each record that has not been deleted."""
        return [
            (offset, timestamp)
            for one in (self.batches if batches is None else batches)
            for offset, timestamp in enumerate(one.timestamps, one.offsets.start)
            if offset >= self.log_start
        ]

    def values(self) -> list[bytes | None]:
        """Return the value of each record that has not been deleted, even if consumers cannot read it."""
        stored = (pair for one in self.batches for pair in enumerate(one.values, one.offsets.start))
        return [*(value for offset, value in stored if offset >= self.log_start), *self.unreplicated]

    def search(self, at_ms: int) -> tuple[int, int] | None:
        """Search as a broker does: in one segment of tiered storage, and then in one on the disk."""
        remote = [one for one in self.batches if one.offsets.stop <= self.local_start]
        return self._search(remote, at_ms) or self._search(self.batches[len(remote) :], at_ms)

    def _search(self, batches: Sequence[StoredBatch], at_ms: int) -> tuple[int, int] | None:
        """Search only the first segment whose largest timestamp is late enough."""
        for _, group in groupby(batches, lambda one: bisect(self.segment_starts, one.offsets.start)):
            segment = list(group)
            if max(one.max_timestamp for one in segment) >= at_ms:
                return next((record for record in self.records(segment) if record[1] >= at_ms), None)
        return None

    def newest(self) -> tuple[int, int] | None:
        """Return the record with the largest timestamp on the disk, even if it is below the log start offset."""
        local = [one for one in self.batches if one.offsets.stop > self.local_start]
        newest = max(local, key=lambda one: one.max_timestamp, default=None)
        if newest is None or not newest.timestamps or newest.max_timestamp < 0:
            return None
        return newest.offsets.start + newest.timestamps.index(newest.max_timestamp), newest.max_timestamp

    def damage(self, index: int) -> None:
        """Overwrite the end of a batch, so that its checksum fails."""
        self.batches[index] = self.batches[index]._replace(data=self.batches[index].data[:-2] + b"??")

    def append_gap(self, count: int) -> None:
        """Append offsets whose batches compaction has removed."""
        self.batches.append(StoredBatch(range(self.high_watermark, self.high_watermark + count), b""))

    def begin_transaction(self, key: bytes | None = None, value: bytes | None = b"uncommitted") -> None:
        """Append one record in a transaction that stays open."""
        self.open[PRODUCER_ID] = self.high_watermark
        self.append([(key, value)], attributes=_TRANSACTIONAL)

    def append_other_transaction(self, *, commits: bool | None) -> None:
        """Append a second producer's record behind the open transaction, and its marker unless `commits` is None."""
        other = PRODUCER_ID + 1
        self.append([(None, b"other")], attributes=_TRANSACTIONAL, producer_id=other)
        if commits is not None:
            self.append(
                [(bytes([0, 0, 0, commits]), b"")], attributes=_TRANSACTIONAL | _CONTROL, producer_id=other
            )

    def end_transaction(self, *, commit: bool, producer_id: int = PRODUCER_ID) -> None:
        first = self.open.pop(producer_id)
        marker = (bytes([0, 0, 0, commit]), b"")
        self.append([marker], attributes=_TRANSACTIONAL | _CONTROL, producer_id=producer_id)
        if not commit:
            self.aborted.append(AbortedTransaction(producer_id, range(first, self.high_watermark)))


@lru_cache(maxsize=64)
def _filler(end: int, last_timestamp: int | None, has_timestamps: bool) -> StoredBatch:
    timestamps = list(range(end)) if has_timestamps else [-1] * end
    if last_timestamp is not None:
        timestamps[-1] = last_timestamp
    records = [SampleRecord(offset, at, None, b"v", []) for offset, at in enumerate(timestamps)]
    return StoredBatch(range(end), batch(records), timestamps, max(timestamps), [b"v"] * end)
