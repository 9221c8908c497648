"""Split a topic's smoothed rate among its partitions, so that brokers and topics add up to the same total."""

from array import array
from collections.abc import Sequence
from itertools import repeat
from operator import add, mul, sub

from ktui.adapters.rates.smoothing import SmoothedRate


class PartitionMeans:
    """The mean rate of each partition over exactly the samples that its topic's `SmoothedRate` averages."""

    __slots__ = ("_records", "values")

    def __init__(self) -> None:
        self._records = array("d")
        """The running totals of all partitions, with one row per sample."""
        self.values: Sequence[float] = ()
        """The means by partition index. It is empty while the topic's rate is zero or unknown."""

    def add(self, rates: Sequence[float], seconds: float, topic: SmoothedRate) -> None:
        """Add the partitions' rates in the sample that was just added to `topic`."""
        records = self._records
        if not topic.value:
            del records[:]
            self.values = ()
            return
        width = len(rates)
        if len(self.values) != width:
            records = self._records = self._widened(width)
        if seconds > 0:
            received = map(mul, rates, repeat(seconds))
            records.fromlist(list(map(add, records[-width:], received, strict=True)))
        samples, window_s = topic.window
        del records[: -width * (samples + 1)]
        in_window = map(sub, records[-width:], records[:width], strict=True)
        self.values = list(map(mul, in_window, repeat(1 / window_s)))

    def _widened(self, width: int) -> array[float]:
        """Return the totals with zeros for new partitions. Fewer partitions mean that the topic was recreated."""
        known = len(self.values)
        if not 0 < known < width:
            return array("d", [0.0]) * width
        widened = array("d")
        for start in range(0, len(self._records), known):
            widened.extend([*self._records[start : start + known], *[0.0] * (width - known)])
        return widened
