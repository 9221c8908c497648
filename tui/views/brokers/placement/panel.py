"""The widget that shows the placement map below its heading."""

from collections.abc import Callable, Iterator
from itertools import groupby
from typing import Final

from textual import on
from textual.containers import Vertical

from ktui.adapters.common.steps import Steps
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.empty_result import explain_empty_result
from ktui.tui.lists.matching import Matcher
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.query import Query
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.subject import Kind
from ktui.tui.text.partition_states import topic_state_text
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.placement import cells
from ktui.tui.views.brokers.placement.columns import BrokerColumn, Layout, choose_layout
from ktui.tui.views.brokers.placement.replicas import Role, count_cluster
from ktui.tui.views.brokers.placement.rows import MapInput, PlacementRows, WorstFirst
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.messages import Navigate
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.columns import GAP
from ktui.widgets.tables.grid import Grid
from ktui.widgets.tables.names import title_with_prefix
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import Line, TextRun, Tone, plain
from ktui.widgets.text.fitting import cell_width, cut, fit
from ktui.widgets.text.names_in_text import label_name

_SCROLLBAR_WIDTH: Final = 1
_RULE_ENDS: Final = 8
"""The cells of the heading that hold neither its title nor the legend."""
_ALWAYS_EXPLAINED: Final = frozenset({Role.LEADER, Role.IN_SYNC})


class PlacementMap(Vertical):
    """A map of topics by brokers. `on_broker` receives the ID of a broker whose column the user chooses."""

    DEFAULT_CSS = "PlacementMap > LinesPanel { height: auto; }"

    def __init__(self, state: ConsoleState, on_broker: Callable[[int], object]) -> None:
        self._heading = LinesPanel()
        self.grid = Grid()
        super().__init__(self._heading, self.grid)
        self.display = False
        self.is_active = False
        """Whether the keys apply to the map. It stays active while the user types a filter."""
        self.name_filter = NameFilter()
        self._matcher = Matcher(Query(self.name_filter), state.cluster_state)
        self._state = state
        self._on_broker = on_broker
        self._broker: object = None
        self._selector: TopicSelector | None = None
        self._sorter = WorstFirst()
        self._model: PlacementRows | None = None
        self._roles = _ALWAYS_EXPLAINED
        self._rebuilder = IncrementalRebuilder(self, self._build, self._show)

    @property
    def _map_layout(self) -> Layout:
        return self._model.source.layout if self._model else Layout()

    @property
    def _width(self) -> int:
        """Return the terminal's width, which is known even while the map is hidden."""
        return self.app.size.width

    @property
    def full_height(self) -> int:
        """Return the height at which all topics are visible, with the heading, racks, titles and totals."""
        return len(self._state.snapshot.topics) + 3 + self._map_layout.has_rack_line

    def update_map(self) -> None:
        """Rebuild the rows after the next paint, so that the broker table never waits for them."""
        if self.display:
            self.call_after_refresh(self._rebuilder.request)

    def on_mount(self) -> None:
        if self.is_active:  # The user pressed tab before the map appeared.
            self.grid.focus()

    def on_resize(self) -> None:
        self.update_map()

    def set_filter(self, text: str) -> None:
        """Show only the topics that match a name filter."""
        if text != self.name_filter.text:
            self.name_filter = NameFilter(text)
            self._rebuilder.request(from_start=True)

    def set_active(self, is_active: bool) -> None:
        """Show or hide the cursor. A hidden cursor returns to the top, so that the worst topics stay visible."""
        self.is_active = is_active
        if not is_active:
            self.grid.move_to_index(0)
        self._show_cursor()

    def select_broker(self, broker: object) -> None:
        """Move the cursor to a broker's column."""
        self._broker = broker
        self.grid.cursor_column = self._map_layout.index_of(broker)
        self._show_cursor()

    def _build(self) -> Steps[PlacementRows]:
        """Incrementally sort the topics and count the replicas of the rows that are likely to be visible."""
        snapshot = self._state.snapshot
        states = BrokerStates.from_snapshot(snapshot)
        layout = choose_layout(snapshot, self._width - _SCROLLBAR_WIDTH, self._state.problems.problems)
        self._update_selector()
        if self._selector is None:
            source = MapInput(snapshot.topics, states, layout, (yield from count_cluster(snapshot, states)))
        else:
            source = MapInput((yield from self._selector.select(snapshot.topics)), states, layout, None)
        if self._model is not None and self._model.source == source:
            return self._model
        model = PlacementRows(source, (yield from self._sorter.sort(source.topics, states.stalls)))
        top = self.grid.scroll_offset.y
        for index in range(top, min(model.count, top + self.size.height)):
            yield from model.prepare_row(index)
        return model

    def _update_selector(self) -> None:
        before = self._matcher
        self._matcher = Matcher(Query(self.name_filter), self._state.cluster_state)
        if self._matcher.cache_key != before.cache_key:
            selector = TopicSelector(lambda topic: self._matcher.matches_topic(topic))
            self._selector = None if self.name_filter.is_empty else selector

    def _show(self, model: PlacementRows) -> None:
        if model is self._model:
            return
        self._model = model
        if not model.count:
            advice = explain_empty_result(self._matcher, "topic names", Kind.TOPIC)
            self.grid.empty_text = f"{self.name_filter.no_match_message}\n{advice}"
        self.grid.set_columns(model.source.layout.specs)
        if not self.is_active:
            self.grid.stay_on_top()
        self.grid.show(model)
        self._find_roles()
        self.select_broker(self._broker)

    def _find_roles(self) -> None:
        """Note the roles in the visible rows, for the legend."""
        if self._model is not None:
            self._roles = _ALWAYS_EXPLAINED.union(*map(self._model.counts, self.grid.visible_rows))

    @property
    def _column(self) -> BrokerColumn | None:
        """Return the brokers under the cursor, or None if it is on the topic's name."""
        columns = self._map_layout.columns
        index = self.grid.cursor_column
        return columns[index - 1] if 0 < index <= len(columns) else None

    @on(Grid.ColumnChosen)
    def _choose_column(self, event: Grid.ColumnChosen) -> None:
        event.stop()
        column = self._column
        self.select_broker(column and column.brokers[0])
        if column and len(column.brokers) == 1:
            self._on_broker(column.brokers[0])

    @on(BigTable.Highlighted)
    def _describe_row(self, event: BigTable.Highlighted) -> None:
        if not self.is_active:  # Otherwise the view must learn that another topic is selected.
            event.stop()
        self._find_roles()
        self._show_cursor()

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the partitions of the cell or row under the cursor."""
        event.stop()
        topic = event.key if isinstance(event.key, str) else None
        column = self._column
        if column is None:
            place = (
                Location(ScreenName.TOPIC, topic, "partitions") if topic else Location(ScreenName.PARTITIONS)
            )
        elif topic is None and len(column.brokers) == 1:
            place = Location(ScreenName.BROKER, column.brokers[0])
        else:
            place = Location("placement", ",".join(map(str, column.brokers)), topic)
        self.post_message(Navigate(place))

    def _show_cursor(self) -> None:
        """Draw everything that depends on the cursor: its cell, the column titles and the heading."""
        layout = self._map_layout
        current = self._column
        if not layout.columns:
            return
        topic = title_with_prefix("TOPIC", self._model.prefix if self._model else "", layout.name_width - 1)
        first = TextRun(fit(topic, layout.name_width) + ("STATE" if layout.has_state else ""), Tone.TITLE)
        titles = (each.title(layout.cell_width, is_current=each is current) for each in layout.columns)
        self.grid.show_titles([(first,), *((*layout.margin, *title) for title in titles)])
        self.grid.show_cursor(is_visible=self.is_active)
        racks = [tuple(_rack_line(layout))] if layout.has_rack_line else []
        self._heading.show([self._rule(), *racks])

    def _rule(self) -> Line:
        """Return the heading, with as much of the legend as fits at its right end."""
        width = self._width
        title = self._describe_cursor() or (TextRun("Placement", Tone.TITLE),)
        if not self.is_active and not self.name_filter.is_empty:
            title = (*title, TextRun("  "), *self.name_filter.note)
        legend = cells.legend(self._roles, width - cell_width(title) - _RULE_ENDS)
        # The numbers of a cell explain its symbols, and part of a legend beside them would read as more numbers.
        if not legend or (self.is_active and legend != cells.legend(self._roles, width)):
            return heading(title, width)
        return (
            *heading(title, width - cell_width(legend) - 3),
            TextRun(" "),
            *legend,
            TextRun(" ─", Tone.RULE),
        )

    @property
    def cursor_text(self) -> str:
        """Return the name and the exact numbers of the cell under the cursor as plain text."""
        return plain(self._describe_cursor())

    def _describe_cursor(self) -> Line:
        """Return the name and the exact numbers of the cell under the cursor, or nothing if the map is not active."""
        model = self._model
        key = self.grid.cursor_key
        column = self._column
        if not self.is_active or model is None or key is None:
            return ()
        topic = model.source.topics.get(key) if isinstance(key, str) else None
        name = label_name(safe(topic.name), self._width // 3) if topic else "All topics"
        runs = [TextRun(name, Tone.TITLE)]
        if column:
            runs.append(TextRun(f" on {column.names[-2]}"))
        elif topic and not model.source.layout.has_state:
            runs += (TextRun("  "), topic_state_text(topic, model.source.states.stalls))
        counts = model.counts(self.grid.cursor_index, column.brokers if column else None)
        return (*runs, *cells.describe_counts(counts))


def _rack_line(layout: Layout) -> Iterator[TextRun]:
    """Yield a bracket with the rack's name above the columns of each rack."""
    first, cell = layout.specs[:2]
    yield TextRun(" " * (GUTTER + first.width + GAP))
    for rack, members in groupby(layout.columns, lambda each: each.rack):
        columns = list(members)
        room = len(columns) * (cell.width + GAP) - GAP - 1
        name = (
            next((text for text in (f" rack {rack} ", f" {rack} ") if len(text) < room), rack) if rack else ""
        )
        name = cut(name, room)
        failed = columns[0].symbol if all(each.symbol for each in columns) else None
        yield TextRun("╭", Tone.RULE)
        yield TextRun(name, failed.tone if failed else Tone.MUTED)
        yield TextRun("─" * (room - len(name)) + " " * GAP, Tone.RULE)
