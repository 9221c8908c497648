"""The base class for the ACL, SCRAM user and quota screens."""

from collections.abc import Sequence
from typing import ClassVar, Final

from ktui.adapters.acls.queries import has_no_authorizer
from ktui.adapters.client.connections.blocking.policy import Purpose, sending_as
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.steps import Steps
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import number
from ktui.tui.views.acls import rows as acl_rows
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.table_view import TableView
from ktui.widgets.tables.rows import Row, RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 5.0


class AccessView[T](TableView):
    """A table of ACLs, SCRAM users or quotas, filled by one request that is repeated while the view is visible."""

    TITLE: ClassVar[str]
    NONE: ClassVar[str]
    """The message shown when the cluster has no entries."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.reader: PeriodicReader[tuple[T, ...]] = PeriodicReader(
            state, self, self.update_view, self._fetch_entries, period_s=PERIOD_S
        )
        self._served_refresh: int | None = None
        self._served_change: int | None = None

    async def _fetch_entries(self, cluster: LiveCluster) -> tuple[T, ...]:
        """Fetch the entries. A ZooKeeper-mode broker is asked for users and quotas only after the user has acted."""
        state = self.state
        purpose = Purpose.AUTOMATIC
        if self._served_change != state.changes_done:
            purpose = Purpose.REQUESTED
        elif self._served_refresh != state.refreshes:
            purpose = Purpose.REFRESHED
        self._served_refresh = state.refreshes
        self._served_change = state.changes_done
        with sending_as(purpose):
            return await self.fetch(cluster)

    async def fetch(self, cluster: LiveCluster) -> tuple[T, ...]:
        """Fetch all entries from the cluster. Runs on the feed's thread."""
        raise NotImplementedError

    def rows(self, values: tuple[T, ...]) -> list[Row]:
        """Return the table rows for the fetched entries."""
        raise NotImplementedError

    def build(self) -> Steps[RowModel]:
        """Build the row model from the last fetched entries, reversed if the user has reversed the sort order."""
        yield from ()
        rows = self.rows(self.reader.value or ())
        return TupleModel(rows[::-1] if self.SORTS and self.sort[1] else rows)

    def update_view(self) -> None:
        """Fetch the entries again if they are due, and refresh the view."""
        if self.is_shown:
            self.reader.refresh_if_due()
        super().update_view()

    def title(self) -> Line:
        """Return the title with the numbers of shown and fetched entries."""
        name = TextRun(self.TITLE, Tone.TITLE)
        if self.reader.value is None:
            return (name,)
        counts = f"  {number(self.table.listed_rows.count)} of {number(len(self.reader.value))}"
        return (name, TextRun(counts, Tone.MUTED))

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus any failure to refresh the entries."""
        return (*super().faults(), *self.reader.faults(self.TITLE))

    def empty_text(self, model: RowModel) -> str:
        if self.reader.value is None or self.reader.error is not None:
            no_authorizer = has_no_authorizer(self.reader.error)
            return acl_rows.empty_table_message(
                self.reader.error, no_authorizer=no_authorizer, what=self.TITLE
            )
        if not self.name_filter.is_empty:
            return super().empty_text(model)
        return self.NONE
