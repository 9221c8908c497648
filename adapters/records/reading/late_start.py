"""The start of a partition whose end offset could not be listed when a following tail began.

Its current end lies after the records that were written meanwhile, so the earlier end is estimated by time.
"""

import asyncio
import time
from typing import Final

from ktui.adapters.client.time_lookup.results import TimeResult
from ktui.adapters.client.types import OffsetAndTimestamp
from ktui.adapters.common.errors import AdapterError

WHY_UNKNOWN: Final = "no leader responded at the start, so new records with older timestamps may be missing"
LATE_AFTER_FAILURE_S: Final = 1.0
_LATE_AFTER_S: Final = 5.0
"""The delay at which even a first response is late. Connecting to a distant broker takes a few seconds."""
_CLOCK_SKEW_MS: Final = 5_000
"""How far the clock of a producer may differ from ours."""
_MAX_UNDATED_OFFSETS: Final = 10_000
"""How far to go back for a timestamp in the future, which can be anywhere in a large log."""


class TailBeginning:
    """The time at which a tail first tried to position its partitions."""

    def __init__(self) -> None:
        self._loop_time = asyncio.get_running_loop().time()
        self.lookup_ms = _now_ms() - _CLOCK_SKEW_MS
        """The timestamp from which records may have been written after the beginning."""

    def is_late(self, listed_at: float, *, has_failed: bool) -> bool:
        """Return whether an end offset that was listed at this loop time is too recent to be the start."""
        return listed_at - self._loop_time > (LATE_AFTER_FAILURE_S if has_failed else _LATE_AFTER_S)


def earlier_end(result: TimeResult, end: int | AdapterError) -> int | AdapterError:
    """Return where a log ended at the beginning according to a lookup by time, or an error that is worth a retry."""
    if isinstance(result, AdapterError) and result.is_retriable:
        return result
    if isinstance(end, AdapterError) or not isinstance(result, OffsetAndTimestamp):
        return end
    return min(end, max(result.offset, end - _MAX_UNDATED_OFFSETS) if is_future(result) else result.offset)


def is_future(result: TimeResult) -> bool:
    """Return whether a lookup found a timestamp in the future, which does not show when its record was written."""
    return isinstance(result, OffsetAndTimestamp) and result.timestamp_ms > _now_ms() + _CLOCK_SKEW_MS


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
