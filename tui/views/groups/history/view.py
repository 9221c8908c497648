"""The tab of a group's page that shows its past lag and membership changes."""

from collections.abc import Hashable, Mapping, Sequence
from datetime import timedelta
from typing import ClassVar, Final

from textual.widget import Widget

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups.history.lag import GroupHistory, compute_history, read_history
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.tui.actions.page_stack import Location
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.groups.history import rows
from ktui.tui.views.groups.history.lag_chart import LagChartSize, observed_lag_chart
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.page_tab import PageTabView
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.table_screen import TableScreen
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import EMPTY_MODEL, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

SPANS: Final = {
    "1 h": timedelta(hours=1),
    "6 h": timedelta(hours=6),
    "1 day": timedelta(days=1),
    "7 days": timedelta(days=7),
}
PERIOD_S: Final = 30.0
_DURATION_FACTOR: Final = 100.0
"""The minimum reload period as a multiple of the last read's duration.

The log of a busy coordinator takes seconds to read.
"""
_DEFAULT_SPAN_INDEX: Final = 2
_SPAN_STEPS: Final = {"zoom-in": -1, "zoom-out": 1}
_MS: Final = timedelta(milliseconds=1)
_CHART_HEIGHT_SHARE: Final = 0.35
"""The share of the terminal's height used for the lag chart."""
_MIN_CHART_HEIGHT: Final = 5


class GroupHistoryView(PageTabView, TableScreen):
    """A view of one consumer group's history: a summary, a lag chart and a table of rebalances and other events."""

    ABOUT = HelpPage(
        "A consumer group's past lag, membership changes and rebalances.",
        (
            ("history starts", "older commits were removed by compaction"),
            ("lagging", "records over a minute old were still uncommitted"),
            ("MEMBERS", "the number of members after the event"),
        ),
        (
            ("diagnose", "find out why the group is lagging"),
            ("zoom-in", "show a shorter time range"),
            ("zoom-out", "show a longer time range"),
            ("refresh", "reload the history"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "diagnose": "diagnose lag",
        "zoom-in": "zoom in",
        "zoom-out": "zoom out",
    }

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._group = ""
        self._span = _DEFAULT_SPAN_INDEX
        self._cached_log: GroupLog | None = None
        """The group's log from the last read, which is reused when only the time range has changed."""
        self._summary_panel = LinesPanel(classes="facts", wrap=True)
        self._chart_panel = LinesPanel(classes="curve")
        self._table = BigTable(rows.COLUMNS)
        self._reader: PeriodicReader[GroupHistory] = PeriodicReader(
            state, self, self._handle_result, self._load_history, period_s=PERIOD_S, rests=_DURATION_FACTOR
        )

    def content(self) -> Sequence[Widget]:
        return (self._summary_panel, self._chart_panel, self._table)

    @property
    def active_table(self) -> BigTable:
        return self._table

    def row_filter(self) -> NameFilter:
        return self.name_filter

    def focus_content(self) -> None:
        self._table.focus()

    def show_location(self, place: Location) -> None:
        """Show the history of the location's group, discarding the history of any other group."""
        name = str(place.subject)
        if name != self._group:
            self.name_filter = NameFilter()
            self._group = name
            self._cached_log = None
            self._reader.value = self._reader.error = None
            self._reader.invalidate()
        super().show_location(place)

    def hide(self) -> None:
        """Hide the view, and stop reading `__consumer_offsets`."""
        super().hide()
        self._reader.cancel()

    async def _load_history(self, cluster: LiveCluster) -> GroupHistory:
        """Read the group's history for the selected time range, or recompute it from the cached log.

        Raises NoResponseError if the log cannot be read for a reason other than a missing permission.
        """
        topics = self.state.newest.topics
        log = self._cached_log
        since_ms = round(self.state.now() * 1000) - tuple(SPANS.values())[self._span] // _MS
        if log is not None:
            return await compute_history(cluster.pool, topics, log, since_ms)
        history = await read_history(cluster.pool, topics, self._group, since_ms)
        if history.past.whole_from is None and history.past.reason and not history.past.is_denied:
            # Raising keeps the previous history on the screen and triggers an early retry.
            raise NoResponseError(history.past.reason)
        return history

    def _handle_result(self) -> None:
        """Drop the cached log after a read, and refresh the view if it is visible."""
        self._cached_log = None
        if self.is_shown:
            self.update_view()

    def update_view(self) -> None:
        """Reload the history if it is due, and refresh the summary, the chart and the event table."""
        if self.is_shown and self.state.newest.is_loaded:
            self._reader.refresh_if_due()
        history = self._reader.value
        if history is not None and history.past.group != self._group:
            history = None
        if history is None and self._reader.error is not None:
            history = GroupHistory(GroupLog(self._group, reason=str(self._reader.error)), 0)
        times = self.state.times
        since = self.state.problems.group_since(self._group)
        summary = () if history is None else rows.summary_lines(history, times, since)
        self._summary_panel.show(summary)
        self._show_lag_chart(history)
        self._table.empty_text = self.replace_if_paused(self._empty_text(history))
        self._table.show(EMPTY_MODEL if history is None else TupleModel(rows.event_rows(history, times)))
        super().update_view()

    def _show_lag_chart(self, history: GroupHistory | None) -> None:
        """Draw the lag chart from the history or, if that could not be read, from the console's own samples."""
        height = max(_MIN_CHART_HEIGHT, int(self.app.size.height * _CHART_HEIGHT_SHARE))
        size = LagChartSize(self.available_width - 2, height, self.state.glyphs)
        detail = self.state.groups.details.get(self._group)
        lines: Sequence[Line] = ()
        if history is not None and history.past.whole_from is not None:
            lines = rows.history_lag_chart(history, self.state.times, size)
        elif history is not None and detail is not None:
            lines = observed_lag_chart(detail.lag_history, self.state.times, size)
        self._chart_panel.display = bool(lines)
        self._chart_panel.show(lines)

    def on_resize(self) -> None:
        if self.is_shown:
            self.update_view()

    def _empty_text(self, history: GroupHistory | None) -> str:
        """Return the message to show when the event table has no rows."""
        if history is None:
            return "Reading __consumer_offsets…"
        return "No rebalances in this time range." if history.past.whole_from is not None else ""

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus any failure to refresh the history, which may then be very old."""
        return (*super().faults(), *self._reader.faults("history", f"group {self._group}"))

    def wanted_groups(self) -> GroupInterest:
        """Return a request to poll this group, so that its live lag can be charted if the history is unreadable."""
        return GroupInterest(groups=frozenset({self._group}))

    def title(self) -> Line:
        return (TextRun(safe(self._group), Tone.TITLE), TextRun("  history", Tone.MUTED))

    def status_notes(self) -> Sequence[Line]:
        """Return the table's notes and the time ranges, with the active one highlighted."""
        names = enumerate(SPANS)
        return (
            *super().status_notes(),
            tuple(
                TextRun(f" [{name}]", Tone.ACCENT)
                if index == self._span
                else TextRun(f"  {name} ", Tone.MUTED)
                for index, name in names
            ),
        )

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | {"zoom-in", "zoom-out", "copy", "filter"}

    def run_command(self, name: str) -> None:
        """Handle `zoom-in` and `zoom-out` by changing the time range and recomputing the history."""
        super().run_command(name)
        span = min(len(SPANS) - 1, max(0, self._span + _SPAN_STEPS.get(name, 0)))
        if span != self._span:
            self._span = span
            self._cached_log = None if self._reader.value is None else self._reader.value.past
            self._reader.invalidate()
            self.update_view()

    def _row_subject(self, key: Hashable) -> Subject:
        return NO_SUBJECT.within(Kind.GROUP, self._group)

    def clipboard_text(self) -> str | None:
        """Return the selected row as tab-separated text, or the group's name if no row is selected."""
        return super().clipboard_text() or safe(self._group)
