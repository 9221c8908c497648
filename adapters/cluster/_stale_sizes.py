"""Finds the sizes and disk figures that are out of date, because their broker has failed to report newer ones."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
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


def has_stale_size(topic: Topic | None, stale_brokers: Collection[int]) -> bool:
    """Return whether one of these brokers leads a partition, and so contributes to the topic's size."""
    if topic is None or not stale_brokers:
        return False
    return any(leader in stale_brokers for leader in column(topic.table, Column.LEADER))
