"""The implementation of `ktui upgrade finalize`."""

from typing import Any

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.finalize_upgrade import FinalizeUpgrade, FinalizeUpgradeOperation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.upgrades.levels import is_reversible
from ktui.tui.cli.changes.change_command import parse_field_values
from ktui.tui.cli.changes.run_change import execute_change, print_message
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.printing import print_json


def handle_finalize(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui upgrade finalize` with the parsed options, and exit the process."""
    operation = FinalizeUpgradeOperation()
    change = operation.build_change(parse_field_values(operation, given))
    operation.check(change)
    executes = given["execute"]
    confirmed = given["confirmed"]
    as_json = given["as_json"]
    run_command(lambda: _finalize(target, change, confirmed, executes=executes, as_json=as_json))


async def _finalize(
    target: ConnectionConfig, change: FinalizeUpgrade, confirmed: str | None, *, executes: bool, as_json: bool
) -> int:
    """Show the plan, or apply it if `executes` is set, and return the exit code."""
    async with open_cluster(target, for_change=True) as cluster:
        await cluster.snapshot()
        try:
            plan = await cluster.operator.plan(change)
        except NothingToDoError:
            if as_json:
                print_json(_plan_document(change, None))
            raise
        if as_json:
            assert isinstance(plan.change, FinalizeUpgrade)
            print_json(_plan_document(plan.change, plan))
        if executes:
            report = print_error if as_json else print_message
            return await execute_change(cluster.operator, plan, confirmed=confirmed, print_result=report)
    if not as_json:
        for line in (*plan.facts, *plan.warnings):
            print_message(line)
    for refusal in plan.refusals:
        print_error(f"blocked: {refusal.message}")
    if _blockers(plan):
        return ExitCode.GUARDED
    then = "" if plan.refusals else "; add --execute to finalize"
    print_note(f"the controller accepts this plan. Nothing was changed{then}.")
    return ExitCode.DONE


def _blockers(plan: ChangePlan) -> list[str]:
    return [refusal.message for refusal in plan.refusals if refusal.guard is GuardName.UPGRADE_BLOCKER]


def _plan_document(change: FinalizeUpgrade, plan: ChangePlan | None) -> dict[str, object]:
    """Return the JSON of a plan. `plan` is None if there is nothing to change."""
    return {
        "release_version": change.release_version,
        "features": [{"name": name, "from": before, "to": after} for name, before, after in change.updates],
        "reversible": plan is None or is_reversible(change.updates),
        "blockers": [] if plan is None else _blockers(plan),
        "warnings": [] if plan is None else list(plan.warnings),
    }
