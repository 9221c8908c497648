"""Deletes all or some of the quotas of a user, client ID or IP address."""

from collections.abc import Mapping
from dataclasses import replace

from ktui.adapters.acls.quota_limits import BY_KEY, quota_display_name, sort_quota_values
from ktui.adapters.changes.change import Confirmation, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import PlanDraft
from ktui.adapters.changes.quotas.kafka_command import kafka_quota_command
from ktui.adapters.changes.quotas.quota_fields import (
    ENTITY_FIELDS,
    entity_from_values,
    parse_quota_name,
    quota_entity_args,
    restoring_args,
)
from ktui.adapters.changes.quotas.quota_operation import (
    Limits,
    QuotaChange,
    QuotaOperation,
    fallback_quota_warnings,
    fetch_all_quotas,
    limits_for_entity,
    quota_diff_lines,
)
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.parsing.fields import Field, Values
from ktui.adapters.common.request_errors import PreconditionError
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
    documented_changes = (
        DocumentedChange(
            "delete a quota",
            "quota delete",
            PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER),
        ),
    )
    fields = (
        *ENTITY_FIELDS,
        Field(
            "keys",
            "Quotas",
            "Delete only this quota, e.g. producer-rate (repeatable).",
            option="--limit",
            metavar="NAME",
            read=parse_quota_name,
            is_many=True,
        ),
    )
    confirm_option = (
        "NAME",
        "Confirm without a prompt by repeating the name, or 'default' for a default quota.",
    )
    done = "changed"
    did = "Deleted"

    def build_change(self, values: Values) -> DeleteQuota:
        return DeleteQuota(entity_from_values(values), keys=values["keys"])

    def confirmation(self, change: DeleteQuota) -> Confirmation:
        return Confirmation.name(" ".join(name or "default" for name in change.entity.values()))

    def command_args(self, change: DeleteQuota) -> tuple[str, ...]:
        chosen = (word for key in change.keys for word in ("--limit", BY_KEY[key].option_name))
        confirmed = ("--confirm", self.confirmation(change).expected)
        return ("quota", "delete", *quota_entity_args(change.entity), *chosen, *confirmed)

    def kafka_command_args(self, change: DeleteQuota) -> tuple[str, ...]:
        return kafka_quota_command(change.entity, change.limits)

    def describe_limits(self, change: DeleteQuota) -> str:
        """Return the names of the deleted quotas, separated by commas."""
        return ", ".join(map(quota_display_name, change.limits))

    async def limits(self, admin: BrokerAdmin, change: DeleteQuota) -> Limits:
        """Read the entity's current quotas and return those to delete, each mapped to None."""
        return self._quotas_to_delete(change, limits_for_entity(await fetch_all_quotas(admin), change.entity))

    def _quotas_to_delete(self, change: DeleteQuota, before: Mapping[str, float]) -> Limits:
        """Return the quota keys to delete, each mapped to None.

        Raises RequestError if the entity has no quotas or lacks one of the named ones.
        """
        if not before:
            raise PreconditionError("NOT_FOUND", f"{self.not_done_text(change)}: it has no quotas.")
        missing = next((key for key in change.keys if key not in before), None)
        if missing is not None:
            raise PreconditionError(
                "NOT_FOUND",
                f"{self.not_done_text(change)}: it has no {quota_display_name(missing)} quota.",
            )
        return sort_quota_values(dict.fromkeys(change.keys or before))

    async def plan(self, context: PlanContext, change: DeleteQuota) -> PlanDraft:
        quotas = await fetch_all_quotas(context.admin)
        before = limits_for_entity(quotas, change.entity)
        deleted = self._quotas_to_delete(change, before)
        undo_args = restoring_args(before, deleted)
        return PlanDraft(
            replace(change, limits=deleted, before=before),
            request=f"AlterClientQuotas: {self.subject(change).text}",
            undo=format_ktui_command(
                ("quota", "set", *quota_entity_args(change.entity), *undo_args), context.target
            ),
            facts=quota_diff_lines(before, deleted),
            warnings=tuple(fallback_quota_warnings(change.entity, deleted, quotas)),
        )
