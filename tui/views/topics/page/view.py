"""The view of one topic's page."""

from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from textual import on
from textual.widget import Widget

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import Steps
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.selection import Selection
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.tui.subject import Kind, Subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import SPACER_HEIGHT, DetailPanel
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.last_writes import LastWriteReader
from ktui.tui.views.overview.traffic import CLUSTER_SPARK_WIDTHS
from ktui.tui.views.partitions.rows import LEADER_HELP, REPLICAS_HELP
from ktui.tui.views.tabbed_view import TAB_STEPS, TabbedView
from ktui.tui.views.topics.page.dead_letter_note import DeadLetterNote
from ktui.tui.views.topics.page.details import DetailsReader
from ktui.tui.views.topics.page.markers_note import MarkersNote
from ktui.tui.views.topics.page.partition_details import MIN_HEIGHT, PartitionDetails
from ktui.tui.views.topics.page.partition_rows import POLLED_COLUMNS
from ktui.tui.views.topics.page.summary import summary_lines, title
from ktui.tui.views.topics.page.tabs import TABS, TabContext, TopicTab
from ktui.tui.views.topics.page.tabs.groups import GroupsTab
from ktui.tui.views.topics.page.tabs.keys import KeysTab
from ktui.tui.views.topics.page.tabs.partitions import PartitionsTab
from ktui.tui.views.topics.page.traffic_note import traffic_lines
from ktui.tui.views.topics.page.users_note import UsersNote
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import HEADER_HEIGHT, BigTable
from ktui.widgets.text.cells import Line, TextRun, Tone

_FIXED_ROWS: Final = 3
"""The title, the gap below the summary, and the tab names."""
_MIN_TABLE_HEIGHT: Final = 7


class TopicView(TabbedView):
    """The page of one topic, with a summary above tabs for its partitions, configs, clients, ACLs, history and keys."""

    ABOUT = HelpPage(
        "The partitions, configs, clients, ACLs, history and keys of one topic.",
        (
            ("partitions", "leader, replicas and offsets of each partition"),
            ("configuration", "overrides first, then broker defaults"),
            ("groups", "consumer groups and their lag on this topic"),
            ("producers", "idempotent producers and their open transactions"),
            ("access", "each principal's permissions and the ACLs behind them"),
            ("keys", "hot keys, skew and record sizes, from a sample"),
            *POLLED_COLUMNS.legend(),
            *LEADER_HELP,
            *REPLICAS_HELP,
        ),
        (
            ("next-tab", "go to the next tab"),
            ("show-records", "tail the topic's records"),
            ("edit-config", "edit a config"),
        ),
    )

    def __init__(self, state: ConsoleState) -> None:
        self._details = DetailsReader(state, self, self.update_view)
        self._dead_letters = DeadLetterNote(state, self, self.update_view)
        self._users = UsersNote(state, self, self.update_view)
        self._markers = MarkersNote(state, self, self.update_view)
        self._last_writes = LastWriteReader(state, self, self.update_view)
        context = TabContext(state, self, self._details, self.update_view)
        self._tabs = {tab_class.NAME: tab_class(context) for tab_class in TABS}
        self._opened: Location | None = None
        super().__init__(state, {name: tab.table for name, tab in self._tabs.items()})
        self._heading = LinesPanel(classes="tab-heading")
        self._partition_details = PartitionDetails(state, "")
        self._detail_panel = DetailPanel(self._update_details)
        self._detail_rebuilder: IncrementalRebuilder[Sequence[Line]] = IncrementalRebuilder(
            self, self._detail_lines, self._detail_panel.show
        )

    def content(self) -> Sequence[Widget]:
        self._heading.display = False
        return (self._facts, self._tab_line, self._heading, *self.tables.values(), self._detail_panel)

    @property
    def _active_tab(self) -> TopicTab:
        return self._tabs[self.tab]

    def on_resize(self) -> None:
        if self.is_shown:
            self.update_view()

    @property
    def _topic(self) -> Topic | None:
        """Return the displayed topic from the current snapshot, or None if it does not exist."""
        return self.state.snapshot.topics.get(self.subject)

    def set_subject(self, subject: str) -> None:
        """Switch to the topic `subject`, and reset the loaded details and every tab."""
        super().set_subject(subject)
        self._details.reset()
        self._users.reset()
        self._partition_details = PartitionDetails(self.state, subject)
        for tab in self._tabs.values():
            tab.begin(subject)

    def show_location(self, place: Location) -> None:
        """Show the topic and select the location's partition, unless the user is only coming back to it."""
        partition = None if place is self._opened else place.partition
        self._opened = place
        super().show_location(place if partition is None else replace(place, aspect=PartitionsTab.NAME))
        if partition is not None:
            self.table.move_to_key(partition)

    def hide(self) -> None:
        """Hide the view, and stop the work of its active tab."""
        super().hide()
        self._active_tab.leave()

    def update_view(self) -> None:
        topic = self._topic
        if topic is not None and self.is_shown:
            self._details.keep_fresh(topic)
            self._markers.refresh_if_due(topic)
            self._users.refresh_if_due(topic)
            self._last_writes.poll((topic.name,))
        renderer = RateRenderer(self.state.rates, CLUSTER_SPARK_WIDTHS.at(self.available_width))
        lines: tuple[Line, ...] = ()
        if topic is not None:
            traffic = traffic_lines(self.state, topic, self._last_writes.last_writes)
            lines = (*summary_lines(self.state.snapshot, topic, renderer), *traffic)
        lines = lines and (*lines, *self._markers.lines(self.subject))
        self.show_facts(lines and (*lines, *self._dead_letters.lines(self.subject), *self._users.lines()))
        for tab in self._tabs.values():
            if tab is not self._active_tab:
                tab.leave()
        self._active_tab.draw(topic)
        self.show_tabs(self._active_tab.note())
        heading = tuple(self._active_tab.heading())
        if heading != self._heading.lines:
            self._heading.display = bool(heading)
            self._heading.show(heading)
        super().update_view()
        self._update_details()

    @on(BigTable.Highlighted)
    def _update_details(self) -> None:
        """Give the rows that the partitions leave to the selected one's details, or a few if the list scrolls."""
        table = self.tables[PartitionsTab.NAME]
        panel = self._detail_panel
        free = self.size.height - len(self._facts.lines) - _FIXED_ROWS - self.fault_panel.size.height
        needed = HEADER_HEIGHT + table.listed_rows.count
        rows = min(needed + SPACER_HEIGHT, free - max(MIN_HEIGHT, free // 4))
        is_shown = table.display and table.cursor_key is not None and rows >= min(needed, _MIN_TABLE_HEIGHT)
        if (height := str(rows) if is_shown else "1fr") != str(table.styles.height).removesuffix(".0"):
            table.styles.height = height
        if panel.display != is_shown:
            panel.display = is_shown
        if is_shown:
            self._detail_rebuilder.request()

    def _detail_lines(self) -> Steps[Sequence[Line]]:
        topic = self._topic
        index = self.tables[PartitionsTab.NAME].cursor_key
        width, height = self._detail_panel.size
        if topic is None or not isinstance(index, int) or index >= topic.partition_count or not width:
            return ()
        keys = self._tabs[KeysTab.NAME]
        assert isinstance(keys, KeysTab)
        return (
            yield from self._partition_details.lines(topic, index, keys.top_key(topic, index), width, height)
        )

    def tick(self) -> None:
        """Redraw the page once per second."""
        self.update_view()

    def faults(self) -> Sequence[ReadFailure]:
        """Return the read failures to display, including those of the active tab unless the topic is gone."""
        is_gone = self._topic is None or self._topic.is_deleting
        return (*super().faults(), *(() if is_gone else self._active_tab.faults()))

    def title(self) -> Line:
        topic = self._topic
        return (
            (TextRun(safe(self.subject), Tone.TITLE),) if topic is None else title(topic, self.state.snapshot)
        )

    @property
    def _row_kind(self) -> Kind | None:
        return self._active_tab.ROWS

    @property
    def _active_filter(self) -> NameFilter:
        return self._active_tab.name_filter

    def priority_keys(self) -> Mapping[str, str]:
        """Return the key bar's labels for the active tab."""
        if self.tab == "configuration":
            return {"edit-config": "edit", "open": "details", "next-tab": "next tab", "filter": "filter"}
        keys = {
            "open": "tail partition" if self.tab == PartitionsTab.NAME else "open",
            "next-tab": "next tab",
        }
        if self.tab == GroupsTab.NAME:
            return {**keys, "diagnose": "diagnose", "reset-offsets": "reset offsets", "delete": "delete"}
        keys |= {"elect-unclean": "unclean election", "show-records": "tail"}
        if self.state.settings.schema_registry is not None:
            keys["show-schema"] = "schema"
        return {**keys, "chart": "chart", "add-partitions": "add partitions", "delete": "delete"}

    def offered_commands(self) -> frozenset[str]:
        offered = super().offered_commands() | {"next-tab", "copy", "filter", *self._active_tab.offers()}
        if self._topic is None:
            return frozenset(name for name in offered if not BY_NAME[name].changes_cluster)
        return offered

    def run_command(self, name: str) -> None:
        super().run_command(name)
        if name not in TAB_STEPS:
            self._active_tab.run_command(name)

    def current_selection(self) -> Selection:
        """Return the active tab's selection, or an empty selection if the topic does not exist."""
        return self._active_tab.chosen() if self._topic is not None else Selection()

    def row_filter(self) -> NameFilter | None:
        return None if self._active_tab.HAS_FILTER else self._active_tab.name_filter

    @property
    def filter_text(self) -> str:
        return self._active_tab.name_filter.text

    def set_filter(self, text: str) -> None:
        self._active_tab.name_filter = NameFilter(text)
        self.update_view()
        # retention.ms also matches delete.retention.ms, which is listed first.
        self._active_tab.table.move_to_key(text.strip())

    @on(BigTable.Selected)
    def _open_row(self, event: BigTable.Selected) -> None:
        """Let the active tab open the selected row. If it cannot, the application explains why."""
        if "open" in self._active_tab.offers():
            event.stop()
            self._active_tab.open_row()

    def _row_subject(self, key: Hashable) -> Subject:
        return self._active_tab.row_subject(key)

    def visible_topics(self) -> Collection[str]:
        """Return the name of the displayed topic as a set."""
        return {self.subject}

    def sparkline_topics(self) -> Collection[str]:
        return self.visible_topics()

    def wanted_groups(self) -> GroupInterest:
        """Return the group data that the active tab needs."""
        return self._active_tab.wanted_groups()
