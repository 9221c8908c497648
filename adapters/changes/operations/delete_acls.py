"""Deletes exactly the named ACLs and waits until a broker no longer reports them."""

from collections.abc import Collection, Iterator, Sequence
from functools import partial

from ktui.adapters.acls.model import AclEntry, Permission
from ktui.adapters.acls.requests.acls import delete_acls
from ktui.adapters.changes.acls.acl_fields import acl_command_args
from ktui.adapters.changes.acls.acl_operation import AclChange, AclChangeOperation
from ktui.adapters.changes.acls.entries import (
    acl_diff_lines,
    distinct_principals,
    fetch_current_acls,
    kafka_acl_args,
)
from ktui.adapters.changes.acls.forecast import forecast_acl_change
from ktui.adapters.changes.change import Confirmation, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.formats import counted
from ktui.adapters.common.request_errors import PreconditionError
from ktui.frozen import frozen


@frozen
class DeleteAcls(AclChange):
    """A request to delete exactly these ACLs. Planning drops the entries that do not exist."""


class DeleteAclsOperation(AclChangeOperation[DeleteAcls]):
    """The operation that deletes ACLs by exact match."""

    name = "delete-acls"
    change = DeleteAcls
    documented_changes = (
        DocumentedChange(
            "delete ACLs", "acl delete", PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER)
        ),
    )
    confirm_option = (
        "PRINCIPAL",
        "Confirm without a prompt by repeating the principal, or 'delete N ACLs' for several principals.",
    )
    done = "changed"
    did = "deleted"
    unseen = "The deletion was accepted, but the queried broker still reports the ACLs."

    def confirmation(self, change: DeleteAcls) -> Confirmation:
        names = distinct_principals(change.entries)
        if len(names) == 1:
            return Confirmation.name(names[0])
        count = len(change.entries)
        return Confirmation.phrase(f"delete {count:,} ACLs")

    def split_into_commands(self, change: DeleteAcls) -> tuple[DeleteAcls, ...]:
        """Return one part per ACL if the ACLs, such as those marked in the console, do not fit one command."""
        if len(acl_command_args(change.requested or change.entries)) == 1:
            return (change,)
        return tuple(DeleteAcls((entry,)) for entry in change.entries)

    def command_args(self, change: DeleteAcls) -> tuple[str, ...]:
        confirmed = ("--confirm", self.confirmation(change).expected)
        return ("acl", "delete", *acl_command_args(change.requested or change.entries)[0], *confirmed)

    def kafka_command_args(self, change: DeleteAcls) -> tuple[str, ...]:
        args = kafka_acl_args(change.requested or change.entries)
        return ("kafka-acls.sh", "--remove", *args) if args else ()

    async def plan(self, context: PlanContext, change: DeleteAcls) -> PlanDraft:
        existing = await fetch_current_acls(context.admin)
        found = tuple(entry for entry in dict.fromkeys(change.entries) if entry in existing)
        if not found:
            _check_acls_exist(change, existing)
        missing = (
            f"This ACL does not exist: {entry.text}." for entry in change.entries if entry not in existing
        )
        forecast, harm_check = await forecast_acl_change(context, existing, deleted=found)
        undo = "; ".join(
            format_ktui_command(("acl", "create", *args), context.target)
            for args in (_confirmed_creations(found) if forecast.is_undo_harmful else acl_command_args(found))
        )
        return PlanDraft(
            DeleteAcls(found, change.entries),
            request=f"DeleteAcls: {counted(len(found), 'ACL')}",
            undo=undo,
            warnings=(*missing, *_plan_warnings(found), *forecast.warnings),
            harm_checks=(harm_check,),
            facts=acl_diff_lines(found, "-"),
        )

    def preconditions(self, change: DeleteAcls) -> Preconditions:
        yield Precondition("ACLs", change.entries, fetch_current_acls, partial(_check_acls_exist, change))

    async def send(self, link: Link, entries: Sequence[AclEntry]) -> Sequence[object]:
        return await delete_acls(link, entries)

    def has_taken_effect(self, entries: Collection[AclEntry], there: Collection[AclEntry]) -> bool:
        """Return whether none of the entries is among the cluster's current ACLs, given in `there`."""
        return set(there).isdisjoint(entries)


def _check_acls_exist(change: DeleteAcls, existing: Sequence[AclEntry]) -> None:
    """Raise RequestError if any of the ACLs to delete does not exist."""
    missing = next((entry for entry in change.entries if entry not in existing), None)
    if missing is not None:
        raise PreconditionError("NOT_FOUND", f"Nothing was deleted. This ACL does not exist: {missing.text}.")


def _confirmed_creations(entries: Sequence[AclEntry]) -> Iterator[tuple[str, ...]]:
    """Yield the options that recreate the ACLs, and confirm that they are the first on their resource."""
    for principal in distinct_principals(entries):
        for args in acl_command_args(entry for entry in entries if entry.principal == principal):
            yield (*args, "--confirm", principal)


def _plan_warnings(entries: Sequence[AclEntry]) -> Iterator[str]:
    if any(entry.permission == Permission.DENY for entry in entries):
        yield "Deleting a Deny ACL restores any access that another ACL allows."
