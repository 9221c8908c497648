"""Works out how far each partition is copied, and which records were lost. Does no I/O.

The end offsets of the two clusters are never subtracted: a complete copy can end long before its source.
"""

from collections.abc import Collection, Iterable
from typing import NamedTuple

from ktui.adapters.client.types import OffsetRange
from ktui.adapters.mirror.evidence import CopiedOffset
from ktui.adapters.mirror.followers import SyncedPartition


class PartitionState(NamedTuple):
    """What is known about one partition. A log is None if it could not be read."""

    position: CopiedOffset | None
    synced: SyncedPartition | None
    source: OffsetRange | None
    copy: OffsetRange | None
    has_other_record: bool = False
    """Whether the two ends of the last sync have different records."""
    is_unsampled: bool = False
    """Whether the fetch of those records failed."""

    @property
    def next_offset(self) -> int | None:
        """The first source offset that is not known to be copied, or None if that is unknown.

        Positions and syncs both trail the copy, so the higher one counts, unless only the other fits a recreated topic.
        """
        offsets = [self.position.offset + 1] if self.position else []
        offsets += [self.synced.last.upstream + 1] if self.synced else []
        if not offsets:
            return self.source.first if self.source and self.copy and self.copy.end == 0 else None
        if self.source and self.position and self.synced:
            is_restarted = self.synced.timestamp_ms > self.position.timestamp_ms
            if is_restarted and offsets[1] <= self.source.end < offsets[0]:
                return offsets[1]
        return max(offsets)

    @property
    def is_recreated(self) -> bool:
        """Whether MirrorMaker is beyond the end of the source, which was therefore recreated or truncated."""
        return self.source is not None and (self.next_offset or 0) > self.source.end

    @property
    def is_truncated(self) -> bool:
        """Whether the copy ends before the last sync and the position, so that it was recreated or truncated."""
        if self.synced is None or self.copy is None or self.synced.last.downstream < self.copy.end:
            return False
        last = self.synced.last
        return (
            self.position is None or self.position.offset - last.upstream + last.downstream >= self.copy.end
        )

    @property
    def is_contradicted(self) -> bool:
        """Whether the copy does not have what MirrorMaker claims to have copied from the source's current records."""
        if self.copy is None:
            return False
        is_outside = self.copy.end <= (self.synced.last.downstream if self.synced else 0)
        return (self.has_other_record or is_outside) and bool(self.copied_from(0))

    @property
    def is_contiguous(self) -> bool:
        """Whether the syncs show no gap, and the copy has no offsets of its own, such as transaction markers."""
        if self.synced is None or self.source is None or self.copy is None:
            return False
        return self.synced.offsets.has_one_run and self.origin_of(self.copy.end) <= self.source.end

    @property
    def oldest_synced(self) -> tuple[int, int] | None:
        """The source and target offsets of the oldest synced record that both logs have, if the copy is contiguous."""
        if self.synced is None or self.source is None or self.copy is None or not self.is_contiguous:
            return None
        return self.synced.offsets.first_synced(max(self.source.first, self.origin_of(self.copy.first)))

    def copied_from(self, offset: int) -> range:
        """Return the offsets from this one on that the source still has, and that MirrorMaker will not copy again."""
        if self.source is None or (stop := self.next_offset or 0) > self.source.end:
            return range(0)
        return range(max(offset, self.source.first), stop)

    def origin_of(self, downstream: int) -> int:
        """Estimate the source offset of a record of the copy."""
        if self.synced is not None:
            return max(0, self.synced.offsets.origin_of(downstream))
        return max(0, downstream + (self.next_offset or 0) - (self.copy.end if self.copy else 0))

    def count_dropped(self, offset: int) -> int:
        """Return how many source offsets from this one on the copy lost when it was recreated or truncated."""
        if self.synced is None or self.copy is None or not (self.synced.offsets.dropped or self.is_truncated):
            return 0
        copied = self.copied_from(offset)
        end = copied.stop
        if self.is_truncated:
            end = min(end, self.origin_of(self.copy.end)) if self.copy.end else 0
        holes = (
            range(max(one.start, copied.start), min(one.stop, end)) for one in self.synced.offsets.dropped
        )
        return sum(map(len, holes)) + len(range(max(end, copied.start), copied.stop))

    @property
    def uncopied(self) -> range | None:
        """The source offsets that remain to be copied, including any transaction markers."""
        source = self.source
        next_offset = self.next_offset
        if source is None or (next_offset is None and source.first < source.end):
            return None
        if self.is_unsampled or self.is_contradicted:
            return None
        start = source.first if next_offset is None or self.is_recreated else max(next_offset, source.first)
        return range(start, source.end)

    @property
    def expired(self) -> int:
        """The number of offsets that the source deleted ahead of MirrorMaker, which it will skip."""
        next_offset = self.next_offset
        if self.source is None or next_offset is None:
            return 0
        if self.synced and self.copy:  # The copy also has the records that followed the last sync.
            next_offset = max(next_offset, self.origin_of(self.copy.end))
        return max(0, self.source.first - next_offset)

    def gaps(self) -> Iterable[range]:
        """Return the source offsets that MirrorMaker has already skipped."""
        return self.synced.offsets.gaps() if self.synced else ()


def count_lost(partitions: Collection[PartitionState], *, may_be_compacted: bool) -> int | None:
    """Return the records of a topic that were deleted before they were copied, or None if that is unknown.

    Compaction and transactions also leave gaps in the syncs. Past gaps therefore count only in a topic that shows no
    sign of either: no gap of a single offset, which is a marker, and none among the records that the source still has.
    """
    skipped = 0
    has_holes = may_be_compacted
    for state in partitions:
        for gap in state.gaps():
            if (
                has_holes := has_holes
                or len(gap) == 1
                or state.source is None
                or gap.stop > state.source.first
            ):
                break
            skipped += len(gap)
    expired = [state for state in partitions if state.expired > has_holes]  # A single offset may be a marker.
    # A position trails the copy, so only a sync and the copy's end prove that the records did not arrive.
    proven = sum(state.expired for state in expired if state.expired > 1 and state.synced and state.copy)
    return (proven if has_holes else proven + skipped) or (None if expired else 0)
