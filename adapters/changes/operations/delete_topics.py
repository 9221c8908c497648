"""Deletes several topics at once.

Each topic is listed in the plan, has its definition saved and is deleted by ID. Nothing is sent unless all topics pass
their checks. Each is checked again just before its own request, and is kept if it fails then.
"""

import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.bulk_deletion import combine_deletions, gather_deletions
from ktui.adapters.changes.change import Change, ChangeSubject, Confirmation, DocumentedChange
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.operations.delete_topic import (
    DeleteTopicOperation,
    backup_parameters,
    option_args,
    send_deletion,
    take_planned_backups,
)
from ktui.adapters.changes.plan import ChangePlan, OutcomeState, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.bulk import (
    TOPICS_PER_BATCH,
    TOPICS_PLANNED_AT_ONCE,
    counting_phrase,
    match_args,
    merged_warnings,
)
from ktui.adapters.changes.topics.bulk_progress import BulkProgress
from ktui.adapters.changes.topics.definition import TopicDefinition
from ktui.adapters.changes.user_sources import sharing_group_scans
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.concurrency import gather_in_batches
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.formats import counted, format_size, plural
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.common.shell_words import Positional
from ktui.frozen import frozen

_SINGLE_OPERATION = DeleteTopicOperation()
_RECENT_PERIODS_S: Final = (("minute", 60), ("hour", 3_600), ("day", 86_400))
_MAX_CLOCK_SKEW_S: Final = 60


@frozen
class DeleteTopics(Change):
    """A request to delete several topics."""

    topics: tuple[DeleteTopic, ...]
    patterns: tuple[str, ...] = ()
    """The patterns that selected the topics, if any did. They appear in commands, and are never expanded again."""


class DeleteTopicsOperation(Operation[DeleteTopics]):
    """The operation that deletes several topics, with one request per topic."""

    name = "delete-topics"
    change = DeleteTopics
    documented_changes = (
        DocumentedChange(
            "delete several topics", "topic delete", *_SINGLE_OPERATION.documented_changes[0].permissions
        ),
    )
    done = "deleted"
    fields = (Field("topics", "Topics", metavar="TOPIC...", is_needed=True, is_many=True, is_here=True),)

    def build_change(self, values: Values) -> DeleteTopics:
        return DeleteTopics(tuple(map(DeleteTopic, values["topics"])))

    def check(self, change: DeleteTopics) -> None:
        """Raise ConfigError if there are too few topics. A pattern may match only one."""
        if len(change.topics) < (1 if change.patterns else 2):
            raise ConfigError(f"A bulk deletion requires at least 2 topics, not {len(change.topics)}.")

    def subject(self, change: DeleteTopics) -> ChangeSubject:
        return ChangeSubject.topics(*(topic.name for topic in change.topics))

    def confirmation(self, change: DeleteTopics) -> Confirmation:
        return Confirmation.phrase(counting_phrase("delete", len(change.topics), change.patterns))

    def command_args(self, change: DeleteTopics) -> tuple[str, ...]:
        if change.patterns:
            return (*_matching_args(change), "--confirm", self.confirmation(change).expected)
        names = [topic.name for topic in change.topics]
        return (
            "topic",
            "delete",
            *map(Positional, names),
            *option_args(change.topics[0]),
            *(word for name in names for word in ("--confirm", name)),
        )

    async def plan(self, context: PlanContext, change: DeleteTopics) -> PlanDraft:
        drafts = await _plan_each(context, change.topics)
        topics = tuple(draft.change for draft in drafts if isinstance(draft.change, DeleteTopic))
        impacts = [draft.impact or TopicImpact(None, None) for draft in drafts]
        sizes = [impact.size_bytes for impact in impacts]
        known = [size for size in sizes if size is not None]
        names = [topic.name for topic in topics]
        now = time.time()
        warnings = [
            (*draft.warnings, *write_warnings(impact, now))
            for draft, impact in zip(drafts, impacts, strict=True)
        ]
        internal = (
            name for name, one in zip(names, drafts, strict=True) if one.impact and one.impact.is_internal
        )
        return PlanDraft(
            replace(change, topics=topics),
            request=f"DeleteTopics: {counted(len(topics), 'topic')}, one request each",
            undo=f"Restore each topic from its backup in {topics[0].backup.path.parent}."
            if topics[0].backup
            else "Each topic's definition is saved, so you can recreate the topics. The records cannot be "
            "recovered.",
            facts=tuple(map(_plan_line, topics, impacts, strict=False)),
            warnings=tuple(merged_warnings(names, warnings)),
            impact=TopicImpact(
                sum(impact.partitions or 0 for impact in impacts),
                None,
                size_bytes=sum(known) if len(known) == len(sizes) else None,
                is_internal=any(impact.is_internal for impact in impacts),
                internal_topic=next(internal, None),
            ),
            definitions=tuple(definition for draft in drafts for definition in draft.definitions),
            refusals=tuple(refusal for draft in drafts for refusal in draft.refusals),
            preconditions=tuple(
                replace(fact, topic=name)
                for name, draft in zip(names, drafts, strict=True)
                for fact in draft.preconditions
            ),
        )

    async def refreshed(self, admin: BrokerAdmin, plan: ChangePlan) -> ChangePlan:
        return await _SINGLE_OPERATION.refreshed(admin, plan)

    def parameters(self, plan: ChangePlan, change: DeleteTopics) -> Mapping[str, object]:
        return {
            "topic_ids": {topic.name: topic_id_text(topic.topic_id) for topic in change.topics},
            "partitions": None if plan.impact is None else plan.impact.partitions,
            "size_bytes": None if plan.impact is None else plan.impact.size_bytes,
            **backup_parameters(change.topics),
            **({"match": list(change.patterns)} if change.patterns else {}),
            **({"ignore_disputed_metadata": True} if change.topics[0].ignores_dispute else {}),
        }

    def preconditions(self, change: DeleteTopics) -> Preconditions:
        for one in change.topics:
            read = partial(
                require_topic, name=one.name, topic_id=one.topic_id, allows_dispute=one.ignores_dispute
            )
            yield Precondition("topic", one.topic_id, read, topic=one.name)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: DeleteTopics) -> ChangeEvidence:
        notes = await take_planned_backups(context, change.topics)
        progress = BulkProgress(plan.subject.names, self.done, _matching_args(change))
        context.report_sent(plan, progress.interruption_message, progress.so_far)
        planned = list(zip(change.topics, plan.definitions, strict=True))
        results: dict[str, ChangeEvidence | AdapterError] = {}
        for start in range(0, len(planned), TOPICS_PER_BATCH):
            batch = planned[start : start + TOPICS_PER_BATCH]
            results |= await gather_deletions(
                {topic.name: _delete(context, topic, definition, progress) for topic, definition in batch}
            )
            # On an unreachable cluster, the timeouts of thousands of checks would add up.
            if progress.sent.isdisjoint(topic.name for topic, _ in batch):
                break
        noun = plural(len(planned), "topic")
        evidence = combine_deletions(
            results, noun, pending=OutcomeState.QUEUED, skipped=len(planned) - len(results)
        )
        is_unfinished = evidence.is_unknown or not evidence.is_complete
        advice = (progress.advice(),) if change.patterns and is_unfinished else ()
        return replace(evidence, notes=(*evidence.notes, *notes, *advice))


async def _plan_each(context: PlanContext, topics: Sequence[DeleteTopic]) -> list[PlanDraft]:
    with sharing_group_scans(len(topics)):
        plans = (_SINGLE_OPERATION.plan(context, topic) for topic in topics)
        return await gather_in_batches(plans, TOPICS_PLANNED_AT_ONCE)


async def _delete(
    context: ApplyContext, topic: DeleteTopic, definition: TopicDefinition, progress: BulkProgress
) -> ChangeEvidence:
    try:
        evidence = await send_deletion(context, topic, definition, queue=progress)
    except AdapterError:
        progress.sent.discard(topic.name)
        raise
    if evidence.is_confirmed:
        progress.done.add(topic.name)
    return evidence


def _matching_args(change: DeleteTopics) -> tuple[str, ...]:
    """Return the command that deletes whatever matches the patterns, unconfirmed, or () without patterns."""
    return change.patterns and (
        "topic",
        "delete",
        *match_args(change.patterns),
        *option_args(change.topics[0]),
    )


def write_warnings(impact: TopicImpact, now: float) -> Iterator[str]:
    """Yield a warning unless the topic is known to be empty, or to have had no writes for a day."""
    if impact.is_empty:
        return
    if impact.is_written:
        yield "Records were written within the last few minutes."
    elif impact.last_write_ms is None:
        yield "The time of the last write is unknown, so producers may still be active."
    elif (age_s := now - impact.last_write_ms / 1000) < -_MAX_CLOCK_SKEW_S:
        yield "A future timestamp hides the time of the last write, so producers may still be active."
    elif period := next((name for name, seconds in _RECENT_PERIODS_S if age_s < seconds), None):
        yield f"Records were written within the last {period}."


def _plan_line(topic: DeleteTopic, impact: TopicImpact) -> str:
    """Return a line with the topic's partition count, size, number of offsets and backup file."""
    size = "size unknown" if impact.size_bytes is None else format_size(impact.size_bytes, is_short=True)
    offsets = "offsets unknown" if impact.offsets is None else counted(impact.offsets, "offset")
    records = "no records" if impact.is_empty else offsets
    backup = "" if topic.backup is None else f"   backup {topic.backup.path}"
    return f"{topic.name}   {counted(impact.partitions or 0, 'partition')}   {size}   {records}{backup}"
