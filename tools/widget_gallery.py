"""Shows the widgets with sample topics, rates and text: `.venv/bin/python -m tools.widget_gallery`."""

import asyncio
from collections.abc import Hashable
from datetime import UTC
from math import sin
from typing import ClassVar, Final

from textual import on
from textual.app import App, ComposeResult
from textual.binding import Binding, BindingType

from ktui.widgets.bars.command_bar import CommandBar
from ktui.widgets.bars.filter_bar import FilterBar
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.charts.chart import Chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.chart_data import ChartData, ChartSeries
from ktui.widgets.charts.sparklines import Aggregation, Glyphs, SparkShape, rate_cell, rate_column
from ktui.widgets.forms.confirm import ConfirmName, Notice
from ktui.widgets.forms.form import FormOutcome, FormScreen, Values
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row, RowModel, TupleModel
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone, line

SAMPLES: Final = 300
FIRST_AT: Final = 1_766_498_400.0
KINDS: Final = ("busy", "broker was down", "bursts", "stopped", "silent", "new")
RATE_COLUMNS: Final = (
    ColumnSpec("name", "NAME", 16, grow=True),
    rate_column("own", "OWN"),
    rate_column("common", "COMMON"),
    rate_column("settled", "5 S", rank=1),
    rate_column("peaks", "PEAKS", rank=2),
    rate_column("ascii", "ASCII", rank=3),
)
PEAKS: Final = SparkShape(fold=Aggregation.MAX)
ASCII: Final = SparkShape(Glyphs.ASCII)
TOPICS = 200_000
COMMANDS = ("topics", "topic", "brokers", "quorum", "problems", "create")

FIELDS = (
    FieldSpec("name", "Name", required=True, hint="letters, digits, . _ -"),
    FieldSpec("partitions", "Partitions", value="6", kind=FieldKind.INT, hint="broker default 1"),
    FieldSpec("rf", "Replication factor", value="3", kind=FieldKind.INT, hint="3 brokers are up"),
    FieldSpec("min_isr", "Min ISR", kind=FieldKind.INT, hint="broker default 1"),
    FieldSpec(
        "policy", "Cleanup", value="delete", kind=FieldKind.CHOICE, choices=("delete", "compact"), hint="← →"
    ),
    FieldSpec("config", "More configs", kind=FieldKind.LINES, hint="one name=value per line"),
)
COLUMNS = (
    ColumnSpec("name", "NAME", 24, grow=True, min_width=16),
    ColumnSpec("part", "PART", 4, Align.RIGHT),
    ColumnSpec("rf", "RF", 2, Align.RIGHT, rank=2),
    ColumnSpec("health", "HEALTH", 18),
    ColumnSpec("rate", "MSG/S", 8, Align.RIGHT, rank=1),
    ColumnSpec("size", "SIZE", 6, Align.RIGHT, rank=3),
    ColumnSpec("retain", "RETAIN", 8, rank=4),
    ColumnSpec("policy", "CLEANUP", 16, rank=5),
)
HEALTH = (
    (TextRun("ok", Tone.MUTED), ""),
    (TextRun("at min ISR", Tone.NORMAL), ""),
    (TextRun("UNDER MIN ISR 2", Tone.WARN), TextRun("▲", Tone.WARN)),
    (TextRun("OFFLINE 1", Tone.BAD), TextRun("✕", Tone.BAD)),
)


def sample_rates(kind: int, turn: int) -> tuple[float | None, ...]:
    """Return the latest sample rates for a traffic pattern, given as an index into `KINDS`."""
    return tuple(_sample_rate(kind, number) for number in range(turn, turn + (4 if kind == 5 else SAMPLES)))


def _sample_rate(kind: int, number: int) -> float | None:
    """Return sample `number` of the traffic pattern `kind`, or None for a gap."""
    wave = 5000 + 3000 * sin(number / 19) + 300 * sin(number * 1.7)
    in_last_half = number % SAMPLES > SAMPLES // 2
    levels = (
        wave,
        None if number % SAMPLES in range(120, 180) else wave / 4,
        9000.0 if number % 60 == 7 else 20.0,
        0.0 if in_last_half else wave,
        0.0,
        wave / 100,
    )
    return levels[kind]


def rate_rows(turn: int) -> RowModel:
    """Return a table of sample sparklines with one row per traffic pattern, `turn` seconds in."""
    return TupleModel([_rate_row(kind, turn) for kind in range(len(KINDS))])


def _rate_row(kind: int, turn: int) -> Row:
    """Return a row that shows one sample traffic pattern in every sparkline style."""
    values = sample_rates(kind, turn)
    newest = values[-1]
    number = "?" if newest is None else short_number(newest)
    tone = Tone.MUTED if newest == 0 else Tone.NORMAL
    settled = SparkShape(per_cell=5, newest=turn + len(values) - 1)
    cells = (
        TextRun(KINDS[kind]),
        rate_cell(number, values, tone=tone),
        rate_cell(number, values, top=9000.0, tone=tone),
        rate_cell(number, values, tone=tone, shape=settled),
        rate_cell(number, values, tone=tone, shape=PEAKS),
        rate_cell(number, values, tone=tone, shape=ASCII),
    )
    return Row(kind, cells)


def rates_chart(turn: int) -> ChartData:
    """Return chart data for three sample traffic patterns over five minutes."""
    times = tuple(FIRST_AT + number for number in range(turn, turn + SAMPLES))
    series = [ChartSeries(KINDS[kind], times, sample_rates(kind, turn)) for kind in range(3)]
    return ChartData("Sample topics", tuple(series), unit="msg/s", zone=UTC, note="5 minutes at 1 s")


class Gallery(App[None]):
    """A demo app that shows the widgets with sample data."""

    ENABLE_COMMAND_PALETTE = False
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("1", "page('table')"),
        Binding("2", "page('lines')"),
        Binding("3", "page('rates')"),
        Binding("4", "page('chart')"),
        Binding("slash", "filter"),
        Binding("colon", "command"),
        Binding("n", "new"),
        Binding("ctrl+d", "delete"),
        Binding("v", "notice"),
        Binding("t", "tick"),
        Binding("q", "quit"),
    ]

    def __init__(self) -> None:
        super().__init__()
        self._turn = 0
        self._marked: frozenset[Hashable] = frozenset()

    def compose(self) -> ComposeResult:
        yield StatusLine(sample_status(0))
        yield BigTable(COLUMNS, empty_text="No topic matches.", sort=("rate", True), id="table")
        yield LinesPanel(OVERVIEW, focusable=True, id="lines")
        yield BigTable(RATE_COLUMNS, id="rates")
        yield Chart(id="chart")
        yield FilterBar()
        yield CommandBar(lambda text: [name for name in COMMANDS if name.startswith(text)])
        yield KeyBar(KEYS)

    def on_mount(self) -> None:
        self.action_page("table")
        self._show_rows()

    def _show_rows(self) -> None:
        """Fill the tables and the chart with sample data for the current tick and filter."""
        count = TOPICS // 10 ** len(self.query_one(FilterBar).text)
        rows = SampleTopicModel(count, turn=self._turn, marked=self._marked)
        self.query_one("#table", BigTable).show(rows)
        self.query_one("#rates", BigTable).show(rate_rows(self._turn))
        self.query_one(Chart).show(rates_chart(self._turn))

    def action_page(self, page: str) -> None:
        """Show and focus the named page, and hide the others."""
        for name in ("table", "lines", "rates", "chart"):
            self.query_one(f"#{name}").display = name == page
        self.query_one(f"#{page}").focus()

    def action_filter(self) -> None:
        """Open the filter bar."""
        self.query_one(FilterBar).open()

    def action_command(self) -> None:
        """Open the command bar."""
        self.query_one(CommandBar).open()

    def action_tick(self) -> None:
        """Advance the sample data by one second."""
        self._turn += 1
        self.query_one(StatusLine).show(sample_status(self._turn))
        self._show_rows()

    def action_notice(self) -> None:
        """Open a sample notice dialog."""
        self.push_screen(Notice("Notice", "Broker 3 did not respond within 2s.", OVERVIEW, tone=Tone.WARN))

    def action_delete(self) -> None:
        """Open a sample confirmation dialog for deleting a topic."""
        self.push_screen(ConfirmName("Delete a topic", DELETION, expected="invoices", keep_open=True))

    def action_new(self) -> None:
        """Open a sample form for creating a topic."""
        self.push_screen(
            FormScreen(
                "New topic",
                FIELDS,
                check=_validate_topic_form,
                submit=_simulate_submit,
                preview=_command_preview,
            )
        )

    @on(BigTable.MarkToggled)
    def _toggle_mark(self, event: BigTable.MarkToggled) -> None:
        """Mark or unmark a table row."""
        self._marked ^= {event.key}
        self._show_rows()

    @on(BigTable.HeaderClicked)
    def _show_sort_column(self, event: BigTable.HeaderClicked) -> None:
        """Move the sort indicator to the clicked column."""
        event.table.sort = (event.column, True)

    @on(FilterBar.FilterChanged)
    @on(FilterBar.FilterClosed)
    def _apply_filter(self) -> None:
        """Simulate filtering the sample table, and show the row count in the filter bar."""
        self._show_rows()
        rows = self.query_one("#table", BigTable).model.count
        self.query_one(FilterBar).set_note(line(TextRun(f"{rows:,} of {TOPICS:,}", Tone.MUTED)))

    @on(ConfirmName.Confirmed)
    async def _simulate_deletion(self, event: ConfirmName.Confirmed) -> None:
        """Show a deletion's progress in the dialog, and report success a second later."""
        event.dialog.set_status((line("The deletion was accepted. Waiting for it to complete."),))
        self.set_timer(1, lambda: event.dialog.finish((line(TextRun("The topic was deleted.", Tone.GOOD)),)))


def _validate_topic_form(values: Values) -> Values:
    """Return an error for the name field if it matches the existing sample topic."""
    name = values["name"]
    return {"name": "this topic already exists"} if name == "invoices" else {}


async def _simulate_submit(values: Values) -> FormOutcome:
    """Simulate creating a topic: wait a second, then fail only for a replication factor of 5."""
    await asyncio.sleep(1)
    if values["rf"] == "5":
        message = "Replication factor 5 is larger than the 3 brokers that are up."
        return FormOutcome(ok=False, message=message, errors={"rf": "must be at most 3"})
    return FormOutcome(ok=True)


def _command_preview(values: Values) -> str:
    """Return the `ktui topic create` command that matches the form's values."""
    partitions = values["partitions"] or "1"
    return f"ktui topic create {values['name'] or 'NAME'} --partitions {partitions} --replication-factor {values['rf']}"


# Sample data
class SampleTopicModel:
    """A row model of `count` sample topics, generated on demand. `turn` varies some of the rates."""

    def __init__(self, count: int, *, turn: int = 0, marked: frozenset[Hashable] = frozenset()) -> None:
        self.count = count
        self._turn = turn
        self._marked = marked

    def row(self, index: int) -> Row:
        """Generate the row of the sample topic at `index`."""
        health, symbol = HEALTH[(index % 97 == 5) + (index % 31 == 7) * 2 + (index % 113 == 11) * 3]
        rate = (index * 7919) % 9000 + (self._turn if index % 10 == 3 else 0)
        cells = (
            TextRun(f"topic-{index:06d}.events"),
            TextRun(str(index % 48 + 1)),
            TextRun("3"),
            health,
            TextRun(f"{rate:,}"),
            TextRun(f"{index % 97}G"),
            TextRun("7d", Tone.MUTED),
            TextRun("delete", Tone.MUTED),
        )
        return Row(index, cells, marked=index in self._marked, sign=symbol)

    def index_of(self, key: Hashable) -> int | None:
        """Return the row index for a key, which is the key itself, or None if there is no such row."""
        return key if isinstance(key, int) and key < self.count else None


def sample_status(turn: int) -> tuple[StatusSegment, ...]:
    """Return sample status line segments for tick number `turn`."""
    return (
        StatusSegment(line(TextRun("local", Tone.ACCENT))),
        StatusSegment(line(TextRun("gallery", Tone.ACCENT)), rank=1),
        StatusSegment(line("KRaft"), rank=2),
        StatusSegment(line("ctrl ", TextRun("101", Tone.MARK), " e7")),
        StatusSegment(line("3/3 brokers")),
        StatusSegment(line("200,000 topics"), rank=3),
        StatusSegment(line(TextRun("▲ UNDER MIN ISR 12", Tone.WARN))),
        StatusSegment(line(f"{12_400 + turn:,}/s"), rank=5, grow_right=True),
        StatusSegment(line(TextRun("live", Tone.GOOD)), grow_right=True),
    )


KEYS = (
    ("1", "table"),
    ("2", "lines"),
    ("3", "sparks"),
    ("4", "chart"),
    ("/", "filter"),
    (":", "command"),
    ("n", "new"),
    ("ctrl+d", "delete"),
    ("v", "notice"),
    ("t", "tick"),
    ("q", "quit"),
)

OVERVIEW: tuple[Line, ...] = (
    line(
        TextRun("Health    ", Tone.TITLE),
        "offline 0  ",
        TextRun("UNDER MIN ISR 12", Tone.WARN),
        "  at min ISR 196",
    ),
    line(
        TextRun("Brokers   ", Tone.TITLE),
        "1 ",
        TextRun("●", Tone.GOOD),
        "  2 ",
        TextRun("✕ missing 41 s", Tone.BAD),
    ),
    line(
        TextRun("Quorum    ", Tone.TITLE), TextRun("101 ◆", Tone.MARK), " e7  102 ", TextRun("●", Tone.GOOD)
    ),
    (),
    *(
        line(TextRun(f"{tone.value:<10}", tone), " text in the tone ", TextRun("a changed word", tone))
        for tone in Tone
    ),
    (),
    *(line(TextRun(f"14:{minute:02d}:07", Tone.MUTED), f"  change {minute}") for minute in range(60)),
)

DELETION: tuple[Line, ...] = (
    line(
        TextRun("invoices", Tone.MARK), "   id 7qXcA9vVQ-2s   in  ", TextRun("prod-eu (production)", Tone.BAD)
    ),
    line("6 partitions · RF 3 · 1.2 GB · 402 msg/s now · last write 0.2 s ago"),
    line("Read by    billing (3 members, lag 12)   archiver (empty since 2 d)"),
    line(TextRun("▲ The topic has active producers and consumers.", Tone.WARN)),
    line("Its definition will be saved, but not its data."),
)


if __name__ == "__main__":
    Gallery().run()
