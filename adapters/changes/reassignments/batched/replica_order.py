"""Restores the order of a partition's replicas after its reassignment was cancelled.

Kafka lists the target replicas first during a move, and a cancellation only drops the added ones. A cancelled move
from 1,2 to 3,2 therefore ends as 2,1, with another preferred leader.
"""

from collections.abc import Collection, Iterable, Iterator

from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.cluster_watch import read_topics
from ktui.adapters.changes.reassignments.batched.requests import elect_leaders, send_reassignments
from ktui.adapters.changes.reassignments.batched.verdicts import (
    find_partition,
    has_caught_up,
    name_partitions,
)
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.partitions.model import Move


async def restore_order(context: ApplyContext, ended: Iterable[Move]) -> set[TopicPartition]:
    """Reorder those of the ended moves that are back on their old brokers, and return the ones left out of order.

    This copies nothing. A partition with a replica that is out of sync is left alone, because a ZooKeeper-mode
    controller would list the reordering as a running reassignment until that replica is back.
    """
    waiting = {move.partition: move for move in ended if _may_be_reordered(move)}
    unordered: set[TopicPartition] = set()
    attempts = context.patience.attempts()
    while waiting:
        topics = await read_topics(context.admin, waiting.values())
        targets = {}
        to_elect = []
        for key, move in list(waiting.items()):
            found = find_partition(topics, move)
            if found is None or not _may_be_cancelled(found, move):
                del waiting[key]
            elif found.replicas == move.before:
                if key in unordered and found.leader != move.before[0]:
                    to_elect.append(key)
                unordered.discard(key)
                del waiting[key]
            elif len(found.replicas) == len(move.before) and key not in unordered:
                unordered.add(key)
                if set(found.isr) == set(move.before):
                    targets[key] = move.before
                else:
                    del waiting[key]
        await elect_leaders(context, to_elect)
        if targets:
            await send_reassignments(context, targets)
        elif waiting and not await attempts.pause():
            break
    return unordered


def _may_be_cancelled(partition: Partition, move: Move) -> bool:
    """Return whether a partition is on its old brokers, or its metadata is still that of the running move."""
    if partition.replicas == move.after and has_caught_up(partition, move):
        return False
    return set(partition.replicas) in (set(move.before), {*move.before, *move.after})


def _may_be_reordered(move: Move) -> bool:
    """Return whether cancelling a move can change the order. KRaft also sorts the replicas that it is removing."""
    kept = (broker for broker in move.after if broker in move.before)
    return set(move.before) != set(move.after) and (*kept, *sorted(move.removed)) != move.before


def unordered_notes(moves: Collection[Move]) -> Iterator[str]:
    """Yield a note with the command that restores the order of these cancelled moves, if there are any."""
    if moves:
        orders = ("{}:{}={}".format(*move.partition, ":".join(map(str, move.before))) for move in moves)
        options = (word for order in orders for word in ("--assignment", order))
        yield (
            f"The replica order of {name_partitions(move.partition for move in moves)} could not be restored. Once "
            f"all replicas are in sync, run: {suggest('partition', 'reassign', *options)}"
        )
