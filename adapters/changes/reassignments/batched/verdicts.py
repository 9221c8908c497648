"""Decides from the cluster's state whether a move may start, how it has ended, and whether the run must pause."""

from collections.abc import Collection, Iterable, Mapping
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView
from ktui.adapters.changes.reassignments.batched.journal import Baseline, MoveState
from ktui.adapters.changes.topics.warnings import brokers_with_verb
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.formats import and_more
from ktui.adapters.partitions.model import Move

TOPIC_DELETED: Final = "the topic was deleted"
TOPIC_RECREATED: Final = "the topic was deleted and recreated"
NO_LEADER: Final = "the partition has no leader to copy from"
_MAX_NAMED: Final = 3


class _SkipReason(StrEnum):
    """A reason for skipping a move that the scheduler acts on."""

    CANCELLED_BY_OTHERS = "someone else cancelled the reassignment"


CANCELLED_BY_OTHERS: Final = _SkipReason.CANCELLED_BY_OTHERS


class Verdict(NamedTuple):
    """The state that the cluster shows for a move. `reason` says why the move is skipped."""

    state: MoveState
    reason: str = ""
    may_be_stale: bool = False
    """Whether a broker with outdated metadata would lead to the same verdict."""

    @property
    def is_cancelled_by_others(self) -> bool:
        return self.reason is _SkipReason.CANCELLED_BY_OTHERS


def find_partition(topics: Mapping[str, TopicDescription], move: Move) -> Partition | None:
    """Return the metadata of a move's partition, or None if it does not exist."""
    name, index = move.partition
    rows = topics[name].partitions if name in topics else ()
    return rows[index] if index < len(rows) else None


def is_same_topic(topics: Mapping[str, TopicDescription], move: Move, baseline: Baseline | None) -> bool:
    """Return whether a move's partition still exists, in a topic that is not known to have been recreated."""
    if find_partition(topics, move) is None:
        return False
    topic = topics[move.partition[0]]
    return baseline is None or topic.id is None or baseline.topic_ids.get(topic.name, topic.id) == topic.id


def has_caught_up(partition: Partition, move: Move) -> bool:
    """Return whether a move's new replicas are in sync. Metadata lists them as replicas from the start."""
    return set(move.added) <= set(partition.isr)


def judge_move(
    move: Move,
    state: MoveState,
    view: ClusterView,
    topics: Mapping[str, TopicDescription],
    baseline: Baseline,
    *,
    is_unordered: bool = False,
) -> Verdict:
    """Compare a move that is pending or in flight with the cluster. `topics` must be read after `view`.

    `is_unordered` says that an earlier cancellation has left the partition's replicas in another order.
    """
    topic = topics.get(move.partition[0])
    partition = find_partition(topics, move)
    was_sent = state is not MoveState.PENDING
    if topic is None:
        return Verdict(MoveState.SKIPPED, TOPIC_DELETED, may_be_stale=was_sent)
    if partition is None or not is_same_topic(topics, move, baseline):
        return Verdict(MoveState.SKIPPED, TOPIC_RECREATED)
    if view.is_running(move):
        return Verdict(MoveState.RUNNING)
    if move.partition in view.running:
        return Verdict(MoveState.SKIPPED, "someone else started another reassignment")
    is_reorder = set(move.before) == set(move.after)
    if partition.replicas == move.after or (set(partition.replicas) == set(move.after) and not is_reorder):
        return Verdict(MoveState.DONE, may_be_stale=not has_caught_up(partition, move))
    is_unmoved = set(partition.replicas) == set(move.before)
    if state is MoveState.RUNNING and is_unmoved:
        return Verdict(MoveState.SKIPPED, CANCELLED_BY_OTHERS, may_be_stale=True)
    if partition.replicas != move.before and not (is_unmoved and (was_sent or is_unordered)):
        return Verdict(MoveState.SKIPPED, "someone else changed the replicas", may_be_stale=was_sent)
    if partition.leader < 0 and not was_sent:
        return Verdict(MoveState.SKIPPED, NO_LEADER)
    return Verdict(MoveState.PENDING, may_be_stale=was_sent)


def pause_reason(down: Collection[int], under_replicated: Collection[TopicPartition]) -> str | None:
    """Return a clause about the brokers that are down or else the under-replicated partitions, if there are any."""
    if down:
        return f"{brokers_with_verb(sorted(down))} down"
    if under_replicated:
        return f"{name_partitions(under_replicated)} became under-replicated"
    return None


def name_partitions(partitions: Iterable[TopicPartition], most: int = _MAX_NAMED) -> str:
    """List the first few partitions and count the rest, as in `a-0, a-1, b-0 and 4 more`."""
    ordered = sorted(partitions)
    names = ", ".join(f"{topic}-{index}" for topic, index in ordered[:most])
    return names + and_more(len(ordered) - most)
