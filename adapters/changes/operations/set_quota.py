"""Sets and removes individual quotas of a user, client ID or IP address."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.acls.model import Quota
from ktui.adapters.acls.quota_limits import BY_KEY, limits_text, quota_display_name
from ktui.adapters.acls.quota_precedence import ADDRESS, USER, Entity, is_default_entity, overriding_quotas
from ktui.adapters.changes.change import YES, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.harms import HARM_CONFIRM_OPTION, Harm, HarmCheck, HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import PlanDraft
from ktui.adapters.changes.quotas.kafka_command import kafka_quota_command
from ktui.adapters.changes.quotas.quota_fields import (
    ENTITY_FIELDS,
    QUOTA_FIELDS,
    MeantRate,
    entity_from_values,
    format_exact_quota,
    is_doubtful_rate,
    limits_from_values,
    quota_entity_args,
    quota_limit_args,
    restoring_args,
)
from ktui.adapters.changes.quotas.quota_operation import (
    Limits,
    QuotaChange,
    QuotaOperation,
    describe_quota_scope,
    fallback_quota_warnings,
    fetch_all_quotas,
    format_quota_list,
    limits_for_entity,
    per_broker_notes,
    quota_diff_lines,
)
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError, NothingToDoError
from ktui.adapters.common.parsing.fields import Values
from ktui.frozen import frozen

_PRINCIPAL_PREFIX: Final = "User:"


@frozen
class SetQuota(QuotaChange):
    """A request to set or remove some quotas of an entity. Its other quotas are unchanged."""


class SetQuotaOperation(QuotaOperation[SetQuota]):
    """The operation that sets client quotas with AlterClientQuotas."""

    name = "set-quota"
    change = SetQuota
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "set quotas", "quota set", PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER)
        ),
    )
    fields = (*ENTITY_FIELDS, *QUOTA_FIELDS)
    done = "changed"
    did = "Set"
    confirm_option = HARM_CONFIRM_OPTION

    def build_change(self, values: Values) -> SetQuota:
        return SetQuota(entity_from_values(values), limits_from_values(values))

    def check(self, change: SetQuota) -> None:
        """Raise ConfigError if the entity is invalid, no quota is given or a quota does not apply to the entity."""
        super().check(change)
        if not change.limits:
            raise ConfigError("Specify at least one quota to set.")
        is_address = ADDRESS in change.entity
        for key in change.limits:
            if key in BY_KEY and BY_KEY[key].is_per_ip is not is_address:
                entity_kind = "IP addresses" if is_address else "users or clients"
                raise ConfigError(f"The {quota_display_name(key)} quota does not apply to {entity_kind}.")

    def command_args(self, change: SetQuota) -> tuple[str, ...]:
        return ("quota", "set", *quota_entity_args(change.entity), *quota_limit_args(change.limits))

    def kafka_command_args(self, change: SetQuota) -> tuple[str, ...]:
        return kafka_quota_command(change.entity, change.limits)

    def describe_limits(self, change: SetQuota) -> str:
        return limits_text(change.limits)

    async def limits(self, admin: BrokerAdmin, change: SetQuota) -> Limits:
        """Return the requested quota values."""
        return change.limits

    async def plan(self, context: PlanContext, change: SetQuota) -> PlanDraft:
        quotas = await fetch_all_quotas(context.admin)
        before = limits_for_entity(quotas, change.entity)
        new = {key: value for key, value in change.limits.items() if before.get(key) != value}
        if not new:
            raise NothingToDoError(f"{self.not_done_text(change)}: it already has these quotas.")
        planned = replace(change, limits=new, before=before)
        undo = ("quota", "set", *quota_entity_args(change.entity), *restoring_args(before, new))
        scope = describe_quota_scope(change.entity)
        is_default = is_default_entity(change.entity)
        return PlanDraft(
            planned,
            request=f"AlterClientQuotas: {self.subject(change).text}",
            undo=format_ktui_command(undo, context.target),
            facts=(
                *quota_diff_lines(before, new),
                *(() if is_default else (scope,)),
                *per_broker_notes(new, len(context.identity.brokers)),
            ),
            warnings=(*((scope,) if is_default else ()), *_plan_warnings(change.entity, before, new, quotas)),
            harm_checks=(HarmCheck.settled(tuple(_unit_harms(self.subject(change).names[0], before, new))),),
        )


def _unit_harms(entity: str, before: Mapping[str, float], new: Limits) -> Iterator[Harm]:
    """Yield a harm for each byte rate that is lowered to a bare number which hardly lets a record through."""
    for key, value in new.items():
        is_lowered = value is not None and value < before.get(key, inf)
        if is_lowered and is_doubtful_rate(key, value) and not isinstance(value, MeantRate):
            number = format_exact_quota(value)
            text = (
                f"A {quota_display_name(key)} of {number} bytes per second all but stops the clients of {entity}. "
                f"Write the unit that you mean, such as {number}M or {number}B."
            )
            yield Harm(HarmKind.CUT_OFF_CLIENTS, text, f"{entity} {key}")


def _plan_warnings(
    entity: Entity, before: Mapping[str, float], new: Limits, quotas: Sequence[Quota]
) -> Iterator[str]:
    """Warn about a mistaken name, more specific quotas, immediate throttling and the fallback for removed quotas."""
    user = entity.get(USER) or ""
    if user.startswith(_PRINCIPAL_PREFIX):
        yield f"{user} will not match any user: quotas use user names without the {_PRINCIPAL_PREFIX} prefix."
    for kind, name in entity.items():
        if name == "<default>":  # This is how Kafka's tools print the default entity.
            option = quota_entity_args({kind: None})[0]
            yield f"This quota applies only to the {kind} named <default>. For the default quota, use {option}."
    for key, value in new.items():
        others = [] if value is None else list(overriding_quotas(entity, key, quotas))
        if others:
            yield f"A more specific {quota_display_name(key)} quota takes precedence: {format_quota_list(key, others)}."
    if any(value is not None and value < before.get(key, value + 1) for key, value in new.items()):
        yield "Clients that exceed the new quota will be throttled immediately."
    yield from fallback_quota_warnings(entity, new, quotas)
