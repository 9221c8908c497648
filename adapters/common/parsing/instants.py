"""Reads the times in record fields, which are ISO 8601 text or epoch numbers, as nanoseconds since the epoch."""

import re
from datetime import UTC, datetime, timedelta, tzinfo
from decimal import Decimal
from typing import Final

_ISO_TIME: Final = re.compile(
    r"""(\d{4}-\d\d-\d\d (?:[Tt\ ]\d\d (?::\d\d (?::\d\d)?)?)?) (?:(?<=:\d\d:\d\d)[.,](\d+))?
        (?:\ ?([Zz]|UTC|GMT) | (?<=.{13})\ ?([+-]\d\d(?::?\d\d)?)
            (?:\ [A-Z]{3,5} | \ [+-]\d{2,4})? (?:\ m=[+-][\d.]+)?  # Go appends the zone and a monotonic clock.
        )?
        (?:\[[\w/+-]+\])?  # Java's ZonedDateTime appends the region.""",
    re.VERBOSE | re.ASCII,
)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND: Final = timedelta(microseconds=1)
_MICROSECOND_LENGTH: Final = len("2026-03-01T10:00:00.000000Z")
_NS_PER_S: Final = 10**9
_EPOCH_UNITS: Final = tuple(
    (10**8 * per_second, 10**10 * per_second, _NS_PER_S // per_second)
    for per_second in (10**3, 1, 10**6, 10**9)
)
"""The range from 1973 to 2286 in each unit, with the unit's nanoseconds. The ranges do not overlap."""


def parse_instant(text: str, zone: tzinfo | None) -> int | None:
    """Return the instant of an ISO date or time, or None for other text. `zone` applies if the text names none."""
    try:
        # The usual form, in UTC with at most microseconds, is much faster without the pattern.
        if text[4:17:3] == "--T::" and text[-1] == "Z" and len(text) <= _MICROSECOND_LENGTH:
            return (datetime.fromisoformat(text) - _EPOCH) // _MICROSECOND * 1000
    except ValueError:
        pass
    match = _ISO_TIME.fullmatch(text)
    if match is None:
        return None
    clock, fraction, utc, offset = match.groups()
    try:
        if offset or (utc and len(clock) > len("2026-03-01")):
            at = datetime.fromisoformat(clock + (offset or "Z"))
        else:
            at = datetime.fromisoformat(clock).replace(tzinfo=UTC if utc else zone)
        whole = int(at.timestamp()) * _NS_PER_S
    except ValueError, OverflowError:
        return None
    return whole + int(fraction[:9].ljust(9, "0")) if fraction else whole


def is_impossible_time(text: str) -> bool:
    """Return whether the text has the form of an ISO date or time that does not exist, such as February 30."""
    return _ISO_TIME.fullmatch(text) is not None and parse_instant(text, UTC) is None


def names_zone(text: str) -> bool:
    """Return whether the text is an ISO time with a zone or a UTC offset."""
    match = _ISO_TIME.fullmatch(text)
    return match is not None and bool(match[3] or match[4])


def epoch_instant(number: float | Decimal) -> int | None:
    """Return the instant of epoch seconds, milliseconds, microseconds or nanoseconds, or None if no unit fits."""
    for first, end, unit_ns in _EPOCH_UNITS:
        if first <= number < end:
            # A float stands for its shortest decimal form, not for its binary value.
            return int((Decimal(repr(number)) if isinstance(number, float) else number) * unit_ns)
    return None
