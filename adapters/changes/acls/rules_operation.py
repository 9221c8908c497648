"""What making and deleting access rules share: whom it is about, its rights, and the way from sending to seeing it."""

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
    entries: tuple[AclEntry, ...]
    asked: tuple[AclEntry, ...] = ()
    """With those that are as they should be already; known once it is planned."""


R = TypeVar("R", bound=RulesChange)


class RulesOperation(Operation[R]):
    fields = RULE_FIELDS
    did: ClassVar[str]
    """`made`"""
    unseen: ClassVar[str]
    """What is told when the cluster took it, and the time is up before a broker tells of it."""

    def asked(self, values: Values) -> R:
        return super().asked({"entries": rules_asked(values)})

    def check(self, change: R) -> None:
        check_entries(change.entries)

    def subject(self, change: R) -> Subject:
        return Subject(SubjectKind.PRINCIPAL, principals(change.entries))

    def parameters(self, plan: Plan, change: R) -> Mapping[str, object]:
        return {"rules": [entry.text for entry in change.entries]}

    @abstractmethod
    async def send(self, link: Link, entries: Sequence[AclEntry]) -> Sequence[object]:
        """What the cluster said to each; a RequestError is a no."""

    @abstractmethod
    def has_taken_effect(self, entries: Collection[AclEntry], there: Collection[AclEntry]) -> bool:
        """Whether these rules of now show that it has taken effect."""

    async def apply(self, context: ApplyContext, plan: Plan, change: R) -> Evidence:
        context.sent(plan)
        sending = context.admin.client.on_controller(
            partial(self.send, entries=change.entries), context.timeout_s
        )
        told, lost = await context.told(sending)
        answers = dict(zip(change.entries, told or (), strict=False))
        refused = {entry: answer for entry, answer in answers.items() if isinstance(answer, RequestError)}
        taken = [entry for entry in change.entries if entry not in refused]
        if not taken:
            raise next(iter(refused.values()))
        rules = counted(len(change.entries), "ACL")
        return Evidence(
            lost,
            await context.sees(Proof(True, partial(self._look, context.admin, taken))),
            done=f"{self.did.capitalize()} {f'{len(taken)} of {rules}' if refused else rules}.",
            unknown=f"It is unknown whether the ACLs were {self.did}.",
            unseen=self.unseen,
            is_whole=not refused,
            notes=tuple(f"Not {self.did}: {entry.text}: {error}" for entry, error in refused.items()),
        )

    async def _look(self, admin: AdminClient, entries: Collection[AclEntry]) -> bool:
        return self.has_taken_effect(entries, await rules_now(admin))
