"""What a plan requires of the brokers. The planner refuses with these reasons, and advice checks them first."""

from collections.abc import Iterable, Sequence

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.partitions.brokers import can_receive, is_measured
from ktui.adapters.partitions.model import BrokerLayout, Replicas


def polled_brokers(snapshot: ClusterSnapshot) -> tuple[BrokerLayout, ...]:
    """Return the brokers as the planner would see them, with the log directories of the last poll."""
    sizes = snapshot.sizes
    return tuple(
        BrokerLayout(
            broker.id,
            broker.rack,
            broker.state is BrokerState.UP,
            sizes.directories.get(broker.id, ()),
            sizes.by_broker.get(broker.id, 0) if broker.id in sizes.directories else None,
        )
        for broker in snapshot.brokers
    )


def missing_racks(brokers: Iterable[BrokerLayout]) -> list[int]:
    """Return the brokers that prevent a balance, because they have no rack while others have one."""
    measured = list(filter(is_measured, brokers))
    rackless = [broker.id for broker in measured if broker.rack is None]
    return rackless if len(rackless) < len(measured) else []


def factor_objection(
    brokers: Sequence[BrokerLayout], factor: int, assignments: Iterable[tuple[TopicPartition, Replicas]]
) -> str | None:
    """Return why there are too few brokers to give these partitions a replication factor, or None."""
    up = sum(broker.is_up for broker in brokers)
    if not 1 <= factor <= up:
        return f"Replication factor {factor} must be between 1 and the number of brokers that are up ({up})."
    receivers = {broker.id for broker in brokers if can_receive(broker)}
    if factor <= len(receivers):
        return None
    # A cordoned broker keeps the replicas that it has.
    short = (key for key, replicas in assignments if len(receivers.union(replicas)) < factor)
    return next(map(no_receiver_message, short), None)


def can_reach_factor(brokers: Sequence[BrokerLayout], factor: int, topic: Topic | None) -> bool:
    """Return whether the planner has enough brokers for a topic's new replication factor."""
    name, sets = ("", ()) if topic is None else (topic.name, column(topic.table, Column.REPLICAS))
    assignments = (((name, index), lookup_replicas(each)) for index, each in enumerate(sets))
    return factor_objection(brokers, factor, assignments) is None


def no_receiver_message(partition: TopicPartition) -> str:
    topic, index = partition
    return (
        f"No broker is available for another replica of {topic}-{index}: the log directories of the "
        "remaining brokers are cordoned or offline. Uncordon a broker, or add one."
    )
