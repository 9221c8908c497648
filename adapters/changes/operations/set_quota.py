"""Sets and removes individual quotas of a user, client ID or IP address."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.acls.model import Quota
from ktui.adapters.acls.quota_limits import BY_KEY, limits_text, name_of
from ktui.adapters.acls.quota_order import ADDRESS, USER, Entity, closer, is_for_others
from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import YES, Confirmation, DocumentedChange, Grant, SubjectKind
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import Draft
from ktui.adapters.changes.quotas.kafka_words import kafka_quota_words
from ktui.adapters.changes.quotas.quota_fields import (
    TO_SET,
    WHOSE,
    entity_of,
    entity_words,
    limit_words,
    limits_of,
)
from ktui.adapters.changes.quotas.quota_operation import (
    Limits,
    QuotaChange,
    QuotaOperation,
    difference,
    limits_now,
    quotas_now,
    quotas_text,
    reach_text,
    share_text,
    what_holds_then,
)
from ktui.adapters.changes.shell import ktui_line
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError, NothingToDo
from ktui.adapters.typed.fields import Values
from ktui.frozen import frozen

_PRINCIPAL_PREFIX: Final = "User:"


@frozen
class SetQuota(QuotaChange):
    """A request to set or remove some quotas of an entity. Its other quotas are unchanged."""


class SetQuotaOperation(QuotaOperation[SetQuota]):
    """The operation that sets client quotas with AlterClientQuotas."""

    name = "set-quota"
    change = SetQuota
    uses = (
        DocumentedChange("set quotas", "quota set", Grant(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER)),
    )
    fields = (*WHOSE, *TO_SET)
    done = "changed"
    did = "Set"

    def build_change(self, values: Values) -> SetQuota:
        return SetQuota(entity_of(values), limits_of(values))

    def check(self, change: SetQuota) -> None:
        """Raise ConfigError if the entity is invalid, no quota is given or a quota does not apply to the entity."""
        super().check(change)
        if not change.limits:
            raise ConfigError("Specify at least one quota to set.")
        is_address = ADDRESS in change.entity
        for key in change.limits:
            if key in BY_KEY and BY_KEY[key].is_of_addresses is not is_address:
                entity_kind = "IP addresses" if is_address else "users or clients"
                raise ConfigError(f"The {name_of(key)} quota does not apply to {entity_kind}.")

    def confirmation(self, change: SetQuota) -> Confirmation:
        return YES

    def command_args(self, change: SetQuota) -> tuple[str, ...]:
        return ("quota", "set", *entity_words(change.entity), *limit_words(change.limits))

    def kafka_command_args(self, change: SetQuota) -> tuple[str, ...]:
        return kafka_quota_words(change.entity, change.limits)

    def describe_limits(self, change: SetQuota) -> str:
        return limits_text(change.limits)

    async def limits(self, admin: AdminClient, change: SetQuota) -> Limits:
        """Return the requested quota values."""
        return change.limits

    async def plan(self, context: PlanContext, change: SetQuota) -> Draft:
        quotas = await quotas_now(context.admin)
        before = limits_now(quotas, change.entity)
        new = {key: value for key, value in change.limits.items() if before.get(key) != value}
        if not new:
            raise NothingToDo(f"{self.not_done_text(change)}: it already has these quotas.")
        planned = replace(change, limits=new, before=before)
        inverse = replace(change, limits={key: before.get(key) for key in new})
        scope = reach_text(change.entity)
        is_default = is_for_others(change.entity)
        return Draft(
            planned,
            request=f"AlterClientQuotas: {self.subject(change).text}",
            undo=ktui_line(self.command_args(inverse), context.target),
            facts=(
                *difference(before, new),
                *(() if is_default else (scope,)),
                *share_text(new, len(context.identity.brokers)),
            ),
            warnings=(*((scope,) if is_default else ()), *_plan_warnings(change.entity, before, new, quotas)),
        )


def _plan_warnings(
    entity: Entity, before: Mapping[str, float], new: Limits, quotas: Sequence[Quota]
) -> Iterator[str]:
    """Warn about a `User:` prefix, more specific quotas, immediate throttling and the fallback for removed quotas."""
    user = entity.get(USER) or ""
    if user.startswith(_PRINCIPAL_PREFIX):
        yield f"{user} will not match any user: quotas use user names without the {_PRINCIPAL_PREFIX} prefix."
    for key, value in new.items():
        others = [] if value is None else list(closer(entity, key, quotas))
        if others:
            yield f"A more specific {name_of(key)} quota takes precedence: {quotas_text(key, others)}."
    if any(value is not None and value < before.get(key, value + 1) for key, value in new.items()):
        yield "Clients that exceed the new quota will be throttled immediately."
    yield from what_holds_then(entity, new, quotas)
