"""The view of a count, which keeps counting as records arrive."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import ClassVar

from textual import on
from textual.message import Message
from textual.timer import Timer
from textual.widget import Widget

from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.adapters.records.query_spec import RecordCounts, RecordField
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import parse_start
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.page_stack import Location
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.search_messages import describe_search_progress
from ktui.tui.text.sanitise import safe
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate
from ktui.tui.views.records.counts.rows import CountRows, count_columns
from ktui.tui.views.records.tail.lines import footnote_lines, rate_limit_message
from ktui.tui.views.records.tail.queries import QueryRun, counting_by, group_location, query_labels
from ktui.tui.views.records.tail.read_options import parse_rate_limit
from ktui.tui.views.records.tail.run import HIDDEN_TIMEOUT_S
from ktui.tui.views.table_view import TableView
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

_NO_COUNTS = RecordCounts()


class RecordCountsView(TableView):
    """A table with the number of matching records for each value of some fields."""

    ABOUT = HelpPage(
        "Count the matching records by their fields.",
        (
            ("(missing)", "records without the field"),
            ("(undecodable)", "records whose value is not JSON"),
            ("at least", "not all records have been counted"),
        ),
        (
            ("open", "show the records of the row"),
            ("count", "count by other fields"),
            ("from", "choose where to start counting"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "records",
        "count": "count by",
        "from": "start at",
        "export": "export",
    }
    COLUMNS = count_columns((), _NO_COUNTS, 0)
    HAS_FILTER = False

    class Arrived(Message):
        """A message from the feed's thread that newer counts are available."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._footnotes = LinesPanel(wrap=True, classes="footnote")
        self._location: Location | None = None
        self._run: QueryRun | None = None
        self._snapshot = TailSnapshot(TailSpec(""))
        self._rows = CountRows(_NO_COUNTS, 0)
        self._stop_timer: Timer | None = None

    def content(self) -> Sequence[Widget]:
        return (self.table, self._footnotes)

    def show_location(self, place: Location) -> None:
        """Show the screen, and start counting unless the user is returning from the records of a row."""
        if self._stop_timer is not None:
            self._stop_timer.stop()
        if place.tail is not None and place is not self._location:
            self._location = place
            self._start(place.tail)
        super().show_location(place)

    def hide(self) -> None:
        """Hide the view, and schedule the count to stop if the view stays hidden."""
        super().hide()
        self._stop_timer = self.set_timer(HIDDEN_TIMEOUT_S, self._stop)

    def on_unmount(self) -> None:
        self._stop()

    def _stop(self) -> None:
        if self._run is not None:
            self._run.stop()

    def _start(self, spec: TailSpec) -> None:
        self._stop()
        self._snapshot = TailSnapshot(spec)
        self._run = QueryRun(self.state, spec, lambda _: self.post_message(self.Arrived()))
        self.table.show(CountRows(_NO_COUNTS, 0))
        self.set_filter("")
        self.rebuild_from_start()

    @property
    def _fields(self) -> tuple[RecordField, ...]:
        return self._snapshot.spec.query.count_by or ()

    @property
    def _counts(self) -> RecordCounts:
        return self._snapshot.groups or _NO_COUNTS

    @property
    def _bar_width(self) -> int:
        return self.available_width // (3 + len(self._fields))

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        return count_columns(self._fields, self._counts, self._bar_width)

    @on(Arrived)
    def _show_first_rows(self, event: Arrived) -> None:
        """Show the first rows at once. After that, each tick takes the newest counts."""
        event.stop()
        if self.is_shown and not self._counts.total:
            self.update_view()

    def update_view(self) -> None:
        """Take the newest counts, unless the console is paused."""
        if self._run is not None and not self.state.is_paused:
            self._snapshot = self._run.take() or self._snapshot
        self._fit_columns()
        if (lines := self._footer()) != self._footnotes.lines:
            self._footnotes.show(lines)
        super().update_view()

    def _footer(self) -> tuple[Line, ...]:
        view = self._snapshot
        total = f"{view.count_qualifier}{counted(self._counts.total, 'record')} from {view.spec.start}"
        if view.state in (TailState.WAITING, TailState.ENDED) and view.why_incomplete:
            total += f": {view.why_incomplete}"
        if older := view.account.older_than_start:
            total += f" ({older:,} older than the start time)"
        if view.stopped is StopReason.END:
            view = replace(view, message=None)
        return (*footnote_lines(view, self._run.failure if self._run else None), (TextRun(safe(total)),))

    def build(self) -> Steps[RowModel]:
        yield from ()
        if (self._rows.counts, self._rows.bar_width) != (self._counts, self._bar_width):
            self._rows = CountRows(self._counts, self._bar_width)
        return self._rows

    def empty_text(self, model: RowModel) -> str:
        if model.count or self._run is None:
            return super().empty_text(model)
        return (
            "No records were counted."
            if self._snapshot.state in (TailState.WAITING, TailState.ENDED)
            else "Counting…"
        )

    def title(self) -> Line:
        spec = self._snapshot.spec
        return (
            TextRun(safe(f"{spec.topic} by {', '.join(field.name for field in self._fields)}"), Tone.TITLE),
            TextRun(safe(f"  {spec.filter.text}".rstrip()), Tone.ACCENT),
            *query_labels(spec.query),
        )

    def status_notes(self) -> Sequence[Line]:
        """Return the sort order and the state of the count."""
        match self._snapshot.state:
            case TailState.ENDED:
                state = TextRun(f"ended ({self.state.key('follow')} counts again)", Tone.MUTED)
            case TailState.WAITING:
                state = TextRun("following", Tone.GOOD)
            case _:
                state = TextRun(describe_search_progress(self._snapshot) or "counting", Tone.ACCENT)
        return (*super().status_notes(), (state,))

    def offered_commands(self) -> frozenset[str]:
        offered = {
            "count",
            "from",
            "rate-limit",
            "follow" if self._snapshot.state is TailState.ENDED else "stop-search",
        }
        return super().offered_commands() | offered | ({"open"} if self.table.cursor_key else set())

    def run_command(self, name: str) -> None:
        if name == "stop-search":
            self._stop()
        elif (
            name in ("follow", "refresh")
            and self._run is not None
            and self._snapshot.state is TailState.ENDED
        ):
            self._start(self._run.spec)

    def run_with_argument(self, name: str, argument: str) -> str:
        """Change the fields, the start position or the rate limit. Raises `CommandError` for a bad argument."""
        if self._run is None or name not in self.offered_commands():
            return super().run_with_argument(name, argument)
        spec = self._run.spec
        if name == "rate-limit":
            self._run.update_spec(replace(spec, bytes_per_s=parse_rate_limit(argument)))
            return rate_limit_message(self._run.spec.bytes_per_s)
        if name == "count":
            spec = counting_by(spec, argument)
        else:
            try:
                start = parse_start(argument, round(self.state.now() * 1000), self.state.times.shown_zone)
            except ValueError as error:
                raise CommandError(str(error)) from None
            spec = replace(spec, start=start)
        self._start(spec)
        self.update_view()
        return f"Counting from {spec.start}."

    @on(BigTable.Selected)
    def _show_records(self, event: BigTable.Selected) -> None:
        event.stop()
        if self._run is not None and isinstance(event.key, tuple):
            self.post_message(Navigate(group_location(self._run.spec, self._snapshot, event.key)))
