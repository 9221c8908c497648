"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from ktui.adapters.rates.busiest import BusyTopic
from ktui.lower_bound import LowerBound


def surge_label(busy: BusyTopic) -> str:
    """Return a label such as `×25` or `new` if a rate has doubled to at least 1 msg/s, or an empty string."""
    if busy.before is None or isinstance(busy.before, LowerBound) or busy.per_s < max(1, 2 * busy.before):
        return ""
    return f"×{busy.per_s / busy.before:.0f}" if busy.per_s < 1_000 * busy.before else "new"
