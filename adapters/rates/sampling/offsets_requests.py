"""Group partitions into ListOffsets requests by leader."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final, TypeVar

from ktui.adapters.client.requests.offsets.wire import MOST_PARTITIONS
from ktui.adapters.cluster.partitions import led_by
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import StepPace, Steps
from ktui.adapters.rates.sampling.offsets_line import Request

T = TypeVar("T")
_AT_ONCE: Final = 32
"""The number of entries processed between checks of the time slice."""


def requests_for(topics: Iterable[Topic]) -> Steps[dict[int, list[Request]]]:
    """Build ListOffsets requests of at most 5,000 partitions each, by leader, yielding to the event loop."""
    led = ((leader, topic.name, indexes) for topic in topics for leader, indexes in led_by(topic.table))
    found: dict[int, list[Request]] = {}
    for leader, entries in (yield from packed(led)):
        found.setdefault(leader, []).append(Request(tuple(entries)))
    return found


def packed(
    parts: Iterable[tuple[int, T, Sequence[int]]],
) -> Steps[list[tuple[int, list[tuple[T, Sequence[int]]]]]]:
    """Pack (leader, topic, indexes) entries into as few per-leader batches as possible, yielding to the event loop.

    Each batch has at most 5,000 partitions.
    """
    pace, full = StepPace(), list[tuple[int, list[tuple[T, Sequence[int]]]]]()
    open_ = defaultdict[int, list[tuple[T, Sequence[int]]]](list)
    room: dict[int, int] = {}
    for number, (leader, what, indexes) in enumerate(parts):
        left = room.get(leader, MOST_PARTITIONS)
        while len(indexes) > left:
            if left:
                open_[leader].append((what, indexes[:left]))
            full.append((leader, open_.pop(leader)))
            indexes, left = indexes[left:], MOST_PARTITIONS
        open_[leader].append((what, indexes))
        room[leader] = left - len(indexes)
        if not number % _AT_ONCE and pace.is_over():
            yield
            pace.restart()
    return [*full, *open_.items()]
