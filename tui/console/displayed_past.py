"""Joins the results of a console's backfill queries, without what the live samples contradict."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.rates.changes import SHOWN_S
from ktui.adapters.rates.keys import CLUSTER, RateKey
from ktui.adapters.rates.past.model import APPLICATIONS, PastTraffic, TrafficSeries
from ktui.adapters.rates.periods import Period
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.console.trusted_past import silence_to_confirm_s, without

_WATCHED_S: Final = 60
"""The longest that live records refute a silence at the end of the past. Later ones mean that traffic resumed."""
_MAX_OVERLAP_S: Final = 30


class QueryResult:
    """The trusted result of one query."""

    def __init__(self, past: PastTraffic) -> None:
        self._past = past
        self._silent: dict[RateKey, float] | None = None

    def unrefuted(self, live: RatesSnapshot) -> PastTraffic:
        """Return the result without the series that seem to have stopped, but are receiving records."""
        end_s = self._past.end_ms / 1000
        if self._silent is None:
            series = self._past.series.items()
            self._silent = {key: wait_s for key, one in series if (wait_s := silence_to_confirm_s(one))}
            self._past = _until_live(self._past, live)
        elif live.at > end_s + _WATCHED_S:
            return self._past
        if refuted := {key for key in self._silent if _live_rate(live, key)}:
            self._past = without(self._past, refuted)
        self._silent = {
            key: wait_s
            for key, wait_s in self._silent.items()
            if key not in refuted and (live.at < end_s + wait_s or _live_rate(live, key) is None)
        }
        return self._past


def joined(results: Sequence[PastTraffic], skipped: Collection[str], now_ms: int) -> PastTraffic:
    """Return the results as one, where later ones replace earlier ones. `skipped` topics were not read."""
    series: dict[RateKey, TrafficSeries] = {}
    periods: dict[RateKey, Sequence[Period]] = {}
    missing = set(skipped)
    for result in results:
        # A retry that fails must not replace what an earlier query could draw.
        better = [key for key in result.series if result.periods.get(key) or not periods.get(key)]
        series.update({key: result.series[key] for key in better})
        periods.update({key: result.periods[key] for key in better if key in result.periods})
        missing.update(result.missing if result.progress == 1 else ())
    return PastTraffic(
        series,
        max((result.end_ms for result in results), default=now_ms),
        min((result.progress for result in results), default=1.0),
        periods,
        missing=frozenset(name for name in missing if not periods.get(name)),
    )


def _until_live(past: PastTraffic, live: RatesSnapshot) -> PastTraffic:
    """Return a past that was read late without the time that the finer live samples cover."""
    first_at = min((frames[0].at for frames in live.topics.tiers if frames), default=live.at)
    if past.end_ms / 1000 < first_at + _MAX_OVERLAP_S:
        return past
    periods = dict(past.periods)
    for key, own in past.periods.items():
        for first in live.periods(key, 2 * SHOWN_S)[:1]:
            earlier = (each for each in own if each.start < first.start)
            periods[key] = [each._replace(end=min(each.end, first.start)) for each in earlier] or own
    return replace(past, periods=periods)


def _live_rate(live: RatesSnapshot, key: RateKey) -> float | None:
    """Return the live rate that continues a series of the past."""
    name, part = key if isinstance(key, tuple) else (key, CLUSTER)
    if name == APPLICATIONS:
        return (live.of_applications or live).per_s(part)
    return live.with_lower_bounds.per_s(key)
