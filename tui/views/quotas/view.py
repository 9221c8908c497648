"""The screen that lists client quotas."""

from typing import ClassVar, Final
lazy from collections.abc import Hashable, Mapping

from ktui.adapters.acls.model import Quota
from ktui.adapters.acls.queries import fetch_quotas
from ktui.tui.actions.selection import Selection
from ktui.tui.resources.quotas import SelectedQuota
from ktui.tui.views.acls.access_view import AccessView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.quotas import rows
from ktui.widgets.tables.rows import Row
lazy from ktui.adapters.live.connect import LiveCluster

_ROW_COMMANDS: Final = frozenset({"edit-config", "edit-quota", "delete", "delete-quota"})


class QuotasView(AccessView[Quota]):
    """A table of user, client ID and IP quotas, which are polled while the view is visible."""

    ABOUT = HelpPage(
        "Quotas for users, client IDs and IP addresses.",
        (
            ("(default)", "applies when no more specific quota is set"),
            ("user, client-id", "clients with this ID that authenticate as this user"),
        ),
        (
            ("add", "add a quota"),
            ("edit-config", "edit the selected quota"),
            ("delete", "delete all limits of the selected quota"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"add": "new", "edit-config": "edit", "delete": "delete"}
    COLUMNS = rows.QUOTA_COLUMNS
    CAN_MARK = True
    TITLE = "Quotas"
    NONE = "There are no quotas."

    async def fetch(self, cluster: LiveCluster) -> tuple[Quota, ...]:
        return await fetch_quotas(cluster.pool)

    def rows(self, values: tuple[Quota, ...]) -> list[Row]:
        return rows.quota_rows(values, self.name_filter.matches)

    def resource_for(self, key: Hashable) -> SelectedQuota | None:
        """Return the quota of a row, or None if there is none or ktui cannot edit it."""
        quota = next(
            (candidate for candidate in self.reader.value or () if rows.quota_row_key(candidate) == key), None
        )
        return SelectedQuota(quota) if quota is not None and SelectedQuota.is_editable(quota) else None

    def offered_commands(self) -> frozenset[str]:
        """Return the table commands, plus those that add a quota and edit or delete the selected quota."""
        return (
            super().offered_commands()
            | {"add", "add-quota"}
            | (_ROW_COMMANDS if self.resource_for(self.table.cursor_key) else frozenset())
        )

    def current_selection(self) -> Selection:
        """Return the quota under the cursor as the selection."""
        return Selection(resource=self.resource_for(self.table.cursor_key), listed=SelectedQuota.kind)
