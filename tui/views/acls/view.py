"""The screen that lists ACLs."""

from collections.abc import Hashable

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.acls.queries import fetch_acls
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.selection import Selection
from ktui.tui.resources.acls import SelectedAcl
from ktui.tui.subject import NO_SUBJECT, Kind, Subject, subject_of
from ktui.tui.views.acls import rows as acl_rows
from ktui.tui.views.acls.access_view import AccessView
from ktui.tui.views.help_page import HelpPage
from ktui.widgets.tables.rows import RowModel
lazy from ktui.adapters.live.connect import LiveCluster


class AclsView(AccessView[AclEntry]):
    """A table of the cluster's ACLs, which are polled while the view is visible."""

    ABOUT = HelpPage(
        "ACLs: which principal can perform which operation.",
        (
            ("NAME", "a literal name, a prefix (ord*) or any name (*)"),
            ("deny", "takes precedence over allow"),
        ),
        (("add", "create ACLs"), ("delete", "delete the selected ACL")),
    )
    COLUMNS = acl_rows.ACL_COLUMNS
    SORTS = acl_rows.ACL_SORTS
    CAN_MARK = True
    TITLE = "ACLs"
    NONE = "No ACLs. Only super users have access, unless allow.everyone.if.no.acl.found=true."
    _ROWS = Kind.ACL
    _SEARCHED = "principals and resource names"

    async def fetch(self, cluster: LiveCluster) -> tuple[AclEntry, ...]:
        return await fetch_acls(cluster.pool)

    def build(self) -> Steps[RowModel]:
        yield from ()
        column, is_reversed = self.sort
        return acl_rows.AclRows(self.reader.value or (), self._matches_name, column, is_reversed=is_reversed)

    def _row_subject(self, key: Hashable) -> Subject:
        """Return the ACL, with the topic or group that it names, or with all those that its pattern covers."""
        if not isinstance(key, AclEntry):
            return NO_SUBJECT
        subject = subject_of(Kind.ACL, f"{key.principal} on {key.name}").searched_by(key.principal, key.name)
        if key.kind not in ("Topic", "Group"):
            return subject
        kind = Kind(key.kind.lower())
        if key.pattern == "literal" and key.name != "*":
            return subject.within(kind, key.name)
        prefix = "" if key.pattern == "literal" else key.name
        known = self.state.snapshot.topics if kind is Kind.TOPIC else self.state.groups.listed
        return subject._replace(
            related=lambda: (subject_of(kind, each.name) for each in known if each.name.startswith(prefix))
        )

    def offered_commands(self) -> frozenset[str]:
        """Return the table commands, plus those that create ACLs and delete the selected ACL."""
        row_commands = {"delete", "delete-acl"} if self.table.cursor_key is not None else set()
        return super().offered_commands() | {"add", "create-acl"} | row_commands

    def resource_for(self, key: Hashable) -> SelectedAcl | None:
        """Return the ACL of a row."""
        return SelectedAcl(key) if isinstance(key, AclEntry) else None

    def current_selection(self) -> Selection:
        """Return the ACL under the cursor as the selection."""
        return Selection(resource=self.resource_for(self.table.cursor_key))
