"""Deletes several groups with one plan.

Nothing is sent unless all groups pass their checks. Each is checked again just before its own request, and is kept if
it fails then.
"""

import asyncio
from collections.abc import Collection, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.bulk_deletion import combine_deletions, gather_deletions
from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    Confirmation,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.groups.coordinators import (
    CurrentGroup,
    describe_group,
    require_groups,
    require_listings,
    search_groups,
)
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.operations.delete_group import (
    DeleteGroup,
    deletion_evidence,
    draft_deletion,
    reject_changed_group,
    send_deletion,
)
from ktui.adapters.changes.optional_reads import UNKNOWN
from ktui.adapters.changes.plan import ChangePlan, OutcomeState, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.client.client import before_change
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.groups.model import GroupListing
from ktui.frozen import frozen

MAX_BULK_GROUPS: Final = 50
"""The maximum number of groups in one change. A longer list would be confirmed without being read."""


@frozen
class DeleteGroups(Change):
    """A request to delete several groups and their committed offsets."""

    groups: tuple[DeleteGroup, ...]

    @property
    def names(self) -> tuple[str, ...]:
        """Return the names of the groups."""
        return tuple(deletion.group for deletion in self.groups)


class DeleteGroupsOperation(Operation[DeleteGroups]):
    """The operation that deletes several empty groups, with one request per group."""

    name = "delete-groups"
    change = DeleteGroups
    documented_changes = (
        DocumentedChange(
            "delete several consumer groups",
            "group delete",
            PermissionTemplate(AclOperation.DELETE, SubjectKind.GROUP),
        ),
    )
    done = "deleted"
    fields = (Field("groups", "Groups", metavar="GROUP...", is_needed=True, is_many=True, is_here=True),)

    def build_change(self, values: Values) -> DeleteGroups:
        return DeleteGroups(tuple(map(DeleteGroup, dict.fromkeys(values["groups"]))))

    def check(self, change: DeleteGroups) -> None:
        """Raise ConfigError if there are too few or too many groups for a bulk deletion."""
        if not 2 <= len(change.groups) <= MAX_BULK_GROUPS:
            raise ConfigError(
                f"A bulk deletion requires 2 to {MAX_BULK_GROUPS} groups, not {len(change.groups)}."
            )

    def subject(self, change: DeleteGroups) -> ChangeSubject:
        return ChangeSubject(SubjectKind.GROUP, change.names)

    def topics(self, change: DeleteGroups) -> Collection[str]:
        """Return the topics on which any of the groups has committed offsets."""
        return sorted({topic for deletion in change.groups for topic in deletion.topics})

    def confirmation(self, change: DeleteGroups) -> Confirmation:
        return Confirmation.phrase(f"delete {len(change.groups)} groups")

    def command_args(self, change: DeleteGroups) -> tuple[str, ...]:
        confirmations = (word for name in change.names for word in ("--confirm", name))
        return ("group", "delete", *map(Positional, change.names), *confirmations)

    def kafka_command_args(self, change: DeleteGroups) -> tuple[str, ...]:
        groups = (word for name in change.names for word in ("--group", name))
        return ("kafka-consumer-groups.sh", "--delete", *groups)

    async def plan(self, context: PlanContext, change: DeleteGroups) -> PlanDraft:
        states = await require_groups(context.admin, change.names)
        pairs = zip(change.groups, states, strict=True)
        drafts = await asyncio.gather(*(draft_deletion(context.admin, *pair) for pair in pairs))
        return PlanDraft(
            DeleteGroups(tuple(draft.change for draft in drafts if isinstance(draft.change, DeleteGroup))),
            request=f"DeleteGroups: {len(drafts)} groups, one request each",
            undo="not possible. The committed offsets are deleted with the groups.",
            facts=tuple(map(_plan_line, change.names, drafts, strict=False)),
            warnings=tuple(warning for draft in drafts for warning in draft.warnings),
            receiver="the coordinator of each group",
        )

    def parameters(self, plan: ChangePlan, change: DeleteGroups) -> Mapping[str, object]:
        return {"facts": list(plan.facts)}

    def preconditions(self, change: DeleteGroups) -> Preconditions:
        def check(states: list[CurrentGroup]) -> None:
            for deletion, state in zip(change.groups, states, strict=True):
                reject_changed_group(deletion, state)

        seen = [one.coordinator_state for one in change.groups if one.coordinator_state is not UNKNOWN]
        yield Precondition("group", seen, partial(require_groups, names=change.names), check)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: DeleteGroups) -> ChangeEvidence:
        listings = await before_change(require_listings(context.admin, change.names))
        queues = {listed.coordinator: _CoordinatorQueue(context) for listed in listings}
        context.report_sent(plan)
        responses = await gather_deletions(
            {
                deletion.group: queues[listed.coordinator].delete(deletion, listed)
                for deletion, listed in zip(change.groups, listings, strict=True)
            }
        )
        gone = await _wait_until_gone(
            context, {name for name, lost in responses.items() if not isinstance(lost, AdapterError)}
        )
        results = {
            name: lost
            if isinstance(lost, AdapterError)
            else deletion_evidence(name, lost, is_gone=name in gone)
            for name, lost in responses.items()
        }
        return combine_deletions(results, "groups", pending=OutcomeState.INCOMPLETE)


class _CoordinatorQueue:
    """Sends one coordinator's deletions in turn, so that none waits unchecked on the connection behind the others."""

    def __init__(self, context: ApplyContext) -> None:
        self._context = context
        self._turn = asyncio.Lock()
        self._unreachable: NoResponseError | None = None

    async def delete(self, deletion: DeleteGroup, listed: GroupListing) -> str | None:
        """Check the group again, and return the result of `send_deletion`."""
        async with self._turn:
            if self._unreachable is not None:  # Otherwise, the timeouts of all groups would add up.
                raise self._unreachable
            try:
                state = await before_change(describe_group(self._context.admin, listed))
            except NoResponseError as error:
                self._unreachable = error
                raise
            reject_changed_group(deletion, state)
            return await send_deletion(self._context, deletion, listed)


async def _wait_until_gone(context: ApplyContext, names: set[str]) -> set[str]:
    """Poll until no broker lists the groups or the wait times out, and return the groups known to be gone."""
    gone: set[str] = set()

    async def read_gone() -> set[str]:
        listed = await search_groups(context.admin, names)
        gone.update(name for name in names - listed.groups.keys() if not listed.possible_coordinators(name))
        return gone

    if names:
        await context.wait_for_proof(Proof(names, read_gone))
    return gone


def _plan_line(group: str, draft: PlanDraft) -> str:
    """Return a line with the group's number of offsets and its first few topics."""
    summary, *topics = draft.facts
    examples = ", ".join(topics[:3]) + (", ..." if len(topics) > 3 else "")
    return f"{group}: {summary}" + (f" ({examples})" if topics else "")
