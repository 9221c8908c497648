"""Checks a few records for timestamps that are out of order, which ListOffsets cannot reveal.

A record that is older than one before it is counted in that record's step. Many such records make a false peak,
so the check reads the middle of a partition's busiest step, and its last record.
"""

from collections.abc import Iterator, Mapping, Sequence
from heapq import nlargest
from itertools import pairwise
from typing import Final

from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.common.steps import Steps, coalesce_steps, run_steps
from ktui.adapters.rates.past.counting import PartitionSearch
from ktui.adapters.rates.past.model import Doubt
from ktui.adapters.rates.past.time_index import TimeIndex
from ktui.adapters.rates.past.tolerance import tolerance_ms
from ktui.adapters.records.reading.record_stream import RecordStream

_CHECKED_PARTITIONS: Final = 4


async def check_ordering(
    reader: PartitionReader, searches: Mapping[int, PartitionSearch], boundaries: Sequence[int]
) -> None:
    """Check a topic's partitions with the highest peaks, and mark the first that fails. Raises AdapterError."""
    suspects: list[tuple[int, int, dict[int, int]]] = []

    def find_suspects() -> Steps[None]:
        for partition, search in searches.items():
            if search.index is None or search.error:
                continue
            if steps := list(_active_steps(search.index, boundaries)):
                peak, peak_ms = max(steps, key=lambda step: len(step[0]))
                last, last_ms = steps[-1]
                suspects.append((len(peak), partition, {peak[len(peak) // 2]: peak_ms, last[-1]: last_ms}))
            yield

    await run_steps(coalesce_steps(find_suspects()))
    for _, partition, step_starts in nlargest(_CHECKED_PARTITIONS, suspects):
        for offset, start_ms in step_starts.items():
            stream = RecordStream(reader, partition, range(offset, offset + 1), fetch_bytes=1)
            if any(each.timestamp < start_ms - tolerance_ms(boundaries) for each in await stream.read(1)):
                searches[partition].doubts |= Doubt.OLD_TIMESTAMPS
                return


def _active_steps(index: TimeIndex, boundaries: Sequence[int]) -> Iterator[tuple[range, int]]:
    """Yield the offsets and the start time of each step that has records."""
    for start_ms, (low, high) in zip(boundaries, pairwise(map(index.offset_at, boundaries)), strict=False):
        if low is not None and high is not None and index.first <= low < high:
            yield range(low, high), start_ms
