"""The log levels tab of a broker's page."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, Final, NamedTuple

from textual.widget import Widget

from ktui.adapters.changes.log_level_timers import LevelTimer, LogLevelTimers
from ktui.adapters.changes.loggers import read_loggers
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.loggers import SelectedLogger
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.log_levels import rows
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.page_tab import PageTabView
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.table_view import TableView
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 5.0


class BrokerLoggers(NamedTuple):
    """The levels of one broker's loggers, by name."""

    broker: int
    levels: Mapping[str, str]


class LogLevelsView(PageTabView, TableView):
    """A table of one broker's loggers, reloaded periodically while it is visible."""

    ABOUT = HelpPage(
        "The loggers of one broker. Levels last until the broker restarts.",
        rows.TABLE.legend(),
        (("edit-config", "set the level, optionally for a limited time"),),
    )
    COLUMNS = rows.TABLE.specs()
    CAN_MARK = True
    KEYS: ClassVar[Mapping[str, str]] = {"edit-config": "set level", "filter": "filter"}

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._broker = -1
        self._failures = LinesPanel(wrap=True, classes="footnote")
        self._all_timers: LogLevelTimers | None = None
        self._timer_count = 0
        self._reader: PeriodicReader[BrokerLoggers] = PeriodicReader(
            state, self, self.update_view, self._fetch, period_s=PERIOD_S
        )

    def content(self) -> Sequence[Widget]:
        return (self.table, self._failures)

    def show_location(self, place: Location) -> None:
        """Show the loggers of the location's broker and reload them."""
        if isinstance(place.subject, int) and place.subject != self._broker:
            self._broker = place.subject
            self._reader.error = None
            self.marks = frozenset()
        self._reader.invalidate()
        super().show_location(place)

    async def _fetch(self, cluster: LiveCluster) -> BrokerLoggers:
        broker = self._broker
        self._all_timers = cluster.log_level_timers
        return BrokerLoggers(broker, await read_loggers(cluster.operator.admin, broker))

    @property
    def _levels(self) -> Mapping[str, str] | None:
        """Return the current broker's levels, or None until they have been loaded."""
        result = self._reader.value
        return result.levels if result is not None and result.broker == self._broker else None

    @property
    def _broker_timers(self) -> Mapping[str, LevelTimer]:
        """Return the current broker's timers by logger."""
        pending = {} if self._all_timers is None else self._all_timers.pending
        return {logger: timer for (broker, logger), timer in pending.items() if broker == self._broker}

    def update_view(self) -> None:
        """Reload the levels if they are due or a timer has ended, and show the levels that were not restored."""
        timers = self._broker_timers
        if len(timers) != self._timer_count:
            self._timer_count = len(timers)
            self._reader.invalidate()
        if self.is_shown:
            self._reader.refresh_if_due()
        failures = [timer.failure_message for timer in timers.values() if timer.failure is not None]
        self._failures.display = bool(failures)
        self._failures.show(tuple((TextRun(f"✕ {safe(text)}", Tone.BAD),) for text in failures))
        super().update_view()

    def build(self) -> Steps[RowModel]:
        """Build a row for each logger whose name matches the filter."""
        yield from ()
        listed = rows.logger_rows(self._levels or {}, self._broker_timers, self.state.clock_ms() / 1000)
        return TupleModel([row for row in listed if self.name_filter.matches(str(row.key))])

    def title(self) -> Line:
        name = TextRun(f"Broker {self._broker} log levels", Tone.TITLE)
        count = "not loaded" if self._levels is None else counted(len(self._levels), "logger")
        return (name, TextRun(f"  {count}", Tone.MUTED))

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus any failure to refresh the levels."""
        return (*super().faults(), *self._reader.faults("log levels", f"broker {self._broker}"))

    def empty_text(self, model: RowModel) -> str:
        if self._levels is not None:
            return self.name_filter.no_match_message
        error = self._reader.error
        return "Loading…" if error is None else f"Cannot read the log levels: {safe(str(error)).rstrip('.')}."

    def offered_commands(self) -> frozenset[str]:
        changes = () if self.table.cursor_key is None else ("edit-config", "set-log-level")
        return super().offered_commands().union(changes)

    def resource_for(self, key: Hashable) -> SelectedLogger | None:
        """Return the logger with this name."""
        return SelectedLogger(self._broker, key) if isinstance(key, str) else None

    def current_selection(self) -> Selection:
        """Return the logger under the cursor."""
        return Selection(resource=self.resource_for(self.table.cursor_key), listed=SelectedLogger.kind)

    def _row_subject(self, key: Hashable) -> Subject:
        return subject_of(Kind.LOGGER, key).within(Kind.BROKER, self._broker)
