"""The implementation of `ktui dlq send-back`."""

import time
from dataclasses import replace
from math import inf
from typing import Any, Final

from ktui.adapters.changes.dlq.selection import SendBack, SendBackSelection
from ktui.adapters.changes.harms import HarmKind, harm_documents
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, ChangeStage
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
from ktui.adapters.changes.shell import format_ktui_command, with_confirmation
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.live.oneshot import open_cluster
from ktui.tui.cli.changes.change_command import CONFIRMED, parse_field_values
from ktui.tui.cli.changes.run_change import obtain_confirmation, print_plan_notes, report_lost, report_outcome
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.fitting.facts import fit_facts
from ktui.tui.cli.printing import print_change_result, print_json, print_text
from ktui.tui.text.sanitise import safe

_PROGRESS_INTERVAL_S: Final = 5.0


def send_back(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui dlq send-back` with the parsed options, and exit the process."""
    executes = given.pop("executes")
    as_json = given.pop("as_json")
    confirmed = given.pop(CONFIRMED)
    operation = OPERATIONS_BY_NAME["send-back"]
    replaces_newer = HarmKind.REPLACE_NEWER_VALUES.clause in (confirmed or "")
    change = operation.build_change(parse_field_values(operation, given) | {"replaces_newer": replaces_newer})
    operation.check(change)
    run_command(lambda: _send_back(target, change, confirmed, executes=executes, as_json=as_json))


async def _send_back(
    target: ConnectionConfig, change: SendBack, confirmed: str | None, *, executes: bool, as_json: bool
) -> int:
    """Show the plan for sending dead letters back, or apply it if `executes` is set, and return the exit code."""
    async with open_cluster(target, for_change=True) as cluster:
        await cluster.snapshot()
        executor = cluster.operator
        try:
            plan = await executor.plan(change)
        except NothingToDoError:
            if as_json:
                print_json(_result_document(change, None, None))
            raise
        if not executes:
            if as_json:
                print_json(_result_document(change, plan, None))
            else:
                print_text(map(safe, fit_facts(plan.facts)))
                print_plan_notes(executor, plan, then=_next_step(plan))
                _print_advice_on_skipped(plan, target)
            return ExitCode.DONE
        for message in () if plan.refusals else (*plan.facts, *plan.warnings):
            print_note(message)
        typed = await obtain_confirmation(plan, confirmed)
        outcome = await executor.apply(plan, typed=typed, report=_ThrottledProgress().report)
    if as_json:
        print_json(_result_document(change, plan, outcome))
    code = report_outcome(outcome, print_error if as_json else print_change_result)
    _print_advice_on_skipped(plan, target)
    return code


def _selection(plan: ChangePlan) -> SendBackSelection:
    assert isinstance(plan.change, SendBack)
    assert plan.change.choice is not None
    return plan.change.choice


def _next_step(plan: ChangePlan) -> str:
    """Return what a dry run advises."""
    if not _selection(plan).record_ids:
        return "no dead letter would be sent."
    if plan.harms:
        return f"to accept the risk and send the records, run: {safe(plan.command)}"
    return "add --execute to send the records."


def _print_advice_on_skipped(plan: ChangePlan, target: ConnectionConfig) -> None:
    """Print the command for one skipped dead letter, which repeats no other record even from a new state directory."""
    if plan.refusals or not (skipped := _selection(plan).superseded):
        return
    assert isinstance(plan.change, SendBack)
    partition, offset, _ = skipped[0]
    args = operation_for(plan.change).command_args(replace(plan.change, only=(partition, offset), first=None))
    phrase = plan.change.topic + HarmKind.REPLACE_NEWER_VALUES.clause
    command = format_ktui_command(with_confirmation(args, phrase), target)
    print_note(f"to send a skipped dead letter, which can replace the newer value, run: {safe(command)}")
    if len(skipped) > 1:
        print_note(
            "without --record, that command sends every dead letter that its state directory does not list as "
            "sent. From a new state directory, it can duplicate those that were not skipped."
        )


def _result_document(
    requested: SendBack, plan: ChangePlan | None, outcome: ChangeOutcome | None
) -> dict[str, Any]:
    """Return the JSON representation of the plan and its outcome. Without a plan, there is nothing to send."""
    change = requested if plan is None else plan.change
    assert isinstance(change, SendBack)
    choice = change.choice
    return {
        "topic": change.topic,
        "state": "done" if plan is None else "planned" if outcome is None else outcome.state.value,
        "targets": {} if choice is None else dict(choice.by_target),
        "sent": change.tally.sent,
        "left": []
        if choice is None
        else [{"reason": reason, "count": count} for reason, count in choice.left.most_common()],
        "payloads_from": {} if choice is None else dict(choice.payloads_from),
        "differ": None if choice is None else choice.comparison.different,
        "not_compared": None if choice is None else choice.comparison.unavailable + choice.comparison.skipped,
        "superseded": []
        if choice is None
        else [{"partition": one[0], "offset": one[1]} for one in choice.superseded],
        "failed_again": [cause.id for cause in change.tally.came_back],
        "transactions": None if choice is None else choice.in_transactions,
        "warnings": [] if plan is None else list(plan.warnings),
        "harms": [] if plan is None else harm_documents(plan.harms),
        "refusals": [] if plan is None else [refusal.message for refusal in plan.refusals],
    }


class _ThrottledProgress:
    """A progress printer that prints a line every few seconds instead of one per batch."""

    def __init__(self) -> None:
        self._reported_at = -inf

    def report(self, progress: ChangeProgress) -> None:
        """Print the progress if the interval has passed. Lost responses are always printed."""
        report_lost(progress)
        if progress.stage is ChangeStage.SENT:
            self._reported_at = time.monotonic()
        elif (
            progress.stage is ChangeStage.WAITING
            and time.monotonic() - self._reported_at >= _PROGRESS_INTERVAL_S
        ):
            self._reported_at = time.monotonic()
            print_error(progress.message)
