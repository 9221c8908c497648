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

from ktui.adapters.rates.book import RatesStore
from ktui.adapters.rates.frames import Steps
from ktui.adapters.rates.track import Track

SAMPLES: Final = 5
SUSPICIOUS: Final = 0.5
"""A sample below this fraction of the mean is accepted only if the next sample confirms it."""
AT_ONCE: Final = 300

_Place = tuple[int, float]
"""A partition's size in bytes and its end offset."""


class RecordSizes:
    """An estimator of the mean record size of each topic, in bytes."""

    def __init__(self) -> None:
        self._before: dict[int, dict[str, dict[int, _Place]]] = {}
        self._samples: dict[str, deque[float]] = {}
        self._suspects: set[str] = set()
        self._means = RatesStore()

    def mean(self, topic: str) -> float | None:
        """Return a topic's mean record size in bytes, or None if it is not known yet."""
        return self._means.get(topic)

    def picture(self) -> Mapping[str, float]:
        """Return the mean record sizes of all topics, safe to read from another thread."""
        return self._means.picture()

    def observe(
        self, broker: int, sizes: Mapping[str, Mapping[int, int]], at: float, tracks: Iterable[Track]
    ) -> Steps:
        """Update the estimates from a broker's replica sizes, yielding to the event loop.

        `at` is the `time.monotonic()` at which the sizes were read.
        """
        before, now = self._before.get(broker, {}), dict[str, dict[int, _Place]]()
        for number, track in enumerate(tracks, 1):
            of_topic = sizes.get(track.name)
            led = next((indexes for leader, indexes in track.groups if leader == broker), None)
            if of_topic is not None and led is not None:
                now[track.name] = _places(track, led, of_topic, at)
                self._compare(track.name, before.get(track.name, {}), now[track.name])
            if number % AT_ONCE == 0:
                yield
        self._before[broker] = now

    def _compare(self, name: str, before: Mapping[int, _Place], now: Mapping[int, _Place]) -> None:
        """Add a record size sample from the partitions whose size and end offset both grew."""
        grown, records = 0, 0.0
        for index, (size, offset) in now.items():
            was = before.get(index)
            if was is not None and size > was[0] and offset - was[1] >= 1:
                grown += size - was[0]
                records += offset - was[1]
        if records:
            self._add(name, grown / records)

    def _add(self, name: str, sample: float) -> None:
        """Add a sample and update the topic's median, skipping an unconfirmed low outlier."""
        mean = self._means.get(name)
        if mean is not None and sample < mean * SUSPICIOUS and name not in self._suspects:
            self._suspects.add(name)
            return
        samples = self._samples.setdefault(name, deque(maxlen=SAMPLES))
        if name in self._suspects:
            self._suspects.discard(name)
            if mean is not None and sample < mean * SUSPICIOUS:
                samples.clear()
        samples.append(sample)
        self._means.replace(name, median(samples))

    def forget(self, name: str) -> None:
        """Discard the samples and estimate of a deleted or recreated topic."""
        self._samples.pop(name, None)
        self._suspects.discard(name)
        self._means.drop(name)
        for places in self._before.values():
            places.pop(name, None)


def _places(track: Track, led: Iterable[int], sizes: Mapping[int, int], at: float) -> dict[int, _Place]:
    """Return the size and end offset at time `at` of each partition in `led` for which both are known."""
    found = ((index, sizes.get(index), track.offset_at(index, at)) for index in led)
    return {index: (size, offset) for index, size, offset in found if size is not None and offset is not None}
