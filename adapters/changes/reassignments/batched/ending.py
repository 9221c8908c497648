"""Prepares the rollback of a run that has ended."""

import asyncio
from dataclasses import replace

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.cluster_watch import read_topics
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal
from ktui.adapters.changes.reassignments.batched.rates import RunRates
from ktui.adapters.changes.reassignments.batched.verdicts import is_same_topic
from ktui.adapters.changes.reassignments.rollback import rollback_options, save_rollback_file
from ktui.adapters.common.errors import AdapterError


async def with_rollback(
    context: ApplyContext, journal: MoveJournal, rates: RunRates, evidence: ChangeEvidence
) -> ChangeEvidence:
    """Reduce the rollback file to the moved partitions that still exist, and add the run's options to the evidence."""
    settings = journal.settings
    # A --throttle in the rollback command must not raise a rate that this run has kept.
    throttle = None if settings.throttle is None else rates.lowest(settings.throttle)
    evidence = replace(
        evidence, rollback_options=rollback_options(throttle, settings.moves_per_broker, settings.limit)
    )
    moved = [move for move in journal.moves if move.partition in journal.done]
    try:
        topics = await read_topics(context.admin, moved)
        original = {
            move.partition: move.before for move in moved if is_same_topic(topics, move, journal.baseline)
        }
        if not original:
            return replace(evidence, rollback_path=None)
        if len(original) < len(journal.moves):
            await asyncio.to_thread(save_rollback_file, journal.rollback_path, original)
    except (AdapterError, OSError) as error:
        note = f"The rollback file could not be updated, so it lists every planned partition: {str(error).rstrip('.')}."
        return replace(evidence, notes=(*evidence.notes, note))
    return evidence
