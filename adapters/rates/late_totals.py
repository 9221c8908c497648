"""Complete the totals of earlier ticks once the samples that they lacked have arrived."""

from collections.abc import Iterator, Mapping, Sequence
from math import nan
from typing import Final, NamedTuple

from ktui.adapters.rates.keys import CLUSTER, ClusterKey
from ktui.adapters.rates.tracker import TopicRateTracker

MAX_WAIT_S: Final = 10.0


class LatePartitions(NamedTuple):
    """The partitions of one topic and leader that a tick lacked."""

    track: TopicRateTracker
    indexes: Sequence[int]
    since: float
    """The time after which a sample would have counted."""
    is_new: bool
    """Whether the topic's rate had never been known."""

    def rate(self, tracks: Mapping[str, TopicRateTracker]) -> float | None:
        """Return their rate in that tick, None if it is still to come, or NaN if it cannot be measured any more."""
        track = self.track
        if tracks.get(track.name) is not track or max(self.indexes) >= len(track.rates):
            return 0.0  # The topic was deleted, which is why it did not respond.
        if min(track.stamps[index] for index in self.indexes) <= self.since:
            return None
        rate = sum(track.rates[index] for index in self.indexes)
        return None if rate != rate and self.is_new else rate


class LateTick:
    """The totals of one tick, with what the incomplete ones are waiting for."""

    def __init__(
        self, clock: float, sums: dict[int, float], waiting: dict[int, Sequence[LatePartitions]]
    ) -> None:
        """`sums` has the measured rate of each broker, or NaN if that can never be completed."""
        self.clock = clock
        self._sums = sums
        self._waiting = waiting

    def is_open(self, clock: float) -> bool:
        return bool(self._waiting) and clock - self.clock < MAX_WAIT_S

    def complete(
        self, tracks: Mapping[str, TopicRateTracker], brokers: Mapping[int, bool | None]
    ) -> Iterator[tuple[int | ClusterKey, float]]:
        """Add the samples that have arrived, and yield each total that is now complete."""
        for broker, parts in list(self._waiting.items()):
            rates = [part.rate(tracks) for part in parts]
            total = self._sums[broker] = self._sums[broker] + sum(filter(None, rates))
            self._waiting[broker] = [part for part, rate in zip(parts, rates, strict=True) if rate is None]
            if total != total or broker not in brokers:
                self._sums[broker] = nan
                del self._waiting[broker]
            elif brokers[broker] and not self._waiting[broker]:
                del self._waiting[broker]
                yield broker, total
        if not self._waiting and (total := sum(self._sums.values())) == total:
            yield CLUSTER, total
