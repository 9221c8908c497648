"""Finds what blocks the deletion of a topic in ZooKeeper mode.

In Kafka's `TopicDeletionManager`, a deletion waits while a replica is on a broker that is down or a partition
is being reassigned. It then resumes automatically.
"""

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.frozen import frozen


@frozen
class DeletionBlockers:
    """The conditions that block a topic's deletion. It is falsy if there are none and the controller can proceed."""

    brokers: tuple[int, ...] = ()
    """The brokers that hold replicas of the topic and are not up."""
    moving: tuple[int, ...] = ()
    """The partitions that are being reassigned."""
    has_no_controller: bool = False

    def __bool__(self) -> bool:
        return bool(self.brokers or self.moving or self.has_no_controller)


def find_deletion_blockers(topic: Topic, snapshot: ClusterSnapshot) -> DeletionBlockers:
    """Return the conditions that block the deletion of a topic that is marked for deletion."""
    down: tuple[int, ...] = ()
    if snapshot.brokers_loaded:
        up = {broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP}
        sets = set(column(topic.table, Column.REPLICAS))
        down = tuple(sorted({broker for number in sets for broker in lookup_replicas(number)} - up))
    return DeletionBlockers(down, tuple(topic.moving), snapshot.has_no_controller)
