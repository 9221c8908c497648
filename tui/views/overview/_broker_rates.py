"""Each broker's part of the message rate that the header shows."""

from __future__ import annotations

from itertools import dropwhile

from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.cells.rates import sparkline_samples
from ktui.tui.text.past_traffic import backfilled_samples
from ktui.widgets.charts.sparklines import Values


def broker_rate(rates: RatesSnapshot, broker: int) -> float | None:
    """Return the messages per second that applications send to a broker. Older recordings have only its total."""
    return (rates._of_applications or rates.with_lower_bounds).per_s(broker)


def broker_samples(rates: RatesSnapshot, broker: int, count: int) -> Values:
    """Return up to `count` of the newest samples of `broker_rate`, without leading unknown values."""
    if rates._of_applications is None:
        return sparkline_samples(rates, broker, count)
    samples = backfilled_samples(rates, (APPLICATIONS, broker), rates._of_applications.spark(broker, count))
    return tuple(dropwhile(lambda value: value is None, samples))
