"""One connector told to do something by a worker, and looked at until it does.

Workers know no rights of Kafka's. What guards a connector is what guards its cluster: so a worker that belongs to
another cluster is refused.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Mapping
from functools import partial
from typing import ClassVar, Final, TypeVar

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import (
    NO_CONFIRMATION,
    Change,
    Confirmation,
    ConfirmKind,
    Subject,
    SubjectKind,
)
from ktui.adapters.changes.endings import Evidence, Proof
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.plan import Draft, Plan
from ktui.adapters.changes.shell import ktui_line
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardRefused, RequestError
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.worker import NOT_FOUND, Worker
from ktui.adapters.typed.fields import AnyField, Field
from ktui.frozen import frozen


@frozen
class ConnectorChange(Change):
    worker: Worker
    connector: str


C = TypeVar("C", bound=ConnectorChange)
CONNECTOR: Final = Field("connector", "Connector", metavar="NAME", is_needed=True, is_here=True)
NAME_AGAIN: Final = ("NAME", "Confirm without a prompt by repeating the connector name.")


class ConnectorOperation(Operation[C]):
    """`asked` needs `worker` beside the values of the fields."""

    fields: ClassVar[tuple[AnyField, ...]] = (CONNECTOR,)
    verb: ClassVar[str]
    """Of the command: `pause`."""
    request: ClassVar[tuple[str, str]]
    """Method, and what follows the connector in the path."""
    undone_by: ClassVar[str] = ""
    """The verb that takes it back."""
    no_undo: ClassVar[str] = ""
    """What the plan says where none does."""

    def subject(self, change: C) -> Subject:
        return Subject(SubjectKind.CONNECTOR, (change.connector,))

    def words(self, change: C) -> tuple[str, ...]:
        is_typed = self.confirmation(change).kind is ConfirmKind.NAME
        confirmed = ("--confirm", change.connector) if is_typed else ()
        return ("connector", self.verb, change.connector, *confirmed, *change.worker.words)

    async def plan(self, context: PlanContext, change: C) -> Draft:
        await refuse_other_cluster(change.worker, context.identity.cluster_id)
        found = await change.worker.connector(change.connector)
        self.refuse(found)
        method, action = self.request
        return Draft(
            change,
            request=f"{method} /connectors/{change.connector}{action}",
            receiver=f"{change.worker.url}, which forwards it to the leader worker",
            undo=self.undo(change, context.target),
            facts=(f"{found.kind} {found.name}   {found.state.lower()}, {_tasks(found)}",),
        )

    def refuse(self, found: Connector) -> None:
        """Raises RequestError if there is nothing to do."""

    def confirmation(self, change: C) -> Confirmation:
        return Confirmation.name(change.connector) if self.typed_again == NAME_AGAIN else NO_CONFIRMATION

    def undo(self, change: C, target: ConnectionConfig) -> str:
        return again(self.undone_by, change, target) if self.undone_by else self.no_undo

    def parameters(self, plan: Plan, change: C) -> Mapping[str, object]:
        return {"worker": change.worker.url, "facts": list(plan.facts)}

    async def recheck(self, admin: AdminClient, change: C) -> None:
        await refuse_other_cluster(change.worker, (await admin.identity()).cluster_id)

    async def apply(self, context: ApplyContext, plan: Plan, change: C) -> Evidence:
        return await self.ending(context, change, await self.send(context, plan, change))

    async def ending(self, context: ApplyContext, change: C, lost: str | None) -> Evidence:
        """`lost`: why there is no answer, although it was sent."""
        return Evidence(
            lost,
            await context.sees(Proof(True, partial(self.has_come, change))),
            done=f"{change.connector} is {self.done}.",
            unknown=f"It is unknown whether {change.connector} was {self.done}.",
            unseen=f"The Connect worker accepted the request, but {change.connector} is not {self.done} yet.",
        )

    async def send(self, context: ApplyContext, plan: Plan, change: C) -> str | None:
        """Why there is no answer, although it was sent."""
        context.sent(plan)
        method, action = self.request
        _, lost = await context.told(change.worker.send(method, change.connector, action, self.body(change)))
        return lost

    def body(self, change: C) -> Secret | None:
        """JSON that goes with the request."""
        del change
        return None

    async def has_come(self, change: C) -> bool:
        """Whether the worker tells of it."""
        try:
            return self.has_taken_effect(await change.worker.connector(change.connector))
        except RequestError as refused:
            if refused.code != NOT_FOUND:
                raise
            return self.has_taken_effect(None)

    @abstractmethod
    def has_taken_effect(self, found: Connector | None) -> bool:
        """Whether it does what it was told; None: it is gone."""


def again(verb: str, change: ConnectorChange, target: ConnectionConfig) -> str:
    """The command that takes a change back."""
    return ktui_line(("connector", verb, change.connector, *change.worker.words), target)


def _tasks(connector: Connector) -> str:
    return f"{connector.running} of {len(connector.tasks)} tasks running"


async def refuse_other_cluster(worker: Worker, cluster_id: str | None) -> None:
    own = await worker.cluster_id()
    if own is not None and cluster_id is not None and own != cluster_id:
        raise GuardRefused(
            GuardName.CLUSTER,
            f"{worker.url} belongs to cluster {own}, not {cluster_id}. Nothing was changed.",
        )
