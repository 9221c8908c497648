"""Parses durations such as `90s`, `2 hours` and `1d 12h`."""

import re
from decimal import Decimal
from typing import Final

_UNITS_MS: Final = {"ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000}
_UNIT_NAMES: Final = {
    "millisecond": "ms", "msec": "ms", "second": "s", "sec": "s", "minute": "m", "min": "m",
    "hour": "h", "hr": "h", "day": "d", "week": "w",
}  # fmt: skip
_PART: Final = re.compile(r"(\d{1,15}(?:\.\d{1,9})?) ?([A-Za-z]+) ?", re.ASCII)
_MONTH: Final = re.compile(r"\d ?(?:M|(?i:months?|mon?))(?![A-Za-z])", re.ASCII)
"""The pattern of months, which are rejected. `M` means month in many notations, so `6M` must not become six minutes.
"""
EXAMPLES: Final = "7d, 36h, 90m, 10s, 500ms"
_FORMAT_HINT: Final = f"expected a duration such as {EXAMPLES}"


class NotADurationError(ValueError):
    """Raised for text that does not resemble a duration."""


def collapse_whitespace(text: str) -> str:
    """Strip the text, and replace each run of whitespace with one space."""
    return " ".join(text.split())


def parse_duration_ms(text: str) -> int:
    """Parse a duration into milliseconds. Raises ValueError with a hint about the expected format."""
    normalized = collapse_whitespace(text)
    if _MONTH.search(normalized):
        raise ValueError("use 5m for five minutes, or 30d for a month")
    if not normalized or _PART.sub("", normalized):
        raise NotADurationError(_FORMAT_HINT)
    return round(sum(Decimal(count) * _unit_ms(unit) for count, unit in _PART.findall(normalized)))


def _unit_ms(word: str) -> int:
    """Return the milliseconds in a unit such as `d`, `day` or `days`. Raises ValueError if the unit is unknown."""
    unit = word.lower()
    unit = _UNIT_NAMES.get(unit.removesuffix("s"), unit)
    if unit not in _UNITS_MS:
        raise NotADurationError(_FORMAT_HINT)
    return _UNITS_MS[unit]
