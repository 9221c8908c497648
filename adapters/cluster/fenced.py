"""Finds the brokers that are down, but on which a KRaft controller still places new replicas."""

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode


def fenced_brokers(snapshot: ClusterSnapshot) -> set[int]:
    """Return the IDs of the KRaft brokers that are not up, except those known to be unregistered."""
    if snapshot.mode is not Mode.KRAFT:
        return set()
    return {
        broker.id
        for broker in snapshot.brokers
        if broker.state is not BrokerState.UP and not broker.is_unregistered
    }
