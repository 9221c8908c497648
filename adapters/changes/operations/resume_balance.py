"""Continues a disk balance from its journal, after ktui was stopped or killed."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import field, replace

from ktui.adapters.changes.change import Change, DocumentedChange, PermissionRequirement
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.reassignments.balance_operation import (
    BALANCE_PERMISSIONS,
    UNDO,
    UNTHROTTLED_PERMISSIONS,
    BalanceOperation,
    audit_parameters,
    check_existing_rates,
    describe_work,
    moved_topics,
    pace_facts,
    pace_warnings,
    require_journal,
    settings_parameters,
)
from ktui.adapters.changes.reassignments.balance_request import PACE_FIELDS, RequestedSettings, settings_args
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Values
from ktui.adapters.partitions.model import Move
from ktui.frozen import frozen


@frozen
class ResumeBalance(Change):
    """A request to continue the cluster's unfinished balance, optionally with other settings."""

    requested: RequestedSettings = field(default_factory=RequestedSettings)
    journal: MoveJournal | None = None
    """The unfinished run, once it has been read."""
    expected_throttle: int | None = None
    """The lowest rate at which moves will run, given the brokers' existing throttles. Set during planning."""

    @property
    def moves(self) -> tuple[Move, ...]:
        """Return the moves that had not ended when the journal was last saved."""
        return () if self.journal is None else self.journal.remaining

    @property
    def settings(self) -> BatchSettings:
        """Return the run's settings with the requested ones applied. The journal must have been read."""
        assert self.journal is not None
        return self.requested.over(self.journal.settings)


class ResumeBalanceOperation(BalanceOperation[ResumeBalance]):
    """The operation that runs the remaining moves of a balance and removes its throttles."""

    name = "resume-balance"
    change = ResumeBalance
    documented_changes = (
        DocumentedChange("resume a balance", "partition balance --resume", *BALANCE_PERMISSIONS),
    )
    done = "balanced"
    fields = tuple(
        replace(one, hint="bytes/s per broker; empty: unchanged") if one.name == "throttle" else one
        for one in PACE_FIELDS
    )
    intro = "To cancel the balance instead, close this form and run :cancel-balance."

    def build_change(self, values: Values) -> ResumeBalance:
        return ResumeBalance(RequestedSettings.from_values(values))

    def topics(self, change: ResumeBalance) -> Collection[str]:
        throttled = () if change.journal is None else change.journal.added_entries
        return tuple(dict.fromkeys((*moved_topics(change.moves), *throttled)))

    def required_permissions(self, change: ResumeBalance) -> tuple[PermissionRequirement, ...]:
        if change.journal is not None and change.settings.throttle is None:
            return UNTHROTTLED_PERMISSIONS
        return super().required_permissions(change)

    def not_done_text(self, change: ResumeBalance) -> str:
        return "the balance was not resumed"

    def command_args(self, change: ResumeBalance) -> tuple[str, ...]:
        return (
            "partition",
            "balance",
            "--resume",
            *(settings_args(change.settings) if change.journal else ()),
        )

    async def plan(self, context: PlanContext, change: ResumeBalance) -> PlanDraft:
        journal = change.journal or await require_journal(context)
        pace, existing = await check_existing_rates(context, journal, change.requested.over(journal.settings))
        change = replace(change, journal=journal, expected_throttle=pace.throttle)
        return PlanDraft(
            change,
            request=f"AlterPartitionReassignments: {describe_work(change.moves)}",
            undo=UNDO,
            facts=tuple(_facts(journal, pace)),
            warnings=(*existing, *pace_warnings(change.settings)),
        )

    def parameters(self, plan: ChangePlan, change: ResumeBalance) -> Mapping[str, object]:
        assert change.journal is not None
        return settings_parameters(change.settings) | audit_parameters(change.journal, change.moves)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: ResumeBalance) -> ChangeEvidence:
        assert change.journal is not None
        return await run_moves(context, change.journal, change.settings)


def _facts(journal: MoveJournal, settings: BatchSettings) -> Iterator[str]:
    """Yield how far the run had got, and what is left to do."""
    if journal.is_abandoned:
        yield "This balance was cancelled. Resuming only finishes the cancellation."
        return
    yield f"The balance had moved {len(journal.done):,} of {counted(len(journal.moves), 'partition')}."
    if remaining := journal.remaining:
        yield f"Moves the remaining {describe_work(remaining)}."
        yield from pace_facts(remaining, settings)
    else:
        yield "Only its throttle is left to remove."
