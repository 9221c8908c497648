"""The history behind the small throughput charts of the Overview and Topics."""

from ktui.adapters.rates.frames import TIERS
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.cells.rate_sparklines import span_s
from ktui.tui.text.chart_data import max_sample_gap_s


def chart_span_s(rates: RatesSnapshot) -> int:
    """Return how much history the small charts read, so that they cover the same time as the sparklines."""
    return span_s(rates, TIERS[0].count)


def chart_gap_s(rates: RatesSnapshot) -> float:
    """Return the longest normal time between the points of that history."""
    return max_sample_gap_s(rates) + (TIERS[1].step_s if chart_span_s(rates) > TIERS[0].count else 0)
