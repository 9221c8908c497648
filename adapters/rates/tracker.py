"""Track the end offsets of one topic's partitions, and the rates between consecutive samples."""

from array import array
from collections.abc import Sequence
from math import inf, nan
from typing import Final

from ktui.adapters.cluster.partitions import Column, column, partitions_by_leader
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.rates.last_offsets import LastEndOffsets
from ktui.adapters.rates.partition_means import PartitionMeans
from ktui.adapters.rates.smoothing import SmoothedRate

UNKNOWN: Final = -1
NEVER: Final = -inf
ENTRY_BYTES: Final = 44
TOPIC_BYTES: Final = 6

type LeaderPartitions = tuple[int, tuple[int, ...]]
"""A leader's broker ID and the indexes of the partitions that it leads."""


class TopicRateTracker:
    """The end offsets and message rates of the partitions of one sampled topic.

    Times are `time.monotonic()` values, and an unknown rate is NaN. A partition without a leader cannot be
    written to, so its rate is zero and no sample is expected.
    """

    __slots__ = (
        "_epochs",
        "_leaders",
        "_offsets",
        "cost_bytes",
        "covers_from",
        "gap_from",
        "groups",
        "has_value",
        "id",
        "idle_since",
        "means",
        "missed",
        "moved_at",
        "name",
        "rates",
        "settings",
        "shown",
        "stamps",
        "table",
        "unchanged_since",
    )  # fmt: skip

    def __init__(self, topic: Topic) -> None:
        self.name = topic.name
        self.id: bytes | None = topic.id
        self.table = b""
        self._leaders: list[int] = []
        self._offsets = array("q")
        """The end offset of each partition, or a negative number if it is unknown. See `_retire_offset`."""
        self._epochs = array("i")
        self.rates = array("d")
        """The records per second of each partition, measured between its last two samples."""
        self.stamps = array("d")
        """The time of each partition's last sample: `NEVER` before the first sample, or +inf if it has no leader."""
        self.groups: tuple[LeaderPartitions, ...] = ()
        self.cost_bytes = 0
        """The approximate network cost of one sample, for request and response together."""
        self.moved_at = NEVER
        """The time of the last sample in which any end offset increased."""
        self.unchanged_since = NEVER
        """The time of the last sample in which any end offset was new or different, also across failed samples."""
        self.gap_from: float | None = None
        """The start of the first missed tick that no complete sample has followed yet."""
        self.shown = SmoothedRate()
        self.means = PartitionMeans()
        self.idle_since: float | None = None
        """The monotonic time of the first sample without traffic, or None if the topic is active or unmeasured."""
        self.has_value = False
        """Whether the topic's rate has ever been known."""
        self.covers_from: float | None = None
        """The start of the period that the next rate covers, or None after a failed sample, when it covers only
        its own tick.
        """
        self.settings = topic.settings
        self.missed = 0
        """The number of consecutive ticks in which a due sample was missing."""
        self.update_metadata(topic)

    def update_metadata(self, topic: Topic) -> bool:
        """Apply the topic's current metadata, and return whether the offset requests must be rebuilt."""
        self.settings = topic.settings
        if topic.table is self.table and topic.id == self.id:
            return False
        leaders = column(topic.table, Column.LEADER).tolist()
        is_recreated = topic.id != self.id and None not in (topic.id, self.id)
        if is_recreated or len(leaders) < len(self._leaders):
            self._reset()
        self.id = topic.id or self.id
        self.table = topic.table
        if leaders == self._leaders:
            return is_recreated
        self._grow(len(leaders))
        for index, leader in enumerate(leaders):
            self._set_has_leader(index, leader >= 0)
        self._leaders = leaders
        self.groups = partitions_by_leader(topic.table)
        self.cost_bytes = ENTRY_BYTES * len(leaders) + len(self.groups) * (TOPIC_BYTES + 2 * len(self.name))
        return True

    def _reset(self) -> None:
        """Discard all samples, because the topic was recreated."""
        self._leaders = []
        for values in (self._offsets, self._epochs, self.rates, self.stamps):
            del values[:]
        self.covers_from = None
        self.has_value = False
        self.shown.reset()
        self.means = PartitionMeans()

    def _grow(self, count: int) -> None:
        """Extend the per-partition arrays to `count` partitions with unknown values."""
        more = count - len(self._offsets)
        self._offsets.extend([UNKNOWN] * more)
        self._epochs.extend([UNKNOWN] * more)
        self.rates.extend([nan] * more)
        self.stamps.extend([NEVER] * more)

    def _set_has_leader(self, index: int, has_leader: bool) -> None:
        """Update a partition's sampling state when it loses or regains a leader."""
        if not has_leader:
            self._retire_offset(index)
            self.rates[index] = 0.0
            self.stamps[index] = inf
        elif self.stamps[index] == inf:
            # The retired offset stays until a sample replaces it, because stale metadata can name a dead leader.
            self.rates[index] = nan
            self.stamps[index] = NEVER

    def _retire_offset(self, index: int) -> None:
        """Stop measuring rates against a partition's offset, but keep the offset for `last_end_offsets`.

        It is stored as a number below `UNKNOWN`, so that an outage costs no memory.
        """
        if self._offsets[index] >= 0:
            self._offsets[index] = UNKNOWN - 1 - self._offsets[index]

    def last_end_offsets(self) -> LastEndOffsets:
        """Return the last sampled end offset of each partition, including the partitions that are offline."""
        samples = {
            index: (stored if stored >= 0 else UNKNOWN - 1 - stored, self._epochs[index])
            for index, stored in enumerate(self._offsets)
            if stored != UNKNOWN
        }
        return LastEndOffsets(self.id, samples)

    @property
    def has_offline_partition(self) -> bool:
        return inf in self.stamps

    def record_offsets(self, indexes: Sequence[int], offsets: Sequence[int], at: float) -> None:
        """Record end offsets sampled at time `at`, and compute the partitions' rates.

        A decreased offset makes the rate unknown, because the log was truncated or replaced. An unchanged
        offset means zero, even after failed samples.
        """
        known = self._offsets
        rates = self.rates
        stamps = self.stamps
        for index, offset in zip(indexes, offsets, strict=True):
            before = known[index]
            if before == offset or (before < UNKNOWN and UNKNOWN - 1 - before == offset):
                rates[index] = 0.0
            elif before < 0 or offset < before:
                rates[index] = nan
                self.unchanged_since = at
            else:
                elapsed = at - stamps[index]
                rates[index] = (offset - before) / elapsed if elapsed > 0 else nan
                self.moved_at = self.unchanged_since = at
            known[index] = offset
            stamps[index] = at

    def record_unchanged(self, indexes: Sequence[int], at: float) -> None:
        """Record that the end offsets of these partitions were unchanged at time `at`."""
        for index in indexes:
            if self.stamps[index] != inf:
                self.rates[index] = 0.0
                self.stamps[index] = at

    def skip_idle_samples(self, clock: float, samples: int) -> None:
        """Account for `samples` ticks up to `clock` in which this tracker was not updated because there was no
        traffic.
        """
        if self.covers_from is not None:
            self.covers_from = clock

    def record_epochs(self, indexes: Sequence[int], epochs: Sequence[int]) -> None:
        """Record leader epochs. A decreased epoch means that the topic was recreated, and invalidates the offset."""
        for index, epoch in zip(indexes, epochs, strict=True):
            if 0 <= epoch < self._epochs[index]:
                self._offsets[index] = UNKNOWN
            if epoch >= 0:
                self._epochs[index] = epoch

    def set_baseline(self, index: int, offset: int, at: float) -> None:
        """Set an earlier sample of a partition, against which the next sample is measured."""
        self._offsets[index] = offset
        self.stamps[index] = at
        self.unchanged_since = max(self.unchanged_since, at)

    def fail(self, indexes: Sequence[int]) -> None:
        """Mark these partitions as not sampled. Records written in the meantime count towards no rate."""
        for index in indexes:
            if index < len(self._offsets) and self.stamps[index] != inf:
                self._retire_offset(index)
                self.rates[index] = nan
        self.covers_from = None

    def rate(self) -> float:
        """Return the topic's total message rate, or NaN if the rate of any partition is unknown."""
        return sum(self.rates) if self.groups else nan

    def smooth(self, rate: float, seconds: float) -> None:
        """Add the topic's complete `rate` to its displayed rate."""
        was_busy = self.shown.value
        if self.shown.add(rate, seconds) or was_busy:
            self.means.add(self.rates, seconds, self.shown)

    def smooth_lower_bound(self, since: float, seconds: float) -> None:
        """Add the rate of the partitions that were measured after `since` to the displayed rate."""
        self.shown.add_lower_bound(self.measured_rate(since), seconds)
        pairs = zip(self.rates, self.stamps, strict=True)
        measured = [rate if since < stamp and rate == rate else 0.0 for rate, stamp in pairs]
        self.means.add(measured, seconds, self.shown)

    def may_have_records_after(self, clock: float) -> bool:
        """Return whether an end offset has moved since a monotonic time, or could not be sampled."""
        return self.moved_at > clock or (self.has_value and self.missed > 0)

    def measured_rate(self, since: float) -> float:
        """Return the total rate of the partitions that were measured after `since`, or NaN if there are none."""
        pairs = zip(self.rates, self.stamps, strict=True)
        measured = [rate for rate, stamp in pairs if since < stamp < inf and rate == rate]
        return sum(measured) if measured else nan

    def sampled_at(self) -> float:
        """Return the time of the last sample of the least recently sampled partition."""
        return min(self.stamps, default=NEVER)

    def offset_at(self, index: int, at: float) -> float | None:
        """Estimate a partition's end offset shortly after its last sample from its rate, or return None if unknown."""
        if index >= len(self._offsets) or self._offsets[index] < 0:
            return None
        rate = self.rates[index]
        elapsed_s = min(max(at - self.stamps[index], 0.0), 5.0)
        return self._offsets[index] + (rate * elapsed_s if rate == rate else 0.0)
