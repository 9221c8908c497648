"""Finds the brokers for which Kafka's list misleads: it omits some that run, and includes some that do not."""

from collections.abc import Iterable

from ktui.adapters.cluster.model import (
    HUNG,
    MISSING_LISTENER,
    NEVER_REACHED,
    Broker,
    BrokerState,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)


def brokers_without_listener(faults: Iterable[ReadFailure]) -> set[int | None]:
    """Return the brokers that are proven to be active, but to lack the listener that ktui uses."""
    return {fault.broker for fault in faults if fault.what == MISSING_LISTENER and fault.is_urgent}


def hung_brokers(faults: Iterable[ReadFailure]) -> dict[int | None, str]:
    """Return the brokers that accept connections but do not respond, each with the evidence."""
    return {fault.broker: fault.reason for fault in faults if fault.what == HUNG}


def never_reached_brokers(faults: Iterable[ReadFailure]) -> set[int | None]:
    """Return the active brokers whose name does not resolve or whose connections are closed, and always were."""
    return {fault.broker for fault in faults if fault.what == NEVER_REACHED}


def absent_brokers(brokers: Iterable[Broker], faults: Iterable[ReadFailure]) -> frozenset[int]:
    """Return the brokers that are missing from the cluster, and not only from one listener's view of it."""
    missing = frozenset(broker.id for broker in brokers if broker.state is BrokerState.MISSING)
    return missing - brokers_without_listener(faults)


def may_lead_unseen(snapshot: ClusterSnapshot, broker: int) -> bool:
    """Return whether a broker lacks ktui's listener, and Kafka withholds some leaders, as it does for such a broker."""
    return bool(snapshot.topics.health.not_loaded) and broker in brokers_without_listener(snapshot.faults)


def count_possible_brokers(snapshot: ClusterSnapshot) -> int:
    """Count the known brokers, and the quorum's nodes that may be brokers without ktui's listener or any replica."""
    nodes = set(snapshot.hosts)
    if (quorum := snapshot.quorum) is not None:
        is_combined = any(voter.id in nodes for voter in quorum.voters)
        nodes.update(each.id for each in (*quorum.observers, *(quorum.voters if is_combined else ())))
    return len(nodes)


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
