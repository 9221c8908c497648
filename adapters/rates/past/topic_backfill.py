"""The backfill of a cluster that is too large to read whole: a few topics at a time, the busiest visible ones first."""

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.past.history import TrafficQuery
from ktui.adapters.rates.past.leader_search import COARSE_LOOKUPS, LARGE_BATCHES_FROM_PER_S
from ktui.adapters.rates.past.model import BACKFILL_MS, step_boundaries

type LiveRate = Callable[[str], float | None]
_STEP_MS: Final = 15_000
_PARTITIONS_PER_QUERY: Final = 60
"""If a broker's time runs out during a query, all its topics are too coarse to draw, so queries are small."""
_MARGIN: Final = 1.05
"""A search keeps some of its lookups for checking timestamps."""


def backfill_boundaries(now_ms: int) -> tuple[int, ...]:
    return step_boundaries(now_ms - now_ms % 60_000 - BACKFILL_MS, now_ms, _STEP_MS)


def next_topics(
    wanted: Iterable[Topic], per_s: LiveRate, lookups: int, *, is_half_spent: bool = False
) -> list[Topic]:
    """Return the topics for one query: the busiest of `wanted` that the lookups are enough for.

    A topic that may have large batches is read alone, and can use up a broker's time. It therefore waits until
    the others are read or half of the budget is spent.
    """

    def rank(topic: Topic) -> tuple[bool, float]:
        return is_costly(topic) and not is_half_spent, -(per_s(topic.name) or 0.0)

    def is_costly(topic: Topic) -> bool:
        return (per_s(topic.name) or 0.0) > LARGE_BATCHES_FROM_PER_S * topic.partition_count

    chosen: list[Topic] = []
    partitions = 0
    for topic in sorted(wanted, key=rank):
        is_full = partitions + topic.partition_count > _PARTITIONS_PER_QUERY
        if chosen and (is_full or is_costly(topic) or is_costly(chosen[0])):
            break
        is_drawable = not (topic.settings.is_compacted or topic.settings.is_tiered)
        if is_drawable and _MARGIN * COARSE_LOOKUPS * (partitions + topic.partition_count) <= lookups:
            chosen.append(topic)
            partitions += topic.partition_count
    return chosen


def topics_query(topics: Sequence[Topic], now_ms: int) -> TrafficQuery:
    """Return the automatic query for some topics. It has no totals, because those need all topics."""
    series: dict[RateKey, list[TopicPartition]] = {
        topic.name: [(topic.name, index) for index in range(topic.partition_count)] for topic in topics
    }
    return TrafficQuery(
        topics,
        series,
        backfill_boundaries(now_ms),
        is_automatic=True,
        is_for_sparklines=True,
        stops_when_drawable=True,
    )
