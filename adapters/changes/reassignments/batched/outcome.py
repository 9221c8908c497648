"""The messages about a run that has ended or was interrupted."""

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.plan import ChangeStage
from ktui.adapters.changes.reassignments.batched.advice import how_to_continue
from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView
from ktui.adapters.changes.reassignments.batched.journal import CANCEL_COMMAND, RESUME_COMMAND, MoveJournal
from ktui.adapters.changes.reassignments.batched.replica_order import unordered_notes
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.topics.warnings import brokers_with_verb
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.formats import counted
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest

_MAX_REASONS: Final = 10
WHAT_CONTINUES: Final = (
    "Reassignments in progress continue on the cluster, but no more are started, and any throttle stays set."
)


def interruption_text(stage: ChangeStage) -> str:
    """Return what an operation that calls `run_moves` or `abandon_moves` reports when it is interrupted."""
    if stage is ChangeStage.CHECKING:
        return "Interrupted: nothing was changed."
    return f"Interrupted. {WHAT_CONTINUES} {how_to_continue()}"


def finished_evidence(
    journal: MoveJournal, unelected: Collection[TopicPartition], throttle_notes: tuple[str, ...]
) -> ChangeEvidence:
    """Return the evidence for a run in which every move has ended and the throttles are removed."""
    count = counted(len(journal.moves), "partition")
    text = f"Reassigned {len(journal.done):,} of {count}." if journal.skipped else f"Reassigned {count}."
    notes = [*_skip_notes(journal), *order_notes(journal), *throttle_notes]
    if unelected:
        topics = map(Positional, sorted({topic for topic, _ in unelected}))
        notes.append(
            f"The new preferred leader of {name_partitions(unelected)} could not be elected. To try again, run: "
            + suggest("partition", "elect", *topics)
        )
    return ChangeEvidence(
        None,
        True,
        done=text,
        is_complete=not journal.skipped,
        notes=tuple(notes),
        rollback_path=journal.rollback_path if journal.done else None,
    )


def stopped_evidence(journal: MoveJournal, why: str, *, is_resumable: bool = True) -> ChangeEvidence:
    """Return the evidence for a run that this process had to leave unfinished. `why` is a clause."""
    count = f"{len(journal.done):,} of {counted(len(journal.moves), 'partition')}"
    notes = (WHAT_CONTINUES, how_to_continue()) if is_resumable else ()
    return ChangeEvidence(None, False, unconfirmed=f"Stopped after {count}: {why.rstrip('.')}.", notes=notes)


def cancelled_evidence(journal: MoveJournal, throttle_notes: tuple[str, ...]) -> ChangeEvidence:
    """Return the evidence for a run that has stopped because someone else cancelled its moves."""
    evidence = stopped_evidence(journal, "someone else cancelled the moves in progress")
    advice = evidence.notes
    if not journal.in_flight and not journal.has_throttles:
        advice = (f"To continue, run `{RESUME_COMMAND}`. To give up, run `{CANCEL_COMMAND}`.",)
    return replace(evidence, notes=(*order_notes(journal), *throttle_notes, *advice))


def order_notes(journal: MoveJournal) -> Iterator[str]:
    """Yield a note if a cancellation has left replicas in another order."""
    return unordered_notes([move for move in journal.moves if move.partition in journal.unordered])


def throttle_obstacle(journal: MoveJournal, view: ClusterView) -> str | None:
    """Return a clause about the brokers that are down and still throttled, if there are any."""
    down = sorted(journal.earlier_rates.keys() - view.up)
    return f"{brokers_with_verb(down)} down and still throttled" if down else None


def _skip_notes(journal: MoveJournal) -> Iterator[str]:
    """Yield one note for each reason why moves were skipped."""
    by_reason: dict[str, list[TopicPartition]] = {}
    for key, reason in journal.skipped.items():
        by_reason.setdefault(reason, []).append(key)
    groups = list(by_reason.items())
    for reason, keys in groups[:_MAX_REASONS]:
        yield f"Skipped {name_partitions(keys)}: {reason}."
    if others := [key for _, keys in groups[_MAX_REASONS:] for key in keys]:
        yield f"Skipped {name_partitions(others)} for other reasons."
