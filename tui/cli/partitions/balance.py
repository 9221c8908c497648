"""The implementation of `ktui partition balance`."""

import asyncio
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, NoReturn

import click

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.balance import BalanceDisks, BalanceDisksOperation
from ktui.adapters.changes.operations.cancel_balance import CancelBalance
from ktui.adapters.changes.operations.resume_balance import ResumeBalance, ResumeBalanceOperation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.tui.cli.changes.change_command import CONFIRMED, is_given, parse_field_values
from ktui.tui.cli.changes.run_change import obtain_confirmation, print_plan_notes, report_outcome
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.partitions.balance_output import plan_document, print_plan, save_plan
from ktui.tui.cli.partitions.balance_progress import PlanningProgress, RunProgress
from ktui.tui.cli.printing import print_change_result, print_json
from ktui.tui.text.sanitise import safe

_PLANNING_OPTIONS: Final = {"below": "--below", "to_brokers": "--to-broker", "plan_file": "--save-plan"}
_PACE_OPTIONS: Final = {"limit": "--limit", "throttle": "--throttle", "moves_per_broker": "--max-moves"}


def handle_balance(target: ConnectionConfig, given: dict[str, Any]) -> NoReturn:
    """Run `ktui partition balance` with the parsed options, and exit the process."""
    operation = BalanceDisksOperation()
    as_json = given["as_json"]
    values = parse_field_values(operation, given)
    if given["cancel"]:
        _reject_options(given, "--cancel", {**_PLANNING_OPTIONS, **_PACE_OPTIONS, "resume": "--resume"})
        run_command(lambda: end_balance(target, CancelBalance(), as_json=as_json, confirmed=given[CONFIRMED]))
    if given[CONFIRMED] is not None:
        raise click.UsageError("--confirm requires --cancel.")
    if given["resume"]:
        _reject_options(given, "--resume", _PLANNING_OPTIONS)
        run_command(
            lambda: end_balance(target, ResumeBalanceOperation().build_change(values), as_json=as_json)
        )
    if given["plan_file"] == "":
        raise click.UsageError("--save-plan: must not be empty.")
    change = operation.build_change(values)
    plan_file = None if given["plan_file"] is None else Path(given["plan_file"])
    run_command(
        lambda: balance(target, change, executes=given["is_real"], as_json=as_json, plan_file=plan_file)
    )


def _reject_options(given: dict[str, Any], flag: str, options: dict[str, str]) -> None:
    """Raise UsageError if one of the options, which are listed by parameter name, was given together with `flag`."""
    for name, option in options.items():
        if is_given(given[name]):
            raise click.UsageError(f"{flag} and {option} cannot be used together.")


async def balance(
    target: ConnectionConfig, change: BalanceDisks, *, executes: bool, as_json: bool, plan_file: Path | None
) -> int:
    """Print the plan of a balance, and run it if `executes` is set."""
    async with open_cluster(target, for_change=True, with_timeline=False) as cluster:
        with PlanningProgress(is_terminal=sys.stderr.isatty()) as progress:
            require_topics(await cluster.snapshot())
            plan = await cluster.operator.plan(replace(change, on_progress=progress.report))
        assert isinstance(plan.change, BalanceDisks)
        moves = plan.change.moves
        if executes and any(
            moves or refusal.guard is GuardName.UNFINISHED_BALANCE for refusal in plan.refusals
        ):
            await cluster.operator.apply(plan)  # This audits the refusal and raises it.
        _show(plan, as_json=as_json)
        if plan_file is not None:
            await asyncio.to_thread(save_plan, plan_file, moves)
            print_note(f"the plan was saved to {safe(str(plan_file))}")
        if not moves:
            unfinished = [one.message for one in plan.refusals if one.guard is GuardName.UNFINISHED_BALANCE]
            for note in (*plan.warnings, *unfinished):
                print_note(safe(note))
            return ExitCode.DONE
        if not executes:
            print_plan_notes(cluster.operator, plan, then="add --execute to start the balance.")
            return ExitCode.DONE
        return await execute_run(cluster.operator, plan, as_json=as_json)


async def end_balance(
    target: ConnectionConfig,
    change: ResumeBalance | CancelBalance,
    *,
    as_json: bool,
    confirmed: str | None = None,
) -> int:
    """Resume or cancel the cluster's unfinished balance."""
    async with open_cluster(target, for_change=True, with_timeline=False) as cluster:
        await cluster.wait_until_reachable()
        try:
            plan = await cluster.operator.plan(change)
        except NothingToDoError:
            if as_json:
                print_json(plan_document(change))
            raise
        if target.is_dry_run or not plan.refusals:
            _show(plan, as_json=as_json)
        if target.is_dry_run:
            print_plan_notes(cluster.operator, plan, then="")
            return ExitCode.DONE
        return await execute_run(cluster.operator, plan, as_json=as_json, confirmed=confirmed)


def _show(plan: ChangePlan, *, as_json: bool) -> None:
    assert isinstance(plan.change, BalanceDisks | ResumeBalance | CancelBalance)
    if as_json:
        print_json(plan_document(plan.change))
    else:
        print_plan(plan, () if isinstance(plan.change, CancelBalance) else plan.change.moves)


async def execute_run(
    executor: ChangeExecutor, plan: ChangePlan, *, as_json: bool = False, confirmed: str | None = None
) -> int:
    """Apply the plan of a batched run, showing its progress, and report the outcome."""
    for warning in plan.warnings:
        print_note(safe(warning))
    typed = await obtain_confirmation(plan, confirmed)
    with RunProgress(is_terminal=sys.stderr.isatty()) as progress:
        outcome = await executor.apply(plan, typed=typed, report=progress.report)
    return report_outcome(outcome, print_error if as_json else print_change_result)
