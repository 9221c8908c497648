"""The implementation of `ktui topic delete-records --offset-json-file`. Each topic is a separate change."""

from collections.abc import Mapping, Sequence
from typing import Any

import click

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.topics.delete_records_file import read_cutoffs
from ktui.adapters.changes.topics.remote_metadata import OVERRIDE
from ktui.adapters.changes.user_sources import planned_together
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError, NothingToDoError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.tui.cli.changes.run_change import (
    check_confirmed_names,
    obtain_confirmation,
    report_dry_run,
    report_lost,
    report_outcome,
)
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.text.sanitise import safe


def changes_from_file(given: Mapping[str, Any]) -> list[DeleteRecords]:
    """Return a deletion for each topic in the file, or for the named one. Raises UsageError or ConfigError."""
    if given["offset"] is not None or given["time"] is not None or given["partitions"]:
        raise click.UsageError(
            "--offset-json-file cannot be used with --before-offset, --before or --partition."
        )
    file = given["file"]
    only = given["topic"]
    cutoffs = read_cutoffs(file)
    if only is not None and only not in cutoffs:
        raise ConfigError(f"{file} has no offsets for {safe(only)}.")
    return [
        DeleteRecords(
            topic,
            partitions=tuple(offsets),
            listed=offsets,
            file=file,
            ignores_tiered_storage=given[OVERRIDE.name],
        )
        for topic, offsets in cutoffs.items()
        if only in (None, topic)
    ]


async def delete_listed_records(
    target: ConnectionConfig, changes: Sequence[DeleteRecords], confirmed: Sequence[str]
) -> int:
    """Plan and confirm every deletion before applying the first, and return the exit code."""
    if not target.is_dry_run:
        check_confirmed_names([change.topic for change in changes], confirmed, "topics")
    async with open_cluster(target, for_change=True, needs_configs=False, scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        plans = await _plan_deletions(cluster.operator, changes)
        if target.is_dry_run:
            return report_dry_run(plans)
        codes = []
        for plan, typed in await _confirm(plans, confirmed):
            codes.append(report_outcome(await cluster.operator.apply(plan, typed=typed, report=report_lost)))
    return max(codes, default=ExitCode.DONE)


async def _plan_deletions(executor: ChangeExecutor, changes: Sequence[DeleteRecords]) -> list[ChangePlan]:
    """Plan each deletion, skipping the topics that have no records before their offsets."""
    plans = []
    with planned_together():
        for change in changes:
            try:
                plans.append(await executor.plan(change))
            except NothingToDoError as nothing:
                print_error(str(nothing))
    return plans


async def _confirm(
    plans: Sequence[ChangePlan], confirmed: Sequence[str]
) -> list[tuple[ChangePlan, str | None]]:
    """Return each plan with its confirmation, or only one that will be refused, so that nothing else is deleted."""
    accepted: list[tuple[ChangePlan, str | None]] = []
    for plan in sorted(plans, key=lambda plan: not plan.refusals):
        for warning in plan.warnings:
            print_note(safe(warning))
        is_confirmed = plan.name in confirmed
        typed = await obtain_confirmation(plan, plan.name if is_confirmed else None)
        if plan.refusals or typed != plan.confirmation.expected:
            return [(plan, typed)]
        accepted.append((plan if is_confirmed else as_reviewed(plan), typed))
    return accepted
