"""One kind of change, from what is asked to what became of it: the base of everything in `operations/`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import field
from pathlib import Path
from typing import ClassVar, Final, Generic, TypeVar, cast

from ktui.adapters.changes.admin import AdminClient, Identity
from ktui.adapters.changes.audit import default_state_folder
from ktui.adapters.changes.change import (
    NO_CONFIRMATION,
    Change,
    Confirmation,
    DocumentedChange,
    Need,
    Subject,
    SubjectKind,
)
from ktui.adapters.changes.endings import Evidence, Proof
from ktui.adapters.changes.extras import UNKNOWN, best_effort
from ktui.adapters.changes.plan import ChangeProgress, ChangeStage, Draft, Plan
from ktui.adapters.changes.watch import Patience
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import ConnectionBroke, NotSupported, ProtocolError, UnknownOutcome
from ktui.adapters.typed.fields import AnyField, Values
from ktui.frozen import frozen

SERVER_SHARE: Final = 0.6
"""Of the time for a request, what the server may wait: its answer must come before we give up."""
C = TypeVar("C", bound=Change)
T = TypeVar("T")
ReportProgress = Callable[[ChangeProgress], None]


@frozen
class PlanContext:
    """What planning works with. It asks only; nothing is sent that changes anything."""

    admin: AdminClient
    target: ConnectionConfig
    identity: Identity
    snapshot: ClusterSnapshot
    """What is known already, so that the cluster need not be asked."""
    principal: str | None = None
    """As whom we log in; None: not known."""
    state_folder: Path = field(default_factory=default_state_folder)
    """Where the audit is, and what else is remembered of changes."""


@frozen
class ApplyContext:
    """What applying needs besides the plan."""

    admin: AdminClient
    patience: Patience
    timeout_s: float
    """For the request itself."""
    report: ReportProgress

    def sent(self, plan: Plan) -> None:
        self.report(ChangeProgress(ChangeStage.SENT, f"Sent to {plan.receiver}."))

    def waiting(self, sentence: str) -> None:
        self.report(ChangeProgress(ChangeStage.WAITING, sentence))

    async def answer(self, sending: Awaitable[ChangeResult]) -> tuple[ChangeResult | None, str | None]:
        """The answer, or why there is none although the request was sent."""
        return await self.told(sending)

    def given_up(self) -> str:
        """Why there is no answer, where the controller says so itself."""
        return self._lost("The controller did not finish before the request timed out.")

    async def told(self, sending: Awaitable[T]) -> tuple[T | None, str | None]:
        """The same for an answer of any kind."""
        try:
            told = await sending
        except (ConnectionBroke, ProtocolError) as error:
            return None, self._lost(f"The connection was lost before the response arrived ({error}).")
        except UnknownOutcome as error:
            return None, self._lost(str(error))
        return (None, self.given_up()) if _is_given_up(told) else (told, None)

    async def sees(self, proof: Proof[T]) -> bool:
        """Read until it is as it was asked for; False when the time is up. A question that fails has shown nothing."""

        async def has_taken_effect() -> bool:
            now = await best_effort(proof.read(), within_s=self.timeout_s)
            return now is not UNKNOWN and now == proof.asked

        return await self.patience.until(has_taken_effect, bool)

    def _lost(self, sentence: str) -> str:
        self.report(ChangeProgress(ChangeStage.LOST, f"{sentence} Checking whether the change was applied."))
        return sentence


def _is_given_up(told: object) -> bool:
    """Whether the time was up for a part of what was asked: that is not a refusal, since the controller may go on."""
    parts = (
        told.values() if isinstance(told, Mapping) else told if isinstance(told, list | tuple) else (told,)
    )
    return any(getattr(part, "code", 0) == ErrorCode.REQUEST_TIMED_OUT for part in parts)


class Operation(ABC, Generic[C]):
    """Stateless; one object of each stands in the registry.

    An operation says what it is about, which rights it needs and what must be typed. Whether it may be made is
    decided by the gate alone (`Operator`), which also writes the audit: no operation can leave that out.
    """

    name: ClassVar[str]
    """In the audit and in the registry: `delete-topic`."""
    change: ClassVar[type[Change]]
    """The type of its changes."""
    uses: ClassVar[tuple[DocumentedChange, ...]]
    """One, unless it can be about different kinds of things."""
    done: ClassVar[str]
    """What was not done when it is refused: `deleted`."""
    spares_internal: ClassVar[bool] = True
    """Whether topics of Kafka's own are left alone by it."""
    fields: ClassVar[tuple[AnyField, ...]] = ()
    """What it asks for: options, forms and checks are made from them."""
    intro: ClassVar[str] = ""
    """What to know before a form is filled in."""
    action: ClassVar[str] = ""
    """The button of its dialog, where that is not the first word of what it does."""
    typed_again: ClassVar[tuple[str, str]] = ("", "")
    """What `--confirm` takes, and its help; nothing where no name or phrase is asked for."""
    can_be_tried: ClassVar[bool] = False
    """Whether the cluster can check it without doing it."""
    reads_snapshot: ClassVar[bool] = False
    """Whether its plan looks at `PlanContext.snapshot`: only then does a shell wait for the whole cluster."""

    def hints(self, snapshot: ClusterSnapshot, here: Values) -> Mapping[str, str]:
        """What a form says of a field besides, by what is known of the cluster."""
        del snapshot, here
        return {}

    def faults(self, snapshot: ClusterSnapshot, change: C) -> Mapping[str, str]:
        """What a form can say of its fields before the cluster is asked."""
        del snapshot, change
        return {}

    def asked(self, values: Values) -> C:
        """The change that these values of its fields ask for. ConfigError."""
        return cast("C", self.change(**values))

    def check(self, change: C) -> None:
        """ConfigError for a value that cannot be used, before anybody is asked."""
        del change

    def with_files(self, change: C) -> C:
        """With what stands in the files that it names. For a thread. ConfigError."""
        return change

    @abstractmethod
    def subject(self, change: C) -> Subject: ...

    def topics(self, change: C) -> Collection[str]:
        """Those that it touches: they may be protected."""
        subject = self.subject(change)
        return subject.names if subject.kind is SubjectKind.TOPIC else ()

    def needs(self, change: C) -> tuple[Need, ...]:
        """Rights without which the cluster refuses it; Describe is not among them, since the plan has looked."""
        named = self.resources(change)
        rights = (grant for grant in self.uses[0].rights if grant.operation is not AclOperation.DESCRIBE)
        return tuple(need for grant in rights for need in grant.on(named.get(grant.kind, ())))

    def resources(self, change: C) -> Mapping[SubjectKind, Collection[str]]:
        """The names on which rights are needed."""
        subject = self.subject(change)
        return {subject.kind: subject.names}

    def confirmation(self, change: C) -> Confirmation:
        """What must be typed; nothing, unless a kind of change says otherwise."""
        del change
        return NO_CONFIRMATION

    @abstractmethod
    def words(self, change: C) -> tuple[str, ...]:
        """The `ktui` command that asks for the same, without `ktui` and the connection."""

    def kafka_words(self, change: C) -> tuple[str, ...]:
        """The command of Kafka's own tools, its program first; empty where they have none."""
        del change
        return ()

    @abstractmethod
    async def plan(self, context: PlanContext, change: C) -> Draft:
        """Think it through. Raises RequestError if the cluster would refuse it anyway."""

    @abstractmethod
    def parameters(self, plan: Plan, change: C) -> Mapping[str, object]:
        """What the audit says of it; never a secret."""

    async def foreseen(self, admin: AdminClient, change: C) -> C:
        """The change with all that it will be about, while no plan can be made yet."""
        return change

    async def recheck(self, admin: AdminClient, change: C) -> None:
        """The last look before it is sent; Raises RequestError if it has become impossible."""

    async def validate(self, admin: AdminClient, change: C, timeout_s: float) -> ChangeResult:
        """A dry run at the controller."""
        raise NotSupported(f"{self.name} does not support validation without applying the change.")

    def tried(self, change: C, answer: ChangeResult) -> str:
        """What a dry run says when the cluster has no objection."""
        del answer
        return f"{self.subject(change).text} can be {self.done}. Nothing was changed."

    def interrupted(self, change: C, stage: ChangeStage) -> str:
        """What is known of it when ktui is ended before it has seen the outcome."""
        subject = self.subject(change)
        name, verb = subject.text, "were" if len(subject.names) > 1 else "was"
        match stage:
            case ChangeStage.CHECKING:
                return f"Interrupted: {self.undone(change)}."
            case ChangeStage.WAITING:
                return f"Interrupted: the cluster has accepted the change to {name} and will continue to apply it."
            case _:
                return f"Interrupted before the response arrived. It is unknown whether {name} {verb} {self.done}."

    def undone(self, change: C) -> str:
        """`orders was not deleted`, without a full stop."""
        subject = self.subject(change)
        return f"{subject.text} {'were' if len(subject.names) > 1 else 'was'} not {self.done}"

    @abstractmethod
    async def apply(self, context: ApplyContext, plan: Plan, change: C) -> Evidence:
        """Send it and look until it has taken effect; the gate judges what was found.

        RequestError when the cluster said no; any other AdapterError: it was not sent.
        """
