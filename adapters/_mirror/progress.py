"""Works out how far each partition is copied, and which records were lost. Does no I/O.

The end offsets of the two clusters are never subtracted: a complete copy can end long before its source.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import NamedTuple

from ktui.adapters._mirror.evidence import CopiedOffset
from ktui.adapters._mirror.followers import SyncedPartition
from ktui.adapters.client.types import OffsetRange


class PartitionState(NamedTuple):
    """What is known about one partition. A log is None if it could not be read."""

    position: CopiedOffset | None
    synced: SyncedPartition | None
    source: OffsetRange | None
    copy: OffsetRange | None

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
    def uncopied(self) -> range | None:
        """The source offsets that remain to be copied, including any transaction markers."""
        source, next_offset = self.source, self.next_offset
        if source is None or (next_offset is None and source.first < source.end):
            return None
        start = source.first if next_offset is None or self.is_recreated else max(next_offset, source.first)
        return range(start, source.end)

    @property
    def expired(self) -> int:
        """The number of offsets that the source deleted ahead of MirrorMaker, which it will skip."""
        next_offset = self.next_offset
        if self.source is None or next_offset is None:
            return 0
        if self.synced and self.copy and next_offset > (self.position.offset + 1 if self.position else 0):
            next_offset += max(
                0, self.copy.end - 1 - self.synced.last.downstream
            )  # copied after the last sync
        return max(0, self.source.first - next_offset)

    def gaps(self) -> Iterable[range]:
        """Return the source offsets that MirrorMaker has already skipped."""
        return self.synced.offsets.gaps() if self.synced else ()


def count_lost(partitions: Collection[PartitionState], *, may_be_compacted: bool) -> int:
    """Return the records of a topic that were deleted before they were copied.

    Compaction and transactions also leave gaps in the syncs. Past gaps therefore count only in a topic that shows no
    sign of either: no gap of a single offset, which is a marker, and none among the records that the source still has.
    """
    skipped, has_holes = 0, may_be_compacted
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
    if not has_holes:
        return skipped + sum(state.expired for state in partitions)
    return sum(state.expired for state in partitions if state.expired > 1)  # A single offset may be a marker.
