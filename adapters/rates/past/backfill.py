"""The query that fills in the charts and sparklines of a small cluster when a console opens."""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.adapters.rates.keys import CLUSTER, RateKey
from ktui.adapters.rates.past.history import TrafficQuery
from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.past.topic_backfill import backfill_boundaries

_MAX_PARTITION_SERIES: Final = 500
"""With more partitions, their own series would cost much memory for sparklines that last a few minutes."""


def backfill_query(snapshot: ClusterSnapshot, now_ms: int) -> TrafficQuery:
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
    )
