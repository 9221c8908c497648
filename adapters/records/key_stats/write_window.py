"""Finds the offsets that each partition of a topic received recently, without waiting for new writes."""

import math
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

from ktui.adapters.client.reader import PartitionReader, ReadableRange
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.types import OffsetAndTimestamp
from ktui.adapters.common.errors import AdapterError

WINDOWS_S: Final = (3_600.0, 86_400.0, 7 * 86_400.0)
MIN_RECORDS_PER_PARTITION: Final = 100
"""The mean number of records below which chance alone makes partitions look skewed."""
_CLOCK_TOLERANCE_S: Final = 600.0
type _OffsetsSince = Callable[[Sequence[int], float], Awaitable[dict[int, int] | None]]


class WriteWindow(NamedTuple):
    """The offsets that were written in a period that ends now."""

    seconds: float | None
    """The length of the period, or None if it covers all retained records."""
    written: Mapping[int, range]
    readable: Mapping[int, range]
    """`written` without the offsets that an open transaction holds back."""
    errors: Mapping[int, AdapterError]
    """The error of each partition whose offsets are unknown."""
    trimmed: tuple[int, ...] = ()
    """The partitions that may have lost records of the period to retention, and so look quieter than they were."""

    @property
    def total(self) -> int:
        return sum(map(len, self.written.values()))

    def is_held_back(self, partition: int) -> bool:
        """Return whether an open transaction holds back most of the offsets written to a partition."""
        return 2 * len(self.readable[partition]) < len(self.written[partition])


async def find_write_window(reader: PartitionReader, now: float, windows_s: Sequence[float]) -> WriteWindow:
    """Return the first of the windows that has enough records to compare the partitions.

    All retained records are used instead if no window has enough, or if timestamps cannot locate a window. A window
    is shortened to the period that all partitions retain.
    """
    results = await reader.ranges()
    logs = {partition: log for partition, log in results.items() if isinstance(log, ReadableRange)}
    errors = {partition: error for partition, error in results.items() if isinstance(error, AdapterError)}
    retained = _window(None, {partition: log.offsets.start for partition, log in logs.items()}, logs, errors)
    enough = MIN_RECORDS_PER_PARTITION * len(logs)
    filled = [partition for partition, offsets in retained.written.items() if offsets]
    if not filled or retained.total < enough:
        return retained
    offsets_since = partial(_offsets_since, TimeLookup.for_reader(reader, is_exact=False), reader.topic.name)
    # Every window would start at a record with a future timestamp, however long ago it was written.
    if await offsets_since(filled, now + _CLOCK_TOLERANCE_S) != {}:
        return retained
    for seconds in windows_s:
        starts = await offsets_since(filled, now - seconds)
        if starts is None:
            break
        if (window := _window(seconds, starts, logs, errors)).total >= enough:
            return await _without_trimmed(reader, offsets_since, window, logs, now)
    return await _without_trimmed(reader, offsets_since, retained, logs, now)


async def _without_trimmed(
    reader: PartitionReader,
    offsets_since: _OffsetsSince,
    window: WriteWindow,
    logs: Mapping[int, ReadableRange],
    now: float,
) -> WriteWindow:
    """Return the part of a window that no partition has lost records of, if that has enough records."""
    if not window.trimmed or len(logs) == 1:
        return window
    oldest = await reader.first_timestamps(window.trimmed)
    if len(oldest) < len(window.trimmed):
        return window
    since = (max(oldest.values()) + 1) / 1000  # Deleted records may share the first one's millisecond.
    starts = await offsets_since(list(logs), since)
    shorter = _window(max(1, math.ceil(now - since)), starts or {}, logs, window.errors)
    return shorter if shorter.total >= MIN_RECORDS_PER_PARTITION * len(logs) else window


async def _offsets_since(
    lookup: TimeLookup, topic: str, partitions: Sequence[int], since: float
) -> dict[int, int] | None:
    """Return the first offset since a time for the partitions that have one, or None if any lookup fails."""
    results = await lookup.find([(topic, index) for index in partitions], round(since * 1000))
    if any(isinstance(result, AdapterError) for result in results.values()):
        return None
    return {key[1]: one.offset for key, one in results.items() if isinstance(one, OffsetAndTimestamp)}


def _window(
    seconds: float | None,
    starts: Mapping[int, int],
    logs: Mapping[int, ReadableRange],
    errors: Mapping[int, AdapterError],
) -> WriteWindow:
    """Build the window that begins at these offsets. A partition without a start offset was not written."""
    written = {}
    readable = {}
    for partition, log in logs.items():
        end = max(log.offsets.stop, log.held_back.stop)
        start = max(log.offsets.start, starts.get(partition, end))
        written[partition] = range(start, end)
        readable[partition] = range(start, log.offsets.stop)
    # A partition with only a few records is quiet, and its older records have simply expired.
    trimmed = tuple(
        partition
        for partition, offsets in written.items()
        if 0 < offsets.start == logs[partition].offsets.start and len(offsets) >= MIN_RECORDS_PER_PARTITION
    )
    return WriteWindow(seconds, written, readable, errors, trimmed)
