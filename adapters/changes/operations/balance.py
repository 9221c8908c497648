"""Plans the moves that even out the brokers' disks, and runs them throttled and in batches.

The planner (`partitions/`) runs on a thread. Applying the plan hands its moves to `reassignments/batched/`, whose
journal lets another process resume or cancel them. `tui/text/disk_chart.py` draws any plan that sets `disks`.
"""

import asyncio
import threading
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import field, replace

from ktui.adapters.changes.change import Change, DocumentedChange
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.guard import ChangeGuard, GuardName, GuardRefusal
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Objections, Precondition, Preconditions, safeguard
from ktui.adapters.changes.reassignments.balance_operation import (
    BALANCE_PERMISSIONS,
    UNDO,
    BalanceOperation,
    audit_parameters,
    check_existing_rates,
    describe_work,
    moved_topics,
    pace_facts,
    pace_warnings,
    settings_parameters,
)
from ktui.adapters.changes.reassignments.balance_request import (
    DEFAULT_SETTINGS,
    GOAL_FIELDS,
    PACE_FIELDS,
    RequestedSettings,
    settings_args,
)
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import find_journal, unfinished_run_error
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.changes.reassignments.current_replicas import check_replicas_unchanged
from ktui.adapters.changes.reassignments.layout import read_layout
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.common.parsing.fields import Values
from ktui.adapters.partitions.balance import plan_balance
from ktui.adapters.partitions.model import BalanceGoal, Move, PlacementPlan
from ktui.frozen import frozen


@frozen
class BalanceDisks(Change):
    """A request to even out disk usage, or to bring every disk below a given usage."""

    below: float | None = None
    """The fraction of its disks that no broker should exceed, or None to even out all brokers."""
    to_brokers: tuple[int, ...] = ()
    settings: BatchSettings = DEFAULT_SETTINGS
    placement: PlacementPlan | None = None
    """The moves and their effect, once they have been planned."""
    journal: MoveJournal | None = None
    """The run that applying the plan starts. Nothing of it is saved before then."""
    on_progress: Callable[[float], None] = field(default=lambda done: None, compare=False)
    """The callback for the fraction of planning that is done. It runs on another thread, and may raise to cancel."""
    expected_throttle: int | None = None
    """The lowest rate at which moves will run, given the brokers' existing throttles. Set during planning."""

    @property
    def moves(self) -> tuple[Move, ...]:
        return () if self.placement is None else self.placement.moves


class BalanceDisksOperation(BalanceOperation[BalanceDisks]):
    """The operation that balances disks. Its plan has no moves if none would help, and then cannot be applied."""

    name = "balance-disks"
    change = BalanceDisks
    documented_changes = (DocumentedChange("balance disks", "partition balance", *BALANCE_PERMISSIONS),)
    done = "balanced"
    reads_snapshot = True
    fields = (*GOAL_FIELDS, *PACE_FIELDS)
    intro = "Evens out disks and keeps topics spread. You can review the plan first."

    def build_change(self, values: Values) -> BalanceDisks:
        settings = RequestedSettings.from_values(values).over(DEFAULT_SETTINGS)
        return BalanceDisks(values["below"], tuple(sorted(set(values["to_brokers"]))), settings)

    def field_errors(self, snapshot: ClusterSnapshot, change: BalanceDisks) -> Mapping[str, str]:
        unknown = next((broker for broker in change.to_brokers if snapshot.broker(broker) is None), None)
        return {} if unknown is None else {"to_brokers": f"broker {unknown} does not exist"}

    def topics(self, change: BalanceDisks) -> Collection[str]:
        return moved_topics(change.moves)

    def command_args(self, change: BalanceDisks) -> tuple[str, ...]:
        below = () if change.below is None else ("--below", f"{100 * change.below:g}")
        targets = (word for broker in change.to_brokers for word in ("--to-broker", str(broker)))
        return ("partition", "balance", *below, *targets, *settings_args(change.settings), "--execute")

    async def plan(self, context: PlanContext, change: BalanceDisks) -> PlanDraft:
        cluster_id = context.identity.cluster_id
        placement = change.placement or await _plan_placement(context, change)
        journal = MoveJournal.create(context.state_directory, cluster_id, placement.moves, change.settings)
        pace, existing = await check_existing_rates(context, journal, change.settings)
        change = replace(change, placement=placement, journal=journal, expected_throttle=pace.throttle)
        draft = PlanDraft(
            change,
            request=f"AlterPartitionReassignments: {describe_work(placement.moves)}",
            undo=UNDO,
            facts=tuple(_facts(change, placement)),
            warnings=(
                *(() if placement.why is None else (placement.why,)),
                *placement.notes,
                *existing,
                *(pace_warnings(change.settings) if placement.moves else ()),
            ),
            disks=placement.brokers,
            disk_limit=change.settings.limit,
            concentration=placement.concentration,
        )
        return await self.checked(context, draft)

    def parameters(self, plan: ChangePlan, change: BalanceDisks) -> Mapping[str, object]:
        assert change.journal is not None
        goal = {"below": change.below, "to_brokers": change.to_brokers}
        return {
            **goal,
            **settings_parameters(change.settings),
            **audit_parameters(change.journal, change.moves),
        }

    def preconditions(self, change: BalanceDisks) -> Preconditions:
        async def require_moves(admin: BrokerAdmin) -> None:
            if not before:
                raise NothingToDoError("Nothing was changed: the plan has no moves.")
            await check_replicas_unchanged(admin, before)

        before = {move.partition: move.before for move in change.moves}
        yield safeguard("unfinished balance", lambda _: _check_unfinished_run(change))
        yield Precondition("replicas", before, require_moves)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: BalanceDisks) -> ChangeEvidence:
        assert change.journal is not None
        return await run_moves(context, change.journal)


class _PlanningCancelledError(Exception):
    """Raised in the planner's thread once nobody waits for its result."""


async def _plan_placement(context: PlanContext, change: BalanceDisks) -> PlacementPlan:
    """Read the sizes of all replicas and run the planner on a thread. Protected topics stay where they are."""
    layout = await read_layout(context.admin, context.snapshot, context.target.timeout_s)
    guard = ChangeGuard.from_config(context.target)
    is_over = threading.Event()

    def report(done: float) -> None:
        if is_over.is_set():
            raise _PlanningCancelledError
        change.on_progress(done)

    def run() -> PlacementPlan:
        topics = {entry.partition[0] for entry in layout.partitions} if guard.protected_topics else ()
        protected = frozenset(name for name in topics if guard.protecting_pattern(name) is not None)
        goal = BalanceGoal(change.below, change.settings.limit, frozenset(change.to_brokers), protected)
        return plan_balance(layout, goal, report)

    try:
        result = await daemon_thread.start(run, "balance planner")
    finally:
        is_over.set()
    if isinstance(result, Exception):
        raise result
    return result


async def _check_unfinished_run(change: BalanceDisks) -> Objections:
    """Refuse a second balance if the cluster has an unfinished one."""
    assert change.journal is not None
    other = await asyncio.to_thread(find_journal, change.journal.state_directory, change.journal.cluster_id)
    return (), (
        GuardRefusal(GuardName.UNFINISHED_BALANCE, str(unfinished_run_error(other))),
    ) if other else ()


def _facts(change: BalanceDisks, placement: PlacementPlan) -> Iterator[str]:
    """Yield what the plan moves and how long that takes, or why it moves nothing."""
    if placement.moves:
        yield f"Moves {describe_work(placement.moves)}."
        yield from pace_facts(placement.moves, replace(change.settings, throttle=change.expected_throttle))
    elif not placement.reachable:
        yield "Nothing to move: no worthwhile move gets closer to the goal."
    elif change.below is not None:
        scope = "shown" if all(usage.capacity_bytes for usage in placement.brokers) else "of known size"
        yield f"Nothing to move: no broker {scope} is more than {100 * change.below:g}% full in total."
    else:
        yield "Nothing to move: the brokers shown are balanced."
