"""Confirms the harms of a command that makes one change for each name, before it makes the first."""

from collections.abc import Awaitable, Callable, Sequence

from ktui.adapters.changes.batch import plan_each
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError
from ktui.adapters.common.shell_words import Positional
from ktui.tui.cli.changes.change_progress import periodic_progress
from ktui.tui.cli.changes.run_change import (
    obtain_confirmation,
    print_harms,
    unconfirmed_harm_error,
)
from ktui.tui.cli.interactive import is_interactive
from ktui.tui.text.sanitise import safe


async def confirm_harms(
    target: ConnectionConfig, plans: Sequence[ChangePlan], confirmed: Sequence[str], flags: Sequence[str] = ()
) -> list[ChangePlan]:
    """Return the plans once all their harms are confirmed. Raises GuardError.

    `flags` are the options of the command that the plans do not know.
    """
    pending = [plan for plan in plans if plan.harms and plan.confirmation.expected not in confirmed]
    if not pending:
        return list(plans)
    if confirmed or not is_interactive():
        for plan in pending:
            print_harms(plan)
        raise unconfirmed_harm_error(_accepting_command(target, plans, flags))
    for plan in pending:
        if await obtain_confirmation(plan, None) != plan.confirmation.expected:
            raise GuardError(GuardName.NAME, f"Nothing was changed: {safe(plan.name)} was not confirmed.")
    return [as_reviewed(plan) for plan in plans]


def _accepting_command(target: ConnectionConfig, plans: Sequence[ChangePlan], flags: Sequence[str]) -> str:
    """Return the command that makes all changes and accepts their harms."""
    words = operation_for(plans[0].change).command_args(plans[0].change)
    at = next(index for index, word in enumerate(words) if isinstance(word, Positional))
    names = (Positional(plan.name) for plan in plans)
    confirmations = (
        word for plan in plans if plan.harms for word in ("--confirm", plan.confirmation.expected)
    )
    return format_ktui_command((*words[:at], *names, *words[at + 1 :], *flags, *confirmations), target)


async def plan_with_progress[C: Change, T](
    changes: Sequence[C], plan: Callable[[C], Awaitable[T]]
) -> list[T]:
    """Plan each change of a list as `plan_each` does, and say at intervals how many have been checked."""
    planned = 0

    async def plan_one(change: C) -> T:
        nonlocal planned
        result = await plan(change)
        planned += 1
        return result

    with periodic_progress(lambda: f"Checked {planned:,} of {len(changes):,} changes so far."):
        return await plan_each(changes, plan_one)
