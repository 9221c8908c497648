"""The dialogs that plan, start, resume and cancel a balance."""

import asyncio
from dataclasses import replace
from typing import Final

from textual import on
from textual.message import Message

from ktui.adapters.changes.operations.balance import BalanceDisks
from ktui.adapters.changes.operations.resume_balance import ResumeBalance
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, ChangeStage
from ktui.adapters.changes.reassignments.batched.journal_file import JournalLockedError
from ktui.adapters.common.errors import GuardError
from ktui.tui.console.running_balance import RUNNING, RunningBalance
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.text.moves import move_lines
from ktui.widgets.text.cells import Line, TextRun, Tone, line
lazy from ktui.adapters.live.connect import LiveCluster

_MAX_LISTED_MOVES: Final = 200
_KEEP_RUNNING: Final = line(
    TextRun("Keep ktui running. If you quit, the balance waits for you to resume it.", Tone.MUTED)
)


class BatchedRunDialog(ChangeDialog):
    """The dialog of a change that runs its moves in batches, whose progress the balance banner shows."""

    _ACTIVITY = "Reassigning in batches"
    _run: RunningBalance | None = None

    async def _send(self, cluster: LiveCluster, plan: ChangePlan) -> ChangeOutcome:
        """Run the moves, and publish their progress until they end. This runs on the feed's thread."""
        feed = self._state.feed
        if feed in RUNNING:
            raise JournalLockedError
        RUNNING[feed] = self._run = RunningBalance(activity=self._ACTIVITY)
        try:
            return await super()._send(cluster, plan)
        finally:
            del RUNNING[feed]

    def _post_progress(self, progress: ChangeProgress) -> None:
        if self._run is not None and progress.stage is ChangeStage.WAITING:
            self._run.progress = progress.message
        super()._post_progress(progress)

    def _notify_outcome(self, lines: tuple[Line, ...], *, succeeded: bool) -> None:
        """Show the outcome, unless the dialog that cancelled the balance does."""
        if succeeded or self._run is None or not self._run.is_cancelled:
            super()._notify_outcome(lines, succeeded=succeeded)


class BalanceDialog(BatchedRunDialog):
    """The dialog of a new or resumed balance. It shows the progress of planning, which closing it cancels."""

    class Planning(Message):
        """A message from the planner's thread with the percentage that is done."""

        def __init__(self, percent: int) -> None:
            super().__init__()
            self.percent = percent

    _ACTIVITY = "Balancing disks"
    _is_closed = False
    _percent = 0
    _plan_shown: ChangePlan | None = None

    async def _plan(self, cluster: LiveCluster) -> ChangePlan:
        change = self._change
        if isinstance(change, BalanceDisks):
            change = replace(change, on_progress=self._report_planning)
        return await cluster.operator.plan(change)

    def _report_planning(self, done: float) -> None:
        """Post the planner's progress, or stop the planner if the dialog is gone. This runs on its thread."""
        if self._is_closed:
            raise GuardError("cancelled", "Planning was cancelled.")
        self._state.feed.screen.wait()
        if self._percent != (percent := int(100 * done)):
            self._percent = percent
            self.post_message(self.Planning(percent))

    @on(Planning)
    def _show_planning(self, event: Planning) -> None:
        """Show the progress of planning, unless the plan or an error has overtaken the message."""
        event.stop()
        if self._planning is not None and not self._planning.done() and event.percent < 100:
            self.wait(
                (line(f"Planning the balance: {event.percent}%", TextRun("   esc cancels", Tone.MUTED)),)
            )

    def on_unmount(self) -> None:
        self._is_closed = True

    def on_resize(self) -> None:
        """Draw the bars again for the new width."""
        if self._plan_shown is not None and self.is_open:
            self._update_panel(self._body, self.format_plan(self._plan_shown))

    def format_plan(self, plan: ChangePlan) -> tuple[Line, ...]:
        """Format the plan, followed by its moves. A plan with nothing to do has no instructions."""
        lines = super().format_plan(plan)
        self._plan_shown = plan
        assert isinstance(plan.change, BalanceDisks | ResumeBalance)
        if self._has_nothing_to_do:
            return lines[:-1]
        return (*lines, _KEEP_RUNNING, *move_lines(plan.change.moves, _MAX_LISTED_MOVES))

    @property
    def _has_nothing_to_do(self) -> bool:
        plan = self._plan_shown
        return plan is not None and isinstance(plan.change, BalanceDisks) and not plan.change.moves

    async def _show_plan(self, planning: asyncio.Task[ChangePlan]) -> None:
        await super()._show_plan(planning)
        if self._has_nothing_to_do:
            self.refuse()
            self.set_status(())
            self._act.block("nothing to move")


class CancelBalanceDialog(ChangeDialog):
    """The dialog that cancels a balance, which this console may be running."""

    def _post_progress(self, progress: ChangeProgress) -> None:
        if (running := RUNNING.get(self._state.feed)) is not None:
            running.is_cancelled = True
        super()._post_progress(progress)

    async def _send(self, cluster: LiveCluster, plan: ChangePlan) -> ChangeOutcome:
        try:
            return await super()._send(cluster, plan)
        finally:
            if (
                running := RUNNING.get(self._state.feed)
            ) is not None:  # The balance was not stopped after all.
                running.is_cancelled = False
