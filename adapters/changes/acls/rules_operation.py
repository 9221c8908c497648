"""The base classes for creating and deleting ACLs."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import ClassVar, TypeVar

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.changes.acls.rule_fields import RULE_FIELDS, rules_asked
from ktui.adapters.changes.acls.rules import check_entries, principals, rules_now
from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import Change, Subject, SubjectKind
from ktui.adapters.changes.endings import Evidence, Proof
from ktui.adapters.changes.operation import ApplyContext, Operation
from ktui.adapters.changes.plan import Plan
from ktui.adapters.changes.topic_checks import counted
from ktui.adapters.client.connections.link import Link
from ktui.adapters.common.errors import RequestError
from ktui.adapters.typed.fields import Values
from ktui.frozen import frozen


@frozen
class RulesChange(Change):
    """The base class of requests to create or delete a list of ACLs."""

    entries: tuple[AclEntry, ...]
    asked: tuple[AclEntry, ...] = ()
    """All requested ACLs, including those that need no change. It is set during planning."""


R = TypeVar("R", bound=RulesChange)


class RulesOperation(Operation[R]):
    """The base class of the operations that create and delete ACLs."""

    fields = RULE_FIELDS
    did: ClassVar[str]
    """The past participle used in result messages, such as `created`."""
    unseen: ClassVar[str]
    """The message for a change that the cluster accepted but that no broker reported in time."""

    def build_change(self, values: Values) -> R:
        return super().build_change({"entries": rules_asked(values)})

    def check(self, change: R) -> None:
        check_entries(change.entries)

    def subject(self, change: R) -> Subject:
        return Subject(SubjectKind.PRINCIPAL, principals(change.entries))

    def parameters(self, plan: Plan, change: R) -> Mapping[str, object]:
        return {"rules": [entry.text for entry in change.entries]}

    @abstractmethod
    async def send(self, link: Link, entries: Sequence[AclEntry]) -> Sequence[object]:
        """Send the request and return one result per ACL. A RequestError marks an ACL that was refused."""

    @abstractmethod
    def has_taken_effect(self, entries: Collection[AclEntry], there: Collection[AclEntry]) -> bool:
        """Return whether the cluster's current ACLs (`there`) reflect the change to `entries`."""

    async def apply(self, context: ApplyContext, plan: Plan, change: R) -> Evidence:
        """Send the ACL change to the controller and poll until a broker reports it. Raises RequestError if all
        are refused.
        """
        context.report_sent(plan)
        sending = context.admin.client.on_controller(
            partial(self.send, entries=change.entries), context.timeout_s
        )
        response, lost = await context.await_response(sending)
        results = dict(zip(change.entries, response or (), strict=False))
        refused = {entry: result for entry, result in results.items() if isinstance(result, RequestError)}
        accepted = [entry for entry in change.entries if entry not in refused]
        if not accepted:
            raise next(iter(refused.values()))
        count_text = counted(len(change.entries), "ACL")
        return Evidence(
            lost,
            await context.wait_for_proof(Proof(True, partial(self._is_applied, context.admin, accepted))),
            done=f"{self.did.capitalize()} {f'{len(accepted)} of {count_text}' if refused else count_text}.",
            unknown=f"It is unknown whether the ACLs were {self.did}.",
            unseen=self.unseen,
            is_whole=not refused,
            notes=tuple(f"Not {self.did}: {entry.text}: {error}" for entry, error in refused.items()),
        )

    async def _is_applied(self, admin: AdminClient, entries: Collection[AclEntry]) -> bool:
        """Fetch the current ACLs and return whether they reflect the change."""
        return self.has_taken_effect(entries, await rules_now(admin))
