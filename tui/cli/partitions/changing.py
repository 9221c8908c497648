"""The implementation of `ktui partition elect`, `reassign` and `cancel`, which use the same change executor as
the console.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

import click

from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.clear_throttle import ClearThrottle
from ktui.adapters.changes.operations.elect_leaders import ElectLeaders
from ktui.adapters.changes.operations.reassign import Reassign, ReassignOperation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.reassignments.log_dir_moves import require_log_dirs_in_place
from ktui.adapters.changes.reassignments.partition_selection import electable_partitions, selected_partitions
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.changes.reassignments.request import (
    ChosenPartitions,
    ReassignmentRequest,
    parse_partitions,
)
from ktui.adapters.changes.shell import format_ktui_command, with_confirmation
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.tui.cli.change_report import current_report
from ktui.tui.cli.changes.change_command import CONFIRMED, parse_field_values
from ktui.tui.cli.changes.run_change import execute_change, print_message, show_plan
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.partitions.balance import execute_run
from ktui.tui.cli.partitions.unclean import handle_unclean


def handle_elect(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui partition elect` with the parsed options, and exit the process."""
    if given["unclean"]:
        handle_unclean(target, given)
    if given["is_real"] or given[CONFIRMED] is not None:
        raise click.UsageError("--execute and --confirm require --unclean.")
    if given["as_json"]:
        current_report().use_json()
    named = _partition_args(given, "--all-topic-partitions")
    run_command(lambda: elect(target, named))


def handle_cancel(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui partition cancel` with the parsed options, and exit the process."""
    named = _partition_args(given, "--all")
    run_command(
        lambda: cancel(
            target, named, allows_unclean=bool(given.get("allows_unclean")), confirmed=given.get(CONFIRMED)
        )
    )


def _partition_args(given: dict[str, Any], all_flag: str) -> tuple[str, ...]:
    """Return the partition arguments. Raises UsageError unless exactly one of them and the `all_flag` option
    was given.
    """
    if bool(given["partitions"]) == given["is_all"]:
        raise click.UsageError(f"Specify either a list of partitions or {all_flag}.")
    return tuple(given["partitions"])


async def elect(target: ConnectionConfig, named: Sequence[str]) -> int:
    """Elect the preferred leaders of the named partitions, or of all partitions that need it if none is named."""
    requested = parse_partitions(named)
    async with open_cluster(target, for_change=True, needs_configs=False) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        chosen = (
            _expand_topics(requested, dict(selected_partitions(snapshot, tuple(requested))))
            if requested
            else electable_partitions(snapshot)
        )
        if not chosen and snapshot.sees_no_topic:
            print_error("No topics are visible. Listing topics requires Describe on Topic.")
            return ExitCode.REFUSED
        if not chosen:
            print_message(
                "No election is needed: every preferred replica that is in sync is already the leader."
            )
            return ExitCode.DONE
        return await execute_change(cluster.operator, ElectLeaders(chosen))


def handle_reassign(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui partition reassign` with the parsed options, and exit the process."""
    operation = ReassignOperation()
    change = operation.build_change(parse_field_values(operation, given))
    executes = given["is_real"]
    waits = not given["no_wait"]
    operation.check(replace(change, waits=waits))
    run_command(
        lambda: reassign(
            target,
            change.wanted,
            throttle=change.throttle,
            is_real=executes,
            waits=waits,
            moves_per_broker=change.moves_per_broker,
            ignores_min_isr=given.get("ignore_min_isr", False),
            confirmed=given.get(CONFIRMED),
        )
    )


async def reassign(
    target: ConnectionConfig,
    wanted: ReassignmentRequest,
    *,
    throttle: int | None,
    is_real: bool,
    waits: bool,
    moves_per_broker: int | None = None,
    ignores_min_isr: bool = False,
    confirmed: str | None = None,
) -> int:
    """Show the reassignment plan, or start the reassignment if `is_real` is set. With `waits`, wait until it
    finishes.
    """
    moves = wanted.explicit_moves(print_note)
    async with open_cluster(target, for_change=True) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        operator = cluster.operator
        placement = None
        if moves is None:
            placement = await wanted.plan(operator.admin, snapshot, target.timeout_s)
            moves = {move.partition: move.after for move in placement.moves}
        if not moves and wanted.drained_broker is None:
            print_message("No reassignment is needed: the replicas are already assigned as requested.")
            return ExitCode.DONE
        change = Reassign(
            moves,
            throttle,
            waits,
            wanted.drained_broker,
            placement=placement,
            moves_per_broker=moves_per_broker,
            limit=wanted.limit,
            has_limit=wanted.has_limit,
            from_broker=wanted.from_broker,
            ignores_min_isr=ignores_min_isr,
        )
        try:
            if not is_real:
                return await show_plan(
                    cluster.operator, change, then="add --execute to start the reassignment."
                )
            plan = _with_typed_command(await operator.plan(change), wanted, change, target)
            if moves_per_broker is not None and not operator.is_dry_run:
                return await execute_run(operator, plan, confirmed=confirmed)
            return await execute_change(operator, plan, confirmed=confirmed, prints_moves=True)
        except NothingToDoError as nothing:
            if wanted.file is not None:
                await require_log_dirs_in_place(operator.admin, wanted.file, {topic for topic, _ in moves})
            print_message(str(nothing))
            return ExitCode.DONE


def _with_typed_command(
    plan: ChangePlan, wanted: ReassignmentRequest, change: Reassign, target: ConnectionConfig
) -> ChangePlan:
    """Return the plan with the user's own command as the one that accepts its harms."""
    if not plan.harms:
        return plan
    words = with_confirmation(_typed_args(wanted, change), plan.confirmation.expected)
    return replace(plan, command=format_ktui_command(words, target))


def _typed_args(wanted: ReassignmentRequest, change: Reassign) -> tuple[str, ...]:
    """Return the command as the user gave it. A plan's own command lists the moves, and does not check a drain."""
    values = (
        ("--replication-factor", wanted.factor),
        ("--from-broker", wanted.from_broker),
        ("--reassignment-json-file", wanted.file),
        *(("--assignment", move) for move in wanted.moves),
        *(("--topic", topic) for topic in wanted.topics),
        ("--throttle", change.throttle),
        ("--max-moves", change.moves_per_broker),
        ("--limit", f"{100 * wanted.limit:g}" if wanted.has_limit else None),
    )
    flags = (("--ignore-min-isr", change.ignores_min_isr), ("--no-wait", not change.waits))
    options = (word for option, value in values if value is not None for word in (option, str(value)))
    return ("partition", "reassign", *options, *(flag for flag, is_set in flags if is_set), "--execute")


async def cancel(
    target: ConnectionConfig,
    named: Sequence[str],
    *,
    allows_unclean: bool = False,
    confirmed: str | None = None,
) -> int:
    """Cancel the reassignments of the named partitions, or all running reassignments if none is named."""
    requested = parse_partitions(named)
    async with open_cluster(target, for_change=True) as cluster:
        await cluster.wait_until_reachable()
        for name in requested:
            await require_topic(cluster.operator.admin, name, allows_dispute=True)
        running = await fetch_reassignments(cluster.operator.admin, target.timeout_s)
        chosen = _expand_topics(
            requested, (key for key in sorted(running) if not requested or key[0] in requested)
        )
        if not chosen:
            print_message("No reassignments are running.")
            return ExitCode.DONE
        return await execute_change(
            cluster.operator, CancelReassignment(chosen, allows_unclean=allows_unclean), confirmed=confirmed
        )


async def clear_throttle(target: ConnectionConfig) -> int:
    """Remove the replication throttle from all brokers and topics."""
    async with open_cluster(target, for_change=True) as cluster:
        require_topics(await cluster.snapshot())
        return await execute_change(cluster.operator, ClearThrottle())


def _expand_topics(requested: ChosenPartitions, keys: Iterable[TopicPartition]) -> ChosenPartitions:
    """Return the selection, with every partition in `keys` added whose topic was not given explicit indexes."""
    chosen = {topic: indexes for topic, indexes in requested.items() if indexes}
    for topic, index in keys:
        if not requested.get(topic):
            chosen[topic] = (*chosen.get(topic, ()), index)
    return chosen
