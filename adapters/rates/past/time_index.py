"""The known offsets of one partition at past times."""

from array import array
from bisect import bisect_right
from math import inf

from ktui.adapters.client.types import OffsetAndTimestamp


class TimeIndex:
    """A cache of lookups by timestamp in a log that holds the offsets from `first` up to `end`.

    A lookup finds the first record at or after a time. That record is also the result for every time up to its own
    timestamp, so one lookup covers a whole silent period, and an idle partition needs no second one.
    """

    __slots__ = ("_idle_since", "_offsets", "_times", "_timestamps", "end", "first")

    def __init__(self, first: int, end: int) -> None:
        self.first = first
        self.end = end
        self._times = array("q")
        self._offsets = array("q")
        self._timestamps = array("q")
        self._idle_since = inf if end > first else -inf

    def __len__(self) -> int:
        return len(self._times)

    def with_range(self, first: int, end: int) -> TimeIndex:
        """Update and return the index, or return an empty one if the log was emptied, truncated or replaced."""
        if first < self.first or end < self.end or first >= end:
            return TimeIndex(first, end)
        if end > self.end:
            self._idle_since = inf
        self.first = first
        self.end = end
        return self

    def add(self, at_ms: int, found: OffsetAndTimestamp | None) -> None:
        """Store the result of a lookup, which is None only with evidence that no record is that recent.

        Records that arrived after `end` was read are left for the next range.
        """
        if found is None or found.offset >= self.end:
            self._idle_since = min(self._idle_since, at_ms)
            return
        position = bisect_right(self._times, at_ms)
        self._times.insert(position, at_ms)
        self._offsets.insert(position, found.offset)
        self._timestamps.insert(position, max(at_ms, found.timestamp_ms))

    def offset_at(self, at_ms: int) -> int | None:
        """Return the first offset at or after a time, `end` if there is none, or None if that takes a lookup."""
        if at_ms >= self._idle_since:
            return self.end
        position = bisect_right(self._times, at_ms) - 1
        return self._offsets[position] if position >= 0 and at_ms <= self._timestamps[position] else None

    def follows_deletion(self, offset: int) -> bool:
        """Return whether a lookup with this result might have found a deleted record instead."""
        return self.first > 0 and offset <= self.first

    def has_record_since(self, at_ms: int) -> bool:
        """Return whether a lookup has found a record with at least this timestamp."""
        return bool(self._timestamps) and self._timestamps[-1] >= at_ms
