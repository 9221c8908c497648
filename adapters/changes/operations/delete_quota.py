"""Deletes all or some of the quotas of a user, client ID or IP address."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ktui.adapters.acls.quota_limits import BY_KEY, in_order, name_of
from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import Confirmation, DocumentedChange, Grant, SubjectKind
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import Draft
from ktui.adapters.changes.quotas.kafka_words import kafka_quota_words
from ktui.adapters.changes.quotas.quota_fields import (
    WHOSE,
    entity_of,
    entity_words,
    limit_words,
    named_limit,
)
from ktui.adapters.changes.quotas.quota_operation import (
    Limits,
    QuotaChange,
    QuotaOperation,
    difference,
    limits_now,
    quotas_now,
    what_holds_then,
)
from ktui.adapters.changes.shell import ktui_line
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import RequestError
from ktui.adapters.typed.fields import Field, Values
from ktui.frozen import frozen


@frozen
class DeleteQuota(QuotaChange):
    """A request to delete the quotas of a user, client ID or IP address."""

    keys: tuple[str, ...] = ()
    """The keys of the quotas to delete. If empty, all the entity's quotas are deleted."""


class DeleteQuotaOperation(QuotaOperation[DeleteQuota]):
    """The operation that deletes client quotas with AlterClientQuotas."""

    name = "delete-quota"
    change = DeleteQuota
    uses = (
        DocumentedChange(
            "delete a quota", "quota delete", Grant(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER)
        ),
    )
    fields = (
        *WHOSE,
        Field(
            "keys",
            "Quotas",
            "Delete only this quota, e.g. producer-rate (repeatable).",
            option="--limit",
            metavar="NAME",
            read=named_limit,
            is_many=True,
        ),
    )
    typed_again = (
        "NAME",
        "Confirm without a prompt by repeating the name, or 'default' for a default quota.",
    )
    done = "changed"
    did = "Deleted"

    def build_change(self, values: Values) -> DeleteQuota:
        return DeleteQuota(entity_of(values), keys=values["keys"])

    def confirmation(self, change: DeleteQuota) -> Confirmation:
        return Confirmation.name(" ".join(name or "default" for name in change.entity.values()))

    def command_args(self, change: DeleteQuota) -> tuple[str, ...]:
        chosen = (word for key in change.keys for word in ("--limit", BY_KEY[key].option_name))
        confirmed = ("--confirm", self.confirmation(change).expected)
        return ("quota", "delete", *entity_words(change.entity), *chosen, *confirmed)

    def kafka_command_args(self, change: DeleteQuota) -> tuple[str, ...]:
        return kafka_quota_words(change.entity, change.limits)

    def describe_limits(self, change: DeleteQuota) -> str:
        """Return the names of the deleted quotas, separated by commas."""
        return ", ".join(map(name_of, change.limits))

    async def limits(self, admin: AdminClient, change: DeleteQuota) -> Limits:
        """Read the entity's current quotas and return those to delete, each mapped to None."""
        return self._quotas_to_delete(change, limits_now(await quotas_now(admin), change.entity))

    def _quotas_to_delete(self, change: DeleteQuota, before: Mapping[str, float]) -> Limits:
        """Return the quota keys to delete, each mapped to None.

        Raises RequestError if the entity has no quotas or lacks one of the named ones.
        """
        if not before:
            raise RequestError(0, "NOT_FOUND", f"{self.not_done_text(change)}: it has no quotas.")
        missing = next((key for key in change.keys if key not in before), None)
        if missing is not None:
            raise RequestError(
                0, "NOT_FOUND", f"{self.not_done_text(change)}: it has no {name_of(missing)} quota."
            )
        return in_order(dict.fromkeys(change.keys or before))

    async def plan(self, context: PlanContext, change: DeleteQuota) -> Draft:
        quotas = await quotas_now(context.admin)
        before = limits_now(quotas, change.entity)
        deleted = self._quotas_to_delete(change, before)
        undo_args = limit_words({key: before[key] for key in deleted})
        return Draft(
            replace(change, limits=deleted, before=before),
            request=f"AlterClientQuotas: {self.subject(change).text}",
            undo=ktui_line(("quota", "set", *entity_words(change.entity), *undo_args), context.target),
            facts=difference(before, deleted),
            warnings=tuple(what_holds_then(change.entity, deleted, quotas)),
        )
