"""The screen, commands and required permissions for user, client ID and IP quotas."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command import FILTER, Command, CommandLocation, HelpGroup
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource
lazy from ktui.adapters.acls.quota_limits import BY_KEY
lazy from ktui.adapters.acls.quota_precedence import KINDS, entity_text
lazy from ktui.adapters.changes.quotas.quota_fields import entity_values, format_quota_input
lazy from ktui.tui.actions.required_permissions import CONFIGS_OF_CLUSTER, SCREEN_NAMES_PERMISSION, DataAccess
lazy from ktui.tui.views.quotas.view import QuotasView

if TYPE_CHECKING:
    from ktui.adapters.acls.model import Quota


@frozen
class SelectedQuota(Resource):
    """The quota under the cursor."""

    kind = "quota"
    quota: Quota

    @staticmethod
    def is_editable(quota: Quota) -> bool:
        """Return whether ktui can change the quota, which requires that it supports all of the quota's entity types."""
        return quota.entity.keys() <= {*KINDS}

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the quota's entity as the fields of a change, with no specific quota keys."""
        return {**entity_values(self.quota.entity), "keys": ()}

    @property
    def text(self) -> str:
        """Return the quota's entity as text."""
        return entity_text(self.quota.entity)

    @property
    def offered(self) -> Mapping[str, str]:
        """Return the current quota values as the initial text of the form's inputs."""
        return {
            key: format_quota_input(key, value) for key, value in self.quota.limits.items() if key in BY_KEY
        }


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view quotas."""
    return (
        DataAccess(
            "quotas", (CONFIGS_OF_CLUSTER,), "quotas", ("quota list",), without=SCREEN_NAMES_PERMISSION
        ),
    )


_SELECT: Final = CommandLocation("quotas", "Select a quota")

RESOURCE_TYPE: Final = ResourceType(
    "quota",
    (
        Screen("quotas", lambda: QuotasView, "", "list user, client and IP quotas", ("quotas",),
               argument=FILTER, in_replay=False,
               keywords="client quotas, limits, throttling, throttled clients, producer byte rate, "
               "consumer byte rate, bandwidth"),
    ),
    (
        Command("add-quota", "", "add quota", "add a quota for a user, client or IP", HelpGroup.CHANGING,
                aliases=("add-quota",), operation="set-quota", specializes="add", makes_new=True, is_local=True,
                where=CommandLocation("quotas"),
                keywords="set quota, throttle client, throttle producer, rate limit client, throttle consumer, "
                "throttle user, rate limit producer, rate limit consumer, limit bandwidth, connection rate"),
        Command("edit-quota", "", "edit quota", "edit the selected quota", HelpGroup.CHANGING, aliases=("edit-quota",),
                operation="set-quota", specializes="edit-config", is_local=True, needs_selection=True, where=_SELECT,
                accepts_marks=True),
        Command("delete-quota", "", "delete quota", "delete all limits of the selected quota", HelpGroup.CHANGING,
                aliases=("delete-quota",), operation="delete-quota", specializes="delete", is_local=True,
                needs_selection=True, where=_SELECT, accepts_marks=True),
    ),
    _read_access,
)  # fmt: skip
