"""The single entry point for changing a cluster. It plans, guards, audits and sends each change."""

import asyncio
import contextlib
import copy
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from dataclasses import field, replace
from functools import partial
from pathlib import Path
from typing import Any, Final

from ktui.adapters.changes.admin import ClusterInfo
from ktui.adapters.changes.audit import AuditIntent, AuditLog, default_audit_path
from ktui.adapters.changes.change import Change, ChangeSubject, Confirmation, DocumentedChange
from ktui.adapters.changes.evidence import evaluate_evidence, with_message
from ktui.adapters.changes.guard import (
    ChangeGuard,
    GuardedChange,
    GuardName,
    GuardRefusal,
    check_confirmation,
    check_same_cluster,
    wrong_cluster_refusal,
)
from ktui.adapters.changes.harms import (
    HARMLESS,
    Findings,
    Harm,
    HarmCheck,
    IfUnmeasured,
    Unmeasured,
    found_harms,
    harm_confirmation,
    harms_to_confirm,
    unconfirmed_harms,
    unmeasured_warnings,
    without_absent_harms,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.late_harms import LateHarms
from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.changes.observer import OBSERVER
from ktui.adapters.changes.operation import (
    ApplyContext,
    ChangeFollower,
    Operation,
    PlanContext,
    ReportProgress,
)
from ktui.adapters.changes.optional_reads import best_effort, optional_reads_timeout
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.permissions import missing_permissions
from ktui.adapters.changes.plan import (
    ChangeOutcome,
    ChangePlan,
    ChangeProgress,
    ChangeStage,
    OutcomeState,
    PlanDraft,
    TopicImpact,
)
from ktui.adapters.changes.preconditions import verify_all
from ktui.adapters.changes.quota_wait import DEFAULT_LIMIT_S, QuotaWait
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.shared_reads import oldest_read_s, shared
from ktui.adapters.changes.shell import (
    format_create_command,
    format_kafka_command,
    format_ktui_command,
    format_rollback_command,
    with_confirmation,
)
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH
from ktui.adapters.changes.topics.definition import save_definition
from ktui.adapters.changes.unfinished import UnfinishedChanges
from ktui.adapters.changes.user_sources import shared_user_sources
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.blocking.policy import Purpose, sending_as
from ktui.adapters.client.connections.cluster_options import options_for_changes
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import added_safeguards, recognize, with_safeguards
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_reader import check_outage_early
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.common.concurrency import gather_in_batches, gather_pair, in_background, shielded
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    GuardError,
    NoResponseError,
    NothingToDoError,
    RequestError,
    UnknownOutcomeError,
    WrongClusterError,
)
from ktui.adapters.common.last_attempt import LastAttempt
from ktui.adapters.common.running_work import RunningWork, track
from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.adapters.common.suggestions import naming_cluster
from ktui.frozen import frozen

_DELETED_TOPICS_DIRECTORY: Final = "deleted-topics"
_FRESH_PLAN_S: Final = 2.0
"""The age up to which a script's plan has itself measured the harms just before the change is sent."""
_NO_CONTROLLER_WARNING: Final = (
    "The cluster has no active controller. This change may fail, or take effect only after an election."
)
_DECIDED_BY_PLAN: Final = frozenset(
    {
        GuardName.PERMISSION,
        GuardName.UPGRADE_BLOCKER,
        GuardName.QUORUM,
        GuardName.UNFINISHED_BALANCE,
        GuardName.REASSIGNMENT,
        GuardName.MIN_ISR,
        GuardName.CLEAN_ELECTION,
        GuardName.TIERED_STORAGE,
        GuardName.RESTORE,
        GuardName.BACKUP,
    }
)


@frozen
class ChangePaths:
    """The locations of the audit log and of the saved definitions of deleted topics."""

    audit: Path = field(default_factory=default_audit_path)
    definitions: Path = field(default_factory=lambda: default_state_directory() / _DELETED_TOPICS_DIRECTORY)


@frozen
class _AppliedChange:
    """A change that is done, but that another client may still revert."""

    requested: ChangePlan
    sent: ChangePlan
    intent: AuditIntent


class ChangeExecutor:
    """The executor that plans and applies changes to one cluster, enforcing the guards and writing the audit log.

    It keeps no cluster state, and several tasks on one event loop may share it.
    """

    def __init__(
        self,
        admin: BrokerAdmin,
        target: ConnectionConfig,
        *,
        principal: str | None = None,
        lock: WriteLock | None = None,
        paths: ChangePaths | None = None,
        patience: WaitPolicy | None = None,
        snapshot: Callable[[], ClusterSnapshot] = ClusterSnapshot,
        follower: ChangeFollower | None = None,
        verify_cluster: Callable[[], Awaitable[None]] | None = None,
        can_read_zookeeper: Callable[[], Awaitable[bool]] | None = None,
    ) -> None:
        """Create the executor.

        `principal` is the authenticated principal, for the audit log. `lock` is shared with the code that
        unlocks it. `follower` is passed to the operations' hooks. `verify_cluster` raises `WrongClusterError` if one
        of the cluster's addresses leads to another cluster. `can_read_zookeeper` returns whether ZooKeeper is known
        to work.
        """
        self._follower = follower
        self._verify_cluster = verify_cluster
        self.snapshot = snapshot
        self.admin = admin
        """The admin client, which callers may use for the reads they need to choose a change."""
        self._target = target
        self.is_dry_run = target.is_dry_run
        self.timeout_s = target.timeout_s
        self._principal = principal
        self._lock = lock or WriteLock.from_config(target)
        self._paths = paths or ChangePaths()
        self.state_directory = self._paths.audit.parent
        self._audit = AuditLog(self._paths.audit)
        self._unfinished = UnfinishedChanges(self._audit)
        self._wait_policy = patience or WaitPolicy()
        self.is_interruptible = self.obeys_lock = True
        self._can_read_zookeeper = can_read_zookeeper
        self._unchecked: list[_AppliedChange] | None = None
        self._unrepeatable: list[LastAttempt] = []

    async def plan(self, change: Change) -> ChangePlan:
        """Build the plan for a change without applying it.

        The planned change may be more specific than the requested one. For example, it holds the topic's ID, so
        that a later topic with the same name is not affected. Raises ConfigError for an invalid value, and
        RequestError if the cluster would refuse the change.
        """
        with self._working():
            plan = await self._plan(operation_for(change), change)
        if observer := OBSERVER.get():
            observer.planned(plan)
        return plan

    def _guard_for(self, cluster_id: str | None) -> ChangeGuard:
        """Return the connection's safeguards, with those that profiles enforce on the responding cluster."""
        target = with_safeguards(self._target, cluster_id)
        if target.is_locked and not self._target.is_locked:
            self._lock.engage()
        guard = replace(
            ChangeGuard.from_config(target, self._lock), profiles=added_safeguards(self._target, cluster_id)
        )
        return guard if self.obeys_lock else replace(guard, lock=WriteLock(is_locked=False))

    def _objections(
        self,
        operation: Operation[Any],
        change: Change,
        cluster_id: str | None,
        impact: TopicImpact | None = None,
    ) -> tuple[GuardRefusal, ...]:
        return self._guard_for(cluster_id).refusals(_guarded_change(operation, change, cluster_id, impact))

    @contextlib.contextmanager
    def _working(self) -> Iterator[None]:
        """Mark the block's requests as essential, and have the commands that it suggests name this cluster."""
        with sending_as(Purpose.ESSENTIAL), naming_cluster(options_for_changes(self._target)):
            yield

    async def _plan(self, operation: Operation[Any], change: Change) -> ChangePlan:
        operation.check(change)
        try:
            identity = await self._verified_identity(operation, change)
        except GuardError as refused:
            if not self.is_dry_run:
                intent = self._unplanned_intent(operation, change)
                await asyncio.to_thread(self._audit.write_refusal, intent, str(refused))
            raise
        context = self.plan_context(identity)
        if operation.overlaps_checks:
            draft, missing = await gather_pair(
                self._draft_and_check_zookeeper(operation, context, change),
                self._missing_permissions(operation, change),
            )
        else:
            draft = await self._draft_and_check_zookeeper(operation, context, change)
            missing = await self._missing_permissions(operation, draft.change)
        reminder = self._reminder(operation, draft.change, identity.cluster_id)
        if reminder is not None and (harms := operation.harms_if_repeated(draft.change)):
            draft = replace(draft, harm_checks=(*draft.harm_checks, HarmCheck.settled(harms)))
        plan = self._complete_plan(operation, draft, identity, missing)
        if draft.receiver is None and self.snapshot().has_no_controller:
            plan = replace(plan, warnings=(_NO_CONTROLLER_WARNING, *plan.warnings))
        return plan if reminder is None else replace(plan, warnings=(reminder, *plan.warnings))

    def _reminder(self, operation: Operation[Any], change: Change, cluster_id: str | None) -> str | None:
        """Return a warning if the last attempt at a planned change was interrupted or killed."""
        subject = operation.subject(change)
        reminder = self._last_attempt(operation_for(change).name, cluster_id, subject).reminder()
        if operation.has_journal:
            return reminder
        return self._unfinished.reminder(operation.name, cluster_id, subject) or reminder

    def plan_context(self, identity: ClusterInfo) -> PlanContext:
        target = with_safeguards(self._target, identity.cluster_id)
        return PlanContext(
            self.admin,
            target,
            identity,
            self.snapshot(),
            self._principal,
            self.state_directory,
            self._can_read_zookeeper,
            audit=self._audit,
        )

    async def _draft_and_check_zookeeper(
        self, operation: Operation[Any], context: PlanContext, change: Change
    ) -> PlanDraft:
        will_write = operation.writes_to_zookeeper and not self.is_dry_run
        if not will_write or context.identity.mode is not Mode.ZOOKEEPER:
            return await self._draft(operation, context, change)
        # Only the request's own guard refuses the change, and it repeats a check that has failed or is outdated.
        check = partial(self.admin.client.on_any_broker, ApiKey.DESCRIBE_CONFIGS, check_outage_early)
        checking = shared("ZooKeeper outage", lambda: best_effort(check()))
        draft, _ = await gather_pair(self._draft(operation, context, change), checking)
        return draft

    async def _draft(self, operation: Operation[Any], context: PlanContext, change: Change) -> PlanDraft:
        try:
            with (
                optional_reads_timeout(self._target.timeout_s),
                shared_user_sources(context, operation.read_scope(change)),
            ):
                draft = await operation.plan(context, change)
                return await operation.checked(context, draft)
        except AuthorizationError as error:
            raise _with_required_permissions(error, operation.documented_change(change)) from None

    async def _missing_permissions(
        self, operation: Operation[Any], change: Change
    ) -> tuple[GuardRefusal, ...]:
        needs = operation.required_permissions(change)
        with optional_reads_timeout(self._target.timeout_s):
            return await missing_permissions(self.admin, needs, operation.not_done_text(change))

    def _last_attempt(self, operation: str, cluster_id: str | None, subject: ChangeSubject) -> LastAttempt:
        return LastAttempt(self.state_directory, operation, cluster_id, subject.kind.value, *subject.names)

    async def refusals(self, change: Change) -> tuple[GuardRefusal, ...]:
        """Return the guard objections and missing permissions for a change that cannot be planned yet."""
        operation = operation_for(change)
        identity = await self._verified_identity(operation, change)
        change = await operation.resolve_scope(self.admin, change)
        missing = await missing_permissions(
            self.admin, operation.required_permissions(change), operation.not_done_text(change)
        )
        return (*self._objections(operation, change, identity.cluster_id), *missing)

    async def _verified_identity(self, operation: Operation[Any], change: Change) -> ClusterInfo:
        """Read the cluster's identity. Raises `GuardError` if one of its addresses leads to another cluster."""
        try:
            if self._verify_cluster is None:
                return await self._current_identity(operation, change)
            return (await gather_pair(self._verify_cluster(), self._current_identity(operation, change)))[1]
        except WrongClusterError as error:
            raise wrong_cluster_refusal(error, operation.not_done_text(change)) from error

    async def _current_identity(self, operation: Operation[Any], change: Change) -> ClusterInfo:
        """Read the identity and look for stale brokers, so that the change is not planned or sent through one."""
        if operation.plans_from_brokers:
            return await self.admin.confirmed_identity()
        return await self.admin.identity()

    def _complete_plan(
        self,
        operation: Operation[Any],
        draft: PlanDraft,
        identity: ClusterInfo,
        missing: Sequence[GuardRefusal],
    ) -> ChangePlan:
        """Build the full plan from an operation's draft, adding the shell commands, confirmation and refusals."""
        change = draft.change
        kafka_args = operation.kafka_command_args(change)
        objections = self._objections(operation, change, identity.cluster_id, draft.impact)
        guard = self._guard_for(identity.cluster_id)
        harms = found_harms(draft.harm_checks)
        return ChangePlan(
            change=change,
            subject=operation.subject(change),
            cluster_id=identity.cluster_id,
            mode=identity.mode,
            request=draft.request,
            receiver=draft.receiver or identity.receiver,
            facts=draft.facts,
            impact=draft.impact,
            warnings=(
                *guard.near_misses(operation.topics(change)),
                *draft.warnings,
                *unmeasured_warnings(draft.harm_checks),
            ),
            undo=draft.undo,
            command=self._command(operation, change, harms),
            kafka_command=format_kafka_command(kafka_args, self._target) if kafka_args else None,
            confirmation=_required_confirmation(operation, change, harms),
            refusals=(*objections, *guard.harm_refusals(harms), *missing, *draft.refusals),
            definitions=draft.definitions,
            disks=draft.disks,
            disk_limit=draft.disk_limit,
            concentration=draft.concentration,
            preconditions=draft.preconditions,
            harm_checks=draft.harm_checks,
            profile_notices=tuple(one.notice for one in recognize(self._target, identity.cluster_id)),
            planned_at_s=oldest_read_s(),
            changes_nothing=draft.changes_nothing or operation.changes_nothing(change),
        )

    def _command(self, operation: Operation[Any], change: Change, harms: Sequence[Harm]) -> str:
        """Return the `ktui` command that makes the change, and confirms its harms."""
        commands = []
        for part in operation.split_into_commands(change):
            words = operation.command_args(part)
            if harms:
                words = with_confirmation(words, _required_confirmation(operation, part, harms).expected)
            commands.append(format_ktui_command(words, self._target))
        return " && ".join(commands)

    async def validate(self, change: Change) -> ChangeResult:
        """Ask the controller to validate the change without applying it, if the operation supports that.

        Raises RequestError with the controller's message if the change is rejected.
        """
        operation = operation_for(change)
        operation.check(change)
        try:
            with self._working():
                return await operation.validate(self.admin, change, self._target.timeout_s)
        except NoResponseError as error:
            raise with_message(error, f"Cannot validate the change: {error}") from error

    async def apply(
        self, plan: ChangePlan, *, typed: str | None = None, report: ReportProgress | None = None
    ) -> ChangeOutcome:
        """Apply a plan and poll until the change has taken effect.

        `typed` is the text that the user entered as confirmation. `report` is called at each stage.

        Raises `GuardError` if a guard stopped the change, RequestError if the cluster refused it, and
        `UnknownOutcomeError` if it was sent but not confirmed. Any other AdapterError means that it was not sent,
        and its message says so. In a dry run, it always raises `GuardError`.
        """
        if self.is_dry_run:
            raise GuardError(GuardName.DRY_RUN, "Nothing was changed, because this is a dry run.")
        typed = without_absent_harms(typed, plan.confirmation)
        observer = OBSERVER.get()
        try:
            with (
                self._working(),
                _stating_outcome(plan),
                self._tracked(plan, report or _ignore_progress) as stages,
            ):
                outcome = await self._apply(plan, typed, stages)
        except BaseException as error:
            if isinstance(error, UnknownOutcomeError):
                self._guard_against_rerun(plan, f"before the change to {plan.subject.text} was confirmed")
            if observer:
                observer.finished(plan, error)
            raise
        if self._unchecked is not None:
            # A list that stops between two changes leaves no unfinished entry in the audit log.
            when = f"after it had changed {plan.subject.text}, before the end of its list"
            if attempt := self._guard_against_rerun(plan, when):
                self._unrepeatable.append(attempt)
        if observer:
            observer.finished(plan, outcome)
        return outcome

    def _guard_against_rerun(self, plan: ChangePlan, when: str) -> LastAttempt | None:
        """Record a change as interrupted if repeating it would do harm, and return that record."""
        operation = operation_for(plan.change)
        if not operation.harms_if_repeated(plan.change):
            return None
        attempt = self._last_attempt(operation.name, plan.cluster_id, plan.subject)
        attempt.save(f"Interrupted {when}.")
        return attempt

    def for_list(self) -> ChangeExecutor:
        """Return an executor for several changes of one operation, which wait only once, in `check_lasting`."""
        executor = copy.copy(self)
        executor._unchecked = []  # noqa: SLF001 (the copy is of this class)
        executor._unrepeatable = []  # noqa: SLF001 (as above)
        return executor

    async def check_lasting(self) -> list[tuple[ChangePlan, ChangeOutcome]]:
        """End the list. Return each plan that another client has reverted with its new outcome, and audit that."""
        reverted = await self._find_reverted()
        while self._unrepeatable:
            self._unrepeatable.pop().forget()
        return reverted

    async def _find_reverted(self) -> list[tuple[ChangePlan, ChangeOutcome]]:
        if not (applied := self._unchecked):
            return []
        self._unchecked = []
        with self._working():
            messages = await operation_for(applied[0].sent.change).check_lasting(
                self.admin, [one.sent for one in applied]
            )
        outcomes = []
        for one, message in zip(applied, messages, strict=True):
            if message is not None:
                state = OutcomeState.INCOMPLETE
                note = await asyncio.to_thread(self._audit.write_result, one.intent, state.value, message)
                outcome = ChangeOutcome(state, message, notes=() if note is None else (note,))
                outcomes.append((one.requested, outcome))
                if observer := OBSERVER.get():
                    observer.finished(one.requested, outcome)
        return outcomes

    async def revert(self, applied: ChangePlan, change: Change) -> ChangeOutcome:
        """Plan and apply the change that ends a temporary change. Raises the same errors as `plan` and `apply`.

        The user confirmed both changes together, so the lock does not apply, even if it has closed since. All other
        guards do, and the cluster must still be the one that `applied` was planned for.
        """
        unlocked = copy.copy(self)
        unlocked.obeys_lock = False
        unlocked.is_interruptible = False  # Leaving is one of the reasons to end a temporary change.
        plan = await unlocked.plan(change)
        return await unlocked.apply(
            replace(plan, cluster_id=applied.cluster_id), typed=plan.confirmation.expected
        )

    @contextlib.contextmanager
    def _tracked(self, plan: ChangePlan, report: ReportProgress) -> Iterator[_StageTracker]:
        """List the change as running work during the block, and yield the receiver of its progress."""
        operation = operation_for(plan.change)
        stages = _StageTracker(report)
        if not self.is_interruptible:
            yield stages
            return

        def message() -> str:
            with self._working():  # The exit paths call this from other tasks.
                return stages.interruption_message(plan)

        title = f"{operation.name.replace('-', ' ').capitalize()}: {plan.subject.text}"
        last_attempt = self._last_attempt(operation_for(plan.change).name, plan.cluster_id, plan.subject)
        with track(title, message, None if operation.has_journal else last_attempt) as stages.work:
            try:
                yield stages
            except asyncio.CancelledError as cancelled:
                report(ChangeProgress(ChangeStage.INTERRUPTED, text := message()))
                # The cause gives callers the outcome that the audit log has.
                is_sent = stages.stage is not ChangeStage.CHECKING
                raise cancelled from (UnknownOutcomeError(text) if is_sent else AdapterError(text))

    async def _apply(self, plan: ChangePlan, typed: str | None, stages: _StageTracker) -> ChangeOutcome:
        """Check the guards, save topic definitions, log the intent and send the change."""
        stages.update(ChangeProgress(ChangeStage.CHECKING, "Checking the cluster and the safeguards."))
        requested = plan
        if plan.is_reviewed and not plan.refusals and plan.confirmation.rejection_reason(typed) is None:
            with optional_reads_timeout(self._target.timeout_s):
                plan = await operation_for(plan.change).refreshed(self.admin, plan)
        intent = self._planned_intent(plan)
        saved_to: tuple[Path, ...] = ()
        try:
            measured = await self._enforce_guards(plan, typed)
            intent = replace(intent, harms=plan.harms)
            plan = _with_unmeasured(plan, measured)
            saved_to = await asyncio.to_thread(self._save_definitions, plan)
            if saved_to:
                saved = {"saved_to": [str(path) for path in saved_to]}
                intent = replace(intent, parameters={**intent.parameters, **saved})
            await self._log_intent(intent, stages.interruption_message(plan))
        except asyncio.CancelledError:
            _delete_definitions(saved_to)
            raise
        except AdapterError as refused:
            await asyncio.to_thread(_delete_definitions, saved_to)
            if not isinstance(refused, NothingToDoError):
                await asyncio.to_thread(self._audit.write_refusal, intent, str(refused))
            raise
        try:
            async with self._while_sending(plan):
                outcome, audit_note = await self._send_and_audit(plan, intent, stages)
        except UnknownOutcomeError:
            raise
        except AdapterError:
            await asyncio.to_thread(_delete_definitions, saved_to)
            raise
        except asyncio.CancelledError:
            if stages.stage is ChangeStage.CHECKING:
                _delete_definitions(saved_to)
            raise
        if self._unchecked is not None and outcome.is_done:
            self._unchecked.append(_AppliedChange(requested, plan, intent))
        if self._follower is not None:
            operation_for(plan.change).on_accepted(self._follower, plan.change)
        for deleted in plan.definitions if outcome.is_done else ():
            self._last_attempt(
                operation_for(plan.change).name, plan.cluster_id, ChangeSubject.topics(deleted.name)
            ).forget_subject()
        notes = outcome.notes if audit_note is None else (*outcome.notes, audit_note)
        file = outcome.rollback_path
        rollback = (
            None if file is None else format_rollback_command(file, self._target, outcome.rollback_options)
        )
        is_backed_up = bool(saved_to) and all(definition.backup for definition in plan.definitions)
        return replace(
            outcome, saved_to=saved_to, notes=notes, rollback_command=rollback, is_backed_up=is_backed_up
        )

    async def _log_intent(self, intent: AuditIntent, if_interrupted: str) -> None:
        """Write the intent line. An interruption also logs a result, without which the change would look killed."""
        writing = asyncio.get_running_loop().run_in_executor(None, self._audit.write_intent, intent)
        try:
            await shielded(writing)
        except asyncio.CancelledError:
            with contextlib.suppress(GuardError):
                await writing
                self._audit.write_result(intent, "not sent", if_interrupted)
            raise

    def _while_sending(self, plan: ChangePlan) -> contextlib.AbstractAsyncContextManager[None]:
        if self._follower is None:
            return contextlib.nullcontext()
        return operation_for(plan.change).while_sending(self._follower, plan, plan.change)

    async def _enforce_guards(self, plan: ChangePlan, typed: str | None) -> Findings:
        """Raise if a guard, a missing permission, the confirmation or the final recheck forbids the change.

        The cluster's identity is read again, because it may have changed since planning. Returns what the harm
        checks find now, if they were repeated.
        """
        is_fresh = not plan.is_reviewed and time.monotonic() - plan.planned_at_s < _FRESH_PLAN_S
        rechecks_harms = bool(plan.harm_checks) and not is_fresh
        if rechecks_harms or not operation_for(plan.change).overlaps_checks:
            await self._check_guards(plan, typed)
            # Measuring can take seconds, which would outdate the preconditions.
            measured = await self._measure_harms(plan.harm_checks) if rechecks_harms else HARMLESS
            await self._recheck(plan)
            self._check_harms(plan, measured)
            return measured
        with in_background(self._recheck(plan)) as recheck:
            await self._check_guards(plan, typed)  # Its refusal takes precedence.
            await recheck
        return HARMLESS

    async def _check_guards(self, plan: ChangePlan, typed: str | None) -> None:
        operation = operation_for(plan.change)
        identity = await self._verified_identity(operation, plan.change)
        objections = self._objections(operation, plan.change, identity.cluster_id, plan.impact)
        planned = [refusal for refusal in plan.refusals if refusal.guard in _DECIDED_BY_PLAN]
        harmed = self._guard_for(identity.cluster_id).harm_refusals(plan.harms)
        for refusal in (*objections, *harmed, *planned):
            raise refusal.as_error()
        check_same_cluster(plan.cluster_id, identity.cluster_id)
        confirmation = _required_confirmation(operation, plan.change, plan.harms)
        check_confirmation(operation.subject(plan.change), operation.done, confirmation, typed)

    async def _measure_harms(self, checks: Iterable[HarmCheck]) -> Findings:
        with optional_reads_timeout(self._target.timeout_s):
            results = await gather_in_batches(
                (check.measure(self.admin) for check in checks), TOPICS_PER_BATCH
            )
        return tuple(finding for findings in results for finding in findings)

    def _check_harms(self, plan: ChangePlan, findings: Findings) -> None:
        """Raise `GuardError` if a harm reaches a protected topic, or is not among those that were confirmed."""
        measured = harms_to_confirm(findings)
        for refusal in self._guard_for(plan.cluster_id).harm_refusals(measured):
            raise refusal.as_error()
        for harm in unconfirmed_harms(measured, plan.harms):
            raise outdated_plan_error(f"a new risk has appeared. {harm.message.rstrip('.')}")

    async def _recheck(self, plan: ChangePlan) -> None:
        operation = operation_for(plan.change)
        try:
            with optional_reads_timeout(self._target.timeout_s):
                await operation.recheck(self.admin, plan.change)
                others = (fact for fact in plan.preconditions if not fact.is_in_recheck)
                await verify_all(
                    self.admin, (one for one in others if plan.is_reviewed or not one.is_advisory)
                )
        except WrongClusterError as error:
            raise wrong_cluster_refusal(error, operation.not_done_text(plan.change)) from error

    async def _recheck_topics(self, plan: ChangePlan, *topics: str) -> None:
        """Repeat the checks for some topics after a wait, which outdates advisory facts as a prompt does.

        The change may have deleted its other topics by now.
        """
        await self._check_guards(plan, plan.confirmation.expected)
        wanted = {None, *topics}
        self._check_harms(
            plan, await self._measure_harms(one for one in plan.harm_checks if one.topic in wanted)
        )
        facts = (one for one in plan.preconditions if one.topic in wanted)
        with optional_reads_timeout(self._target.timeout_s):
            await verify_all(self.admin, facts)

    def _save_definitions(self, plan: ChangePlan) -> tuple[Path, ...]:
        """Save the definitions of the topics to delete and return their paths. If one fails, none is kept."""
        saved: list[Path] = []
        try:
            for definition in plan.definitions:
                path = save_definition(
                    definition,
                    self._paths.definitions,
                    cluster_id=plan.cluster_id,
                    recreate=format_create_command(definition.as_spec(), self._target),
                )
                saved.append(path)
        except GuardError:
            _delete_definitions(saved)
            raise
        return tuple(saved)

    async def _send_and_audit(
        self, plan: ChangePlan, intent: AuditIntent, stages: _StageTracker
    ) -> tuple[ChangeOutcome, str | None]:
        """Apply the change and log its result, even on failure or cancellation.

        Returns the outcome, and a warning if the result could not be logged.
        """
        operation = operation_for(plan.change)
        limit_s = self._target.timeout_s if self._target.is_timeout_typed else DEFAULT_LIMIT_S
        recheck = partial(self._recheck_topics, plan)
        quota = QuotaWait(limit_s, recheck, stages.update)
        late = LateHarms(self._audit, intent, partial(_required_confirmation, operation, plan.change))
        context = ApplyContext(
            self.admin,
            self._wait_policy,
            self._target.timeout_s,
            stages.update,
            quota,
            late,
            recheck,
            defers_wait=self._unchecked is not None,
        )
        result = "unknown"
        detail = "ktui exited before the outcome was known"
        audit_note: str | None = None
        try:
            outcome = evaluate_evidence(await operation.apply(context, plan, plan.change))
            # An operation that sends nothing says so itself.
            if plan.changes_nothing and outcome.is_done and stages.stage is not ChangeStage.CHECKING:
                outcome = replace(
                    outcome, message=f"Nothing was changed: {operation.already_text(plan.change)}."
                )
            result = outcome.state.value
            detail = outcome.message
        except RequestError as error:
            result = "refused"
            detail = f"{error.name}: {error}"
            raise
        except UnknownOutcomeError as error:
            detail = str(error)
            result = "unknown"
            raise
        except AdapterError as error:
            detail = str(error)
            result = "not sent"
            raise
        except asyncio.CancelledError:
            result = "not sent" if stages.stage is ChangeStage.CHECKING else result
            detail = stages.interruption_message(plan)
            raise
        finally:
            audit_note = self._audit.write_result(late.intent, result, detail)
        return outcome, audit_note

    def _unplanned_intent(self, operation: Operation[Any], change: Change) -> AuditIntent:
        """Build the audit entry for a change that was refused before it could be planned."""
        cluster_id = self.snapshot().cluster_id
        profile = self._audited_profile(cluster_id)
        return AuditIntent(
            operation.name, operation.subject(change), {}, cluster_id, profile, self._principal
        )

    def _planned_intent(self, plan: ChangePlan) -> AuditIntent:
        """Build the audit entry for a plan."""
        parameters = operation_for(plan.change).parameters(plan, plan.change)
        profile = self._audited_profile(plan.cluster_id)
        return AuditIntent(
            operation_for(plan.change).name,
            plan.subject,
            parameters,
            plan.cluster_id,
            profile,
            self._principal,
        )

    def _audited_profile(self, cluster_id: str | None) -> str | None:
        """Return the name of the connection's profile, or else of the profile that the cluster is recognized by."""
        return self._target.name or next((one.name for one in recognize(self._target, cluster_id)), None)


class _StageTracker:
    """A progress callback wrapper that remembers the latest stage of a change. The LOST stage is never overwritten."""

    def __init__(self, report: ReportProgress) -> None:
        self._report = report
        self.stage = ChangeStage.CHECKING
        self.work: RunningWork | None = None
        self._if_interrupted: Callable[[], str] | None = None

    def interruption_message(self, plan: ChangePlan) -> str:
        """Return what is known about the change if ktui is interrupted now."""
        if self._if_interrupted is not None and self.stage is not ChangeStage.CHECKING:
            return self._if_interrupted()
        return operation_for(plan.change).interruption_message(plan.change, self.stage)

    def update(self, progress: ChangeProgress) -> None:
        """Record the stage and forward the progress report."""
        if self.stage is not ChangeStage.LOST:
            self.stage = progress.stage
        self._if_interrupted = progress.if_interrupted or self._if_interrupted
        if self.work is not None:
            self.work.progress = progress.message
        self._report(progress)


@contextlib.contextmanager
def _stating_outcome(plan: ChangePlan) -> Iterator[None]:
    """Make each error of the block say that the change was not made, unless it states an outcome already."""
    try:
        yield
    except GuardError, RequestError, UnknownOutcomeError, ConfigError:
        raise
    except AdapterError as error:
        not_done = operation_for(plan.change).not_done_text(plan.change)
        raise (error if error.states_outcome else with_message(error, f"{not_done}: {error}")) from error


def _required_confirmation(operation: Operation[Any], change: Change, harms: Sequence[Harm]) -> Confirmation:
    return harm_confirmation(operation.confirmation(change), operation.harm_name(change), harms)


def _with_unmeasured(plan: ChangePlan, measured: Findings) -> ChangePlan:
    """Add the harms that the last check let pass unmeasured, so that the operation can look for them afterwards."""
    passed = tuple(one for one in measured if isinstance(one, Unmeasured) and one.action is IfUnmeasured.WARN)
    return replace(plan, harm_checks=(*plan.harm_checks, HarmCheck.settled(passed))) if passed else plan


def _guarded_change(
    operation: Operation[Any], change: Change, cluster_id: str | None, impact: TopicImpact | None
) -> GuardedChange:
    """Collect the facts about a change that the guards check."""
    return GuardedChange(
        operation.subject(change),
        operation.done,
        cluster_id,
        operation.spares_internal,
        impact is not None and impact.is_internal,
        tuple(operation.topics(change)),
        impact.internal_topic if impact else None,
    )


def _with_required_permissions(error: AuthorizationError, use: DocumentedChange) -> AdapterError:
    """Return the error with all permissions that the operation requires added to its message.

    The first missing permission is often implied by the required ones, and the user should only have to request
    them once.
    """
    if not use.permissions:
        return error
    return with_message(error, f"{str(error).rstrip('.')}. To {use.what}, you need {use.permissions_text}.")


def _delete_definitions(definitions: Sequence[Path]) -> None:
    """Delete the saved definition files of topics that were not deleted after all, ignoring errors."""
    for path in definitions:
        with contextlib.suppress(OSError):
            path.unlink()


def _ignore_progress(progress: ChangeProgress) -> None:
    del progress
