"""Finds the batches of a fetched part of `__consumer_offsets` that matter to one group, without visiting the rest."""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from itertools import accumulate, pairwise

from ktui.adapters.client.batches.record_batch import LEGACY, RecordBatch


def is_compacted(batch: RecordBatch) -> bool:
    """Return whether the batch has fewer records than offsets."""
    count = 1 if batch.records == LEGACY and not batch.codec else batch.records
    return count != batch.last_offset - batch.base_offset + 1


class BatchIndex:
    """The batches of one response, in log order. Many groups can share the index."""

    def __init__(self, data: bytes, batches: Sequence[RecordBatch]) -> None:
        self.data = data
        self.batches = batches
        self.newest_ms = [*accumulate((batch.max_timestamp for batch in batches), max)]
        """The newest timestamp up to each batch."""
        self._starts = [batch.start for batch in batches]
        self._always = {0}
        """The batches that every scan must visit: markers, compressed batches, and both sides of each gap."""
        for position, (batch, following) in enumerate(pairwise(batches)):
            has_gap = is_compacted(batch) or batch.last_offset + 1 != following.base_offset
            if has_gap or batch.is_control or batch.codec:
                self._always.update((position, position + 1))

    def positions(self, name: bytes, below: int) -> list[int]:
        """Return the batches below an offset that a scan for an encoded group name must visit, newest first.

        The others do not hold the name, and have no gap in or around them.
        """
        count = bisect_left(self.batches, below, key=lambda batch: batch.base_offset)
        if not count:
            return []
        found = {position for position in self._always if position < count} | {count - 1}
        start = self._starts[0]
        while (at := self.data.find(name, start, self.batches[count - 1].end)) >= 0:
            position = bisect_right(self._starts, at) - 1
            found.add(position)
            start = max(self.batches[position].end, at + 1)
        return sorted(found, reverse=True)
