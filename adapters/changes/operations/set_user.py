"""Creates a SCRAM user or changes its password."""

import asyncio
from collections.abc import Collection, Iterator
from dataclasses import field, replace
from typing import Final

from ktui.adapters.acls.requests.scram_users import SHA_512, derive_credential, set_credential
from ktui.adapters.changes.change import YES, DocumentedChange, PermissionTemplate, SubjectKind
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
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext, parse_whole_number
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest
from ktui.frozen import frozen

MIN_ITERATIONS: Final = 4_096
MAX_ITERATIONS: Final = 16_384
"""The highest SCRAM iteration count that brokers accept."""
_PRINCIPAL_PREFIX: Final = "User:"
_RANGE_MESSAGE: Final = f"must be from {MIN_ITERATIONS:,} to {MAX_ITERATIONS:,}"


def parse_iterations(text: str, now: FieldTimeContext) -> int:
    """Parse a SCRAM iteration count. Raises ValueError if it is outside the range that brokers accept."""
    count = parse_whole_number(text, now)
    if not MIN_ITERATIONS <= count <= MAX_ITERATIONS:
        raise ValueError(_RANGE_MESSAGE)
    return count


def parse_secret(text: str, now: FieldTimeContext) -> Secret:
    """Wrap a typed password in a `Secret`."""
    del now
    return Secret(text)


@frozen
class SetUser(CredentialsChange):
    """A request to create a SCRAM user or replace its password."""

    password: Secret = field(default=Secret(""))
    iterations: int | None = None
    """The iteration count, or None to keep the current count. New credentials default to the minimum."""


class SetUserOperation(CredentialsOperation[SetUser]):
    """The operation that sets SCRAM credentials with AlterUserScramCredentials."""

    name = "set-user"
    change = SetUser
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "set SCRAM credentials", "user set", PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER)
        ),
    )
    fields = (
        USER,
        Field("password", "Password", option="--password", read=parse_secret, is_needed=True, is_secret=True),
        Field("mechanisms", "Mechanism",
              "SCRAM mechanism (repeatable).  [default: the user's current mechanisms, or SCRAM-SHA-512 "
              "for a new user]",
              option="--mechanism", metavar="SCRAM-SHA-256|SCRAM-SHA-512", read=parse_mechanism, is_many=True,
              hint="empty: unchanged, or SCRAM-SHA-512 for a new user"),
        Field("iterations", "Iterations",
              "Iteration count, from 4096 to 16384.  [default: unchanged, or 4096 for a new user]",
              option="--iterations", metavar="N", read=parse_iterations, hint="empty: unchanged, "
              "or 4096 for a new user"),
    )  # fmt: skip
    done = "changed"
    unknown = "It is unknown whether the password of {} was set. It is safe to set it again."

    def check(self, change: SetUser) -> None:
        """Raise ConfigError if the user name, a mechanism, the password or the iteration count is invalid."""
        super().check(change)
        if not change.password:
            raise ConfigError("A password is required.")
        if change.iterations is not None and not MIN_ITERATIONS <= change.iterations <= MAX_ITERATIONS:
            raise ConfigError(f"The iteration count {_RANGE_MESSAGE}, not {change.iterations:,}.")

    def command_args(self, change: SetUser) -> tuple[str, ...]:
        count = () if change.iterations is None else ("--iterations", str(change.iterations))
        return ("user", "set", Positional(change.user), *mechanism_options(change.mechanisms), *count)

    def kafka_command_args(self, change: SetUser) -> tuple[str, ...]:
        after = self.expected_iterations(change, change.mechanisms)
        settings = ",".join(f"{name}=[iterations={count},password=***]" for name, count in after.items())
        entity_args = ("--entity-type", "users", "--entity-name", change.user)
        return ("kafka-configs.sh", "--alter", *entity_args, "--add-config", settings)

    async def plan(self, context: PlanContext, change: SetUser) -> PlanDraft:
        before = await describe_credentials(context.admin, change.user)
        names = change.mechanisms or tuple(name for name in before if name in MECHANISMS) or (SHA_512,)
        change = replace(change, mechanisms=tuple(dict.fromkeys(names)), before=before)
        after = self.expected_iterations(change, change.mechanisms)
        return PlanDraft(
            change,
            request=f"AlterUserScramCredentials: set {change.user}",
            undo=_undo_text(change, context),
            facts=tuple(_plan_lines(before, after)),
            warnings=tuple(_plan_warnings(change, before, context.principal)),
        )

    def expected_iterations(self, change: SetUser, mechanisms: Collection[str]) -> Iterations:
        before = change.before or {}
        return {
            name: change.iterations
            or min(max(before.get(name, MIN_ITERATIONS), MIN_ITERATIONS), MAX_ITERATIONS)
            for name in mechanisms
        }

    async def send(self, link: Link, change: SetUser, mechanism: str) -> ChangeResult:
        count = self.expected_iterations(change, (mechanism,))[mechanism]
        credential = await asyncio.to_thread(derive_credential, change.password, mechanism, count)
        return await set_credential(link, change.user, credential)

    def success_message(self, change: SetUser, mechanisms: Collection[str]) -> str:
        return f"Set the password of {change.user}." if change.before else f"Created user {change.user}."


def _plan_lines(before: Iterations, after: Iterations) -> Iterator[str]:
    """Yield a line per mechanism that says whether its credential is new or replaced, with the iteration count."""
    for name, count in after.items():
        if name not in before:
            yield f"{name}   new, {count:,} iterations"
        elif before[name] == count:
            yield f"{name}   password replaced, {count:,} iterations (unchanged)"
        else:
            yield f"{name}   password replaced, {before[name]:,} → {count:,} iterations"


def _plan_warnings(change: SetUser, before: Iterations, principal: str | None) -> Iterator[str]:
    """Yield warnings about a new user's missing ACLs, or about what happens to the old password."""
    if not change.user.isascii():
        yield "This user cannot authenticate: Kafka's SCRAM implementation rejects names with non-ASCII characters."
    if not before:
        name = f"{_PRINCIPAL_PREFIX}{change.user}"
        if change.user.startswith(_PRINCIPAL_PREFIX):
            yield (
                f"This user's principal will be {name}. SCRAM user names normally omit the {_PRINCIPAL_PREFIX} "
                "prefix."
            )
        yield (
            f"If the cluster uses ACLs, {change.user} has no access until an ACL grants it "
            f"({suggest('acl', 'create', '--allow-principal', name)} …)."
        )
        return
    if unchanged := [name for name in before if name not in change.mechanisms]:
        yield f"The old password will still work with {' and '.join(unchanged)}."
    if any(name in before for name in change.mechanisms):
        yield (
            "Clients will no longer be able to authenticate with the old password. Existing connections stay "
            "open. If brokers authenticate as this user, replication fails when they reconnect."
        )
        if principal == f"{_PRINCIPAL_PREFIX}{change.user}":
            yield "ktui itself is authenticated as this user. Update the password in its configuration too."


def _undo_text(change: SetUser, context: PlanContext) -> str:
    """Return the command that deletes the new credentials, or advice if a password is being replaced."""
    before = change.before or {}
    if any(name in before for name in change.mechanisms):
        return "Set the old password again, if you know it. It cannot be read from the cluster."
    mechanism_args = mechanism_options(change.mechanisms) if before else ()
    return format_ktui_command(
        ("user", "delete", Positional(change.user), *mechanism_args, "--confirm", change.user), context.target
    )
