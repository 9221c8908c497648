"""Checks that a copy reaches back to each group's position. A checkpoint outlives the records that it refers to."""

from collections.abc import Iterator, Mapping
from math import inf
from typing import NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.mirror.groups import ClusterGroups, GroupOffsets
from ktui.adapters.mirror.progress import PartitionState
from ktui.adapters.mirror.samples import Samples
from ktui.adapters.mirror.topics import FlowProgress

type Shortfalls = Mapping[tuple[str, TopicPartition], int | None]
"""The unconsumed offsets before the record at which a group resumes, or None if the records leave that in doubt."""


class ResumePoint(NamedTuple):
    """The records that show where a group continues in one partition."""

    unconsumed: PartitionOffset
    """The group's next record on the source."""
    resumed: PartitionOffset
    """Its next record on the target."""
    origin: PartitionOffset
    """Where `resumed` comes from, according to MirrorMaker."""
    sync: tuple[PartitionOffset, PartitionOffset] | None
    """The first unconsumed record whose offset in the copy is known exactly, and that offset."""

    def shortfall(self, samples: Samples) -> int | None:
        """Return how many unconsumed offsets lie before `resumed`, or None if that is in doubt."""
        unconsumed = samples.originals.get(self.unconsumed)
        resumed = samples.copies.get(self.resumed)
        is_synced = None if self.sync is None else samples.is_same(*self.sync)
        if unconsumed is None or resumed is None or is_synced is False:
            return None
        claimed = max(0, self.origin.offset - unconsumed.offset)
        if self.sync and is_synced and self.sync[0].offset <= unconsumed.offset and not claimed:
            return 0
        # A single offset may be a transaction marker.
        is_compacted = resumed.offset > self.resumed.offset + 1
        if unconsumed.written_ms is None or resumed.written_ms is None or (is_compacted and not claimed):
            return None if claimed else 0
        origin = samples.originals.get(self.origin)
        if origin is None and claimed:
            return None
        if origin is not None and origin.written_ms == resumed.written_ms:
            return None if claimed and unconsumed.written_ms == resumed.written_ms else claimed
        # Between syncs, markers and compaction shift the offsets, and only the order of the timestamps is left.
        is_unordered = claimed and origin is not None and (origin.written_ms or inf) < unconsumed.written_ms
        return 0 if resumed.written_ms <= unconsumed.written_ms and not is_unordered else None


async def read_shortfalls(
    copies: Mapping[str, str],
    progress: FlowProgress,
    on_source: ClusterGroups | None,
    on_target: ClusterGroups,
) -> Shortfalls:
    """Compare the records at the positions of the groups on both clusters."""
    if on_source is None or progress.sampler is None:
        return {}
    points = {
        (name, point.unconsumed[:2]): point
        for name, group in on_source.groups.items()
        if group is not None and (standby := on_target.get(name)) is not None
        for point in _select_points(copies, progress.partitions, group, standby)
    }
    pairs = [(point.origin, point.resumed) for point in points.values()]
    pairs += [point.sync for point in points.values() if point.sync]
    originals = [point.unconsumed for point in points.values()] + [original for original, _ in pairs]
    samples = await progress.sampler.read(originals, (copy for _, copy in pairs))
    return {key: point.shortfall(samples) for key, point in points.items()}


def _select_points(
    copies: Mapping[str, str],
    partitions: Mapping[TopicPartition, PartitionState],
    group: GroupOffsets,
    standby: GroupOffsets,
) -> Iterator[ResumePoint]:
    """Yield the points to compare for one group.

    In a contiguous copy, the record at the last sync vouches for those before it, unless the whole topic was replaced.
    Of those partitions, the one in which the group lags most therefore stands for the topic.
    """
    contiguous: dict[str, tuple[int, ResumePoint]] = {}
    for key, committed in group.offsets.items():
        if (state := partitions.get(key)) is None or not (unconsumed := state.copied_from(committed)):
            continue
        copy = copies[key[0]], key[1]
        if (resumes_at := standby.offsets.get(copy)) is None:
            continue
        sync = state.synced.offsets.first_synced(unconsumed.start) if state.synced else None
        point = ResumePoint(
            PartitionOffset(*key, unconsumed.start),
            PartitionOffset(*copy, resumes_at),
            PartitionOffset(*key, state.origin_of(resumes_at)),
            sync and (PartitionOffset(*key, sync[0]), PartitionOffset(*copy, sync[1])),
        )
        if not state.is_contiguous or point.origin.offset > unconsumed.start:
            yield point
        elif key[0] not in contiguous or len(unconsumed) > contiguous[key[0]][0]:
            contiguous[key[0]] = len(unconsumed), point
    yield from (point for _, point in contiguous.values())
