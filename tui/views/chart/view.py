"""The screen that charts message and byte rates over time."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import UTC
from typing import ClassVar, Final

from textual.binding import Binding, BindingType
from textual.widget import Widget

from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console.state import ConsoleState
from ktui.tui.exports.new_files import write_new_files
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text import chart_data as chart
from ktui.tui.text.chart_data import SPANS, TOPIC_SPANS, ChartQuery, ChartSpan, ThroughputMeasure
from ktui.tui.text.sanitise import safe
from ktui.tui.views.chart.footer import cursor_line, legend_line, past_lines, step_mean
from ktui.tui.views.chart.past import ChartPast
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.tui.views.view import View
from ktui.widgets.charts.chart_data import ChartData
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.widgets.charts.chart import Chart

_SPAN_STEPS: Final = {"zoom-in": -1, "zoom-out": 1}
_BEFORE_CHANGE_S: Final = 30


class ChartView(View):
    """A chart of the message or byte rate of the cluster, a broker or topics over a selectable time range."""

    ABOUT = HelpPage(
        "Throughput over time.",
        (
            ("a b c", "each line is labelled with a letter; a gap means no data"),
            ("┊", "a broker went down or joined, or the controller changed"),
            ("Dotted line", "the past, from record timestamps; ░ is an estimate"),
            ("← →", "move the cursor; shift: ten steps; ↑: to the peak"),
        ),
        (
            ("open", "show the topic's records from the cursor's time"),
            ("zoom-in", "show a shorter time range"),
            ("zoom-out", "show a longer time range"),
            ("next-tab", "switch between messages and bytes"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "records",
        "zoom-in": "shorter",
        "zoom-out": "longer",
        "next-tab": "bytes, messages",
        "split-chart": "break down",
        "export": "export",
    }
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("left", "move_cursor(-1)", show=False),
        Binding("right", "move_cursor(1)", show=False),
        Binding("shift+left,pageup", "move_cursor(-10)", show=False),
        Binding("shift+right,pagedown", "move_cursor(10)", show=False),
        Binding("up", "find_peak", show=False),
        Binding("enter", "open_records", show=False),
    ]

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)

        self._chart = Chart(glyphs=state.glyphs)
        self._chart.can_focus = True
        self._subject: chart.ChartSubject = None
        self._measure = ThroughputMeasure.MESSAGES
        self._span = 0
        self._breakdown: tuple[RateKey, ...] = ()
        """The series beside the total. They are chosen once, so that their letters do not change with the ranking."""
        self._last_query: tuple[ChartQuery, int | None] | None = None
        self._past = ChartPast(state, self, self.update_view)
        self._footer = LinesPanel(wrap=True, classes="footer")
        self._cursor: int | None = None
        """The time that the user has selected, in seconds since the epoch."""

    def content(self) -> Sequence[Widget]:
        return self._chart, self._footer

    def focus_content(self) -> None:
        self._chart.focus()

    def show_location(self, place: Location) -> None:
        if place.subject != self._subject:
            self._subject = place.subject
            self._cursor = None
            self._breakdown = ()
        self._span = min(max(self._span, self._span_of_marks()), len(self._spans) - 1)
        super().show_location(place)

    def _span_of_marks(self) -> int:
        """Return the shortest range that shows the topics' marked changes, unless the user is inspecting another."""
        if self._cursor is not None or self._breakdown:
            return 0
        rates = self.state.rates
        keys = chart.parse_chart_subject(self._subject)
        ages_s = [rates.at - change.at for name, change in (rates.changes or {}).items() if name in keys]
        return sum(span.seconds < max(ages_s, default=0) + _BEFORE_CHANGE_S for span in self._spans)

    def hide(self) -> None:
        super().hide()
        self._past.cancel()

    def on_unmount(self) -> None:
        self._past.cancel()

    @property
    def _has_past(self) -> bool:
        """Return whether the chart shows topics of a live cluster, whose past and records can be read."""
        return isinstance(self._subject, str) and self.state.player is None

    @property
    def _spans(self) -> Sequence[ChartSpan]:
        return TOPIC_SPANS if self._has_past else SPANS

    def update_view(self) -> None:
        """Redraw the chart, immediately if its subject, measure, time range, past or cursor has changed."""
        super().update_view()
        query = self._current_query()
        if self.is_shown:
            self._past.follow(query)
        query = replace(query, past=self._past.traffic)
        start = self._selected_step
        is_new_query = (query, start) != self._last_query
        self._last_query = query, start
        data = self._build_chart_data(query)
        if start is not None:
            data = replace(data, cursor=start + query.span.step_s / 2)
        self._chart.show(data, at_once=is_new_query)
        self._show_footer(data)

    def _show_footer(self, data: ChartData) -> None:
        """Show the values at the cursor or else the legend, followed by the state of the past."""
        state = self.state
        start = self._selected_step
        lines = []
        if start is not None:
            lines.append(cursor_line(data, start, self._steps.step, state.times))
        elif state.player is None:
            lines.append(legend_line(data, state.glyphs))
        has_past = self._measure is ThroughputMeasure.MESSAGES
        if has_past and self._past.traffic is not None:
            lines += past_lines(self._past.traffic, state.key("back"))
        elif has_past and self._past.error is not None:
            lines.append((TextRun(safe(f"Cannot read the past: {self._past.error}"), Tone.WARN),))
        self._footer.display = bool(lines)
        if tuple(lines) != self._footer.lines:
            self._footer.show(tuple(lines))

    @property
    def _steps(self) -> range:
        """Return the start times of the steps that the cursor can select."""
        span = self._spans[self._span]
        now = int(self.state.now())
        return range((now - span.seconds) // span.step_s * span.step_s, now, span.step_s)

    @property
    def _selected_step(self) -> int | None:
        """Return the start of the visible step that is nearest to the cursor, or None without a cursor."""
        if self._cursor is None:
            return None
        steps = self._steps
        return min(steps[-1], max(steps[0], self._cursor - self._cursor % steps.step))

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        """Leave the arrow keys to a replay, where they move through time."""
        return self._has_past if action == "open_records" else self.state.player is None

    def action_move_cursor(self, by: int) -> None:
        """Move the cursor, which appears at the newest step."""
        steps = self._steps
        start = self._selected_step
        self._cursor = steps[-1] if start is None else min(steps[-1], start + by * steps.step)
        self.update_view()

    def action_find_peak(self) -> None:
        """Move the cursor to the highest step of the first series."""
        if (data := self._chart.data) is not None and data.series:
            series = data.series[0]
            steps = self._steps
            self._cursor = max(steps, key=lambda start: step_mean(series, start, steps.step) or 0.0)
            self.update_view()

    def action_open_records(self) -> None:
        """Open the records of the chart's topics from the cursor's time, or the newest ones without a cursor."""
        keys = chart.parse_chart_subject(self._subject)
        start = self._selected_step
        only = f"partition={keys[0][1]}" if len(keys) == 1 and isinstance(keys[0], tuple) else None
        topics = ",".join(self.visible_topics())
        since = "" if start is None else iso_utc(1000 * start)
        self.post_message(Navigate(Location(ScreenName.TAIL, topics, only, since)))

    def _current_query(self) -> ChartQuery:
        """Return the chart's current subject, measure, time range and time zone."""
        times = self.state.times
        zone = UTC if times.is_utc else times.zone
        return ChartQuery(
            self._subject, self._measure, self._spans[self._span], zone, breakdown=self._breakdown
        )

    def _build_chart_data(self, query: ChartQuery) -> ChartData:
        """Compute the series and event markers for a chart query from the current rates and timeline."""
        state = self.state
        now = state.now() if state.rates is EMPTY_RATES else max(state.now(), state.rates.at)
        return chart.chart_data(query, state.rates, state.snapshot, now, state.timeline)

    def title(self) -> Line:
        """Return the title, with the available measures and the active one highlighted."""
        runs = [TextRun("Chart", Tone.TITLE), TextRun(" ")]
        for measure in ThroughputMeasure:
            is_active = measure is self._measure
            text = f" [{measure.value}]" if is_active else f"  {measure.value} "
            runs.append(TextRun(text, Tone.ACCENT if is_active else Tone.MUTED))
        return tuple(runs)

    def status_notes(self) -> Sequence[Line]:
        """Return the list of time ranges, with the active one highlighted."""
        runs = []
        for number, span in enumerate(self._spans):
            is_active = number == self._span
            text = f" [{span.words}]" if is_active else f"  {span.words} "
            runs.append(TextRun(text, Tone.ACCENT if is_active else Tone.MUTED))
        return (tuple(runs),)

    def offered_commands(self) -> frozenset[str]:
        offered = super().offered_commands() | {
            "next-tab",
            "zoom-in",
            "zoom-out",
            "split-chart",
            "export",
            "copy",
        }
        return offered | {"open"} if self._has_past else offered

    def run_command(self, name: str) -> None:
        """Switch the measure, change the time range or export the chart."""
        match name:
            case "next-tab":
                self._measure = (
                    ThroughputMeasure.BYTES
                    if self._measure is ThroughputMeasure.MESSAGES
                    else ThroughputMeasure.MESSAGES
                )
            case "zoom-in" | "zoom-out":
                self._span = min(len(self._spans) - 1, max(0, self._span + _SPAN_STEPS[name]))
            case "split-chart":
                self._toggle_breakdown()
            case "export":
                self.post_message(ShowNotification(self._export()))
            case _:
                super().run_command(name)
        self.update_view()

    def _toggle_breakdown(self) -> None:
        """Add the busiest partitions or brokers to the chart, or remove them."""
        if self._breakdown:
            self._breakdown = ()
            return
        query = replace(self._current_query(), breakdown=None)
        self._breakdown = tuple(chart.breakdown_keys(query, self.state.rates, self.state.snapshot))
        if not self._breakdown:
            raise CommandError(
                "There is nothing to break down. The cluster has a series per broker, and a single topic has "
                "one per partition in the 5 min range of messages."
            )

    def _export(self) -> str:
        """Write the chart as text and SVG files to the current directory, and return a message about the result."""
        # All charts share one timestamp while paused, so the file name needs the measure and range too.
        variant = f"{self._measure.value}-{self._spans[self._span].words.replace(' ', '')}"
        stem = f"{chart.file_stem(self._subject, self.state.now())}-{variant}"
        return write_new_files(stem, {"txt": [self._chart.export_text()], "svg": [self._chart.export_svg()]})

    def visible_topics(self) -> Collection[str]:
        """Return the topics in the chart."""
        return chart.subject_topics(self._subject)

    def _current_subject(self) -> Subject:
        if isinstance(self._subject, int):
            return NO_SUBJECT.within(Kind.BROKER, self._subject)
        return NO_SUBJECT.within(Kind.TOPIC, next(iter(chart.subject_topics(self._subject)), None))

    def location_for_command(self, command: str) -> Location | None:
        """Return this chart's own location for the `chart` command, or None for other commands."""
        return (
            Location(ScreenName.CHART, self._subject)
            if command == "chart"
            else super().location_for_command(command)
        )

    def clipboard_text(self) -> str | None:
        """Return the chart as plain text."""
        return self._chart.export_text()
