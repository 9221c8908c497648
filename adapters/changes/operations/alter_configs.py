"""Applies the same config change to several topics in one request, and reports the outcome for each."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping, Sequence

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    DocumentedChange,
)
from ktui.adapters.changes.elections.config_effects import IGNORE_ELR
from ktui.adapters.changes.evidence import ChangeEvidence, with_message
from ktui.adapters.changes.harms import HARM_CONFIRM_OPTION
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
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
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.changes.topic_spec import parse_configs
from ktui.adapters.changes.topics.bulk import MAX_BULK_TOPICS, merged_warnings
from ktui.adapters.changes.topics.configs import SETTING_FIELDS, ConfigOwner, config_owners_from_field
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.alter_configs import alter_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.parsing.fields import Values
from ktui.frozen import frozen

_SINGLE_OPERATION = AlterConfigOperation()


@frozen
class AlterConfigs(Change):
    """A request to apply the same config change to several topics.

    `topics` holds one change per topic, in the order in which they are reported.
    """

    topics: tuple[AlterConfig, ...]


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
    """The operation that changes the configs of several topics in one request."""

    name = "alter-configs"
    change = AlterConfigs
    documented_changes = (
        DocumentedChange(
            "change configs of several topics",
            "config set, config delete",
            *_SINGLE_OPERATION.documented_changes[0].rights,
        ),
    )
    done = "changed"
    fields = (*SETTING_FIELDS, IGNORE_ELR)
    supports_validation = True
    confirm_option = HARM_CONFIRM_OPTION
    _confirmation = YES

    def build_change(self, values: Values) -> AlterConfig | AlterConfigs:  # type: ignore[override]
        """Build the change from field values. A single resource gives an `AlterConfig`."""
        return build_config_change(
            config_owners_from_field(*values["whose"]),
            parse_configs(values["sets"]),
            values["deletes"],
            ignores_elr=bool(values.get(IGNORE_ELR.name)),
        )

    def check(self, change: AlterConfigs) -> None:
        """Raise ConfigError unless one valid change applies to an allowed number of topics."""
        if not 2 <= len(change.topics) <= MAX_BULK_TOPICS:
            raise ConfigError(
                f"A bulk change requires 2 to {MAX_BULK_TOPICS} topics, not {len(change.topics)}."
            )
        first = change.topics[0]
        for topic in change.topics:
            _SINGLE_OPERATION.check(topic)
            if topic.owner.kind is not ConfigResourceType.TOPIC or config_steps(topic) != config_steps(first):
                raise ConfigError("A bulk change must apply only to topics, with the same configs for each.")

    def subject(self, change: AlterConfigs) -> ChangeSubject:
        return ChangeSubject.topics(*_topic_names(change.topics))

    def command_args(self, change: AlterConfigs) -> tuple[str, ...]:
        return _command_args(change.topics, change.topics[0])

    async def plan(self, context: PlanContext, change: AlterConfigs) -> PlanDraft:
        planned = await asyncio.gather(*(plan_with_undo(context, topic) for topic in change.topics))
        drafts = [draft for draft, _ in planned]
        topics = tuple(draft.change for draft in drafts if isinstance(draft.change, AlterConfig))
        names = _topic_names(topics)
        caution = UNDO_CAUTION if any(topic.has_risky_undo for topic in topics) else ""
        internal = (
            name for name, one in zip(names, drafts, strict=True) if one.impact and one.impact.is_internal
        )
        return PlanDraft(
            AlterConfigs(topics),
            request=f"IncrementalAlterConfigs: {len(topics)} topics, {describe_config_change(topics[0])}",
            undo=caution
            + "; ".join(_undo_commands(topics, [inverse for _, inverse in planned], context.target)),
            facts=tuple(
                f"{name}   {fact}" for name, draft in zip(names, drafts, strict=True) for fact in draft.facts
            ),
            warnings=tuple(merged_warnings(names, [draft.warnings for draft in drafts])),
            refusals=tuple(refusal for draft in drafts for refusal in draft.refusals),
            is_checked=True,
            harm_checks=tuple(check for draft in drafts for check in draft.harm_checks),
            preconditions=tuple(fact for draft in drafts for fact in draft.preconditions),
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
        return {**_SINGLE_OPERATION.parameters(plan, change.topics[0]), "old": old}

    def changes_nothing(self, change: AlterConfigs) -> bool:
        return all(map(_SINGLE_OPERATION.changes_nothing, change.topics))

    def preconditions(self, change: AlterConfigs) -> Preconditions:
        return (fact for topic in change.topics for fact in _SINGLE_OPERATION.preconditions(topic))

    async def validate(self, admin: AdminClient, change: AlterConfigs, timeout_s: float) -> ChangeResult:
        """Send the request in validate-only mode. Raises RequestError if any topic is rejected."""
        results = await _send_request(admin, change, timeout_s, validate_only=True)
        errors = _errors_by_topic(change, results)
        if errors:
            raise next(iter(errors.values()))
        return results[0]

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: AlterConfigs) -> ChangeEvidence:
        context.report_sent(plan)
        results, lost = await context.await_response(
            _send_request(context.admin, change, context.timeout_s, validate_only=False)
        )
        errors = _errors_by_topic(change, results or ())
        accepted = [topic for topic in change.topics if topic.owner.name not in errors]
        if not accepted:
            first = next(iter(errors.values()))
            raise with_message(first, f"{first} The other topics were not changed either.")
        if lost is None:
            context.report_waiting("Change accepted. Waiting for the brokers to report it.")
        proofs = (config_proof(context.admin, topic, is_taken=lost is None) for topic in accepted)
        verified = await asyncio.gather(*map(context.wait_for_proof, proofs))
        unverified = ", ".join(
            topic.owner.name for topic, is_verified in zip(accepted, verified, strict=True) if not is_verified
        )
        confirmed = [topic for topic, is_verified in zip(accepted, verified, strict=True) if is_verified]
        settled = sum(map(_SINGLE_OPERATION.changes_nothing, confirmed))
        done, count = len(confirmed) - settled, len(change.topics)
        text = (
            f"Changed {count if done == count else f'{done} of {count}'} topics: "
            f"{describe_applied_config_change(change.topics[0])}."
        )
        text += f" {settled} already had these values." if settled else ""
        others = (text,) if done and unverified else ()  # "Changed 0" would say that none was.
        return ChangeEvidence(
            lost,
            not unverified,
            done=text,
            unknown=f"The outcome for {unverified} is unknown: the new values could not be read back.",
            unconfirmed=f"The change to {unverified} was accepted, but the brokers do not report it yet.",
            is_complete=not errors,
            notes=(*others, *map(str, errors.values())),
        )


async def _send_request(
    admin: AdminClient, change: AlterConfigs, timeout_s: float, *, validate_only: bool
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
