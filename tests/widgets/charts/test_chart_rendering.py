import sys
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone
from math import nan

import pytest

from ktui.lower_bound import LowerBound
from ktui.widgets.charts import plotting
from ktui.widgets.charts.chart_data import ChartData, ChartSeries
from ktui.widgets.charts.chart_rendering import RenderedChart, render_chart
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Tone
from tests.widgets.chart_reading import BLOCKS, dots, read_axes

START = datetime(2026, 3, 28, 14, 0, 5, tzinfo=UTC)
AT = START.timestamp()
SECONDS = 300
TIMES = tuple(AT + second for second in range(SECONDS))
RISING = tuple(second * 30.0 for second in range(SECONDS))
SIZES = [(80, 22), (120, 38), (45, 12)]


def one(name: str = "payments", values: tuple[float | None, ...] = RISING, **more: object) -> ChartData:
    return ChartData("Messages", (ChartSeries(name, TIMES, values),), unit="msg/s", zone=UTC, **more)  # type: ignore[arg-type]


def lines(data: ChartData, width: int = 80, height: int = 22) -> list[str]:
    return render_chart(data, width, height).text().splitlines()


@pytest.mark.slow
@pytest.mark.parametrize(("width", "height"), SIZES)
def test_chart_draws_every_point_at_its_time_and_value(width: int, height: int) -> None:
    triangle = tuple(9_000.0 - abs(second - 100) * 45 for second in range(SECONDS))
    text = render_chart(one(values=triangle), width, height).text()
    axes = read_axes(text, START)
    drawn = list(dots(text, axes))
    assert len(drawn) > width
    for time, value in drawn:
        near = (
            abs(second - 100) for second in (time - AT - axes.column_s, time - AT, time - AT + axes.column_s)
        )
        expected = [9_000.0 - distance * 45 for distance in near]
        assert min(expected) - axes.row_height <= value <= max(expected) + axes.row_height
    assert min(time for time, _ in drawn) == pytest.approx(AT, abs=axes.column_s)
    assert max(time for time, _ in drawn) == pytest.approx(AT + SECONDS - 1, abs=axes.column_s)


def test_a_chart_labels_both_axes() -> None:
    shown = lines(one())
    labels = [line.partition("┤")[0].strip() for line in shown if "┤" in line]
    assert labels == ["10k", "7.5k", "5k", "2.5k", "0"]
    assert shown[-1].split() == ["14:01", "14:02", "14:03", "14:04", "14:05"]
    assert [shown[-2][shown[-1].index(label) + 2] for label in shown[-1].split()[:-1]] == ["┬"] * 4
    assert shown[0] == "Messages" + " " * 33 + "2026-03-28 14:00:05 to 14:05:04 UTC".rjust(39)
    assert shown[1] == "msg/s  ━ payments 8.97k"


def test_chart_draws_the_minimum_and_maximum_on_the_bottom_and_top_rows() -> None:
    values = tuple(10_000.0 if second == 150 else 0.0 for second in range(SECONDS))
    shown = lines(one(values=values))
    top = shown[2].partition("┤")[2]
    bottom = shown[-3].partition("┤")[2]
    axes = read_axes("\n".join(shown), START)
    (peak,) = [column for column, character in enumerate(shown[2]) if character in BLOCKS]
    assert top.strip()
    assert axes.time_at(peak) == pytest.approx(AT + 150, abs=axes.column_s)
    assert len(bottom.split()) <= 2
    assert len(bottom.rstrip()) > 70


def test_chart_neither_interpolates_a_data_gap_nor_draws_it_as_zero() -> None:
    values = tuple(None if 100 <= second < 160 else 5_000.0 for second in range(SECONDS))
    text = render_chart(one(values=values), 80, 22).text()
    axes = read_axes(text, START)
    seen = [time - AT for time, _ in dots(text, axes)]
    assert not [second for second in seen if 100 + axes.column_s < second < 160 - axes.column_s]
    assert {second < 100 for second in seen} == {True, False}
    assert {round(value, -3) for _, value in dots(text, axes)} == {5_000}


def test_chart_does_not_connect_samples_that_are_too_far_apart() -> None:
    times = (*TIMES[:50], *TIMES[-50:])
    series = ChartSeries("a", times, (5.0,) * 100, joined_s=3)
    text = render_chart(ChartData("x", (series,), zone=UTC), 80, 22).text()
    axes = read_axes(text, START)
    assert not [time for time, _ in dots(text, axes) if AT + 60 < time < AT + 240]


def test_chart_times_use_the_displayed_time_zone() -> None:
    india = timezone(timedelta(hours=5, minutes=30), "IST")
    data = ChartData("x", (ChartSeries("a", TIMES, RISING),), zone=india)
    shown = lines(data)
    assert shown[-1].split() == ["19:31", "19:32", "19:33", "19:34", "19:35"]
    assert shown[0].endswith("19:30:05 to 19:35:04 IST")


def test_chart_series_are_distinguished_by_letter_and_colour() -> None:
    series = tuple(ChartSeries(name, TIMES, (level,) * SECONDS) for name, level in (("x", 10.0), ("y", 20.0)))
    chart = render_chart(ChartData("Two", series, zone=UTC), 80, 22)
    assert chart.lines[1] == (("a x 10", 0), ("  ", Tone.MUTED), ("b y 20", 1))
    shown = chart.text().splitlines()
    rows = {letter: row for row, line in enumerate(shown) if row > 1 for letter in "ab" if letter in line}
    assert rows["a"] > rows["b"] == 2
    assert {ink for text, ink in chart.lines[2] if set(text) & set(BLOCKS)} == {1}


def test_series_letter_is_repeated_along_each_chart_curve() -> None:
    series = tuple(ChartSeries(name, TIMES, (level,) * SECONDS) for name, level in (("x", 10.0), ("y", 20.0)))
    shown = lines(ChartData("Two", series, zone=UTC), 120)[2:-2]
    places = {letter: [line.index(letter) for line in shown if letter in line] for letter in "ab"}
    counts = {letter: sum(line.count(letter) for line in shown) for letter in "ab"}
    assert min(counts.values()) >= 5
    assert places["a"] != places["b"]


@pytest.mark.slow
def test_chart_draws_an_event_as_a_labelled_vertical_line_behind_the_curve() -> None:
    at = START.replace(minute=3, second=0).timestamp()
    data = one(values=(5.0,) * SECONDS)
    marked = lines(replace(data, happened=(ChartEvent(at, "broker 2 left", Tone.BAD),)))
    column = marked[-1].index("14:03") + 2
    assert marked[2][column:] == "┊ broker 2 left"
    crossed = [line[column] for line in marked[2:-2]]
    assert sum(sign != "┊" for sign in crossed) == 1
    earlier = ChartEvent(AT - 60, "broker 2 left", Tone.BAD)
    assert lines(replace(data, happened=(earlier,))) == lines(data)


def test_chart_legend_says_when_the_newest_sample_is_missing() -> None:
    assert lines(one(values=(*RISING[:-1], None)))[1] == "msg/s  ━ payments no sample"


@pytest.mark.slow
def test_chart_legend_wraps_to_more_lines_and_reports_omitted_series() -> None:
    def legend(width: int, height: int, count: int = 6) -> list[str]:
        series = tuple(ChartSeries(f"topic-{at}", TIMES, (5.0,) * SECONDS) for at in range(count))
        shown = lines(ChartData("Many", series, unit="msg/s", zone=UTC), width, height)
        return shown[1 : next(at for at, line in enumerate(shown) if "┤" in line)]

    assert legend(120, 22) == [
        "msg/s  " + "  ".join(f"{letter} topic-{at} 5" for at, letter in enumerate("abcdef"))
    ]
    assert legend(50, 22) == [
        "msg/s  a topic-0 5  b topic-1 5  c topic-2 5",
        "d topic-3 5  e topic-4 5  f topic-5 5",
    ]
    assert legend(50, 12) == ["msg/s  a topic-0 5  b topic-1 5  +4 more"]


@pytest.mark.slow
def test_live_chart_scrolls_only_when_enough_time_has_passed_for_a_whole_column() -> None:
    def body(second: int) -> list[str]:
        end = AT + 300 + second
        return lines(one(start=end - 300, end=end))[2:]

    frames = [body(second) for second in range(12)]
    assert 3 <= len({tuple(frame) for frame in frames}) <= 4


@pytest.mark.parametrize(
    "data",
    [
        ChartData("Nothing"),
        ChartData("Nothing", (ChartSeries("a", (), ()),)),
        ChartData("Nothing", (ChartSeries("a", TIMES, (None,) * SECONDS),)),
        ChartData("Nothing", (ChartSeries("a", TIMES, (nan,) * SECONDS),)),
        ChartData("Nothing", (ChartSeries("a", TIMES, RISING),), start=AT - 900, end=AT - 600),
    ],
)
def test_a_chart_without_samples_shows_a_message(data: ChartData) -> None:
    assert lines(data) == ["Nothing", "", "No samples yet."]


def test_chart_draws_a_single_sample() -> None:
    shown = lines(ChartData("One", (ChartSeries("a", (AT,), (10.0,)),), zone=UTC))
    assert sum(character in BLOCKS for line in shown[2:] for character in line) == 1
    assert shown[2].rstrip()[-1] in BLOCKS
    assert "14:00:00" in shown[-1]


def test_chart_draws_an_all_zero_series_along_the_zero_line() -> None:
    shown = lines(one(values=(0.0,) * SECONDS))
    assert shown[-3].startswith("   0┤")
    assert set(shown[-3]) & set(BLOCKS)


@pytest.mark.parametrize(("width", "height"), [(31, 20), (80, 7), (10, 1), (0, 0), (3, 2)])
def test_chart_omits_the_plot_and_stays_within_bounds_if_the_space_is_too_small(
    width: int, height: int
) -> None:
    chart = render_chart(one(), width, height)
    assert len(chart.lines) <= height
    assert all(len(line) <= width for line in chart.text().splitlines())
    assert "┤" not in chart.text()


@pytest.mark.parametrize(("width", "height"), [(32, 8), (33, 9), (40, 8), (80, 24), (200, 60)])
@pytest.mark.parametrize("count", [1, 7])
def test_a_chart_never_exceeds_the_requested_size(width: int, height: int, count: int) -> None:
    series = tuple(ChartSeries("long-name-" * 9, TIMES, RISING) for _ in range(count))
    chart = render_chart(ChartData("A title " * 9, series, unit="msg/s", zone=UTC), width, height)
    assert len(chart.lines) == height
    assert all(len(line) <= width for line in chart.text().splitlines())


def test_ascii_charts_contain_only_ascii() -> None:
    two = (ChartSeries("x", TIMES, RISING), ChartSeries("y", TIMES, RISING[::-1]))
    for series in (two[:1], two):
        chart = render_chart(ChartData("Long " * 30, series, zone=UTC), 80, 22, glyphs=Glyphs.ASCII)
        assert chart.text().isascii()
    assert "a" in chart.text()


def test_chart_shows_an_error_message_if_plotext_cannot_be_imported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "plotext", None)
    plotting._import_plotext.cache_clear()
    shown = lines(one())
    plotting._import_plotext.cache_clear()
    assert shown[2].startswith("Cannot load the chart library: ")
    assert plotting.DOCUMENTATION not in sys.modules


def test_chart_text_has_no_trailing_spaces() -> None:
    assert RenderedChart(9, 2, ((("a  ", 0), ("  ", 1)), ())).text() == "a\n\n"


def test_chart_shades_values_that_are_only_lower_bounds_and_flags_them_in_the_legend() -> None:
    series = ChartSeries("orders", (0.0, 20.0, 40.0, 60.0), (100.0, 100.0, LowerBound(60), LowerBound(60)))
    text = render_chart(ChartData("Rate", (series,)), 60, 12).text()
    assert "orders ≥60" in text
    assert "░" * 10 in text
