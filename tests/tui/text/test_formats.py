from datetime import timedelta, timezone

import pytest

from ktui.adapters.common.formats import counted
from ktui.tui.cli.status.json import iso_timestamp
from ktui.tui.text import formats
from ktui.tui.text.times import TimeFormatter
from tests.tui.builders import NOW


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        (None, "?"), (-1, "?"), (0, "0"), (812, "812"), (1023, "1023"), (1024, "1.0Ki"), (4200, "4.1Ki"),
        (10_200, "10Ki"),
        (1_048_000, "1.0Mi"), (1_048_500, "1.0Mi"), (41 * 1024**3, "41Gi"), (3 * 1024**4, "3.0Ti"), (2**60, "1.0Ei"),
    ],
)  # fmt: skip
def test_formatted_sizes_fit_into_five_characters(value: int | None, shown: str) -> None:
    assert formats.size(value) == shown
    assert len(shown) <= 5


def test_size_is_formatted_with_a_unit_such_as_gib() -> None:
    assert formats.size_with_unit(None) == formats.size_with_unit(-1) == "?"
    assert formats.size_with_unit(1) == "1 byte"
    assert formats.size_with_unit(41 * 1024**3) == "41 GiB"


@pytest.mark.parametrize(
    ("seconds", "shown"),
    [(-3, "0s"), (0, "0s"), (41.9, "41s"), (60, "1m"), (3599, "59m"), (3600, "1h"), (86400 * 12, "12d")],
)
def test_ages_are_formatted_with_a_single_unit(seconds: float, shown: str) -> None:
    assert formats.age(seconds) == shown


@pytest.mark.parametrize(
    ("milliseconds", "shown"),
    [(None, "?"), (-1, "forever"), (604_800_000, "7d"), (129_600_000, "36h"), (250, "250ms"), (0, "0ms")],
)
def test_duration_is_formatted_in_the_largest_unit_that_needs_no_rounding(
    milliseconds: int | None, shown: str
) -> None:
    assert formats.duration_ms(milliseconds) == shown


def test_topic_ids_are_formatted_as_in_kafkas_tools() -> None:
    assert formats.topic_id(bytes(range(16))) == "AAECAwQFBgcICQoLDA0ODw"
    assert formats.topic_id(None) == "?"


def test_missing_count_or_impossible_percentage_is_formatted_as_a_question_mark() -> None:
    assert formats.number(1224) == "1,224"
    assert formats.number(None) == "?"
    assert counted(1, "topic") == "1 topic"
    assert counted(2, "topic") == "2 topics"
    assert formats.percent(41, 100) == "41%"
    assert formats.percent(1, 0) == formats.percent(-1, 5) == formats.percent(6, 5) == "?"
    assert formats.signed_percent(0.104) == "+10%"
    assert formats.signed_percent(-0.001) == "0%"


def test_times_are_formatted_in_local_time_or_utc() -> None:
    local = TimeFormatter(zone=timezone(timedelta(hours=2), "HERE"))
    assert local.short(NOW - 91, NOW) == "15:58:29"
    assert local.full(NOW) == "2026-11-23 16:00:00 HERE"
    utc = local.toggled()
    assert utc.clock(NOW) == "14:00:00Z"
    assert utc.short(NOW - 86_400 * 11, NOW) == "Nov 12"
    assert utc.short(NOW - 86_400 * 700, NOW) == "2024-12"
    assert (local.name, utc.name) == ("local time", "UTC")


@pytest.mark.parametrize("at", [NOW * 1_000, NOW * 1_000_000])
def test_a_timestamp_in_microseconds_or_nanoseconds_is_shown_as_unknown(at: float) -> None:
    assert TimeFormatter().short(at, NOW) == TimeFormatter().exact(at, NOW) == "?"
    assert iso_timestamp(at) is None
