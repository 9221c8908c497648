"""Applies the same config change to several topics in one request, and reports the outcome for each."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping, Sequence

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import (
    YES,
    Change,
    Confirmation,
    DocumentedChange,
    Grant,
    Subject,
    SubjectKind,
)
from ktui.adapters.changes.endings import Evidence, with_sentence
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.operations.alter_config import (
    AlterConfig,
    AlterConfigOperation,
    config_words,
    done_text,
    draft_and_way_back,
    proof_of,
    refusal_of,
    steps_of,
    what_text,
)
from ktui.adapters.changes.plan import Draft, Impact, Plan
from ktui.adapters.changes.shell import ktui_line
from ktui.adapters.changes.spec import parse_configs
from ktui.adapters.changes.topics.configs import SETTING_FIELDS, ConfigOwner, owners_of
from ktui.adapters.changes.topics.several import MOST, merged_warnings
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.alter_configs import alter_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ResourceType
from ktui.adapters.common.errors import ConfigError, RequestError
from ktui.adapters.typed.fields import Values
from ktui.frozen import frozen

_ONE = AlterConfigOperation()


@frozen
class AlterConfigs(Change):
    """A request to apply the same config change to several topics.

    `topics` holds one change per topic, in the order in which they are reported.
    """

    topics: tuple[AlterConfig, ...]


def alter_configs_of(
    owners: Sequence[ConfigOwner], sets: Mapping[str, str], deletes: tuple[str, ...] = ()
) -> AlterConfig | AlterConfigs:
    """Return an `AlterConfig` for a single topic or broker, or an `AlterConfigs` for several topics."""
    each = tuple(AlterConfig(owner, sets, deletes) for owner in owners)
    return each[0] if len(each) == 1 else AlterConfigs(each)


class AlterConfigsOperation(Operation[AlterConfigs]):
    """The operation that changes the configs of several topics in one request."""

    name = "alter-configs"
    change = AlterConfigs
    uses = (
        DocumentedChange(
            "change configs of several topics",
            "config set, config delete",
            Grant(AclOperation.ALTER_CONFIGS, SubjectKind.TOPIC),
            Grant(AclOperation.DESCRIBE, SubjectKind.TOPIC),
        ),
    )
    done = "changed"
    fields = SETTING_FIELDS
    can_be_tried = True

    def asked(self, values: Values) -> AlterConfig | AlterConfigs:  # type: ignore[override]
        """Build the change from field values. A single topic or broker gives an `AlterConfig`."""
        return alter_configs_of(owners_of(*values["whose"]), parse_configs(values["sets"]), values["deletes"])

    def check(self, change: AlterConfigs) -> None:
        if not 2 <= len(change.topics) <= MOST:
            raise ConfigError(f"A bulk change requires 2 to {MOST} topics, not {len(change.topics)}.")
        first = change.topics[0]
        for one in change.topics:
            _ONE.check(one)
            if one.owner.kind is not ResourceType.TOPIC or steps_of(one) != steps_of(first):
                raise ConfigError("A bulk change can only apply the same configs to several topics.")

    def subject(self, change: AlterConfigs) -> Subject:
        return Subject.topics(*_names(change.topics))

    def confirmation(self, change: AlterConfigs) -> Confirmation:
        return YES

    def words(self, change: AlterConfigs) -> tuple[str, ...]:
        return _words(change.topics, change.topics[0])

    async def plan(self, context: PlanContext, change: AlterConfigs) -> Draft:
        planned = await asyncio.gather(*(draft_and_way_back(context, one) for one in change.topics))
        drafts = [draft for draft, _ in planned]
        topics = tuple(draft.change for draft in drafts if isinstance(draft.change, AlterConfig))
        names = _names(topics)
        return Draft(
            AlterConfigs(topics),
            request=f"IncrementalAlterConfigs: {len(topics)} topics, {what_text(topics[0])}",
            undo="; ".join(_undo(topics, [back for _, back in planned], context.target)),
            facts=tuple(
                f"{name}   {fact}" for name, draft in zip(names, drafts, strict=True) for fact in draft.facts
            ),
            warnings=tuple(merged_warnings(names, [draft.warnings for draft in drafts])),
            impact=Impact(
                sum(draft.impact.partitions or 0 for draft in drafts if draft.impact is not None),
                None,
                is_internal=any(draft.impact is not None and draft.impact.is_internal for draft in drafts),
            ),
        )

    def parameters(self, plan: Plan, change: AlterConfigs) -> Mapping[str, object]:
        return _ONE.parameters(plan, change.topics[0])

    async def recheck(self, admin: AdminClient, change: AlterConfigs) -> None:
        """Raise RequestError if any topic has been deleted or recreated, so that none is changed."""
        await asyncio.gather(*(_ONE.recheck(admin, one) for one in change.topics))

    async def validate(self, admin: AdminClient, change: AlterConfigs, timeout_s: float) -> ChangeResult:
        answers = await _ask(admin, change, timeout_s, validate_only=True)
        refused = _refused(change, answers)
        if refused:
            raise next(iter(refused.values()))
        return answers[0]

    async def apply(self, context: ApplyContext, plan: Plan, change: AlterConfigs) -> Evidence:
        context.sent(plan)
        answers, lost = await context.told(
            _ask(context.admin, change, context.timeout_s, validate_only=False)
        )
        refused = _refused(change, answers or ())
        taken = [one for one in change.topics if one.owner.name not in refused]
        if not taken:
            first = next(iter(refused.values()))
            raise with_sentence(first, f"{first} The other topics were not changed either.")
        if lost is None:
            context.waiting("Change accepted. Waiting for the brokers to report it.")
        proofs = (proof_of(context.admin, one, is_taken=lost is None) for one in taken)
        seen = await asyncio.gather(*map(context.sees, proofs))
        unseen = ", ".join(one.owner.name for one, is_seen in zip(taken, seen, strict=True) if not is_seen)
        done, count = sum(seen), len(change.topics)
        text = f"Changed {count if done == count else f'{done} of {count}'} topics: {done_text(change.topics[0])}."
        others = (text,) if done and unseen else ()  # "Changed 0" would say that none was.
        return Evidence(
            lost,
            not unseen,
            done=text,
            unknown=f"The outcome for {unseen} is unknown: the new values could not be read back.",
            unseen=f"The change to {unseen} was accepted, but the brokers do not report it yet.",
            is_whole=not refused,
            notes=(*others, *map(str, refused.values())),
        )


async def _ask(
    admin: AdminClient, change: AlterConfigs, timeout_s: float, *, validate_only: bool
) -> Sequence[ChangeResult]:
    """Send IncrementalAlterConfigs to the controller and return the results in topic order."""
    resources = {(one.owner.kind, one.owner.name): steps_of(one) for one in change.topics}

    async def send(link: Link) -> Sequence[ChangeResult]:
        told = await alter_configs(link, resources, validate_only=validate_only)
        return [told[one] for one in resources]

    return await admin.client.on_controller(send, timeout_s)


def _refused(change: AlterConfigs, answers: Sequence[ChangeResult]) -> dict[str, RequestError]:
    """Return a RequestError for each topic whose change was rejected."""
    return {
        one.owner.name: refusal_of(one, answer)
        for one, answer in zip(change.topics, answers, strict=False)
        if answer.code
    }


def _undo(
    topics: Sequence[AlterConfig], ways_back: Sequence[AlterConfig | None], target: ConnectionConfig
) -> Iterator[str]:
    """Yield one undo command for each set of topics that had the same previous values."""
    alike: dict[str, list[AlterConfig]] = {}
    for topic, back in zip(topics, ways_back, strict=True):
        alike.setdefault("" if back is None else str(steps_of(back)), []).append(back or topic)
    for steps, some in alike.items():
        if steps:
            yield ktui_line(_words(some, some[0]), target)
        else:
            yield f"unknown for {', '.join(_names(some))}, because the current configs cannot be read"


def _words(topics: Sequence[AlterConfig], change: AlterConfig) -> tuple[str, ...]:
    """Return the `config set` or `config delete` command line that applies `change` to all the topics."""
    return config_words([word for topic in topics for word in topic.owner.words], change)


def _names(topics: Sequence[AlterConfig]) -> tuple[str, ...]:
    return tuple(topic.owner.name for topic in topics)
