"""The screen that lists brokers."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import ClassVar, Final

from textual import events, on
from textual.widget import Widget

from ktui.adapters.cluster.cordons import is_broker_cordoned
from ktui.adapters.cluster.displaced_leaders import count_displaced_leaders
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.problems.node_states import broker_health
from ktui.adapters.common.formats import and_more
from ktui.adapters.common.steps import Steps
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.cells.rate_sparklines import with_span
from ktui.tui.cells.rates import RATE, RateRenderer, draws_bytes
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.cached_order import RESORT_S
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.problems.election_advice import due_election, election_advice
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.subject import Kind, Ref, Subject, subject_of
from ktui.tui.text.controllers import controller_since
from ktui.tui.text.labels import CORDONED_LABEL
from ktui.tui.text.latency import slow_brokers_text
from ktui.tui.views.brokers import rows as brokers
from ktui.tui.views.brokers.balance_banner import BalanceBanner
from ktui.tui.views.brokers.details import BrokerDetails
from ktui.tui.views.brokers.placement.panel import PlacementMap
from ktui.tui.views.detailed_table import SPACER_HEIGHT, DetailedTableView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import HEADER_HEIGHT, BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

_MIN_HEIGHT_FOR_MAP: Final = 14
_MIN_LINES_FOR_ALL_PANES: Final = 28
"""The terminal height below which the map takes the place of the table and the details while it is active."""
_TABLE_SHARE_ABOVE_MAP: Final = 0.4
_MIN_MAP_HEIGHT: Final = 8
"""The height that the map keeps before the details get any, unless it needs less."""
_DETAILS_SHARE: Final = 0.25
_MIN_DETAILS_HEIGHT: Final = 3


class BrokersView(DetailedTableView):
    """A table of brokers with their state, load and disk usage, above the placement map and the details."""

    ABOUT = HelpPage(
        "Broker states, the active controller and the balance of load.",
        (
            *brokers.TABLE.legend(),
            ("● ■ ·", "map: leader, leader that is not preferred, in sync"),
            ("! ✕ → ?", "map: out of sync, down, being added, unknown"),
            ("━━──", "map: leaders and followers, scaled to fit the column"),
            ("down", "has replicas or was seen earlier, but is not responding"),
            ("fenced", "running, but not allowed to lead partitions"),
        ),
        (
            ("open", "show the broker's partitions, largest first"),
            ("next-tab", "switch between the table and the placement map"),
            ("diagnose", "find out if the broker is slow, and why"),
            ("describe", "show the broker's configs and log directories"),
            ("copy", "copy the row, or press twice for only the address"),
            ("history", "show the broker's events"),
            ("balance", "even out the disks; marked brokers receive the replicas"),
            ("log-levels", "show and set the broker's log levels"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "partitions",
        "next-tab": "map",
        "safe-to-stop": "safe to stop?",
        "reassign": "reassign",
        "elect": "elect leaders",
        "balance": "balance",
        "diagnose": "latency",
        "edit-config": "config",
        "log-levels": "log levels",
        "chart": "chart",
        "history": "history",
    }
    SPARKS = brokers.SPARKS
    COLUMNS = brokers.COLUMNS
    SORTS = brokers.TABLE.sort_keys(initial="id")
    GREATEST_FIRST = brokers.TABLE.greatest_first
    HAS_FILTER = False
    SHOWS_PROBES = True
    CAN_MARK = True
    _ROWS = Kind.BROKER

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._controllers = LinesPanel(classes="footnote")
        self._balance = BalanceBanner(state)
        self._map = PlacementMap(state, self.table.move_to_key)
        self._details: BrokerDetails | None = None
        self._order: Sequence[int] = ()
        self._ordered_by: tuple[str, bool] | None = None
        self._ordered_at = 0.0
        self._unhealthy: frozenset[int] = frozenset()
        """The brokers that were not up or had a full disk when the screen was last opened."""
        self._should_select_unhealthy = False

    def show_location(self, place: Location) -> None:
        """Show the list, and select a broker that has gone down or filled its disk since the last visit."""
        self._should_select_unhealthy = True
        super().show_location(place)

    def content(self) -> Sequence[Widget]:
        return (self._balance, self.table, self.detail_panel, self._controllers)

    def _mount_map(self) -> None:
        """Add the map. It is not part of `content`, because mounting it would delay the table's first paint."""
        if self._map.parent is None and self.table.is_attached:
            self.mount(self._map, after=self.table)
            self._update_layout()

    def focus_content(self) -> None:
        (self._map.grid if self._map.is_active else self.table).focus()

    def start_over(self) -> None:
        self._map.set_filter("")
        self._activate(is_map=False)

    def _activate(self, *, is_map: bool) -> None:
        """Direct the keys to the map or to the table."""
        if is_map != self._map.is_active:
            self._map.set_active(is_map)
            self._map.select_broker(self.table.cursor_key)
            if is_map:
                self._mount_map()
            self._update_layout()
            self.focus_content()
            self.update_view()

    def on_descendant_focus(self, event: events.DescendantFocus) -> None:
        """Follow a click into the map or the table."""
        if event.widget.has_focus:
            self._activate(is_map=event.widget is self._map.grid)

    @on(BigTable.Highlighted)
    def _show_broker_in_map(self) -> None:
        if not self._map.is_active:
            self._map.select_broker(self.table.cursor_key)

    @property
    def _has_map(self) -> bool:
        snapshot = self.state.snapshot
        return bool(snapshot.brokers and snapshot.topics) and self.size.height >= _MIN_HEIGHT_FOR_MAP

    @property
    def _keeps_details(self) -> bool:
        return self._has_map or super()._keeps_details

    def _update_layout(self) -> None:
        """Show the table with the details, the map, or all three if the terminal is tall enough."""
        if not self.size.height:  # The view is hidden, and will be resized when it reappears.
            return
        fits_all = self.app.size.height >= _MIN_LINES_FOR_ALL_PANES
        self._map.display = self._has_map and (fits_all or self._map.is_active)
        if not self._map.display:
            self._activate(is_map=False)
            super()._update_layout()
        elif fits_all:
            self._divide_height()
        else:
            self.table.styles.height = 0  # A table that is not displayed could not be exported.
            self.detail_panel.display = False
            self._map.styles.height = "1fr"
            self._map.update_map()

    def _divide_height(self) -> None:
        """Divide the height between the table, the map and the details. The cursor never changes the division."""
        others = (self.title_line, self._balance, self._controllers, self.fault_panel)
        height = self.size.height - sum(
            max(1, each.outer_size.height) + each.styles.margin.height for each in others if each.display
        )
        lines = self.table.listed_rows.count or 1 + len(self.table.empty_text.splitlines())
        rows = HEADER_HEIGHT + max(2, lines) + SPACER_HEIGHT
        unused = height - self._map.full_height - SPACER_HEIGHT - _details_height(height)
        table = min(rows, max(round(_TABLE_SHARE_ABOVE_MAP * height), unused))
        free = height - table
        details = max(
            free - self._map.full_height - SPACER_HEIGHT, min(free - _MIN_MAP_HEIGHT, _details_height(free))
        )
        self.table.styles.height = table
        if self._map.parent is None:
            if self.table.model.count:
                self.call_after_refresh(self._mount_map)
            return
        self.detail_panel.display = details >= _MIN_DETAILS_HEIGHT and self.table.cursor_key is not None
        self._map.styles.height = free - details if self.detail_panel.display else "1fr"
        self._map.update_map()
        self._refresh_details()

    @property
    def filter_text(self) -> str:
        return (self._map if self._map.is_active else self).name_filter.text

    def filter_note(self) -> Line:
        return self._map.name_filter.note if self._map.is_active else super().filter_note()

    def set_filter(self, text: str) -> None:
        """Filter the map's topics while the map is active, and otherwise the brokers."""
        if self._map.is_active:
            self._map.set_filter(text)
            self.show_title()
        else:
            super().set_filter(text)

    def _no_match_message(self, name_filter: NameFilter) -> str:
        """Point to the map, whose topics a user may have meant to filter."""
        if not self._has_map:
            return super()._no_match_message(name_filter)
        keys = f"esc, {self.state.key('next-tab')} and {self.state.key('filter')}"
        return f"{super()._no_match_message(name_filter)}\nTo filter the map's topics, press {keys}."

    def clipboard_text(self) -> str | None:
        """Return the numbers of the map's cell while the map is active, and otherwise the broker's row."""
        return self._map.cursor_text or super().clipboard_text()

    @property
    def clipboard_name_label(self) -> str:
        return "name" if self._map.is_active else "address"

    def clipboard_name(self) -> str | None:
        """Return the map's topic while the map is active, and otherwise the broker's address."""
        if self._map.is_active:
            return self.current_topic()
        selected = (each for each in self.state.snapshot.brokers if each.id == self.table.cursor_key)
        return next((brokers.broker_address(each) for each in selected if each.host), None)

    def details(self) -> Steps[Sequence[Line]]:
        """Build the detail lines for the selected broker incrementally."""
        key = self.table.cursor_key
        if not isinstance(key, int):
            return ()
        if self._details is None or self._details.broker != key:
            self._details = BrokerDetails(key)
        height = self.detail_height
        width = self.size.width
        return (yield from self._details.lines(self.state, width, height))

    def build(self) -> Steps[RowModel]:
        """Build a row for each broker in the current sort order."""
        yield from ()
        state = self.state
        snapshot = self.state.snapshot
        renderer = state.rate_renderer(self.spark_width, lambda: [broker.id for broker in snapshot.brokers])
        if draws_bytes(self.sort[0], self.state.rates):
            renderer = renderer.drawing_bytes(
                state.rates.in_bytes, [broker.id for broker in snapshot.brokers]
            )
        order = self._stable_order(renderer)
        rows = brokers.rows(
            snapshot,
            state.times,
            state.now(),
            self.sort,
            renderer=renderer,
            order=order,
            problems=state.problems.problems,
            latency=self.cluster_state.latency,
        )
        return TupleModel(rows)

    def _stable_order(self, renderer: RateRenderer) -> Sequence[int]:
        """Return the broker IDs in sort order. An order by rate is reused for a while, so that rows do not jump."""
        now = self.state.monotonic()
        order = self._order
        can_reuse = (
            self.sort[0] == RATE
            and self.sort == self._ordered_by
            and now - self._ordered_at < RESORT_S
            and set(order) == {broker.id for broker in self.state.snapshot.brokers}
        )
        if not can_reuse:
            self._order = order = brokers.sorted_ids(self.state.snapshot, self.sort, renderer)
            self._ordered_by = self.sort
            self._ordered_at = now
        return order

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        """Return the columns. RESPONSE takes the space that ID and STATE do not need while all brokers are up."""
        rates = self.state.rates
        shows_bytes = draws_bytes(self.sort[0], self.state.rates)
        measured = self.cluster_state.latency.brokers
        specs = brokers.columns(
            spark_width,
            has_counters=bool(rates.exact),
            shows_bytes=shows_bytes,
            has_response_times=bool(measured),
        )
        columns = with_span(specs, rates.in_bytes if shows_bytes else rates, spark_width)
        if not measured:
            return columns
        snapshot = self.state.snapshot
        problems = self.state.problems.problems
        if not all(broker_health(snapshot, broker, problems).is_up for broker in snapshot.brokers):
            return tuple(replace(each, rank=2) if each.key == "response" else each for each in columns)
        has_cordon = any(is_broker_cordoned(snapshot, broker.id) for broker in snapshot.brokers)
        state = CORDONED_LABEL if has_cordon else "STATE"
        widths = {"id": max(3, len(str(max(measured)))), "state": len(state)}
        return tuple(replace(each, width=widths.get(each.key, each.width)) for each in columns)

    def priority_keys(self) -> Mapping[str, str]:
        """Return the key bar's commands, with the diagnosis first while a broker is slow."""
        has_slow_broker = any(each.is_slow for each in self.cluster_state.latency.brokers.values())
        keys = {**self.KEYS, "next-tab": "brokers"} if self._map.is_active else self.KEYS
        return {"diagnose": "latency", **keys} if has_slow_broker else keys

    def show_model(self, model: RowModel) -> None:
        """Display new rows with the matching columns. After the screen opens, select a newly unhealthy broker."""
        columns = tuple(self.columns(self.spark_width))
        if columns != self.table.columns:
            self.table.set_columns(columns)
        super().show_model(model)
        if self._should_select_unhealthy and self.state.snapshot.brokers_loaded:
            self._should_select_unhealthy = False
            self._select_unhealthy_broker(move_cursor=self.is_untouched)

    def _select_unhealthy_broker(self, *, move_cursor: bool) -> None:
        """Record which brokers are down or full and, if `move_cursor` is set, select one that was healthy before."""
        down = frozenset(
            broker.id for broker in self.state.snapshot.brokers if broker.state is not BrokerState.UP
        )
        full = {problem.subject.broker for problem in self.state.problems.of(ProblemKind.DISK_FULL)}
        unhealthy = down | {broker for broker in full if broker is not None}
        if move_cursor and (new := down - self._unhealthy or unhealthy - self._unhealthy):
            self.table.move_to_key(min(new))
        self._unhealthy = unhealthy

    def update_view(self) -> None:
        """Refresh the status of a balance, the notes on leaders and controllers, and the table."""
        self._balance.update_status()
        since = controller_since(self.state.snapshot, self.state.times, self.state.now())
        lines = self._election_advice(), brokers.controllers_line(self.state.snapshot, since=since)
        self._controllers.display = any(lines)
        self._controllers.show([line for line in lines if line])
        super().update_view()

    def title(self) -> Line:
        slow = slow_brokers_text(self.cluster_state.latency.brokers.values())
        return (
            *brokers.title(self.state.snapshot, self.state.problems.problems),
            TextRun(slow and f"  {slow}", Tone.WARN),
        )

    def _election_advice(self) -> Line:
        """Advise an election once all brokers are back. On this screen, the key covers only the selected broker."""
        state = self.state
        if (note := due_election(state.snapshot, state.problems)) is None:
            return ()
        ids = sorted(count_displaced_leaders(state.snapshot.topics))
        where = f" on broker {ids[0]}{and_more(len(ids) - 1)}" if ids else ""
        return election_advice(note, state.hint("elect"), where)

    def empty_text(self, model: RowModel) -> str:
        return "No brokers found yet."

    def offered_commands(self) -> frozenset[str]:
        """Return the commands for the table and the whole cluster, plus the commands for the selected broker."""
        offered = super().offered_commands() | {"elect", "balance"}
        if self._has_map:
            offered |= {"next-tab", "previous-tab"}
        if self._balance.has_balance:
            offered |= {"cancel-balance"}
        if isinstance(self.table.cursor_key, int):
            offered |= {"open"}
        return offered

    def run_command(self, name: str) -> None:
        if name in ("next-tab", "previous-tab"):
            self._activate(is_map=not self._map.is_active)
        else:
            super().run_command(name)

    def _row_subject(self, key: Hashable) -> Subject:
        return subject_of(Kind.BROKER, key)

    def _current_subject(self) -> Subject:
        topic = self._map.grid.cursor_key
        broker = super()._current_subject()
        if self._map.is_active and isinstance(topic, str):
            return Subject(Ref(Kind.TOPIC, topic), broker.chain)
        return broker

    def resource_for(self, key: Hashable) -> SelectedBroker | None:
        """Return the broker with this ID, and the topic that is selected in the map."""
        return SelectedBroker(key, self.current_topic()) if isinstance(key, int) else None

    def current_selection(self) -> Selection:
        """Return the broker under the cursor as the selection."""
        return Selection(resource=self.resource_for(self.table.cursor_key))

    def selection_for_command(self, command: str) -> Selection:
        """Return the selection. In the map, a reassignment moves the selected topic off the broker."""
        return self.current_selection() if command == "reassign" else super().selection_for_command(command)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Navigate to the partitions of the selected broker."""
        event.stop()
        if isinstance(event.key, int):
            self.post_message(Navigate(Location(ScreenName.BROKER, event.key)))


def _details_height(free: int) -> int:
    return max(_MIN_DETAILS_HEIGHT, round(_DETAILS_SHARE * free))
