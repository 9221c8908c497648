"""Measure the bytes that a topic's partitions receive from the sizes of their leaders' logs.

Logs also shrink, through retention, DeleteRecords and compaction, and two replicas differ in size. An interval with a
deletion or a new leader is therefore estimated from its record count and the partition's last record size.
"""

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf, nan
from typing import Final, NamedTuple

from ktui.adapters.rates.chance import are_apart
from ktui.adapters.rates.tracker import NEVER, TopicRateTracker

MIN_INTERVAL_S: Final = 5.0
"""Metadata changes trigger extra readings. One that comes sooner than this is too noisy, and is skipped."""
_STEADY_FACTOR: Final = 1.1
_SUSPECT_FACTOR: Final = 1.15
_MIN_SUSPECT_RECORDS: Final = 20
_SMALL_SEGMENT_INTERVALS: Final = 4
"""Segments that hold at most this many intervals' records may be deleted without shrinking the log."""
_FULL_SEGMENT_BYTES: Final = 50_000_000
"""The smallest common `segment.bytes`, that of Kafka Streams' repartition topics."""


class Growth(NamedTuple):
    """The byte rate of a partition from `since` to the latest reading, or NaN if it is unknown."""

    since: float
    per_s: float


class LogGrowth:
    """The latest reading of each partition of one topic, and what the partition received before it."""

    __slots__ = (
        "_brokers",
        "_is_estimated",
        "_is_steady",
        "_least_shrinkage",
        "_offsets",
        "_record_bytes",
        "_records_per_s",
        "_sizes",
        "rates",
        "read_at",
    )

    def __init__(self, partitions: int) -> None:
        self.read_at = array("d")
        self.rates = array("d")
        """The bytes per second in the last interval, or NaN."""
        self._is_estimated = bytearray()
        self._least_shrinkage = inf
        """The fewest bytes by which any of the logs has shrunk in an interval."""
        self._brokers = array("i")
        self._sizes = array("q")
        self._offsets = array("d")
        self._records_per_s = array("f")
        self._record_bytes = array("f")
        self._is_steady = bytearray()
        """Whether the last record size agreed with the one before it, if there was one."""
        self.grow(partitions)

    def grow(self, partitions: int) -> None:
        """Add unread partitions up to this count."""
        if (more := partitions - len(self.rates)) > 0:
            self.read_at.extend([NEVER] * more)
            for unknown in (self.rates, self._offsets, self._records_per_s, self._record_bytes):
                unknown.extend([nan] * more)
            for zeros in (self._is_estimated, self._brokers, self._sizes, self._is_steady):
                zeros.extend([0] * more)

    def record_bytes(self) -> float | None:
        """Return the mean size of the records in the last intervals, or None if there were none."""
        pairs = zip(self.rates, self._records_per_s, strict=True)
        known = [(rate, records) for rate, records in pairs if rate >= 0 and records >= 0]
        size = sum(rate for rate, _ in known)
        records = sum(records for _, records in known)
        return size / records if size and records else None

    def current(self, indexes: Sequence[int], overdue: float) -> list[tuple[float, bool]]:
        """Return the rates of these partitions, and whether each is estimated. One read before `overdue` is NaN."""
        total = sum(map(self.rates.__getitem__, indexes))
        if total == total and min(self.read_at) > overdue and not any(self._is_estimated):
            return [(total, False)]  # Most topics need no look at single partitions.
        return [
            (self.rates[index] if self.read_at[index] > overdue else nan, bool(self._is_estimated[index]))
            for index in indexes
        ]

    def observe(
        self,
        track: TopicRateTracker,
        broker: int,
        led: Iterable[int],
        sizes: Mapping[int, int],
        at: float,
        topic_record_bytes: float,
    ) -> Iterator[Growth]:
        """Record the sizes of the partitions that a broker leads, and yield what each has received.

        `topic_record_bytes` stands in for a partition whose own record size is unknown, and may be NaN.
        """
        for index in led:
            size = sizes.get(index)
            since = self.read_at[index]
            if size is None or at - since < MIN_INTERVAL_S:
                continue
            offset = track.offset_at(index, at)
            if offset is None and since != NEVER and self._brokers[index] != broker:
                continue  # Only the offsets can bridge a change of leader.
            offset = nan if offset is None else offset
            if since != NEVER:
                records = offset - self._offsets[index]
                grown = size - self._sizes[index] if self._brokers[index] == broker else nan
                if grown < 0:
                    self._least_shrinkage = min(self._least_shrinkage, -grown)
                if self._hides_deletion(track, index, grown, records):
                    # If the next interval agrees, the records have become smaller.
                    self._is_steady[index] = False
                    grown = nan
                self.rates[index] = self._received(index, grown, records, topic_record_bytes) / (at - since)
                self._records_per_s[index] = records / (at - since)
            self.read_at[index] = at
            self._brokers[index] = broker
            self._sizes[index] = size
            self._offsets[index] = offset
            yield Growth(since, self.rates[index])

    def _received(self, index: int, grown: float, records: float, topic_record_bytes: float) -> float:
        """Return the bytes that a partition received while its log grew by `grown`, or NaN if they are unknown."""
        last = self._record_bytes[index]
        self._is_estimated[index] = False
        if grown >= 0:
            if grown and records >= 1:
                self._is_steady[index] = last != last or not are_apart(last, grown / records, _STEADY_FACTOR)
                self._record_bytes[index] = grown / records
            return grown
        if -1 < records < 1:
            return 0.0
        self._is_estimated[index] = True
        return records * (last if last > 0 else topic_record_bytes) if records > 0 else nan

    def _hides_deletion(self, track: TopicRateTracker, index: int, grown: float, records: float) -> bool:
        """Return whether a log of evenly sized records grew too little, and a deletion could be the reason.

        A segment usually holds far more than one interval's records, so that its deletion shrinks the log.
        Small segments show in small shrinkages, or in a size that stays close to `retention.bytes`.
        """
        expected = records * self._record_bytes[index]
        limit = track.settings.retention_bytes
        from_limit = inf if limit is None or limit < 0 else abs(self._sizes[index] - limit)
        has_small_segments = min(self._least_shrinkage, from_limit) <= _SMALL_SEGMENT_INTERVALS * expected
        is_plausible = has_small_segments or expected - grown >= _FULL_SEGMENT_BYTES
        is_telling = bool(self._is_steady[index]) and records >= _MIN_SUSPECT_RECORDS
        return is_plausible and is_telling and 0 <= _SUSPECT_FACTOR * grown < expected
