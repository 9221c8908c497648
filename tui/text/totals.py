"""Formats the totals of several topics."""

from ktui.lower_bound import LowerBound
from ktui.tui.text.formats import UNKNOWN, size


def total_size_text(total: float | None) -> str:
    """Format a size such as `41Gi`, or `≥41Gi` if a part is unknown. A lower bound of zero is unknown."""
    is_partial = isinstance(total, LowerBound)
    if total is None or (is_partial and not total):
        return UNKNOWN
    return f"{'≥' * is_partial}{size(round(total))}"
