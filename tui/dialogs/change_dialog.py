"""The dialog that shows a change's plan, asks for confirmation and follows the change to its end."""

import asyncio
import re
from collections.abc import Callable
from typing import ClassVar, Final

from textual import on
from textual.binding import Binding, BindingType
from textual.message import Message

from ktui.adapters.changes.change import Change, ChangeSubject, Confirmation, ConfirmKind
from ktui.adapters.changes.dry_run import validate_if_possible
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, ChangeStage
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.common.formats import first_few
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_plan import READING, is_successful, outcome_lines, plan_lines, target_line
from ktui.tui.dialogs.quota_notice import QuotaNotice
from ktui.tui.text.console_commands import for_console
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.confirm import ConfirmName
from ktui.widgets.text.cells import Line, TextRun, Tone, line, plain
lazy from ktui.adapters.live.connect import LiveCluster

_PROMPTS: Final = {
    ConfirmKind.YES: "Type yes to confirm",
    ConfirmKind.NAME: "Type the name to confirm",
    ConfirmKind.PHRASE: "Type this phrase to confirm",
}
_EXPECTED_INPUT: Final = {
    ConfirmKind.YES: "yes",
    ConfirmKind.NAME: "the full name",
    ConfirmKind.PHRASE: "the full phrase",
}


LINE_S: Final = 3.0
"""The time that a success notification stays visible, per line."""
FAILURE_TIMEOUT_S: Final = 60.0
"""The time that a failure notification stays visible. It is longer because the user may not be watching."""
RETRY_INTERVAL_S: Final = 2.0
"""The interval between checks for whether a group's members have stopped."""
_WAITING: Final = line(
    TextRun("Keep this dialog open. The plan appears once the group is empty.", Tone.ACCENT)
)


class ChangeDialog(ConfirmName):
    """A dialog that shows a change's plan, asks for typed confirmation and applies the change.

    Closing the dialog after confirmation stops only a wait for a quota, and the outcome is still reported. The
    dialog closes itself on success and stays open on failure.
    """

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+y", "copy_command", "Copy the command", show=False, priority=True, id="form.copy")
    ]

    class Progressed(Message):
        """A message that carries a progress update for the running change."""

        def __init__(self, message: str, *, is_running: bool = False) -> None:
            super().__init__()
            self.message = message
            self.is_running = is_running
            """Whether the cluster has accepted the change and is still working on it."""

    def __init__(
        self,
        state: ConsoleState,
        change: Change,
        title: str,
        *,
        action: str,
        prompt: str = "",
        if_refused: str = "",
        show_progress: Callable[[], object] | None = None,
    ) -> None:
        """Set up the dialog.

        A dialog that follows a form has `if_refused`, the hint shown if the change is rejected. `show_progress` opens
        a screen that shows the running change, which replaces the dialog as soon as the cluster is working on it.
        """
        subject, confirmation = self._describe(change)
        self._subject = subject.text
        names = (line(safe(first_few(subject.names, TOPICS_PER_BATCH))),) if len(subject.names) > 1 else ()
        settings = state.settings
        suffix = ", including leading and trailing spaces:" if confirmation.has_surrounding_spaces else ":"
        super().__init__(
            title,
            (target_line(self._subject, *settings.cluster_label), *names, READING),
            expected=safe(confirmation.expected),
            action=action,
            prompt=prompt or f"{_PROMPTS[confirmation.kind]}{suffix}",
            wanted=_EXPECTED_INPUT[confirmation.kind],
            keep_open=True,
            awaits_body=True,
            back_label="Back to form" if if_refused else "",
        )
        self._state = state
        self._change = change
        self._if_refused = if_refused
        self._show_progress = show_progress
        self._typed_text = confirmation.expected
        self.is_done = False
        self._planning: asyncio.Task[ChangePlan] | None = None
        self._has_waited = False
        """Whether the dialog had to wait for a group's members to stop."""
        self._command = ""
        self._failure_lines: tuple[Line, ...] = ()
        self._quota_notice = QuotaNotice(self)

    def _describe(self, change: Change) -> tuple[ChangeSubject, Confirmation]:
        """Return the resources that a change applies to, and the confirmation that it requires."""
        operation = operation_for(change)
        return operation.subject(change), operation.confirmation(change)

    def on_mount(self) -> None:
        """Start planning the change in the background."""
        super().on_mount()
        self._planning = asyncio.create_task(self._plan_when_possible())
        self._planning.add_done_callback(_consume_exception)
        self.run_worker(self._show_plan(self._planning), exit_on_error=False)

    async def _plan_when_possible(self) -> ChangePlan:
        """Plan the change, retrying while the consumer group still has members.

        The user then does not have to request the change again after stopping them. Permissions are checked
        before waiting, so that no member is stopped in vain.
        """
        settings = self._state.settings
        while True:
            try:
                return await run_on_feed(self._state.feed, self._plan)
            except RequestError as error:
                if error.code != ErrorCode.NON_EMPTY_GROUP:
                    raise
                if not self._has_waited:
                    await run_on_feed(self._state.feed, self._check_allowed)
                    self._has_waited = True
                where = target_line(self._subject, *settings.cluster_label)
                # Nothing has been attempted yet.
                reason = re.sub(r" was not \w+: it has ", " has ", str(error), count=1)
                self.wait((where, line(TextRun(f"▲ {safe(reason)}", Tone.WARN)), _WAITING))
                await asyncio.sleep(RETRY_INTERVAL_S)
                if not self.is_open:
                    raise

    async def _check_allowed(self, cluster: LiveCluster) -> None:
        """Raise the first refusal as an error if the change is not allowed."""
        if refusals := await cluster.operator.refusals(self._change):
            raise refusals[0].as_error()

    async def _plan(self, cluster: LiveCluster) -> ChangePlan:
        """Build the plan, and have the cluster validate the change if the operation supports a dry run."""
        plan = await cluster.operator.plan(self._change)
        await self._validate(cluster, plan)
        return plan

    async def _validate(self, cluster: LiveCluster, plan: ChangePlan) -> None:
        """Spare the user from confirming what Kafka rejects, unless that spends the quota that the change needs."""
        if not plan.refusals and not operation_for(plan.change).spends_quota:
            await validate_if_possible(cluster.operator, plan)

    async def _send(self, cluster: LiveCluster, plan: ChangePlan) -> ChangeOutcome:
        """Apply the confirmed plan. This runs on the feed's thread."""
        return await cluster.operator.apply(
            as_reviewed(plan), typed=self._typed_text, report=self._post_progress
        )

    def format_plan(self, plan: ChangePlan) -> tuple[Line, ...]:
        """Format the plan as the lines of the dialog's body."""
        settings = self._state.settings
        return plan_lines(plan, *settings.cluster_label, self.text_width)

    def _key_hints(self, plan: ChangePlan) -> str:
        return "ctrl+y copies the command"

    async def _show_plan(self, planning: asyncio.Task[ChangePlan]) -> None:
        """Wait for the plan and display it, or display the error that prevented planning."""
        settings = self._state.settings
        try:
            plan = await shielded(planning)
        except AdapterError as error:
            where = target_line(self._subject, *settings.cluster_label)
            reason = line(TextRun(f"✕ {safe(str(error))}", Tone.BAD))
            self.set_body(for_console((where, reason), self._state.key))
            self.refuse()
            return
        self._command = safe(plan.command)
        body = self.format_plan(plan)
        if plan.harms:
            self._typed_text = plan.confirmation.expected
            wanted = _EXPECTED_INPUT[plan.confirmation.kind]
            self.require(safe(self._typed_text), f"To accept the risk, type {wanted}:", wanted)
        elif plan.changes_nothing and not plan.refusals:
            # The plan's read may be stale, so the change must remain possible.
            body = (*body, line(TextRun(f"Nothing to change: {safe(self._already_text(plan))}.", Tone.GOOD)))
            self.require(self.expected, f"To apply it anyway, type {self._wanted}:", self._wanted)
        self.query_one("#box").border_subtitle = self._key_hints(plan)
        self.set_body(for_console(body, self._state.key))
        if plan.refusals:
            self.refuse()

    def _already_text(self, plan: ChangePlan) -> str:
        return operation_for(plan.change).already_text(plan.change)

    def refuse(self) -> None:
        """Mark the change as rejected and show the hint on how to continue."""
        super().refuse()
        if self.is_refused and self._if_refused:
            self.set_status((line(TextRun(self._if_refused, Tone.MUTED)),))

    def action_copy_command(self) -> None:
        """Copy the equivalent shell command to the clipboard."""
        if self._command:
            self.app.copy_to_clipboard(self._command)
            self.notify("Command copied.", markup=False)

    def handle_confirmation(self) -> None:
        """Start applying the change after the user has confirmed it."""
        self._quota_notice.start()
        # The application owns the worker, so the change is followed to its end even if this dialog closes.
        self.app.run_worker(self._apply(), group="change", exit_on_error=False)

    async def _apply(self) -> None:
        """Apply the planned change on the feed's thread and report the outcome."""
        try:
            assert self._planning is not None
            plan = await shielded(self._planning)
            outcome = await run_on_feed(self._state.feed, lambda cluster: self._send(cluster, plan))
            self.is_done = outcome.is_done
            self._state.changes_done += outcome.is_done
            advice = (
                operation_for(plan.change).advice_after_wait if outcome.is_done and self._has_waited else ""
            )
            self._show_outcome(
                (*outcome_lines(outcome), *((line(advice),) if advice else ())),
                succeeded=is_successful(outcome),
            )
        except AdapterError as error:
            self._show_outcome(((TextRun(safe(str(error)), Tone.BAD),),), succeeded=False)
        except Exception as error:  # Otherwise the dialog would show the change as running forever.
            text = (
                f"ktui failed unexpectedly ({type(error).__name__}). The change may have been applied, "
                "so check the cluster before you try again."
            )
            self._show_outcome((line(TextRun(safe(text), Tone.BAD)),), succeeded=False)
            raise

    def _post_progress(self, progress: ChangeProgress) -> None:
        """Post a progress update to the dialog. This runs on the feed's thread, where posting is safe."""
        message = self._quota_notice.update(progress)
        if progress.stage is ChangeStage.SENT and not progress.cancel_wait:
            message = "Deleting…" if self._action.startswith("Delete") else "Applying the change…"
        self.post_message(self.Progressed(message, is_running=progress.stage is ChangeStage.WAITING))

    @on(Progressed)
    def _show_progress_update(self, event: Progressed) -> None:
        """Show a progress update in the status line, or switch to the screen that shows the progress."""
        event.stop()
        if self._show_progress is not None and event.is_running and self.is_open and not self._failure_lines:
            self._show_progress()
            self.action_leave()
            return
        self.set_status((line(TextRun(safe(event.message), Tone.MUTED)),))

    def _show_outcome(self, lines: tuple[Line, ...], *, succeeded: bool) -> None:
        """Refresh the console and report the outcome.

        A failure is shown in the dialog if it is still open. Otherwise, a notification is shown and the dialog
        closes.
        """
        self._state.refresh()
        lines = for_console(lines, self._state.key)
        if self.is_open and not succeeded:
            self._failure_lines = lines
            self.finish(lines)
            return
        self._notify_outcome(lines, succeeded=succeeded)
        if self.is_open:
            self.action_leave()

    def action_leave(self) -> None:
        """Close the dialog, and give up any request that is waiting for a quota."""
        self._quota_notice.cancel()
        super().action_leave()

    def close_for_typeahead(self) -> None:
        """Close the dialog because the user has moved on, first copying any displayed failure to a notification."""
        if self._failure_lines and self.is_open:
            self._notify_outcome(self._failure_lines, succeeded=False)
        super().close_for_typeahead()

    def _notify_outcome(self, lines: tuple[Line, ...], *, succeeded: bool) -> None:
        """Show the outcome as a notification, which stays longer for a failure."""
        self.app.notify(
            "\n".join(map(plain, lines)),
            title="" if f" {safe(self._subject)}" in plain(lines[0]) else safe(self._subject),
            severity="information" if succeeded else "error",
            timeout=LINE_S * (1 + len(lines)) if succeeded else FAILURE_TIMEOUT_S,
            markup=False,
        )


def _consume_exception(planning: asyncio.Task[ChangePlan]) -> None:
    """Retrieve a planning task's exception, so that asyncio does not log it when nobody awaits the plan."""
    if not planning.cancelled():
        planning.exception()
