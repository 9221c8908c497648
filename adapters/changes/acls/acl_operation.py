"""The base classes for creating and deleting ACLs."""

from abc import abstractmethod
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import ClassVar

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.changes.acls.acl_fields import ACL_FIELDS, acls_from_values
from ktui.adapters.changes.acls.entries import distinct_principals, fetch_current_acls, validate_acls
from ktui.adapters.changes.change import Change, ChangeSubject, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.client.connections.link import Link
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Values
from ktui.frozen import frozen


@frozen
class AclChange(Change):
    """The base class of requests to create or delete a list of ACLs."""

    entries: tuple[AclEntry, ...]
    requested: tuple[AclEntry, ...] = ()
    """All requested ACLs, including those that need no change. It is set during planning."""


class AclChangeOperation[R: AclChange](Operation[R]):
    """The base class of the operations that create and delete ACLs."""

    fields = ACL_FIELDS
    overlaps_checks = True
    writes_to_zookeeper = True
    did: ClassVar[str]
    """The past participle used in result messages, such as `created`."""
    unseen: ClassVar[str]
    """The message for a change that the cluster accepted but that no broker reported in time."""

    def build_change(self, values: Values) -> R:
        return super().build_change({"entries": acls_from_values(values)})

    def check(self, change: R) -> None:
        validate_acls(change.entries)

    def subject(self, change: R) -> ChangeSubject:
        return ChangeSubject(SubjectKind.PRINCIPAL, distinct_principals(change.entries))

    def parameters(self, plan: ChangePlan, change: R) -> Mapping[str, object]:
        return {"rules": [entry.text for entry in change.entries]}

    @abstractmethod
    async def send(self, link: Link, entries: Sequence[AclEntry]) -> Sequence[object]:
        """Send the request and return one result per ACL. A RequestError marks an ACL that was refused."""

    @abstractmethod
    def has_taken_effect(self, entries: Collection[AclEntry], there: Collection[AclEntry]) -> bool:
        """Return whether the cluster's current ACLs (`there`) reflect the change to `entries`."""

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: R) -> ChangeEvidence:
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
        return ChangeEvidence(
            lost,
            await context.wait_for_proof(Proof(True, partial(self._is_applied, context.admin, accepted))),
            done=f"{self.did.capitalize()} {f'{len(accepted)} of {count_text}' if refused else count_text}.",
            unknown=f"It is unknown whether the ACLs were {self.did}.",
            unconfirmed=self.unseen,
            is_complete=not refused,
            notes=tuple(f"Not {self.did}: {entry.text}: {error}" for entry, error in refused.items()),
        )

    async def _is_applied(self, admin: BrokerAdmin, entries: Collection[AclEntry]) -> bool:
        """Fetch the current ACLs and return whether they reflect the change."""
        return self.has_taken_effect(entries, await fetch_current_acls(admin))
