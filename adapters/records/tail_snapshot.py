"""Immutable snapshots of a running tail. Large values are compared by identity."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from ktui.adapters.records.query_spec import RecordCounts
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.aliases import method_aliases
from ktui.frozen import frozen


class TailState(StrEnum):
    """The current activity of a tail."""

    STARTING = "starting"
    """The tail is looking up partitions and offsets."""
    SAMPLING = "sampling"
    """The tail is reading a few records from every partition to detect the partitioner."""
    READING = "reading"
    """The tail has more records to read."""
    WAITING = "waiting"
    """The tail has caught up and is waiting for new records."""
    ENDED = "ended"


class StopReason(StrEnum):
    """The reason that a tail ended."""

    END = "end"
    """The tail reached the end offsets that it found at the start."""
    MAX = "max"
    """The requested number of records matched."""
    INTERRUPT = "interrupt"
    """The tail was stopped by its user."""
    DELETED = "deleted"
    """The topic was deleted or recreated."""
    FAILED = "failed"
    """The tail cannot continue. `TailSnapshot.sentence` gives the reason."""


@frozen
class TailCounts:
    """Exact counters for a tail, where `matched == shown + dropped` and `matched <= seen` always hold.

    The first four counters apply to the current filter. When the filter changes, the retained records are
    scanned again and counted as seen, and the tail continues from its position. The other counters run from the
    start.
    """

    seen: int = 0
    """The number of records read, whether they were decoded or skipped by a search. Aborted records and records
    before the start position are not counted.
    """
    matched: int = 0
    shown: int = 0
    """The number of matched records that the snapshot holds or that were delivered to a consumer."""
    dropped: int = 0
    """The number of matched records evicted from the snapshot by the memory limit."""
    behind: int = 0
    """The number of offsets between the read positions and the ends of the partitions being read."""
    held_back: int = 0
    """The number of offsets blocked by an open transaction under read_committed isolation."""
    lost: int = 0
    """The number of offsets deleted, by retention or otherwise, before they could be read."""
    damaged: int = 0
    """The number of unreadable batches (bad checksum or malformed records). The snapshot's notes identify them."""
    bytes: int = 0
    """The total size of all fetch responses, including those for sampling."""
    bytes_per_s: float = 0.0
    """The fetch rate over the last few seconds."""
    records_per_s: float = 0.0
    """The rate of records seen over the last few seconds."""


@frozen
class PartitionerEvidence:
    """What sampling suggests about how producers map keys to partitions. This is evidence, not proof."""

    partitioner: str | None = None
    """The name of the partitioner that explains every sample, or None if none does or none was sought."""
    samples: int = 0
    """The number of keyed records examined, from the head and tail of every partition and while reading."""
    keys: int = 0
    """The number of distinct keys among the samples."""
    partition: int | None = None
    """The only partition being read because of this evidence, or None if all that the filter allows are read."""
    why_all: str | None = None
    """The reason that all partitions are read although the filter names one key, or None if that is not the case."""
    integer_bits: int | None = None
    """The width of the keys, 32 or 64, if the samples look like binary integers, or else None."""


@frozen
class PartitionPosition:
    """A tail's read position and status in one partition. Offsets are None until they are known."""

    partition: int
    start: int | None
    position: int | None
    """The offset of the next record to read."""
    end: int | None
    """The offset at which reading stops, or the latest reported end offset."""
    is_read: bool
    """False if the filter or the partitioner evidence excludes this partition."""
    broker: int | None = None
    """The broker being fetched from (the leader or a follower in our rack), or None if none is available."""
    trouble: str | None = None
    """A sentence that explains why the partition cannot currently be read."""


@frozen
class TailProgress:
    """A tail's progress from its start offsets to its end offsets."""

    done: int = 0
    """The number of offsets read so far."""
    total: int = 0
    seconds_left: float | None = None
    """The estimated time remaining at the recent rate, or None if unknown."""
    bytes: int | None = None
    """The total size in bytes, estimated from the records fetched so far, or None if unknown."""

    @classmethod
    def at_pace(
        cls, done: int, total: int, size: int | None, per_s: float, budget: int | None
    ) -> TailProgress:
        """Create a progress value that estimates the remaining time from the recent rate of `per_s` records per
        second.

        The estimate is never shorter than the `budget` in bytes per second allows.
        """
        remaining = total - done
        estimates = [remaining / per_s] if per_s > 0 else []
        if budget and size:
            estimates.append(size * remaining / total / budget)
        return cls(done, total, max(estimates, default=None), size)

    @property
    def part(self) -> float | None:
        """Return the completed fraction from 0 to 1, or None if there was nothing to read."""
        return min(1.0, self.done / self.total) if self.total else None


@dataclass(frozen=True, eq=False)
class RecordWindow:
    """The most recent matched records in read order, which is offset order within a partition.

    Each record keeps its sequence number while it is in the window, so a screen can hold its position while new
    records arrive and old ones are evicted.
    """

    chunks: tuple[Sequence[Record], ...] = ()
    firsts: tuple[int, ...] = ()
    """The sequence number of the first record in each chunk."""
    bytes: int = 0
    """The approximate memory used by the records."""

    @property
    def first(self) -> int:
        """Return the sequence number of the oldest record, or of the next record if the window is empty."""
        return self.firsts[0] if self.firsts else self.end

    @property
    def end(self) -> int:
        """Return the sequence number that the next record will get."""
        return self.firsts[-1] + len(self.chunks[-1]) if self.chunks else self._next

    _next: int = 0

    def __len__(self) -> int:
        return self.end - self.first

    def __iter__(self) -> Iterator[Record]:
        for chunk in self.chunks:
            yield from chunk

    def get(self, number: int) -> Record | None:
        """Return the record with this sequence number, or None if it is not in the window."""
        if not self.first <= number < self.end:
            return None
        position = bisect_right(self.firsts, number) - 1
        return self.chunks[position][number - self.firsts[position]]

    def between(self, first: int, end: int) -> list[Record]:
        """Return the records in the window with sequence numbers from `first` up to but excluding `end`."""
        wanted = range(max(first, self.first), min(end, self.end))
        return [record for number in wanted if (record := self.get(number)) is not None]


@method_aliases(topics_without="topics_without_matches")
@dataclass(frozen=True, eq=False)
class TailSnapshot:
    """The state of a tail at one point in time, compared by identity.

    A new snapshot is published at most twenty times per second, and only if something changed.
    """

    spec: TailSpec
    """The spec currently in effect."""
    state: TailState = TailState.STARTING
    counts: TailCounts = field(default_factory=TailCounts)
    window: RecordWindow = field(default_factory=RecordWindow)
    evidence: PartitionerEvidence = field(default_factory=PartitionerEvidence)
    places: Sequence[PartitionPosition] = ()
    """The position in each partition of the topic, ordered by partition number."""
    progress: TailProgress = field(default_factory=TailProgress)
    notes: tuple[str, ...] = ()
    """Up to twenty sentences about the read, newest last: added partitions, lost offsets, truncated logs and
    throttling by brokers.
    """
    stopped: StopReason | None = None
    """The reason that the tail ended, or None while it is running."""
    sentence: str | None = None
    """A user-facing message that explains why the tail ended."""
    filter_revision: int = 0
    """A counter that increases whenever a new filter or start position rebuilds the window."""
    is_read_through: bool = False
    """Whether every record that existed at the start in the selected partitions has been examined.

    This is False if nothing matched while partitions were skipped because of the partitioner evidence.
    """
    topics: tuple[TailSnapshot, ...] = ()
    """In a multi-topic search, one snapshot per topic, without a window. These hold the positions and evidence."""
    hints: tuple[str, ...] = ()
    """Sentences on why the filter may have missed records: undecodable data, encoded keys or a missing field."""
    groups: RecordCounts | None = None
    """The result so far, if the spec's query is a count."""

    @property
    def why_incomplete(self) -> str | None:
        """Return why the matches may not be all that exist, or None if they are."""
        topics, counts = self.topics or (self,), self.counts
        reasons = {
            "reading stopped before the end": any(
                each.stopped not in (None, StopReason.END) for each in (self, *topics)
            ),
            "an open transaction holds records back": counts.held_back,
            "records were deleted before they could be read": counts.lost,
            "some batches could not be read": counts.damaged,
            "only the key's inferred partition was read": not self.is_complete,
            "some records were not read or could not be decoded": not all(
                each.is_read_through for each in topics
            ),
        }
        return next((reason for reason, applies in reasons.items() if applies), None)

    @property
    def count_qualifier(self) -> str:
        """Return the words before an incomplete count. Unread records can also replace or delete a key."""
        if self.why_incomplete is None:
            return ""
        return "about " if self.spec.query.latest_per_key else "at least "

    @property
    def partitions_read(self) -> tuple[int, ...]:
        """Return the numbers of the partitions that the tail reads."""
        return tuple(place.partition for place in self.places if place.is_read)

    @property
    def is_complete(self) -> bool:
        """Return whether no possible match was skipped, either by a partition guess or behind an open transaction."""
        return (
            self.evidence.partition is None
            and not self.counts.held_back
            and all(topic.is_complete and topic.stopped is not StopReason.FAILED for topic in self.topics)
        )

    @property
    def topics_without_matches(self) -> tuple[str, ...]:
        """Return the searched topics that were read completely and contain no match."""
        if self.stopped is StopReason.MAX:
            return ()  # Matches beyond the maximum were not counted.
        return tuple(
            topic.spec.topic for topic in self.topics if topic.is_read_through and not topic.counts.matched
        )
