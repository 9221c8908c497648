"""The implementation of `ktui topic delete`. A named topic is confirmed and deleted as a separate change."""

import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.observer import is_unapplied
from ktui.adapters.changes.operations.delete_topic import LATE_WRITE_WARNING
from ktui.adapters.changes.operations.delete_topics import DeleteTopics, write_warnings
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.shell import format_restore_command
from ktui.adapters.changes.topic_checks import TopicMissingError
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.user_sources import planned_together, sharing_group_scans
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.formats import counted
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.tui.cli.changes.change_command import CONFIRMED
from ktui.tui.cli.changes.change_progress import apply_with_progress
from ktui.tui.cli.changes.matching import change_matching_topics, parse_patterns
from ktui.tui.cli.changes.run_change import (
    check_confirmed_names,
    prompt_line,
    report_dry_run,
    report_lost,
    report_outcome,
)
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.text.formats import number, size_with_unit
from ktui.tui.text.sanitise import safe


def run_delete_command(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui topic delete` with the parsed command-line options in `given`."""
    directory = given.get("backup")
    if directory is not None and not directory.strip():
        raise click.UsageError("--backup: must not be empty.")
    if directory is None and given.get("assume_compacted"):
        raise click.UsageError("--assume-compacted requires --backup.")
    if directory is not None and given.get("ignore_disputed_metadata"):
        raise click.UsageError(
            "--ignore-disputed-metadata cannot be used with --backup, which could be incomplete."
        )
    if given.get("patterns"):
        _run_matching_deletion(target, given)
        return
    if not given["topics"]:
        raise click.UsageError("Missing argument 'TOPIC...'. Name the topics, or use --match PATTERN.")
    run_command(
        lambda: delete_topics(
            target,
            given["topics"],
            given[CONFIRMED],
            if_exists=given["if_exists"],
            ignores_tiered_storage=given.get("ignore_tiered_storage", False),
            backup_directory=None if directory is None else Path(directory),
            assumes_compaction=given.get("assume_compacted", False),
            ignores_dispute=given.get("ignore_disputed_metadata", False),
        )
    )


def _run_matching_deletion(target: ConnectionConfig, given: Mapping[str, Any]) -> None:
    if given["topics"]:
        raise click.UsageError(
            "Specify either topics or --match, not both. Quote the pattern, so that the shell does not expand it."
        )
    if len(set(given[CONFIRMED])) > 1:
        raise click.UsageError("With --match, pass --confirm once, with a phrase such as 'delete 60 topics'.")
    patterns = parse_patterns(given["patterns"])
    confirmed = next(iter(given[CONFIRMED]), None)
    template = DeleteTopic(
        "",
        ignores_tiered_storage=given["ignore_tiered_storage"],
        backup_directory=None if given["backup"] is None else Path(given["backup"]),
        assumes_compaction=given["assume_compacted"],
        ignores_dispute=given["ignore_disputed_metadata"],
        skips_prompt=target.is_dry_run or confirmed is not None,
    )

    def build(names: Sequence[str]) -> DeleteTopics:
        return DeleteTopics(tuple(replace(template, name=name) for name in names), patterns)

    run_command(
        lambda: change_matching_topics(
            target, patterns, build, confirmed=confirmed, if_exists=given["if_exists"]
        )
    )


async def delete_topics(
    target: ConnectionConfig,
    names: Sequence[str],
    confirmed: Sequence[str],
    *,
    if_exists: bool = False,
    ignores_tiered_storage: bool = False,
    backup_directory: Path | None = None,
    assumes_compaction: bool = False,
    ignores_dispute: bool = False,
) -> int:
    """Plan and confirm the deletion of every topic, then delete them in turn and return the exit code.

    Stops at the first deletion that is refused. With `if_exists`, missing topics are skipped.
    """
    unique_names = list(dict.fromkeys(names))
    if not target.is_dry_run:
        check_confirmed_names(unique_names, confirmed, "topics")
    async with open_cluster(target, for_change=True, scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        operator = cluster.operator
        options = (ignores_tiered_storage, backup_directory, None, assumes_compaction, ignores_dispute)
        changes = [
            DeleteTopic(name, None, *options, skips_prompt=target.is_dry_run or name in confirmed)
            for name in unique_names
        ]
        plans = await _plan_deletions(operator, changes, if_exists=if_exists)
        if target.is_dry_run:
            return report_dry_run([replace(plan, warnings=_warnings(plan)) for plan in plans])
        typed = {plan.name: await _get_confirmation(plan, confirmed) for plan in plans}
        if backup_directory is not None and confirmed:  # A prompt has already shown the warning.
            print_note(LATE_WRITE_WARNING)
        codes = []
        remaining = [
            one if one.name in confirmed else as_reviewed(one) for one in _plans_to_apply(plans, typed)
        ]
        try:
            while remaining:
                plan = remaining.pop(0)
                if backup_directory is None:
                    outcome = await operator.apply(plan, typed=typed[plan.name], report=report_lost)
                else:
                    outcome = await apply_with_progress(operator, plan, typed[plan.name])
                codes.append(report_outcome(outcome))
                if (backup := plan.definitions[0].backup) is not None:
                    print_note(f"to plan a restore, run: {safe(format_restore_command(backup, target))}")
        except BaseException as error:
            _report_kept(plan, remaining, error)
            raise
    return max(codes, default=ExitCode.DONE)


def _report_kept(failed: ChangePlan, remaining: Sequence[ChangePlan], error: BaseException) -> None:
    """Name the topics that survive a run which ended early. A topic with an unknown outcome is not among them."""
    if remaining:
        kept = [failed, *remaining] if is_unapplied(error) else remaining
        print_error(f"not deleted: {safe(', '.join(one.name for one in kept))}")


async def _plan_deletions(
    executor: ChangeExecutor, changes: Sequence[DeleteTopic], *, if_exists: bool
) -> list[ChangePlan]:
    """Plan the deletion of each topic. Raises TopicMissingError for a missing topic, unless `if_exists` is set."""
    plans = []
    with planned_together(), sharing_group_scans(len(changes)):
        for change in changes:
            try:
                plans.append(await executor.plan(change))
            except TopicMissingError as error:
                if not if_exists:
                    raise
                print_error(str(error))
    return plans


async def _get_confirmation(plan: ChangePlan, confirmed: Sequence[str]) -> str | None:
    """Return the name that confirms a deletion, from `--confirm` or by prompting the user.

    Returns None if a guard will refuse the plan anyway.
    """
    if plan.refusals:
        return None
    if plan.name in confirmed:
        return plan.name
    return await prompt_line("\n".join(_impact_lines(plan)) + "\nType the topic name to delete it: ")


def _plans_to_apply(plans: Sequence[ChangePlan], typed: Mapping[str, str | None]) -> Sequence[ChangePlan]:
    """Return all plans, or only the first that a guard will refuse, so that nothing is deleted before the refusal."""
    return next(([plan] for plan in plans if plan.refusals or typed[plan.name] != plan.name), plans)


def _impact_lines(plan: ChangePlan) -> list[str]:
    """Return a summary of the topic to be deleted, followed by the plan's warnings."""
    impact = plan.impact
    assert impact is not None
    partitions = "? partitions" if impact.partitions is None else counted(impact.partitions, "partition")
    lines = [
        f"{safe(plan.name)}  id {topic_id_text(impact.topic_id) or '?'}  "
        f"{partitions}  RF {number(impact.replication_factor)}  "
        f"size {size_with_unit(impact.size_bytes)}  on cluster {safe(plan.cluster_id or '?')}"
    ]
    return lines + [f"  {safe(text)}" for text in (*plan.facts, *_warnings(plan))]


def _warnings(plan: ChangePlan) -> tuple[str, ...]:
    """Return the plan's warnings, plus one about recent writes."""
    assert plan.impact is not None
    return (*plan.warnings, *write_warnings(plan.impact, time.time()))
