"""Builds a rates snapshot with every field set."""

from array import array
from typing import Any

from ktui.adapters.rates.series import SeriesSnapshot
from ktui.adapters.rates.snapshot import RatesSnapshot


def bits(values: array[float]) -> bytes:
    return values.tobytes()


def comparable_series(snapshot: SeriesSnapshot[Any]) -> Any:
    tiers = [[(f.at, f.clock, bits(f.values)) for f in tier] for tier in snapshot.tiers]
    return dict(snapshot.slots), tiers, bits(snapshot.shown)


def comparable_rates(view: RatesSnapshot) -> dict[str, Any]:
    return {
        "heads": (
            view.at,
            view.clock,
            view.own,
            view.active_period_s,
            view.history_note,
            view.began,
            view.stopped,
        ),
        "topics": comparable_series(view.topics),
        "totals": comparable_series(view.totals),
        "applications": comparable_series(view.application_totals),
        "bytes": (series := view.byte_series)
        and (comparable_series(series.topics), comparable_series(series.totals), series.estimated),
        "partitions": {
            name: [(f.at, f.clock, bits(f.values)) for f in frames]
            for name, frames in view.partitions.items()
        },
        "books": (dict(view.quiet), dict(view.record_sizes), dict(view.total_record_sizes)),
        "exact": dict(view.exact),
    }
