"""The steps shared by all change commands: show the plan, confirm it, apply it and report the outcome."""

from __future__ import annotations

import shlex
import sys
from collections.abc import Callable

from ktui.adapters.changes.change import Change, ConfirmKind
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operator import Operator
from ktui.adapters.changes.plan import ChangeProgress, ChangeStage, Outcome, OutcomeState, Plan
from ktui.adapters.changes.registry import operation_of
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import GuardRefused
from ktui.adapters.live.one_round import open_cluster
from ktui.tui.cli.exits import Exit, complain
from ktui.tui.cli.printing import print_lines, tell_change
from ktui.tui.text.sanitise import safe

_SUCCESS_STATES = frozenset({OutcomeState.DONE, OutcomeState.STARTED})
_ALWAYS_REPORTED = frozenset({ChangeStage.LOST, ChangeStage.INTERRUPTED})


async def change_cluster(
    target: ConnectionConfig,
    change: Change,
    *,
    confirmed: str | None = None,
    is_tried: bool = False,
    tells: Callable[[str], None] = tell_change,
) -> int:
    """Connect to the cluster, apply the change and return the exit code.

    With `is_tried`, the cluster only validates the change. `tells` receives the success message.
    """
    async with open_cluster(target, for_change=True) as cluster:
        await (cluster.snapshot() if operation_of(change).reads_snapshot else cluster.wait_until_reachable())
        if is_tried:
            return await validate(cluster.operator, change)
        return await carry_out(cluster.operator, change, confirmed=confirmed, tells=tells)


async def carry_out(
    operator: Operator,
    change: Change | Plan,
    *,
    confirmed: str | None = None,
    tells_moves: bool = False,
    tells: Callable[[str], None] = tell_change,
) -> int:
    """Plan a change unless it is already a plan, confirm it if required, apply it and return the exit code.

    With `tells_moves`, reassignment progress is printed. `tells` receives the success message.
    """
    plan = change if isinstance(change, Plan) else await operator.plan(change)
    for warning in plan.warnings:
        complain(f"note: {safe(warning)}")
    confirmation = await typed_for(plan, confirmed)
    printer = _ProgressPrinter(tells_moves)
    return tell(await operator.apply(plan, typed=confirmation, report=printer.report), tells)


async def show_plan(operator: Operator, change: Change, *, then: str) -> int:
    """Print the plan of a change without applying it. `then` explains how to apply it."""
    plan = await operator.plan(change)
    for fact in plan.facts:
        say(fact)
    for warning in plan.warnings:
        complain(f"note: {safe(warning)}")
    for refusal in plan.refusals:
        complain(f"note: this change would be blocked: {safe(refusal.sentence)}")
    complain(f"note: nothing was changed; {then}")
    return Exit.DONE


async def validate(operator: Operator, change: Change) -> int:
    """Have the cluster validate the change without applying it, and print the plan and the result."""
    plan = await operator.plan(change)
    result = await operator.validate(change)
    for fact in plan.facts:
        say(fact)
    for warning in plan.warnings:
        complain(f"note: {safe(warning)}")
    say(operation_of(change).dry_run_message(change, result))
    return Exit.DONE


async def typed_for(plan: Plan, confirmed: str | None) -> str | None:
    """Return the confirmation text for a plan, from `--confirm` or from a prompt.

    For a simple yes/no confirmation, running the command is enough. Raises `GuardRefused` if a prompt is needed
    but there is no terminal.
    """
    confirmation = plan.confirmation
    if confirmation.kind in (ConfirmKind.NONE, ConfirmKind.YES) or plan.refusals:
        return confirmation.expected
    if confirmed is not None:
        return confirmed
    if not is_interactive():
        raise GuardRefused(
            GuardName.NAME,
            f"Nothing was changed: {safe(plan.name)} was not confirmed. Without a terminal, confirm "
            f"with --confirm {safe(shlex.quote(confirmation.expected))}.",
        )
    lines = [*map(safe, plan.facts)]
    spaces_hint = ", including the leading or trailing spaces," if confirmation.has_surrounding_spaces else ""
    return await typed_line(
        "\n".join([*lines, f"Type {safe(confirmation.expected)}{spaces_hint} to continue: "])
    )


async def typed_line(prompt: str) -> str | None:
    """Prompt on standard error and return the line that the user enters, without its newline, or None at end of
    input.
    """
    sys.stderr.write(prompt)
    sys.stderr.flush()
    line: str | Exception = ""
    try:
        line = await daemon_thread.start(sys.stdin.readline, "typed name")
    finally:
        if not isinstance(line, str) or not line.endswith("\n"):
            sys.stderr.write("\n")
    return line.rstrip("\n") if isinstance(line, str) and line else None


class _ProgressPrinter:
    """A printer of change progress on standard error.

    It always reports lost responses and interruptions. It reports reassignment progress only on request.
    """

    def __init__(self, reports_reassignments: bool) -> None:
        self._reports_reassignments = reports_reassignments
        self._last = ""

    def report(self, progress: ChangeProgress) -> None:
        """Print the progress message, unless its stage is not reported or it repeats the previous message."""
        should_print = progress.stage in _ALWAYS_REPORTED or (
            self._reports_reassignments and progress.stage is ChangeStage.WAITING
        )
        if should_print and progress.sentence != self._last:
            self._last = progress.sentence
            complain(safe(progress.sentence))


def report_lost(progress: ChangeProgress) -> None:
    """Print a progress message only if it reports a lost response or an interrupted change."""
    if progress.stage in _ALWAYS_REPORTED:
        complain(safe(progress.sentence))


def tell(outcome: Outcome, tells: Callable[[str], None] = tell_change) -> int:
    """Print the outcome of a change with its notes, and return the matching exit code."""
    is_success = outcome.state in _SUCCESS_STATES
    if is_success:
        tells(safe(outcome.sentence))
    else:
        complain(safe(outcome.sentence))
    for note in outcome.notes:
        complain(f"note: {safe(note)}")
    for path in outcome.saved_to:
        complain(f"note: the definition was saved to {safe(str(path))}")
    return Exit.DONE if is_success else Exit.UNKNOWN


def say(sentence: str) -> None:
    """Sanitise a message and print it to standard output."""
    print_lines((safe(sentence),))


def is_interactive() -> bool:
    """Return whether both standard input and standard error are terminals."""
    return sys.stdin.isatty() and sys.stderr.isatty()
