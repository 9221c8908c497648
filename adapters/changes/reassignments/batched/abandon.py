"""Ends a run early: cancels its moves in flight and removes its throttles. Completed moves stay in place."""

import contextlib
from typing import Final

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView, read_topics, read_view
from ktui.adapters.changes.reassignments.batched.ending import with_rollback
from ktui.adapters.changes.reassignments.batched.journal import CANCEL_COMMAND, MoveJournal, MoveState
from ktui.adapters.changes.reassignments.batched.journal_file import (
    JournalFile,
    JournalLockedError,
    open_journal,
    stop_request,
)
from ktui.adapters.changes.reassignments.batched.outcome import order_notes, throttle_obstacle
from ktui.adapters.changes.reassignments.batched.replica_order import restore_order
from ktui.adapters.changes.reassignments.batched.requests import cancel_moves
from ktui.adapters.changes.reassignments.batched.throttles import RunThrottles
from ktui.adapters.changes.reassignments.batched.verdicts import (
    find_partition,
    has_caught_up,
    is_same_topic,
    name_partitions,
)
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.partitions.model import Move

_CANCELLED: Final = "the run was cancelled"
_STOP_WAIT_FACTOR: Final = 4
"""The multiple of the usual wait that another process gets to finish its round and release the journal."""


async def abandon_moves(context: ApplyContext, journal: MoveJournal) -> ChangeEvidence:
    """Abandon a run, first stopping any process that is running it.

    If something cannot be undone in time, the journal stays and the evidence says so. Raises RequestError if the
    other process does not stop, and ConfigError if the journal is unusable.
    """
    with stop_request(journal):
        async for _ in context.patience.attempts(wait_factor=_STOP_WAIT_FACTOR):
            with contextlib.suppress(JournalLockedError):
                async with open_journal(journal) as file:
                    return await abandon_locked(context, file)
    text = (
        "Nothing was cancelled: the ktui process that is running the reassignment did not stop. End "
        "that process and try again."
    )
    raise PreconditionError("ALREADY_RUNNING", text)


async def abandon_locked(context: ApplyContext, file: JournalFile) -> ChangeEvidence:
    """Abandon the run of a journal that this process has locked."""
    journal = file.journal
    throttles = RunThrottles(context, file)
    journal.is_abandoned = True
    await file.save()
    context.report_waiting("Cancelling the reassignments in progress and removing the throttle.")
    moves = [move for move in journal.moves if move.partition in journal.in_flight]
    async for _ in context.patience.attempts():
        try:
            view = await read_view(context.admin, journal, context.timeout_s)
            obstacle = await _cancel(context, file, view, moves)
            if not journal.in_flight:
                await throttles.remove(view)
                obstacle = throttle_obstacle(journal, view) or "the cluster still reports the throttle"
            if not journal.in_flight and not journal.has_throttles:
                evidence = _abandoned_evidence(journal, throttles.notes)
                evidence = await with_rollback(context, journal, throttles.rates, evidence)
                await file.delete()
                return evidence
        except AdapterError as error:
            obstacle = str(error).rstrip(".")
    return _unfinished_evidence(journal, obstacle)


async def _cancel(context: ApplyContext, file: JournalFile, view: ClusterView, moves: list[Move]) -> str:
    """Record the moves that are no longer running, cancel the others, and return a clause about those."""
    journal = file.journal
    in_flight = [move for move in moves if move.partition in journal.in_flight]
    topics = await read_topics(context.admin, in_flight)
    ended = [
        move
        for move in in_flight
        if move.partition not in view.running and is_same_topic(topics, move, journal.baseline)
    ]
    if ended:
        journal.unordered |= await restore_order(context, ended)
        topics = await read_topics(context.admin, in_flight)
    for move in in_flight:
        if not view.is_running(move):
            partition = find_partition(topics, move)
            is_done = (
                partition is not None and partition.replicas == move.after and has_caught_up(partition, move)
            )
            journal.set_state(move.partition, MoveState.DONE if is_done else MoveState.SKIPPED, _CANCELLED)
    await file.save()
    if journal.in_flight:
        running = (move for move in in_flight if move.partition in journal.in_flight)
        for key, result in (await cancel_moves(context, running)).items():
            if result.code:
                return f"could not cancel {name_partitions([key])} ({result.reason})"
    return f"the cluster is still reassigning {name_partitions(journal.in_flight)}"


def _abandoned_evidence(journal: MoveJournal, throttle_notes: tuple[str, ...]) -> ChangeEvidence:
    count = f"{len(journal.done):,} of {counted(len(journal.moves), 'partition')}"
    return ChangeEvidence(
        None,
        True,
        done=f"Cancelled the reassignment after {count}.",
        notes=(*order_notes(journal), *throttle_notes),
        rollback_path=journal.rollback_path if journal.done else None,
    )


def _unfinished_evidence(journal: MoveJournal, obstacle: str) -> ChangeEvidence:
    notes = (
        f"No more partitions will be started. To finish cancelling, run this again later: {CANCEL_COMMAND}",
        f"If that cannot succeed, as when a broker is gone permanently, delete the journal: {journal.path}",
    )
    return ChangeEvidence(
        None, False, unconfirmed=f"The cancellation is incomplete: {obstacle}.", notes=notes
    )
