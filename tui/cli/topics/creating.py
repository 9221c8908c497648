"""The implementation of `ktui topic create`. All topics are planned first, and each is created as a separate change."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from functools import partial
from typing import Any, Final

from ktui.adapters.changes.observer import is_unapplied
from ktui.adapters.changes.operations.create_topic import CreateTopicOperation, is_existing_topic_error
from ktui.adapters.changes.optional_reads import optional_reads_timeout
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.live.oneshot import OpenCluster, open_cluster
from ktui.tui.cli.change_report import current_report
from ktui.tui.cli.changes.change_command import CONFIRMED, parse_field_values
from ktui.tui.cli.changes.run_change import execute_change, validate_change
from ktui.tui.cli.changes.several import confirm_harms
from ktui.tui.cli.context_keys import VALIDATE_ONLY
from ktui.tui.cli.exits import ExitCode, print_error, run_command
from ktui.tui.text.sanitise import safe

_OPERATION: Final = CreateTopicOperation()


def run_create_command(target: ConnectionConfig, given: Mapping[str, Any]) -> None:
    """Run `ktui topic create` with the parsed command-line options in `given`."""
    changes = build_creations(given)
    run_command(
        lambda: create_topics(
            target,
            changes,
            if_not_exists=given["if_not_exists"],
            validates_only=given[VALIDATE_ONLY],
            confirmed=given[CONFIRMED],
        )
    )


def build_creations(given: Mapping[str, Any]) -> list[CreateTopic]:
    """Return one change for each name. Raises UsageError or ConfigError if one is invalid, or two collide."""
    changes: dict[str, CreateTopic] = {}
    for name in given["names"]:
        change = _OPERATION.build_change(parse_field_values(_OPERATION, {**given, "name": name}))
        _OPERATION.check(change)
        other = changes.setdefault(change.name.replace(".", "_"), change).name
        if other != change.name:
            raise ConfigError(f"{change.name} collides with {other}: Kafka treats '.' and '_' as the same.")
    return list(changes.values())


async def create_topics(
    target: ConnectionConfig,
    changes: Sequence[CreateTopic],
    *,
    if_not_exists: bool,
    validates_only: bool,
    confirmed: Sequence[str] = (),
) -> int:
    """Create the topics in turn, and return the exit code.

    Nothing is created if one of them cannot be planned, or has a harm that is not confirmed.
    """
    scope = max(map(_OPERATION.read_scope, changes), key=lambda one: one.topics is None)
    async with open_cluster(target, for_change=True, scope=scope) as cluster:
        await (cluster.snapshot() if scope.topics is None else cluster.wait_until_reachable())
        accepting = partial(_accepting_existing, cluster, is_accepted=if_not_exists)
        plans: list[ChangePlan] = []
        for change in changes:
            async with accepting(change):
                if validates_only:
                    await validate_change(cluster.operator, change)
                else:
                    plans.append(await cluster.operator.plan(change))
        if not cluster.operator.is_dry_run and not any(plan.refusals for plan in plans):
            plans = await confirm_harms(
                target, plans, confirmed, ["--if-not-exists"] if if_not_exists else []
            )
        codes: list[int] = []
        # A refusal comes first, so that no topic is created before it.
        remaining = sorted(plans, key=lambda plan: not plan.refusals)
        while remaining:
            plan = remaining.pop(0)
            assert isinstance(plan.change, CreateTopic)
            try:
                async with accepting(plan.change):
                    codes.append(
                        await execute_change(cluster.operator, plan, confirmed=plan.confirmation.expected)
                    )
            except BaseException as error:
                if remaining:
                    left = [plan, *remaining] if is_unapplied(error) else remaining
                    print_error(f"not created: {safe(', '.join(one.name for one in left))}")
                raise
    return max(codes, default=ExitCode.DONE)


@asynccontextmanager
async def _accepting_existing(
    cluster: OpenCluster, change: CreateTopic, *, is_accepted: bool
) -> AsyncIterator[None]:
    """For `--if-not-exists`, turn the error that the topic exists into notes on how it differs."""
    try:
        yield
    except RequestError as error:
        if not (is_accepted and is_existing_topic_error(error)):
            raise
        await _note_differences(cluster, change)
        print_error(f"Topic {change.name} already exists, and was left as it is.")


async def _note_differences(cluster: OpenCluster, change: CreateTopic) -> None:
    # Imported lazily: most topics do not exist yet.
    from ktui.adapters.changes.reassignments.moving_topic import read_reassignments
    from ktui.adapters.changes.topics.differences import find_differences

    reads_configs = bool(change.configs) and await cluster.reads_configs_safely()
    admin = cluster.operator.admin
    timeout_s = cluster.operator.timeout_s
    read_moves = partial(read_reassignments, admin, timeout_s=timeout_s)
    with optional_reads_timeout(timeout_s):
        differences = await find_differences(admin, change, read_moves, reads_configs=reads_configs)
    report = current_report()
    report.differences = [
        *(report.differences or ()),
        *(
            {"topic": change.name, "setting": one.setting, "requested": one.requested, "actual": one.actual}
            for one in differences
        ),
    ]
    for setting, requested, actual in differences:
        if actual is None:
            print_error(f"note: could not check whether {change.name} has {setting}={requested}.")
        else:
            print_error(f"note: {change.name} has {setting}={safe(actual)}, not {requested}.")
