"""Deletes a topic and waits until it is gone.

The topic's definition is saved first. The topic is deleted by ID if the cluster supports topic IDs.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ktui.adapters.changes._outdated_plans import outdated_plan_error
from ktui.adapters.changes.admin import AdminClient, TopicDefaults
from ktui.adapters.changes.change import (
    ChangeSubject,
    Confirmation,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.groups.readers import (
    CONSUMED_BY,
    CONSUMERS_UNKNOWN,
    find_consuming_groups,
    read_consumer_warnings,
)
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan, OutcomeState, PlanDraft, TopicImpact
from ktui.adapters.changes.reassignments._moving_topic import is_known_to_move
from ktui.adapters.changes.refusals import AUTHORIZATION_ERROR_CODES, broker_message_suffix, refusal_error
from ktui.adapters.changes.shell import format_create_command, format_restore_command
from ktui.adapters.changes.topic_checks import format_topic_id, require_topic, topic_recreated_error
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics._settings import read_settings
from ktui.adapters.changes.topics.definition import TopicDefinition
from ktui.adapters.changes.topics.last_write import fetch_last_write
from ktui.adapters.changes.topics.offset_ranges import fetch_offset_ranges, total_offset_span
from ktui.adapters.changes.topics.remote_metadata import (
    OVERRIDE,
    remote_metadata_refusals,
    remote_metadata_warnings,
)
from ktui.adapters.changes.topics.warnings import delete_warnings, replica_brokers
from ktui.adapters.changes.waiting import DeletionStatus, wait_for_deletion
from ktui.adapters.client._confirmation.topics import doubt_warnings
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import first_few, plural
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.parsing.fields import Field

LATE_WRITE_WARNING = (
    "ktui checks for new records just before deleting. A record written after that check would be lost."
)
_RECENT_WRITE_MS: Final = 60_000
_MAX_NAMED_GROUPS: Final = 3


class DeleteTopicOperation(Operation[DeleteTopic]):
    """The operation that saves a topic's definition, deletes the topic and waits until it is gone."""

    name = "delete-topic"
    change = DeleteTopic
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

    def confirmation(self, change: DeleteTopic) -> Confirmation:
        return Confirmation.name(change.name)

    def command_args(self, change: DeleteTopic) -> tuple[str, ...]:
        override = (OVERRIDE.option,) if change.ignores_tiered_storage else ()
        return (
            "topic",
            "delete",
            Positional(change.name),
            *override,
            *backup_args(change),
            "--confirm",
            change.name,
        )

    def kafka_command_args(self, change: DeleteTopic) -> tuple[str, ...]:
        """Return the equivalent `kafka-topics.sh` command, which deletes by name and never by ID."""
        if change.backup_directory is not None:
            return ()
        return ("kafka-topics.sh", "--delete", "--topic", change.name)

    async def plan(self, context: PlanContext, change: DeleteTopic) -> PlanDraft:
        topic = await require_topic(context.admin, change.name, change.topic_id)
        reading_overrides = best_effort(context.admin.overrides(topic.name))
        (overrides, settings), defaults, size, last_write_ms, ranges, consumers = await asyncio.gather(
            gather_pair(reading_overrides, read_settings(context.admin, topic.name)),
            best_effort(context.admin.defaults()),
            best_effort(context.admin.bytes_on_disk(topic)),
            best_effort(fetch_last_write(context.admin, topic)),
            best_effort(fetch_offset_ranges(context.admin, topic)),
            read_consumer_warnings(context, topic),
        )
        overrides = unknown_to_none(overrides)
        definition = topic_definition(topic, overrides)
        offsets = None if ranges is UNKNOWN else total_offset_span(topic, ranges)
        known_id = topic_id_text(topic.id)
        method = f"by ID {known_id}" if known_id else "by name (the cluster has no topic IDs)"
        draft = PlanDraft(
            replace(change, topic_id=topic.id, backup=None),
            request=f"DeleteTopics: {topic.name}, {method}",
            undo="Deleted records cannot be recovered. To recreate the topic without them, run: "
            f"{format_create_command(definition.as_spec(), context.target)}",
            warnings=(
                *remote_metadata_warnings(topic.name),
                *consumers,
                *doubt_warnings(topic),
                *await _reassignment_warnings(context, topic),
                *delete_warnings(
                    topic,
                    context.identity,
                    unknown_to_none(defaults) or TopicDefaults(),
                    has_overrides=overrides is not None,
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
        )
        draft, directory = _with_activity(draft), change.backup_directory
        return draft if directory is None else _with_backup(context, draft, topic, directory)

    def parameters(self, plan: ChangePlan, change: DeleteTopic) -> Mapping[str, object]:
        """Return the topic's ID, partition count, replication factor and size for the audit log."""
        assert plan.impact is not None
        return {
            "topic_id": topic_id_text(change.topic_id),
            "partitions": plan.impact.partitions,
            "replication_factor": plan.impact.replication_factor,
            "size_bytes": plan.impact.size_bytes,
            **backup_parameters([change]),
        }

    async def _recheck_facts(self, admin: AdminClient, change: DeleteTopic) -> None:
        """Raise GuardError if the plan showed no records, writes or consumers, and the topic now has them."""
        if not (change._was_empty or change._had_no_consumers):
            return
        topic = unknown_to_none(await best_effort(admin.topic(change.name)))
        if topic is None or topic.id != change.topic_id:
            return  # The deletion itself reports a missing or recreated topic.
        is_written, groups = await gather_pair(
            _has_new_records(admin, change, topic), _new_consumers(admin, change, topic)
        )
        news = ["has received records"] if is_written else []
        if groups:
            named = f"{plural(len(groups), 'group')} {first_few(groups, _MAX_NAMED_GROUPS)}"
            news.append(f"has gained consumers ({named})")
        if news:
            raise outdated_plan_error(f"{change.name} {' and '.join(news)}")

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: DeleteTopic) -> ChangeEvidence:
        notes = await take_planned_backups(context, [change])
        context.report_sent(plan)
        evidence = await send_deletion(context, change, plan.definitions[0])
        return replace(evidence, notes=(*evidence.notes, *notes))


def _with_activity(draft: PlanDraft) -> PlanDraft:
    """Record in the change which signs of use the plan has ruled out."""
    assert isinstance(draft.change, DeleteTopic)
    assert draft.impact is not None
    now_ms, last_write_ms = int(time.time() * 1000), draft.impact.last_write_ms
    is_unread = not any(text.startswith((CONSUMED_BY, CONSUMERS_UNKNOWN)) for text in draft.warnings)
    is_quiet = is_unread and last_write_ms is not None and now_ms - last_write_ms >= _RECENT_WRITE_MS
    change = replace(
        draft.change,
        _was_empty=draft.impact.is_empty,
        _quiet_at_ms=now_ms if is_quiet else None,
        _had_no_consumers=is_unread,
    )
    return replace(draft, change=change)


async def _has_new_records(admin: AdminClient, change: DeleteTopic, topic: TopicDescription) -> bool:
    """Return whether an empty or quiet topic is known to have received records that the deletion would lose."""
    if change.backup is not None:
        return False
    if change._was_empty:
        ranges = unknown_to_none(await best_effort(fetch_offset_ranges(admin, topic))) or {}
        return any(offsets.end > offsets.first for offsets in ranges.values())
    if change._quiet_at_ms is None:
        return False
    # With end offsets instead, a producer of old timestamps would outdate every new plan too.
    last_write_ms = unknown_to_none(await best_effort(fetch_last_write(admin, topic)))
    return last_write_ms is not None and last_write_ms >= change._quiet_at_ms


async def _new_consumers(admin: AdminClient, change: DeleteTopic, topic: TopicDescription) -> list[str]:
    """Return the groups that are known to have members on a topic for which the plan found none."""
    if not change._had_no_consumers:
        return []
    readers = unknown_to_none(await best_effort(find_consuming_groups(admin, topic))) or ()
    return [reader.group for reader in readers if reader.members]


def _with_backup(
    context: PlanContext, draft: PlanDraft, topic: TopicDescription, directory: Path
) -> PlanDraft:
    """Add a backup to the draft of a deletion."""
    from ktui.adapters.changes.backups import plan_backup

    assert isinstance(draft.change, DeleteTopic)
    assert draft.impact is not None
    backup, refusals = plan_backup(context, topic, directory, draft.impact.size_bytes)
    return replace(
        draft,
        change=replace(draft.change, backup_directory=directory, backup=backup),
        undo=f"Restore the backup: {format_restore_command(backup.path, context.target)}",
        facts=(f"{topic.name} will be backed up first, to {backup.path}",),
        warnings=(*draft.warnings, LATE_WRITE_WARNING),
        definitions=(replace(draft.definitions[0], backup=backup.path),),
        refusals=(*draft.refusals, *refusals),
    )


def backup_args(change: DeleteTopic) -> tuple[str, ...]:
    """Return the `--backup` option of a deletion, if it has a backup."""
    override = ("--assume-compacted",) if change.assumes_compaction else ()
    return () if change.backup_directory is None else ("--backup", str(change.backup_directory), *override)


def backup_parameters(changes: Sequence[DeleteTopic]) -> Mapping[str, object]:
    """Return the planned backup files for the audit log, if there are any."""
    paths = [str(change.backup.path) for change in changes if change.backup is not None]
    return {"backups": paths} if paths else {}


async def take_planned_backups(context: ApplyContext, changes: Sequence[DeleteTopic]) -> tuple[str, ...]:
    """Run `back_up_first`, whose code is loaded only for a deletion that has a backup."""
    if all(change.backup is None for change in changes):
        return ()
    from ktui.adapters.changes.backups import back_up_first

    return await back_up_first(context, changes)


def topic_definition(topic: TopicDescription, overrides: Mapping[str, str] | None) -> TopicDefinition:
    """Return the replica assignment and config overrides needed to recreate a topic."""
    rows = sorted(topic.partitions, key=lambda partition: partition.index)
    return TopicDefinition(topic.name, topic.id, tuple(row.replicas for row in rows), overrides)


async def send_deletion(
    context: ApplyContext, change: DeleteTopic, definition: TopicDefinition
) -> ChangeEvidence:
    """Send DeleteTopics for one topic, wait for it to disappear and return the evidence.

    Raises RequestError if the cluster rejects the request.
    """
    result, lost = await context.await_result(context.admin.delete(change, timeout_s=context.timeout_s))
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
    name, after = change.name, f"after {waited_s:.0f}s, {observed.reason}"
    if (
        observed.is_queued
    ):  # A queued deletion proves that the controller accepted it, even without a response.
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


async def _request_error(admin: AdminClient, change: DeleteTopic, result: ChangeResult) -> RequestError:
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
        case c if c in (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID):
            return (
                f"Topic {change.name} does not exist, or you are not authorized to describe it. Nothing was "
                "deleted."
            )
        case c if c in (ErrorCode.TOPIC_DELETION_DISABLED, ErrorCode.INVALID_REQUEST):
            return (
                f"{change.name} was not deleted: topic deletion is disabled on this cluster "
                "(delete.topic.enable=false)"
                f"{broker_message_suffix(result) if result.code == ErrorCode.INVALID_REQUEST else '.'}"
            )
    return None


async def _reassignment_warnings(context: PlanContext, topic: TopicDescription) -> tuple[str, ...]:
    """Warn that a ZooKeeper controller postpones the deletion, and then rejects requests to cancel."""
    if context.identity.mode is not Mode.ZOOKEEPER or not await is_known_to_move(context, topic):
        return ()
    return (
        "The deletion will be queued until the topic's reassignment ends, and Kafka then no longer lets you cancel "
        "that reassignment. Cancel it first, or wait for it.",
    )
