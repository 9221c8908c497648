"""Finds old replicas that a run left on disk.

In ZooKeeper mode, a broker that is down when a move completes never gets the request to delete its replica.
"""

from collections.abc import Collection
from dataclasses import replace

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.reassignments.batched.cluster_watch import read_topics
from ktui.adapters.changes.reassignments.batched.disks import read_disks
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal
from ktui.adapters.changes.reassignments.batched.verdicts import find_partition
from ktui.adapters.partitions.model import Move
from ktui.adapters.partitions.notes import name_some


async def with_strays(
    context: ApplyContext, journal: MoveJournal, up: Collection[int], evidence: ChangeEvidence
) -> ChangeEvidence:
    """Add a note about the replicas that still take space on the brokers that they were moved from."""
    moves = [move for move in journal.moves if move.partition in journal.done and move.removed]
    # Brokers need a moment to delete the replicas of the last moves.
    strays = await context.patience.poll_until(
        lambda: best_effort(_find_strays(context.admin, moves, up), within_s=context.timeout_s),
        lambda found: found is UNKNOWN or not found,
    )
    if strays is UNKNOWN or not strays:
        return evidence
    note = (
        f"Old replicas still take disk space: {name_some(strays)}. A broker can miss the deletion while it is down. "
        "To free the space, move each partition to that broker and away again."
    )
    return replace(evidence, notes=(*evidence.notes, note))


async def _find_strays(admin: BrokerAdmin, moves: Collection[Move], up: Collection[int]) -> list[str]:
    disks = await read_disks(admin, moves, {b for move in moves for b in move.removed if b in up})
    held = [(move, broker) for move in moves for broker in move.removed if disks.copied_to(broker, move)]
    # Someone may have moved a partition back since.
    topics = await read_topics(admin, [move for move, _ in held]) if held else {}
    return [
        f"{move.partition[0]}-{move.partition[1]} on broker {broker}"
        for move, broker in held
        if (row := find_partition(topics, move)) and broker not in row.replicas
    ]
