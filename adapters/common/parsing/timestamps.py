"""Parses the times that users type, and formats timestamps as `2026-11-23 13:00:00 UTC`.

A time without a zone is interpreted in the given zone, which is the one used for display. None means the local
zone.
"""

import re
from collections.abc import Sequence
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from functools import cache, lru_cache
from time import time as time_now
from typing import Final

from ktui.adapters.common.parsing.durations import (
    NotADurationError,
    collapse_whitespace,
    parse_duration_ms,
)
from ktui.adapters.common.parsing.written_dates import MONTHS, to_iso_form

TIME_FORMAT_HINT: Final = "expected a time such as 2026-11-23T13:00:00Z, yesterday 13:00, 13:00 or 2h ago"
MAX_FUTURE: Final = timedelta(days=366)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MS: Final = timedelta(milliseconds=1)
_MAX_UTC_OFFSET: Final = timedelta(hours=14)
_DAY: Final = timedelta(days=1)
_EPOCH_MS_DIGITS: Final = 13
_EPOCH_UNITS: Final = {10: "seconds", 16: "microseconds", 19: "nanoseconds"}
_COMPACT_DATETIME_DIGITS: Final = (12, 14)
_AGO: Final = re.compile(r"-? ?(\d.*?)(?: ago)?", re.IGNORECASE | re.ASCII)
_FRACTION: Final = r"(?:[.,]\d{1,9})?"
_DATE_TIME: Final = re.compile(
    rf"""
    (?:(?P<day> \d{{4}}-\d\d-\d\d | \d{{8}} | \d{{4}}-?w\d\d(?:-?\d)? | today | yesterday
        | (?:{"|".join(MONTHS)})\ \d\d? )
       (?:[t\ ](?=\d) | (?=\ ?[a-z]) | $))?
    (?P<clock> \d\d?:\d\d(?::\d\d{_FRACTION})? | (?:(?<=t)|(?<=-\d\d\ ))\d\d(?:\d\d(?:\d\d{_FRACTION})?)? )?
    (?:\ ?(?P<zone> z | (?:utc|gmt)?(?P<offset>[+-]\d\d(?::?\d\d)?) | [a-z]{{2,5}} ))?
    """,
    re.VERBOSE | re.ASCII,
)


class InvalidTimeError(ValueError):
    """Raised when text is not a valid time. The message quotes the text, and `advice` says what to type instead."""

    def __init__(self, text: str, advice: str) -> None:
        super().__init__(f"{text!r} is not a valid time: {advice}")
        self.advice = advice


def parse_timestamp_ms(text: str, now_ms: int, zone: tzinfo | None) -> int:
    """Parse an absolute or relative time into epoch milliseconds. A time without a date means its latest occurrence.

    Raises InvalidTimeError if the text is invalid, ambiguous, before 1970 or more than a year ahead.
    """
    try:
        normalized = to_iso_form(collapse_whitespace(text.replace("\N{MINUS SIGN}", "-")))
        at_ms = _parse_normalized(normalized, now_ms, zone)
        if not 0 <= at_ms <= now_ms + MAX_FUTURE // _MS:
            formatted = format_timestamp_ms(at_ms, UTC)
            raise ValueError(
                f"{formatted} is out of range; the time must be after 1970 and at most a year in the future"
            )
    except OverflowError:
        raise InvalidTimeError(text, TIME_FORMAT_HINT) from None
    except ValueError as error:
        raise InvalidTimeError(text, str(error)) from None
    return at_ms


def format_timestamp_ms(at_ms: int, zone: tzinfo | None) -> str:
    """Format a timestamp as `2026-11-23 13:00:00 UTC`, with milliseconds if any. `parse_timestamp_ms` accepts
    the result.
    """
    try:
        at = (_EPOCH + at_ms * _MS).astimezone(zone)
    except OverflowError:
        return f"{at_ms} ms since 1970"
    fraction = f".{at_ms % 1000:03}" if at_ms % 1000 else ""
    return f"{at:%Y-%m-%d %H:%M:%S}{fraction} {at:%Z}"


def future_time_warning(at_ms: int) -> str:
    """Return a warning to append to a plan's summary if the timestamp is in the future, or else an empty string.

    A cutoff in the future includes all existing records.
    """
    return " That time is in the future." if at_ms > time_now() * 1000 else ""


def iso_utc(at_ms: int) -> str:
    """Format a timestamp as `2026-11-23T13:00:00.000Z`. Raises OverflowError beyond the year 9999."""
    return _iso_second(at_ms // 1000) + _iso_fraction(at_ms % 1000)


def iso_columns(times: Sequence[int]) -> tuple[list[str], list[str]]:
    """Return the two halves of each `iso_utc`, without a Python call for each timestamp."""
    fractions = _iso_fractions()
    seconds = [at // 1000 for at in times]
    starts = {second: _iso_second(second) for second in set(seconds)}
    return list(map(starts.__getitem__, seconds)), [fractions[at % 1000] for at in times]


@cache
def _iso_fractions() -> list[str]:
    return list(map(_iso_fraction, range(1000)))


@lru_cache(maxsize=256)
def _iso_second(second: int) -> str:
    return f"{_iso_minute(second // 60)}:{second % 60:02}"


@cache
def _iso_fraction(ms: int) -> str:
    return f".{ms:03}Z"


@lru_cache(maxsize=256)
def _iso_minute(minute: int) -> str:
    return (_EPOCH + timedelta(minutes=minute)).isoformat(timespec="minutes").removesuffix("+00:00")


def _parse_normalized(text: str, now_ms: int, zone: tzinfo | None) -> int:
    """Parse epoch digits, `now`, a date or time of day, or a duration ago into epoch milliseconds."""
    if text.isascii() and text.isdigit() and len(text) != len("20261123"):
        return _parse_epoch_ms(text)
    if text.lower() == "now":
        return now_ms
    match = _DATE_TIME.fullmatch(text.lower())
    if match is not None and (match["day"] or match["clock"]):
        return _parse_date_time(match, _EPOCH + now_ms * _MS, zone)
    ago = _AGO.fullmatch(text)
    if ago is None or not re.search("[A-Za-z]", ago[1]) or re.search(r"[-:/+]", ago[1]):
        raise ValueError(TIME_FORMAT_HINT)
    try:
        return now_ms - parse_duration_ms(ago[1])
    except NotADurationError:
        raise ValueError(TIME_FORMAT_HINT) from None


def _parse_epoch_ms(digits: str) -> int:
    """Parse a string of digits as epoch milliseconds, which have had 13 digits since 2001.

    Raises ValueError with a hint for any other length, since the number then means something else.
    """
    count = len(digits)
    if count == _EPOCH_MS_DIGITS:
        return int(digits)
    if count in _EPOCH_UNITS:
        milliseconds = digits[:_EPOCH_MS_DIGITS].ljust(_EPOCH_MS_DIGITS, "0")
        raise ValueError(f"use milliseconds ({milliseconds}), not {_EPOCH_UNITS[count]}")
    if count in _COMPACT_DATETIME_DIGITS:
        parts = [digits[at : at + 2] for at in range(8, count, 2)]
        day = f"{digits[:4]}-{digits[4:6]}-{digits[6:8]}"
        raise ValueError(f"use {day}T{':'.join(parts)}, or epoch milliseconds (13 digits)")
    raise ValueError(f"{TIME_FORMAT_HINT}; epoch milliseconds have 13 digits")


def _parse_date_time(match: re.Match[str], now: datetime, display_zone: tzinfo | None) -> int:
    """Return the epoch milliseconds of a matched date, time of day, or both."""
    zone, name = _parse_zone(match, display_zone)
    today = now.astimezone(zone).date()
    clock = _parse_time_of_day(match["clock"])
    if match["day"] is None:
        at_ms = _resolve_wall_time(datetime.combine(today, clock), zone, name)
        if at_ms <= (now - _EPOCH) // _MS:
            return at_ms
        return _resolve_wall_time(datetime.combine(today - _DAY, clock), zone, name)
    wall_time = datetime.combine(_parse_date(match["day"], today), clock)
    return _resolve_wall_time(wall_time, zone, name, is_day=match["clock"] is None)


def _parse_zone(match: re.Match[str], display_zone: tzinfo | None) -> tuple[tzinfo | None, str]:
    """Return the time zone of a match, and any typed abbreviation (such as `cet`) that the zone must have at
    that time.
    """
    if match["offset"]:
        digits = match["offset"].replace(":", "")
        offset = timedelta(hours=int(digits[1:3]), minutes=int(digits[3:] or 0))
        if offset > _MAX_UTC_OFFSET:
            raise ValueError("the UTC offset must be between -12:00 and +14:00")
        return timezone(-offset if digits[0] == "-" else offset), ""
    if match["zone"] in ("z", "utc", "gmt"):
        return UTC, ""
    return display_zone, match["zone"] or ""


def _parse_time_of_day(text: str | None) -> time:
    """Parse a time of day, with or without colons. None means midnight."""
    if text is None:
        return time()
    if text[1] == ":":
        text = f"0{text}"
    digits, _, fraction = text.replace(":", "").replace(",", ".").partition(".")
    hour, minute, second = (int(digits[at : at + 2] or 0) for at in (0, 2, 4))
    try:
        return time(hour, minute, second, int(fraction[:3].ljust(3, "0")) * 1000)
    except ValueError:
        raise ValueError("the time of day must be between 00:00 and 23:59") from None


def _parse_date(text: str, today: date) -> date:
    """Parse an ISO date, `today`, `yesterday`, or a month and day, which means their latest occurrence."""
    if text in ("today", "yesterday"):
        return today if text == "today" else today - _DAY
    try:
        if text[0].isdigit():
            return date.fromisoformat(text.upper())
        month = MONTHS.index(text[:3]) + 1
        day = int(text[4:])
        return date(today.year - ((month, day) > (today.month, today.day)), month, day)
    except ValueError:
        raise ValueError("no such date; expected a date such as 2026-11-23") from None


def _resolve_wall_time(wall_time: datetime, zone: tzinfo | None, name: str, *, is_day: bool = False) -> int:
    """Convert a wall-clock time in a zone to epoch milliseconds. With `is_day`, return the day's first instant.

    Raises ValueError if a daylight saving change skipped the time or made it ambiguous.
    """
    candidates = [_attach_zone(wall_time.replace(fold=fold), zone) for fold in (0, 1)]
    first, second = ((at.astimezone(UTC) - _EPOCH) // _MS for at in candidates)
    if is_day:
        return _select_by_zone_name(name, candidates, (first, first)) if name else first
    if first > second:
        raise ValueError("that time was skipped by a daylight saving change")
    if name:
        return _select_by_zone_name(name, candidates, (first, second))
    if first < second:
        alternatives = " or ".join(at.isoformat(timespec="minutes") for at in candidates)
        raise ValueError(f"that time occurred twice because of a daylight saving change; use {alternatives}")
    return first


def _select_by_zone_name(name: str, candidates: Sequence[datetime], instants: Sequence[int]) -> int:
    """Return the candidate instant at which the zone has this abbreviation. Raises ValueError if there is none."""
    names = [(at.tzname() or "").lower() for at in candidates]
    if name not in names:
        raise ValueError(
            f"the local time zone is {candidates[0].tzname()}; for another zone, use an offset such as +02:00"
        )
    return instants[names.index(name)]


def _attach_zone(wall_time: datetime, zone: tzinfo | None) -> datetime:
    """Make a naive datetime aware in the given zone, or in the local zone for None."""
    return wall_time.astimezone() if zone is None else wall_time.replace(tzinfo=zone)
