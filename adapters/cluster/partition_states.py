"""Decides the state that is reported for each partition and topic, and the totals for the whole cluster.

Screens, commands and metrics only format these results. A state is the partition's class (`health.py`), unless
the topic is being deleted, the partition is stalled (`problems/stalls.py`) or there is something to note.
"""

from collections.abc import Iterator
from dataclasses import replace
from enum import StrEnum
from typing import NamedTuple

from ktui.adapters.cluster.health import PartitionClass, PartitionHealth, is_isr_short
from ktui.adapters.cluster.misreported_brokers import absent_brokers, brokers_without_listener
from ktui.adapters.cluster.model import REASSIGNMENTS, ClusterSnapshot
from ktui.adapters.cluster.partitions import NO_LEADER, Column, Partition, column, partitions
from ktui.adapters.cluster.problems.node_states import NodeCondition, brokers_in
from ktui.adapters.cluster.problems.replica_deficits import UNWRITABLE_CLASSES
from ktui.adapters.cluster.problems.stalls import Stalls, count_stalled
from ktui.adapters.cluster.topics import Topic, table_to_classify


class State(StrEnum):
    """The state of a partition, or of a topic's worst partitions. The values appear in JSON output."""

    DELETING = "deleting"
    OFFLINE = "offline"
    UNDER_MIN_ISR = "under-min-isr"
    STALLED = "stalled"
    """Writes wait for a silent or dead broker that no controller can take out of the ISR."""
    NOT_RESPONDING = "not-responding"
    """A broker in the ISR is silent. Either a controller will soon remove it, or only ktui is cut off."""
    AT_MIN_ISR = "at-min-isr"
    UNDER_REPLICATED = "under-replicated"
    NOT_LOADED = "not-loaded"
    ISR_UNKNOWN = "isr-unknown"
    REASSIGNING = "reassigning"
    OK = "ok"


class TopicSummary(NamedTuple):
    """A topic's worst state, and the number of its partitions in that state."""

    state: State
    partitions: int


def partition_state(topic: Topic, partition: Partition, stalls: Stalls | None) -> State:
    """Return the state of one of the topic's partitions."""
    if topic.is_deleting:
        return State.DELETING
    if not partition.is_loaded:
        return State.NOT_LOADED
    which = topic.class_of(partition)
    for each in () if which in UNWRITABLE_CLASSES else certain_first(stalls):
        if each.includes(topic.name, partition.index):
            return stalled_state(each)
    if which is not PartitionClass.OK:
        return State(which.value)
    if not partition.replicas:
        return State.ISR_UNKNOWN
    return State.REASSIGNING if partition.index in topic.moving else State.OK


def states_of(topic: Topic, partition: Partition, stalls: Stalls | None) -> list[State]:
    """Return the states that a filter finds a partition by: its own, then the milder ones that this state hides."""
    also = {
        State.UNDER_REPLICATED: is_under_replicated(topic, partition),
        State.REASSIGNING: partition.index in topic.moving,
    }
    return [partition_state(topic, partition, stalls), *filter(also.get, also)]


def certain_first(stalls: Stalls | None) -> tuple[Stalls, ...]:
    """Return the stalls, followed by those that unreachable brokers may be causing."""
    if stalls is None:
        return ()
    return (stalls,) if stalls.possible is None else (stalls, stalls.possible)


def are_all_ok(snapshot: ClusterSnapshot) -> bool:
    """Return whether no partition is unhealthy, stalled, still loading, or being reassigned or deleted."""
    health = snapshot.topics.health
    return health.worst is PartitionClass.OK and not (
        health.moving or health.not_loaded or snapshot.topics.deleting or Stalls.from_snapshot(snapshot)
    )


def described_partitions(topic: Topic, snapshot: ClusterSnapshot) -> Iterator[Partition]:
    """Yield a topic's partitions, with the replicas on missing brokers offline even if no controller says so."""
    missing = absent_brokers(snapshot.brokers, snapshot.faults)
    unlisted = brokers_without_listener(snapshot.faults)
    misreported = unlisted | missing
    for row in partitions(topic.table):
        if row.offline is None or misreported.isdisjoint(row.replicas):
            yield row
        else:
            offline = missing.union(row.offline)
            # KRaft reports a missing listener like a failed disk, whose replica stays in an ISR only as the last one.
            if len(row.isr) > 1 or row.leader != NO_LEADER:
                offline -= unlisted.intersection(row.isr)
            yield replace(row, offline=tuple(broker for broker in row.replicas if broker in offline))


def stalled_state(stalls: Stalls) -> State:
    """Return the state of a stalled partition. With a controller, only the broker's silence is certain."""
    return State.STALLED if stalls.is_lasting else State.NOT_RESPONDING


def lasting_stalls(snapshot: ClusterSnapshot) -> Stalls | None:
    """Return the stalls that no controller can end. Only these count in totals and in lists of problems."""
    stalls = Stalls.from_snapshot(snapshot)
    return stalls if stalls and stalls.is_lasting else None


def stalled_partitions(topic: Topic, stalls: Stalls | None) -> list[int]:
    """Return the indexes of the topic's stalled partitions, in order."""
    return stalls.indexes_in(topic.name) if stalls else []


def offline_partitions(topic: Topic) -> list[int]:
    """Return the indexes of the topic's offline partitions, in order."""
    unhealthy = topic.unhealthy_partitions() if topic.health.offline else ()
    return [index for index, which in unhealthy if which is PartitionClass.OFFLINE]


def has_problem(topic: Topic, stalls: Stalls | None) -> bool:
    """Return whether one of the topic's partitions is stalled or has a class other than OK."""
    return bool(topic.health.unhealthy or (stalls and stalls.count_in(topic.name)))


def problem_partitions(topic: Topic, stalls: Stalls | None) -> list[int]:
    """Return the indexes of the topic's partitions that are stalled or have a class other than OK, in order."""
    unhealthy = [index for index, _ in topic.unhealthy_partitions()] if topic.health.unhealthy else []
    return sorted({*unhealthy, *stalled_partitions(topic, stalls)}) if stalls else unhealthy


def summarize_topic(topic: Topic, stalls: Stalls | None) -> TopicSummary:
    """Return the topic's worst state and the number of partitions in it."""
    if topic.is_deleting:
        return TopicSummary(State.DELETING, topic.partition_count)
    health = topic.health
    for each in certain_first(stalls):
        if health.worst not in UNWRITABLE_CLASSES and (stalled := each.count_in(topic.name)):
            return TopicSummary(stalled_state(each), stalled)
    return summarize_health(health) or TopicSummary(State.OK, topic.partition_count)


def summarize_health(health: PartitionHealth) -> TopicSummary | None:
    """Return the worst state in these counts and its count, or None if every partition is OK."""
    if (worst := health.worst) is not PartitionClass.OK:
        return TopicSummary(State(worst.value), health.of_class(worst))
    notes = (
        TopicSummary(State.NOT_LOADED, health.not_loaded),
        TopicSummary(State.ISR_UNKNOWN, health.without_replicas),
        TopicSummary(State.REASSIGNING, health.moving),
    )
    return next((note for note in notes if note.partitions), None)


def is_under_replicated(topic: Topic, partition: Partition) -> bool:
    """Return whether a partition counts in the under-replicated total, whatever its state."""
    return topic.class_of(partition) is not PartitionClass.OK and len(partition.isr) < len(partition.replicas)


def under_replicated_flags(topic: Topic) -> list[int]:
    """Return `is_under_replicated` as 1 or 0 for each of the topic's partitions, without unpacking them."""
    if not topic.health.under_replicated:
        return [0] * topic.partition_count
    table = table_to_classify(topic)
    return list(
        map(int, map(is_isr_short, column(table, Column.REPLICAS), column(table, Column.ISR), strict=False))
    )


class Unjudged(NamedTuple):
    """The partitions that depend on brokers that ktui cannot reach, so that it cannot tell whether they work."""

    partitions: int
    brokers: tuple[int, ...]


def unjudged_partitions(snapshot: ClusterSnapshot) -> Unjudged:
    """Count the partitions whose writes depend on a broker that ktui cannot reach.

    A controller removes a dead follower from the ISR, so only leaders count. Without one, every ISR member counts,
    and the partitions that wait for a broker that is not responding are stalled instead.
    """
    unreachable = brokers_in(snapshot, NodeCondition.UNREACHABLE)
    if snapshot.is_metadata_frozen:
        stalls = Stalls.from_snapshot(snapshot)
        count = (stalls.possible or stalls).total() - count_stalled(snapshot) if stalls else 0
        return Unjudged(count, tuple(sorted(unreachable)))
    out = unreachable | brokers_in(snapshot, NodeCondition.NOT_RESPONDING)
    led = {
        broker: share.leaders for broker, share in snapshot.shares.items() if broker in out and share.leaders
    }
    return Unjudged(sum(led.values()), tuple(sorted(led)))


class PartitionTotals(NamedTuple):
    """The totals of a cluster. A count that could not be determined is None. The names appear in JSON output."""

    topics: int | None
    partitions: int | None
    offline: int | None
    under_min_isr: int | None
    at_min_isr: int | None
    under_replicated: int | None
    """All partitions that lack an in-sync replica, including those in the worse states above."""
    not_preferred_leader: int | None
    moving: int | None
    stalled: int | None


def partition_totals(snapshot: ClusterSnapshot) -> PartitionTotals:
    """Return the totals of a snapshot, from counts that are cached for each chunk of topics."""
    topics = snapshot.topics
    health = snapshot.topics.health
    knows_topics = snapshot.knows_topics
    # Without a controller, nothing would report that an unreachable broker is dead.
    may_hide_deaths = snapshot.is_metadata_frozen and brokers_in(snapshot, NodeCondition.UNREACHABLE)
    knows_states = knows_topics and not health.not_loaded and not may_hide_deaths
    knows_isr = knows_states and snapshot.knows_replicas
    knows_min_isr = knows_isr and snapshot.knows_min_isr_counts
    knows_moves = knows_topics and all(fault.what != REASSIGNMENTS for fault in snapshot.faults)
    stalled = stalls.total() if (stalls := lasting_stalls(snapshot)) else 0
    return PartitionTotals(
        topics=len(topics) if knows_topics else None,
        partitions=topics.partition_count if knows_topics else None,
        offline=health.offline if knows_states or health.offline else None,
        under_min_isr=health.under_min_isr if knows_min_isr else None,
        at_min_isr=health.at_min_isr if knows_min_isr else None,
        under_replicated=health.under_replicated if knows_isr or health.under_replicated else None,
        not_preferred_leader=health.not_preferred_leader if knows_isr else None,
        moving=health.moving if knows_moves or health.moving else None,
        stalled=stalled if knows_isr or stalled else None,
    )
