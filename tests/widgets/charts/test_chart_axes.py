from datetime import UTC, datetime, timedelta, timezone
from zoneinfo import ZoneInfo

import pytest

from ktui.widgets.charts.chart_axes import (
    short_number,
    time_range_labels,
    time_ticks,
    value_axis_labels,
    value_axis_ticks,
)

NOON = datetime(2026, 3, 28, 12, tzinfo=UTC).timestamp()
BERLIN = ZoneInfo("Europe/Berlin")


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (0.0, "0"),
        (0.25, "0.25"),
        (12.0, "12"),
        (999.4, "999"),
        (999.9, "1k"),
        (8_123.0, "8.12k"),
        (20e6, "20M"),
        (3e9, "3G"),
        (7.5e12, "7.5T"),
        (-2500.0, "-2.5k"),
        (0.00001, "1e-05"),
    ],
)
def test_axis_label_uses_three_significant_digits_and_a_suffix(value: float, text: str) -> None:
    assert short_number(value) == text


@pytest.mark.parametrize(
    ("lowest", "highest", "most", "marks"),
    [
        (10, 9_000, 6, (0, 2_000, 4_000, 6_000, 8_000, 10_000)),
        (10, 9_000, 2, (0, 10_000)),
        (0, 10_000, 5, (0, 2_500, 5_000, 7_500, 10_000)),
        (0, 0, 3, (0, 0.5, 1)),
        (0.002, 0.01, 3, (0, 0.005, 0.01)),
        (-5, 5, 2, (-5, 0, 5)),
        (-40, -10, 3, (-40, -20, 0)),
    ],
)
def test_chart_value_axis_spans_zero_and_all_values(
    lowest: float, highest: float, most: int, marks: tuple[float, ...]
) -> None:
    assert value_axis_ticks(lowest, highest, most) == pytest.approx(marks)


@pytest.mark.parametrize("most", range(2, 12))
@pytest.mark.parametrize("highest", [1, 3, 7.3, 99, 1e-6, 123_456_789])
def test_y_axis_covers_the_highest_value_without_exceeding_the_tick_limit(most: int, highest: float) -> None:
    marks = value_axis_ticks(0, highest, most)
    assert 2 <= len(marks) <= most
    assert marks[-1] >= highest * (1 - 1e-9)
    assert marks[-2] < highest


@pytest.mark.parametrize(
    ("seconds", "most", "labels"),
    [
        (300, 6, ["12:00", "12:01", "12:02", "12:03", "12:04", "12:05"]),
        (20, 4, ["12:00:00", "12:00:05", "12:00:10", "12:00:15"]),
        (3_600, 4, ["12:00", "12:15", "12:30", "12:45"]),
        (86_400, 4, ["12:00", "18:00", "03-29", "06:00"]),
        (86_400 * 6, 3, ["03-29", "03-31", "04-02"]),
    ],
)
def test_chart_time_ticks_are_round_and_limited_in_number(seconds: int, most: int, labels: list[str]) -> None:
    ticks = time_ticks(NOON, NOON + seconds, most, zone=UTC)
    assert [tick.label for tick in ticks] == labels


def test_chart_time_tick_label_matches_the_timestamp_of_the_tick() -> None:
    for tick in time_ticks(NOON + 7.5, NOON + 3_000.2, 9, zone=UTC):
        assert f"{datetime.fromtimestamp(tick.at, UTC):%H:%M:%S}" == f"{tick.label}:00"


def test_chart_time_ticks_are_round_in_the_displayed_time_zone() -> None:
    nepal = timezone(timedelta(hours=5, minutes=45))
    assert [tick.label for tick in time_ticks(NOON, NOON + 7_200, 4, zone=nepal)] == [
        "18:00",
        "18:30",
        "19:00",
        "19:30",
    ]
    assert [tick.label for tick in time_ticks(NOON, NOON + 600, 6, zone=nepal)][:2] == ["17:46", "17:48"]


def test_chart_hour_ticks_stay_round_across_a_daylight_saving_change() -> None:
    start = datetime(2026, 3, 28, 22, tzinfo=BERLIN).timestamp()
    ticks = time_ticks(start, start + 12 * 3_600, 6, zone=BERLIN)
    assert [tick.label for tick in ticks] == ["22:00", "03-29", "04:00", "06:00", "08:00", "10:00"]
    days = time_ticks(start, start + 4 * 86_400, 5, zone=BERLIN)
    assert [datetime.fromtimestamp(tick.at, BERLIN).hour for tick in days] == [0, 0, 0, 0]


def test_chart_time_range_has_a_long_a_medium_and_a_short_label() -> None:
    assert time_range_labels(NOON, NOON + 300, UTC) == (
        "2026-03-28 12:00:00 to 12:05:00 UTC",
        "12:00:00 to 12:05:00 UTC",
        "12:00 to 12:05 UTC",
    )
    assert time_range_labels(NOON, NOON + 86_400, UTC) == (
        "2026-03-28 12:00:00 to 2026-03-29 12:00:00 UTC",
        "03-28 12:00 to 03-29 12:00 UTC",
        "03-28 to 03-29 UTC",
    )


def test_chart_local_time_uses_the_time_zone_of_the_process() -> None:
    here = datetime.fromtimestamp(NOON, UTC).astimezone()
    assert time_range_labels(NOON, NOON, None)[2].endswith(str(here.tzname()))
    days = time_ticks(NOON, NOON + 3 * 86_400, 4, zone=None)
    assert [datetime.fromtimestamp(tick.at, UTC).astimezone().hour for tick in days] == [0, 0, 0]


@pytest.mark.parametrize(
    ("marks", "labels"), [((0, 0.01, 0.02), ["0", "0.01", "0.02"]), ((0, 0.5, 1), ["0.0", "0.5", "1.0"])]
)
def test_y_axis_uses_extra_decimal_places_only_to_avoid_duplicate_labels(marks, labels):
    assert value_axis_labels(marks, "{:.1f}".format) == labels
