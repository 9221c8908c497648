"""Finds the sizes and disk figures that are unknown or out of date, because their broker has failed to report them."""

from collections.abc import Collection
from typing import Final

from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic

LOG_DIRS: Final = "log dirs"
"""The `what` of the failure reported when a broker does not describe its log directories."""


def brokers_with_stale_sizes(snapshot: ClusterSnapshot) -> frozenset[int]:
    """Return the brokers whose figures come from an earlier poll than the latest."""
    failed = (fault.broker for fault in snapshot.faults if fault.what == LOG_DIRS)
    return frozenset(
        broker for broker in failed if broker is not None and broker in snapshot.sizes.directories
    )


def total_replica_bytes(snapshot: ClusterSnapshot, broker: Broker) -> int | None:
    """Return the total size of a broker's replicas, or None if it is not up or has not reported their sizes."""
    if broker.state is not BrokerState.UP or broker.id not in snapshot.sizes.directories:
        return None
    is_empty = snapshot.knows_topics and broker.id not in snapshot.shares
    return snapshot.sizes.by_broker.get(broker.id, 0 if is_empty else None)


def has_stale_size(topic: Topic | None, stale_brokers: Collection[int]) -> bool:
    """Return whether one of these brokers leads a partition, and so contributes to the topic's size."""
    if topic is None or not stale_brokers:
        return False
    return any(leader in stale_brokers for leader in column(topic.table, Column.LEADER))
