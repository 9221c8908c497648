"""The implementation of `ktui quorum add` and `ktui quorum remove`."""

from typing import Any

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.add_voter import AddVoterOperation
from ktui.adapters.changes.operations.remove_voter import RemoveVoterOperation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.quorum.listeners import format_listeners
from ktui.adapters.changes.quorum.voter_operation import VoterChange, VoterOperation
from ktui.adapters.changes.quorum.voter_set import VoterSet
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.tui.cli.changes.change_command import parse_field_values
from ktui.tui.cli.changes.run_change import execute_change, print_message, print_plan_notes
from ktui.tui.cli.exits import ExitCode, print_error, run_command
from ktui.tui.cli.printing import print_change_result, print_json


def handle_add(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui quorum add` with the parsed options, and exit the process."""
    _handle(AddVoterOperation(), target, given)


def handle_remove(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui quorum remove` with the parsed options, and exit the process."""
    _handle(RemoveVoterOperation(), target, given)


def _handle(operation: VoterOperation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
    change = operation.build_change(parse_field_values(operation, given))
    run_command(lambda: _change_voters(target, change, executes=given["execute"], as_json=given["as_json"]))


async def _change_voters(
    target: ConnectionConfig, change: VoterChange, *, executes: bool, as_json: bool
) -> int:
    """Show the plan, apply it if `executes` is set, and return the exit code."""
    async with open_cluster(target, for_change=True, scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        executor = cluster.operator
        plan = await executor.plan(change)
        if as_json:
            print_json(_plan_document(plan))
        else:
            for fact in plan.facts:
                print_message(fact)
        if executes:
            return await execute_change(
                executor, plan, print_result=print_error if as_json else print_change_result
            )
    print_plan_notes(executor, plan, then="add --execute to apply the plan.")
    is_unsafe = any(refusal.guard is GuardName.QUORUM for refusal in plan.refusals)
    return ExitCode.GUARDED if is_unsafe else ExitCode.DONE


def _plan_document(plan: ChangePlan) -> dict[str, object]:
    change = plan.change
    assert isinstance(change, VoterChange)
    return {
        "id": change.controller,
        "directory_id": change.directory_id,
        "listeners": format_listeners(change.listeners),
        "before": change.before and _voters_document(change.before),
        "after": change.after and _voters_document(change.after),
        "blockers": [refusal.message for refusal in plan.refusals],
        "warnings": list(plan.warnings),
    }


def _voters_document(voters: VoterSet) -> dict[str, object]:
    return {
        "voters": sorted(voters.voters),
        "caught_up": sorted(voters.live),
        "failures_tolerated": voters.tolerated_failures,
    }
