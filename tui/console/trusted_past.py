"""Selects what a console may draw of the backfill. Where timestamps may mislead, a gap is better than a false stop."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from itertools import groupby, pairwise, takewhile
from statistics import median
from typing import Final, TypeGuard

from ktui.adapters.rates.change_rule import BEYOND_CHANCE_RECORDS
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.past.model import APPLICATIONS, Doubt, PastTraffic, TrafficSeries
from ktui.adapters.rates.periods import Period

_MAX_PERIOD_S: Final = 120
"""The mean of a longer period would draw traffic where there may have been none."""
_HARMLESS_IN_TOTALS: Final = Doubt.COARSE | Doubt.COMPACTED | Doubt.DELETED
"""Nearly every broker leads some compacted or expired partition."""
UNRELIABLE_TIMESTAMPS: Final = "record timestamps do not match the time of writing"
OVER_BUDGET: Final = "ktui stopped reading to spare the brokers"
COMPACTED: Final = "the topic is compacted"
_REASONS: Final = {
    Doubt.COMPACTED: COMPACTED,
    Doubt.UNKNOWN_CONFIG: "its configs are unknown, so it may be compacted",
    Doubt.OLD_TIMESTAMPS | Doubt.FUTURE_TIMESTAMP: UNRELIABLE_TIMESTAMPS,
    Doubt.UNREAD: OVER_BUDGET,
    Doubt.DELETED: "its older records were deleted",
}


def why_untrusted(series: TrafficSeries) -> str | None:
    """Return why some of a topic's past is left out, as far as the series itself shows."""
    is_unread = series.doubts & Doubt.UNREAD
    if is_unread and series.errors:
        return series.errors[0]
    if not is_unread and not any(step.messages for step in series.steps):
        return None
    reason = next((reason for doubts, reason in _REASONS.items() if series.doubts & doubts), None)
    return reason or (OVER_BUDGET if _is_too_coarse(series) else None)


def is_cut_short(series: TrafficSeries) -> bool:
    """Return whether a failed read or the limit on broker load left something out, so that a retry may help."""
    return bool(series.errors) or why_untrusted(series) is OVER_BUDGET


def trusted_past(past: PastTraffic) -> PastTraffic | None:
    """Return the backfill with its `periods`, or None if it has no traffic and would only redraw an idle screen."""
    active = {key: one for key, one in past.series.items() if any(step.messages for step in one.steps)}
    if not active and not any(one.doubts & Doubt.UNREAD for one in past.series.values()):
        return None
    periods: dict[RateKey, Sequence[Period]] = {key: _periods(key, one) for key, one in active.items()}
    misleading = {
        key
        for key, one in active.items()
        if _is_too_coarse(one)
        or _has_pile_before_hole(periods[key])
        or (_is_total(key) and one.doubts & Doubt.UNREAD)
    }
    missing = [key for key, one in past.series.items() if one.doubts & Doubt.UNREAD or key in active]
    names = frozenset(key for key in missing if is_topic(key) and not periods.get(key))
    return without(replace(past, series=active, periods=periods, missing=names), misleading)


def is_topic(key: RateKey) -> TypeGuard[str]:
    return isinstance(key, str) and key != APPLICATIONS


def _is_total(key: RateKey) -> bool:
    return not is_topic(key[0] if isinstance(key, tuple) else key)


def without(past: PastTraffic, keys: Collection[RateKey]) -> PastTraffic:
    series = {key: one for key, one in past.series.items() if key not in keys}
    periods = {key: own for key, own in past.periods.items() if key not in keys}
    return replace(past, series=series, periods=periods, missing=past.missing.union(filter(is_topic, keys)))


def silence_to_confirm_s(series: TrafficSeries) -> float | None:
    """If a past ends in an unusual silence, return how long it must go on live to rule out old timestamps."""
    if series.steps[-1].messages != 0:
        return None
    periods = [Period(step.start_ms / 1000, step.end_ms / 1000, step.rate or 0.0) for step in series.steps]
    runs = groupby(periods, lambda period: period.rate > 0)
    *earlier_s, last_s = (sum(end - start for start, end, _ in run) for is_busy, run in runs if not is_busy)
    usual_s = max(earlier_s[0 if periods[0].rate else 1 :], default=0)
    records = sum((end - start) * rate for start, end, rate in periods)
    busy_s = sum(end - start for start, end, rate in periods if rate)
    unusual_s = max(10, 1.5 * usual_s, BEYOND_CHANCE_RECORDS * busy_s / records)
    unseen_s = median(_lookup_intervals_s(series))  # Shorter pauses leave no period empty.
    return max(unusual_s, usual_s + unseen_s) if last_s > unusual_s else None


def _periods(key: RateKey, series: TrafficSeries) -> list[Period]:
    """Return the periods between the times that were looked up, except the doubtful ones."""
    harmless = _HARMLESS_IN_TOTALS if _is_total(key) else Doubt.COARSE
    periods = []
    start_ms = series.steps[0].start_ms
    records = 0.0
    doubts = 0
    for step in series.steps:
        records += step.messages or 0.0
        doubts |= int(Doubt.UNREAD if step.messages is None else step.doubts)
        if step.end_ms not in series.interpolated_ms:
            if not doubts & ~int(harmless):
                periods.append(
                    Period(start_ms / 1000, step.end_ms / 1000, 1000 * records / (step.end_ms - start_ms))
                )
            start_ms = step.end_ms
            records = 0.0
            doubts = 0
    return periods


def _is_too_coarse(series: TrafficSeries) -> bool:
    return any(seconds > _MAX_PERIOD_S for seconds in _lookup_intervals_s(series))


def _lookup_intervals_s(series: TrafficSeries) -> list[float]:
    times = (series.steps[0].start_ms, *(step.end_ms for step in series.steps))
    exact = (at_ms for at_ms in times if at_ms not in series.interpolated_ms)
    return [(end - start) / 1000 for start, end in pairwise(exact)]


def _has_pile_before_hole(periods: Sequence[Period]) -> bool:
    """Return whether steady traffic peaks just before a silence. Records with old timestamps are counted like that."""
    for at in range(1, len(periods)):
        if periods[at - 1].rate and not periods[at].rate:
            usual = [each.rate for each in periods[: max(0, at - 2)][-4:] or periods[-4:]]
            pile = periods[max(0, at - 2) : at]
            excess = max((rate - 1.5 * max(usual)) * (end - start) for start, end, rate in pile)
            hole_s = sum(end - start for start, end, _ in takewhile(lambda each: not each.rate, periods[at:]))
            # A producer's final flush is far smaller than what the silence lacks.
            if all(usual) and excess > max(BEYOND_CHANCE_RECORDS, min(usual) * hole_s / 4):
                return True
    return False
