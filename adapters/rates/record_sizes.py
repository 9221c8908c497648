"""Estimate the mean on-disk record size of each topic from the growth of the leaders' logs.

Logs also shrink, because retention and DeleteRecords remove segments and compaction rewrites them. A decrease
is therefore ignored, unusually small growth needs confirmation, and the estimate is the median of several
samples.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping
from statistics import median
from typing import Final

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.topic_values import TopicValues
from ktui.adapters.rates.tracker import TopicRateTracker

SAMPLES: Final = 5
OUTLIER_RATIO: Final = 0.5
"""A sample below this fraction of the mean is accepted only if the next sample confirms it."""
TOPICS_PER_STEP: Final = 300

_LogPosition = tuple[int, float]
"""A partition's size in bytes and its end offset."""


class RecordSizes:
    """An estimator of the mean record size of each topic, in bytes."""

    def __init__(self) -> None:
        self._before: dict[int, dict[str, dict[int, _LogPosition]]] = {}
        self._samples: dict[str, deque[float]] = {}
        self._suspects: set[str] = set()
        self._means = TopicValues()

    def mean(self, topic: str) -> float | None:
        """Return a topic's mean record size in bytes, or None if it is not known yet."""
        return self._means.get(topic)

    def snapshot(self) -> Mapping[str, float]:
        """Return the mean record sizes of all topics, safe to read from another thread."""
        return self._means.snapshot()

    def observe(
        self,
        broker: int,
        sizes: Mapping[str, Mapping[int, int]],
        at: float,
        tracks: Iterable[TopicRateTracker],
    ) -> Steps[None]:
        """Update the estimates from a broker's replica sizes, yielding to the event loop.

        `at` is the `time.monotonic()` at which the sizes were read.
        """
        before = self._before.get(broker, {})
        now = dict[str, dict[int, _LogPosition]]()
        for number, track in enumerate(tracks, 1):
            topic_sizes = sizes.get(track.name)
            led = next((indexes for leader, indexes in track.groups if leader == broker), None)
            if topic_sizes is not None and led is not None:
                now[track.name] = _log_positions(track, led, topic_sizes, at)
                self._sample_growth(track.name, before.get(track.name, {}), now[track.name])
            if number % TOPICS_PER_STEP == 0:
                yield
        self._before[broker] = now

    def _sample_growth(
        self, name: str, before: Mapping[int, _LogPosition], now: Mapping[int, _LogPosition]
    ) -> None:
        """Add a record size sample from the partitions whose size and end offset both grew."""
        grown_bytes = 0
        records = 0.0
        for index, (size, offset) in now.items():
            previous = before.get(index)
            if previous is not None and size > previous[0] and offset - previous[1] >= 1:
                grown_bytes += size - previous[0]
                records += offset - previous[1]
        if records:
            self._add_sample(name, grown_bytes / records)

    def _add_sample(self, name: str, sample: float) -> None:
        """Add a sample and update the topic's median, skipping an unconfirmed low outlier."""
        mean = self._means.get(name)
        if mean is not None and sample < mean * OUTLIER_RATIO and name not in self._suspects:
            self._suspects.add(name)
            return
        samples = self._samples.setdefault(name, deque(maxlen=SAMPLES))
        if name in self._suspects:
            self._suspects.discard(name)
            if mean is not None and sample < mean * OUTLIER_RATIO:
                samples.clear()
        samples.append(sample)
        self._means.replace(name, median(samples))

    def forget(self, name: str) -> None:
        """Discard the samples and estimate of a deleted or recreated topic."""
        self._samples.pop(name, None)
        self._suspects.discard(name)
        self._means.drop(name)
        for positions in self._before.values():
            positions.pop(name, None)


def _log_positions(
    track: TopicRateTracker, led: Iterable[int], sizes: Mapping[int, int], at: float
) -> dict[int, _LogPosition]:
    """Return the size and end offset at time `at` of each partition in `led` for which both are known."""
    positions = ((index, sizes.get(index), track.offset_at(index, at)) for index in led)
    return {
        index: (size, offset) for index, size, offset in positions if size is not None and offset is not None
    }
