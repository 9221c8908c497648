"""Joins past traffic to the live samples for display, and explains what makes it doubtful."""

from collections.abc import Sequence
from math import ceil, inf
from typing import Final

from ktui.adapters.rates.frames import TIERS
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.past.model import Doubt, TrafficSeries, TrafficStep
from ktui.adapters.rates.snapshot import RatePoint, RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.tui.text.formats import first_few
from ktui.widgets.charts.sparklines import Values

_NOTES: Final = {
    Doubt.DELETED: "Retention or a deletion removed older records, so their period is unknown.",
    Doubt.FUTURE_TIMESTAMP: "A record with a future timestamp hides the traffic after it.",
    Doubt.OLD_TIMESTAMPS: "Old or out-of-order timestamps put some traffic at the wrong time.",
    Doubt.COMPACTED: "The topic is compacted: removed records are counted too early or not at all.",
    Doubt.UNKNOWN_CONFIG: "The topic's configs could not be read, so it may be compacted.",
}
_ONLY_OLDER: Final = "All records are older: the topic was idle, or producers set old timestamps."
_SET_BACK_MS: Final = 60_000
_LISTED_ERRORS: Final = 2


def traffic_notes(series: TrafficSeries) -> list[str]:
    """Return a sentence for each reason why some of a series' steps are unknown or estimated."""
    notes = [f"Not read: {first_few(series.errors, _LISTED_ERRORS)}"] if series.errors else []
    notes += [note for doubt, note in _NOTES.items() if doubt & series.doubts]
    if series.has_only_older_records and not series.doubts & Doubt.OLD_TIMESTAMPS:
        notes.append(_ONLY_OLDER)
    return notes


def backfilled_series(rates: RatesSnapshot, key: RateKey) -> TrafficSeries | None:
    """Return the automatic backfill of a key, if it has one."""
    return None if rates.past is None else rates.past.series.get(key)


def split_at_live(
    past: TrafficSeries | None, live: Sequence[RatePoint]
) -> tuple[Sequence[TrafficStep], float]:
    """Return the past steps to draw, and the time after which the live samples take over."""
    if past is None or all(step.messages is None for step in past.steps):
        return (), -inf
    if live and 1000 * live[-1].at < past.steps[-1].end_ms - _SET_BACK_MS:
        return (), -inf  # The clock was set back, so the steps would cover the live samples.
    # The first samples are often lower bounds, because not every leader has responded twice yet.
    first = next((at - 1 for at, value in live if _is_complete(value)), inf)
    if past.steps[-1].doubts & ~Doubt.COARSE:
        first = next((at - 1 for at, value in live if value is not None), inf)
    until = min(first, past.steps[-1].end_ms / 1000)
    return [step for step in past.steps if step.start_ms < 1000 * until], until


def backfilled_history(
    rates: RatesSnapshot, key: RateKey, live: Sequence[RatePoint], span_s: float
) -> tuple[RatePoint, ...]:
    """Return the live points, preceded by points for the part of the span that only the backfill covers."""
    steps, until = split_at_live(backfilled_series(rates, key), live)
    stride = 1 if span_s <= TIERS[0].count else 5
    earlier = [
        RatePoint(min(second + stride, until), step.rate)
        for step in steps
        if step.end_ms / 1000 > rates.at - span_s
        for second in range(step.start_ms // 1000, ceil(min(step.end_ms / 1000, until)), stride)
        if second >= rates.at - span_s
    ]
    return (*earlier, *(point for point in live if point.at > until))


def backfilled_samples(rates: RatesSnapshot, key: RateKey, samples: Values) -> Values:
    """Fill the gaps in a sparkline's samples, which are a second apart, from the backfill."""
    past = backfilled_series(rates, key)
    if past is None or None not in samples:
        return samples
    first_ms = 1000 * (rates.at - len(samples) + 0.5)
    return tuple(
        step.rate if value is None and (step := past.step_at(first_ms + 1000 * second)) else value
        for second, value in enumerate(samples)
    )


def _is_complete(value: float | None) -> bool:
    return value is not None and not isinstance(value, LowerBound)
