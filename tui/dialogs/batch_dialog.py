"""The dialog that shows one plan for a batch of changes, and applies them after one confirmation."""

from ktui.adapters.changes.batch import BatchPlan, ChangeBatch
from ktui.adapters.changes.change import Change, ChangeSubject, Confirmation
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, line
lazy from ktui.adapters.live.connect import LiveCluster


class BatchDialog(ChangeDialog):
    """A change dialog whose change is a `ChangeBatch`."""

    _batch: ChangeBatch
    _batch_plan: BatchPlan

    def _describe(self, change: Change) -> tuple[ChangeSubject, Confirmation]:
        assert isinstance(change, ChangeBatch)
        self._batch = change
        return change.subject, change.confirmation

    def format_plan(self, plan: ChangePlan) -> tuple[Line, ...]:
        """Format the plan with all names at the top, because the details may not fit on the screen."""
        target, *details = super().format_plan(plan)
        names = plan.subject.names
        return target, *((line(safe(", ".join(names))),) if len(names) > 1 else ()), *details

    def _already_text(self, plan: ChangePlan) -> str:
        return "all of these changes are already in effect"

    async def _check_allowed(self, cluster: LiveCluster) -> None:
        for change in self._batch.changes:
            if refusals := await cluster.operator.refusals(change):
                raise refusals[0].as_error()

    async def _plan(self, cluster: LiveCluster) -> ChangePlan:
        self._batch_plan = await self._batch.plan(cluster.operator)
        for plan in self._batch_plan.plans:
            await self._validate(cluster, plan)
        return self._batch.summarize(self._batch_plan)

    async def _send(self, cluster: LiveCluster, plan: ChangePlan) -> ChangeOutcome:
        batch = BatchPlan(tuple(map(as_reviewed, self._batch_plan.plans)), self._batch_plan.skipped)
        return await self._batch.apply(cluster.operator, batch, report=self._post_progress)
