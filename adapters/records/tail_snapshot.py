"""Immutable snapshots of a running tail. Large values are compared by identity."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from ktui.adapters.client.doubt import Doubt
from ktui.adapters.records.account import ReadAccount, account_for
from ktui.adapters.records.query_spec import RecordCounts
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_status import (
    Bottleneck,
    PartitionerEvidence,
    PartitionPosition,
    StopReason,
    TailCounts,
    TailState,
)
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.format_sample import Samples

__all__ = [
    "Bottleneck", "PartitionPosition", "PartitionerEvidence", "RecordWindow", "StopReason", "TailCounts",
    "TailProgress", "TailSnapshot", "TailState",
]  # fmt: skip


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

    @classmethod
    def combined(cls, parts: Sequence[TailProgress]) -> TailProgress:
        """Add up offsets and known sizes, without an estimate of the remaining time."""
        size = sum(part.bytes or 0 for part in parts)
        return cls(sum(part.done for part in parts), sum(part.total for part in parts), None, size)

    @property
    def part(self) -> float | None:
        """Return the completed fraction from 0 to 1, or None if there was nothing to read."""
        return min(1.0, self.done / self.total) if self.total else None


@frozen
class KeyCoverage:
    """The progress of a key search in the key's own partitions, and in the others."""

    own: TailProgress
    """It includes every partition of a topic in which the key's partition is unknown."""
    others: TailProgress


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
        return self.firsts[-1] + len(self.chunks[-1]) if self.chunks else self.next

    next: int = 0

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
    message: str | None = None
    """A user-facing message that explains why the tail ended."""
    filter_revision: int = 0
    """A counter that increases whenever a new filter or start position rebuilds the window."""
    is_read_through: bool = False
    """Whether every record that existed at the start in the selected partitions has been examined.

    This is False if nothing matched while partitions were skipped because of the spec's partitioner. It is
    derived from `account`.
    """
    topics: tuple[TailSnapshot, ...] = ()
    """In a multi-topic search, one snapshot per topic, without a window. These hold the positions and evidence."""
    hints: tuple[str, ...] = ()
    """Sentences on why the filter may have missed records: undecodable data, encoded keys or a missing field."""
    groups: RecordCounts | None = None
    """The result so far, if the spec's query is a count."""
    has_undecoded: bool = False
    """Whether the filter may have missed records because it could not decode their keys or values."""
    has_suspect: bool = False
    """Whether that is because a typed key has not matched, and the hints name a stored key that resembles it."""
    doubt: Doubt | None = None
    """The reason why other brokers have not confirmed the topic's leaders and partitions."""
    samples: Samples = field(default_factory=dict)
    """The evidence with which a decoder reads these records as the filter did."""

    @cached_property
    def account(self) -> ReadAccount:
        """Return the account of what was read and what was missed."""
        return account_for(self)

    def with_conclusions(self) -> TailSnapshot:
        """Return a copy with the fields that follow from the account: `is_read_through` and the final sentence."""
        message = self.account.conclusion if self.stopped is StopReason.END else self.message
        return replace(self, is_read_through=self.account.is_read_through, message=message)

    @property
    def why_incomplete(self) -> str | None:
        """Return why the matches may not be all that exist, or None if they are."""
        return self.account.why_incomplete

    @property
    def count_qualifier(self) -> str:
        """Return the words before an incomplete count. Unread records can also replace or delete a key."""
        if self.account.is_complete:
            return ""
        return "about " if self.spec.query.latest_per_key else "at least "

    @property
    def only_partition(self) -> int | None:
        """Return the search key's partition if the spec's partitioner excludes the others."""
        return None if self.spec.partitioner is None else self.evidence.partition

    @cached_property
    def key_coverage(self) -> KeyCoverage | None:
        """Return the progress of a search that reads its key's partition before the others, or else None."""
        topics = self.topics or (self,)
        if self.spec.partitioner is not None or all(topic.evidence.partition is None for topic in topics):
            return None
        own, others = zip(*map(_split_progress, topics), strict=True)
        return KeyCoverage(TailProgress.combined(own), TailProgress.combined(others))

    @property
    def partitions_read(self) -> tuple[int, ...]:
        """Return the numbers of the partitions that the tail reads."""
        return tuple(place.partition for place in self.places if place.is_read)

    @property
    def is_complete(self) -> bool:
        """Return whether the result has every requested record."""
        return self.account.is_complete

    @property
    def topics_without_matches(self) -> tuple[str, ...]:
        """Return the searched topics that were read completely and contain no match."""
        if self.stopped is StopReason.MAX:
            return ()  # Matches beyond the maximum were not counted.
        return tuple(
            topic.spec.topic for topic in self.topics if topic.is_read_through and not topic.counts.matched
        )


def _split_progress(topic: TailSnapshot) -> tuple[TailProgress, TailProgress]:
    """Return one topic's progress in the key's partition and in the others."""
    whole = topic.progress
    size = topic.progress.bytes or 0
    place = next((one for one in topic.places if one.partition == topic.evidence.partition), None)
    if place is None or place.start is None or place.position is None or place.end is None:
        return whole, TailProgress()
    total = max(0, place.end - place.start)
    own = TailProgress(
        min(total, place.position - place.start), total, None, size * total // max(1, whole.total)
    )
    return own, TailProgress(whole.done - own.done, whole.total - total, None, size - (own.bytes or 0))
