"""The base class of the operations in `operations/`, and the contexts in which they plan and apply changes."""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext
from dataclasses import field, replace
from pathlib import Path
from typing import Any, ClassVar, Protocol, cast

from ktui.adapters.changes.admin import ClusterInfo
from ktui.adapters.changes.audit import AuditLog
from ktui.adapters.changes.change import (
    NO_CONFIRMATION,
    Change,
    ChangeSubject,
    Confirmation,
    DocumentedChange,
    PermissionRequirement,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.harms import HARMLESS, Findings
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.late_harms import LateHarms
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.plan import ChangePlan, ChangeProgress, ChangeStage, PlanDraft
from ktui.adapters.changes.preconditions import Preconditions, verify_all
from ktui.adapters.changes.quota_wait import QuotaWait
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import (
    ConnectionLostError,
    NotSupportedError,
    ProtocolError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.parsing.fields import AnyField, Field, Values
from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.adapters.polling.scope import CHANGE, LIVE, Scope
from ktui.frozen import frozen

type ReportProgress = Callable[[ChangeProgress], None]


@frozen
class PlanContext:
    """The inputs that an operation uses to plan a change. Planning only reads from the cluster."""

    admin: BrokerAdmin
    target: ConnectionConfig
    identity: ClusterInfo
    snapshot: ClusterSnapshot
    """The metadata that is already known, which saves requests to the cluster."""
    principal: str | None = None
    """The authenticated principal, or None if it is unknown."""
    state_directory: Path = field(default_factory=default_state_directory)
    """The directory that holds the audit log and other saved state of changes."""
    can_read_zookeeper: Callable[[], Awaitable[bool]] | None = None
    audit: AuditLog | None = field(default=None, kw_only=True)


@frozen
class ApplyContext:
    """The client, timeouts and progress callback that an operation uses to apply a plan."""

    admin: BrokerAdmin
    patience: WaitPolicy
    timeout_s: float
    """The timeout for the change request itself."""
    report: ReportProgress
    quota: QuotaWait = field(default_factory=QuotaWait)
    late_harms: LateHarms | None = None
    recheck_topics: Callable[..., Awaitable[None]] | None = None
    """Repeats the guards, harms and preconditions of the topics that it is given. Raises AdapterError."""
    defers_wait: bool = field(default=False, kw_only=True)
    """Whether the executor calls `Operation.check_lasting` later, for a whole list of changes."""

    def report_sent(
        self,
        plan: ChangePlan,
        if_interrupted: Callable[[], str] | None = None,
        so_far: Callable[[], str] | None = None,
    ) -> None:
        """Report that the request is being sent to the plan's receiver."""
        message = f"Sent to {plan.receiver}."
        self.report(ChangeProgress(ChangeStage.SENT, message, if_interrupted=if_interrupted, so_far=so_far))

    def report_waiting(self, message: str) -> None:
        """Report that the change was accepted and has not finished yet."""
        self.report(ChangeProgress(ChangeStage.WAITING, message))

    async def await_result(self, sending: Awaitable[ChangeResult]) -> tuple[ChangeResult | None, str | None]:
        """Await a `ChangeResult`. Return `(result, None)`, or `(None, reason)` if it was lost or timed out."""
        return await self.await_response(sending)

    def report_timeout(self) -> str:
        """Report that the server timed out before finishing the change, and return that message."""
        return self._report_lost("The server did not finish before the request timed out.")

    async def await_response[T](self, sending: Awaitable[T]) -> tuple[T | None, str | None]:
        """Await a change request. Return `(response, None)`, or `(None, reason)` if the response was lost or
        timed out.
        """
        try:
            response = await sending
        except (ConnectionLostError, ProtocolError) as error:
            return None, self._report_lost(f"The connection was lost before the response arrived ({error}).")
        except UnknownOutcomeError as error:
            return None, self._report_lost(str(error))
        return (None, self.report_timeout()) if _has_timed_out(response) else (response, None)

    async def wait_for_proof[T](self, proof: Proof[T], *, backs_off: bool = False) -> bool:
        """Poll until the server reports the expected value, and return False if the wait times out.

        A failed read counts as not matching. `backs_off` spares an HTTP server that has just failed to respond.
        """

        async def has_taken_effect() -> bool:
            actual = await best_effort(proof.read(), within_s=self.timeout_s)
            return actual is not UNKNOWN and actual == proof.expected

        return await self.patience.poll_until(has_taken_effect, bool, backs_off=backs_off)

    def _report_lost(self, message: str) -> str:
        """Report that the outcome is being checked, and return the message, which the outcome will include."""
        progress = "No confirmation arrived. Checking whether the change was applied."
        self.report(ChangeProgress(ChangeStage.LOST, progress))
        return message


def _has_timed_out(response: object) -> bool:
    """Return whether any part of a response is REQUEST_TIMED_OUT.

    That is not a refusal, because the controller may still complete the change.
    """
    parts = (
        response.values()
        if isinstance(response, Mapping)
        else response
        if isinstance(response, list | tuple)
        else (response,)
    )
    return ErrorCode.REQUEST_TIMED_OUT in (
        part.code for part in parts if isinstance(part, ChangeResult | RequestError)
    )


class ChangeTimers(Protocol):
    """The timers that end temporary changes of one kind."""

    def tracking(self, plan: ChangePlan, change: Any) -> AbstractAsyncContextManager[None]:
        """Start or stop the change's timer while the change is sent."""


class ChangeFollower(Protocol):
    """What ktui keeps about a connected cluster, and polling would not update after a change."""

    @property
    def log_level_timers(self) -> ChangeTimers:
        """Return the timers that restore temporary log levels."""

    def on_configs_changed(self, *, affects_all_topics: bool) -> None:
        """Read the topic configs that are not polled."""

    def on_broker_unregistered(self, broker: int) -> None:
        """Stop reporting the broker as missing."""


class Operation[C: Change](ABC):
    """The base class for planning and applying one kind of change.

    Operations are stateless, and the registry holds one instance of each. An operation declares its subject,
    required permissions and confirmation. Only `ChangeExecutor` decides whether a change may run, and it also
    writes the audit log, so no operation can skip either.
    """

    name: ClassVar[str]
    """The name in the audit log and the registry, such as `delete-topic`."""
    change: ClassVar[type[Change]]
    """The `Change` subclass that this operation handles."""
    documented_changes: ClassVar[tuple[DocumentedChange, ...]]
    """The documented uses. There is only one unless the operation applies to several resource types."""
    done: ClassVar[str]
    """The past participle used in messages, such as `deleted`."""
    spares_internal: ClassVar[bool] = True
    """Whether the operation is refused for Kafka's internal topics."""
    fields: ClassVar[tuple[AnyField, ...]] = ()
    """The input fields, from which command options, forms and validation are generated."""
    advised_fields: ClassVar[tuple[Field, ...]] = ()
    """The fields whose options the plan's advice names. The console shows their labels instead."""
    advice_after_wait: ClassVar[str] = ""
    """The next step after a change for which the console waited until a group's members had stopped."""
    intro: ClassVar[str] = ""
    """The introductory text of the form."""
    action: ClassVar[str] = ""
    """The label of the dialog's button, if it differs from the first word of the documented use."""
    confirm_option: ClassVar[tuple[str, str]] = ("", "")
    """The metavar and help text of `--confirm`. Both are empty if no name or phrase is ever typed."""
    supports_validation: ClassVar[bool] = False
    """Whether the cluster can validate the change without applying it."""
    reads_snapshot: ClassVar[bool] = False
    """Whether `plan` reads `PlanContext.snapshot`. Only then does the CLI wait for the full cluster metadata."""
    _confirmation: ClassVar[Confirmation] = NO_CONFIRMATION
    _confirms_by_name: ClassVar[bool] = False
    writes_to_zookeeper: ClassVar[bool] = False
    """Whether to look for a ZooKeeper outage during planning, so that the change's request need not wait for that."""
    overlaps_checks: ClassVar[bool] = False
    """Whether planning leaves the required permissions as they are, and `recheck` only reads a broker's metadata.

    Both then share a round trip with other reads.
    """
    plans_from_brokers: ClassVar[bool] = True
    """False if the plan ignores the list of brokers, and `plan` and `recheck` both confirm a topic's metadata.

    That exposes stale brokers too, so the list needs no confirmation of its own.
    """
    spends_quota: ClassVar[bool] = False
    """Whether a KRaft controller charges a validation of the change to the mutation quota."""
    has_journal: ClassVar[bool] = False
    """Whether the operation keeps its own record of an interrupted run, and explains it in the next plan."""

    def hints(self, snapshot: ClusterSnapshot, here: Values) -> Mapping[str, str]:
        """Return extra form hints by field name, based on the current cluster metadata."""
        return {}

    def field_errors(self, snapshot: ClusterSnapshot, change: C) -> Mapping[str, str]:
        """Return the errors by field name that a form can show without querying the cluster."""
        return {}

    def build_change(self, values: Values) -> C:
        """Build the change from the values of its fields. Raises ConfigError if they are invalid."""
        return cast("C", self.change(**values))

    def read_scope(self, change: C) -> Scope:
        """Return the part of the cluster that a command must read before it plans the change."""
        return LIVE if self.reads_snapshot else CHANGE

    def check(self, change: C) -> None:
        """Validate the change without contacting the cluster. Raises ConfigError for an invalid value."""
        del change

    def with_files(self, change: C) -> C:
        """Return the change with the contents of the files that it names loaded.

        This blocks, so call it in a thread. Raises ConfigError if a file is unusable.
        """
        return change

    @abstractmethod
    def subject(self, change: C) -> ChangeSubject:
        """Return the resources that the change applies to."""

    def heading(self, change: C) -> str | None:
        """Return a heading for the plan, if the subject would not describe what the plan lists."""
        return None

    def batch_subject(self, change: C) -> ChangeSubject:
        """Return the resource that distinguishes the change from the others in a batch."""
        return self.subject(change)

    def split_into_commands(self, change: C) -> tuple[C, ...]:
        """Split the change into parts that one `ktui` command each can make."""
        return (change,)

    def topics(self, change: C) -> Collection[str]:
        """Return the topics that the change affects, which are checked against the protected patterns."""
        subject = self.subject(change)
        return subject.names if subject.kind is SubjectKind.TOPIC else ()

    def required_permissions(self, change: C) -> tuple[PermissionRequirement, ...]:
        """Return the permissions without which the cluster would refuse the change.

        Describe is omitted, because planning has already described the resources.
        """
        resources = self.resources(change)
        grants = (
            grant
            for grant in self.documented_change(change).permissions
            if grant.operation is not AclOperation.DESCRIBE
        )
        return tuple(
            need for grant in grants for need in grant.requirements_for(resources.get(grant.kind, ()))
        )

    def documented_change(self, change: C) -> DocumentedChange:
        """Return the documented use that the change is an instance of."""
        return self.documented_changes[0]

    def resources(self, change: C) -> Mapping[SubjectKind, Collection[str]]:
        """Return the names of the resources on which permissions are required, by resource type."""
        subject = self.subject(change)
        return {subject.kind: subject.names}

    def confirmation(self, change: C) -> Confirmation:
        """Return the confirmation that the user must give. By default none is required."""
        return (
            Confirmation.name(*self.subject(change).names) if self._confirms_by_name else self._confirmation
        )

    def harm_name(self, change: C) -> str:
        """Return the text that confirms a harm of a change that otherwise needs no typed confirmation."""
        subject = self.subject(change)
        return subject.names[0] if len(subject.names) == 1 else subject.text

    @abstractmethod
    def command_args(self, change: C) -> tuple[str, ...]:
        """Return the arguments of the equivalent `ktui` command, without the program name and connection options."""

    def kafka_command_args(self, change: C) -> tuple[str, ...]:
        """Return the equivalent command for Kafka's own tools, starting with the program, or () if there is none."""
        return ()

    @abstractmethod
    async def plan(self, context: PlanContext, change: C) -> PlanDraft:
        """Inspect the cluster and draft the change. Raises RequestError if the cluster would refuse it."""

    @abstractmethod
    def parameters(self, plan: ChangePlan, change: C) -> Mapping[str, object]:
        """Return the parameters to write to the audit log. They must never include a secret."""

    async def resolve_scope(self, admin: BrokerAdmin, change: C) -> C:
        """Return the change with all affected resources filled in, for checking guards before a plan can be made."""
        return change

    def preconditions(self, change: C) -> Preconditions:
        """Return the preconditions without which a planned change must not be sent."""
        return ()

    async def checked(self, context: PlanContext, draft: PlanDraft) -> PlanDraft:
        """Add the findings of all preconditions once. A `plan` that can have any calls this for direct callers."""
        if draft.is_checked:
            return draft
        own = (replace(fact, is_in_recheck=True) for fact in self.preconditions(cast("C", draft.change)))
        declared = (*own, *draft.preconditions)
        facts = tuple(await gather_all(fact.observed(context.admin) for fact in declared))
        found = [findings for fact in facts if (findings := fact.check(fact.seen))]
        warnings = (*(text for texts, _ in found for text in texts), *draft.warnings)
        refusals = (*(one for _, some in found for one in some), *draft.refusals)
        return replace(draft, warnings=warnings, refusals=refusals, preconditions=facts, is_checked=True)

    async def check_lasting(self, admin: BrokerAdmin, plans: Sequence[ChangePlan]) -> Sequence[str | None]:
        """Wait if another client could revert these applied plans, and return for each a message if one has.

        `apply` does this too, unless its context `defers_wait`.
        """
        return [None] * len(plans)

    def harms_if_repeated(self, change: C) -> Findings:
        """Return the harms of a planned change whose last attempt did not finish, and may have taken effect."""
        return HARMLESS

    def changes_nothing(self, change: C) -> bool:
        """Return whether the plan found the requested state. The change is still sent, as that read may be stale."""
        return False

    def may_change_nothing(self, change: C) -> bool:
        """Return whether the cluster does not reveal if the change has any effect."""
        return False

    def already_text(self, change: C) -> str:
        """Return the clause that says why the change has no effect."""
        return f"the requested values are already in effect for {self.subject(change).text}"

    async def refreshed(self, admin: BrokerAdmin, plan: ChangePlan) -> ChangePlan:
        """Update the details of a reviewed plan that may change without affecting the user's decision."""
        return plan

    async def recheck(self, admin: BrokerAdmin, change: C) -> None:
        """Verify the preconditions just before sending. Raises AdapterError if the change is no longer possible."""
        await verify_all(admin, self.preconditions(change))

    async def validate(self, admin: BrokerAdmin, change: C, timeout_s: float) -> ChangeResult:
        """Ask the controller to validate the change without applying it. Raises `NotSupportedError` by default."""
        raise NotSupportedError(f"{self.name} does not support validation without applying the change.")

    def new_partitions(self, plan: ChangePlan, change: C) -> int | None:
        """Return the number of partitions that the change creates, or None if that is unknown."""
        return 0

    def with_one_partition(self, plan: ChangePlan, change: C, doubt: Callable[[Sequence[int]], int]) -> C:
        """Return the change with one new partition. Of an assignment, keep the one with the highest `doubt`."""
        return change

    def dry_run_message(self, change: C, answer: ChangeResult) -> str:
        """Return the message for a dry run that the cluster accepted."""
        return f"{self.subject(change).text} can be {self.done}. Nothing was changed."

    def interruption_message(self, change: C, stage: ChangeStage) -> str:
        """Return a message that says what is known about the change if ktui is interrupted at this stage."""
        subject = self.subject(change)
        name = subject.text
        verb = "were" if len(subject.names) > 1 else "was"
        match stage:
            case ChangeStage.CHECKING:
                return f"Interrupted: {self.not_done_text(change)}."
            case ChangeStage.WAITING:
                return f"Interrupted: the cluster has accepted the change to {name} and will continue to apply it."
            case _:
                return f"Interrupted before the response arrived. It is unknown whether {name} {verb} {self.done}."

    def not_done_text(self, change: C) -> str:
        """Return a phrase such as `orders was not deleted`, without a period."""
        subject = self.subject(change)
        return f"{subject.text} {'were' if len(subject.names) > 1 else 'was'} not {self.done}"

    def while_sending(
        self, follower: ChangeFollower, plan: ChangePlan, change: C
    ) -> AbstractAsyncContextManager[None]:
        """Return a context manager that is active while a change that has passed the guards is sent."""
        return nullcontext()

    def on_accepted(self, follower: ChangeFollower, change: C) -> None:
        """Update what polling would not, once the cluster has accepted the change."""
        del follower, change

    @abstractmethod
    async def apply(self, context: ApplyContext, plan: ChangePlan, change: C) -> ChangeEvidence:
        """Send the change, poll until it has taken effect, and return the evidence for the executor to evaluate.

        Raises RequestError if the cluster refused the change. Any other AdapterError means that it was not
        sent.
        """
