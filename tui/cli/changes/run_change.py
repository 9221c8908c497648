"""What all commands that change a cluster have in common: the plan shown, confirmed, applied, and its end told."""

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

_GOOD = frozenset({OutcomeState.DONE, OutcomeState.STARTED})
_ALWAYS_TOLD = frozenset({ChangeStage.LOST, ChangeStage.INTERRUPTED})


async def change_cluster(
    target: ConnectionConfig,
    change: Change,
    *,
    confirmed: str | None = None,
    is_tried: bool = False,
    tells: Callable[[str], None] = tell_change,
) -> int:
    """Connect, and make the change; `is_tried`: only have the cluster check it.

    `tells` gets the sentence that it is done.
    """
    async with open_cluster(target, for_change=True) as cluster:
        await (cluster.snapshot() if operation_of(change).reads_snapshot else cluster.reached())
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
    """Plan it unless it is a plan, have it confirmed where the command alone is not enough, and apply it."""
    plan = change if isinstance(change, Plan) else await operator.plan(change)
    for warning in plan.warnings:
        complain(f"note: {safe(warning)}")
    typed = await typed_for(plan, confirmed)
    told = _Told(tells_moves)
    return tell(await operator.apply(plan, typed=typed, report=told.report), tells)


async def show_plan(operator: Operator, change: Change, *, then: str) -> int:
    """What would be done, on standard output; `then`: how to do it."""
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
    """A dry run: the difference, and that it could be made."""
    plan = await operator.plan(change)
    answer = await operator.validate(change)
    for fact in plan.facts:
        say(fact)
    for warning in plan.warnings:
        complain(f"note: {safe(warning)}")
    say(operation_of(change).tried(change, answer))
    return Exit.DONE


async def typed_for(plan: Plan, confirmed: str | None) -> str | None:
    """What the plan asks for: given, typed, or said by the command itself."""
    asked = plan.confirmation
    if asked.kind in (ConfirmKind.NONE, ConfirmKind.YES) or plan.refusals:
        return asked.expected
    if confirmed is not None:
        return confirmed
    if not is_interactive():
        raise GuardRefused(
            GuardName.NAME,
            f"Nothing was changed: {safe(plan.name)} was not confirmed. Without a terminal, confirm "
            f"with --confirm {safe(shlex.quote(asked.expected))}.",
        )
    lines = [*map(safe, plan.facts)]
    blanks = ", including the leading or trailing spaces," if asked.has_blanks_at_ends else ""
    return await typed_line("\n".join([*lines, f"Type {safe(asked.expected)}{blanks} to continue: "]))


async def typed_line(prompt: str) -> str | None:
    """A line from the terminal, without its end; None when there is none."""
    sys.stderr.write(prompt)
    sys.stderr.flush()
    line: str | Exception = ""
    try:
        line = await daemon_thread.start(sys.stdin.readline, "typed name")
    finally:
        if not isinstance(line, str) or not line.endswith("\n"):
            sys.stderr.write("\n")
    return line.rstrip("\n") if isinstance(line, str) and line else None


class _Told:
    """Progress on standard error: what was lost always, how a move goes on where that is wanted."""

    def __init__(self, tells_moves: bool) -> None:
        self._tells_moves = tells_moves
        self._last = ""

    def report(self, progress: ChangeProgress) -> None:
        is_told = progress.stage in _ALWAYS_TOLD or (
            self._tells_moves and progress.stage is ChangeStage.WAITING
        )
        if is_told and progress.sentence != self._last:
            self._last = progress.sentence
            complain(safe(progress.sentence))


def report_lost(progress: ChangeProgress) -> None:
    """What nobody must miss: a lost answer, and what is known of a change that was interrupted."""
    if progress.stage in _ALWAYS_TOLD:
        complain(safe(progress.sentence))


def tell(outcome: Outcome, tells: Callable[[str], None] = tell_change) -> int:
    """The end in a sentence, and the exit code that goes with it."""
    is_good = outcome.state in _GOOD
    if is_good:
        tells(safe(outcome.sentence))
    else:
        complain(safe(outcome.sentence))
    for note in outcome.notes:
        complain(f"note: {safe(note)}")
    for path in outcome.saved_to:
        complain(f"note: the definition was saved to {safe(str(path))}")
    return Exit.DONE if is_good else Exit.UNKNOWN


def say(sentence: str) -> None:
    print_lines((safe(sentence),))


def is_interactive() -> bool:
    return sys.stdin.isatty() and sys.stderr.isatty()
