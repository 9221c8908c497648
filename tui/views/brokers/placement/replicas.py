"""Counts the replicas on each broker by their role in the placement map."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from enum import IntEnum
from typing import Final

from ktui.adapters.cluster.displaced_leaders import has_displaced_leader
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, Partition, column, partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import Steps
from ktui.tui.cells.partition_cells import BrokerStates, ReplicaState, replica_state

_PARTITIONS_PER_STEP: Final = 50


class Role(IntEnum):
    """What the map shows for a replica, in the order of a bar from left to right."""

    LEADER = 0
    DISPLACED_LEADER = 1
    """A leader that is not the preferred replica."""
    IN_SYNC = 2
    MOVING = 3
    UNKNOWN = 4
    OUT_OF_SYNC = 5
    DOWN = 6


type RolesByBroker = Mapping[int, Counter[Role]]

_ROLES: Final = {
    ReplicaState.DOWN: Role.DOWN,
    ReplicaState.SILENT: Role.UNKNOWN,
    ReplicaState.IN_SYNC: Role.IN_SYNC,
    ReplicaState.ADDING: Role.MOVING,
    ReplicaState.LAGGING: Role.OUT_OF_SYNC,
}


def partition_roles(topic: Topic, partition: Partition, states: BrokerStates) -> Iterator[tuple[int, Role]]:
    """Yield each broker of a partition with its role. The stopped replicas of a deleted topic have none."""
    if topic.is_deleting:
        return
    if not partition.is_loaded:
        yield from ((broker, Role.UNKNOWN) for broker in partition.replicas)
        return
    if not partition.replicas and partition.leader >= 0:  # Some compatible servers list only the leader.
        yield partition.leader, Role.LEADER
    for broker in partition.replicas:
        role = _ROLES[replica_state(partition, broker, states, topic)]
        if role is Role.IN_SYNC and broker == partition.leader:
            role = Role.DISPLACED_LEADER if has_displaced_leader(partition) else Role.LEADER
        yield broker, role


def count_topic(topic: Topic, states: BrokerStates) -> Steps[RolesByBroker]:
    """Incrementally count a topic's replicas. Partitions with the same placement are unpacked only once."""
    parts = (Column.LEADER, Column.REPLICAS, Column.ISR, Column.OFFLINE)
    moving = frozenset(topic.moving)
    alike: dict[object, list[int]] = defaultdict(list)
    for index, placement in enumerate(zip(*(column(topic.table, part) for part in parts), strict=True)):
        alike[index if index in moving else placement].append(index)
    counts: dict[int, Counter[Role]] = defaultdict(Counter)
    for position, indexes in enumerate(alike.values()):
        if not position % _PARTITIONS_PER_STEP:
            yield
        for broker, role in partition_roles(topic, partition_at(topic.table, indexes[0]), states):
            counts[broker][role] += len(indexes)
    return counts


def count_cluster(snapshot: ClusterSnapshot, states: BrokerStates) -> Steps[RolesByBroker]:
    """Incrementally count all replicas, from the totals that the broker table shows.

    Those totals do not distinguish displaced leaders, and count a failed log directory as out of sync.
    """
    adding: Counter[int] = Counter()
    for chunk in snapshot.topics.chunks:
        for topic in chunk.topics if chunk.health.moving else ():
            if topic.moving:
                roles = yield from count_topic(topic, states)
                adding.update({broker: count[Role.MOVING] for broker, count in roles.items()})
    counts: dict[int, Counter[Role]] = {}
    for broker, share in snapshot.shares.items():
        count = counts[broker] = Counter()
        is_down = states.is_down(broker)
        is_silent = broker in states.silent
        if is_silent or (is_down and broker not in states.stopping):
            count[Role.UNKNOWN if is_silent else Role.DOWN] = share.replicas
            continue
        count[Role.LEADER] = share.leaders
        count[Role.IN_SYNC] = max(0, share.in_sync - share.leaders)
        count[Role.MOVING] = adding[broker]
        absent = Role.UNKNOWN if snapshot.topics.health.not_loaded else Role.OUT_OF_SYNC
        count[Role.DOWN if is_down else absent] = share.replicas - share.in_sync - adding[broker]
    return counts
