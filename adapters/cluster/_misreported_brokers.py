"""Finds the brokers for which Kafka's list misleads: it omits some that run, and includes some that do not."""

from __future__ import annotations

from collections.abc import Iterable

from ktui.adapters.cluster.model import (
    MISSING_LISTENER,
    Broker,
    BrokerState,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)


def brokers_without_listener(faults: Iterable[ReadFailure]) -> set[int | None]:
    """Return the brokers that are proven to be active, but to lack the listener that ktui uses."""
    return {fault.broker for fault in faults if fault.what == MISSING_LISTENER and fault.is_urgent}


def absent_brokers(brokers: Iterable[Broker], faults: Iterable[ReadFailure]) -> frozenset[int]:
    """Return the brokers that are missing from the cluster, and not only from one listener's view of it."""
    missing = frozenset(broker.id for broker in brokers if broker.state is BrokerState.MISSING)
    return missing - brokers_without_listener(faults)


def possibly_fenced_brokers(snapshot: ClusterSnapshot) -> set[int]:
    """Return the brokers from which a migrating cluster has taken the partitions.

    A KRaft controller tells ZooKeeper-mode brokers of every registered broker, so they list fenced ones as active.
    """
    if snapshot.mode is not Mode.MIGRATING:
        return set()
    topics = snapshot.reported_topics or snapshot.topics
    return {
        broker
        for broker, share in topics.shares.items()
        if not share.leaders and (share.in_sync < share.replicas or topics.health.offline)
    }
