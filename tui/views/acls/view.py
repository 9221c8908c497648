"""The screen that lists ACLs."""

from __future__ import annotations

from collections.abc import Hashable
from typing import TYPE_CHECKING

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.acls.queries import fetch_acls
from ktui.tui.actions.selection import Selection
from ktui.tui.resources.acls import SelectedAcl
from ktui.tui.views.acls import rows as acl_rows
from ktui.tui.views.acls.access_view import AccessView
from ktui.tui.views.help_page import HelpPage
from ktui.widgets.tables.rows import Row

if TYPE_CHECKING:
    from ktui.adapters.live.connect import LiveCluster


class AclsView(AccessView[AclEntry]):
    """A table of the cluster's ACLs, which are polled while the view is visible."""

    ABOUT = HelpPage(
        "ACLs: which principal can perform which operation.",
        (
            ("NAME", "a literal name, a prefix (ord*) or any name (*)"),
            ("deny", "takes precedence over allow"),
        ),
        (("add-rule", "create ACLs"), ("delete", "delete the selected ACL")),
    )
    COLUMNS = acl_rows.ACL_COLUMNS
    SORTS = acl_rows.ACL_SORTS
    CAN_MARK = True
    TITLE = "ACLs"
    NONE = "No ACLs. Only super users have access, unless allow.everyone.if.no.acl.found=true."

    async def fetch(self, cluster: LiveCluster) -> tuple[AclEntry, ...]:
        return await fetch_acls(cluster.pool)

    def rows(self, values: tuple[AclEntry, ...]) -> list[Row]:
        return acl_rows.acl_rows(values, self.name_filter.matches, self.sort[0])

    def current_topic(self) -> str | None:
        """Return the topic that the selected ACL names literally, or None for any other ACL."""
        key = self.table.cursor_key
        is_topic = isinstance(key, AclEntry) and key.kind == "Topic" and key.pattern == "literal"
        return key.name if is_topic and isinstance(key, AclEntry) and key.name != "*" else None

    def offered_commands(self) -> frozenset[str]:
        """Return the table commands, plus those that create ACLs and delete the selected ACL."""
        row_commands = {"delete", "delete-rule"} if self.table.cursor_key is not None else set()
        return super().offered_commands() | {"add-rule", "make-rule"} | row_commands

    def resource_for(self, key: Hashable) -> SelectedAcl | None:
        """Return the ACL of a row."""
        return SelectedAcl(key) if isinstance(key, AclEntry) else None

    def current_selection(self) -> Selection:
        """Return the ACL under the cursor as the selection."""
        return Selection(resource=self.resource_for(self.table.cursor_key))
