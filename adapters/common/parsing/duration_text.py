"""Formats durations in a form that `parse_duration_ms` accepts."""

from typing import Final

UNITS: Final = ((86_400, "d"), (3_600, "h"), (60, "m"), (1, "s"))
"""The length in seconds and the suffix of each unit, longest first."""


def format_exact_duration(milliseconds: int) -> str:
    """Format milliseconds in the largest unit that is exact, such as `7d`, `36h` or `250ms`."""
    if milliseconds % 1000 or not milliseconds:
        return f"{milliseconds}ms"
    seconds = milliseconds // 1000
    return next(f"{seconds // unit}{letter}" for unit, letter in UNITS if seconds % unit == 0)
