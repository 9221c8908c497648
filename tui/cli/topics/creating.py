"""The implementation of `ktui topic create`. All topics are planned first, and then created in batches."""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ktui.adapters.changes.creation_batches import creating_together, creation_batches
from ktui.adapters.changes.evidence import with_message
from ktui.adapters.changes.observer import is_unapplied
from ktui.adapters.changes.operations.create_topic import CreateTopicOperation, is_existing_topic_error
from ktui.adapters.changes.optional_reads import optional_reads_timeout
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, ConfigError, RequestError
from ktui.adapters.live.oneshot import OpenCluster, open_cluster
from ktui.tui.cli.change_report import current_report
from ktui.tui.cli.changes.change_command import CONFIRMED, parse_field_values
from ktui.tui.cli.changes.run_change import (
    execute_change,
    print_harms,
    report_lost,
    report_outcome,
    validate_change,
)
from ktui.tui.cli.changes.several import confirm_harms, plan_with_progress
from ktui.tui.cli.context_keys import VALIDATE_ONLY
from ktui.tui.cli.exits import ExitCode, print_error, run_command
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.changes.reassignments.moving_topic import read_reassignments
lazy from ktui.adapters.changes.topics.differences import find_differences

_OPERATION: Final = CreateTopicOperation()

type _Accepting = Callable[[CreateTopic], AbstractAsyncContextManager[None]]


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
    """Create the topics, and return the exit code.

    Nothing is created if one of them cannot be planned, or has a harm that is not confirmed. A later failure ends
    the command after its batch.
    """
    scope = max(map(_OPERATION.read_scope, changes), key=lambda one: one.topics is None)
    async with open_cluster(target, for_change=True, scope=scope) as cluster:
        await (cluster.snapshot() if scope.topics is None else cluster.wait_until_reachable())
        accepting = partial(_accepting_existing, cluster, is_accepted=if_not_exists)
        plans: list[ChangePlan] = []

        async def plan_or_validate(change: CreateTopic) -> None:
            async with accepting(change):
                if validates_only:
                    await validate_change(cluster.operator, change)
                else:
                    plans.append(await cluster.operator.plan(change))

        try:
            await plan_with_progress(changes, plan_or_validate)
        except RequestError as error:
            if len(changes) > 1 and is_existing_topic_error(error):
                raise with_message(
                    error, f"{error} To create only the missing topics, add --if-not-exists."
                ) from None
            raise
        if not cluster.operator.is_dry_run and not any(plan.refusals for plan in plans):
            plans = await confirm_harms(
                target, plans, confirmed, ["--if-not-exists"] if if_not_exists else []
            )
        # A refusal comes first, so that no topic is created before it.
        return await _Creations(cluster, sorted(plans, key=lambda plan: not plan.refusals), accepting).run()


class _Creations:
    """Applies confirmed plans in batches, and reports each topic's outcome in the order of the plans."""

    def __init__(self, cluster: OpenCluster, plans: Sequence[ChangePlan], accepting: _Accepting) -> None:
        self._executor = cluster.operator
        self._plans = plans
        self._accepting = accepting
        self._codes: list[int] = []
        self._errors: list[AdapterError] = []
        self._warned: set[str] = set()
        self._not_created = dict.fromkeys(plan.name for plan in plans)

    async def run(self) -> int:
        """Return the exit code. Raises the error of a topic that failed, once its batch has ended."""
        is_dry_run = self._executor.is_dry_run
        try:
            for batch in ([plan] for plan in self._plans) if is_dry_run else creation_batches(self._plans):
                await (self._create_alone(batch[0]) if len(batch) == 1 else self._create_together(batch))
                if self._errors:
                    # An unknown outcome decides the exit code, because a refusal promises that nothing changed.
                    self._errors.sort(key=is_unapplied)
                    raise self._errors.pop(0)
        except BaseException as failure:
            for error in self._errors:
                print_error(safe(str(error)))
            if self._not_created and len(self._plans) > 1:
                print_error(f"not created: {safe(', '.join(self._not_created))}")
                is_partial = len(self._not_created) < len(self._plans)
                if is_partial and not any(map(_would_recur, (failure, *self._errors))):
                    print_error("To finish, run the same command with --if-not-exists.")
            raise
        return max(self._codes, default=ExitCode.DONE)

    async def _create_alone(self, plan: ChangePlan) -> None:
        async with self._noting_result(plan):
            expected = plan.confirmation.expected
            self._codes.append(
                await execute_change(self._executor, plan, confirmed=expected, known_warnings=self._warned)
            )
            self._warned.update(plan.warnings)

    async def _create_together(self, plans: Sequence[ChangePlan]) -> None:
        for plan in plans:
            for warning in plan.warnings:
                if warning not in self._warned:
                    print_error(f"note: {safe(warning)}")
            self._warned.update(plan.warnings)
            print_harms(plan)
        printed: set[str] = set()  # The topics share a request, so each would report its loss.

        def report_progress(progress: ChangeProgress) -> None:
            if progress.message not in printed:
                printed.add(progress.message)
                report_lost(progress)

        def report(outcome: ChangeOutcome) -> int:
            notes = tuple(note for note in outcome.notes if note not in printed)
            printed.update(notes)
            return report_outcome(replace(outcome, notes=notes))

        unreported: dict[str, asyncio.Task[ChangeOutcome]] = {}
        try:
            async with creating_together(self._executor, plans, report_progress) as tasks:
                unreported = {plan.name: task for plan, task in zip(plans, tasks, strict=True)}
                for plan in plans:
                    async with self._noting_result(plan):
                        self._codes.append(report(await unreported.pop(plan.name)))
        finally:
            for name, task in unreported.items():  # An interruption has ended these tasks.
                try:
                    report(task.result())
                except (AdapterError, asyncio.CancelledError) as error:
                    self._errors += [error] if isinstance(error, AdapterError) else []
                    if is_unapplied(error):
                        continue
                del self._not_created[name]

    @asynccontextmanager
    async def _noting_result(self, plan: ChangePlan) -> AsyncIterator[None]:
        """Keep the error with which a topic's change ends, and note whether the topic may have been created."""
        assert isinstance(plan.change, CreateTopic)
        is_missing = False
        try:
            async with self._accepting(plan.change):
                yield
        except BaseException as error:
            is_missing = is_unapplied(error)
            if not isinstance(error, AdapterError):
                raise
            self._errors.append(error)
        finally:
            if not is_missing:
                del self._not_created[plan.name]


def _would_recur(error: BaseException) -> bool:
    """Return whether the same command with `--if-not-exists` would fail in the same way, as after a denial."""
    return isinstance(error, RequestError) and not (error.is_retriable or is_existing_topic_error(error))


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
