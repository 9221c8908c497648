"""Cancels running reassignments, which returns the partitions to their original brokers."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import field, replace
from functools import partial

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.harms import Findings, HarmCheck
from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION, BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.operations.elect_leaders import (
    PARTITIONS,
    PartitionsToElect,
    describe_partitions,
    partition_args,
)
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Preconditions, safeguard
from ktui.adapters.changes.reassignments.batched.unclean_cancellation import (
    ALLOW_UNCLEAN,
    check_cancellation,
)
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.reassignments.move_harms import (
    original_replicas,
    stopped_write_harms,
    topics_harm_name,
    weakened_partitions,
)
from ktui.adapters.changes.reassignments.move_throttle import involved_brokers
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.changes.reassignments.throttle import (
    CLEAR_THROTTLE_COMMAND,
    ThrottleStatus,
    fetch_throttle_status,
)
from ktui.adapters.changes.topics.warnings import brokers_with_verb
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.alter_reassignments import alter_reassignments
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.min_isr import has_strict_min_isr
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import ConfigError, NothingToDoError, RequestError
from ktui.adapters.common.formats import counted, ids
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.partitions.model import Replicas
from ktui.frozen import frozen

_UNKNOWN_OUTCOME_MESSAGE = (
    "The reassignments are no longer running, but it is unknown whether they completed or were cancelled."
)


@frozen
class CancelReassignment(Change):
    """A request to cancel the running reassignments of the given partitions."""

    partitions: PartitionsToElect
    moves: Mapping[TopicPartition, Reassignment] = field(default_factory=dict, hash=False)
    """The reassignments that were running when the plan was made."""
    allows_unclean: bool = False
    """Whether to cancel even if no original replica is in sync."""


class CancelReassignmentOperation(Operation[CancelReassignment]):
    """The operation that cancels reassignments and waits until they are no longer running."""

    name = "cancel-reassignment"
    change = CancelReassignment
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "cancel reassignments",
            "partition cancel",
            PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER),
            PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
    )
    done = "changed"
    spares_internal = False
    action = "Stop reassigning"
    fields = (
        PARTITIONS,
        Field(
            "is_all",
            "All",
            "Cancel all running reassignments.",
            option="--all",
            is_flag=True,
            is_for_shell=True,
        ),
        ALLOW_UNCLEAN,
    )

    def build_change(self, values: Values) -> CancelReassignment:
        return CancelReassignment(
            dict(values["partitions"]), allows_unclean=bool(values.get(ALLOW_UNCLEAN.name))
        )

    def check(self, change: CancelReassignment) -> None:
        """Raise ConfigError if no partitions are given."""
        if not any(change.partitions.values()):
            raise ConfigError("No partitions were specified, or no reassignment is in progress.")

    def subject(self, change: CancelReassignment) -> ChangeSubject:
        return ChangeSubject.topics(*change.partitions)

    def harm_name(self, change: CancelReassignment) -> str:
        return topics_harm_name(self.subject(change))

    def command_args(self, change: CancelReassignment) -> tuple[str, ...]:
        override = (ALLOW_UNCLEAN.option,) if change.allows_unclean else ()
        return ("partition", "cancel", *partition_args(change.partitions), *override)

    def kafka_command_args(self, change: CancelReassignment) -> tuple[str, ...]:
        return ("kafka-reassign-partitions.sh", "--cancel", "--reassignment-json-file", "FILE")

    async def plan(self, context: PlanContext, change: CancelReassignment) -> PlanDraft:
        running = await fetch_reassignments(context.admin, context.target.timeout_s)
        partitions = await describe_partitions(context.admin, change.partitions)
        moves = {key: running[key] for key in partitions if key in running}
        if not moves:
            raise NothingToDoError("Nothing to do: none of these partitions is being reassigned.")
        throttled = await best_effort(fetch_throttle_status(context.admin, ()))
        involved = involved_brokers(moves.values())
        chosen = {
            topic: tuple(index for index in indexes if (topic, index) in moves)
            for topic, indexes in change.partitions.items()
        }
        idle_count = len(partitions) - len(moves)
        skipped = (
            (f"Skipping {counted(idle_count, 'partition')} with no reassignment in progress.",)
            if idle_count
            else ()
        )
        find_harms = partial(
            stopped_write_harms, moves=moves, is_min_isr_strict=has_strict_min_isr(context.identity.release)
        )

        async def measure(admin: BrokerAdmin) -> Findings:
            return await find_harms(admin, await describe_partitions(admin, change.partitions))

        harms = await find_harms(context.admin, partitions)
        draft = PlanDraft(
            replace(
                change,
                partitions={topic: indexes for topic, indexes in chosen.items() if indexes},
                moves=moves,
            ),
            request=f"AlterPartitionReassignments: cancel for {counted(len(moves), 'partition')}",
            undo="Start the reassignment again. Data that was already copied will be copied again.",
            facts=tuple(_plan_lines(moves)),
            warnings=(
                *(() if harms else _isr_warnings(moves, partitions)),
                *skipped,
                *_order_warnings(moves),
                *_throttle_warnings(involved, throttled),
            ),
            harm_checks=(HarmCheck(harms, measure),),
        )
        return await self.checked(context, draft)

    def preconditions(self, change: CancelReassignment) -> Preconditions:
        check = partial(check_cancellation, is_overridden=change.allows_unclean)
        yield safeguard("in-sync replicas", lambda admin: check(admin, original_replicas(change.moves)))

    def parameters(self, plan: ChangePlan, change: CancelReassignment) -> Mapping[str, object]:
        return {"partitions": {topic: list(indexes) for topic, indexes in change.partitions.items()}}

    async def apply(
        self, context: ApplyContext, plan: ChangePlan, change: CancelReassignment
    ) -> ChangeEvidence:
        context.report_sent(plan)
        results, lost = await _send_request(context, change)
        results = {} if results is None else results
        requested = {(topic, index) for topic, indexes in change.partitions.items() for index in indexes}
        not_running = {
            key for key, result in results.items() if result.code == ErrorCode.NO_REASSIGNMENT_IN_PROGRESS
        }
        rejected = {key: result for key, result in results.items() if result.code and key not in not_running}
        if len(rejected) == len(requested):
            key, result = next(iter(rejected.items()))
            raise RequestError(result.code, result.code_name, _failure_message(key, result))
        remaining = await context.patience.poll_until(
            lambda: _still_reassigning(context, requested - rejected.keys()),
            lambda moving: moving is not UNKNOWN and not moving,
        )
        notes = tuple(_failure_message(*item) for item in rejected.items())
        if remaining is UNKNOWN or remaining:
            reason = (
                "the running reassignments cannot be listed"
                if remaining is UNKNOWN
                else f"the cluster is still reassigning {counted(len(remaining), 'partition')}"
            )
            unknown = f"It is unknown whether the reassignments were cancelled: {reason}."
            return ChangeEvidence(
                lost,
                False,
                unknown=unknown,
                unconfirmed=f"The cancellation was accepted, but {reason}.",
                notes=notes,
            )
        completed = not_running if lost is None else await _wait_for_completed_partitions(context, change)
        if completed is None:
            return ChangeEvidence(lost, False, unknown=_UNKNOWN_OUTCOME_MESSAGE)
        if completed:
            notes = (
                f"The reassignment of {counted(len(completed), 'partition')} had already completed or been "
                "cancelled.",
                *notes,
            )
        count = len(requested) - len(completed) - len(rejected)
        text = (
            f"Cancelled the reassignment of {counted(count, 'partition')}."
            if count
            else "Nothing was cancelled."
        )
        return ChangeEvidence(lost, True, done=text, is_complete=not rejected, notes=notes)


async def _send_request(
    context: ApplyContext, change: CancelReassignment
) -> tuple[dict[TopicPartition, ChangeResult] | None, str | None]:
    """Send the cancellation, and return the per-partition results or the reason why the response was lost."""
    moves: dict[str, dict[int, Replicas | None]] = {
        topic: dict.fromkeys(indexes) for topic, indexes in change.partitions.items()
    }
    timeout_s = context.timeout_s * SERVER_TIMEOUT_FRACTION
    return await context.await_response(
        context.admin.client.on_controller(
            lambda link: alter_reassignments(link, moves, timeout_s=timeout_s), context.timeout_s
        )
    )


def _failure_message(key: TopicPartition, result: ChangeResult) -> str:
    """Return a sentence that says why a partition's reassignment was not cancelled."""
    return f"The reassignment of {key[0]}-{key[1]} was not cancelled: {result.reason}."


async def _wait_for_completed_partitions(
    context: ApplyContext, change: CancelReassignment
) -> set[TopicPartition] | None:
    """Poll for the partitions whose reassignment completed before the cancellation arrived.

    Used after a lost response. Returns None if this cannot be determined in time.
    """

    async def poll() -> set[TopicPartition] | None:
        return unknown_to_none(await best_effort(_completed_partitions(context.admin, change)))

    return await context.patience.poll_until(poll, lambda found: found is not None)


async def _completed_partitions(admin: BrokerAdmin, change: CancelReassignment) -> set[TopicPartition] | None:
    """Return the partitions that are on their target brokers.

    Returns None if any partition is on neither its target brokers nor its original ones.
    """
    topics = await admin.describe_topics(list(change.partitions))
    replicas = {(name, p.index): set(p.replicas) for name, topic in topics.items() for p in topic.partitions}
    completed: set[TopicPartition] = set()
    for key, move in change.moves.items():
        if replicas.get(key) == set(move.replicas) - set(move.removing):
            completed.add(key)
        elif replicas.get(key) != set(move.replicas) - set(move.adding):
            return None
    return completed


async def _still_reassigning(
    context: ApplyContext, requested: set[TopicPartition]
) -> set[TopicPartition] | Unknown:
    """Return the requested partitions that are still being reassigned, or UNKNOWN if they cannot be listed."""
    running = await best_effort(fetch_reassignments(context.admin, context.timeout_s))
    return UNKNOWN if running is UNKNOWN else requested & running.keys()


def _isr_warnings(
    moves: Mapping[TopicPartition, Reassignment], partitions: Mapping[TopicPartition, Partition]
) -> Iterator[str]:
    if weakened := weakened_partitions(moves, partitions):
        yield (
            f"Cancelling removes an in-sync replica of {name_partitions(weakened)} while an original one is out of "
            "sync. Writes with acks=all fail if the ISR falls below min.insync.replicas."
        )


def _order_warnings(moves: Mapping[TopicPartition, Reassignment]) -> Iterator[str]:
    """Warn about the moves that remove a replica. Kafka lists it last, wherever it was before."""
    count = sum(bool(move.removing) and len(move.replicas) > len(move.adding) + 1 for move in moves.values())
    if count:
        yield (
            f"Kafka does not restore the replica order, so {counted(count, 'partition')} may get another "
            "preferred leader. A ktui process that is running the reassignment restores it, as does the rollback file."
        )


def _throttle_warnings(involved: Collection[int], throttles: ThrottleStatus | Unknown) -> Iterator[str]:
    """Warn that a throttle on the involved brokers stays in place after the cancellation."""
    if throttles is UNKNOWN:
        yield (
            "It is unknown whether the brokers are throttled. Any throttle stays "
            f"in place until you run: {CLEAR_THROTTLE_COMMAND}"
        )
    elif throttled := sorted(throttles.brokers.keys() & involved):
        brokers = brokers_with_verb(throttled).capitalize()
        yield (
            f"{brokers} throttled. Unless a ktui process is waiting for this reassignment, the throttle stays in "
            f"place until you run: {CLEAR_THROTTLE_COMMAND}"
        )


def _plan_lines(moves: Mapping[TopicPartition, Reassignment]) -> Iterator[str]:
    """Yield a line per partition with the brokers that it stops copying to and those that it stays on."""
    for (topic, index), move in moves.items():
        staying = ids(tuple(broker for broker in move.replicas if broker not in move.adding))
        yield f"{topic}-{index}   stops copying to {ids(move.adding) or 'none'}   stays on {staying or 'none'}"
