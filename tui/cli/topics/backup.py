"""The implementation of `ktui topic backup` and `ktui topic restore`."""

import json
import os
import time
from dataclasses import replace
from datetime import UTC
from pathlib import Path
from typing import Any

import click
from msgspec import to_builtins

from ktui.adapters.changes.backups import back_up_by_name, last_backup, track_backup
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.harms import harm_documents
from ktui.adapters.changes.operations.restore_topic import RestoreTopicOperation
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.parsing.timestamps import InvalidTimeError, parse_timestamp_ms
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.adapters.topics.backups.backup import BackupOptions, backup_warnings, check_destination
from ktui.adapters.topics.backups.file_format import Header, Trailer
from ktui.adapters.topics.backups.verification import verify_backup
from ktui.tui.cli.changes.change_command import CONFIRMED, parse_field_values
from ktui.tui.cli.changes.change_progress import apply_with_progress, showing_progress
from ktui.tui.cli.changes.run_change import obtain_confirmation, print_plan_notes, report_outcome
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.guarded_clusters import with_known_profiles
from ktui.tui.cli.interactive import is_interactive
from ktui.tui.cli.printing import print_change_result, print_lines, print_text
from ktui.tui.cli.reports.gaps import RETRY, WAIT_FOR_TRANSACTION, report_completeness
from ktui.tui.text.backups import backup_summary
from ktui.tui.text.formats import percent
from ktui.tui.text.sanitise import safe


def run_backup_command(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui topic backup` with the parsed command-line options in `given`."""
    if given["file"].strip() in ("", "-"):
        raise click.UsageError("FILE: specify a file name. A backup cannot be written to standard output.")
    try:
        start = given["start"]
        from_ms = None if start is None else parse_timestamp_ms(start, round(time.time() * 1000), UTC)
    except InvalidTimeError as error:
        raise click.UsageError(f"--from: {error.advice.rstrip('.')}.") from None
    options = BackupOptions(
        Path(given["file"]),
        target.timeout_s,
        target.mask_rules,
        given["bytes_per_s"],
        from_ms,
        checks_space=not given["skip_space_check"],
        needs_open_transactions=False,
    )
    run_command(lambda: _back_up(target, given["name"], options, as_json=given["as_json"]))


async def _back_up(target: ConnectionConfig, name: str, options: BackupOptions, *, as_json: bool) -> int:
    target = with_known_profiles(target)
    check_destination(options.path)
    async with open_cluster(target, needs_configs=is_interactive(), scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        cluster_id = (await cluster.operator.admin.identity()).cluster_id
        target = with_masks(target, cluster_id)
        options = replace(options, mask_rules=target.mask_rules)
        last_attempt = last_backup(cluster_id, name)
        if reminder := last_attempt.reminder():
            print_note(safe(reminder))
        with track_backup(name, options.path, last_attempt), showing_progress() as show:
            show(f"Backing up {name}: reading offsets")
            result = await back_up_by_name(
                cluster.operator.admin,
                name,
                options,
                lambda done, total: show(f"Backing up {name}: {percent(done, total)} of {total:,} offsets"),
            )
    warnings = list(backup_warnings(result.header, result.trailer))
    if as_json:
        document = _backup_document(result.path, result.header, result.trailer)
        document |= {"file_bytes": result.file_bytes, "complete": result.is_complete, "warnings": warnings}
        print_lines((json.dumps(document),))
    else:
        (print_change_result if result.is_complete else print_error)(safe(backup_summary(result)))
    for warning in warnings:
        print_note(safe(warning))
    is_held_back = result.header.held_back and not result.lacks_only_uncommitted
    return report_completeness(
        is_complete=result.is_complete and not result.is_in_doubt,
        remedy=WAIT_FOR_TRANSACTION if is_held_back else RETRY,
    )


def run_restore_command(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui topic restore` with the parsed command-line options in `given`."""
    operation = RestoreTopicOperation()
    confirmed = given.pop(CONFIRMED)
    change = operation.build_change(parse_field_values(operation, given))
    operation.check(change)
    target = replace(target, schema_registry=os.environ.get("KTUI_SCHEMA_REGISTRY") or target.schema_registry)
    run_command(
        lambda: _restore(target, change, confirmed, executes=given["executes"], as_json=given["as_json"])
    )


async def _restore(
    target: ConnectionConfig, change: RestoreTopic, confirmed: str | None, *, executes: bool, as_json: bool
) -> int:
    with showing_progress() as show:
        backup = await verify_backup(
            change.file, lambda done, total: show(f"Verifying: {percent(done, total)}")
        )
    change = replace(change.with_backup(backup), is_preview=not executes)
    async with open_cluster(target, for_change=True, scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        executor = cluster.operator
        plan = await executor.plan(change)
        if not as_json:
            print_text(map(safe, plan.facts))
        if not executes:
            if as_json:
                print_lines((_restore_json(plan, None),))
            # A read-only or locked profile does not fail the plan, so that it can check a backup.
            is_unsafe = any(refusal.guard is GuardName.RESTORE for refusal in plan.refusals)
            print_plan_notes(executor, plan, then="add --execute to restore the topic.")
            return ExitCode.GUARDED if is_unsafe else ExitCode.DONE
        for note in (*plan.warnings, *(refusal.message for refusal in plan.refusals[1:])):
            print_note(safe(note))
        outcome = await apply_with_progress(executor, plan, await obtain_confirmation(plan, confirmed))
    if as_json:
        print_change_result(_restore_json(plan, outcome), is_json=True)
    return report_outcome(outcome, (lambda _: None) if as_json else print_change_result)


def _backup_document(path: Path, header: Header, trailer: Trailer) -> dict[str, Any]:
    """Describe a backup file. Scripts rely on these fields."""
    return {
        "file": str(path),
        "topic": header.topic,
        "cluster_id": header.cluster_id,
        "created_ms": header.created_ms,
        "partitions": len(header.partitions),
        "records": sum(trailer.records),
        "groups": list(header.groups),
        "gaps": to_builtins(trailer.gaps),
        "held_back": header.held_back,
    }


def _restore_json(plan: ChangePlan, outcome: ChangeOutcome | None) -> str:
    """Describe a restore's plan and, once it was applied, its outcome. Scripts rely on these fields."""
    change = plan.change
    assert isinstance(change, RestoreTopic)
    assert change.backup is not None
    create = None if change.target is None else change.target.create
    document = {
        "backup": _backup_document(change.file, change.backup.header, change.backup.trailer),
        "topic": change.topic,
        "creates_topic": create is not None,
        "configs": None if create is None else dict(create.configs),
        "groups": change.selected_groups,
        "warnings": plan.warnings,
        "harms": harm_documents(plan.harms),
        "refusals": [refusal.message for refusal in plan.refusals],
        "state": "planned" if outcome is None else outcome.state,
        "notes": () if outcome is None else outcome.notes,
    }
    return json.dumps(document)
