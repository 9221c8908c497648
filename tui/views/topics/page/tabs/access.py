"""The access tab of a topic's page."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.acls.hosts import cluster_supports_cidr
from ktui.adapters.acls.indirect_grants import indirect_grants
from ktui.adapters.acls.model import AclEntry
from ktui.adapters.acls.queries import fetch_acls, has_no_authorizer
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.tui.text.sanitise import safe
from ktui.tui.views.acls import rows as acl_rows
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.topics.page.tabs.tab import TabContext, TopicTab
from ktui.widgets.forms.confirm import Notice
from ktui.widgets.tables.rows import EMPTY_MODEL, TupleModel
from ktui.widgets.text.cells import Line
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 5.0


class AccessTab(TopicTab):
    """The tab that shows each principal's permissions on the topic, according to the ACLs."""

    NAME = "access"
    COLUMNS = acl_rows.TOPIC_COLUMNS

    def __init__(self, context: TabContext) -> None:
        super().__init__(context)
        self._reader: PeriodicReader[tuple[AclEntry, ...]] = PeriodicReader(
            self.state, context.view, context.changed, _fetch_all_acls, period_s=PERIOD_S
        )

    def draw(self, topic: Topic | None) -> None:
        """Refresh the ACLs if they are due, and show the permissions that they grant on the topic."""
        if topic is None:
            self.table.empty_text = self.missing_topic_message()
            self.table.show(EMPTY_MODEL)
            return
        self._reader.refresh_if_due()
        entries = self._reader.value or ()
        has_cidr = cluster_supports_cidr(self.state.snapshot)
        grants = indirect_grants(self.state.snapshot)
        rows = acl_rows.topic_rows(
            entries, topic.name, self.name_filter.matches, has_cidr=has_cidr, grants=grants
        )
        self.table.empty_text = self._empty_text()
        self.table.show(TupleModel(rows))

    def _empty_text(self) -> str:
        """Return the message that explains why the table has no rows."""
        reader = self._reader
        if reader.value is None or reader.error is not None:
            no_authorizer = has_no_authorizer(reader.error)
            return acl_rows.empty_table_message(reader.error, no_authorizer=no_authorizer, what="ACLs")
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        return "No ACLs match this topic, so allow.everyone.if.no.acl.found applies."

    def faults(self) -> Sequence[ReadFailure]:
        """Return the failure to read the ACLs, if any."""
        return self._reader.faults("ACLs")

    def note(self) -> Line:
        """Return the legend for the permission symbols."""
        return self.legend(acl_rows.LEGEND)

    def offers(self) -> frozenset[str]:
        """Return the names of the commands that add an ACL and open the selected principal."""
        return frozenset({"add", *({"open"} if self.table.cursor_key is not None else ())})

    def open_row(self) -> None:
        """Show which ACLs determine the selected principal's permissions on the topic."""
        principal = str(self.table.cursor_key)
        has_cidr = cluster_supports_cidr(self.state.snapshot)
        grants = indirect_grants(self.state.snapshot)
        lines = acl_rows.access_explanation_lines(
            self._reader.value or (), principal, self.topic_name, has_cidr=has_cidr, grants=grants
        )
        title = f"Permissions of {safe(principal)} on {safe(self.topic_name)}"
        self.table.app.push_screen(Notice(title, "From any host, according to the current ACLs:", lines))


async def _fetch_all_acls(cluster: LiveCluster) -> tuple[AclEntry, ...]:
    return await fetch_acls(cluster.pool)
