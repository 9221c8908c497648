"""Deletes a group and all its committed offsets. The group must have no members."""

from collections.abc import Collection, Mapping
from dataclasses import field, replace
from functools import partial

from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.groups.coordinators import (
    ACTIVE_GROUP_CODES,
    CurrentGroup,
    change_group,
    may_have_hidden_offsets,
    reject_active_group,
    require_group,
    search_groups,
)
from ktui.adapters.changes.groups.recent_commits import overwrite_warnings
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.groups.model import GroupListing, GroupType
from ktui.adapters.groups.requests.delete_groups import delete_group
from ktui.frozen import frozen


@frozen
class DeleteGroup(Change):
    """A request to delete a group and its committed offsets."""

    group: str
    topics: tuple[str, ...] = ()
    """The topics on which the group has committed offsets. Set during planning."""
    coordinator_state: CurrentGroup | Unknown = field(default=UNKNOWN, compare=False, repr=False)


class DeleteGroupOperation(Operation[DeleteGroup]):
    """The operation that deletes an empty group and waits until it is no longer listed."""

    name = "delete-group"
    change = DeleteGroup
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "delete a consumer group",
            "group delete",
            PermissionTemplate(AclOperation.DELETE, SubjectKind.GROUP),
        ),
    )
    fields = (Field("group", "Group", metavar="GROUP", is_needed=True, is_here=True),)
    confirm_option = ("NAME", "Confirm without a prompt by repeating the group name.")
    done = "deleted"

    def subject(self, change: DeleteGroup) -> ChangeSubject:
        return ChangeSubject(SubjectKind.GROUP, (change.group,))

    def topics(self, change: DeleteGroup) -> Collection[str]:
        """Return the topics on which the group has committed offsets."""
        return change.topics

    def command_args(self, change: DeleteGroup) -> tuple[str, ...]:
        return ("group", "delete", Positional(change.group), "--confirm", change.group)

    def kafka_command_args(self, change: DeleteGroup) -> tuple[str, ...]:
        return ("kafka-consumer-groups.sh", "--delete", "--group", change.group)

    async def plan(self, context: PlanContext, change: DeleteGroup) -> PlanDraft:
        state = await require_group(context.admin, change.group)
        return await draft_deletion(context.admin, change, state)

    def parameters(self, plan: ChangePlan, change: DeleteGroup) -> Mapping[str, object]:
        return {"facts": list(plan.facts)}

    def preconditions(self, change: DeleteGroup) -> Preconditions:
        read = partial(require_group, name=change.group)
        yield Precondition("group", change.coordinator_state, read, partial(reject_changed_group, change))

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: DeleteGroup) -> ChangeEvidence:
        context.report_sent(plan)
        lost = await send_deletion(context, change)
        is_gone = await context.wait_for_proof(Proof(True, partial(_is_deleted, context.admin, change.group)))
        return deletion_evidence(change.group, lost, is_gone=is_gone)


async def draft_deletion(admin: BrokerAdmin, change: DeleteGroup, state: CurrentGroup) -> PlanDraft:
    """Draft the deletion of a group. Raises RequestError if the group has members."""
    reject_active_group(state, f"{change.group} was not deleted")
    topics = _committed_topics(state)
    summary = f"{counted(len(state.offsets), 'offset')} on {counted(len(topics), 'topic')} will be deleted"
    if state.unseen is not None:
        summary = f"Cannot list all the offsets that will be deleted: {state.unseen}"
    elif await may_have_hidden_offsets(admin, state):
        summary += ", along with any offsets on topics that you are not authorized to describe"
    return PlanDraft(
        replace(change, topics=topics, coordinator_state=state),
        request=f"DeleteGroups: {change.group}",
        undo=_undo_text(state),
        warnings=await overwrite_warnings(admin, state, topics),
        facts=(summary, *topics[:20]),
        receiver=state.coordinator_text,
    )


def reject_changed_group(change: DeleteGroup, state: CurrentGroup) -> None:
    """Raise RequestError if the group has members, or has offsets on a topic that the plan does not list."""
    prefix = f"{change.group} was not deleted"
    reject_active_group(state, prefix)
    if new_topics := sorted(set(_committed_topics(state)) - set(change.topics)):
        text = (
            f"{prefix}: it has gained offsets on {new_topics[0]} since the plan was made. Review the group and try "
            "again."
        )
        raise PreconditionError("CHANGED_MEANWHILE", text)


async def send_deletion(
    context: ApplyContext, change: DeleteGroup, listed: GroupListing | None = None
) -> str | None:
    """Send the request, and return why its response was lost, or None. Raises RequestError if it was refused."""
    send = partial(delete_group, group=change.group)
    sending = change_group(
        context.admin, ApiKey.DELETE_GROUPS, change.group, send, context.timeout_s, listed=listed
    )
    result, lost = await context.await_response(sending)
    if result is not None and result.code and result.code != ErrorCode.GROUP_ID_NOT_FOUND:
        raise _request_error(change, result)
    return lost


def deletion_evidence(group: str, lost: str | None, *, is_gone: bool) -> ChangeEvidence:
    """Return the evidence for a deletion that was sent and not refused."""
    return ChangeEvidence(
        lost,
        is_gone,
        done=f"Deleted group {group}.",
        unknown=f"It is unknown whether {group} was deleted.",
        unconfirmed=f"The coordinator accepted the deletion of {group}, but the group is still listed.",
    )


def _committed_topics(state: CurrentGroup) -> tuple[str, ...]:
    """Return the sorted names of the topics on which the group has committed offsets."""
    return tuple(sorted({topic for topic, _ in state.offsets}))


def _undo_text(state: CurrentGroup) -> str:
    """Return the plan's explanation of whether the deletion can be undone."""
    if state.unseen is not None:
        return "not possible. The offsets could not be read, so they cannot be restored."
    if not state.offsets:
        return "The group has no offsets. It is recreated as soon as a consumer joins it."
    reset = "share.auto.offset.reset" if state.listed.type is GroupType.SHARE else "auto.offset.reset"
    return f"not possible. New consumers in this group will start from the position set by {reset}."


async def _is_deleted(admin: BrokerAdmin, group: str) -> bool:
    """Return whether no broker lists the group. Returns False if a broker did not respond, since it may still
    have the group.
    """
    listed = await search_groups(admin, (group,))
    return group not in listed.groups and not listed.possible_coordinators(group)


def _request_error(change: DeleteGroup, result: ChangeResult) -> RequestError:
    """Convert a failed DeleteGroups result into a RequestError."""
    prefix = f"{change.group} was not deleted"
    message = f"{prefix}: it now has active members." if result.code in ACTIVE_GROUP_CODES else None
    return refusal_error(result, prefix, message, needs=f"Delete on group {change.group}")
