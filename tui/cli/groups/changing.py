"""The implementation of `ktui group reset`, which previews, applies and exports offset resets."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Any

import click

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.groups.coordinators import (
    may_have_hidden_offsets,
    reject_hidden_topics,
    require_group,
)
from ktui.adapters.changes.groups.offsets_file import format_offsets_csv, read_offsets
from ktui.adapters.changes.groups.reset_change import (
    ResetOffsets,
    ResetTarget,
    parse_topic_selection,
    reset_from_file,
)
from ktui.adapters.changes.groups.share_groups import restorable_offsets
from ktui.adapters.changes.harms import unmeasured_warnings
from ktui.adapters.changes.known_groups import remembering_groups
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
from ktui.adapters.changes.shared_reads import MAX_CHECK_AGE_S, read_together, sharing_reads
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.history.shared_log import remembering_commits
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.tui.cli.changes.change_command import CONFIRMED, is_given, parse_field_values
from ktui.tui.cli.changes.run_change import (
    execute_change,
    print_harms,
    print_next_step,
    print_plan,
    report_outcome,
)
from ktui.tui.cli.changes.several import confirm_harms, plan_with_progress
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.printing import print_change_result, print_lines
from ktui.tui.exports.csv_table import looks_like_formula
from ktui.tui.text.sanitise import safe


def run_reset_command(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui group reset` with the parsed options, and exit the process.

    With only `--export`, it prints the current offsets. Otherwise it shows or applies the reset.
    """
    groups = tuple(dict.fromkeys(given.pop("groups")))
    exports = given.pop("exports")
    executes = given.pop("executes")
    confirmed = given.pop(CONFIRMED)
    if exports and not executes and not has_reset_target(given):
        run_command(lambda: export_offsets(target, groups, given["only"]))
    changes = build_resets(groups, **given)
    run_command(
        lambda: reset_groups(target, changes, exports=exports, executes=executes, confirmed=confirmed)
    )


def has_reset_target(given: Mapping[str, Any]) -> bool:
    """Return whether an option specifies the position to reset to."""
    return any(is_given(given[reset_target.value.replace("-", "_")]) for reset_target in ResetTarget)


def build_resets(groups: Sequence[str], **given: Any) -> list[ResetOffsets]:
    """Build one offset reset per group from the options, reading `--from-file` only once.

    Raises UsageError or ConfigError if the options or the file are invalid.
    """
    operation = OPERATIONS_BY_NAME["reset-offsets"]
    values = parse_field_values(operation, {"group": groups[0], **given})
    changes: list[ResetOffsets] = [operation.build_change({**values, "group": group}) for group in groups]
    file = changes[0].file
    if not file:
        return changes
    if given["only"]:
        raise click.UsageError("--topic cannot be used with --from-file, because the file lists the topics.")
    return [
        reset_from_file(group, file, offsets)
        for group, offsets in read_offsets(file, groups, print_note).items()
    ]


async def reset_groups(
    target: ConnectionConfig,
    changes: Sequence[ResetOffsets],
    *,
    exports: bool,
    executes: bool,
    confirmed: Sequence[str] = (),
) -> int:
    """Show, export or apply the resets one after another, and return the exit code.

    If any reset would be blocked or has a harm that is not confirmed, none is applied.
    """
    async with open_cluster(target, for_change=True, scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        executor = cluster.operator
        with remembering_groups(), remembering_commits():
            if not (exports or executes):
                plans = await plan_with_progress(
                    changes, partial(_show_plan, executor, with_name=len(changes) > 1)
                )
                print_next_step(executor, plans, then="add --execute to reset the offsets.")
                return ExitCode.DONE
            plans = await plan_with_progress(changes, executor.plan)
            if exports:
                _print_planned_offsets(plans, with_notes=not executes)
            if not executes:
                return ExitCode.DONE
            # The exported CSV must contain only offsets.
            print_result = print_error if exports else print_change_result
            if not executor.is_dry_run and not any(plan.refusals for plan in plans):
                plans = await confirm_harms(target, plans, confirmed, ["--export"] if exports else [])
            with sharing_reads(MAX_CHECK_AGE_S) if len(plans) > 1 else nullcontext():
                # The groups are in no batch, so that each is checked for members just before its own request.
                read_together(
                    SubjectKind.TOPIC,
                    (name for plan in plans for name in operation_for(plan.change).topics(plan.change)),
                )
                return await _apply_plans(
                    executor, sorted(plans, key=lambda plan: not plan.refusals), print_result
                )


async def _show_plan(executor: ChangeExecutor, change: ResetOffsets, *, with_name: bool) -> ChangePlan:
    if with_name:
        print_lines((f"{safe(change.group)}:",))
    plan = await executor.plan(change)
    print_plan(plan)
    return plan


async def _apply_plans(
    executor: ChangeExecutor, plans: Sequence[ChangePlan], print_result: Callable[[str], None]
) -> int:
    """Apply the plans in order. After an error, stop and report the groups that were not changed.

    The caller has had the harms confirmed. It puts blocked plans first, so that the guards reject them before
    any request is sent.
    """
    codes: list[int] = []
    executor = executor.for_list() if len(plans) > 1 else executor
    remaining = list(plans)
    shared = {text for text in plans[0].warnings if all(text in plan.warnings for plan in plans)}
    unchecked: dict[str, str] = {}  # A reset that may yet be overwritten is reported after the check.
    reverted = []
    try:
        while remaining:
            plan = remaining.pop(0)
            is_checked_later = (
                len(plans) > 1 and not executor.is_dry_run and unmeasured_warnings(plan.harm_checks)
            )
            code = await execute_change(
                executor,
                plan,
                confirmed=plan.confirmation.expected,
                known_warnings=shared if codes else (),
                print_result=partial(unchecked.__setitem__, plan.name) if is_checked_later else print_result,
            )
            codes.append(code)
        for plan, outcome in await executor.check_lasting():
            unchecked.pop(plan.name, None)
            reverted.append(outcome)
    finally:
        for message in unchecked.values():
            print_result(message)
        if remaining:
            print_error(f"not changed: {safe(', '.join(plan.name for plan in remaining))}")
    codes += map(report_outcome, reverted)
    return max(codes)


def _print_planned_offsets(plans: Sequence[ChangePlan], *, with_notes: bool) -> None:
    """Print the offsets that the plans would commit as CSV, and optionally the plans' warnings and harms."""
    by_group = {}
    for plan in plans:
        assert isinstance(plan.change, ResetOffsets)
        for warning in plan.warnings if with_notes else ():
            print_error(f"note: {safe(warning)}")
        if with_notes:
            print_harms(plan)
        by_group[plan.change.group] = plan.change.offsets
    _print_offsets(by_group)


def _print_offsets(by_group: Mapping[str, Mapping[TopicPartition, int]]) -> None:
    """Print offsets in the CSV format of Kafka's tools, which has no way to mark a name as text."""
    print_lines(map(safe, format_offsets_csv(by_group).split("\n")[:-1]))
    groups = [group for group, offsets in by_group.items() if offsets] if len(by_group) > 1 else []
    topics = (topic for offsets in by_group.values() for topic, _ in offsets)
    if formula := next(filter(looks_like_formula, (*groups, *topics)), None):
        print_note(
            f"a spreadsheet would evaluate the name {formula!r} as a formula. Import the columns as text, or use a "
            "text editor"
        )


async def export_offsets(target: ConnectionConfig, groups: Sequence[str], topics: Sequence[str]) -> int:
    """Print the committed offsets of the groups as CSV, including groups that have active members."""
    only = [parse_topic_selection(text) for text in topics]
    selected_topics = {topic for topic, _ in only}
    async with open_cluster(target, for_change=True, scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        by_group = {}
        code = ExitCode.DONE
        admin = cluster.operator.admin
        for group in groups:
            description = await require_group(admin, group)
            await reject_hidden_topics(
                admin, description, selected_topics, f"The offsets of {group} were not exported"
            )
            if description.unseen is not None and not only:
                print_error(f"note: some offsets of {safe(group)} are unknown: {safe(description.unseen)}")
                code = ExitCode.REFUSED
            elif not only and await may_have_hidden_offsets(admin, description):
                print_note(
                    f"the export for {group} omits any offsets on topics that you are not authorized to "
                    "describe"
                )
            keys = (
                (topic, index)
                for topic, index in description.offsets
                if not only
                or any(name == topic and (indexes is None or index in indexes) for name, indexes in only)
            )
            by_group[group] = await restorable_offsets(admin, description, keys)
    _print_offsets(by_group)
    return code
