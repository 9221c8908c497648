"""Group partitions into ListOffsets requests by leader."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final

from ktui.adapters.client.requests.offsets.wire import MAX_PARTITIONS_PER_REQUEST
from ktui.adapters.cluster.partitions import partitions_by_leader
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.rates.sampling.offsets_channel import LeaderOffsetsRequest

_CLOCK_CHECK_INTERVAL: Final = 32
"""The number of entries processed between checks of the time slice."""


def build_offset_requests(topics: Iterable[Topic]) -> Steps[dict[int, list[LeaderOffsetsRequest]]]:
    """Build ListOffsets requests of at most 5,000 partitions each, by leader, yielding to the event loop."""
    led = (
        (leader, topic.name, indexes)
        for topic in topics
        for leader, indexes in partitions_by_leader(topic.table)
    )
    requests: dict[int, list[LeaderOffsetsRequest]] = {}
    for leader, entries in (yield from batch_by_leader(led)):
        requests.setdefault(leader, []).append(LeaderOffsetsRequest(tuple(entries)))
    return requests


def batch_by_leader[T](
    parts: Iterable[tuple[int, T, Sequence[int]]],
) -> Steps[list[tuple[int, list[tuple[T, Sequence[int]]]]]]:
    """Pack (leader, topic, indexes) entries into as few per-leader batches as possible, yielding to the event loop.

    Each batch has at most 5,000 partitions.
    """
    pace = StepTimer()
    full = list[tuple[int, list[tuple[T, Sequence[int]]]]]()
    partial = defaultdict[int, list[tuple[T, Sequence[int]]]](list)
    capacity: dict[int, int] = {}
    for number, (leader, topic, indexes) in enumerate(parts):
        remaining = capacity.get(leader, MAX_PARTITIONS_PER_REQUEST)
        while len(indexes) > remaining:
            if remaining:
                partial[leader].append((topic, indexes[:remaining]))
            full.append((leader, partial.pop(leader)))
            indexes = indexes[remaining:]
            remaining = MAX_PARTITIONS_PER_REQUEST
        partial[leader].append((topic, indexes))
        capacity[leader] = remaining - len(indexes)
        if not number % _CLOCK_CHECK_INTERVAL and pace.is_over():
            yield
            pace.restart()
    return [*full, *partial.items()]
