"""The base operation for connectors: send a request to a Connect worker, then poll until it takes effect.

Kafka ACLs do not apply to workers. A connector is protected by the guards of its cluster, so a worker that
belongs to another cluster is refused.
"""

from abc import abstractmethod
from collections.abc import Mapping
from functools import partial
from typing import ClassVar, Final

from ktui.adapters.changes.change import Change, ChangeSubject, Confirmation, ConfirmKind, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError, RequestError
from ktui.adapters.common.parsing.fields import AnyField, Field
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.worker import NOT_FOUND, ConnectWorker
from ktui.frozen import frozen


@frozen
class ConnectorChange(Change):
    """The base class for changes to one connector through a Connect worker."""

    worker: ConnectWorker
    connector: str


CONNECTOR: Final = Field("connector", "Connector", metavar="NAME", is_needed=True, is_here=True)
CONFIRM_BY_NAME: Final = ("NAME", "Confirm without a prompt by repeating the connector name.")


class ConnectorOperation[C: ConnectorChange](Operation[C]):
    """The base class for operations on one connector.

    The values that a change is built from must include `worker` as well as the fields.
    """

    fields: ClassVar[tuple[AnyField, ...]] = (CONNECTOR,)
    verb: ClassVar[str]
    """The name of the CLI subcommand, such as `pause`."""
    request: ClassVar[tuple[str, str]]
    """The HTTP method, and the part of the path after the connector name."""
    undo_verb: ClassVar[str] = ""
    """The subcommand that undoes this operation, if any."""
    no_undo: ClassVar[str] = ""
    """The plan's undo text if no subcommand undoes this operation."""

    def subject(self, change: C) -> ChangeSubject:
        return ChangeSubject(SubjectKind.CONNECTOR, (change.connector,))

    def command_args(self, change: C) -> tuple[str, ...]:
        is_typed = self.confirmation(change).kind is ConfirmKind.NAME
        confirmed = ("--confirm", change.connector) if is_typed else ()
        return ("connector", self.verb, Positional(change.connector), *confirmed, *change.worker.words)

    async def plan(self, context: PlanContext, change: C) -> PlanDraft:
        await check_worker_cluster(change.worker, context.identity.cluster_id)
        found = await change.worker.connector(change.connector)
        self.check_state(found)
        method, action = self.request
        return PlanDraft(
            change,
            request=f"{method} /connectors/{change.connector}{action}",
            receiver=f"{change.worker.url}, which forwards the request to the leader worker",
            undo=self.undo(change, context.target),
            facts=(f"{found.kind} {found.name}   {found.state.lower()}, {_task_summary(found)}",),
            changes_nothing=self.verb in ("pause", "resume", "stop") and self.has_taken_effect(found),
        )

    def already_text(self, change: C) -> str:
        return f"{change.connector} is already {self.done}"

    def check_state(self, found: Connector) -> None:
        """Raise RequestError if the operation does not apply to the connector in its current state."""

    def confirmation(self, change: C) -> Confirmation:
        return (
            Confirmation.name(change.connector)
            if self.confirm_option == CONFIRM_BY_NAME
            else self._confirmation
        )

    def undo(self, change: C, target: ConnectionConfig) -> str:
        """Return the plan's text on how to undo the change."""
        return connector_undo_command(self.undo_verb, change, target) if self.undo_verb else self.no_undo

    def parameters(self, plan: ChangePlan, change: C) -> Mapping[str, object]:
        return {"worker": change.worker.url, "facts": list(plan.facts)}

    def preconditions(self, change: C) -> Preconditions:
        async def require_same_cluster(admin: BrokerAdmin) -> None:
            await check_worker_cluster(change.worker, (await admin.identity()).cluster_id)

        yield Precondition("worker's cluster", None, require_same_cluster)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: C) -> ChangeEvidence:
        return await self.verify(context, change, await self.send(context, plan, change))

    async def verify(self, context: ApplyContext, change: C, lost: str | None) -> ChangeEvidence:
        """Wait for the change to take effect and return the evidence.

        `lost` is the reason why the request got no response, or None if it got one.
        """
        return ChangeEvidence(
            lost,
            await context.wait_for_proof(
                Proof(True, partial(self.is_applied, change)), backs_off=lost is not None
            ),
            done=f"{change.connector} is {self.done}.",
            unknown=f"It is unknown whether {change.connector} was {self.done}.",
            unconfirmed=f"The Connect worker accepted the request, but {change.connector} is not {self.done} yet.",
        )

    async def send(self, context: ApplyContext, plan: ChangePlan, change: C) -> str | None:
        """Send the request to the worker. Return the reason if the response was lost, or None."""
        context.report_sent(plan)
        method, action = self.request
        _, lost = await context.await_response(
            change.worker.send(method, change.connector, action, self.body(change))
        )
        return lost

    def body(self, change: C) -> Secret | None:
        """Return the JSON body of the request, or None if it has none."""
        return None

    async def is_applied(self, change: C) -> bool:
        """Query the worker and return whether the change has taken effect."""
        try:
            return self.has_taken_effect(await change.worker.connector(change.connector))
        except RequestError as error:
            if error.code != NOT_FOUND:
                raise
            return self.has_taken_effect(None)

    @abstractmethod
    def has_taken_effect(self, found: Connector | None) -> bool:
        """Return whether the connector's status reflects the change. `found` is None if it does not exist."""


def connector_undo_command(verb: str, change: ConnectorChange, target: ConnectionConfig) -> str:
    """Return the `ktui connector` command line that undoes a change with the given subcommand."""
    return format_ktui_command(
        ("connector", verb, Positional(change.connector), *change.worker.words), target
    )


def _task_summary(connector: Connector) -> str:
    """Return a phrase such as "2 of 3 tasks running"."""
    return f"{connector.running} of {len(connector.tasks)} tasks running"


async def check_worker_cluster(worker: ConnectWorker, cluster_id: str | None) -> None:
    """Raise GuardError if the worker is known to belong to a different Kafka cluster."""
    worker_cluster_id = await worker.cluster_id()
    if worker_cluster_id is not None and cluster_id is not None and worker_cluster_id != cluster_id:
        raise GuardError(
            GuardName.CLUSTER,
            f"{worker.url} belongs to cluster {worker_cluster_id}, not {cluster_id}. Nothing was changed.",
        )
