"""A curve with a scale and times, which moves by whole cells."""

from dataclasses import replace
from datetime import UTC

from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate, PastRate
from ktui.widgets.charts.area_chart import AreaData, area_chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Tone, plain
from ktui.widgets.text.fitting import cell_width

END = 1_795_442_400.0


def steps(*values: float | None, each: int = 20) -> AreaData:
    """Return data in which each value lasts for `each` seconds."""
    count = each * len(values)
    points = [(END - count + second + 1, values[second // each]) for second in range(count)]
    return AreaData(points, END, float(count), short_number, UTC)


def drawn(data: AreaData, width: int = 64, height: int = 5, glyphs: Glyphs = Glyphs.BLOCKS) -> list[str]:
    lines = area_chart(data, width, height, glyphs)
    assert {cell_width(line) for line in lines} <= {width}
    return [plain(line) for line in lines]


def test_area_chart_draws_values_to_scale_and_missing_data_as_dots() -> None:
    lines = drawn(steps(100, None, 50))
    assert lines[0] == "100 " + "⣿" * 20 + " " * 40
    assert lines[3][4:] == "⣿" * 20 + "·" * 20 + "⣿" * 20
    assert lines[3].startswith("  0 ")
    assert lines[4].endswith("14:00:00")


def test_area_chart_draws_a_tiny_value_differently_from_zero() -> None:
    lines = drawn(steps(100, 0, 0.1))
    assert lines[3][4:] == "⣿" * 20 + "_" * 20 + "⣀" * 20


def test_event_label_moves_to_whichever_side_of_its_chart_marker_has_room() -> None:
    data = steps(60, 60, 60)
    early = replace(data, happened=(ChartEvent(END - 50, "broker 2 left", Tone.BAD),))
    late = replace(data, happened=(ChartEvent(END - 5, "broker 2 left", Tone.BAD),))
    assert "┊ broker 2 left " in drawn(early)[0]
    assert " broker 2 left ┊" in drawn(late)[0]
    assert all("┊" in line for line in drawn(late)[:4])
    assert "broker" not in drawn(early, 20)[0]


def test_an_ascii_area_chart_contains_only_ascii() -> None:
    assert all(line.isascii() for line in drawn(steps(100, 50, 0), glyphs=Glyphs.ASCII))


def test_an_area_chart_scrolls_only_by_whole_cells() -> None:
    data = steps(100, 50, 100, each=100)
    top_row = drawn(data)[0][4:]
    assert top_row.startswith("⣿" * 20 + " ")
    # Each of the 60 cells covers five seconds.
    for second, cells in enumerate([0, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2]):
        assert drawn(replace(data, end=END + second))[0][4:].startswith(top_row[cells:])


def test_an_area_chart_with_too_little_space_is_empty() -> None:
    assert drawn(steps(1), 12) == []
    assert drawn(steps(1), 60, 1) == []


def test_overlapping_chart_marker_labels_are_stacked() -> None:
    marks = tuple(ChartEvent(END - ago, f"broker {ago} left", Tone.BAD) for ago in (12, 5))
    lines = drawn(replace(steps(100, 10, 10), happened=marks))
    assert "broker 5 left ┊" in lines[0]
    assert "broker 12 left ┊" in lines[1]


def test_area_chart_draws_uncertain_values_differently_from_exact_values() -> None:
    for glyphs in Glyphs:
        baseline = drawn(steps(None, 100, LowerBound(100), 0, None, each=12), glyphs=glyphs)[3][4:]
        assert len(set(baseline[6::12])) == 5, baseline


def test_area_chart_clips_a_brief_spike_but_rescales_for_a_sustained_one() -> None:
    burst = drawn(steps(*[100] * 30, 5_000, *[100] * 29, each=1))
    assert burst[0].startswith("100 ")
    assert "peak 5k" in "".join(burst)
    assert drawn(steps(*[100] * 55, *[5_000] * 5, each=1))[0].startswith("5k ")


def test_catch_up_of_many_seconds_is_clipped_and_marked_but_a_long_rise_is_not() -> None:
    catch_up = drawn(steps(*[60] * 10, 900, *[60] * 9, each=15))
    assert catch_up[0].split()[0] == "100"
    assert "peak 900" in catch_up[0]
    assert drawn(steps(60, 60, 900, 60, 60, each=60))[0].split()[0] == "1k"


def test_label_moves_to_the_time_axis_instead_of_covering_the_curve() -> None:
    full = steps(100, 100, 100)
    event = ChartEvent(END - 30, "broker 2 missing", Tone.BAD)
    *curve, axis = drawn(replace(full, happened=(event,)), height=3)
    assert [row.replace("┊", "⣿") for row in curve] == drawn(full, height=3)[:-1]
    assert f" {event.words} " in axis


def test_estimates_are_as_high_as_exact_values() -> None:
    values = (kind(rate) for rate in (150, 800, 2_000) for kind in (PastEstimate, PastRate))
    lines = drawn(steps(*values, each=10), width=63, height=4)
    assert [line[8::10] for line in lines[:3]] == ["    ░⣿", "  ⢀⣀░⣿", "⢀⣀░⣿░⣿"]
