"""Formats numbers, sizes, durations and IDs for display."""

from base64 import urlsafe_b64encode
from typing import Final

from ktui.adapters.common.formats import counted as counted
from ktui.adapters.common.formats import first_few as first_few
from ktui.adapters.common.formats import format_size
from ktui.adapters.common.formats import ids as ids
from ktui.adapters.common.parsing.duration_text import UNITS, format_exact_duration
from ktui.lower_bound import LowerBound

UNKNOWN: Final = "?"
DENIED: Final = "denied"
NO_RIGHT: Final = DENIED


def number(value: int | None) -> str:
    """Format an integer with thousands separators, as in `1,224`, or return `?` for None."""
    return UNKNOWN if value is None else f"{value:,}"


def size(value: int | None) -> str:
    """Format a byte count in at most five cells, such as `812`, `4.1Ki` or `41Gi`.

    Returns `?` for None or a negative value.
    """
    if value is None or value < 0:
        return UNKNOWN
    return str(value) if value < 1024 else size_with_unit(value).replace(" ", "").removesuffix("B")


def size_with_unit(value: int | None) -> str:
    """Format a byte count with its full unit, such as `812 bytes` or `4.1 KiB`, or return `?` for None."""
    return UNKNOWN if value is None or value < 0 else format_size(value, is_short=True)


def rate(value: float | None) -> str:
    """Format a per-second rate in at most five cells, such as `<0.1`, `3.4` or `12.4k`, or return `?` for None.

    A lower bound gives up a decimal where its sign needs the cell, as in `≥12k`. A bound of zero is unknown.
    """
    if value is None or (value < 0.05 and isinstance(value, LowerBound)):
        return UNKNOWN
    if isinstance(value, LowerBound):
        text = rate(float(value))
        return f"≥{text[:2]}{text[-1]}" if len(text) == len("12.4k") else f"≥{text}"
    if value <= 0:
        return "0"
    if value < 0.05:
        return "<0.1"
    if value < 9.95:
        return f"{value:.1f}"
    scaled = value
    unit = ""
    for larger in "kMGT":
        if scaled < 999.5:
            break
        scaled = scaled / 1000
        unit = larger
    return f"{scaled:.1f}{unit}" if unit and scaled < 99.95 else f"{scaled:.0f}{unit}"


def spaced_rate(value: float | None) -> str:
    """Format a rate for running text, where a lower bound has room for a space, as in `≥ 104`."""
    return rate(value).replace("≥", "≥ ")


def age(seconds: float) -> str:
    """Format a duration in its largest unit and at most four cells, such as `41s`, `3m` or `12d`."""
    whole = max(0, int(seconds))
    for unit, letter in UNITS:
        if whole >= unit:
            return f"{whole // unit}{letter}"
    return "0s"


def duration_ms(milliseconds: int | None) -> str:
    """Format a configured duration, such as `7d` or `250ms`. Returns `forever` for -1 and `?` for None."""
    if milliseconds is None:
        return UNKNOWN
    if milliseconds < 0:
        return "forever"
    return format_exact_duration(milliseconds)


def percent(part: int, whole: int) -> str:
    """Format `part` as a percentage of `whole`, or return `?` if inconsistent data puts it outside 0 to 100%."""
    return f"{100 * part / whole:.0f}%" if whole and 0 <= part <= whole else UNKNOWN


def signed_percent(share: float) -> str:
    """Format a fraction as a signed percentage, such as `+10%` for 0.1."""
    rounded = round(100 * share)
    return f"{rounded:+d}%" if rounded else "0%"


def topic_id(value: bytes | None) -> str:
    """Format a topic ID as Kafka's tools do (22 characters of unpadded base64url), or return `?` for None."""
    return UNKNOWN if value is None else urlsafe_b64encode(value).rstrip(b"=").decode("ascii")
