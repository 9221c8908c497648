"""Deletes a topic and waits until it is gone.

The topic's definition is saved first. The topic is deleted by ID if the cluster supports topic IDs.
"""

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.change import ChangeSubject, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.disputes import IGNORE_DISPUTE, topic_to_delete
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.groups.readers import read_topic_use
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, unknown_to_none
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan, OutcomeState, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Precondition, unreadable_error
from ktui.adapters.changes.reassignments.moving_topic import read_reassignments, with_target_replicas
from ktui.adapters.changes.refusals import AUTHORIZATION_ERROR_CODES, broker_message_suffix, refusal_error
from ktui.adapters.changes.shell import format_create_command, format_restore_command
from ktui.adapters.changes.topic_checks import format_topic_id, require_topic, topic_recreated_error
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH
from ktui.adapters.changes.topics.bulk_progress import BulkProgress
from ktui.adapters.changes.topics.definition import TopicDefinition
from ktui.adapters.changes.topics.last_write import fetch_last_write
from ktui.adapters.changes.topics.offset_ranges import fetch_offset_ranges, total_offset_span
from ktui.adapters.changes.topics.remote_metadata import (
    OVERRIDE,
    remote_metadata_refusals,
    remote_metadata_warnings,
)
from ktui.adapters.changes.topics.settings import read_settings
from ktui.adapters.changes.topics.warnings import delete_warnings, replica_brokers
from ktui.adapters.changes.waiting import DeletionStatus, wait_for_deletion
from ktui.adapters.client.confirmation.topics import doubt_warnings
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.types import OffsetAndTimestamp, OffsetRange, TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.concurrency import gather_in_batches, gather_pair
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.last_attempt import LastAttempt
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.shell_words import Positional
lazy from ktui.adapters.changes.backups import back_up_first, plan_backup

LATE_WRITE_WARNING = (
    "ktui checks for new records just before deleting. A record written after that check would be lost."
)
_RECENT_WRITE_MS: Final = 60_000
_REMEMBERED_S: Final = 600
_REASSIGNMENTS_TIMEOUT_S: Final = 5.0
type _Ranges = dict[int, OffsetRange]

_STALLED_TIMEOUT_S: Final = 3.0


class DeleteTopicOperation(Operation[DeleteTopic]):
    """The operation that saves a topic's definition, deletes the topic and waits until it is gone."""

    name = "delete-topic"
    change = DeleteTopic
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "delete a topic",
            "topic delete",
            PermissionTemplate(AclOperation.DELETE, SubjectKind.TOPIC, or_on_cluster=True),
            PermissionTemplate(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
    )
    done = "deleted"
    fields = (Field("name", "Topic", metavar="TOPIC", is_needed=True, is_here=True),)

    def subject(self, change: DeleteTopic) -> ChangeSubject:
        return ChangeSubject.topics(change.name)

    def command_args(self, change: DeleteTopic) -> tuple[str, ...]:
        return ("topic", "delete", Positional(change.name), *option_args(change), "--confirm", change.name)

    def kafka_command_args(self, change: DeleteTopic) -> tuple[str, ...]:
        """Return the equivalent `kafka-topics.sh` command, which deletes by name and never by ID."""
        if change.backup_directory is not None:
            return ()
        return ("kafka-topics.sh", "--delete", "--topic", change.name)

    async def plan(self, context: PlanContext, change: DeleteTopic) -> PlanDraft:
        topic = await topic_to_delete(context.admin, change, is_thorough=_has_thorough_check(change))
        reading_overrides = _read_overrides(context.admin, topic.name)
        reading_moves = read_reassignments(context.admin, topic, context.target.timeout_s)
        (configs, settings), defaults, size, last_write_ms, ranges, (use, moves) = await asyncio.gather(
            gather_pair(reading_overrides, read_settings(context.admin, topic.name)),
            best_effort(context.admin.defaults()),
            best_effort(context.admin.bytes_on_disk(topic)),
            best_effort(fetch_last_write(context.admin, topic)),
            _known_ranges(context.admin, topic, context.target.timeout_s),
            gather_pair(read_topic_use(context, topic), reading_moves),
        )
        overrides = None if isinstance(configs, Unread) else configs
        consumers, no_new_consumers = use
        definition = topic_definition(with_target_replicas(topic, moves), overrides)
        offsets = total_offset_span(topic, ranges)
        draft = PlanDraft(
            replace(change, topic_id=topic.id, backup=None),
            request=_request_text(topic),
            undo=_undo_text(context, definition),
            warnings=(
                *remote_metadata_warnings(topic.name),
                *consumers,
                *doubt_warnings(topic),
                *_reassignment_warnings(context, is_moving=bool(unknown_to_none(moves))),
                *delete_warnings(
                    topic,
                    context.identity,
                    unknown_to_none(defaults) or TopicDefaults(),
                    were_configs_read=overrides is not None,
                    is_tiered=settings.is_tiered,
                ),
            ),
            impact=TopicImpact(
                len(topic.partitions),
                definition.replication_factor,
                topic_id=topic.id,
                # The console's sizes can be older than the topic's first records.
                size_bytes=None if size == 0 and offsets else unknown_to_none(size),
                is_internal=topic.is_internal,
                last_write_ms=unknown_to_none(last_write_ms),
                is_empty=offsets == 0,
                offsets=offsets,
            ),
            definitions=(definition,),
            refusals=remote_metadata_refusals(topic.name, is_overridden=change.ignores_tiered_storage),
            preconditions=no_new_consumers,
        )
        if change.backup_directory is not None:  # The backup has its own check for new records.
            return _with_backup(context, draft, topic, change.backup_directory, configs)
        return await _expecting_no_writes(context, draft, topic, ranges)

    async def refreshed(self, admin: BrokerAdmin, plan: ChangePlan) -> ChangePlan:
        current = await gather_in_batches(
            (_current_definition(admin, one) for one in plan.definitions), TOPICS_PER_BATCH
        )
        return replace(plan, definitions=tuple(current))

    def parameters(self, plan: ChangePlan, change: DeleteTopic) -> Mapping[str, object]:
        assert plan.impact is not None
        return {
            "topic_id": topic_id_text(change.topic_id),
            "partitions": plan.impact.partitions,
            "replication_factor": plan.impact.replication_factor,
            "size_bytes": plan.impact.size_bytes,
            **backup_parameters([change]),
            **({"ignore_disputed_metadata": True} if change.ignores_dispute else {}),
        }

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: DeleteTopic) -> ChangeEvidence:
        notes = await take_planned_backups(context, [change])
        context.report_sent(plan)
        evidence = await send_deletion(context, change, plan.definitions[0])
        return replace(evidence, notes=(*evidence.notes, *notes))


async def _read_overrides(admin: BrokerAdmin, name: str) -> Mapping[str, str] | Unread:
    denied = Unread("the configs", f"DescribeConfigs on topic {name}")
    overrides = await read_evidence(admin.overrides(name), denied.what, denied.permission)
    return denied if overrides is None else overrides


def _request_text(topic: TopicDescription) -> str:
    known_id = topic_id_text(topic.id)
    method = f"by ID {known_id}" if known_id else "by name (the cluster has no topic IDs)"
    return f"DeleteTopics: {topic.name}, {method}"


def _undo_text(context: PlanContext, definition: TopicDefinition) -> str:
    command = format_create_command(definition.as_spec(), context.target)
    return f"Deleted records cannot be recovered. To recreate the topic without them, run: {command}"


def _has_thorough_check(change: DeleteTopic) -> bool:
    """Return whether a thorough check may follow a prompt. It would take a doubt that the plan missed for a new one."""
    return not change.skips_prompt and change.backup_directory is None


async def _known_ranges(admin: BrokerAdmin, topic: TopicDescription, timeout_s: float) -> _Ranges:
    """Return the offsets that can be read. This outlasts one request, so that a hung leader hides only its own."""
    return unknown_to_none(await best_effort(fetch_offset_ranges(admin, topic), within_s=2 * timeout_s)) or {}


async def _expecting_no_writes(
    context: PlanContext, draft: PlanDraft, topic: TopicDescription, seen: _Ranges
) -> PlanDraft:
    """Require that the topic holds only what the plan shows. It may grow if the plan shows that it is being written."""
    change = draft.change
    impact = draft.impact
    assert isinstance(change, DeleteTopic)
    assert impact is not None
    now_ms = int(time.time() * 1000)
    last_ms = impact.last_write_ms
    # Timestamps can hide writes. Without a memory of the refusal, each new plan would be refused too.
    written = LastAttempt(
        context.state_directory, "written", context.identity.cluster_id, "topic", topic.name
    )
    may_grow = not impact.is_empty and last_ms is not None and abs(now_ms - last_ms) < _RECENT_WRITE_MS
    if not (impact.is_empty or may_grow):
        may_grow = written.was_within(_REMEMBERED_S) or (
            last_ms is None and await _is_written(context, topic, now_ms)
        )
        impact = replace(impact, is_written=may_grow)
    looks_idle = not (may_grow or impact.offsets is None)

    async def read(admin: BrokerAdmin) -> _Ranges:
        # A leader that is cut off still reports its old end offsets, and may be the first to respond.
        is_thorough = bool(seen) and not may_grow and _has_thorough_check(change)
        now = await topic_to_delete(admin, change, is_thorough=is_thorough)
        doubt = now.doubt
        if doubt and not doubt.is_covered_by(topic.doubt) and looks_idle and not change.ignores_dispute:
            raise unreadable_error(f"the records of {topic.name}", doubt.reason)
        return await _known_ranges(admin, now, context.target.timeout_s)

    def check(now: _Ranges) -> None:
        if not may_grow and any(now.get(index, old).end > old.end for index, old in seen.items()):
            written.save("")
            raise outdated_plan_error(f"{topic.name} has received records")
        for index in sorted(seen.keys() - now.keys()):
            raise unreadable_error(
                f"the records of {topic.name}", f"the offsets of partition {index} are unknown"
            )
        for index in sorted(now.keys() - seen.keys()):
            if now[index].end > now[index].first:
                raise outdated_plan_error(f"partition {index} of {topic.name} has turned out to hold records")

    records = Precondition("records", seen, read, check, is_advisory=True, guards_records=True)
    return replace(draft, impact=impact, preconditions=(records, *draft.preconditions))


async def _current_definition(admin: BrokerAdmin, planned: TopicDefinition) -> TopicDefinition:
    """Read a definition again, and keep the planned parts that cannot be read."""
    topic = await best_effort(require_topic(admin, planned.name, planned.topic_id))
    if topic is UNKNOWN:
        return planned
    overrides = (
        None if planned.overrides is None else unknown_to_none(await best_effort(admin.overrides(topic.name)))
    )
    moves = await read_reassignments(admin, topic, _REASSIGNMENTS_TIMEOUT_S)
    current = topic_definition(
        with_target_replicas(topic, moves), planned.overrides if overrides is None else overrides
    )
    kept = planned.replicas if moves is UNKNOWN else ()
    return replace(current, replicas=(*kept, *current.replicas[len(kept) :]), backup=planned.backup)


async def _is_written(context: PlanContext, topic: TopicDescription, now_ms: int) -> bool:
    """Return whether a lookup finds a recent record. Brokers before Kafka 3.0 cannot report the newest one."""
    search = partial(context.admin.client.search_offsets, leaders=LeaderMap([topic]))
    lookup = TimeLookup(search, None, is_exact=False)
    found = unknown_to_none(await best_effort(lookup.find(topic.topic_partitions, now_ms - _RECENT_WRITE_MS)))
    times = (one.timestamp_ms for one in (found or {}).values() if isinstance(one, OffsetAndTimestamp))
    return any(abs(now_ms - at_ms) <= _RECENT_WRITE_MS for at_ms in times)


def _with_backup(
    context: PlanContext,
    draft: PlanDraft,
    topic: TopicDescription,
    directory: Path,
    configs: Mapping[str, str] | Unread,
) -> PlanDraft:
    """Add a backup to the draft of a deletion."""
    assert isinstance(draft.change, DeleteTopic)
    assert draft.impact is not None
    backup, refusals = plan_backup(context, topic, directory, draft.impact.size_bytes, configs=configs)
    return replace(
        draft,
        change=replace(draft.change, backup=backup),
        undo=f"Restore the backup: {format_restore_command(backup.path, context.target)}",
        facts=(f"{topic.name} will be backed up first, to {backup.path}",),
        warnings=(*draft.warnings, LATE_WRITE_WARNING),
        definitions=(replace(draft.definitions[0], backup=backup.path),),
        refusals=(*draft.refusals, *refusals),
    )


def option_args(change: DeleteTopic) -> tuple[str, ...]:
    """Return the options of a deletion, without its confirmation."""
    override = (OVERRIDE.option,) if change.ignores_tiered_storage else ()
    dispute = (IGNORE_DISPUTE,) if change.ignores_dispute else ()
    return (*override, *dispute, *_backup_args(change))


def _backup_args(change: DeleteTopic) -> tuple[str, ...]:
    """Return the `--backup` option of a deletion, if it has a backup."""
    override = ("--assume-compacted",) if change.assumes_compaction else ()
    return () if change.backup_directory is None else ("--backup", str(change.backup_directory), *override)


def backup_parameters(changes: Sequence[DeleteTopic]) -> Mapping[str, object]:
    """Return the planned backup files for the audit log, if there are any."""
    paths = [str(change.backup.path) for change in changes if change.backup is not None]
    override = {"assume_compacted": True} if any(change.assumes_compaction for change in changes) else {}
    return {"backups": paths, **override} if paths else {}


async def take_planned_backups(context: ApplyContext, changes: Sequence[DeleteTopic]) -> tuple[str, ...]:
    """Run `back_up_first`, whose code is loaded only for a deletion that has a backup."""
    if all(change.backup is None for change in changes):
        return ()

    return await back_up_first(context, changes)


def topic_definition(topic: TopicDescription, overrides: Mapping[str, str] | None) -> TopicDefinition:
    """Return the replica assignment and config overrides needed to recreate a topic."""
    rows = sorted(topic.partitions, key=lambda partition: partition.index)
    return TopicDefinition(topic.name, topic.id, tuple(row.replicas for row in rows), overrides)


async def send_deletion(
    context: ApplyContext,
    change: DeleteTopic,
    definition: TopicDefinition,
    *,
    queue: BulkProgress | None = None,
) -> ChangeEvidence:
    """Send DeleteTopics for one topic, wait for it to disappear and return the evidence.

    `queue` is the progress of the bulk deletion that the topic is part of. Raises RequestError if the cluster
    rejects the request.
    """
    sent = set() if queue is None else queue.sent

    async def send() -> ChangeResult:
        # With ZooKeeper and a dead replica, every deletion times out although it is accepted.
        timeout_s = (
            min(context.timeout_s, _STALLED_TIMEOUT_S) if context.quota.is_stalled else context.timeout_s
        )
        before_retry = partial(context.quota.check_again, change.name)
        sent.add(change.name)
        result = await context.admin.delete(change, timeout_s=timeout_s, before_retry=before_retry)
        if result.code not in (0, ErrorCode.REQUEST_TIMED_OUT):
            sent.discard(change.name)
        return result

    # A deletion's backup has a stricter check. Without one, the topic must still be the same, and undisputed.
    still_same = partial(topic_to_delete, context.admin, change, is_thorough=False)
    context.quota.last_checks.setdefault(change.name, still_same)
    result, lost = await context.await_result(
        context.quota.send(change.name, send, is_queued=queue is not None)
    )
    if result is not None and result.code:
        raise await _request_error(context.admin, change, result)
    if lost is None:
        context.report_waiting("Deletion accepted. Waiting for the topic to be removed.")
    holders = replica_brokers(definition.replicas)
    observed = await wait_for_deletion(context.admin, change.name, change.topic_id, holders, context.patience)
    return _build_evidence(change, observed, lost, context.patience.wait_s)


def _build_evidence(
    change: DeleteTopic, observed: DeletionStatus, lost: str | None, waited_s: float
) -> ChangeEvidence:
    """Return the evidence of whether the topic was deleted, is queued for deletion or still exists."""
    name = change.name
    after = f"after {waited_s:.0f}s, {observed.reason}"
    # A queued deletion proves that the controller accepted it, even without a response.
    if observed.is_queued:
        text = f"The deletion of {name} is queued: {observed.reason}. The cluster will complete it automatically."
        return ChangeEvidence(
            None, False, unconfirmed=text, pending=OutcomeState.QUEUED, notes=(lost,) if lost else ()
        )
    successor = observed.successor
    return ChangeEvidence(
        lost,
        observed.is_gone,
        done=f"Deleted {name}.",
        unknown=f"It is unknown whether {name} will be deleted: {after}.",
        unconfirmed=f"The cluster accepted the deletion of {name}, but {after}.",
        pending=OutcomeState.QUEUED,
        notes=(f"A new topic named {name} has since been created (ID {format_topic_id(successor)}).",)
        if successor
        else (),
        topic=successor,
    )


async def _request_error(admin: BrokerAdmin, change: DeleteTopic, result: ChangeResult) -> RequestError:
    """Convert a failed DeleteTopics result into a RequestError, distinguishing a recreated topic from a missing one."""
    if result.code == ErrorCode.UNKNOWN_TOPIC_ID:
        other = unknown_to_none(await best_effort(admin.topic(change.name)))
        if other is not None and other.id != change.topic_id:
            return topic_recreated_error(change.name, change.topic_id, other)
    return refusal_error(result, f"{change.name} was not deleted", _error_message(change, result))


def _error_message(change: DeleteTopic, result: ChangeResult) -> str | None:
    """Return a specific message for a DeleteTopics error code, or None if there is none."""
    match result.code:
        case c if c in AUTHORIZATION_ERROR_CODES:
            return (
                f"Not authorized: deleting {change.name} requires Delete and Describe on the topic. Nothing "
                "was deleted."
            )
        case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION | ErrorCode.UNKNOWN_TOPIC_ID:
            return f"Topic {change.name} does not exist, or you are not authorized to describe it. Nothing was deleted."
        case ErrorCode.TOPIC_DELETION_DISABLED | ErrorCode.INVALID_REQUEST:
            return (
                f"{change.name} was not deleted: topic deletion is disabled on this cluster "
                "(delete.topic.enable=false)"
                f"{broker_message_suffix(result) if result.code == ErrorCode.INVALID_REQUEST else '.'}"
            )
    return None


def _reassignment_warnings(context: PlanContext, *, is_moving: bool) -> tuple[str, ...]:
    """Warn that a ZooKeeper controller postpones the deletion, and then rejects requests to cancel."""
    if context.identity.mode is not Mode.ZOOKEEPER or not is_moving:
        return ()
    return (
        "The deletion will be queued until the topic's reassignment ends, and Kafka then no longer lets you cancel "
        "that reassignment. Cancel it first, or wait for it.",
    )
