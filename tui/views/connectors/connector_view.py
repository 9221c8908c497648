"""The screen that shows one connector's tasks, stack traces, topics, offsets and config."""

from collections.abc import Hashable, Mapping, Sequence
from enum import StrEnum
from functools import partial
from typing import Any, ClassVar, Final

from textual import on

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.model import Connector
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.cells.offline_lag import (
    offline_in,
)
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.connectors import SelectedConnector
from ktui.tui.subject import Kind, Subject, partition_subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors import page_rows
from ktui.tui.views.connectors.lines import connector_failures
from ktui.tui.views.connectors.subject import connector_subject
from ktui.tui.views.connectors.view import (
    CONNECTOR_COMMANDS,
    connector_priority_keys,
    connectors_unavailable_message,
)
from ktui.tui.views.groups import group_rows
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.tabbed_view import TabbedView
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row, TupleModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
lazy from ktui.adapters.connectors.clusters import worker_at
lazy from ktui.adapters.connectors.failed_record import FailedRecordLocation, find_failed_record
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 5.0


class ConnectorTab(StrEnum):
    """The tabs of the connector screen."""

    TASKS = "tasks"
    TRACE = "trace"
    TOPICS = "topics"
    OFFSETS = "offsets"
    CONFIGURATION = "configuration"


_COLUMNS: Final[Mapping[ConnectorTab, tuple[ColumnSpec, ...]]] = {
    ConnectorTab.TASKS: page_rows.TASK_COLUMNS,
    ConnectorTab.TRACE: page_rows.TRACE_COLUMNS,
    ConnectorTab.TOPICS: page_rows.TOPIC_COLUMNS,
    ConnectorTab.OFFSETS: page_rows.OFFSET_COLUMNS,
    ConnectorTab.CONFIGURATION: page_rows.SETTING_COLUMNS,
}


_TRACE_MARGIN: Final = 6
"""The number of cells reserved around the lines of a stack trace."""
_FETCHED_TABS: Final = (ConnectorTab.TOPICS, ConnectorTab.OFFSETS, ConnectorTab.CONFIGURATION)
"""The tabs whose data is not in the connector list and needs a separate request."""


class ConnectorView(TabbedView):
    """A tabbed view of one connector's tasks, stack traces, topics, offsets and config."""

    ABOUT = HelpPage(
        "A connector's tasks, errors, topics, offsets and config.",
        (
            ("tasks", "failed tasks first; enter opens the failing record"),
            ("trace", "the full Java stack trace"),
            ("topics", "the connector's topics, including its dead-letter topic"),
            ("offsets", "the connector's current position"),
        ),
        (
            ("restart-connector", "restart the failed connector or tasks"),
            ("next-tab", "switch to the trace, topics, offsets or configuration"),
            ("related", "go to the connector's consumer group"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "restart-connector": "restart failed",
        "open": "open",
        "next-tab": "next tab",
        "related": "group",
        "show-records": "records",
    }

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(
            state, {tab: BigTable(columns) for tab, columns in _COLUMNS.items()}, wraps_facts=True
        )
        self._readers: dict[str, PeriodicReader[Any]] = {}

    @property
    def _connector(self) -> Connector | None:
        """Return the connector being shown, or None if it is not in the connector list."""
        return self.state.connectors.by_name.get(self.subject)

    @property
    def _group_detail(self) -> GroupDetail | None:
        """Return the offsets and lag of the connector's consumer group, or None if they are not available."""
        connector = self._connector
        return None if connector is None else self.state.groups.details.get(connector.group or "")

    def set_subject(self, subject: str) -> None:
        """Switch to another connector, and create readers for the tabs that query the Connect worker."""
        super().set_subject(subject)
        self._readers = {
            tab: PeriodicReader(
                self.state,
                self,
                self._handle_result,
                partial(self._fetch_tab, tab, subject),
                period_s=PERIOD_S,
            )
            for tab in (_FETCHED_TABS if self.state.player is None else ())
        }

    async def _fetch_tab(self, tab: ConnectorTab, key: str, cluster: LiveCluster) -> Any:
        """Fetch the connector's active topics, offsets or config from the Connect worker, depending on the tab."""
        connector = self.state.connectors.by_name[key]
        worker = worker_at(cluster.target, connector.connect)
        if tab is ConnectorTab.TOPICS:
            return await worker.active_topics(connector.name)
        return await (
            worker.offsets(connector.name)
            if tab is ConnectorTab.OFFSETS
            else worker.connector(connector.name)
        )

    def _handle_result(self) -> None:
        """Refresh the view after a request to the Connect worker has finished, if the view is visible."""
        if self.is_shown:
            self.update_view()

    def update_view(self) -> None:
        """Refresh the summary and the active tab, and fetch the tab's data again if it is due."""
        connector = self._connector
        self.show_facts(
            () if connector is None else tuple(page_rows.summary_lines(connector, self.state.groups))
        )
        if self.tab in self._readers and connector is not None and not self._shows_group_offsets:
            self._readers[self.tab].refresh_if_due()
        self._show_rows()
        super().update_view()

    @property
    def _shows_group_offsets(self) -> bool:
        """Return whether the offsets tab is active and takes its data from the connector's consumer group."""
        connector = self._connector
        return self.tab == ConnectorTab.OFFSETS and connector is not None and connector.group is not None

    def _show_rows(self) -> None:
        """Fill the active tab's table and redraw the tab line."""
        connector = self._connector
        table = self.table
        table.empty_text = self._empty_text(connector)
        if self.tab == ConnectorTab.OFFSETS:
            table.set_columns(
                group_rows.PARTITION_COLUMNS if self._shows_group_offsets else page_rows.OFFSET_COLUMNS
            )
        table.show(TupleModel([] if connector is None else self._active_tab_rows(connector)))
        is_sink = connector is not None and connector.group is not None and self.state.player is None
        has_record = is_sink and self.tab == ConnectorTab.TASKS and "open" in self.offered_commands()
        self.show_tabs((TextRun("enter: show failing record", Tone.MUTED),) if has_record else ())

    def _active_tab_rows(self, connector: Connector) -> list[Row]:
        """Return the filtered rows of the active tab."""
        state = self.state
        matches = self._matches_name
        response = None if self.tab not in self._readers else self._readers[self.tab].value
        match self.tab:
            case ConnectorTab.TASKS:
                return page_rows.task_rows(connector, state.times, state.now(), matches)
            case ConnectorTab.TRACE:
                return page_rows.trace_rows(connector, self.available_width - _TRACE_MARGIN, matches)
            case ConnectorTab.TOPICS:
                return page_rows.topic_rows(connector, response or (), state.snapshot.topics, matches)
            case ConnectorTab.OFFSETS if self._shows_group_offsets:
                return group_rows.partition_rows(
                    () if self._group_detail is None else self._group_detail.partitions or (),
                    matches,
                    offline=offline_in(self._group_detail, state.snapshot.topics),
                )
            case ConnectorTab.OFFSETS:
                return page_rows.offset_rows(response or (), matches)
            case _:
                return page_rows.setting_rows({} if response is None else response.config, matches)

    def _empty_text(self, connector: Connector | None) -> str:
        """Return the message to show when the active tab has no rows."""
        snapshot = self.state.connectors
        if connector is None:
            if snapshot.connectors is None:
                return connectors_unavailable_message(snapshot)
            return f"Connector {safe(self.subject)} does not exist."
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        if self.tab == ConnectorTab.TRACE:
            return "No failures."
        if self._shows_group_offsets:
            return "Loading…" if self._group_detail is None else "No committed offsets."
        if self.state.player is not None and self.tab in _FETCHED_TABS:
            return (
                "The configuration is never recorded."
                if self.tab == ConnectorTab.CONFIGURATION
                else "Recordings do not include this data."
            )
        reader = self._readers.get(self.tab)
        if reader is not None and reader.value is None:
            return "Querying the Connect worker…" if reader.error is None else safe(str(reader.error))
        return "The Connect worker returned no entries."

    # View hooks

    def title(self) -> Line:
        return page_rows.title(self.subject, self._connector)

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus any failure to refresh the connector list or the active tab."""
        snapshot = self.state.connectors
        reader = self._readers.get(self.tab)
        is_stale = snapshot.reason is not None and snapshot.connectors is not None
        stale = (
            (ReadFailure("connectors", "Kafka Connect", snapshot.reason or "", snapshot.since),)
            if is_stale
            else ()
        )
        return (*super().faults(), *stale, *(() if reader is None else reader.faults(self.tab)))

    def wanted_groups(self) -> GroupInterest:
        """Return a request to poll the connector's consumer group, if it has one."""
        connector = self._connector
        if connector is None or connector.group is None:
            return NO_INTEREST
        return GroupInterest(has_list=True, groups=frozenset({connector.group}))

    def offered_commands(self) -> frozenset[str]:
        """Return the tab and connector commands, or no commands if the connector is unknown."""
        connector = self._connector
        if connector is None:
            return frozenset()
        offered = {"next-tab", "copy", "filter", *CONNECTOR_COMMANDS}
        if self._can_open_row(connector):
            offered.add("open")
        return super().offered_commands() | offered

    def priority_keys(self) -> Mapping[str, str]:
        """Return the priority keys, which include restart only if something has failed."""
        keys = connector_priority_keys(self._connector, self.KEYS)
        return keys if self._row_kind is None else {"open": "open", "delete": "delete", **keys}

    def _can_open_row(self, connector: Connector) -> bool:
        """Return whether the selected row has a stack trace or a topic to open."""
        if self.tab == ConnectorTab.TASKS:
            return self._selected_trace(connector) is not None
        return self.current_topic() is not None

    def _selected_trace(self, connector: Connector) -> str | None:
        """Return the stack trace of the task or connector under the cursor, or None if it has none."""
        key = self.table.cursor_key
        if key == page_rows.CONNECTOR_ROW_KEY:
            return connector.trace
        return next((task.trace for task in connector.tasks if task.id == key), None)

    def current_selection(self) -> Selection:
        """Return the connector being shown as the selection."""
        connector = self._connector
        return (
            Selection()
            if connector is None
            else Selection(resource=SelectedConnector(connector.name, connector.connect))
        )

    def _row_subject(self, key: Hashable) -> Subject:
        if key is None or not (self.tab == ConnectorTab.TOPICS or self._shows_group_offsets):
            return connector_subject(self._connector, self.state.snapshot.topics)
        subject = partition_subject(key if isinstance(key, tuple) else (key, None))
        return subject.within(Kind.CONNECTOR, self.subject).searched_by(subject.chain[0].name)

    def clipboard_text(self) -> str | None:
        """Return the full stack traces on the trace tab, or the selected row on any other tab."""
        connector = self._connector
        if self.tab == ConnectorTab.TRACE and connector is not None and self.table.cursor_key is not None:
            return "\n".join(trace for _, trace in connector_failures(connector) if trace)
        return super().clipboard_text()

    # Navigation

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Open the selected row: a failed task's record (its stack trace in a replay), or a topic."""
        event.stop()
        connector = self._connector
        if connector is None:
            return
        if self.tab == ConnectorTab.TASKS:
            trace = self._selected_trace(connector)
            if trace is not None and self.state.player is not None:
                self.go_to_tab(ConnectorTab.TRACE)
            elif trace is not None:
                self.post_message(ShowNotification("Searching for the failing record…"))
                self.run_worker(
                    self._open_failing_record(connector, trace),
                    group="record",
                    exclusive=True,
                    exit_on_error=False,
                )
        elif (
            self.tab in (ConnectorTab.TOPICS, ConnectorTab.OFFSETS)
            and (topic := self.current_topic()) is not None
        ):
            self.post_message(Navigate(Location(ScreenName.TOPIC, topic)))

    async def _open_failing_record(self, connector: Connector, trace: str) -> None:
        """Find the record on which a task failed and navigate to it, or show the trace tab if it cannot be found."""
        try:
            failed = await run_on_feed(
                self.state.feed, lambda cluster: _find_failing_record(cluster, connector, trace)
            )
        except AdapterError as error:
            self.post_message(ShowNotification(safe(str(error))))
            return
        if not self.is_shown:
            return
        if failed is None:
            self.go_to_tab(ConnectorTab.TRACE)
            self.post_message(
                ShowNotification("Cannot identify the failing record from the stack trace or the offsets.")
            )
            return
        position = failed.place
        if not failed.is_exact:
            self.post_message(ShowNotification("The task failed on this record or shortly after it."))
        start = f"+{position.offset}"
        self.post_message(
            Navigate(Location(ScreenName.TAIL, position.topic, f"partition={position.partition}", start))
        )

    @property
    def _row_kind(self) -> Kind | None:
        if self.tab == ConnectorTab.TOPICS:
            return Kind.TOPIC
        return Kind.PARTITION if self._shows_group_offsets else None


async def _find_failing_record(
    cluster: LiveCluster, connector: Connector, trace: str
) -> FailedRecordLocation | None:
    """Locate the record on which a task failed, or return None if it cannot be identified."""
    return await find_failed_record(cluster.pool, cluster.publisher.snapshot(), connector, trace)
