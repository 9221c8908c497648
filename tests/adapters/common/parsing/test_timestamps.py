import random
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from zoneinfo import ZoneInfo

import pytest

from ktui.adapters.common.parsing.timestamps import (
    InvalidTimeError,
    format_timestamp_ms,
    iso_utc,
    parse_timestamp_ms,
)

BERLIN = ZoneInfo("Europe/Berlin")
NEW_YORK = ZoneInfo("America/New_York")
HAVANA = ZoneInfo("America/Havana")  # the hour after midnight is shown twice, or skipped
ZONES = (
    UTC,
    BERLIN,
    NEW_YORK,
    HAVANA,
    ZoneInfo("Asia/Kolkata"),
    ZoneInfo("America/Sao_Paulo"),
    timezone(timedelta(hours=1)),
)


def ms(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1000)


NOW = ms("2026-12-19T21:00:00Z")


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("now", "2026-12-19T21:00:00Z"),
        ("09:00", "2026-12-19T09:00:00-05:00"),
        ("9:00", "2026-12-19T09:00:00-05:00"),
        ("17:00", "2026-12-18T17:00:00-05:00"),  # it is 16:00 there
        ("17:00Z", "2026-12-19T17:00:00Z"),
        ("18:35:45.828", "2026-12-18T18:35:45.828-05:00"),
        ("today", "2026-12-19T00:00:00-05:00"),
        ("yesterday", "2026-12-18T00:00:00-05:00"),
        ("yesterday 14:30", "2026-12-18T14:30:00-05:00"),
        ("2h", "2026-12-19T19:00:00Z"),
        ("-2h", "2026-12-19T19:00:00Z"),
        ("-1.5h", "2026-12-19T19:30:00Z"),
        ("\N{MINUS SIGN}2 hours", "2026-12-19T19:00:00Z"),
        ("3 days", "2026-12-16T21:00:00Z"),
        ("14d ago", "2026-12-05T21:00:00Z"),
        ("2026-12-18", "2026-12-18T00:00:00-05:00"),
        ("20261218", "2026-12-18T00:00:00-05:00"),
        ("2026-12-18T12:00", "2026-12-18T12:00:00-05:00"),
        ("2026-12-18 12:00:00,5", "2026-12-18T12:00:00.500-05:00"),
        ("2026-12-18T12:00:00+0530", "2026-12-18T12:00:00+05:30"),
        ("2026-11-24 18:35:45.828 UTC", "2026-11-24T18:35:45.828Z"),
        ("2026-11-24 18:35:45 EST", "2026-11-24T18:35:45-05:00"),
        ("2026-11-01 01:30 EST", "2026-11-01T01:30:00-05:00"),
        ("2026-11-01 01:30 EDT", "2026-11-01T01:30:00-04:00"),
        ("[2026-12-18 12:00:00,5]", "2026-12-18T12:00:00.500-05:00"),
        ("2026/12/18 12:00", "2026-12-18T12:00:00-05:00"),
        ("Fri Dec 18 12:00:00 UTC 2026", "2026-12-18T12:00:00Z"),
        ("Fri Dec  4 12:00:00 EST 2026", "2026-12-04T12:00:00-05:00"),
        ("25.12.2026 04:00", "2026-12-25T04:00:00-05:00"),
        ("12/25/2026", "2026-12-25T00:00:00-05:00"),
        ("12/12/2026, 12:05 AM", "2026-12-12T00:05:00-05:00"),
        ("2026/1/5 12pm", "2026-01-05T12:00:00-05:00"),
        ("5 Jan 2027 04:00", "2027-01-05T04:00:00-05:00"),
        ("Jan 5, 2027 @ 04:00:07.000", "2027-01-05T04:00:07-05:00"),
        ("05-Jan-2027", "2027-01-05T00:00:00-05:00"),
        ("Jan 5, 2027 4:00 AM", "2027-01-05T04:00:00-05:00"),
        ("January 5th, 2027 at 4:00:07\u202fPM", "2027-01-05T16:00:07-05:00"),
        ("Tue, 05 Jan 2027 04:00:00 +0100", "2027-01-05T04:00:00+01:00"),
        ("Tue Jan  5 04:00:00 AM UTC 2027", "2027-01-05T04:00:00Z"),
        ("Tue 05 Jan 2027 04:00:00 PM UTC", "2027-01-05T16:00:00Z"),
        ("Tue  5 Jan 04:00:00 GMT 2027", "2027-01-05T04:00:00Z"),
        ("yesterday 1:30 pm", "2026-12-18T13:30:00-05:00"),
        ("Nov 12 13:58", "2026-11-12T13:58:00-05:00"),
        ("Dec 24", "2025-12-24T00:00:00-05:00"),
        ("1763902800000", "2025-11-23T13:00:00Z"),
    ],
)
def test_timestamps_are_parsed_in_the_local_time_zone(text: str, meant: str) -> None:
    assert parse_timestamp_ms(text, NOW, NEW_YORK) == ms(meant)


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("1763902800", "use milliseconds \\(1763902800000"),
        ("202612180000", "use 2026-12-18T00:00, or"),
        ("20261218000000", "use 2026-12-18T00:00:00, or"),
        ("1763902800000000", "use milliseconds \\(1763902800000\\), not"),
        ("1763902800000000000", "use milliseconds \\(1763902800000\\), not"),
        ("5M", "use 5m for five minutes"),
        ("5 months", "30d for a month"),
        ("5x", "expected a time such as"),
        ("05/01/2027", "write the year first, as in 2027-01-05 or 2027-05-01"),
        ("05.01.2027 04:00", "the day and the month could be swapped"),
        ("31/31/2026", "no such date"),
        ("12.30 Uhr", "expected a time such as"),
        ("2612-12-18", "2612-12-18 05:00:00 UTC is out of range"),
        ("4000000000000", "is out of range"),
        ("1969-12-31", "1969-12-31 05:00:00 UTC is out of range"),
        ("2026-11-01T01:30", "use 2026-11-01T01:30-04:00 or 2026-11-01T01:30-05:00"),
        ("2026-03-08T02:30", "that time was skipped by a daylight saving change"),
        ("2026-11-24 18:35:45 CET", "the local time zone is EST; for another zone, use an offset"),
        ("2026-12-18T12:00+25:00", "the UTC offset must be between"),
        ("13:30 pm", "the hour must be between 1 and 12"),
        ("25:00", "between 00:00 and 23:59"),
        ("2026-13-01", "no such date"),
        *((text, "expected a time such as 2026-11-23T13:00:00Z, yesterday 13:00") for text in (
            "", "-", "12", "soon", "+2h", "12/11/26", "2026-12-18-05:00", "0001-01-01T00:00+14:00",
        )),
    ],
)  # fmt: skip
def test_error_for_an_invalid_timestamp_suggests_a_valid_form(text: str, advice: str) -> None:
    with pytest.raises(InvalidTimeError, match=advice):
        parse_timestamp_ms(text, NOW, NEW_YORK)


def test_date_is_parsed_as_the_start_of_the_day_even_if_dst_changes_at_midnight() -> None:
    assert parse_timestamp_ms("2026-03-08", NOW, HAVANA) == ms("2026-03-08T05:00:00Z")
    assert parse_timestamp_ms("2026-11-01", NOW, HAVANA) == ms("2026-11-01T04:00:00Z")


def test_formatted_timestamp_includes_the_time_zone_and_omits_zero_milliseconds() -> None:
    assert format_timestamp_ms(NOW, BERLIN) == "2026-12-19 22:00:00 CET"
    assert format_timestamp_ms(NOW + 7, UTC) == "2026-12-19 21:00:00.007 UTC"
    assert iso_utc(ms("9999-12-31T23:59:59Z") + 999) == "9999-12-31T23:59:59.999Z"


@pytest.mark.parametrize("zone", ZONES, ids=str)
def test_formatted_timestamps_round_trip_regardless_of_spacing_and_case(zone: tzinfo) -> None:
    chance = random.Random(2026)
    for _ in range(300):
        at_ms = chance.randrange(NOW - 20 * 365 * 86_400_000, NOW)
        shown = chance.choice((format_timestamp_ms(at_ms, zone), iso_utc(at_ms)))
        typed = chance.choice((shown, shown.lower(), f" {shown}\N{NO-BREAK SPACE}"))
        typed = typed.replace(" ", chance.choice((" ", "  ", "\N{NO-BREAK SPACE}", "\t")))
        assert parse_timestamp_ms(typed, NOW, zone) == at_ms, typed


@pytest.mark.parametrize("zone", ZONES, ids=str)
def test_a_timestamp_without_a_zone_is_local_wall_clock_time(zone: tzinfo) -> None:
    chance = random.Random(2027)
    refused = list[str]()
    for _ in range(300):
        shown = f"{datetime(2026, 1, 1, tzinfo=UTC) + timedelta(minutes=chance.randrange(500_000)):%Y-%m-%d %H:%M}"
        try:
            at_ms = parse_timestamp_ms(shown, NOW, zone)
        except InvalidTimeError as error:
            refused.append(error.advice)
            continue
        assert format_timestamp_ms(at_ms, zone).startswith(shown)
        clock = parse_timestamp_ms(shown[11:], NOW, zone)
        assert format_timestamp_ms(clock, zone)[11:16] == shown[11:]
        assert NOW - 86_400_000 < clock <= NOW
    assert all(advice.startswith(("that time was skipped", "that time occurred twice")) for advice in refused)


@pytest.mark.parametrize("text", ["2026-01-01 PST", "2026-01-01 error", "yesterday foo"])
def test_word_after_a_date_must_name_the_zone(text: str) -> None:
    with pytest.raises(ValueError, match="the local time zone is UTC"):
        parse_timestamp_ms(text, 1_800_000_000_000, UTC)


def test_date_may_name_the_local_zone() -> None:
    assert parse_timestamp_ms("2026-01-01 CET", 1_800_000_000_000, BERLIN) == 1_767_222_000_000
