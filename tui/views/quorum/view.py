"""The screen that shows the controller quorum."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, Final

from textual.widget import Widget

from ktui.adapters.cluster.model import Mode, QuorumReplica
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.brokers import SelectedReplica
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.labels import MODE_LABELS
from ktui.tui.views.detailed_table import DetailPanel
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.quorum import rows as quorum
from ktui.tui.views.quorum.leader_history import leader_history_lines, leader_terms
from ktui.tui.views.table_view import TableView
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import HEADER_HEIGHT
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.zookeeper.connection.server_status import ServerStatus

_ZOOKEEPER_PERIOD_S: Final = 5.0
MIN_HISTORY_HEIGHT: Final = 5
"""The minimum height of the leader history: a title, a few terms and blank lines."""


async def _read_zookeeper_servers(cluster: LiveCluster) -> Sequence[ServerStatus]:
    return () if cluster.zookeeper is None else await cluster.zookeeper.server_statuses()


class QuorumView(TableView):
    """A view of the controller quorum: a summary, a table of voters and observers, and the leader history."""

    ABOUT = HelpPage(
        "The controller quorum: its leader, voters and replication lag.",
        (
            ("voter", "a controller that votes; observers only follow the log"),
            ("DIRECTORY ID", "identifies a node's disk; static voters have none"),
            ("LAG", "metadata log records that the node has not fetched yet"),
            ("LAST SEEN", "when the node last caught up (no leader: last responded)"),
            ("Committed", "records stored by a majority, which cannot be lost"),
        ),
        (
            ("brokers", "show the brokers"),
            ("events", "show controller changes"),
            ("add-voter", "make an observer a voter"),
            ("delete-voter", "remove a voter"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"history": "history", "refresh": "refresh", "copy": "copy"}
    COLUMNS = quorum.COLUMNS
    HAS_FILTER = False
    SHOWS_PROBES = True
    _ROWS = Kind.BROKER

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._summary_panel = LinesPanel(wrap=True, focusable=True, classes="facts")
        self._history_panel = DetailPanel(self._show_leader_history)
        self._zookeeper = PeriodicReader(
            state, self, self.update_view, _read_zookeeper_servers, period_s=_ZOOKEEPER_PERIOD_S
        )

    def content(self) -> Sequence[Widget]:
        return (self._summary_panel, self.table, self._history_panel)

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return quorum.quorum_columns(self.state.snapshot)

    def build(self) -> Steps[RowModel]:
        """Build a row for each voter and observer."""
        yield from ()
        return TupleModel(quorum.rows(self.state.snapshot, self.state.times, self.state.now()))

    def show_model(self, model: RowModel) -> None:
        """Display new rows and resize the table and the leader history to fit them."""
        self._fit_columns()
        super().show_model(model)
        self._update_layout()

    def on_resize(self) -> None:
        super().on_resize()
        self._update_layout()

    def update_view(self) -> None:
        """Refresh the summary and the leader history, and hide the table if there is no quorum to list."""
        snapshot = self.state.snapshot
        lines = quorum.summary_lines(
            snapshot, self.state.times, self.state.now(), self.available_width, self.state.problems.problems
        )
        has_table = snapshot.quorum is not None or bool(snapshot.controllers)
        is_outage_explained = snapshot.has_no_controller and snapshot.mode is Mode.KRAFT
        if snapshot.mode is Mode.ZOOKEEPER and self.is_shown and self.state.player is None:
            self._zookeeper.refresh_if_due()
        if (
            snapshot.mode is Mode.ZOOKEEPER
            and self._zookeeper.value is not None
            and not self._zookeeper.error
        ):
            lines = (*quorum.zookeeper_server_lines(self._zookeeper.value), (), *lines)
        elif not has_table and not is_outage_explained:
            lines = (*lines, (), (TextRun(quorum.no_quorum_message(snapshot)),))
        self.table.display = has_table
        self._summary_panel.show(lines)
        self._show_leader_history()
        super().update_view()

    def _update_layout(self) -> None:
        """Show the leader history below the table if there is space, or else give the table the remaining height."""
        rows = HEADER_HEIGHT + self.table.model.count
        shows_history = (
            not self.table.display
            or rows + len(self._summary_panel.lines) + MIN_HISTORY_HEIGHT <= self.size.height
        )
        table_height = str(rows + 1) if shows_history else "1fr"
        if table_height != str(self.table.styles.height).removesuffix(".0"):
            self.table.styles.height = table_height
        self._history_panel.display = shows_history
        self._show_leader_history()

    def _show_leader_history(self) -> None:
        """Redraw the leader history to fit its panel, if the panel is visible."""
        if self._history_panel.display:
            width, height = self._history_panel.size
            # Earlier runs are left out, because the leader may have changed while ktui was not running.
            timeline = self.state.cluster_state.timeline
            terms = leader_terms(timeline, self.state.snapshot)
            since = timeline.since
            self._history_panel.show(
                leader_history_lines(terms, since, self.state.times, self.state.now(), width, height)
            )

    def _selected_replica(self) -> QuorumReplica | None:
        """Return the voter or observer under the cursor, or None while the quorum has no leader."""
        state = self.state.snapshot.quorum
        replicas = () if state is None else (*state.voters, *state.observers)
        key = self.table.cursor_key
        return next(
            (each for each in replicas if quorum.quorum_row_key(each.id, each.directory_id) == key), None
        )

    def current_selection(self) -> Selection:
        """Return the voter or observer under the cursor as the selection."""
        if (replica := self._selected_replica()) is None:
            return Selection()
        return Selection(resource=SelectedReplica(replica.id, replica.directory_id))

    def offered_commands(self) -> frozenset[str]:
        """Return the table's commands, and the change that applies to the selected row."""
        offered = super().offered_commands()
        state = self.state.snapshot.quorum
        if state is None or (replica := self._selected_replica()) is None:
            return offered
        if replica in state.voters:
            return offered | {"delete-voter"}
        is_controller = replica.is_combined or self.state.snapshot.broker(replica.id) is None
        return offered | {"add-voter"} if is_controller else offered

    def focus_content(self) -> None:
        (self.table if self.table.display else self._summary_panel).focus()

    def _row_subject(self, key: Hashable) -> Subject:
        node = key[0] if isinstance(key, tuple) else key
        is_broker = isinstance(node, int) and self.state.snapshot.broker(node) is not None
        return subject_of(Kind.BROKER, node if is_broker else None)

    def title(self) -> Line:
        mode = MODE_LABELS[self.state.snapshot.mode]
        return (TextRun("Quorum", Tone.TITLE), TextRun(f"  {mode}", Tone.MUTED))
