"""Parses the times that users type, and formats timestamps as `2026-11-23 13:00:00 UTC`.

A time without a zone is interpreted in the given zone, which is the one used for display. None means the local
zone.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from time import time as time_now
from typing import Final

from ktui.adapters.typed.durations import EXAMPLES, duration_ms, one_spaced

ADVICE: Final = "expected a time such as 2026-11-23T13:00:00Z, yesterday 13:00, 13:00 or 2h ago"
MOST_AHEAD: Final = timedelta(days=366)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MS: Final = timedelta(milliseconds=1)
_FARTHEST_ZONE: Final = timedelta(hours=14)
_DAY: Final = timedelta(days=1)
_EPOCH_MS_DIGITS: Final = 13
_EPOCH_UNITS: Final = {10: "seconds", 16: "microseconds", 19: "nanoseconds"}
_STAMP_DIGITS: Final = (12, 14)
_MONTHS: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_AGO: Final = re.compile(r"-? ?(\d.*?)(?: ago)?", re.IGNORECASE | re.ASCII)
_FRACTION: Final = r"(?:[.,]\d{1,9})?"
_MOMENT: Final = re.compile(
    rf"""
    (?:(?P<day> \d{{4}}-\d\d-\d\d | \d{{8}} | \d{{4}}-?w\d\d(?:-?\d)? | today | yesterday
        | (?:{"|".join(_MONTHS)})\ \d\d? )
       (?:[t\ ](?=\d) | (?=\ ?[a-z]) | $))?
    (?P<clock> \d\d?:\d\d(?::\d\d{_FRACTION})? | (?:(?<=t)|(?<=-\d\d\ ))\d\d(?:\d\d(?:\d\d{_FRACTION})?)? )?
    (?:\ ?(?P<zone> z | (?:utc|gmt)?(?P<offset>[+-]\d\d(?::?\d\d)?) | [a-z]{{2,5}} ))?
    """,
    re.VERBOSE | re.ASCII,
)


_SLASHED: Final = re.compile(r"(\d{4})/(\d\d)/(\d\d)(?!\d)", re.ASCII)
_BY_DATE: Final = re.compile(
    rf"[a-z]{{3}} ({'|'.join(_MONTHS)}) (\d\d?) (\d\d:\d\d:\d\d) ([a-z]{{2,5}}|[+-]\d\d) (\d{{4}})",
    re.ASCII | re.IGNORECASE,
)


class NotAMoment(ValueError):
    """Raised when text is not a valid time. The message quotes the text, and `advice` says what to type instead."""

    def __init__(self, text: str, advice: str) -> None:
        super().__init__(f"{text!r} is not a valid time: {advice}")
        self.advice = advice


def read_moment(text: str, now_ms: int, zone: tzinfo | None) -> int:
    """Parse an absolute or relative time into epoch milliseconds. A time without a date means its latest occurrence.

    Raises InvalidTimeError if the text is invalid, ambiguous, before 1970 or more than a year ahead.
    """
    bare = _copied(one_spaced(text.replace("\N{MINUS SIGN}", "-")))
    try:
        at_ms = _read(bare, now_ms, zone)
        if not 0 <= at_ms <= now_ms + MOST_AHEAD // _MS:
            shown = written(at_ms, UTC)
            raise ValueError(
                f"{shown} is out of range; the time must be after 1970 and at most a year in the future"
            )
    except OverflowError:
        raise NotAMoment(text, ADVICE) from None
    except ValueError as error:
        raise NotAMoment(text, str(error)) from None
    return at_ms


def written(at_ms: int, zone: tzinfo | None) -> str:
    """Format a timestamp as `2026-11-23 13:00:00 UTC`, with milliseconds if any. `parse_timestamp_ms` accepts
    the result.
    """
    try:
        at = (_EPOCH + at_ms * _MS).astimezone(zone)
    except OverflowError:
        return f"{at_ms} ms since 1970"
    fraction = f".{at_ms % 1000:03}" if at_ms % 1000 else ""
    return f"{at:%Y-%m-%d %H:%M:%S}{fraction} {at:%Z}"


def remark_of_future(at_ms: int) -> str:
    """Return a warning to append to a plan's summary if the timestamp is in the future, or else an empty string.

    A cutoff in the future includes all existing records.
    """
    return " That time is in the future." if at_ms > time_now() * 1000 else ""


def iso_utc(at_ms: int) -> str:
    """Format a timestamp as `2026-11-23T13:00:00.000Z`. Raises OverflowError beyond the year 9999."""
    return (_EPOCH + at_ms * _MS).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def _copied(bare: str) -> str:
    """Convert pasted times to ISO form: `[2026-11-23 13:00:00,123]` from broker logs, dates with slashes, and
    `date` output.
    """
    if bare[:1] == "[" and bare[-1:] == "]":
        bare = bare[1:-1].strip()
    found = _BY_DATE.fullmatch(bare)
    if found is not None:
        month = _MONTHS.index(found[1].lower()) + 1
        return f"{found[5]}-{month:02}-{int(found[2]):02} {found[3]} {found[4]}"
    return _SLASHED.sub(r"\1-\2-\3", bare, count=1)


def _read(bare: str, now_ms: int, zone: tzinfo | None) -> int:
    """Parse epoch digits, `now`, a date or time of day, or a duration ago into epoch milliseconds."""
    if bare.isascii() and bare.isdigit() and len(bare) != len("20261123"):
        return _digits(bare)
    if bare.lower() == "now":
        return now_ms
    found = _MOMENT.fullmatch(bare.lower())
    if found is not None and (found["day"] or found["clock"]):
        return _calendar(found, _EPOCH + now_ms * _MS, zone)
    ago = _AGO.fullmatch(bare)
    if ago is None or not re.search("[A-Za-z]", ago[1]) or re.search(r"[-:/+]", ago[1]):
        raise ValueError(ADVICE)
    try:
        return now_ms - duration_ms(ago[1])
    except ValueError as error:
        raise ValueError(ADVICE if EXAMPLES in str(error) else str(error)) from None


def _digits(digits: str) -> int:
    """Parse a string of digits as epoch milliseconds, which have had 13 digits since 2001.

    Raises ValueError with a hint for any other length, since the number then means something else.
    """
    count = len(digits)
    if count == _EPOCH_MS_DIGITS:
        return int(digits)
    if count in _EPOCH_UNITS:
        meant = digits[:_EPOCH_MS_DIGITS].ljust(_EPOCH_MS_DIGITS, "0")
        raise ValueError(f"use milliseconds ({meant}), not {_EPOCH_UNITS[count]}")
    if count in _STAMP_DIGITS:
        parts = [digits[at : at + 2] for at in range(8, count, 2)]
        day = f"{digits[:4]}-{digits[4:6]}-{digits[6:8]}"
        raise ValueError(f"use {day}T{':'.join(parts)}, or epoch milliseconds (13 digits)")
    raise ValueError(f"{ADVICE}; epoch milliseconds have 13 digits")


def _calendar(found: re.Match[str], now: datetime, shown: tzinfo | None) -> int:
    """Return the epoch milliseconds of a matched date, time of day, or both."""
    zone, name = _zone(found, shown)
    today = now.astimezone(zone).date()
    clock = _clock(found["clock"])
    if found["day"] is None:
        at_ms = _instant(datetime.combine(today, clock), zone, name)
        if at_ms <= (now - _EPOCH) // _MS:
            return at_ms
        return _instant(datetime.combine(today - _DAY, clock), zone, name)
    moment = datetime.combine(_day(found["day"], today), clock)
    return _instant(moment, zone, name, is_day=found["clock"] is None)


def _zone(found: re.Match[str], shown: tzinfo | None) -> tuple[tzinfo | None, str]:
    """Return the time zone of a match, and any typed abbreviation (such as `cet`) that the zone must have at
    that time.
    """
    if found["offset"]:
        digits = found["offset"].replace(":", "")
        away = timedelta(hours=int(digits[1:3]), minutes=int(digits[3:] or 0))
        if away > _FARTHEST_ZONE:
            raise ValueError("the UTC offset must be between -12:00 and +14:00")
        return timezone(-away if digits[0] == "-" else away), ""
    if found["zone"] in ("z", "utc", "gmt"):
        return UTC, ""
    return shown, found["zone"] or ""


def _clock(text: str | None) -> time:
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


def _day(text: str, today: date) -> date:
    """Parse an ISO date, `today`, `yesterday`, or a month and day, which means their latest occurrence."""
    if text in ("today", "yesterday"):
        return today if text == "today" else today - _DAY
    try:
        if text[0].isdigit():
            return date.fromisoformat(text.upper())
        month, day = _MONTHS.index(text[:3]) + 1, int(text[4:])
        return date(today.year - ((month, day) > (today.month, today.day)), month, day)
    except ValueError:
        raise ValueError("no such date; expected a date such as 2026-11-23") from None


def _instant(moment: datetime, zone: tzinfo | None, name: str, *, is_day: bool = False) -> int:
    """Convert a wall-clock time in a zone to epoch milliseconds. With `is_day`, return the day's first instant.

    Raises ValueError if a daylight saving change skipped the time or made it ambiguous.
    """
    either = [_aware(moment.replace(fold=fold), zone) for fold in (0, 1)]
    first, second = ((at.astimezone(UTC) - _EPOCH) // _MS for at in either)
    if is_day:
        return first
    if first > second:
        raise ValueError("that time was skipped by a daylight saving change")
    if name:
        return _named(name, either, (first, second))
    if first < second:
        choice = " or ".join(at.isoformat(timespec="minutes") for at in either)
        raise ValueError(f"that time occurred twice because of a daylight saving change; use {choice}")
    return first


def _named(name: str, either: Sequence[datetime], instants: Sequence[int]) -> int:
    """Return the candidate instant at which the zone has this abbreviation. Raises ValueError if there is none."""
    if name in ("am", "pm"):
        raise ValueError("the hour must be between 00 and 23")
    names = [(at.tzname() or "").lower() for at in either]
    if name not in names:
        raise ValueError(
            f"the local time zone is {either[0].tzname()}; for another zone, use an offset such as +02:00"
        )
    return instants[names.index(name)]


def _aware(moment: datetime, zone: tzinfo | None) -> datetime:
    """Make a naive datetime aware in the given zone, or in the local zone for None."""
    return moment.astimezone() if zone is None else moment.replace(tzinfo=zone)
