"""Creates a topic, unless its name is taken, and waits until every partition has a leader."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from ktui.adapters.changes.admin import ClusterInfo, TopicDefaults
from ktui.adapters.changes.broker_availability import read_cordoned, read_fenced
from ktui.adapters.changes.change import ChangeSubject, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.configs.new_topic import harmful_configs, new_topic_harms
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.harms import HarmCheck
from ktui.adapters.changes.joint_creation import JOINT_CREATION
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, ChangeFollower, Operation, PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, ChangeProgress, ChangeStage, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.refusals import AUTHORIZATION_ERROR_CODES, broker_message_suffix, refusal_error
from ktui.adapters.changes.shell import create_topic_args, format_ktui_command, topic_spec_args
from ktui.adapters.changes.topic_spec import (
    CreateTopic,
    create_topic_errors,
    format_assignment,
    validate_create_topic,
)
from ktui.adapters.changes.topics.create_fields import (
    CREATE_FIELDS,
    cluster_field_errors,
    find_name_collision,
    topic_from_values,
)
from ktui.adapters.changes.topics.warnings import (
    brokers_with_verb,
    create_warnings,
    effective_new_min_isr,
    effective_replication_factor,
    missing_brokers,
    replica_brokers,
)
from ktui.adapters.changes.waiting import CreationStatus, wait_for_creation
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.min_isr import has_strict_min_isr, min_isr_strictness
from ktui.adapters.cluster.model import MIN_ISR, ClusterSnapshot, Mode
from ktui.adapters.common.concurrency import gather_pair, in_background
from ktui.adapters.common.errors import AuthorizationError, RequestError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Values
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.polling.scope import CHANGE, Scope


class CreateTopicOperation(Operation[CreateTopic]):
    """The operation that creates a topic and waits until every partition has a leader."""

    name = "create-topic"
    change = CreateTopic
    documented_changes = (
        DocumentedChange(
            "create a topic",
            "topic create",
            PermissionTemplate(AclOperation.CREATE, SubjectKind.TOPIC, or_on_cluster=True),
        ),
    )
    done = "created"
    reads_snapshot = True
    fields = CREATE_FIELDS
    supports_validation = True
    overlaps_checks = True
    writes_to_zookeeper = True
    spends_quota = True

    def build_change(self, values: Values) -> CreateTopic:
        return topic_from_values(values)

    def field_errors(self, snapshot: ClusterSnapshot, change: CreateTopic) -> Mapping[str, str]:
        """Return the form's error messages by field, using what is already known about the cluster."""
        return {**dict(cluster_field_errors(snapshot, change)), **create_topic_errors(change)}

    def read_scope(self, change: CreateTopic) -> Scope:
        """Include all topics only if the name can collide with another: Kafka treats `.` and `_` alike."""
        return replace(CHANGE, topics=None) if "." in change.name or "_" in change.name else CHANGE

    def check(self, change: CreateTopic) -> None:
        """Raise ConfigError if the requested name or settings are invalid."""
        validate_create_topic(change)

    def subject(self, change: CreateTopic) -> ChangeSubject:
        return ChangeSubject.topics(change.name)

    def command_args(self, change: CreateTopic) -> tuple[str, ...]:
        return create_topic_args(change)

    def kafka_command_args(self, change: CreateTopic) -> tuple[str, ...]:
        return ("kafka-topics.sh", "--create", "--topic", change.name, *topic_spec_args(change))

    async def plan(self, context: PlanContext, change: CreateTopic) -> PlanDraft:
        with in_background(_read_defaults_and_warnings(context, change)) as reading:
            await self.recheck(context.admin, change)
            collision = find_name_collision(context.snapshot, change.name)
            if collision is not None:
                raise kafka_error(ErrorCode.INVALID_TOPIC_EXCEPTION, collision)
            _check_assigned_brokers_are_up(change, context.identity)
            defaults, warnings = await reading
        partitions = len(change.assignment) if change.assignment is not None else change.partitions
        delete = format_ktui_command(
            ("topic", "delete", Positional(change.name), "--confirm", change.name), context.target
        )
        factor = effective_replication_factor(change, defaults)
        harms = new_topic_harms(
            change, factor, is_min_isr_strict=has_strict_min_isr(context.identity.release)
        )
        return PlanDraft(
            change,
            request=f"CreateTopics: {_describe_request(change, defaults)}",
            undo=f"Delete the topic: {delete}",
            warnings=warnings,
            impact=TopicImpact(
                partitions if partitions is not None else defaults.partitions,
                factor,
                min_isr=effective_new_min_isr(change, defaults),
            ),
            harm_checks=(HarmCheck.settled(harms),),
        )

    def parameters(self, plan: ChangePlan, change: CreateTopic) -> Mapping[str, object]:
        return {
            "partitions": change.partitions,
            "replication_factor": change.replication_factor,
            "configs": dict(change.configs),
            "assignment": None if change.assignment is None else format_assignment(change.assignment),
        }

    def preconditions(self, change: CreateTopic) -> Preconditions:
        async def require_free_name(admin: BrokerAdmin) -> None:
            with suppress(AuthorizationError):  # Without Describe, the check is left to the controller.
                if await admin.topic(change.name) is not None:
                    raise _request_error(change, ChangeResult(ErrorCode.TOPIC_ALREADY_EXISTS))

        yield Precondition("free name", None, require_free_name)

    async def validate(self, admin: BrokerAdmin, change: CreateTopic, timeout_s: float) -> ChangeResult:
        """Run CreateTopics in validate-only mode. The result has the settings that the topic would get."""
        result = await admin.create(change, validate_only=True, timeout_s=timeout_s)
        if result.code:
            raise _request_error(change, result)
        return result

    def new_partitions(self, plan: ChangePlan, change: CreateTopic) -> int | None:
        return plan.impact.partitions if plan.impact else None

    def with_one_partition(
        self, plan: ChangePlan, change: CreateTopic, doubt: Callable[[Sequence[int]], int]
    ) -> CreateTopic:
        if change.assignment is not None:
            return replace(change, assignment=(max(change.assignment, key=doubt),))
        return replace(change, partitions=1)

    def dry_run_message(self, change: CreateTopic, answer: ChangeResult) -> str:
        """Return the message for a successful dry run, with the partition count and replication factor if known."""
        count = answer.partitions
        factor = answer.replication_factor
        shape = (
            f" with {counted(count, 'partition')} and replication factor {factor}" if count and factor else ""
        )
        return f"{change.name} can be created{shape}. Nothing was created."

    def on_accepted(self, follower: ChangeFollower, change: CreateTopic) -> None:
        follower.on_configs_changed(affects_all_topics=False)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: CreateTopic) -> ChangeEvidence:
        result, lost = await context.await_result(_send(context, plan, change))
        if result is not None and result.code:
            raise _request_error(change, result)
        topic_id = result.topic_id if result is not None else None
        partitions = result.partitions if result is not None else None
        expected = partitions or (len(change.assignment) if change.assignment else change.partitions)
        if lost is None:
            context.report_waiting("Topic created. Waiting for every partition to have a leader.")
        observed = await wait_for_creation(context.admin, change.name, topic_id, expected, context.patience)
        return _build_evidence(change, observed, lost, context.patience.wait_s)


async def _send(context: ApplyContext, plan: ChangePlan, change: CreateTopic) -> ChangeResult:
    """Send the topic with the others of its batch, if it has one. Once throttled, it is resent on its own."""

    async def send_alone() -> ChangeResult:
        context.report_sent(plan)
        return await context.admin.create(change, validate_only=False, timeout_s=context.timeout_s)

    if (joint := JOINT_CREATION.get()) is None:
        return await context.quota.send(change.name, send_alone)
    await joint.join(change)
    context.report_sent(plan)
    result = await context.quota.attempt(partial(joint.send, context.admin, change.name, context.timeout_s))
    if result.code != ErrorCode.THROTTLING_QUOTA_EXCEEDED:
        return result
    context.report(ChangeProgress(ChangeStage.CHECKING, "Waiting for the controller mutation quota."))
    async with joint.turn:
        return await context.quota.send(change.name, send_alone, is_queued=True)


async def _read_defaults_and_warnings(
    context: PlanContext, change: CreateTopic
) -> tuple[TopicDefaults, tuple[str, ...]]:
    """Return the brokers' defaults, and the warnings for a new topic given the current state of the brokers."""

    def sufficient(defaults: TopicDefaults) -> set[int]:
        factor = effective_replication_factor(change, defaults)
        return set(replica_brokers(change.assignment or ()) or list(context.identity.brokers)[:factor])

    # These brokers are needed whatever the defaults are, so all three reads can share a round trip.
    needed = sufficient(TopicDefaults(replication_factor=1))

    # The reads are created inside their tasks, because a task can be cancelled before it starts.
    async def read_defaults() -> TopicDefaults:
        return unknown_to_none(await best_effort(context.admin.defaults())) or TopicDefaults()

    async def read_unavailable() -> tuple[set[int], set[int] | None]:
        return await gather_pair(read_cordoned(context, needed), read_fenced(context))

    defaults, (cordoned, fenced) = await gather_pair(read_defaults(), read_unavailable())
    if remaining := sufficient(defaults) - needed:
        cordoned |= await read_cordoned(context, remaining)
    is_min_isr_strict = min_isr_strictness([context.identity.release])
    factor = effective_replication_factor(change, defaults)
    harmful = harmful_configs(change, factor, is_min_isr_strict=has_strict_min_isr(context.identity.release))
    warnings = create_warnings(
        change,
        defaults,
        context.identity.brokers,
        is_min_isr_strict=is_min_isr_strict,
        fenced=fenced,
        cordoned=cordoned,
        harmful=harmful,
    )
    min_isr = effective_new_min_isr(change, defaults)
    if defaults == TopicDefaults() and min_isr is None:
        warnings += ("The brokers' defaults could not be read, so min.insync.replicas was not checked.",)
    elif factor is None and min_isr is not None and min_isr > 1 and MIN_ISR not in harmful:
        warnings += (
            f"{MIN_ISR} is {min_isr}, and the default replication factor could not be read. Unless that is higher, "
            "acks=all writes will fail if one broker goes down.",
        )
    return defaults, warnings


def _check_assigned_brokers_are_up(change: CreateTopic, identity: ClusterInfo) -> None:
    """Raise RequestError if a manual assignment in ZooKeeper mode names a broker that is not up.

    In that mode the controller accepts any broker ID, and the resulting topic can never be deleted.
    """
    if identity.mode in (Mode.KRAFT, Mode.MIGRATING) or change.assignment is None:
        return
    unknown = missing_brokers(replica_brokers(change.assignment), identity)
    if unknown:
        text = (
            f"{change.name} was not created: every broker in the replica assignment must be up, and "
            f"{brokers_with_verb(unknown)} not."
        )
        raise kafka_error(ErrorCode.INVALID_REPLICA_ASSIGNMENT, text)


def _describe_request(change: CreateTopic, defaults: TopicDefaults) -> str:
    """Summarize the requested name, partition count, replication factor and configs for the plan."""
    if change.assignment is not None:
        return f"{change.name}, {counted(len(change.assignment), 'partition')} with a manual assignment"
    numbers = (
        ("partitions", change.partitions, defaults.partitions),
        ("replication factor", change.replication_factor, defaults.replication_factor),
    )
    parts = [change.name]
    for label, requested, default in numbers:
        text = f"{label} {requested}" if requested is not None else f"{label} from the cluster default"
        parts.append(text if requested is not None or default is None else f"{text} ({default})")
    parts += [f"{name}={value}" for name, value in change.configs.items()]
    return ", ".join(parts)


def _build_evidence(
    change: CreateTopic, observed: CreationStatus, lost: str | None, waited_s: float
) -> ChangeEvidence:
    """Return the evidence of whether the topic was created as requested."""
    topic = observed.topic
    name = change.name
    reason = observed.reason if observed.is_hidden else f"the topic did not appear within {waited_s:.0f}s"
    shape = ""
    if topic is not None:
        reason = "the topic exists, but without the requested partitions and replicas"
        factor = len(topic.partitions[0].replicas) if topic.partitions else 0
        shape = f"{counted(len(topic.partitions), 'partition')}, replication factor {factor}"
    return observed.evidence(
        lost,
        topic is not None and _matches_request(topic, change),
        made=f"Created {name}" if observed.is_hidden else f"{name} was created",
        done=f"Created {name}: {shape}.",
        unknown=f"It is unknown whether {name} was created: {reason}.",
    )


def _matches_request(topic: TopicDescription, change: CreateTopic) -> bool:
    """Return whether the topic has the requested partition count and replicas."""
    if change.assignment is not None:
        rows = sorted(topic.partitions, key=lambda partition: partition.index)
        return tuple(row.replicas for row in rows) == change.assignment
    if change.partitions is not None and len(topic.partitions) != change.partitions:
        return False
    factors = {len(partition.replicas) for partition in topic.partitions}
    return change.replication_factor is None or factors == {change.replication_factor}


class _TopicBeingDeletedError(RequestError):
    """Raised when a name is still taken by a topic that is marked for deletion."""

    is_retriable = False


def is_existing_topic_error(error: RequestError) -> bool:
    """Return whether a creation failed because the topic exists and is not about to disappear."""
    return error.code == ErrorCode.TOPIC_ALREADY_EXISTS and not isinstance(error, _TopicBeingDeletedError)


def _request_error(change: CreateTopic, result: ChangeResult) -> RequestError:
    """Convert a failed CreateTopics result into a RequestError."""
    # Brokers use one error code for both cases, so only their message tells them apart.
    if result.code == ErrorCode.TOPIC_ALREADY_EXISTS and "marked for deletion" in (result.message or ""):
        text = (
            f"{change.name} is still being deleted. Wait for the deletion to finish before reusing the name."
        )
        return _TopicBeingDeletedError(result.code, result.code_name, text)
    return refusal_error(result, f"{change.name} was not created", _error_message(change, result))


def _error_message(change: CreateTopic, result: ChangeResult) -> str | None:
    """Return a specific message for a CreateTopics error code, or None if there is none."""
    name = change.name
    detail = broker_message_suffix(result)
    match result.code:
        case c if c in AUTHORIZATION_ERROR_CODES:
            return f"Not authorized: {name} was not created. That requires Create on the topic or on the cluster."
        case c if c == ErrorCode.TOPIC_ALREADY_EXISTS:
            return f"Topic {name} already exists."
        case c if c == ErrorCode.INVALID_TOPIC_EXCEPTION:
            return f"The cluster rejected the topic name {name}{detail}"
        case c if c == ErrorCode.INVALID_PARTITIONS:
            return f"{name} was not created: the number of partitions is invalid{detail}"
        case c if c == ErrorCode.INVALID_REPLICATION_FACTOR:
            factor = "" if change.replication_factor is None else f" {change.replication_factor}"
            return f"{name} was not created: the replication factor{factor} is invalid{detail}"
        case c if c == ErrorCode.INVALID_REPLICA_ASSIGNMENT:
            return f"{name} was not created: the replica assignment is invalid{detail}"
        case c if c == ErrorCode.INVALID_CONFIG:
            return f"{name} was not created: its configuration is invalid{detail}"
    return None
