"""The screen that compares the brokers' latency and explains it for the selected broker."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar

from textual import on

from ktui.adapters.brokers.latency.model import BrokerLatency
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.rates import SparkWidths
from ktui.tui.subject import Kind, Subject, subject_of
from ktui.tui.text.latency import slow_brokers_text
from ktui.tui.views.brokers.latency import rows
from ktui.tui.views.detailed_table import DetailedTableView, heading
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line


class LatencyView(DetailedTableView):
    """A table of response times and Produce phases, with the diagnosis of the selected broker below it."""

    ABOUT = HelpPage(
        "Which broker is slow, and why.",
        rows.TABLE.legend(),
        (("open", "show the broker's partitions"),),
    )
    KEYS: ClassVar[Mapping[str, str]] = {"open": "partitions"}
    SPARKS = SparkWidths(8, 20, 40)
    COLUMNS = rows.columns(SPARKS.narrow, has_metrics=False)
    HAS_FILTER = False
    SHOWS_PROBES = True
    KEEPS_DETAILS = True
    TABLE_SHARE = 0.4

    _opened_at: Location | None = None
    """The location whose broker is still to be selected."""

    @property
    def _brokers(self) -> Mapping[int, BrokerLatency]:
        return self.cluster_state.latency.brokers

    @property
    def _has_metrics(self) -> bool:
        return any(each.metrics_wait_s is not None for each in self._brokers.values())

    _ROWS = Kind.BROKER

    def show_location(self, place: Location) -> None:
        """Show the table, and select the location's broker or else a slow one."""
        self._opened_at = place
        super().show_location(place)

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return rows.columns(spark_width, has_metrics=self._has_metrics)

    def build(self) -> Steps[RowModel]:
        yield from ()
        width = self.spark_width
        has_metrics = self._has_metrics
        return TupleModel([rows.row(each, width, has_metrics=has_metrics) for each in self._brokers.values()])

    def show_model(self, model: RowModel) -> None:
        if self.table_columns() != self.table.columns:
            self._fit_columns()
        super().show_model(model)
        if self._opened_at is not None and model.count:
            subject = self._opened_at.subject
            self._opened_at = None
            slow = (each.broker for each in self._brokers.values() if each.is_slow)
            self.table.move_to_key(next(slow, None) if subject is None else subject)

    def details(self) -> Steps[Sequence[Line]]:
        yield from ()
        key = self.table.cursor_key
        width = self.detail_panel.content_size.width or self.size.width
        if not isinstance(key, int) or key not in self._brokers:
            return ()
        lines = [heading((TextRun(f"Broker {key}", Tone.TITLE),), width)]
        for line in rows.detail_lines(self._brokers[key]):
            lines += wrap_line(line, width) if len(line) == 1 else [line]
        return lines

    def title(self) -> Line:
        return TextRun("Latency", Tone.TITLE), TextRun(
            f"  {slow_brokers_text(self._brokers.values())}", Tone.WARN
        )

    def empty_text(self, model: RowModel) -> str:
        if self.state.player is not None:
            return "A recording stores the warnings about slow brokers, but not the measurements."
        return super().empty_text(model) if self._brokers else "Measuring…"

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | (set() if self.table.cursor_key is None else {"open"})

    def _row_subject(self, key: Hashable) -> Subject:
        return subject_of(Kind.BROKER, key)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        event.stop()
        if isinstance(event.key, int):
            self.post_message(Navigate(Location(ScreenName.BROKER, event.key)))
