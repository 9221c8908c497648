"""Retain five minutes of per-partition rates, only for topics that are visible or pinned."""

from array import array
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from math import inf, nan
from typing import Final

from ktui.adapters.rates.frames import RateFrame
from ktui.adapters.rates.tracker import TopicRateTracker

MAX_HISTORY_PARTITIONS: Final = 5_000
MAX_FRAMES: Final = 300
ARRAY_BYTES: Final = 80
"""The memory overhead of an array, excluding its values."""


class PartitionHistory:
    """The per-partition rate history of selected topics.

    A topic that exceeds the partition limit has a history only for its first partitions.
    """

    def __init__(self) -> None:
        self._frames: dict[str, deque[RateFrame]] = {}
        self._sizes: dict[str, int] = {}
        self.left_out = 0
        """The number of pinned partitions that exceed the limit."""

    def select_topics(self, pinned: Sequence[tuple[str, int]], seen: Sequence[tuple[str, int]] = ()) -> None:
        """Set the topics that have a history, and discard the history of all others.

        `pinned` and `seen` (visible) are (topic, partition count) pairs, most important first.
        """
        self.left_out = max(0, sum(count for _, count in pinned) - MAX_HISTORY_PARTITIONS)
        remaining = MAX_HISTORY_PARTITIONS
        sizes = dict[str, int]()
        for name, count in dict([*pinned, *seen]).items():
            if remaining <= 0:
                break
            sizes[name] = min(count, remaining)
            remaining -= sizes[name]
        self._frames = {name: self._frames.get(name) or deque(maxlen=MAX_FRAMES) for name in sizes}
        self._sizes = sizes

    def put(self, tracks: Mapping[str, TopicRateTracker], at: float, clock: float, since: float) -> None:
        """Append the latest rates of each selected topic. Partitions not sampled after `since` get no value."""
        for name, frames in self._frames.items():
            track = tracks.get(name)
            if track is not None:
                frames.append(RateFrame(at, clock, _fresh_rates(track, self._sizes[name], since)))

    def repeat(self, at: float, clock: float) -> None:
        """Append a copy of each topic's latest frame with a new timestamp."""
        for frames in self._frames.values():
            if frames:
                frames.append(RateFrame(at, clock, frames[-1].values))

    def snapshot(self) -> Mapping[str, tuple[RateFrame, ...]]:
        """Return the frames of each topic, oldest first."""
        return {name: tuple(frames) for name, frames in self._frames.items()}

    @property
    def bytes(self) -> int:
        """Return the approximate memory used by the history, in bytes."""
        return sum(
            len(frames) * (ARRAY_BYTES + self._sizes[name] * array("f").itemsize)
            for name, frames in self._frames.items()
        )


def _fresh_rates(track: TopicRateTracker, size: int, since: float) -> array[float]:
    """Return the rates of the first `size` partitions, with NaN for those leaderless or not sampled after `since`."""
    if since < track.sampled_at() and max(track.stamps, default=inf) < inf:
        return array("f", track.rates[:size])
    pairs: Iterable[tuple[float, float]] = zip(track.rates[:size], track.stamps[:size], strict=True)
    return array("f", [rate if since < stamp < inf else nan for rate, stamp in pairs])
