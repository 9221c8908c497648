"""The screen that lists Kafka Connect connectors."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, Final

from textual import on

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.steps import Steps
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.connectors import SelectedConnector
from ktui.tui.subject import Kind, Subject
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors import rows
from ktui.tui.views.connectors.lines import detail_lines
from ktui.tui.views.connectors.subject import connector_subject
from ktui.tui.views.detailed_table import DetailedTableView, heading
from ktui.tui.views.groups.rows import MAX_PREFETCHED_GROUPS
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

_SCROLLBAR_WIDTH: Final = 1
CONNECTOR_COMMANDS: Final = frozenset({
    "pause-connector", "resume-connector", "stop-connector", "delete-connector", "delete",
    "edit-connector", "edit-config", "restart-connector",
})  # fmt: skip


def connectors_unavailable_message(view: ConnectorsSnapshot) -> str:
    """Explain why the connector list is unavailable. The hint about configuration fits into 80 cells."""
    if not view.is_configured:
        return "Pass --kafka-connect http://HOST:8083, or set kafka_connect in the profile."
    return safe(view.reason or "Loading connectors…")


def connector_priority_keys(connector: Connector | None, keys: Mapping[str, str]) -> Mapping[str, str]:
    """Return `keys`, omitting the restart hint unless the connector has something to restart.

    The restart key still works without the hint, and reports that nothing has failed.
    """
    can_restart = connector is not None and connector.can_restart
    return {name: label for name, label in keys.items() if can_restart or name != "restart-connector"}


class ConnectorListView(DetailedTableView):
    """A table of connectors, with failed ones first and the selected connector's details below it."""

    ABOUT = HelpPage(
        "Kafka Connect connectors, with failed ones first.",
        rows.TABLE.legend(),
        (
            ("open", "show the tasks, trace, topics, offsets and configuration"),
            ("restart-connector", "restart the failed connector or tasks"),
            ("related", "go to the connector's consumer group"),
            ("delete", "delete the connector"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "restart-connector": "restart failed",
        "open": "open",
        "related": "group",
        "show-schema": "schemas",
    }
    COLUMNS = rows.TABLE.specs()
    SORTS = rows.TABLE.sort_keys(initial="state")
    GREATEST_FIRST = rows.TABLE.greatest_first
    KEEPS_DETAILS = True
    CAN_MARK = True
    _ROWS = Kind.CONNECTOR
    _SEARCHED = "connector names"

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._topic: str | None = None

    def show_location(self, place: Location) -> None:
        """Show all connectors, or only those that use the topic named by the location."""
        self._topic = None if place.subject is None else str(place.subject)
        super().show_location(place)

    def _matches_filters(self, connector: Connector) -> bool:
        """Return whether a connector matches the name filter and uses the view's topic, if one is set."""
        return self._matches_name(connector.name) and (
            self._topic is None or connector.uses_topic(self._topic)
        )

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        """Return the columns, including the Connect cluster if there is more than one."""
        return rows.TABLE.specs(self._has_several_clusters)

    @property
    def _has_several_clusters(self) -> bool:
        return len({connector.connect for connector in self.state.connectors.connectors or ()}) > 1

    def show_model(self, model: RowModel) -> None:
        self.table.set_columns(self.columns(self.spark_width))
        super().show_model(model)

    def build(self) -> Steps[RowModel]:
        """Build the row model of the filtered and sorted connectors."""
        yield from ()
        state = self.state
        column, is_reversed = self.sort
        matching = filter(self._matches_filters, state.connectors.connectors or ())
        shown = rows.sort_connectors(matching, state.groups, column, is_reversed=is_reversed)
        return rows.ConnectorRows(
            shown, state.groups, state.times, state.now(), has_several_clusters=self._has_several_clusters
        )

    def wanted_groups(self) -> GroupInterest:
        """Return the consumer groups to poll, which are those of the visible sinks.

        In a short list, all groups that are not loaded yet are included, because the sort order depends on
        their lag.
        """
        model = self.table.model
        if not isinstance(model, rows.ConnectorRows):
            return NO_INTEREST
        groups = {model.connectors[row].group for row in self.table.visible_rows}
        if model.count <= MAX_PREFETCHED_GROUPS:
            groups |= {
                connector.group
                for connector in model.connectors
                if connector.group not in self.state.groups.details
            }
        return GroupInterest(has_list=True, groups=frozenset(group for group in groups if group is not None))

    def details(self) -> Steps[Sequence[Line]]:
        """Build the detail lines for the selected connector."""
        yield from ()
        connector = self._selected_connector()
        width = self.size.width - _SCROLLBAR_WIDTH
        if connector is None:
            return ()
        state = self.state
        now = self.state.now()
        title = heading((TextRun(safe(connector.name), Tone.TITLE),), width)
        lines = detail_lines(connector, lambda at: state.times.short(at, now))
        wrapped = (piece for line in lines for piece in wrap_line(line, width))
        return (title, *wrapped)

    def _selected_connector(self) -> Connector | None:
        """Return the connector under the cursor, or None if there is none."""
        return self.state.connectors.by_name.get(str(self.table.cursor_key))

    def offered_commands(self) -> frozenset[str]:
        """Return the table commands, plus those that create a connector, open schemas or act on the selected
        connector.
        """
        connector = self._selected_connector()
        create = {"create-connector"} if self.state.connectors.connectors is not None else set()
        offered = (
            super().offered_commands()
            | create
            | ({"show-schema"} if self.state.settings.schema_registry else set())
        )
        return offered if connector is None else offered | CONNECTOR_COMMANDS | {"open"}

    def priority_keys(self) -> Mapping[str, str]:
        """Return the priority keys, which include restart only if the selected connector has a failure."""
        return connector_priority_keys(self._selected_connector(), self.KEYS)

    def location_for_command(self, command: str) -> Location | None:
        """Return the list of all schemas for `show-schema`, and the default for other commands."""
        return (
            Location(ScreenName.SCHEMAS)
            if command == "show-schema"
            else super().location_for_command(command)
        )

    def resource_for(self, key: Hashable) -> SelectedConnector | None:
        """Return the connector of a row, or None if it no longer exists."""
        connector = self.state.connectors.by_name.get(str(key))
        return None if connector is None else SelectedConnector(connector.name, connector.connect)

    def current_selection(self) -> Selection:
        """Return the connector under the cursor as the selection."""
        return Selection(resource=self.resource_for(self.table.cursor_key))

    def _row_subject(self, key: Hashable) -> Subject:
        return connector_subject(self.state.connectors.by_name.get(str(key)), self.state.snapshot.topics)

    def title(self) -> Line:
        suffix = "" if self._topic is None else f" using {safe(self._topic)}"
        name = TextRun(f"Connectors{suffix}", Tone.TITLE)
        connectors = self.state.connectors.connectors
        if connectors is None:
            return (name,)
        shown = f"  {number(self.table.listed_rows.count)} of {number(len(connectors))}"
        return (name, TextRun(shown, Tone.MUTED))

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus any failure to refresh the connector list."""
        snapshot = self.state.connectors
        if snapshot.reason is None or snapshot.connectors is None:
            return super().faults()
        return (
            *super().faults(),
            ReadFailure("connectors", "Kafka Connect", snapshot.reason, snapshot.since),
        )

    def empty_text(self, model: RowModel) -> str:
        snapshot = self.state.connectors
        if snapshot.connectors is None:
            return connectors_unavailable_message(snapshot)
        if not self.name_filter.is_empty:
            return super().empty_text(model)
        return "There are no connectors."

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the selected connector."""
        event.stop()
        self.post_message(Navigate(Location(ScreenName.CONNECTOR, str(event.key))))
