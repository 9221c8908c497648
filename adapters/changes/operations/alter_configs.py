"""Applies the same config change to several topics, with one request per batch, and reports the outcome for each."""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    Confirmation,
    DocumentedChange,
)
from ktui.adapters.changes.elections.config_effects import IGNORE_ELR
from ktui.adapters.changes.evidence import ChangeEvidence, with_message
from ktui.adapters.changes.harms import HARM_CONFIRM_OPTION
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, ChangeFollower, Operation, PlanContext
from ktui.adapters.changes.operations.alter_config import (
    UNDO_CAUTION,
    AlterConfig,
    AlterConfigOperation,
    alter_config_error,
    config_command_args,
    config_proof,
    config_steps,
    describe_applied_config_change,
    describe_config_change,
    plan_with_undo,
)
from ktui.adapters.changes.plan import ChangePlan, PlanDraft, TopicImpact
from ktui.adapters.changes.preconditions import Preconditions
from ktui.adapters.changes.shell import format_ktui_command, with_confirmation
from ktui.adapters.changes.topic_spec import parse_configs
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH, counting_phrase, match_args, merged_warnings
from ktui.adapters.changes.topics.bulk_progress import BulkProgress
from ktui.adapters.changes.topics.configs import SETTING_FIELDS, ConfigOwner, config_owners_from_field
from ktui.adapters.changes.user_sources import sharing_group_scans
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.alter_configs import alter_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.common.concurrency import gather_in_batches
from ktui.adapters.common.errors import AdapterError, ConfigError, RequestError
from ktui.adapters.common.formats import counted, plural
from ktui.adapters.common.parsing.fields import Values
from ktui.frozen import frozen

_SINGLE_OPERATION = AlterConfigOperation()


@frozen
class AlterConfigs(Change):
    """A request to apply the same config change to several topics.

    `topics` holds one change per topic, in the order in which they are reported.
    """

    topics: tuple[AlterConfig, ...]
    patterns: tuple[str, ...] = ()
    """The patterns that selected the topics, if any did. They appear in commands, and are never expanded again."""


def build_config_change(
    owners: Sequence[ConfigOwner],
    sets: Mapping[str, str],
    deletes: tuple[str, ...] = (),
    *,
    ignores_elr: bool = False,
) -> AlterConfig | AlterConfigs:
    """Return an `AlterConfig` for a single resource, or an `AlterConfigs` for several topics."""
    changes = tuple(AlterConfig(owner, sets, deletes, ignores_elr=ignores_elr) for owner in owners)
    return changes[0] if len(changes) == 1 else AlterConfigs(changes)


class AlterConfigsOperation(Operation[AlterConfigs]):
    """The operation that changes the configs of several topics."""

    name = "alter-configs"
    change = AlterConfigs
    documented_changes = (
        DocumentedChange(
            "change configs of several topics",
            "config set, config delete",
            *_SINGLE_OPERATION.documented_changes[0].permissions,
        ),
    )
    done = "changed"
    fields = (*SETTING_FIELDS, IGNORE_ELR)
    supports_validation = True
    confirm_option = HARM_CONFIRM_OPTION

    def build_change(self, values: Values) -> AlterConfig | AlterConfigs:  # type: ignore[override]
        """Build the change from field values. A single resource gives an `AlterConfig`."""
        return build_config_change(
            config_owners_from_field(*values["whose"]),
            parse_configs(values["sets"]),
            values["deletes"],
            ignores_elr=bool(values.get(IGNORE_ELR.name)),
        )

    def check(self, change: AlterConfigs) -> None:
        """Raise ConfigError unless one valid change applies to several topics. A pattern may match only one."""
        if len(change.topics) < (1 if change.patterns else 2):
            raise ConfigError(f"A bulk change requires at least 2 topics, not {len(change.topics)}.")
        first = change.topics[0]
        for topic in change.topics:
            _SINGLE_OPERATION.check(topic)
            if topic.owner.kind is not ConfigResourceType.TOPIC or config_steps(topic) != config_steps(first):
                raise ConfigError("A bulk change must apply only to topics, with the same configs for each.")

    def subject(self, change: AlterConfigs) -> ChangeSubject:
        return ChangeSubject.topics(*_topic_names(change.topics))

    def confirmation(self, change: AlterConfigs) -> Confirmation:
        """Require the count if the user has not named each topic, or cannot be expected to read the list."""
        count = len(change.topics)
        if change.patterns or count > TOPICS_PER_BATCH:
            return Confirmation.phrase(counting_phrase("change", count, change.patterns))
        return YES

    def command_args(self, change: AlterConfigs) -> tuple[str, ...]:
        words = _matching_args(change) or _command_args(change.topics, change.topics[0])
        confirmation = self.confirmation(change)
        return with_confirmation(words, confirmation.expected) if confirmation.is_typed else words

    async def plan(self, context: PlanContext, change: AlterConfigs) -> PlanDraft:
        with sharing_group_scans(len(change.topics)):
            plans = (plan_with_undo(context, topic) for topic in change.topics)
            planned = await gather_in_batches(plans, TOPICS_PER_BATCH)
        drafts = [draft for draft, _ in planned]
        topics = tuple(draft.change for draft in drafts if isinstance(draft.change, AlterConfig))
        names = _topic_names(topics)
        by_name = list(zip(names, drafts, strict=True))
        caution = UNDO_CAUTION if any(topic.has_risky_undo for topic in topics) else ""
        internal = (name for name, one in by_name if one.impact and one.impact.is_internal)
        return PlanDraft(
            replace(change, topics=topics),
            request=f"IncrementalAlterConfigs: {counted(len(topics), 'topic')}, {describe_config_change(topics[0])}",
            undo=caution
            + "; ".join(_undo_commands(topics, [inverse for _, inverse in planned], context.target)),
            facts=tuple(f"{name}   {fact}" for name, draft in by_name for fact in draft.facts),
            warnings=tuple(merged_warnings(names, [draft.warnings for draft in drafts])),
            refusals=tuple(refusal for draft in drafts for refusal in draft.refusals),
            is_checked=True,
            harm_checks=tuple(
                replace(check, topic=name) for name, draft in by_name for check in draft.harm_checks
            ),
            preconditions=tuple(
                replace(fact, topic=name) for name, draft in by_name for fact in draft.preconditions
            ),
            impact=TopicImpact(
                sum(draft.impact.partitions or 0 for draft in drafts if draft.impact is not None),
                None,
                is_internal=any(draft.impact is not None and draft.impact.is_internal for draft in drafts),
                internal_topic=next(internal, None),
            ),
        )

    def parameters(self, plan: ChangePlan, change: AlterConfigs) -> Mapping[str, object]:
        """Return the set and deleted configs for the audit log, with secrets hidden."""
        old = {topic.owner.name: topic.old_values for topic in change.topics}
        match = {"match": list(change.patterns)} if change.patterns else {}
        return {**_SINGLE_OPERATION.parameters(plan, change.topics[0]), "old": old, **match}

    def changes_nothing(self, change: AlterConfigs) -> bool:
        return all(map(_SINGLE_OPERATION.changes_nothing, change.topics))

    def preconditions(self, change: AlterConfigs) -> Preconditions:
        return (fact for topic in change.topics for fact in _SINGLE_OPERATION.preconditions(topic))

    async def validate(self, admin: BrokerAdmin, change: AlterConfigs, timeout_s: float) -> ChangeResult:
        """Send the requests in validate-only mode. Raises RequestError if any topic is rejected."""
        for batch in _batches(change):
            results = await _send_request(admin, batch, timeout_s, validate_only=True)
            for error in _errors_by_topic(batch, results).values():
                raise error
        return results[0]

    def on_accepted(self, follower: ChangeFollower, change: AlterConfigs) -> None:
        follower.on_configs_changed(affects_all_topics=False)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: AlterConfigs) -> ChangeEvidence:
        """Send one batch after another, and stop at the first that fails or cannot be verified."""
        progress = BulkProgress(plan.subject.names, self.done, _matching_args(change))
        batches = _batches(change)
        lost = None
        errors = list[AdapterError]()
        for batch in batches:
            try:
                # The other batches' checks and requests have outdated this batch's checks.
                if len(batches) > 1 and context.recheck_topics is not None:
                    await context.recheck_topics(*_topic_names(batch.topics))
                context.report_sent(plan, progress.interruption_message, progress.so_far)
                lost, errors = await _apply_batch(context, batch, progress)
            except AdapterError as error:
                if not progress.sent:
                    raise
                # A refusal ends with "Nothing was changed", which is true only of this batch.
                errors = [with_message(error, f"The next batch was not applied: {error}")]
            if errors or progress.sent != progress.done:
                break
        if not progress.sent:
            others = " The other topics were not changed either." if len(change.topics) > 1 else ""
            raise with_message(errors[0], f"{errors[0]}{others}")
        return _build_evidence(change, progress, lost, errors)


def _batches(change: AlterConfigs) -> list[AlterConfigs]:
    starts = range(0, len(change.topics), TOPICS_PER_BATCH)
    return [AlterConfigs(change.topics[start : start + TOPICS_PER_BATCH]) for start in starts]


async def _apply_batch(
    context: ApplyContext, batch: AlterConfigs, progress: BulkProgress
) -> tuple[str | None, list[AdapterError]]:
    """Send one request and verify it. Return why the response was lost, if it was, and the topics' errors."""
    names = _topic_names(batch.topics)
    progress.sent.update(names)
    try:
        results, lost = await context.await_response(
            _send_request(context.admin, batch, context.timeout_s, validate_only=False)
        )
    except AdapterError:
        progress.sent.difference_update(names)
        raise
    errors = _errors_by_topic(batch, results or ())
    progress.sent.difference_update(errors)
    accepted = [topic for topic in batch.topics if topic.owner.name not in errors]
    if accepted and lost is None:
        context.report_waiting("Change accepted. Waiting for the brokers to report it.")

    async def verify(topic: AlterConfig) -> None:
        if await context.wait_for_proof(config_proof(context.admin, topic, is_taken=lost is None)):
            progress.done.add(topic.owner.name)

    await asyncio.gather(*map(verify, accepted))
    return lost, [*errors.values()]


def _build_evidence(
    change: AlterConfigs, progress: BulkProgress, lost: str | None, errors: Sequence[AdapterError]
) -> ChangeEvidence:
    names = _topic_names(change.topics)
    unverified = ", ".join(name for name in names if name in progress.sent and name not in progress.done)
    confirmed = [topic for topic in change.topics if topic.owner.name in progress.done]
    settled = sum(map(_SINGLE_OPERATION.changes_nothing, confirmed))
    done = len(confirmed) - settled
    count = len(names)
    text = (
        f"Changed {count if done == count else f'{done} of {count}'} {plural(count, 'topic')}: "
        f"{describe_applied_config_change(change.topics[0])}."
    )
    text += f" {settled} already had these values." if settled else ""
    others = (text,) if done and unverified else ()  # "Changed 0" would say that none was.
    is_complete = len(progress.sent) == count
    states = progress.messages() if not is_complete and (change.patterns or count > TOPICS_PER_BATCH) else ()
    return ChangeEvidence(
        lost,
        not unverified,
        done=text,
        unknown=f"The outcome for {unverified} is unknown: the new values could not be read back.",
        unconfirmed=f"The change to {unverified} was accepted, but the brokers do not report it yet.",
        is_complete=is_complete,
        notes=(*others, *map(str, errors), *states),
    )


def _matching_args(change: AlterConfigs) -> tuple[str, ...]:
    """Return the command that changes whatever matches the patterns, unconfirmed, or () without patterns."""
    return change.patterns and config_command_args(match_args(change.patterns), change.topics[0])


async def _send_request(
    admin: BrokerAdmin, change: AlterConfigs, timeout_s: float, *, validate_only: bool
) -> Sequence[ChangeResult]:
    """Send IncrementalAlterConfigs to the controller and return the results in topic order."""
    resources = {(topic.owner.kind, topic.owner.name): config_steps(topic) for topic in change.topics}

    async def send(link: Link) -> Sequence[ChangeResult]:
        response = await alter_configs(link, resources, validate_only=validate_only)
        return [response[resource] for resource in resources]

    return await admin.client.on_controller(send, timeout_s)


def _errors_by_topic(change: AlterConfigs, results: Sequence[ChangeResult]) -> dict[str, RequestError]:
    """Return a RequestError for each topic whose change was rejected."""
    return {
        topic.owner.name: alter_config_error(topic, result)
        for topic, result in zip(change.topics, results, strict=False)
        if result.code
    }


def _undo_commands(
    topics: Sequence[AlterConfig], inverses: Sequence[AlterConfig | None], target: ConnectionConfig
) -> Iterator[str]:
    """Yield one undo command for each set of topics that had the same previous values."""
    topics_by_steps: dict[str, list[AlterConfig]] = {}
    for topic, inverse in zip(topics, inverses, strict=True):
        topics_by_steps.setdefault("" if inverse is None else str(config_steps(inverse)), []).append(
            inverse or topic
        )
    for steps, group in topics_by_steps.items():
        if steps:
            yield format_ktui_command(_command_args(group, group[0]), target)
        else:
            yield f"unknown for {', '.join(_topic_names(group))}, because the current configs cannot be read"


def _command_args(topics: Sequence[AlterConfig], change: AlterConfig) -> tuple[str, ...]:
    """Return the `config set` or `config delete` command line that applies `change` to all the topics."""
    return config_command_args([word for topic in topics for word in topic.owner.option_args], change)


def _topic_names(topics: Sequence[AlterConfig]) -> tuple[str, ...]:
    return tuple(topic.owner.name for topic in topics)
