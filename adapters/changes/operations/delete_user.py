"""Deletes a SCRAM user, or its credentials for some mechanisms."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from ktui.adapters.acls.requests.scram_users import delete_credential
from ktui.adapters.changes.change import DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import PlanDraft
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.changes.users.credentials import (
    MECHANISMS,
    USER,
    CredentialsChange,
    CredentialsOperation,
    Iterations,
    describe_credentials,
    mechanism_options,
    parse_mechanism,
)
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.frozen import frozen


@frozen
class DeleteUser(CredentialsChange):
    """A request to delete a user's SCRAM credentials. The user's ACLs and quotas are kept."""


class DeleteUserOperation(CredentialsOperation[DeleteUser]):
    """The operation that deletes SCRAM credentials with AlterUserScramCredentials."""

    name = "delete-user"
    change = DeleteUser
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "delete a SCRAM user", "user delete", PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER)
        ),
    )
    fields = (
        USER,
        Field("mechanisms", "Mechanism",
              "Delete only the credentials for this mechanism.  [default: all]", option="--mechanism",
              metavar="SCRAM-SHA-256|SCRAM-SHA-512", read=parse_mechanism, is_many=True, hint="empty: all"),
    )  # fmt: skip
    confirm_option = ("NAME", "Confirm without a prompt by repeating the user name.")
    done = "deleted"
    unknown = "It is unknown whether {} was deleted."

    def command_args(self, change: DeleteUser) -> tuple[str, ...]:
        return (
            "user",
            "delete",
            Positional(change.user),
            *mechanism_options(change.mechanisms),
            "--confirm",
            change.user,
        )

    def kafka_command_args(self, change: DeleteUser) -> tuple[str, ...]:
        entity_args = ("--entity-type", "users", "--entity-name", change.user)
        return ("kafka-configs.sh", "--alter", *entity_args, "--delete-config", ",".join(change.mechanisms))

    async def plan(self, context: PlanContext, change: DeleteUser) -> PlanDraft:
        before = await describe_credentials(context.admin, change.user)
        names = change.mechanisms or tuple(name for name in before if name in MECHANISMS)
        missing = [name for name in names if name not in before]
        if missing or not names:
            text = (
                f"it has no {missing[0]} credentials"
                if before and missing
                else "the SCRAM user does not exist"
            )
            raise kafka_error(ErrorCode.RESOURCE_NOT_FOUND, f"{change.user} was not deleted: {text}.")
        change = replace(change, mechanisms=tuple(dict.fromkeys(names)), before=before)
        undo_command = format_ktui_command(
            ("user", "set", Positional(change.user), *mechanism_options(change.mechanisms)), context.target
        )
        return PlanDraft(
            change,
            request=f"AlterUserScramCredentials: delete {change.user}",
            undo=f"The password cannot be read from the cluster. To set a new password, run: {undo_command}",
            facts=tuple(f"{name}   {before[name]:,} iterations   → deleted" for name in change.mechanisms),
            warnings=tuple(_plan_warnings(change, before, context.principal)),
        )

    def expected_iterations(self, change: DeleteUser, mechanisms: Collection[str]) -> Iterations:
        """Return an empty mapping, since no credentials remain for the deleted mechanisms."""
        return {}

    async def send(self, link: Link, change: DeleteUser, mechanism: str) -> ChangeResult:
        return await delete_credential(link, change.user, mechanism)

    def success_message(self, change: DeleteUser, mechanisms: Collection[str]) -> str:
        """Return the success message, which names any mechanisms that the user still has."""
        remaining = [name for name in change.before or {} if name not in mechanisms]
        return (
            f"{change.user} now has only {' and '.join(remaining)} credentials."
            if remaining
            else f"Deleted user {change.user}."
        )


def _plan_warnings(change: DeleteUser, before: Iterations, principal: str | None) -> Iterator[str]:
    """Yield warnings about clients that will fail to authenticate, and about the ACLs and quotas that remain."""
    remaining = [name for name in before if name not in change.mechanisms]
    suffix = f" with {' and '.join(change.mechanisms)}" if remaining else ""
    yield (
        f"Clients will no longer be able to authenticate as {change.user}{suffix}. Existing connections stay open. "
        "If brokers authenticate as this user, replication fails when they reconnect."
    )
    if principal == f"User:{change.user}":
        yield "ktui itself is authenticated as this user."
    if not remaining:
        yield "The user's ACLs and quotas are kept, and will apply to any new user with the same name."
