"""The base classes for resetting and deleting a group's committed offsets."""

from abc import abstractmethod
from collections.abc import Collection, Mapping
from dataclasses import field
from functools import partial
from typing import ClassVar

from ktui.adapters.changes.change import Change, ChangeSubject, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence, Proof, acknowledged_evidence
from ktui.adapters.changes.groups.coordinators import (
    CurrentGroup,
    change_group,
    fetch_group_or_new,
    format_group_partition,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.preconditions import Precondition
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import counted
from ktui.frozen import frozen


@frozen
class OffsetsChange(Change):
    """The base class of requests to change one group's committed offsets."""

    group: str
    coordinator_state: CurrentGroup | Unknown = field(
        default=UNKNOWN, compare=False, repr=False, kw_only=True
    )
    """The group during planning. A share group's plan can show later offsets than the stored ones."""


class OffsetsOperation[O: OffsetsChange](Operation[O]):
    """The base class of the operations that reset or delete a group's committed offsets."""

    done = "changed"
    api: ClassVar[ApiKey]
    """The API key of the request that `send` sends."""
    did: ClassVar[str]
    """The past participle used in result messages, such as `set`."""

    def _api_for(self, change: O) -> ApiKey:
        """Return the API key of the request for this change, which can depend on the group's type."""
        return self.api

    def subject(self, change: O) -> ChangeSubject:
        return ChangeSubject(SubjectKind.GROUP, (change.group,))

    def resources(self, change: O) -> Mapping[SubjectKind, Collection[str]]:
        return {SubjectKind.GROUP: (change.group,), SubjectKind.TOPIC: self.topics(change)}

    @abstractmethod
    def topics(self, change: O) -> Collection[str]:
        """Return the topics whose offsets change."""

    @abstractmethod
    def keys(self, change: O) -> Collection[TopicPartition]:
        """Return the partitions whose offsets change. If there are none, nothing is sent."""

    @abstractmethod
    async def send(self, link: Link, change: O) -> Mapping[TopicPartition, ChangeResult]:
        """Send the change to the group's coordinator and return the result for each partition."""

    @abstractmethod
    async def has_taken_effect(self, admin: BrokerAdmin, change: O) -> bool:
        """Return whether the offsets that the coordinator reports reflect the change."""

    @abstractmethod
    def success_message(self, change: O) -> str:
        """Return the message for a change that succeeded."""

    @abstractmethod
    def refusal_reason(self, key: TopicPartition, result: ChangeResult) -> str | None:
        """Return the operation's own explanation of a partition's error, or None to use the broker's."""

    def _targets(self, change: O) -> Mapping[TopicPartition, int | None]:
        """Return the offset that the plan promises for each partition, or None for no offset."""
        return dict.fromkeys(self.keys(change))

    def _offsets_as_planned(self, change: O, seen: CurrentGroup) -> Precondition[CurrentGroup]:
        """Require that no offset moves other than to its target, because the undo would be wrong."""

        def check(group: CurrentGroup) -> None:
            for key, target in self._targets(change).items():
                before = seen.offsets.get(key)
                now = group.offsets.get(key)
                if now not in (before, target) and (now is not None or group.unseen is None):
                    old, new = ("none" if offset is None else f"{offset:,}" for offset in (before, now))
                    where = f"{change.group} in {format_group_partition(key)}"
                    raise outdated_plan_error(f"the offset of {where} has changed from {old} to {new}")

        read = partial(fetch_group_or_new, name=change.group)
        return Precondition("group offsets", seen, read, check, is_advisory=True)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: O) -> ChangeEvidence:
        """Send the offset change to the coordinator, and verify it by polling if the response is lost.

        Raises RequestError if every partition is refused.
        """
        keys = self.keys(change)
        if not keys:
            return acknowledged_evidence(f"{change.group} is already at these offsets. Nothing was sent.")
        context.report_sent(plan)
        send = partial(self.send, change=change)
        sending = change_group(context.admin, self._api_for(change), change.group, send, context.timeout_s)
        results, lost = await context.await_response(sending)
        if results is None:
            return ChangeEvidence(
                lost,
                await context.wait_for_proof(
                    Proof(True, partial(self.has_taken_effect, context.admin, change))
                ),
                done=self.success_message(change),
                unknown=f"It is unknown whether the offsets of {change.group} were {self.did}.",
            )
        refused = {key: result for key, result in results.items() if result.code}
        if not refused:
            return acknowledged_evidence(self.success_message(change))
        key, first = next(iter(refused.items()))
        error = self._partition_error(change, key, first)
        if len(refused) == len(keys):
            raise error
        count_text = f"{len(keys) - len(refused)} of {counted(len(keys), 'offset')}"
        return acknowledged_evidence(
            f"{count_text} {self.did}; {format_group_partition(key)}: {error}", is_whole=False
        )

    def _partition_error(self, change: O, key: TopicPartition, result: ChangeResult) -> RequestError:
        """Return the exception for a partition whose offset change was refused."""
        not_done = f"{change.group} was not changed"
        reason = self.refusal_reason(key, result)
        on_group, on_topic = self.documented_changes[0].permissions
        needs = f"{on_group.operation} on group {change.group} and {on_topic.operation} on topic {key[0]}"
        return refusal_error(
            result, not_done, None if reason is None else f"{not_done}: {reason}.", needs=needs
        )
