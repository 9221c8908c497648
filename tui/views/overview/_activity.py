"""Selects the starts and stops of traffic that are worth reporting as events."""

from __future__ import annotations

from collections.abc import Iterator

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.views.overview.facts import is_internal
from ktui.tui.views.overview.traffic import is_trickle, recent_activity_changes


def notable_changes(
    rates: RatesSnapshot, topics: TopicMap, direction: str, now: float
) -> Iterator[ActivityChange]:
    """Yield the `recent_activity_changes`, without internal topics and trickles."""
    for change in recent_activity_changes(rates, direction, now):
        if not is_internal(topics, change.topic) and (
            direction == "stopped" or not is_trickle(rates, change)
        ):
            yield change
