"""Adds partitions to a topic.

This cannot be undone, and it changes which partition many keys map to.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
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
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import (
    HARM_CONFIRM_OPTION,
    HARMLESS,
    Findings,
    Harm,
    HarmCheck,
    HarmKind,
    IfUnmeasured,
    Unmeasured,
)
from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION, BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.reassignments.moving_topic import (
    LIST_PERMISSION,
    RUNNING,
    looks_moving,
    read_reassignments,
)
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.changes.topic_checks import require_topic, same_topic
from ktui.adapters.changes.topic_spec import MAX_INT32, format_assignment, parse_assignment_field
from ktui.adapters.changes.topics.offset_ranges import fetch_offset_ranges, total_offset_span
from ktui.adapters.changes.topics.remote_metadata import (
    OVERRIDE,
    remote_metadata_refusals,
    remote_metadata_warnings,
)
from ktui.adapters.changes.user_warnings import read_partition_warnings
from ktui.adapters.changes.validate_only import require_validation
from ktui.adapters.changes.waiting import wait_for_creation
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.create_partitions import create_partitions
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import ConfigError, NothingToDoError, RequestError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field, Values, parse_whole_number
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.frozen import frozen

_POLICY = "cleanup.policy"
_KEY_MAPPING_WARNING = (
    "Adding partitions changes which partition many keys map to. This breaks per-key ordering and any joins "
    "that rely on co-partitioned topics."
)
_IGNORE_REASSIGNMENT = Field(
    "ignores_reassignment",
    "Ignore a reassignment",
    "Add partitions during a reassignment, although they may get too many replicas.",
    option="--ignore-reassignment",
    is_flag=True,
    is_for_shell=True,
)
_EXTRA_REPLICAS_WARNING = (
    "The topic is being reassigned. Kafka copies the replica count of an existing partition, with its old and "
    "new replicas, so the new partitions may permanently get too many."
)
_UNKNOWN_REASSIGNMENT_WARNING = (
    "The topic is under-replicated, and its reassignments could not be read. If it is being reassigned, the new "
    "partitions may permanently get too many replicas."
)


@frozen
class AddPartitions(Change):
    """A request to increase a topic's partition count to a total of `count`."""

    topic: str
    count: int
    assignment: tuple[tuple[int, ...], ...] | None = None
    """The brokers of each new partition, preferred leader first, or None to let the cluster choose."""
    topic_id: bytes | None = None
    """The ID of the topic that the plan was made for."""
    ignores_tiered_storage: bool = False
    """Whether the topic may be the index of tiered storage."""
    ignores_reassignment: bool = False
    """Whether partitions may be added during a reassignment, although they may get too many replicas."""


class AddPartitionsOperation(Operation[AddPartitions]):
    """The operation that adds partitions to a topic and waits until each has a leader."""

    name = "add-partitions"
    change = AddPartitions
    writes_to_zookeeper = True
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "add partitions", "topic alter", PermissionTemplate(AclOperation.ALTER, SubjectKind.TOPIC)
        ),
    )
    fields = (
        Field("topic", "Topic", metavar="TOPIC", is_needed=True, is_here=True),
        Field("count", "Partitions", "New total number of partitions.", option="--partitions", metavar="N",
              read=parse_whole_number, is_needed=True),
        Field("assignment", "Assignment",
              "Broker IDs for each new partition, e.g. 1:2,2:3.", option="--replica-assignment",
              metavar="ID:ID,ID:ID", read=parse_assignment_field,
              hint="brokers per new partition, e.g. 1:2,2:3; empty: automatic"),
        OVERRIDE,
        _IGNORE_REASSIGNMENT,
    )  # fmt: skip
    confirm_option = HARM_CONFIRM_OPTION
    supports_validation = True
    spends_quota = True
    done = "changed"

    def hints(self, snapshot: ClusterSnapshot, here: Values) -> Mapping[str, str]:
        """Return a form hint that shows the topic's current partition count."""
        topic = snapshot.topics.get(here["topic"])
        return {} if topic is None else {"count": f"new total; currently {topic.partition_count}"}

    def field_errors(self, snapshot: ClusterSnapshot, change: AddPartitions) -> Mapping[str, str]:
        """Return a form error if the requested count would not add any partitions."""
        topic = snapshot.topics.get(change.topic)
        if topic is None or change.count > topic.partition_count:
            return {}
        return {"count": f"must be more than {topic.partition_count}: partitions cannot be removed"}

    def check(self, change: AddPartitions) -> None:
        """Raise ConfigError if the partition count is out of range."""
        if not 1 <= change.count <= MAX_INT32:
            raise ConfigError(
                f"The number of partitions must be from 1 to {MAX_INT32:,}, not {change.count:,}."
            )

    def subject(self, change: AddPartitions) -> ChangeSubject:
        return ChangeSubject.topics(change.topic)

    def command_args(self, change: AddPartitions) -> tuple[str, ...]:
        flags = (
            (OVERRIDE, change.ignores_tiered_storage),
            (_IGNORE_REASSIGNMENT, change.ignores_reassignment),
        )
        override = (flag.option for flag, is_set in flags if is_set)
        return ("topic", "alter", Positional(change.topic), *_partition_args(change), *override)

    def kafka_command_args(self, change: AddPartitions) -> tuple[str, ...]:
        args = ("kafka-topics.sh", "--alter", "--topic", change.topic, *_partition_args(change))
        return () if change.assignment else args  # Its assignment must also list the existing partitions.

    async def plan(self, context: PlanContext, change: AddPartitions) -> PlanDraft:
        topic = await require_topic(context.admin, change.topic, change.topic_id)
        current = len(topic.partitions)
        if change.count == current:
            raise NothingToDoError(
                f"{change.topic} was not changed: it already has {counted(current, 'partition')}."
            )
        if change.count < current:
            text = (
                f"{change.topic} was not changed: it has {counted(current, 'partition')}, "
                "and partitions cannot be "
                "removed."
            )
            raise kafka_error(ErrorCode.INVALID_PARTITIONS, text)
        change = _with_new_assignment(change, topic)
        factors = {len(partition.replicas) for partition in topic.partitions}
        factor = factors.pop() if len(factors) == 1 else None
        moves = await read_reassignments(context.admin, topic, context.target.timeout_s)
        is_moving = bool(unknown_to_none(moves))
        may_move = moves is UNKNOWN and _copies_replica_count(context, change)
        measure = partial(_read_harms, topic=topic)
        about_users, harms = await gather_pair(
            read_partition_warnings(context, topic), measure(context.admin)
        )
        return PlanDraft(
            replace(change, topic_id=topic.id),
            request=f"CreatePartitions: {change.topic}, from {current:,} to {counted(change.count, 'partition')}",
            undo="not possible. Partitions cannot be removed.",
            facts=(f"partitions   {current:,} → {change.count:,}",),
            warnings=(
                *remote_metadata_warnings(topic.name),
                *about_users,
                *_replica_warnings(context, topic, is_moving=is_moving),
                *((_UNKNOWN_REASSIGNMENT_WARNING,) if may_move else ()),
                _KEY_MAPPING_WARNING,
            ),
            impact=TopicImpact(current, factor, topic_id=topic.id, is_internal=topic.is_internal),
            refusals=remote_metadata_refusals(topic.name, is_overridden=change.ignores_tiered_storage),
            preconditions=_not_moving(context, change, _is_moving(context, topic, moves)),
            harm_checks=(HarmCheck(harms, measure),),
        )

    def parameters(self, plan: ChangePlan, change: AddPartitions) -> Mapping[str, object]:
        before = None if plan.impact is None else plan.impact.partitions
        assignment = None if change.assignment is None else format_assignment(change.assignment)
        override = {"ignore_reassignment": True} if change.ignores_reassignment else {}
        return {"partitions": change.count, "before": before, "assignment": assignment, **override}

    def preconditions(self, change: AddPartitions) -> Preconditions:
        yield same_topic(change.topic, change.topic_id)

    async def validate(self, admin: BrokerAdmin, change: AddPartitions, timeout_s: float) -> ChangeResult:
        """Send the request in validate-only mode. Raises RequestError if it is rejected."""
        result = await _send_request(admin, change, timeout_s, validate_only=True)
        if result.code:
            raise _request_error(change, result)
        return result

    def new_partitions(self, plan: ChangePlan, change: AddPartitions) -> int:
        assert plan.impact is not None
        return change.count - (plan.impact.partitions or 0)

    def with_one_partition(
        self, plan: ChangePlan, change: AddPartitions, doubt: Callable[[Sequence[int]], int]
    ) -> AddPartitions:
        count = change.count - self.new_partitions(plan, change) + 1
        return replace(
            change, count=count, assignment=change.assignment and (max(change.assignment, key=doubt),)
        )

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: AddPartitions) -> ChangeEvidence:
        context.report_sent(plan)
        send = partial(_send_request, context.admin, change, context.timeout_s, validate_only=False)
        result, lost = await context.await_result(context.quota.send(change.topic, send))
        if result is not None and result.code:
            raise _request_error(change, result)
        if lost is None:
            context.report_waiting("Partitions added. Waiting for every partition to have a leader.")
        observed = await wait_for_creation(
            context.admin, change.topic, change.topic_id, change.count, context.patience
        )
        count = 0 if observed.topic is None else len(observed.topic.partitions)
        state = f"it has {counted(count, 'partition')}" if count else "the topic is not visible"
        return observed.evidence(
            lost,
            count >= change.count,
            made=f"Added partitions to {change.topic}",
            done=f"{change.topic} now has {counted(change.count, 'partition')}.",
            unknown=f"It is unknown whether {change.topic} was changed: after {context.patience.wait_s:.0f}s, {state}.",
        )


async def _read_harms(admin: BrokerAdmin, topic: TopicDescription) -> Findings:
    """Check whether the topic is compacted and has records. Either of the two can rule the harm out."""
    name = topic.name
    configs = await read_evidence(
        admin.client.topic_configs(name), f"the configs of {name}", f"DescribeConfigs on topic {name}"
    )
    if not isinstance(configs, Unread):
        policy = configs[_POLICY].value if _POLICY in configs else None
        if not TopicSettings(cleanup_policy=policy).is_compacted:
            return HARMLESS
    ranges = await read_evidence(
        fetch_offset_ranges(admin, topic), f"the offsets of {name}", f"Describe on topic {name}"
    )
    count = None if isinstance(ranges, Unread) else total_offset_span(topic, ranges)
    if count == 0:
        return HARMLESS
    records = "records that could not be counted" if count is None else f"up to {counted(count, 'record')}"
    effect = (
        "keys will map to another partition, where updates and tombstones no longer replace their old values."
    )
    if isinstance(configs, Unread):
        possible = Harm(HarmKind.SPLIT_KEYS, f"{name} has {records}. If it is compacted, most {effect}", name)
        return (Unmeasured(possible, configs, IfUnmeasured.CONFIRM),)
    return (Harm(HarmKind.SPLIT_KEYS, f"{name} is compacted and has {records}. Most {effect}", name),)


def _copies_replica_count(context: PlanContext, change: AddPartitions) -> bool:
    """Return whether Kafka would copy the replica count of a moving partition. A ZooKeeper controller refuses."""
    return context.identity.mode is not Mode.ZOOKEEPER and not change.assignment


def _is_moving(
    context: PlanContext, topic: TopicDescription, moves: dict[int, Reassignment] | Unknown
) -> bool | None:
    """Return whether the topic is being reassigned, or None if it looks so but reassignments cannot be listed."""
    if moves is UNKNOWN:
        return None if looks_moving(topic, context.identity.brokers) else False
    return bool(moves)


def _not_moving(context: PlanContext, change: AddPartitions, is_moving: bool | None) -> Preconditions:
    """Require that no reassignment inflates the replica count."""
    if not _copies_replica_count(context, change) or change.ignores_reassignment:
        return ()

    async def read(admin: BrokerAdmin) -> bool | None:
        topic = await require_topic(admin, change.topic)
        return _is_moving(context, topic, await read_reassignments(admin, topic, context.target.timeout_s))

    def check(now: bool | None) -> tuple[tuple[()], tuple[GuardRefusal]] | None:
        if now is False:
            return None
        reason = (
            "it is being reassigned. Wait until the reassignment ends"
            if now
            else f"a reassignment may be running. {Unread.unreported(RUNNING, LIST_PERMISSION).text} Wait until all "
            "replicas are in sync"
        )
        text = (
            f"{change.topic} was not changed, because {reason}, or accept extra replicas by passing "
            f"{_IGNORE_REASSIGNMENT.option} on the command line."
        )
        return (), (GuardRefusal(GuardName.REASSIGNMENT, text),)

    return (Precondition("reassignment", is_moving, read, check, is_advisory=True),)


def _replica_warnings(context: PlanContext, topic: TopicDescription, *, is_moving: bool) -> tuple[str, ...]:
    """Warn about what the topic's missing or moving replicas mean for its new partitions."""
    if context.identity.mode is Mode.ZOOKEEPER:
        return ("Kafka refuses to add partitions until the topic's reassignment ends.",) if is_moving else ()
    if is_moving:
        return (_EXTRA_REPLICAS_WARNING,)
    if any(broker not in context.identity.brokers for row in topic.partitions for broker in row.replicas):
        return (
            "Kafka may place new replicas on brokers that are down, so new partitions can start under min ISR.",
        )
    return ()


def _partition_args(change: AddPartitions) -> tuple[str, ...]:
    """Return the `--partitions` and `--replica-assignment` arguments for the change."""
    assignment = ("--replica-assignment", format_assignment(change.assignment)) if change.assignment else ()
    return ("--partitions", str(change.count), *assignment)


async def _send_request(
    admin: BrokerAdmin, change: AddPartitions, timeout_s: float, *, validate_only: bool
) -> ChangeResult:
    """Send CreatePartitions to the controller and return its result."""

    async def send(link: Link) -> ChangeResult:
        if validate_only:
            await require_validation(link, ApiKey.CREATE_PARTITIONS)
        return await create_partitions(
            link,
            change.topic,
            change.count,
            assignment=change.assignment,
            validate_only=validate_only,
            timeout_s=timeout_s * SERVER_TIMEOUT_FRACTION,
        )

    return await admin.client.on_controller(send, timeout_s)


def _request_error(change: AddPartitions, result: ChangeResult) -> RequestError:
    """Convert a failed CreatePartitions result into a RequestError."""
    needs = f"Alter on topic {change.topic}"
    return refusal_error(result, f"{change.topic} was not changed", needs=needs)


def _with_new_assignment(change: AddPartitions, topic: TopicDescription) -> AddPartitions:
    """Keep the assignment of the new partitions. Kafka's tool also lists the existing ones, and ignores them.

    Raises ConfigError if the assignment has another length.
    """
    added = change.count - len(topic.partitions)
    if change.assignment is None:
        return change
    if len(change.assignment) not in (added, change.count):
        raise ConfigError(
            f"The replica assignment covers {counted(len(change.assignment), 'partition')}, but "
            f"{counted(added, 'partition')} would be added."
        )
    return replace(change, assignment=change.assignment[-added:])
