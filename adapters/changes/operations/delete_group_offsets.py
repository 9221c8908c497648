"""Deletes a group's committed offsets for some topics. The group may have members, as long as none consumes
those topics. A share group must be empty.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.groups import share_groups
from ktui.adapters.changes.groups.coordinators import (
    CurrentGroup,
    reject_active_group,
    reject_hidden_topics,
    require_group,
)
from ktui.adapters.changes.groups.offsets_operation import OffsetsChange, OffsetsOperation
from ktui.adapters.changes.groups.recent_commits import overwrite_warnings
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.reassignments.request import parse_partitions
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.groups.requests.delete_groups import delete_offsets
from ktui.adapters.groups.requests.share_offsets import delete_share_offsets
from ktui.frozen import frozen

_SHARE_WARNING: Final = (
    "This also discards the share group's acknowledgements and delivery counts. If the group consumes these topics "
    "again, share.auto.offset.reset decides where it starts."
)


@frozen
class DeleteGroupOffsets(OffsetsChange):
    """A request to delete a group's committed offsets for the given topics."""

    topics: tuple[str, ...]
    """Topic names, each optionally followed by partitions, as in `orders:0,3`."""
    offsets: tuple[tuple[str, int, int], ...] = ()
    """The (topic, partition, offset) entries to delete. Set during planning."""
    is_share_group: bool = False
    """Set during planning."""

    @property
    def selection(self) -> Mapping[str, tuple[int, ...]]:
        """Return the chosen partitions by topic, or () for a whole topic. Raises ConfigError if one is invalid."""
        return parse_partitions(self.topics)


class DeleteGroupOffsetsOperation(OffsetsOperation[DeleteGroupOffsets]):
    """The operation that deletes a group's committed offsets with OffsetDelete or DeleteShareGroupOffsets."""

    name = "delete-group-offsets"
    change = DeleteGroupOffsets
    _confirms_by_name = True
    api = ApiKey.OFFSET_DELETE
    documented_changes = (
        DocumentedChange(
            "delete group offsets",
            "group delete-offsets",
            PermissionTemplate(AclOperation.DELETE, SubjectKind.GROUP),
            PermissionTemplate(AclOperation.READ, SubjectKind.TOPIC),
        ),
    )
    fields = (
        Field("group", "Group", metavar="GROUP", is_needed=True, is_here=True),
        Field(
            "topics", "Topic", "Delete the offsets for this topic or these partitions (repeatable).", option="--topic",
            metavar="TOPIC[:P,P]", is_many=True, is_needed=True, is_here=True,
        ),
    )  # fmt: skip
    confirm_option = ("NAME", "Confirm without a prompt by repeating the group name.")
    did = "deleted"

    def check(self, change: DeleteGroupOffsets) -> None:
        """Raise ConfigError if no topics are given."""
        if not change.selection:
            raise ConfigError("Specify the topics whose offsets you want to delete.")

    def command_args(self, change: DeleteGroupOffsets) -> tuple[str, ...]:
        topics = (word for topic in change.topics for word in ("--topic", topic))
        return ("group", "delete-offsets", Positional(change.group), *topics, "--confirm", change.group)

    def kafka_command_args(self, change: DeleteGroupOffsets) -> tuple[str, ...]:
        topics = (word for topic in change.topics for word in ("--topic", topic))
        script = "kafka-share-groups.sh" if change.is_share_group else "kafka-consumer-groups.sh"
        return (script, "--delete-offsets", "--group", change.group, *topics)

    async def plan(self, context: PlanContext, change: DeleteGroupOffsets) -> PlanDraft:
        state = await require_group(context.admin, change.group)
        prefix = f"{change.group} was not changed"
        wanted = change.selection
        if share_groups.is_share_group(state) and any(wanted.values()):
            raise ConfigError(f"{prefix}: Kafka deletes a share group's offsets only for whole topics.")
        await reject_hidden_topics(context.admin, state, tuple(wanted), prefix)
        keys = (key for key in state.offsets if key[0] in wanted and key[1] in (wanted[key[0]] or key[1:]))
        offsets = await share_groups.restorable_offsets(context.admin, state, keys)
        chosen = tuple((*key, offset) for key, offset in sorted(offsets.items()))
        if not chosen:
            text = f"{prefix}: it has no offsets for {', '.join(change.topics)}."
            raise RequestError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "NOT_FOUND", text)
        change = replace(
            change, offsets=chosen, is_share_group=share_groups.is_share_group(state), coordinator_state=state
        )
        warnings = (
            (_SHARE_WARNING,)
            if change.is_share_group
            else await overwrite_warnings(context.admin, state, tuple(wanted))
        )
        draft = PlanDraft(
            change,
            request=f"{self._api_for(change).title}: {change.group}, {counted(len(chosen), 'partition')}",
            undo="Restore the previous offsets with `ktui group reset`. The plan and the audit log list those "
            "offsets.",
            facts=tuple(f"{topic} {index}   {offset:,} → none" for topic, index, offset in chosen[:200]),
            warnings=(*_skip_warnings(change.group, wanted, offsets), *warnings),
            receiver=state.coordinator_text,
            preconditions=(self._offsets_as_planned(change, state),),
        )
        return await self.checked(context, draft)

    def _api_for(self, change: DeleteGroupOffsets) -> ApiKey:
        return ApiKey.DELETE_SHARE_GROUP_OFFSETS if change.is_share_group else self.api

    def parameters(self, plan: ChangePlan, change: DeleteGroupOffsets) -> Mapping[str, object]:
        return {"topics": list(change.topics), "offsets": [list(entry) for entry in change.offsets]}

    def preconditions(self, change: DeleteGroupOffsets) -> Preconditions:
        check = partial(_check_topics_not_consumed, change=change, prefix=self.not_done_text(change))
        yield Precondition(
            "group", change.coordinator_state, partial(require_group, name=change.group), check
        )

    def topics(self, change: DeleteGroupOffsets) -> Collection[str]:
        return tuple(change.selection)

    def keys(self, change: DeleteGroupOffsets) -> Collection[TopicPartition]:
        """Return the partitions whose offsets are deleted."""
        return [(topic, index) for topic, index, _ in change.offsets]

    async def send(self, link: Link, change: DeleteGroupOffsets) -> Mapping[TopicPartition, ChangeResult]:
        send = delete_share_offsets if change.is_share_group else delete_offsets
        return await send(link, change.group, self.keys(change))

    async def has_taken_effect(self, admin: BrokerAdmin, change: DeleteGroupOffsets) -> bool:
        """Return whether the group no longer has any of the deleted offsets."""
        state = await require_group(admin, change.group)
        return state.offsets.keys().isdisjoint(self.keys(change))

    def success_message(self, change: DeleteGroupOffsets) -> str:
        """Return the success message."""
        return f"Deleted {counted(len(change.offsets), 'offset')} from group {change.group}."

    def refusal_reason(self, key: TopicPartition, result: ChangeResult) -> str | None:
        """Return a failure reason if the group is still consuming the partition's topic, or None for other errors."""
        is_consumed = result.code in (ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, ErrorCode.NON_EMPTY_GROUP)
        return f"its members are consuming {key[0]}. Stop them first" if is_consumed else None


def _skip_warnings(
    group: str, wanted: Mapping[str, tuple[int, ...]], found: Collection[TopicPartition]
) -> Iterator[str]:
    """Yield a warning that names the requested topics and partitions without an offset."""
    topics = {topic for topic, _ in found}
    skipped = [topic for topic, indexes in wanted.items() if not indexes and topic not in topics]
    skipped += [
        f"{topic}:{index}" for topic in wanted for index in wanted[topic] if (topic, index) not in found
    ]
    if skipped:
        yield f"{group} has no offsets to delete for {', '.join(skipped)}."


def _check_topics_not_consumed(state: CurrentGroup, change: DeleteGroupOffsets, prefix: str) -> None:
    """Raise RequestError if a member of the group is consuming any of the topics, or a share group has members."""
    if share_groups.is_share_group(state):
        reject_active_group(state, prefix)
    consumed = next((topic for topic in change.selection if state.seen.reads(topic)), None)
    if consumed is not None:
        code = ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC
        raise kafka_error(code, f"{prefix}: its members are consuming {consumed}. Stop them first.")
