"""The implementation of `ktui dlq send-back`."""

from __future__ import annotations

import shlex
import time
from math import inf
from typing import Any, Final

from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.harms import HarmKind, harm_documents
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, ChangeStage
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.live.oneshot import open_cluster
from ktui.tui.cli.changes.change_command import CONFIRMED, parse_field_values
from ktui.tui.cli.changes.run_change import obtain_confirmation, report_lost, report_outcome, show_plan
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.printing import print_change_result, print_json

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
        if not executes and not as_json:
            return await show_plan(executor, change, then="add --execute to send the records.")
        try:
            plan = await executor.plan(change)
        except NothingToDoError:
            if as_json:
                print_json(_result_document(change, None, None))
            raise
        if not executes:
            print_json(_result_document(change, plan, None))
            return ExitCode.DONE
        for message in () if plan.refusals else (*plan.facts, *plan.warnings):
            print_note(message)
        typed = await obtain_confirmation(plan, confirmed)
        outcome = await executor.apply(plan, typed=typed, report=_ThrottledProgress().report)
    if as_json:
        print_json(_result_document(change, plan, outcome))
    code = report_outcome(outcome, print_error if as_json else print_change_result)
    assert isinstance(plan.change, SendBack)
    if plan.change.choice is not None and plan.change.choice.superseded:
        phrase = shlex.quote(change.topic + HarmKind.REPLACE_NEWER_VALUES.clause)
        print_note(f"to send the skipped dead letters and lose the newer values, add --confirm {phrase}")
    return code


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
