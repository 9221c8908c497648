"""Where partitions begin and end, and when their offsets were written as far as that was watched."""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Collection, Iterable, Mapping
from itertools import filterfalse
from math import inf
from typing import Any, Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import StepPace, Steps, portions

WATCHED_S: Final = 600.0


class Written(NamedTuple):
    """By `time.monotonic()`."""

    at: float
    doubt_s: float
    """How long the end was not looked at meanwhile."""


class EndTimes:
    """The ends of one partition in the last ten minutes, each with the last moment at which it was the end."""

    __slots__ = ("_ats", "_ends")

    def __init__(self) -> None:
        self._ends = array("q")
        self._ats = array("d")

    def add(self, end: int, at: float) -> None:
        ends, ats = self._ends, self._ats
        if ends and end == ends[-1]:
            ats[-1] = max(at, ats[-1])
            return
        if ends and end < ends[-1]:
            # Another topic of that name.
            del ends[:], ats[:]
        ends.append(end)
        ats.append(at)
        while len(ats) > 2 and at - ats[1] > WATCHED_S:
            del ends[0], ats[0]

    def written(self, offset: int) -> Written | None:
        """None: before the end was watched, or not yet."""
        after = bisect_right(self._ends, offset)
        if not 0 < after < len(self._ends):
            return None
        (first, last), (since, until) = self._ends[after - 1 : after + 1], self._ats[after - 1 : after + 1]
        return Written(since + (offset - first) / (last - first) * (until - since), until - since)

    def seen_at(self, offset: int) -> float:
        """Return a time at which the offset already existed, or infinity."""
        after = bisect_right(self._ends, offset)
        return self._ats[after] if after < len(self._ats) else inf


class Ranges:
    """Of all partitions that were asked for. A start that is not asked for again stays: it only grows."""

    def __init__(self) -> None:
        self.ends: dict[TopicPartition, int] = {}
        self.starts: dict[TopicPartition, int] = {}
        self._times: dict[TopicPartition, EndTimes] = {}

    def take(
        self,
        ends: Mapping[TopicPartition, tuple[int, float]],
        starts: Mapping[TopicPartition, int],
        asked: Iterable[TopicPartition],
    ) -> Steps[None]:
        """What was asked for and is absent is unknown now."""
        for some in portions(asked):
            for key in filterfalse(ends.__contains__, some):
                self.ends.pop(key, None)
            yield
        pace = StepPace()
        for key, (end, at) in ends.items():
            if self.starts.get(key, 0) > end:
                del self.starts[key]  # Another topic of that name.
            self.ends[key] = end
            self._times.setdefault(key, EndTimes()).add(end, at)
            if pace.is_over():
                yield
                pace.restart()
        for told in portions(starts.items()):
            self.starts.update(told)
            yield

    @property
    def count(self) -> int:
        """Partitions of which anything is known."""
        return max(len(self.ends), len(self.starts), len(self._times))

    def keep(self, keys: Collection[TopicPartition]) -> Steps[None]:
        """Forget all others."""
        tables: tuple[dict[TopicPartition, Any], ...] = (self.ends, self.starts, self._times)
        for table in tables:
            yield from keep_only(table, keys)

    def forget_times(self) -> None:
        """When they ended where."""
        self._times.clear()

    def written(self, key: TopicPartition, offset: int) -> Written | None:
        """When the record there was written, if its partition was watched then."""
        times = self._times.get(key)
        return None if times is None else times.written(offset)

    def seen_at(self, key: TopicPartition, offset: int) -> float:
        """Return a time at which the record there already existed, or infinity."""
        times = self._times.get(key)
        return inf if times is None else times.seen_at(offset)


def keep_only(table: dict[TopicPartition, Any], keys: Collection[TopicPartition]) -> Steps[None]:
    for some in portions(list(table)):
        for key in filterfalse(keys.__contains__, some):
            del table[key]
        yield
