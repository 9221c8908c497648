"""Removes a replication throttle that a reassignment left behind."""

from collections.abc import Iterator, Mapping
from functools import partial

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.reassignments.batched.journal_file import unfinished_run_notes
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.changes.reassignments.throttle import (
    ThrottleStatus,
    clear_throttles,
    fetch_throttle_status,
)
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConnectionLostError, NoResponseError, NothingToDoError, ProtocolError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.request_errors import PreconditionError
from ktui.frozen import frozen


@frozen
class ClearThrottle(Change):
    """A request to remove replication throttles.

    It needs no input: planning finds the throttled brokers and, unless topics are given, the throttled topics.
    """

    topics: tuple[str, ...] = ()
    brokers: tuple[int, ...] = ()
    unseen: tuple[str, ...] = ()
    """Messages about unreachable brokers that may also be throttled. Set during planning."""


class ClearThrottleOperation(Operation[ClearThrottle]):
    """The operation that deletes the replication throttle configs of brokers and topics."""

    name = "clear-throttle"
    change = ClearThrottle
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "remove a throttle",
            "partition reassignments --clear-throttle",
            PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER),
            PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.TOPIC),
        ),
    )
    done = "changed"
    reads_snapshot = True
    action = "Remove"

    def subject(self, change: ClearThrottle) -> ChangeSubject:
        return ChangeSubject(SubjectKind.CLUSTER)

    def command_args(self, change: ClearThrottle) -> tuple[str, ...]:
        return ("partition", "reassignments", "--clear-throttle")

    async def plan(self, context: PlanContext, change: ClearThrottle) -> PlanDraft:
        topics = change.topics or tuple(topic.name for topic in context.snapshot.topics)
        throttles = await fetch_throttle_status(
            context.admin, topics, [broker.id for broker in context.snapshot.brokers]
        )
        unchecked = tuple(_unchecked_broker_messages(throttles))
        if not throttles.is_on:
            if throttles.missing_right is not None:
                raise throttles.missing_right
            if unchecked:
                raise NoResponseError(
                    " ".join(
                        ("Nothing was changed: none of the brokers that responded is throttled.", *unchecked)
                    )
                )
            raise NothingToDoError("Nothing to do: no broker is throttled.")
        running = await best_effort(fetch_reassignments(context.admin, context.target.timeout_s))
        warning = (
            "Could not list the running reassignments. Any running reassignment will continue unthrottled."
            if running is UNKNOWN
            else f"The reassignment of {counted(len(running), 'partition')} is still running and will continue "
            "unthrottled."
        )
        unfinished = await unfinished_run_notes(context.state_directory, context.identity.cluster_id)
        return PlanDraft(
            ClearThrottle(throttles.topics, tuple(sorted(throttles.brokers)), unchecked),
            request="IncrementalAlterConfigs: delete the throttle configs",
            undo="Set the same rates again.",
            receiver="each throttled broker, and the controller for topic configs",
            facts=(*_plan_lines(throttles), *unchecked),
            warnings=(warning, *unfinished) if running is UNKNOWN or running else unfinished,
        )

    def parameters(self, plan: ChangePlan, change: ClearThrottle) -> Mapping[str, object]:
        return {"brokers": list(change.brokers), "topics": list(change.topics)}

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: ClearThrottle) -> ChangeEvidence:
        context.report_sent(plan)
        failed = await clear_throttles(context.admin, change.brokers, change.topics, context.timeout_s)
        lost = None
        if any(isinstance(error, (ConnectionLostError, ProtocolError)) for error in failed.values()):
            lost = "A response was lost."
            if not await context.wait_for_proof(
                Proof(True, partial(_is_throttle_removed, context.admin, change, set(failed)))
            ):
                names = ", ".join(owner.text for owner in failed)
                return ChangeEvidence(
                    lost, False, unknown=f"It is unknown whether the throttle was removed from {names}."
                )
            failed = {}
        failures = [f"{owner.text} ({error})" for owner, error in failed.items()]
        if failed and len(failed) == len(change.brokers) + len(change.topics):
            raise PreconditionError("NOT_CHANGED", f"The throttle was not removed from {failures[0]}.")
        text = "Removed the throttle."
        if failed:
            text = f"Removed the throttle, except from {'; '.join(failures)}."
        elif change.unseen:
            text = "Removed the throttle from the brokers that responded."
        return ChangeEvidence(
            lost, True, done=text, is_complete=not (failed or change.unseen), notes=change.unseen
        )


async def _is_throttle_removed(admin: BrokerAdmin, change: ClearThrottle, owners: set[ConfigOwner]) -> bool:
    """Return whether all brokers responded and none of the given brokers or topics is throttled."""
    throttles = await fetch_throttle_status(admin, change.topics)
    throttled = {*map(ConfigOwner.broker, throttles.brokers), *map(ConfigOwner.topic, throttles.topics)}
    return not throttles.unread and owners.isdisjoint(throttled)


def _plan_lines(throttles: ThrottleStatus) -> Iterator[str]:
    """Yield a line for each broker and topic whose throttle will be removed."""
    for broker, rate in sorted(throttles.brokers.items()):
        rate_text = "unknown rate" if rate is None else f"{rate:,} bytes per second"
        yield f"broker {broker}   {rate_text} → none"
    for topic in throttles.topics:
        damaged = throttles.damaged.get(topic)
        note = (
            ""
            if damaged is None
            else f"   {damaged}: an empty entry prevents Kafka 2.6 to 3.2 brokers from starting"
        )
        yield f"topic {topic}   throttled replicas → none{note}"


def _unchecked_broker_messages(throttles: ThrottleStatus) -> Iterator[str]:
    """Yield a message for each broker whose throttle could not be read."""
    for broker in throttles.down:
        yield f"Broker {broker} is down and may still be throttled."
    for broker in throttles.unread:
        yield f"Broker {broker} could not be queried and may still be throttled."
