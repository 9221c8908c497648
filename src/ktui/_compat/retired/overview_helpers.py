"""Released helpers that the Overview no longer uses. `src/ktui/old_names.toml` points at them."""

from __future__ import annotations

from collections.abc import Sequence

from ktui._adapters.rates.activity import ActivityChange
from ktui._adapters.rates.busiest import BusyTopic
from ktui._adapters.rates.snapshot import RatesSnapshot
from ktui._frozen import frozen
from ktui._lower_bound import LowerBound
from ktui._tui.views.overview.layout import PanelFactory


@frozen
class PanelBand:
    """A horizontal strip of panels, each with its share of the width.

    `least` is the minimum number of rows and `wanted` is the preferred number.
    """

    panels: Sequence[tuple[float, PanelFactory]]
    least: int
    wanted: int
    rank: int
    below: PanelFactory | None = None
    enough: int = 0


def surge_label(busy: BusyTopic) -> str:
    """Return a label such as `×25` or `new` if a rate has doubled to at least 1 msg/s, or an empty string."""
    if busy.before is None or isinstance(busy.before, LowerBound) or busy.per_s < max(1, 2 * busy.before):
        return ""
    return f"×{busy.per_s / busy.before:.0f}" if busy.per_s < 1_000 * busy.before else "new"


def is_trickle(rates: RatesSnapshot, start: ActivityChange) -> bool:
    """Return whether a topic became active with too few records to be marked, and is still slow."""
    return start.topic not in (rates.changes or {}) and (rates.with_lower_bounds.per_s(start.topic) or 0) <= 2
