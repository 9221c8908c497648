"""The screen that charts message and byte rates over time."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from datetime import UTC
from typing import ClassVar, Final

from textual.widget import Widget

from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console.state import ConsoleState
from ktui.tui.exports.new_files import write_new_files
from ktui.tui.text import chart_data as chart
from ktui.tui.text.chart_data import SPANS, ChartQuery, ThroughputMeasure
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Say
from ktui.tui.views.view import View
from ktui.widgets.charts.chart_data import ChartData
from ktui.widgets.text.cells import Line, TextRun, Tone

_SPAN_STEPS: Final = {"shorter": -1, "longer": 1}


class ChartView(View):
    """A chart of the message or byte rate of the cluster, a broker or topics over a selectable time range."""

    ABOUT = HelpPage(
        "Throughput over time.",
        (
            ("a b c", "each line is labelled with a letter; a gap means no data"),
            ("┊", "a broker left or joined, or the controller changed"),
        ),
        (
            ("shorter", "show a shorter time range"),
            ("longer", "show a longer time range"),
            ("next-tab", "switch between messages and bytes"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "next-tab": "bytes, messages",
        "export": "export",
        "shorter": "shorter",
        "longer": "longer",
    }

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        # Imported on first use, so that the console starts faster.
        from ktui.widgets.charts.chart import Chart

        self._chart = Chart(glyphs=state.glyphs)
        self._chart.can_focus = True
        self._subject: chart.ChartSubject = None
        self._measure = ThroughputMeasure.MESSAGES
        self._span = 0
        self._last_query: ChartQuery | None = None

    def content(self) -> Sequence[Widget]:
        return (self._chart,)

    def focus_content(self) -> None:
        self._chart.focus()

    def show_location(self, place: Location) -> None:
        self._subject = place.subject
        super().show_location(place)

    def update_view(self) -> None:
        """Redraw the chart, immediately if the user has changed its subject, measure or time range."""
        super().update_view()
        query = self._current_query()
        is_new_query = query != self._last_query
        self._last_query = query
        self._chart.show(self._build_chart_data(query), at_once=is_new_query)

    def _current_query(self) -> ChartQuery:
        """Return the chart's current subject, measure, time range and time zone."""
        times = self.state.times
        zone = UTC if times.is_utc else times.zone
        return ChartQuery(self._subject, self._measure, SPANS[self._span], zone)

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

    def remarks(self) -> Sequence[Line]:
        """Return the list of time ranges, with the active one highlighted."""
        runs = []
        for number, span in enumerate(SPANS):
            is_active = number == self._span
            text = f" [{span.words}]" if is_active else f"  {span.words} "
            runs.append(TextRun(text, Tone.ACCENT if is_active else Tone.MUTED))
        return (tuple(runs),)

    def offered_commands(self) -> frozenset[str]:
        return frozenset({"next-tab", "shorter", "longer", "export", "copy"})

    def run_command(self, name: str) -> None:
        """Switch the measure, change the time range or export the chart."""
        match name:
            case "next-tab":
                self._measure = (
                    ThroughputMeasure.BYTES
                    if self._measure is ThroughputMeasure.MESSAGES
                    else ThroughputMeasure.MESSAGES
                )
            case "shorter" | "longer":
                self._span = min(len(SPANS) - 1, max(0, self._span + _SPAN_STEPS[name]))
            case "export":
                self.post_message(Say(self._export()))
        self.update_view()

    def _export(self) -> str:
        """Write the chart as text and SVG files to the current directory, and return a message about the result."""
        # All charts share one timestamp while paused, so the file name needs the measure and range too.
        variant = f"{self._measure.value}-{SPANS[self._span].words.replace(' ', '')}"
        stem = f"{chart.file_stem(self._subject, self.state.now())}-{variant}"
        return write_new_files(stem, {"txt": [self._chart.export_text()], "svg": [self._chart.export_svg()]})

    def visible_topics(self) -> Collection[str]:
        """Return the topics in the chart."""
        return chart.subject_topics(self._subject)

    def current_topic(self) -> str | None:
        """Return the first topic in the chart, or None if the chart has no topics."""
        names = chart.subject_topics(self._subject)
        return names[0] if names else None

    def location_for_command(self, command: str) -> Location | None:
        """Return this chart's own location for the `chart` command, or None for other commands."""
        return Location(ScreenName.CHART, self._subject) if command == "chart" else None

    def clipboard_text(self) -> str | None:
        """Return the chart as plain text."""
        return self._chart.export_text()
