"""Abandons a disk balance: cancels its moves in progress and removes its throttles. Finished moves stay."""

from collections.abc import Collection, Mapping
from functools import partial

from ktui.adapters.changes.change import Change, DocumentedChange, PermissionRequirement
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import (
    HARMLESS,
    Findings,
    Harm,
    HarmCheck,
    HarmKind,
    IfUnmeasured,
    Unmeasured,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.reassignments.balance_operation import (
    BALANCE_PERMISSIONS,
    UNTHROTTLED_PERMISSIONS,
    BalanceOperation,
    audit_parameters,
    require_journal,
)
from ktui.adapters.changes.reassignments.batched.abandon import abandon_moves
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal
from ktui.adapters.changes.reassignments.move_harms import stopped_write_harms
from ktui.adapters.changes.reassignments.moving_topic import read_running
from ktui.adapters.cluster.min_isr import has_strict_min_isr
from ktui.adapters.common.formats import counted
from ktui.adapters.partitions.model import Move
from ktui.frozen import frozen


@frozen
class CancelBalance(Change):
    """A request to give up the cluster's unfinished balance, even if a process is still running it."""

    journal: MoveJournal | None = None
    """The unfinished run, once it has been read."""

    @property
    def moves(self) -> tuple[Move, ...]:
        """Return the moves that had not ended when the journal was last saved."""
        return () if self.journal is None else self.journal.remaining


class CancelBalanceOperation(BalanceOperation[CancelBalance]):
    """The operation that abandons a balance."""

    name = "cancel-balance"
    change = CancelBalance
    documented_changes = (
        DocumentedChange("cancel a balance", "partition balance --cancel", *BALANCE_PERMISSIONS),
    )
    done = "changed"

    def topics(self, change: CancelBalance) -> Collection[str]:
        """Return the topics that have a move in progress or a throttle. The pending moves are only dropped."""
        if change.journal is None:
            return ()
        return sorted({topic for topic, _ in change.journal.in_flight} | change.journal.added_entries.keys())

    def required_permissions(self, change: CancelBalance) -> tuple[PermissionRequirement, ...]:
        if change.journal is not None and change.journal.settings.throttle is None:
            return UNTHROTTLED_PERMISSIONS
        return super().required_permissions(change)

    def not_done_text(self, change: CancelBalance) -> str:
        return "the balance was not cancelled"

    def harm_name(self, change: CancelBalance) -> str:
        return "cancel balance"

    def command_args(self, change: CancelBalance) -> tuple[str, ...]:
        return ("partition", "balance", "--cancel")

    async def plan(self, context: PlanContext, change: CancelBalance) -> PlanDraft:
        journal = change.journal or await require_journal(context)
        running = counted(len(journal.in_flight), "move")
        pending = len(journal.remaining) - len(journal.in_flight)
        measure = partial(_measure_harms, context, journal)
        return PlanDraft(
            CancelBalance(journal),
            request=f"AlterPartitionReassignments: cancel {running}",
            undo="Plan a new balance.",
            facts=(
                f"Cancels {running} in progress, drops {pending:,} not yet started, and removes the throttle.",
                f"Keeps {counted(len(journal.done), 'finished move')}.",
            ),
            harm_checks=(HarmCheck(await measure(context.admin), measure),),
        )

    def parameters(self, plan: ChangePlan, change: CancelBalance) -> Mapping[str, object]:
        assert change.journal is not None
        return audit_parameters(change.journal, change.moves)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: CancelBalance) -> ChangeEvidence:
        assert change.journal is not None
        return await abandon_moves(context, change.journal)


async def _measure_harms(context: PlanContext, journal: MoveJournal, admin: BrokerAdmin) -> Findings:
    """Check the cancellation of the moves that are running now. The journal may be behind the cluster."""
    if not journal.remaining:
        return HARMLESS
    running = await read_running(admin, context.target.timeout_s)
    if isinstance(running, Unread):
        return _unmeasured(running)
    own = {move.partition: running[move.partition] for move in journal.remaining if move.partition in running}
    if not own:
        return HARMLESS
    reading = admin.existing_topics(sorted({name for name, _ in own}))
    topics = await read_evidence(reading, "the in-sync replicas", "Describe on the topics")
    if isinstance(topics, Unread):
        return _unmeasured(topics)
    rows = {(name, row.index): row for name, topic in topics.items() for row in topic.partitions}
    moves = {key: move for key, move in own.items() if key in rows}
    return await stopped_write_harms(
        admin, rows, moves, is_min_isr_strict=has_strict_min_isr(context.identity.release)
    )


def _unmeasured(unread: Unread) -> Findings:
    text = "Cancelling may remove a new replica that keeps a partition at min.insync.replicas."
    return (Unmeasured(Harm(HarmKind.STOP_WRITES, text), unread, IfUnmeasured.CONFIRM),)
