"""Corrects the start of a late partition if the lookup by time stopped at a timestamp in the future.

Such a record may have been written at any time. It is old if a record from before the tail's beginning follows it.
"""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final

from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.time_lookup.results import TimeResult
from ktui.adapters.client.types import OffsetAndTimestamp
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.reading.late_start import is_future
from ktui.adapters.records.reading.nearby import NearbyRecords
from ktui.adapters.records.record import Record

_SAMPLE_SIZES: Final = (100, 1_000)
"""The numbers of records to read from the end of the log, until they include an old one."""
_CONCURRENCY: Final = 4


async def skip_old_future_records(
    reader: PartitionReader,
    results: Mapping[int, TimeResult],
    ends: Mapping[int, int | AdapterError],
    since_ms: int,
) -> dict[int, TimeResult]:
    """Return the results of a lookup for `since_ms`, moved past the records that are evidently older."""
    corrected = dict(results)
    slots = asyncio.Semaphore(_CONCURRENCY)

    async def correct(partition: int) -> None:
        found = results[partition]
        end = ends[partition]
        if not (isinstance(found, OffsetAndTimestamp) and is_future(found) and isinstance(end, int)):
            return
        nearby = NearbyRecords(reader, partition)
        async with slots:
            with suppress(AdapterError):  # The partition's reader will hit the same error and report it.
                for size in _SAMPLE_SIZES:
                    records = await nearby.last(range(found.offset, end), size)
                    if (start := _after_old_records(records, since_ms)) is not None:
                        corrected[partition] = start
                    if start is not None or len(records) < size:
                        return

    await asyncio.gather(*map(correct, results))
    return corrected


def _after_old_records(records: Sequence[Record], since_ms: int) -> OffsetAndTimestamp | None:
    """Return the position after the last old record that precedes all current ones, or None if there is none."""
    start = None
    follows_old = False
    for record in records:
        position = OffsetAndTimestamp(record.offset, record.timestamp)
        is_old = record.timestamp < since_ms
        if is_old:
            start = OffsetAndTimestamp(record.offset + 1, since_ms)
        elif not is_future(position):
            break
        elif follows_old:
            start = position
        follows_old = is_old
    return start
