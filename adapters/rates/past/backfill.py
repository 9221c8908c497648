"""The query that fills in the charts and sparklines of a small cluster when a console opens."""

from collections import defaultdict
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.adapters.rates.keys import CLUSTER, RateKey
from ktui.adapters.rates.past.history import AUTOMATIC_LOOKUPS, TrafficQuery
from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.past.topic_backfill import LiveRate, backfill_boundaries, next_topics

_MAX_PARTITION_SERIES: Final = 500
"""With more partitions, their own series would cost much memory for sparklines that last a few minutes."""


def backfill_query(snapshot: ClusterSnapshot, now_ms: int, per_s: LiveRate = lambda _: None) -> TrafficQuery:
    """Return the automatic query for the last minutes. A broker's series has the partitions that it leads now."""
    series: defaultdict[RateKey, list[TopicPartition]] = defaultdict(list)
    for topic in snapshot.topics:
        is_internal = topic.name in KAFKA_TOPICS
        for index, leader in enumerate(column(topic.table, Column.LEADER)):
            partition = topic.name, index
            totals: list[RateKey] = (
                [CLUSTER] if is_internal else [CLUSTER, APPLICATIONS, (APPLICATIONS, leader)]
            )
            for key in (topic.name, leader, *totals):
                series[key].append(partition)
            if snapshot.topics.partition_count <= _MAX_PARTITION_SERIES:
                series[partition].append(partition)
    busiest = next_topics((topic for topic in snapshot.topics if per_s(topic.name)), per_s, AUTOMATIC_LOOKUPS)
    return TrafficQuery(
        tuple(snapshot.topics),
        dict(series),
        backfill_boundaries(now_ms),
        is_automatic=True,
        is_for_sparklines=True,
        skipped_brokers={
            broker.id
            for broker in snapshot.brokers
            if broker.state is not BrokerState.UP or broker.silent_since is not None
        },
        first_topics={topic.name for topic in busiest},
        starts_ms={
            key: start_ms
            for broker, start_ms in _broker_starts_ms(snapshot, now_ms).items()
            for key in (broker, (APPLICATIONS, broker))
        },
    )


def _broker_starts_ms(snapshot: ClusterSnapshot, now_ms: int) -> dict[int, int]:
    """Return the time since which each broker is known to be up, which is the present if nothing tells.

    A broker whose partitions have never changed their leader needs no such time: all their traffic was its own.
    """
    elected = {
        leader
        for topic in snapshot.topics
        for leader, epoch in zip(
            column(topic.table, Column.LEADER), column(topic.table, Column.LEADER_EPOCH), strict=True
        )
        if epoch != 0
    }
    return {
        broker.id: round(
            1000 * max(filter(None, (broker.registered_at, broker.since)), default=now_ms / 1000)
        )
        for broker in snapshot.brokers
        if broker.id in elected
    }
