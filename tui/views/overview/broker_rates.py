"""The message rate that the header shows, as a sparkline, and each broker's part of it."""

from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.cells.rate_sparklines import draw, rate_cells
from ktui.widgets.charts.sparklines import Values
from ktui.widgets.text.cells import TextRun


def cluster_sparkline(rates: RatesSnapshot, width: int) -> TextRun:
    """Draw the messages per second that applications send to the cluster. Older recordings have only its total."""
    return draw(rates.of_applications or rates.with_lower_bounds, CLUSTER, width, None, APPLICATIONS)


def broker_rate(rates: RatesSnapshot, broker: int) -> float | None:
    """Return the messages per second that applications send to a broker. Older recordings have only its total."""
    return (rates.of_applications or rates.with_lower_bounds).per_s(broker)


def broker_samples(rates: RatesSnapshot, broker: int, count: int) -> Values:
    """Return the cells of the sparkline beside `broker_rate`."""
    if rates.of_applications is None:
        return rate_cells(rates, broker, count)
    return rate_cells(rates.of_applications, broker, count, (APPLICATIONS, broker))


def broker_sparkline(rates: RatesSnapshot, broker: int, width: int, top: float | None) -> TextRun:
    """Draw the `broker_samples` on their own scale, or up to a shared `top`."""
    if rates.of_applications is None:
        return draw(rates, broker, width, top)
    return draw(rates.of_applications, broker, width, top, (APPLICATIONS, broker))
